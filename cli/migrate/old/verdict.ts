// The leaves in which the ledger of 4c72fac certified its answers to records and payments. It called channels sessions.
import { Reader, toHex } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'

export const amountMax = 2n ** 63n - 1n

const words = (text: string): string[] => text.split(' ')
const kinds = words('membership revocation publication return tokenBlock sessionOpen sessionClose')
const reasons = words(
  'valid altered duplicate repeated_in_block bank_unknown unpublished bank_dead other_published expired payload_decided',
)
const refusals = words(
  'number_used previous_mismatch certificate_dead wrong_role holder_mismatch trust_terms times token_value ' +
    'bad_signature already_known not_found too_many unknown_signer too_early too_late already_settled bad_proof claim_low',
)

/** Returns the entry of a table by its number. Throws `malformed`. */
export function entryAt<const T>(table: readonly T[], number: number): T {
  if (table[number] === undefined) throw new MupibError('malformed', `${number} stands for none of ${table.join(', ')}`)
  return table[number]
}

export interface TokenVerdict {
  /** Fingerprint of the bank's certificate. */
  readonly bank: Digest
  readonly publication: number
  readonly index: number
  readonly verdict: '00' | '01' | '10' | '11'
  readonly reason: string
  readonly use: 'none' | 'consumed' | 'released'
  readonly charged: boolean
  readonly firstUse: { readonly record: Digest; readonly transaction: number; readonly payload: Digest } | undefined
}

function readToken(reader: Reader, before: TokenVerdict | undefined): TokenVerdict {
  const [flags, reason, index] = [reader.u8(), entryAt(reasons, reader.u8()), reader.u32()]
  const { bank, publication } = before && !(flags & 64) ? before : { bank: reader.digest(), publication: reader.u64() }
  const firstUse =
    flags & 32 ? { record: reader.digest(), transaction: reader.u16(), payload: reader.digest() } : undefined
  const verdict = entryAt(['00', '01', '10', '11'], flags & 3)
  const use = entryAt(['none', 'consumed', 'released'], (flags >> 2) & 3)
  return { bank, publication, index, verdict, reason, use, charged: (flags & 16) !== 0, firstUse }
}

export type PaymentVerdict = ReturnType<typeof decodePaymentVerdict>

export function decodePaymentVerdict(leaf: Uint8Array) {
  const reader = new Reader(leaf)
  const heading = { record: reader.digest(), index: reader.u16(), payload: reader.digest(), pending: reader.boolean() }
  // whether the validators had checked the holder's signature
  const holder = entryAt(['unchecked', 'valid', 'invalid'], reader.u8())
  const tokens: TokenVerdict[] = []
  for (let left = reader.count(2_048); left > 0; left--) tokens.push(readToken(reader, tokens.at(-1)))
  reader.end()
  return { ...heading, holder, tokens }
}

const readSession = (reader: Reader) => ({
  session: reader.digest(),
  state: entryAt(['open', 'closing', 'settled'], reader.u8()),
  index: reader.u32(),
  by: entryAt(['none', 'joint', 'vendor', 'client', 'expiry'], reader.u8()),
  paid: reader.amount(amountMax),
  returned: reader.amount(amountMax),
  windowEnd: reader.u64(),
  contestedAt: reader.boolean() ? reader.u32() : undefined,
})

export type RecordVerdict = ReturnType<typeof decodeRecordVerdict>

export function decodeRecordVerdict(leaf: Uint8Array) {
  const reader = new Reader(leaf)
  const [record, kind] = [reader.digest(), entryAt(kinds, reader.u8() - 1)]
  const [signer, number, refused, more] = [reader.digest(), reader.u64(), reader.u8(), reader.u8()]
  const refusal = refused === 0 ? undefined : entryAt(refusals, refused - 1)
  const user =
    more === 1
      ? { key: toHex(reader.fixed(32)), sequence: reader.u64(), gammaBefore: reader.u64(), gammaAfter: reader.u64() }
      : undefined
  const session = more === 2 ? readSession(reader) : undefined
  const [transactions, transactionsRoot] = [reader.u16(), reader.digest()]
  reader.end()
  return { record, kind, signer, number, refusal, user, session, transactions, transactionsRoot }
}

/** Returns a reader of what a record holds after its kind, network, signer, number and predecessor. */
export const recordBody = (record: Uint8Array): Reader => new Reader(record.subarray(1 + 32 + 32 + 8 + 32))
