// The valid test vectors. What each proves is taken from the facts that went into it, never from the verifier.
import { fromHex, toHex } from '../../bytes.ts'
import { outcomeOf } from '../../chain.ts'
import { charterRecord } from '../../charter/draft.ts'
import { zeroDigest } from '../../crypto/hash.ts'
import { rootFromPath } from '../../crypto/merkle.ts'
import { decodeFinality } from '../../finality.ts'
import { encodeGenesis } from '../../genesis.ts'
import { historyLeaf } from '../../history.ts'
import { named, signedByAll } from '../../testing/charters.ts'
import { digestOfName, keyOf, start } from '../../testing/fixtures.ts'
import { shareSignature } from '../../testing/shared-signature.ts'
import {
  batchedLeafHash,
  type ChannelStatus,
  recordLeafHash,
  type TokenVerdict,
  transactionLeafHash,
} from '../../verdict.ts'
import {
  alice,
  draft,
  enact,
  first,
  geneses,
  governed,
  type Making,
  make,
  plain,
  refusedInBatch,
  replaced,
  second,
  standby,
  voteMessage,
  weak,
} from './vector-parts.ts'

interface Expected {
  /** The certified charters that the verifier is given. */
  readonly known?: readonly Uint8Array[]
  readonly epoch?: number
  readonly hasEnded?: boolean
  readonly bank?: string
  readonly holderSigned?: boolean
}

function valid(name: string, how: Making, expected: Expected = {}) {
  const { known, epoch = how.by?.number ?? 0, hasEnded, bank = 'bank', holderSigned = true } = expected
  const { genesis, file, record, payment, block } = make(how)
  const { record: digest, user, ...rest } = record
  const token = how.token === undefined ? undefined : payment?.tokens[how.token]
  const proves = {
    ...block,
    epoch,
    hasEnded,
    record: { digest, ...rest, user: user && { ...user, key: toHex(user.key) } },
    transaction: payment && { ...payment, signature: toHex(payment.signature), tokens: payment.tokens.length },
    token: token && { serial: `${bank}-${token.publication}-${token.index}`, ...token },
    holderSigned: payment && user && holderSigned,
  }
  return { name, genesis, knownCharters: known?.map(toHex), proof: file, proves }
}

const firstUse = { record: digestOfName('earlier record'), transaction: 4, payload: digestOfName('earlier payment') }
const [renewed, stranger] = ['renewed certificate', 'stranger'].map(digestOfName)
const verdicts: Partial<TokenVerdict>[] = [
  { verdict: '11', reason: 'valid' },
  { verdict: '11', reason: 'first_use_unsigned', firstUse },
  { verdict: '01', reason: 'altered', use: 'none', charged: true },
  { verdict: '10', reason: 'duplicate', use: 'none', charged: true, firstUse },
  { verdict: '10', reason: 'repeated_in_block', use: 'none', firstUse },
  ...(['unpublished', 'bank_dead', 'other_published', 'expired', 'payload_decided'] as const).map(
    reason => ({ verdict: '00', reason, use: 'none' }) as const,
  ),
]
const ofToken = (token: Partial<TokenVerdict> = {}): Making => ({ tokens: [{}, token], token: 1 })

export function ofChannel(changes: Partial<ChannelStatus>): Making {
  const open = { state: 'open', index: 0, by: 'none', paid: 0n, returned: 0n, windowEnd: start + 60_000 } as const
  const channel = { channel: digestOfName('channel'), ...open, contestedAt: undefined, ...changes }
  return { record: { kind: changes.state ? 'channelClose' : 'channelOpen', number: 1, channel } }
}

const settled = { state: 'settled', index: 9, by: 'vendor', paid: 2n ** 60n + 1n, returned: 3n, windowEnd: 0 } as const
const other = charterRecord(signedByAll(draft(governed), governed), zeroDigest, keyOf('bank'))
const shared = enact(
  governed,
  { validators: named('w0') },
  { submitted: own => shareSignature([other, own, other], keyOf('bank'))[1] },
)
const afterStandby: Making = { ...ofToken(), by: standby.epoch }
const afterReplacing: Making = { ...ofToken(), by: replaced.epoch, charters: [replaced.bytes] }
const batched: Making = { ...ofToken(), batch: {}, record: { allValid: true } }
const worked: Making = { ...afterReplacing, height: 5, madeIn: 0, later: [13] }

export const validVectors = [
  valid('worked example: a token of epoch 0, certified in epoch 1', worked),
  valid('a publication', {}),
  valid('a refused record', { record: { refusal: 'token_value' } }),
  valid('an open channel', ofChannel({})),
  valid('a contested channel', ofChannel({ ...settled, contestedAt: 4 })),
  valid('a payment', { tokens: [{}, {}] }),
  ...verdicts.map(token => valid(`verdict ${token.verdict}, ${token.reason}`, ofToken(token))),
  valid('verdict 00, bank_unknown', ofToken({ bank: stranger, verdict: '00', reason: 'bank_unknown', use: 'none' }), {
    bank: stranger.slice(0, 16),
  }),
  valid('a released token', { tokens: [{ use: 'released' }, verdicts[2]], token: 0, payment: { pending: true } }),
  valid('a token of a second publication', { tokens: [{}, { publication: 8 }, { publication: 8 }], token: 2 }),
  valid("a serial after the bank's renewal", ofToken({ bank: renewed }), { bank: renewed.slice(0, 16) }),
  valid(
    'a payment that its holder did not sign',
    { ...ofToken(), payment: { signature: new Uint8Array(64) } },
    { holderSigned: false },
  ),
  valid(
    'a holder whose key has small order',
    { ...ofToken(), record: { user: { ...alice, key: weak.key } }, payment: { signature: weak.signature } },
    { holderSigned: false },
  ),
  valid('more signatures than a quorum', { signers: [0, 1, 2, 3] }),
  valid('one step', { later: [6], signers: [0, 2, 3] }),
  valid('two steps', { later: [11, 100] }),
  valid('a genesis with governors', { by: governed }),
  valid('epoch 1 has other validators', afterReplacing),
  valid('epoch 1 has other validators, and is known', afterReplacing, { known: [replaced.bytes], hasEnded: false }),
  valid('epoch 1 only adds a standby', afterStandby, { epoch: 0 }),
  valid('epoch 1 only adds a standby, and is known', afterStandby, { known: [standby.bytes], hasEnded: false }),
  valid('the seal of an epoch that has ended', { height: 10 }, { known: [replaced.bytes], hasEnded: true }),
  valid('epoch 2', { by: second.epoch, charters: [first.bytes, second.bytes] }),
  valid('a charter whose record shares its signature', { by: shared.epoch, charters: [shared.bytes] }),
  valid('a token in a batched token block', batched),
  valid('a double spend in a batched token block', { ...ofToken(verdicts[3]), batch: {} }),
  valid('a refused token block in a batch', refusedInBatch),
  valid('the only token block of a batch', { ...batched, batchBlocks: 1 }),
  valid('the last token block of a full batch', { ...batched, batchBlocks: 256 }),
  valid('a batched token block with charters', { ...afterReplacing, ...batched, later: [21] }),
  valid('a batch itself', {
    record: { kind: 'tokenBatch', number: 1, transactions: 3, transactionsRoot: digestOfName('token blocks') },
  }),
]

/** Returns the values that a verifier computes for the first vector, and one for the first with a batch. */
export function workedValues() {
  const { file, block } = make(worked)
  const { steps, certificate } = decodeFinality(fromHex(file.finality))
  const outcome = outcomeOf(file.verdictRoot, file.stateRoot, file.historyRoot)
  const leaf = historyLeaf(block.block, outcome)
  return {
    genesisBytes: toHex(encodeGenesis(geneses.plain)),
    genesisHash: plain.network,
    charterDigest: replaced.epoch.digest,
    charterRecordDigest: replaced.record,
    recordLeafHash: toHex(recordLeafHash(fromHex(file.record.leaf))),
    transactionLeafHash: toHex(transactionLeafHash(fromHex(file.transaction.leaf))),
    blockDigest: block.block,
    outcome,
    historyLeafHash: toHex(leaf),
    stepHistoryRoot: toHex(rootFromPath(leaf, block.height, steps[0].height, steps[0].path)),
    stepOutcome: certificate.outcome,
    voteMessage: toHex(voteMessage(plain.network, certificate)),
    signerKeys: certificate.signatures.map(({ signer }) => toHex(replaced.epoch.keys[signer])),
    batchedLeafHash: toHex(batchedLeafHash(fromHex(make(batched).file.record.leaf))),
  }
}
