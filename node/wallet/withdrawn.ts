// Checks the tokens received from a bank against the wallet's order: the proof against genesis, the publication against
// the proof, and every token against its hash there. Their signatures are checked later, if at all (U15).
//
// A thief of the bank's key could otherwise hand over unpublished tokens with a real proof. One such token would block
// the wallet: as the oldest, it would go into every payment. So the bank sends the whole publication, which adds 64
// characters to the reply for each of its tokens. Orders therefore share a publication only up to 64 KiB, about 2,000
// tokens. A Merkle path would be shorter, but would cost every validator one more hash for each token.

import { bytesEqual, bytesOfHex, fromHex } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import { FieldReader } from '../../proto/field-reader.ts'
import { groupFromJson, groupToJson } from '../../proto/payment/payment.ts'
import { parseProof, verifyProof } from '../../proto/proof.ts'
import { decodeHashedRecord, digestOfRecordBytes, type Publication } from '../../proto/records.ts'
import { groupDigest, type LooseToken, type TokenGroup, TokenHasher } from '../../proto/token.ts'
import type { WalletHome } from './home.ts'
import type { WalletState } from './state.ts'
import type { StoredGroup } from './store.ts'

/** Tokens from a withdrawal. */
export interface Withdrawn {
  readonly publication: number
  readonly group: TokenGroup
  readonly tokens: readonly LooseToken[]
  readonly proof: unknown
  /** When the publication became final, in milliseconds since 1970. */
  readonly publishedAt: number
}

const fail = (why: string, fields = {}): never => {
  throw new MupibError('refused', `the bank's tokens are not taken: ${why}`, fields)
}

/** Checks a bank's reply to an order of `count` tokens of a value. Throws `malformed`, `bad_proof`, `refused`, `not_admitted`. */
export function checkWithdrawn(
  reply: Record<string, unknown>,
  home: WalletHome,
  count: number,
  name = home.own.bank,
  value = home.members.named('bank', name).tokenValue,
): Withdrawn {
  const { tokens: rows, proof } = reply
  if (!Array.isArray(rows) || rows.length !== count) return fail(`not ${count} of them`)
  const fieldsOf = (i: number): FieldReader => new FieldReader(rows[i], `tokens[${i}]`, 'malformed')
  const shared = fieldsOf(0).raw('group')
  const group = groupFromJson(shared, 'tokens[0]', 'malformed')
  const sharedText = JSON.stringify(shared)
  const read = rows.map((_, i) => {
    const fields = fieldsOf(i)
    if (JSON.stringify(fields.raw('group')) !== sharedText) fail('they do not share publication, value and times')
    return { index: fields.integer('index', 0, 0xffff_ffff), signature: bytesOfHex(fields.hex('signature', 64)) }
  })
  const { published, publishedAt } = checkPublication(group, reply, home)
  // Throws if the publication is another bank's.
  home.members.certificateOf('bank', name, group.bank)
  if (group.value !== value) fail(`each is worth ${group.value}, not ${value}`)
  if (!bytesEqual(group.holder, home.key.publicKey)) fail('they are of another holder')
  if (new Set(read.map(({ index }) => index)).size < count) fail('one comes twice')
  // The store records only the first and the last index of a withdrawal, so there must be no gaps.
  if (read.some(({ index }, at) => index !== read[0]!.index + at)) fail('they are not in a row')
  // The ledger would reject tokens that differ from their publication, and every payment or return with one (V2).
  const hasher = new TokenHasher()
  hasher.group(groupDigest(bytesOfHex(home.network), group))
  const isPublished =
    (['value', 'issuedAt', 'payBy', 'expiry'] as const).every(term => group[term] === published[term]) &&
    read.every(({ index, signature }) => hasher.isIn(published.hashes, index, signature))
  if (!isPublished) fail('they are not what the bank has published')
  return { publication: group.publication, group, proof, publishedAt, tokens: read.map(token => ({ ...token, group })) }
}

/** Returns the publication, and the time of its block. */
function checkPublication(
  group: TokenGroup,
  { publication, proof, record: shown }: Record<string, unknown>,
  { epochs }: WalletHome,
): { published: Publication; publishedAt: number } {
  const { record, time } = verifyProof(parseProof(JSON.stringify(proof ?? null)), epochs)
  if (record.kind !== 'publication' || record.refusal !== undefined) fail('the proof is not of a publication')
  if (record.signer !== group.bank || record.number !== group.publication || publication !== group.publication)
    fail('the proof is of another publication')
  if (typeof shown !== 'string') return fail('their publication is missing')
  const bytes = fromHex(shown)
  if (digestOfRecordBytes(bytes) !== record.record) fail('the proof is of another publication')
  return { published: decodeHashedRecord(bytes, record.record).record as Publication, publishedAt: time }
}

/** Returns how many tokens of a publication have arrived. */
export const arrivedOf = (stored: StoredGroup | undefined): number =>
  stored?.ranges.reduce((sum, [first, last]) => sum + last - first + 1, 0) ?? 0

/**
 * Returns the tokens of a withdrawal that are new to the wallet, and their group with the updated ranges. Some may have
 * arrived before, through a thief of the bank's key. Throws `refused` if the group differs from the stored one, and
 * `refused` with the field `repeated` if no token is new (U7).
 */
export function arrivalOf(
  { group, tokens: all, proof }: Withdrawn,
  state: WalletState,
): { readonly tokens: readonly LooseToken[]; readonly stored: StoredGroup } {
  const [first, last] = [all[0]!.index, all.at(-1)!.index]
  const known = state.store.group(group.bank, group.publication) ?? { group, proof, ranges: [] }
  if (JSON.stringify(groupToJson(known.group)) !== JSON.stringify(groupToJson(group)))
    fail('they differ from earlier tokens of their publication')
  const parts = known.ranges.filter(([from, to]) => from <= last && first <= to)
  const tokens = all.filter(({ index }) => !parts.some(([from, to]) => from <= index && index <= to))
  if (tokens.length === 0 || tokens.some(token => state.tokens.has(token)))
    fail('they have come before', { repeated: true })
  const joined = [Math.min(first, ...parts.flat()), Math.max(last, ...parts.flat())] as const
  return { tokens, stored: { ...known, ranges: [...known.ranges.filter(range => !parts.includes(range)), joined] } }
}
