// Gets this browser a key, a certificate and an account, as `mupib user join` does. The key is on disk before the bank
// hears of it, and every step can be repeated.

import { serviceNamed } from '../../../node/party/services.ts'
import { call } from '../../../node/platform/http/client.ts'
import { toHex } from '../../../proto/bytes.ts'
import { parseCertificate } from '../../../proto/certificates.ts'
import { randomSeed, signingKeyFromSeed } from '../../../proto/crypto/keys.ts'
import { type ErrorCode, MupibError } from '../../../proto/errors.ts'
import {
  type AskBank,
  apply,
  fetchRenewal,
  isRenewalDue,
  type Joined,
  meetBank,
} from '../../../proto/joining/applicant.ts'
import type { Wish } from '../../../proto/joining/application.ts'
import { nameOfKey, nameOfReference } from '../../../proto/joining/payment-reference.ts'
import { certificateBytes } from '../../../proto/payment/certificate-text.ts'
import { isName } from '../../../proto/records.ts'
import { Trouble } from './sentences.ts'
import { epochs, network, settings } from './settings.ts'
import { type Identity, type PageStore, peekAtStore, withStore } from './store.ts'

export type Standing = Pick<Joined, 'state' | 'transfer'> & {
  readonly isReplacement?: boolean
  readonly isFromOtherTab?: boolean
}

const admitted: Standing = { state: 'admitted', transfer: undefined }

/** Nobody has signed an error of these routes, and its text could name an IBAN. So only its code is passed on. */
const askingAt =
  (bank: string, limitMs = 20_000): AskBank =>
  (method, path) =>
    call(serviceNamed('', bank, 'bank').base, method, path, undefined, { limitMs }).catch(({ code }) => {
      throw new MupibError('unreachable', `${bank} gives no answer to an application (${code})`)
    })

async function applyFor({ bank: name, seed }: Identity, wish: Wish): Promise<Joined> {
  const ask = askingAt(name)
  const bank = await meetBank(ask, network)
  if (bank.bank !== name) throw new MupibError('bad_signature', `${bank.bank} answers for ${name}`)
  return apply(ask, bank, wish, signingKeyFromSeed(seed))
}

/** With these, the bank signs that it has not taken an application. The key may then ask for something else. */
const refusals: readonly ErrorCode[] = ['no_account', 'name_taken', 'refused']

/** Returns what the bank has last said; undefined if it has taken no application. */
function knownIn({ records: { identity } }: PageStore): Standing | undefined {
  if (identity?.certificate) return admitted
  if (!identity?.wish) return undefined
  const { standing = { state: 'unpaid', transfer: undefined }, wish } = identity
  return { ...standing, isReplacement: wish.purpose === 'replace' }
}

/** Sends an application, and stores it with the bank's answer. So a wish that has failed binds nobody. */
async function send(store: PageStore, identity: Identity, wish: Wish): Promise<Standing | undefined> {
  const { state, transfer, certificate } = await applyFor(identity, wish).catch(async error => {
    if (refusals.includes(error.code)) await store.keep({ identity: { ...identity, wish: undefined } })
    throw error
  })
  const answer = certificate ? { certificate: certificate.der.slice() } : { standing: { state, transfer } }
  await store.keep({ identity: { ...identity, wish, ...answer } })
  return knownIn(store)
}

/** Asks what has become of the application, if there is one. */
async function standingIn(store: PageStore): Promise<Standing | undefined> {
  const { identity } = store.records
  return identity?.wish && !identity.certificate ? send(store, identity, identity.wish) : knownIn(store)
}

/** A test network's page opens the account at once. */
async function takePlayMoney(store: PageStore, identity: Identity, key: string): Promise<Standing> {
  const { certificate } = await call<{ certificate: string }>(location.href, 'POST', `${settings.playMoney}?key=${key}`)
  await store.keep({ identity: { ...identity, certificate: certificateBytes(certificate) } })
  return admitted
}

/** Returns where this browser stands; undefined if it has not applied. Shows what it knows before it asks the bank. */
export async function standing(show: (known: Standing) => void): Promise<Standing | undefined> {
  const known = await peekAtStore(async store => knownIn(store))
  if (!known || known === admitted) return known
  show(known)
  return withStore(standingIn)
}

/** Applies for a new account, or for the one with this name. */
async function applyWith(
  store: PageStore,
  identity: Identity,
  lost: string | undefined,
): Promise<Standing | undefined> {
  await store.keep({ identity })
  const key = toHex(signingKeyFromSeed(identity.seed).publicKey)
  if (settings.playMoney) return takePlayMoney(store, identity, key)
  const name = lost ?? nameOfKey(network, 'user', key)
  return send(store, identity, { purpose: lost ? 'replace' : 'join', role: 'user', name })
}

/** Applies for a new account, or for the one that has this name or first payment reference. */
export function join(lost?: string): Promise<Standing | undefined> {
  // Some browsers then keep the key when they need room. Others refuse, or ask the reader first.
  void navigator.storage?.persist?.().catch(() => {})
  return withStore(async store => {
    const name = lost === undefined ? undefined : (nameOfReference('user', lost) ?? lost.trim().toLowerCase())
    if (name !== undefined && !isName(name)) throw new Trouble('no_name')
    // Another browser tab has shown its reference, and the reader may have transferred money with it.
    const known = knownIn(store)
    if (known) return { ...known, isFromOtherTab: true }
    const fresh = { seed: randomSeed(), bank: settings.bank }
    // With `conflict`, the bank has taken an earlier wish, whose answer got lost. Nobody has seen that key's reference.
    return applyWith(store, store.records.identity ?? fresh, name).catch(error =>
      error.code === 'conflict' ? applyWith(store, fresh, name) : Promise.reject(error),
    )
  })
}

/** Forgets an application that the bank still calls unpaid, with its key. */
export const startOver = (): Promise<Standing | undefined> =>
  withStore(async store => {
    const now = await standingIn(store)
    if (now?.state !== 'unpaid') return now
    await store.keep({ identity: undefined })
    return undefined
  })

/** Returns how to pay into an open account; undefined if the bank has no IBAN. */
export const transferDetails = (): Promise<Standing['transfer']> =>
  peekAtStore(async ({ records: { identity } }) => {
    if (!identity?.certificate) throw new Trouble('no_wallet')
    const { name } = parseCertificate(identity.certificate)
    return (await applyFor(identity, { purpose: 'renew', role: 'user', name })).transfer
  })

/** Returns the newest certificate. A bank that does not answer delays an action only briefly. */
export async function renewIfDue(store: PageStore, identity: Identity, der: Uint8Array): Promise<Uint8Array> {
  const certificate = parseCertificate(der)
  if (!isRenewalDue(certificate, epochs.roots, Date.now())) return der
  const customer = { network, epochs, bank: identity.bank, key: signingKeyFromSeed(identity.seed), certificate }
  const renewed = await fetchRenewal(askingAt(identity.bank, 3_000), customer).catch(() => undefined)
  if (renewed) await store.keep({ identity: { ...identity, certificate: renewed.der.slice() } })
  return renewed?.der ?? der
}
