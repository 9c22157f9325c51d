// The wallet's own page: balance, allowances and purchases.
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { howToPayIn, type Overview, openOverview, readOverview, removeSite, returnTokens } from './overview.ts'
import { Delay, Facts, Problem, Title, Transfer, useRepeat, useWork, Waiting, type Work } from './parts.tsx'
import { ofAccounts } from './sentences.ts'
import { settings } from './settings.ts'

interface Shown {
  readonly overview: Overview
  readonly work: Work<Overview>
}

const recoverAgainMs = 5_000

const dayOf = (time: number): string => new Date(time).toLocaleDateString('en-GB', { dateStyle: 'long' })
const timeOf = (time: number): string =>
  new Date(time).toLocaleString('en-GB', { dateStyle: 'medium', timeStyle: 'short' })

/** The button that was clicked is gone, so the confirmation takes the focus. */
const focus = (element: HTMLElement | null): void => element?.focus()

function Balance({ overview, work }: Shown): JSX.Element {
  const { heard, inBrowser, waiting, probablySpent, expiry, topUp, isChecking } = overview
  const { inAccount = work.isBusy ? 'asking your bank…' : 'not known now', isShutOut } = heard
  if (overview.isClosed) return <Facts of={{ 'In your account': inAccount }} />
  if (isShutOut) return <Facts of={{ 'In this browser': `${inBrowser}, which it can no longer spend` }} />
  return (
    <>
      <Facts
        of={{
          'In your account': inAccount,
          'In this browser': inBrowser,
          'Being checked': waiting,
          'Probably spent': probablySpent,
        }}
      />
      {probablySpent && (
        <p class="notice">
          This browser has gone back to older data, which lacks your latest purchases. The auditor says that they have
          used {probablySpent} of the money in this browser. This is no new charge.
        </p>
      )}
      {heard.isFrozen && <p class="notice">{ofAccounts.frozen}</p>}
      {isChecking && (
        <p class="notice">
          This browser has gone back to older data. Your wallet is finding out how much of that money is left, which
          takes some minutes. You can pay meanwhile.
        </p>
      )}
      <p class="muted">
        When this browser runs out, it takes {topUp} from your account.
        {expiry !== undefined &&
          ` What it holds expires from ${dayOf(expiry)} on, so move it back if you take a break.`}
      </p>
      {expiry !== undefined && heard.inAccount !== undefined && (
        <button type="button" onClick={() => work.run(returnTokens)}>
          Move {inBrowser} back to the account
        </button>
      )}
    </>
  )
}

function Allowances({ overview, work }: Shown): JSX.Element {
  const { allowances } = overview
  return (
    <section>
      <h2>Sites that need not ask</h2>
      {allowances.length === 0 && <p class="muted">None. You can allow a site when you pay there.</p>}
      <ul>
        {allowances.map(allowance => {
          const { host } = new URL(allowance.site)
          const end = (): void => work.run(() => removeSite(overview, allowance))
          return (
            <li key={`${allowance.site} ${allowance.vendor}`}>
              <span>
                {host}
                <small>
                  {allowance.vendor}: {allowance.limits}
                </small>
              </span>
              <button type="button" aria-label={`Remove ${host}`} onClick={end}>
                Remove
              </button>
            </li>
          )
        })}
      </ul>
    </section>
  )
}

function Bookings({ overview: { bookings } }: Pick<Shown, 'overview'>): JSX.Element {
  return (
    <section>
      <h2>Deposits and payouts</h2>
      {!bookings?.length && (
        <p class="muted">{bookings ? 'None.' : 'Your bank has not listed them. Look again later.'}</p>
      )}
      <ul>
        {bookings?.map(({ time, name, amount }, at) => (
          <li key={at}>
            <span>
              {name}
              <small>{timeOf(time)}</small>
            </span>
            <span class="price">{amount}</span>
          </li>
        ))}
      </ul>
    </section>
  )
}

function Purchases({ overview: { purchases, hasOlder } }: Pick<Shown, 'overview'>): JSX.Element {
  return (
    <section>
      <h2>Purchases</h2>
      {purchases.length === 0 && <p class="muted">None yet.</p>}
      <ul>
        {purchases.map(({ time, page, url, vendor, price, note }) => (
          <li key={time}>
            <span>
              {url ? <a href={url}>{page}</a> : page}
              <small>
                {vendor}, {timeOf(time)}
              </small>
            </span>
            <span class="price">
              {price}
              <small>{note}</small>
            </span>
          </li>
        ))}
      </ul>
      {hasOlder && <p class="muted">Only your newest purchases are shown.</p>}
    </section>
  )
}

function PayingIn(): JSX.Element {
  const { result, failure, isBusy } = useWork(howToPayIn)
  if (failure) return <Problem error={failure.error} />
  if (isBusy)
    return (
      <>
        <Waiting>Asking your bank…</Waiting>
        <Delay />
      </>
    )
  return result ? <Transfer order={result} /> : <p>Your bank takes no transfers. Ask it how to pay in.</p>
}

function Advice({ overview: { name } }: Pick<Shown, 'overview'>): JSX.Element {
  const [isPayingIn, setPayingIn] = useState(false)
  return (
    <section>
      <h2>If this browser is cleared</h2>
      <p>
        Clearing its data deletes this wallet, and some browsers do that by themselves after a week without a visit. You
        then lose your list of purchases, and cannot spend the money in this browser. Your account keeps its money. Some
        weeks after the browser's money has expired, your bank may credit it to you too.
      </p>
      {settings.playMoney ? (
        <p>On this test network, you simply get a new wallet with new play money.</p>
      ) : (
        <p>
          To get the account back, open this page, choose “I have lost my wallet”, and enter your account's name. Write
          it down now: <strong class="name">{name}</strong>
        </p>
      )}
      {!settings.playMoney && (
        <details onToggle={event => setPayingIn(event.currentTarget.open)}>
          <summary>Add money to your account</summary>
          {isPayingIn && <PayingIn />}
        </details>
      )}
    </section>
  )
}

export function HomeView(): JSX.Element {
  const work = useWork(openOverview)
  const { result: overview, failure, isBusy } = work
  const isShutOut = overview?.heard.isShutOut === true
  const error = failure?.error ?? overview?.heard.trouble
  useRepeat(work, readOverview, overview?.isUnfinished === true && !isShutOut, recoverAgainMs)
  return (
    <>
      <Title>Your wallet</Title>
      {overview?.isClosed && (
        <p role="alert" class="notice">
          {ofAccounts.closed}
        </p>
      )}
      {error ? (
        <Problem error={error} retry={isShutOut ? undefined : () => work.run(openOverview)} />
      ) : (
        isBusy && <Delay />
      )}
      {!overview && isBusy && <Waiting>One moment…</Waiting>}
      {overview && (
        <div aria-busy={isBusy}>
          {overview.done && (
            <p key={overview.done} role="status" tabIndex={-1} ref={focus}>
              {overview.done}
            </p>
          )}
          <Balance overview={overview} work={work} />
          {overview.isClosed ? <Bookings overview={overview} /> : <Allowances overview={overview} work={work} />}
          <Purchases overview={overview} />
          {!isShutOut && !overview.isClosed && <Advice overview={overview} />}
        </div>
      )}
    </>
  )
}
