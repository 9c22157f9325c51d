// Asks whether to pay for a page, and sends the reader back to it.
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { cookieCheckTicket, urlWithTicket } from '../../../proto/x402/pass.ts'
import { Delay, Facts, linkedPage, Problem, Title, useWork, Waiting, WayBack } from './parts.tsx'
import { beginPurchase, confirmPurchase, type Offer, offerAt, pageIn, type Question, type Step } from './purchase.ts'
import { readable } from './sentences.ts'
import { knownAmountText } from './session.ts'
import { beginWait } from './silence.ts'

const warnings: Record<NonNullable<Question['warning']>, string> = {
  pass_ended: 'You have bought this page before, and that time has run out.',
  pass_refused:
    'You have paid for this page already, but the site does not open it. Unless you were refunded, ask the seller before you pay again.',
  refunded: 'The seller has refunded this page to your account, so it is no longer open. You can buy it again.',
  uncharged:
    'Your last attempt has failed, and the site says that it charges nothing for it. That money stays set aside for a short while.',
  moved: 'The address that you came from only leads to this page, and the site says that it charges nothing for that.',
}

const reasonsToAsk: Partial<Record<NonNullable<Question['verdict']>, string>> = {
  dearer: 'Your wallet asks because this page costs more than you have allowed this site.',
  unconfirmed: 'Your wallet asks from time to time, even at a site that you have allowed.',
  over_budget:
    "Your wallet asks because this page would exceed the site's daily limit. Pages that you confirm count too, and so do refunded ones.",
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

/** Shows the terms above its children. */
function Terms({ question, children }: { readonly question: Question; readonly children: JSX.Element }): JSX.Element {
  const { url, vendor, passSeconds } = question.offer
  return (
    <>
      <Title>
        Pay <span class="site">{url.host}</span>?
      </Title>
      <p class="amount">{question.priceText}</p>
      <Facts
        of={{
          Seller: vendor,
          Page: pathOf(url),
          'Open for': durationText(passSeconds),
        }}
      />
      {children}
      <p class="centred">
        <a href={url.origin}>Cancel</a>
      </p>
    </>
  )
}

/** It takes a click, because otherwise a link to the wallet could send its reader to any site. */
function CookieCheck({ url, isBlocked }: { readonly url: URL; readonly isBlocked: boolean }): JSX.Element {
  const back = `#pay=${encodeURIComponent(url.href + new URL(linkedPage()).hash)}&cookies=kept`
  return (
    <>
      <p role="alert" class={isBlocked ? 'problem' : 'muted'}>
        {isBlocked
          ? `Your browser blocks the cookies of ${url.host}, and a paid page opens only with a cookie. Allow them for that site. Nothing was paid.`
          : "A paid page opens only with a cookie. Before you pay, your wallet checks that this browser keeps the site's cookies."}
      </p>
      <button
        type="button"
        class="main"
        onClick={() => location.replace(urlWithTicket(url.href, cookieCheckTicket) + back)}
      >
        {isBlocked ? 'Check again' : 'Continue'}
      </button>
    </>
  )
}

function Asking({ question, pay }: { readonly question: Question; pay(allows: boolean): void }): JSX.Element {
  const { offer, priceText, warning, mayPayTwice, verdict = 'not_allowed', allowance } = question
  const [allows, setAllows] = useState(allowance?.isGranted === true)
  const isArmed = useArming()
  return (
    <>
      {mayPayTwice && (
        <p class="notice">
          You might pay for this page twice. This browser has gone back to older data, which lacks your latest
          purchases. If this page was one of them, your wallet cannot open it without paying again.
        </p>
      )}
      {offer.settlesFirst && <p class="notice">This seller charges even if the page then fails.</p>}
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

/** `link` is the fragment `#pay=URL`, as the browser has brought it. */
export function PayView({ link }: { readonly link: string }): JSX.Element {
  const page = linkedPage()
  const cookies = new URLSearchParams(link.slice(1)).get('cookies')
  const needsCheck = (offer: Offer): boolean => offer.checksCookies && cookies !== 'kept'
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
    return leaving(beginPurchase(offer, isFromSite && !needsCheck(offer))).catch(async error => {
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
  return (
    <Terms question={question}>
      {needsCheck(question.offer) ? (
        <CookieCheck url={question.offer.url} isBlocked={cookies === 'blocked'} />
      ) : (
        <Asking question={question} pay={allows => run(() => leaving(confirmPurchase(question, allows)))} />
      )}
    </Terms>
  )
}
