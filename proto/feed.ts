// The feed: final blocks with every leaf below their verdict root, as a validator serves them. A reader shows only what
// it has decoded from a certified header or leaf, and believes no other field.
import { fail, provedTransactions, proving, verifyBlock } from './answer.ts'
import { fromHex, toHex } from './bytes.ts'
import { bodyDigest, decodeHeader, type Header, headerDigest } from './chain.ts'
import type { Epochs } from './charter/epochs.ts'
import type { Digest } from './crypto/hash.ts'
import type { FollowedBlock, FollowedRecord } from './feed-types.ts'
import { Members } from './payment/members.ts'
import { serialText } from './payment/serial.ts'
import { blockFromJson } from './proof.ts'
import { isoTime } from './time.ts'
import { decodeRecordVerdict, type RecordVerdict } from './verdict.ts'
import { epochOfView } from './views.ts'

/** What `blockFromJson` reads, and by the digest of each record or batched token block the leaves below its own, in hex. */
export interface FeedBlock {
  readonly leavesBelow: Readonly<Record<Digest, readonly string[]>>
}

export interface FeedPage {
  /** The height of the validator's newest block. */
  readonly height: number
  /** The certified charters that the reader lacks, in hex. */
  readonly charters: readonly string[]
  readonly blocks: readonly FeedBlock[]
}

/** Returns a record's verdict in the types of JSON. */
export const showVerdict = ({
  user,
  channel,
  ...verdict
}: RecordVerdict): Omit<RecordVerdict, 'user' | 'channel'> & Pick<FollowedRecord, 'user' | 'channel'> => ({
  ...verdict,
  ...(user && { user: { ...user, key: toHex(user.key) } }),
  ...(channel && { channel: { ...channel, paid: String(channel.paid), returned: String(channel.returned) } }),
})

/**
 * Returns a final block with its verdicts, as `node blocks`, `followBlocks` and a validator's `/verdicts` show it. Throws
 * `bad_proof` if the leaves below a record are not those that its verdict names.
 */
export function followedBlock(
  header: Header,
  records: readonly RecordVerdict[],
  leavesBelow: (record: Digest) => readonly Uint8Array[],
  members: Members,
): FollowedBlock {
  /** Returns the record, and after a batch its token blocks. */
  const showRecord = (verdict: RecordVerdict, batch?: Digest): FollowedRecord[] => {
    const leaves = leavesBelow(verdict.record)
    const payments = provedTransactions(leaves, verdict).map(({ payload, pending, tokens }) => ({
      payload,
      pending,
      tokens: tokens.map(token => ({
        serial: serialText(members, token.bank, token.publication, token.index),
        ...token,
      })),
    }))
    const { transactions: _, transactionsRoot: __, allValid: ___, ...shown } = showVerdict(verdict)
    const batched = verdict.kind === 'tokenBatch' ? leaves.map(decodeRecordVerdict) : []
    return [
      { ...shown, member: members.ofCertificate(verdict.signer)?.name, batch, payments },
      ...batched.flatMap(one => showRecord(one, verdict.record)),
    ]
  }
  const { height, parent, time, view } = header
  const shown = records.flatMap(verdict => showRecord(verdict))
  return { height, digest: headerDigest(header), parent, time: isoTime(time), epoch: epochOfView(view), records: shown }
}

function provedFeedBlock(block: FeedBlock, epochs: Epochs, members: Members): FollowedBlock {
  const answer = blockFromJson(block)
  const { height, block: digest, records } = verifyBlock(answer, epochs.network, epochs)
  const header = decodeHeader(answer.header)
  if (bodyDigest(records.map(({ record }) => record)) !== header.body) fail('the records are not those of the header')
  // A validator that kept the charter back could go on with the closing blocks, which are certified but discarded.
  const hasCharter = records.some(({ kind, refusal }) => kind === 'charter' && !refusal)
  if (hasCharter && epochs.sealOf(epochOfView(header.view))?.digest !== digest)
    fail(`the charter of block ${height} is missing`)
  return followedBlock(header, records, record => block.leavesBelow[record]!.map(fromHex), members)
}

/**
 * Checks a page whose first block must have the height `from`, and be a child of `parent` if that is known. Returns its blocks,
 * and the epochs with its charters. Throws `bad_proof`.
 */
export function verifyFeed(
  page: FeedPage,
  known: Epochs,
  from: number,
  parent?: Digest,
): { blocks: FollowedBlock[]; epochs: Epochs } {
  return proving('the feed', () => {
    const epochs = known.extendedBy(page.charters.map(fromHex))
    const members = new Members(epochs.genesis)
    const blocks = page.blocks.map(block => provedFeedBlock(block, epochs, members))
    for (const [index, block] of blocks.entries()) {
      if (block.height !== from + index) fail(`block ${block.height} stands in place of block ${from + index}`)
      if (block.parent !== (blocks[index - 1]?.digest ?? parent ?? block.parent))
        fail(`block ${block.height} is no child of the block before it`)
    }
    return { blocks, epochs }
  })
}
