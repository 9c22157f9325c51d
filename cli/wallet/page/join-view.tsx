// Shown until this browser has an account.
import type { JSX } from 'preact'
import type { MupibError } from '../../../proto/errors.ts'
import { join, type Standing, standing, startOver } from './joining.ts'
import { Delay, inFours, Problem, Title, Transfer, useRepeat, useWork, Waiting, WayBack, type Work } from './parts.tsx'
import { settings } from './settings.ts'

type Joining = Work<Standing | undefined>

const askAgainMs = 15_000

function Welcome({ work: { run, isBusy } }: { readonly work: Joining }): JSX.Element {
  const replace = (event: SubmitEvent): void => {
    event.preventDefault()
    const lost = String(new FormData(event.currentTarget as HTMLFormElement).get('lost'))
    run(() => join(lost))
  }
  return (
    <>
      <Title>Pay small amounts with one click</Title>
      <p>
        {settings.playMoney
          ? 'This is a test network. Its money is worth nothing.'
          : 'You open an account by bank transfer, which usually takes a day.'}{' '}
        Your wallet is kept in this browser, so do not use a private window.
      </p>
      <button type="button" class="main" disabled={isBusy} onClick={() => run(() => join())}>
        {settings.playMoney ? 'Get a wallet with play money' : 'Open an account'}
      </button>
      {!settings.playMoney && (
        <details>
          <summary>I have lost my wallet</summary>
          <form onSubmit={replace}>
            <label>
              The name of your account, or the reference of your first transfer
              <input name="lost" required autocomplete="off" autocapitalize="none" />
            </label>
            <button type="submit" disabled={isBusy}>
              Ask for my account
            </button>
          </form>
        </details>
      )}
    </>
  )
}

function Applied({ work, now }: { readonly work: Joining; readonly now: Standing }): JSX.Element {
  const { state, transfer, isReplacement, isFromOtherTab } = now
  const toDo = isReplacement
    ? 'Transfer any amount with this reference, from the bank account with which you first joined. Then tell the operator the reference.'
    : 'Transfer any amount with this reference. It becomes your balance.'
  return (
    <>
      <Title key={state}>{state === 'paid' ? 'Your transfer has arrived' : 'Waiting for your transfer'}</Title>
      {isFromOtherTab && <p class="notice">You have made this application in another tab, so it still stands.</p>}
      <p>
        {state === 'paid' ? 'You need not transfer again.' : transfer && toDo} Your account usually opens within a day.
        You can close this page meanwhile.
      </p>
      {transfer && state === 'unpaid' && <Transfer order={transfer} />}
      {transfer && state === 'paid' && isReplacement && (
        <p>
          Tell the operator this reference: <strong class="name">{inFours(transfer.reference)}</strong>
        </p>
      )}
      <button type="button" onClick={() => work.run(standing)}>
        Check now
      </button>
      {state === 'unpaid' && (
        <details>
          <summary>Start over</summary>
          <p>Do this only if you have transferred nothing yet. This reference will then no longer be yours.</p>
          <button type="button" onClick={() => work.run(startOver)}>
            Forget this application
          </button>
        </details>
      )}
    </>
  )
}

/** Shows its children once the account is open. */
export function WithAccount({ children }: { readonly children: JSX.Element }): JSX.Element {
  const work = useWork(standing)
  const { result, failure, isBusy, isBlank } = work
  useRepeat(work, standing, result !== undefined && result.state !== 'admitted', askAgainMs)
  if (result?.state === 'admitted') return children
  if (isBlank) return <Waiting>One moment…</Waiting>
  // Joining would fail in the same way, and the store may well hold a wallet.
  if (['store_missing', 'store_newer'].includes((failure?.error as MupibError | undefined)?.code ?? ''))
    return (
      <>
        <Title>Your wallet cannot open</Title>
        <Problem error={failure?.error} retry={() => location.reload()} />
        <WayBack hasWallet={false} />
      </>
    )
  return (
    <>
      {failure && <Problem error={failure.error} />}
      {isBusy && <Delay />}
      {result ? <Applied work={work} now={result} /> : <Welcome work={work} />}
      <WayBack hasWallet={false} />
    </>
  )
}
