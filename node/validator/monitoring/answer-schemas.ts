// The schemas of a validator's answers. Programs in other languages are written from them, so they list every field.
// openapi.slow.test.ts compares them with real answers.
import { recordKinds } from '../../../proto/records.ts'
import { channelStates, reasons, refusals, settledBy } from '../../../proto/verdict.ts'
import { amount, count, flag, hex, list, object, text, time } from '../../platform/http/schemas.ts'
import { ways } from '../mempool/arrivals.ts'
import { validatorStates } from './status.ts'

const described = (schema: object, description: string): object => ({ ...schema, description })
const oneOf = (values: readonly string[]): object => ({ ...text, enum: values })

const digest = hex(32)
const bytes = described(text, 'hex')
const names = list(text)
const kind = oneOf(Object.keys(recordKinds))
const state = oneOf(validatorStates)

// Blocks

const roots = { verdictRoot: digest, stateRoot: digest }
const proof = { header: bytes, historyRoot: digest, finality: bytes }
const heading = { height: count, digest, parent: digest, time }
const listed = { ...heading, view: count, records: list(digest), outcome: digest, ...roots }
const proved = { ...listed, ...proof, recordLeaves: list(bytes) }
const leavesBelow = described(
  { type: 'object', additionalProperties: list(bytes) },
  "by a record's digest, the leaves of its payments, or those of a batch's token blocks",
)

export const listedBlock = object(listed)
export const provedBlock = object(proved)
export const feedBlock = object({ ...proved, leavesBelow })
export const charters = described(list(bytes), 'certified charters, oldest first')

const completeFrom = described(count, 'the validator has every verdict from this height on')
const prunedFields = { hint: text, prunedUntil: time, digest, height: count, completeFrom }
export const pruned = object({ error: object({ code: oneOf(['pruned']), message: text, ...prunedFields }) })

// Verdicts

const use = { record: digest, transaction: count, payload: digest }
const firstUse = described(object(use), 'an earlier use of the token: for a duplicate, the one that consumed it')
const tokenVerdict = {
  bank: described(digest, "the fingerprint of the bank's certificate"),
  publication: count,
  index: count,
  verdict: described(oneOf(['11', '01', '10', '00']), '11 valid, 01 altered, 10 duplicate, 00 never published'),
  reason: oneOf(reasons),
  use: described(oneOf(['consumed', 'released', 'none']), 'a released token is valid, but may be spent again'),
  charged: described(flag, 'whether it counts against the user'),
}
const payment = { payload: described(digest, "the payment's digest"), pending: flag }
const decision = { record: digest, kind, signer: described(digest, "its certificate's fingerprint"), number: count }
const channel = { channel: digest, state: oneOf(channelStates), index: count, by: oneOf(settledBy), windowEnd: count }
const decisionDetails = {
  refusal: described(oneOf(refusals), 'a refused record changes nothing'),
  user: object({ key: digest, sequence: count, gammaBefore: count, gammaAfter: count }),
  channel: object({ ...channel, paid: amount, returned: amount }, { contestedAt: count }),
}
const batch = described(digest, 'the batch in which a token block came')

const followedToken = object({ serial: described(text, 'such as bank-12-7'), ...tokenVerdict }, { firstUse })
const followedRecord = object(
  { ...decision, payments: list(object({ ...payment, tokens: list(followedToken) })) },
  { ...decisionDetails, member: described(text, "the signer's name, if genesis has its certificate"), batch },
)
export const followedBlock = object({
  ...heading,
  epoch: count,
  records: described(list(followedRecord), 'a batch has no payments, and is followed by its token blocks'),
})

const leaf = { ...decision, transactions: count, transactionsRoot: digest }
const leafDetails = { ...decisionDetails, allValid: flag }
const tokens = list(object(tokenVerdict, { firstUse }))
const payments = list(object({ record: digest, index: count, ...payment, signature: bytes, tokens }))
const blocks = described(list(object(leaf, leafDetails)), "a batch's token blocks; ask for each to get its payments")
const path = list(digest)
const recordProof = object(
  { ...roots, ...proof, recordLeaf: bytes, leafIndex: count, leafCount: count, path, transactionLeaves: list(bytes) },
  { batch: object({ leaf: bytes, index: count, count, path }) },
)
export const record = object(
  { ...leaf, height: count, payments, proof: recordProof },
  { ...leafDetails, batch, blocks },
)

const terms = { bank: text, value: amount, issuedAt: time, payBy: time, expiry: time }
export const token = object(
  { serial: text, state: oneOf(['unspent', 'consumed', 'expired']), ...terms, hash: digest },
  {
    consumed: object({ ...use, kind, by: text, number: count, height: count }, { user: digest }),
    height: described(count, 'up to this block, nothing has consumed it'),
  },
)

// What a validator has seen itself

export const arrival = object(
  { record: digest },
  { arrival: object({ time, way: oneOf(ways), from: text }, { batch }) },
)

const signed = described(text, "a validator's signed message in hex, or the digest of a client's record")
const offence = oneOf(['two_votes', 'two_proposals', 'number_reuse'])
export const evidence = object(
  { id: digest, type: offence, guilty: text, role: oneOf(['validator', 'client']), first: signed, second: signed },
  { epoch: count, key: digest, kind, number: count },
)

export const health = object({ state }, { reason: text })

export const status = object(
  {
    name: text,
    pid: count,
    state,
    height: count,
    view: count,
    digest,
    stateRoot: digest,
    caughtUp: flag,
    prunedUntil: { ...time, nullable: true },
    epoch: count,
    charter: digest,
    rules: count,
    newestRules: count,
    validators: names,
    standbys: names,
    standby: flag,
    publicKeys: list(digest),
    leader: text,
    viewTimeoutMs: { type: 'number' },
    notVoted: names,
    notarized: list(object({ validator: text, digest, outcome: digest })),
    nullified: names,
    skippedLeaders: list(object({ name: text, reason: text }, { untilView: count })),
    pendingRecords: count,
    sessions: count,
    limitedClients: list(object({ client: text, reason: text, records: count })),
    equivocations: count,
    peers: list(object({ name: text, connected: flag }, { distant: flag })),
  },
  { reason: text, mayRejoin: flag, clockOffsetMs: { type: 'number' }, proposalHeld: text },
)
