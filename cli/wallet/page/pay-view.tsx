// Asks whether to pay for a page, and sends the reader back to it.
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { Delay, Facts, linkedPage, Problem, Title, useWork, Waiting, WayBack } from './parts.tsx'
import { beginPurchase, confirmPurchase, offerAt, pageIn, type Question, type Step } from './purchase.ts'
import { readable } from './sentences.ts'
import { knownAmountText } from './session.ts'
import { beginWait } from './silence.ts'

const warnings: Record<NonNullable<Question['warning']>, string> = {
  pass_ended: 'You have bought this page before, and that time has run out.',
  pass_refused:
    'You have paid for this page already, but the site does not open it. Unless you were refunded, ask the seller before you pay again.',
  uncharged:
    'Your last attempt has failed, and the site says that it charges nothing for it. That money stays set aside for a short while.',
  moved: 'The address that you came from only leads to this page, and the site says that it charges nothing for that.',
  old_copy:
    'This browser has gone back to older data, so your wallet cannot tell whether you have bought this page before.',
}

const reasonsToAsk: Partial<Record<NonNullable<Question['verdict']>, string>> = {
  dearer: 'Your wallet asks because this page costs more than you have allowed this site.',
  unconfirmed: 'Your wallet asks from time to time, even at a site that you have allowed.',
  over_budget:
    "Your wallet asks because this page would exceed the site's daily limit. Pages that you confirm count too.",
}

/** For how long the question must have been in view before a click counts, in milliseconds. */
const armingMs = 600

/** A site could otherwise bring the question under the pointer between the two halves of a double click. */
function useArming(): boolean {
  const [isArmed, setArmed] = useState(false)
  useEffect(() => {
    let timer: NodeJS.Timeout | undefined
    const restart = (): void => {
      setArmed(false)
      clearTimeout(timer)
      if (!document.hidden) timer = setTimeout(() => setArmed(true), armingMs)
    }
    const ended = new AbortController()
    for (const event of ['visibilitychange', 'focus']) addEventListener(event, restart, { signal: ended.signal })
    restart()
    return () => ended.abort()
  }, [])
  return isArmed
}

function durationText(seconds: number): string {
  const units = [
    ['day', 86_400],
    ['hour', 3_600],
    ['minute', 60],
    ['second', 1],
  ] as const
  const [unit, length] = units.find(([, each]) => seconds >= 2 * each || seconds === each)!
  return new Intl.NumberFormat('en', { style: 'unit', unit, unitDisplay: 'long' }).format(Math.floor(seconds / length))
}

function pathOf({ pathname, search }: URL): string {
  const path = readable(pathname + search)
  return path.length > 120 ? `${path.slice(0, 120)}…` : path
}

function Asking({ question, pay }: { readonly question: Question; pay(allows: boolean): void }): JSX.Element {
  const { offer, priceText, warning, verdict = 'not_allowed', allowance } = question
  const { url, vendor, passSeconds, settlesFirst } = offer
  const [allows, setAllows] = useState(allowance?.isGranted === true)
  const isArmed = useArming()
  return (
    <>
      <Title>
        Pay <span class="site">{url.host}</span>?
      </Title>
      <p class="amount">{priceText}</p>
      <Facts
        of={{
          Seller: vendor,
          Page: pathOf(url),
          'Open for': durationText(passSeconds),
        }}
      />
      {settlesFirst && <p class="notice">This seller charges even if the page then fails.</p>}
      {warning && <p class="notice">{warnings[warning]}</p>}
      {reasonsToAsk[verdict] && <p class="notice">{reasonsToAsk[verdict]}</p>}
      {allowance && (
        <label class="choice">
          <input type="checkbox" checked={allows} onChange={event => setAllows(event.currentTarget.checked)} />
          <span>Pay this site without asking, {allowance.text}</span>
        </label>
      )}
      <button type="button" class="main" aria-disabled={!isArmed} onClick={() => isArmed && pay(allows)}>
        Pay {priceText}
      </button>
      <p class="centred">
        <a href={url.origin}>Cancel</a>
      </p>
    </>
  )
}

/**
 * Returns whether the reader has just followed a link of this site. A window that has opened the wallet can change its
 * fragment later, and the referrer would stay the same.
 */
function comesFrom({ origin }: URL, link: string): boolean {
  const [arrival] = performance.getEntriesByType('navigation') as PerformanceNavigationTiming[]
  const isFresh = arrival?.type === 'navigate' && new URL(arrival.name).hash === link && !document.hidden
  return isFresh && URL.canParse(document.referrer) && new URL(document.referrer).origin === origin
}

/** `link` is the fragment `#pay=URL`. */
export function PayView({ link }: { readonly link: string }): JSX.Element {
  const page = linkedPage()
  // What is being bought, as far as it is known. After a redirect, that is no longer the link's page.
  const [wanted, setWanted] = useState<{ readonly url: URL; readonly priceText?: string | undefined }>()
  const leaving = async (next: Promise<Step>): Promise<Step> => {
    const step = await next
    if ('question' in step) {
      setWanted({ url: step.question.offer.url, priceText: step.question.priceText })
      return step
    }
    // The browser shows this page until the site answers.
    beginWait('server')
    location.replace(step.address + new URL(page).hash)
    return step
  }
  const begin = async (isFirst: boolean): Promise<Step> => {
    const url = wanted?.url ?? pageIn(page)
    const isFromSite = isFirst && comesFrom(url, link)
    setWanted(wanted ?? { url })
    const offer = await offerAt(url)
    return leaving(beginPurchase(offer, isFromSite)).catch(async error => {
      setWanted({ url, priceText: await knownAmountText(offer.price) })
      throw error
    })
  }
  const { result, failure, isBusy, run } = useWork(() => begin(true))
  if (failure)
    return (
      <>
        <Title>The page has not opened</Title>
        {wanted && <Facts of={{ Site: wanted.url.host, Page: pathOf(wanted.url), Price: wanted.priceText }} />}
        <Problem error={failure.error} retry={() => run(() => begin(false))} />
        <WayBack />
      </>
    )
  if (isBusy || !result || 'address' in result)
    return (
      <>
        <Waiting>{result && 'address' in result ? 'Paid. Opening the page…' : 'One moment…'}</Waiting>
        <Delay>
          <WayBack />
        </Delay>
      </>
    )
  const { question } = result
  return <Asking question={question} pay={allows => run(() => leaving(confirmPurchase(question, allows)))} />
}
