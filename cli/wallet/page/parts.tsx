// What the page's views share.
import type { ComponentChildren, JSX } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { qrModules, type TransferOrder } from '../../../proto/joining/transfer.ts'
import { detailsOf, sentenceFor, silenceOf, Trouble } from './sentences.ts'
import { patienceMs, silentParties } from './silence.ts'

/** An action can `show` what it knows before it has ended. */
export type Action<T> = (show: (known: T) => void) => Promise<T>

export interface Work<T> {
  /** The last result. It stays while the next action runs, and if that fails. */
  readonly result: T | undefined
  readonly failure: { readonly error: unknown } | undefined
  readonly isBusy: boolean
  /** Whether the first action has neither ended nor shown anything. */
  readonly isBlank: boolean
  run(action: Action<T>): void
}

/** Runs `first` when the view appears, and later actions on request. Only the newest action changes the view. */
export function useWork<T>(first: Action<T>): Work<T> {
  type State = Omit<Work<T>, 'run'>
  const [state, setState] = useState<State>({ result: undefined, failure: undefined, isBusy: true, isBlank: true })
  const newest = useRef(0)
  const run = (action: Action<T>): void => {
    const number = ++newest.current
    const change = (changed: Partial<State>): void => {
      if (number === newest.current) setState(before => ({ ...before, ...changed }))
    }
    change({ failure: undefined, isBusy: true })
    action(result => change({ result, isBlank: false })).then(
      result => change({ result, isBusy: false, isBlank: false }),
      error => change({ failure: { error }, isBusy: false, isBlank: false }),
    )
  }
  useEffect(() => run(first), [])
  return { ...state, run }
}

/** Repeats an action after each result, while `isWanted` holds. */
export function useRepeat<T>({ run, isBusy }: Work<T>, action: Action<T>, isWanted: boolean, ms: number): void {
  useEffect(() => {
    const timer = isWanted && !isBusy ? setTimeout(() => run(action), ms) : undefined
    return () => clearTimeout(timer)
  }, [isWanted, isBusy])
}

/** Takes the focus when it appears, so that keyboards and screen readers start at a new view's top. */
export function Title({ children }: { readonly children: ComponentChildren }): JSX.Element {
  const heading = useRef<HTMLHeadingElement>(null)
  // An effect after the first paint would take the focus from a field that a quick reader has already chosen.
  useLayoutEffect(() => heading.current?.focus(), [])
  return (
    <h1 ref={heading} tabIndex={-1}>
      {children}
    </h1>
  )
}

export const Waiting = ({ children }: { readonly children: ComponentChildren }): JSX.Element => (
  <p role="status" class="muted">
    {children}
  </p>
)

/** Returns the page that the link to the wallet names. It may be any text. */
export const linkedPage = (): string => new URLSearchParams(location.hash.slice(1)).get('pay') ?? ''

/** Leads out of a purchase. Shows nothing on the wallet's own page. */
export function WayBack({ hasWallet = true }: { readonly hasWallet?: boolean }): JSX.Element | null {
  const page = linkedPage()
  const site = /^https?:/.test(page) && URL.canParse(page) ? new URL(page) : undefined
  return location.hash.startsWith('#pay=') ? (
    <>
      <p class="centred">{hasWallet && <a href="./">Open your wallet</a>}</p>
      <p class="centred">{site && <a href={site.origin}>Back to {site.host}</a>}</p>
    </>
  ) : null
}

/** Belongs to every view that waits. After some seconds, it names who is silent, and shows its children. */
export function Delay({ children }: { readonly children?: ComponentChildren }): JSX.Element | null {
  const [sentence, setSentence] = useState('')
  useEffect(() => {
    const since = performance.now()
    const timer = setInterval(() => {
      const parties = performance.now() - since < patienceMs ? [] : silentParties()
      setSentence(parties.length > 0 ? silenceOf(parties) : '')
    }, 250)
    return () => clearInterval(timer)
  }, [])
  return sentence ? (
    <>
      <p role="alert" class="notice">
        {sentence} You can wait, or come back later.
      </p>
      {children}
    </>
  ) : null
}

export function Problem({
  error,
  retry,
}: {
  readonly error: unknown
  readonly retry?: (() => void) | undefined
}): JSX.Element {
  const details = detailsOf(error)
  // Without a wallet, only the page's start leads on. It keeps the link to what the reader wanted to buy.
  const isGone = error instanceof Trouble && error.kind === 'no_wallet'
  const sentence = useRef<HTMLParagraphElement>(null)
  // If the control that the reader has used is gone or disabled, the browser has dropped the focus to the body.
  useLayoutEffect(() => {
    if (document.activeElement === document.body) sentence.current?.focus()
  }, [])
  return (
    <div class="problem">
      <p role="alert" ref={sentence} tabIndex={-1}>
        {sentenceFor(error)}
      </p>
      {(retry || isGone) && (
        <button type="button" onClick={isGone ? () => location.reload() : retry}>
          {isGone ? 'Set up a wallet' : 'Try again'}
        </button>
      )}
      {details && (
        <details>
          <summary>Technical details</summary>
          {details}
        </details>
      )}
    </div>
  )
}

/** Leaves out the facts without a value. */
export const Facts = ({ of }: { readonly of: Readonly<Record<string, ComponentChildren>> }): JSX.Element => (
  <dl>
    {Object.entries(of).map(
      ([name, value]) =>
        value && (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ),
    )}
  </dl>
)

function QrCode({ text }: { readonly text: string }): JSX.Element {
  const rows = qrModules(text)
  const squares = rows.flatMap((row, y) => row.map((isDark, x) => (isDark ? `M${x} ${y}h1v1h-1z` : '')))
  return (
    <svg class="qr" viewBox={`0 0 ${rows.length} ${rows.length}`} role="img" aria-label="QR code for your banking app">
      <path d={squares.join('')} />
    </svg>
  )
}

export const inFours = (text: string): string => text.replace(/.{4}(?=.)/g, '$& ')

export function Transfer({ order }: { readonly order: TransferOrder }): JSX.Element {
  const { holder, iban, bic, reference, payto, epc } = order
  return (
    <>
      <Facts
        of={{ 'Pay to': holder, IBAN: inFours(iban), BIC: bic, Reference: <strong>{inFours(reference)}</strong> }}
      />
      {epc && <QrCode text={epc} />}
      <p>
        <a href={payto}>Open in a banking app</a>
      </p>
    </>
  )
}
