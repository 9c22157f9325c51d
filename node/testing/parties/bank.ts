// Parties of a test network with certificates, accounts and money at its bank.

import { toHex } from '../../../proto/bytes.ts'
import { type Certificate, parseCertificate } from '../../../proto/certificates.ts'
import { ruleVersions } from '../../../proto/charter/charter.ts'
import { Roots } from '../../../proto/charter/roots.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import type { SigningKey } from '../../../proto/crypto/keys.ts'
import { issueCertificate } from '../../../proto/issuing.ts'
import { createAmount } from '../../../proto/money.ts'
import type { HolderPayment } from '../../../proto/payment/payment.ts'
import { type Membership, type Role, signRecord, unnumbered } from '../../../proto/records.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { encodeRecordAnswer } from '../../../proto/wire/client-messages.ts'
import type { Bank } from '../../bank/bank.ts'
import { layOutTokens } from '../../ledger/form.ts'
import type { Identity } from '../../platform/http/identity.ts'
import type { TestLedger, TestNetwork } from '../client.ts'
import { userKey } from './homes.ts'

/** Issuing takes milliseconds, so networks share certificates. Within one, every call returns another. */
const issued = new Map<string, Uint8Array[]>()
const usedIn = new WeakMap<TestNetwork, Set<Uint8Array>>()

/** Creates a party with a certificate of the network's authority, by default with the key of `userKey`. */
export async function identify(
  net: TestNetwork,
  role: Exclude<Role, 'authority'>,
  name: string,
  key: SigningKey = userKey(name),
  replacedKeys: readonly string[] = [],
): Promise<Identity> {
  const roots = new Roots(net.genesis)
  const { notBefore, notAfter } = roots.all[0]!.facts
  const issuer = { issuer: roots.all[0]!, issuerKey: keyOf('authority') }
  const named = { name, role, publicKey: key.publicKey, replacedKeys }
  const about = `${roots.all[0]!.facts.fingerprint} ${role} ${name} ${toHex(key.publicKey)} ${replacedKeys}`
  const earlier = issued.get(about) ?? []
  const used = usedIn.get(net) ?? new Set()
  issued.set(about, earlier)
  usedIn.set(net, used)
  const der =
    earlier.find(unused => !used.has(unused)) ??
    (await issueCertificate({ ...issuer, ...named, notBefore, notAfter })).der
  if (!earlier.includes(der)) earlier.push(der)
  used.add(der)
  return { network: net.ledger.network, key, certificate: parseCertificate(der), roots }
}

/** Tells a bank that has recovered a store from before notes that its operator has booked all that it lacks. */
export async function dismissUnnoted(bank: Bank): Promise<void> {
  for (const { id, kind } of await bank.missing()) if (kind === 'unnoted') await bank.dismiss(id, 'booked by hand')
}

/** Makes the ledger end the membership of the first bank or auditor in genesis. */
export function endMember({ ledger, genesis }: TestNetwork, role: 'bank' | 'auditor'): void {
  const { name, certificate, tokenValue } = genesis.members.find(member => member.role === role)!
  const signer = genesis.authority.fingerprint
  const { number, digest: previous } = ledger.head('membership', signer, undefined)
  const heading = { network: ledger.network, signer, number: number + 1, previous }
  const end = { kind: 'membership', action: 'end', ...heading, name, role, certificate, tokenValue } as const
  ledger.take(signRecord(end, keyOf('authority')).bytes)
}

/**
 * Makes the ledger admit a certificate's member, or give a member its next certificate. Returns the record's digest.
 */
export function admit(
  { ledger, genesis }: TestNetwork,
  { name, role, facts, der }: Certificate,
  tokenValue = 0n,
): Digest {
  const { fingerprint: signer } = genesis.authority
  const { number, digest: previous } = ledger.head('membership', signer, undefined)
  const heading = { network: ledger.network, signer, number: number + 1, previous }
  const member = { name, role: role as Membership['role'], certificate: facts, certificateDer: der, tokenValue }
  return ledger.take(
    signRecord({ kind: 'membership', action: 'admit', ...heading, ...member }, keyOf('authority')).bytes,
  )
}

/** Makes the ledger revoke certificates. */
export function revoke({ ledger, genesis }: TestNetwork, ...certificates: Digest[]): void {
  const { fingerprint: signer } = genesis.authority
  for (const certificate of certificates) {
    const { number, digest: previous } = ledger.head('revocation', signer, undefined)
    const heading = { network: ledger.network, signer, number: number + 1, previous }
    ledger.take(signRecord({ kind: 'revocation', ...heading, certificate, reason: 'stolen' }, keyOf('authority')).bytes)
  }
}

/** Opens a party's account with this much money. Repeating it changes nothing. */
export async function openAccount(
  bank: Bank,
  net: TestNetwork,
  role: 'user' | 'vendor' | 'auditor',
  name: string,
  money: number | bigint = 0,
  key?: SigningKey,
): Promise<Identity> {
  const identity = await identify(net, role, name, key)
  const { key: account } = await bank.openAccount(identity.certificate)
  if (BigInt(money) > 0n) await bank.deposit(account, createAmount(BigInt(money)), `for ${role} ${name}`)
  return identity
}

/** Makes the ledger decide a token block of an auditor, in a batch if its rules have those; returns its encoded certified answer. */
export function decideBlock(
  ledger: TestLedger,
  user: SigningKey,
  payments: readonly HolderPayment[],
  pending = false,
  signer = ledger.genesis.members.find(({ role }) => role === 'auditor')!.certificate.fingerprint,
  key = keyOf(ledger.genesis.members.find(({ certificate }) => certificate.fingerprint === signer)?.name ?? 'auditor'),
): Uint8Array {
  const { network } = ledger
  const head = ledger.head('tokenBlock', signer, user.publicKey)
  const { groups, transactions } = layOutTokens(payments)
  const terms = head.number === 0 ? ({ w0: 100, model: 'neutral', rounding: 'floor' } as const) : undefined
  const heading = { network, signer, number: head.number + 1, previous: head.digest }
  const record = signRecord(
    { kind: 'tokenBlock', ...heading, user: user.publicKey, pending, terms, groups, transactions },
    key,
  )
  const batch = { kind: 'tokenBatch', network, signer, ...unnumbered, blocks: [record] } as const
  if (ledger.epochs.present.rules >= ruleVersions.batches) ledger.take(signRecord(batch, key).bytes)
  // Like an auditor, it submits the block alone if its batch was refused.
  return encodeRecordAnswer(ledger.answers.get(ledger.take(record.bytes))!)
}
