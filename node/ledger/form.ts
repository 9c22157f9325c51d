// What a record must look like whatever the state. Checked once, before a mempool or a proposal accepts the record;
// execution relies on it.
import { Writer } from '../../proto/bytes.ts'
import { termsFault } from '../../proto/channel/terms.ts'
import { type Digest, sha256Hex } from '../../proto/crypto/hash.ts'
import { publicKeyFault } from '../../proto/crypto/public-key.ts'
import { MupibError } from '../../proto/errors.ts'
import { limits } from '../../proto/limits.ts'
import type { PackedPayments } from '../../proto/payment/packed-payments.ts'
import {
  hasPayments,
  isName,
  type LedgerRecord,
  type Membership,
  type Publication,
  packedPayments,
  type SignedRecord,
  spentTokens,
} from '../../proto/records.ts'
import {
  groupBytes,
  type LooseToken,
  type Payment,
  returnInformation,
  type TokenGroup,
  writeGroup,
} from '../../proto/token.ts'
import type { SendersFault } from '../platform/runtime/faults.ts'

function fail(code: SendersFault, field: string, message: string, hint: string): never {
  throw new MupibError(code, message, { hint, field })
}

/**
 * Throws if the network can never accept a record: `wrong_network`, `too_large`, `malformed`, `times`, `token_value`,
 * `bad_key`, `trust_terms`, `channel_terms`. The error's `field` names the place.
 */
export function checkForm(signed: SignedRecord, network: Digest): void {
  const { record, bytes } = signed
  if (record.network !== network)
    fail('wrong_network', 'network', `a record for network ${record.network}`, `this network is ${network}`)
  if (bytes.length > limits.recordBytes)
    fail('too_large', 'record', `a record of ${bytes.length} bytes`, `at most ${limits.recordBytes} bytes`)
  checkKind(record)
  if (hasPayments(signed)) checkTokens(signed.record.groups, packedPayments(signed))
  if (record.kind !== 'tokenBatch') return
  for (const block of record.blocks) checkForm(block, network)
  // So a batch needs no more signature checks than the largest token block (E2).
  const tokens = spentTokens(signed)
  if (tokens > limits.blockTokens)
    fail('too_large', 'tokens', `${tokens} tokens in one batch`, `at most ${limits.blockTokens}`)
}

function checkKind(record: LedgerRecord): void {
  switch (record.kind) {
    case 'membership':
      checkMembership(record)
      break
    case 'publication':
      checkPublication(record)
      break
    case 'return':
      if (record.payment.information !== returnInformation)
        fail('malformed', 'payment.information', 'a return that is about something', returnInformation)
      break
    case 'tokenBlock': {
      const { terms } = record
      if (terms && (terms.w0 < 1 || terms.w0 > limits.blockTokens))
        fail('trust_terms', 'terms.w0', `a block size of ${terms.w0}`, `from 1 to ${limits.blockTokens} tokens`)
      break
    }
    case 'channelOpen': {
      const fault = record.terms.network === record.network ? termsFault(record.terms) : networkFault
      if (fault) fail('channel_terms', `terms.${fault.field}`, `${fault.field} of a channel's terms`, fault.hint)
      break
    }
    case 'charter':
    // `charterFault` checks a charter's form last, so that only an approved one costs a check of each key.
    case 'revocation':
    case 'tokenBatch':
    case 'channelClose':
      break
    default:
      record satisfies never
  }
}

const networkFault = { field: 'network', hint: 'the network of the record' } as const

function checkMembership({ name, role, tokenValue, certificate, certificateDer }: Membership): void {
  if (!isName(name)) fail('malformed', 'name', 'not a name', 'lower-case letters, digits, dots and dashes')
  const keyFault = publicKeyFault(certificate.publicKey)
  if (keyFault !== undefined) fail('bad_key', 'certificate.publicKey', 'a key that must not be registered', keyFault)
  if (certificate.notAfter < certificate.notBefore)
    fail('times', 'certificate.notAfter', 'the certificate ends before it begins', 'no earlier than notBefore')
  if (certificateDer && sha256Hex(certificateDer) !== certificate.fingerprint)
    fail('malformed', 'certificateDer', 'another certificate than the one named', 'the one with this fingerprint')
  if (role === 'bank' && tokenValue === 0n)
    fail('token_value', 'tokenValue', 'a bank whose tokens are worth nothing', 'at least 1 minor unit')
  if (role === 'auditor' && tokenValue !== 0n)
    fail('token_value', 'tokenValue', 'an auditor with a token value', '0: only banks issue tokens')
}

function checkPublication({ value, issuedAt, payBy, expiry, hashes }: Publication): void {
  if (issuedAt > payBy || payBy > expiry)
    fail('times', 'payBy', 'the times of a publication are out of order', 'issuedAt ≤ payBy ≤ expiry')
  if (value === 0n) fail('token_value', 'value', 'tokens that are worth nothing', "the bank's token value")
  if (hashes.length === 0 || hashes.length % 32 !== 0)
    fail('malformed', 'hashes', 'not whole hashes', '32 bytes for each token, and at least one token')
  if (hashes.length > limits.publicationTokens * 32)
    fail('too_large', 'hashes', 'too many tokens', `at most ${limits.publicationTokens} tokens`)
}

/**
 * Groups are in order of their encoding, without duplicates, and each is used. So a set of tokens has only one
 * encoding.
 */
function checkTokens(groups: readonly TokenGroup[], payments: PackedPayments): void {
  if (groups.length > limits.blockGroups)
    fail('too_large', 'groups', `${groups.length} token groups`, `at most ${limits.blockGroups}`)
  if (payments.count === 0) fail('malformed', 'transactions', 'no transactions', 'at least one')
  if (payments.count > limits.blockTransactions)
    fail('too_large', 'transactions', `${payments.count} transactions`, `at most ${limits.blockTransactions}`)
  if (payments.tokens > limits.blockTokens)
    fail('too_large', 'tokens', `${payments.tokens} tokens in one record`, `at most ${limits.blockTokens}`)
  const used = usedGroups(groups.length, payments)
  if (used.includes(0)) fail('malformed', 'groups', `token group ${used.indexOf(0)} is not used`, 'only groups in use')
  for (let i = 1; i < groups.length; i++)
    if (compareGroups(groups[i - 1]!, groups[i]!) >= 0)
      fail('malformed', 'groups', `token group ${i} is out of order`, 'groups ascend by their bytes, each once')
}

/** Returns 1 for each group that a token refers to. */
function usedGroups(count: number, payments: PackedPayments): Uint8Array {
  const used = new Uint8Array(count)
  for (let payment = 0; payment < payments.count; payment++) {
    const size = payments.sizeOf(payment)
    if (size === 0) fail('malformed', 'tokens', 'a payment without tokens', 'at least one token')
    for (let i = 0, token = payments.first(payment); i < size; i++, token = payments.after(token)) {
      const group = payments.group(token)
      if (group >= count) fail('malformed', 'tokens', `no token group ${group}`, 'a group that stands')
      used[group] = 1
    }
  }
  return used
}

const encodeGroup = (group: TokenGroup): Uint8Array => writeGroup(new Writer(groupBytes), group).finish()

/** Compares groups by their encoding, which is their order in a record. */
export function compareGroups(a: TokenGroup, b: TokenGroup): number {
  return Buffer.compare(encodeGroup(a), encodeGroup(b))
}

/** A payment whose tokens have not been placed in a record. */
type LoosePayment = Omit<Payment, 'tokens'> & { readonly tokens: readonly LooseToken[] }

/**
 * Arranges tokens as a record holds them: sorted groups, and payments that refer to them. Drops anything else known
 * about the payments.
 */
export function layOutTokens(payments: readonly LoosePayment[]): { groups: TokenGroup[]; transactions: Payment[] } {
  const byBytes = new Map<string, TokenGroup>()
  // Tokens from one source usually share the group object, so encode each object once.
  const names = new Map<TokenGroup, string>()
  const nameOf = (group: TokenGroup): string => {
    const known = names.get(group)
    if (known !== undefined) return known
    const name = Buffer.from(encodeGroup(group)).toString('latin1')
    names.set(group, name)
    return name
  }
  for (const payment of payments) for (const { group } of payment.tokens) byBytes.set(nameOf(group), group)
  // latin1 text sorts like its bytes
  const ordered = [...byBytes].sort(([a], [b]) => (a < b ? -1 : 1))
  const places = new Map(ordered.map(([name], place) => [name, place]))
  return {
    groups: ordered.map(([, group]) => group),
    transactions: payments.map(({ time, information, signature, tokens }) => ({
      time,
      information,
      signature,
      tokens: tokens.map(({ group, index, signature }) => ({
        group: places.get(nameOf(group))!,
        index,
        signature,
      })),
    })),
  }
}
