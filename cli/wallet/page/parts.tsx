// What the page's views share.
import type { ComponentChildren, JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { qrModules, type TransferOrder } from '../../../proto/joining/transfer.ts'
import { detailsOf, sentenceFor, Trouble } from './sentences.ts'

export interface Work<T> {
  /** The last result. It stays while the next action runs, and if that fails. */
  readonly result: T | undefined
  readonly failure: { readonly error: unknown } | undefined
  readonly isBusy: boolean
  run(action: () => Promise<T>): void
}

/** Runs `first` when the view appears, and later actions on request. */
export function useWork<T>(first: () => Promise<T>): Work<T> {
  const [state, setState] = useState<Omit<Work<T>, 'run'>>({ result: undefined, failure: undefined, isBusy: true })
  const run = (action: () => Promise<T>): void => {
    setState(before => ({ ...before, failure: undefined, isBusy: true }))
    action().then(
      result => setState({ result, failure: undefined, isBusy: false }),
      error => setState(before => ({ ...before, failure: { error }, isBusy: false })),
    )
  }
  useEffect(() => run(first), [])
  return { ...state, run }
}

/** Repeats an action after each result, while `isWanted` holds. */
export function useRepeat<T>({ run, isBusy }: Work<T>, action: () => Promise<T>, isWanted: boolean, ms: number): void {
  useEffect(() => {
    const timer = isWanted && !isBusy ? setTimeout(() => run(action), ms) : undefined
    return () => clearTimeout(timer)
  }, [isWanted, isBusy])
}

/** Takes the focus when it appears, so that keyboards and screen readers start at a new view's top. */
export function Title({ children }: { readonly children: ComponentChildren }): JSX.Element {
  const heading = useRef<HTMLHeadingElement>(null)
  useEffect(() => heading.current?.focus(), [])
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

export function Problem({ error, retry }: { readonly error: unknown; readonly retry?: () => void }): JSX.Element {
  const details = detailsOf(error)
  // Without a wallet, only the page's start leads on. It keeps the link to what the reader wanted to buy.
  const isGone = error instanceof Trouble && error.kind === 'no_wallet'
  return (
    <div class="problem">
      <p role="alert">{sentenceFor(error)}</p>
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

const inFours = (text: string): string => text.replace(/.{4}(?=.)/g, '$& ')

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
