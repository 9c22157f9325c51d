// Opens the wallet for one action. Browser tabs take turns, and each action reads the store anew, so the check for an
// old copy (U6) precedes every payment. No action waits for a person.
//
// After a restore of the browser's data, every payment needs a click for a day, or for as long as a forgotten pass
// could last. A click can buy a page again that the lost data had paid for.
//
// Limit: A site that answers slowly keeps a browser's wallet waiting in all other browser tabs, until the reader closes
// the tab of that site.
import { setTimeout as pause } from 'node:timers/promises'
import { FullWallet } from '../../../node/extensions/wallet.ts'
import { amountText } from '../../../node/party/currency.ts'
import { withCharters } from '../../../node/party/members/charters.ts'
import { loadCharters } from '../../../node/party/members/member-registry.ts'
import type { MemberRole } from '../../../node/party/party-home.ts'
import { serviceNamed } from '../../../node/party/services.ts'
import { exchangeWithOwner } from '../../../node/platform/http/failover.ts'
import { CertificateChecks } from '../../../node/platform/http/identity.ts'
import { nonceBytes, timeRequest, verifyReply } from '../../../node/platform/http/signed-http.ts'
import type { WalletHome } from '../../../node/wallet/home.ts'
import { toHex } from '../../../proto/bytes.ts'
import { parseCertificate } from '../../../proto/certificates.ts'
import { concernsRoot } from '../../../proto/charter/roots.ts'
import { signingKeyFromSeed } from '../../../proto/crypto/keys.ts'
import type { MupibError } from '../../../proto/errors.ts'
import { FieldReader } from '../../../proto/field-reader.ts'
import { Members } from '../../../proto/payment/members.ts'
import { agreedOrigin, deviceNow, type Reading, setOrigin } from './clock.ts'
import { renewIfDue } from './joining.ts'
import { Trouble } from './sentences.ts'
import { epochs, genesis, network, roots, settings } from './settings.ts'
import { givenUp, silentServices } from './silence.ts'
import { type Identity, type PageStore, peekAtStore, withStore } from './store.ts'

export interface Session {
  readonly wallet: FullWallet
  readonly store: PageStore
}

/** How long a service may take to tell the time, in milliseconds. The wallet's clock lags by about as much at worst. */
const timeLimitMs = 5_000

/** Accepts certificates that are newer than genesis. The thief of a revoked key is only one of the three clocks. */
const checks = new CertificateChecks(roots)

/** Returns undefined if the service does not answer in time, or has not signed. */
export async function readClock(
  role: MemberRole,
  name: string,
  onFailure?: (error: MupibError) => void,
): Promise<Reading | undefined> {
  const nonce = toHex(crypto.getRandomValues(new Uint8Array(nonceBytes)))
  const request = { method: 'GET', headers: {}, body: new Uint8Array(), signal: undefined, replyBytesMax: 1_024 }
  try {
    const peer = serviceNamed('', name, role)
    const sentAt = performance.now()
    const reply = await exchangeWithOwner({
      ...request,
      url: new URL(`/time?nonce=${nonce}`, peer.base),
      limitMs: timeLimitMs,
    })
    const receivedAt = performance.now()
    const told = new FieldReader(JSON.parse(Buffer.from(reply.body).toString()), `the time of ${name}`, 'malformed')
    const time = told.integer('time', 0, Number.MAX_SAFE_INTEGER)
    const verified = (): unknown => verifyReply(checks, peer, timeRequest(network, nonce), reply, time)
    await withCharters(epochs, () => peer.base, { limitMs: timeLimitMs }, verified)
    return { earliest: time - receivedAt, latest: time - sentAt }
  } catch (error) {
    onFailure?.(error as MupibError)
    return undefined
  }
}

async function setClock(store: PageStore, bank: string): Promise<void> {
  let failure: MupibError | undefined
  const read = (role: MemberRole, name: string) =>
    readClock(role, name, error => {
      failure = error
      if (error.code === 'timeout') givenUp.add(role)
    })
  const readings = await Promise.all([read('bank', bank), read('auditor', settings.auditor)])
  const { clockOffsetMs = 0 } = store.records
  const { driftMs } = genesis.timing
  const origin = agreedOrigin(readings, deviceNow() + clockOffsetMs - performance.now(), driftMs)
  if (origin === undefined) throw new Trouble(failure ? silentServices() : 'clocks_differ', failure)
  setOrigin(origin)
  const offset = Date.now() - deviceNow()
  // One service must not change the offset. It could otherwise move the clock by the drift at each action, without end.
  const isFromBoth = agreedOrigin(readings, undefined, driftMs) !== undefined
  if (isFromBoth && Math.abs(offset - clockOffsetMs) > driftMs / 4) await store.keep({ clockOffsetMs: offset })
}

/**
 * Waits if the clock is now behind that of an earlier action. The auditor shows an old copy the payment with the latest
 * time, so a new payment must not be dated before an earlier one.
 */
async function catchUpWithHistory(wallet: FullWallet): Promise<void> {
  const aheadMs = Math.max(...(await wallet.history(16)).map(({ time }) => time)) + 1 - Date.now()
  if (aheadMs > 0) await pause(Math.min(aheadMs, 2 * timeLimitMs + genesis.timing.driftMs))
}

function homeOf({ seed, bank }: Identity, der: Uint8Array): WalletHome {
  const certificate = parseCertificate(der)
  const { name, facts } = certificate
  const user = { role: 'user', name, seed, key: signingKeyFromSeed(seed), certificate } as const
  const ofNetwork = { genesis, network, roots, members: new Members(genesis), epochs }
  const files = { dir: '', certificateFile: '', servicesFile: 'this page', store: "this browser's data" }
  return { ...user, ...ofNetwork, ...files, fingerprint: facts.fingerprint, own: { bank, auditor: settings.auditor } }
}

function identityIn({ records: { identity } }: PageStore): Identity & { readonly certificate: Uint8Array } {
  if (!identity?.certificate) throw new Trouble('no_wallet')
  return { ...identity, certificate: identity.certificate }
}

/** Returns what to tell the reader if the error shows that this wallet's certificate is no longer taken. */
export function shutOutBy(error: unknown, { certificate }: WalletHome): Trouble | undefined {
  // A service does not sign its answer to a dead certificate. Believing it costs nothing, because it is only shown.
  const { code, fields } = error as Partial<MupibError>
  if (code !== 'certificate_dead' && fields?.fault !== 'certificate_dead') return undefined
  return new Trouble(Date.now() > certificate.facts.notAfter || concernsRoot(error) ? 'expired' : 'replaced')
}

async function onWallet<T>(home: WalletHome, store: PageStore, work: (session: Session) => Promise<T>): Promise<T> {
  const wallet = await FullWallet.open({ home, database: store })
  // The page has no budgets but its allowances, which count entries. So it keeps no sums of its spending.
  wallet.state.rowsAbout = () => []
  try {
    return await work({ wallet, store })
  } catch (error) {
    throw shutOutBy(error, home) ?? error
  } finally {
    await wallet.close()
  }
}

export const withWallet = <T>(work: (session: Session) => Promise<T>): Promise<T> =>
  withStore(async store => {
    const identity = identityIn(store)
    try {
      await loadCharters(epochs, store)
      await setClock(store, identity.bank)
      const home = homeOf(identity, await renewIfDue(store, identity, identity.certificate))
      return await onWallet(home, store, session => catchUpWithHistory(session.wallet).then(() => work(session)))
    } finally {
      givenUp.clear()
    }
  })

/** Reads the wallet as it is stored, without waiting for anybody. It cannot write, and so cannot pay. */
export const peekAtWallet = <T>(read: (session: Session) => Promise<T>): Promise<T> =>
  peekAtStore(async store => {
    const identity = identityIn(store)
    return onWallet(homeOf(identity, identity.certificate), store, read)
  })

/** Formats an amount without asking anybody. Returns undefined if the wallet cannot open by itself. */
export const knownAmountText = (amount: bigint): Promise<string | undefined> =>
  peekAtWallet(async ({ wallet }) => amountText(wallet.home, amount)).catch(() => undefined)

/** Returns whether a closed browser tab has left an order, a payment or a return undecided. */
export const isUnfinished = ({ state }: FullWallet): boolean =>
  state.openEntries.some(entry => entry.kind !== 'payment' || entry.state === 'open')
