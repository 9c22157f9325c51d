// Stored channels of banks and auditors: terms and status, the ledger's answers, and when each party's channels
// changed.

import { Reader, Writer } from '../../../../proto/bytes.ts'
import { encodeTerms, readTerms } from '../../../../proto/channel/terms.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import { signatureBytes } from '../../../../proto/crypto/keys.ts'
import { limits } from '../../../../proto/limits.ts'
import {
  type ChannelState,
  channelStates,
  readChannelStatus,
  refusals,
  writeChannelStatus,
} from '../../../../proto/verdict.ts'
import { decodeRecordAnswer, encodeRecordAnswer, type RecordAnswer } from '../../../../proto/wire/client-messages.ts'
import { type Codec, codec, column, table } from '../../../party/table.ts'
import type { Database, WriteOp } from '../../../platform/storage/database.ts'
import { type EscrowChannel, type Place, partiesOf } from './rules.ts'

/** A state that a party's channel reached at some place of the ledger. */
export interface ChannelEvent extends Place {
  readonly channel: Digest
  readonly state: ChannelState
}

type ChannelRow = Omit<EscrowChannel, 'channel'>

function encodeChannel({ terms, signatures, status, place, refusal, due }: ChannelRow): Uint8Array {
  const encoded = encodeTerms(terms)
  const writer = new Writer(encoded.length + 320).fixed(encoded, encoded.length)
  for (const party of ['client', 'vendor', 'bank'] as const) writer.fixed(signatures[party], signatureBytes)
  writer
    .u8(refusal === undefined ? 0 : 1 + refusals.indexOf(refusal))
    .u64(due ?? 0)
    .boolean(status !== undefined)
  if (status)
    writeChannelStatus(writer, status)
      .u64(place?.height ?? 0)
      .u32(place?.index ?? 0)
  return writer.finish()
}

function decodeChannel(bytes: Uint8Array): ChannelRow {
  const reader = new Reader(bytes)
  const terms = readTerms(reader)
  const signatures = {
    client: reader.fixed(signatureBytes),
    vendor: reader.fixed(signatureBytes),
    bank: reader.fixed(signatureBytes),
  }
  const refused = reader.u8()
  const due = reader.u64()
  const status = reader.boolean() ? readChannelStatus(reader) : undefined
  const place = status && { height: reader.u64(), index: reader.u32() }
  reader.end()
  const refusal = refused === 0 ? undefined : refusals[refused - 1]
  return { terms, signatures, status, place, refusal, due: due === 0 ? undefined : due }
}

const proofCodec: Codec<RecordAnswer> = {
  encode: answer => new Writer(512).bytes(encodeRecordAnswer(answer)).finish(),
  decode: row => decodeRecordAnswer(new Reader(row).bytes(limits.clientFrameBytes)),
}

const stateCodec: Codec<ChannelState> = {
  encode: state => Uint8Array.of(channelStates.indexOf(state)),
  decode: row => channelStates[row[0]!]!,
}

const channelId = column.hex(32)

/** These tables are in the main store of a bank or an auditor, whose own tables must use other prefixes. */
const tables = {
  /** By channel: its terms, signatures and status and, at a bank, when it is due. */
  channel: table(0x33, [channelId], { encode: encodeChannel, decode: decodeChannel }),
  /** Time and channel: when the bank asks the ledger about the channel. */
  due: table(0x34, [column.number, channelId], codec.flag),
  /** By channel and the number of a state: the ledger's answer with which the channel reached that state. */
  proof: table(0x36, [channelId, column.number], proofCodec),
  /** The height up to which the ledger's channel records are known. */
  height: table(0x37, [], codec.number),
  /** By a party's key, height, position in the block and channel: the state that the party's channel reached there. */
  news: table(0x3d, [column.bytes(32), column.number, column.number, channelId], stateCodec),
  /** Channels that a lost store had opened, and for whose escrow the books lack the client's money. */
  unbacked: table(0x3e, [channelId], codec.flag),
  /** The same channels, under the client's key and under the vendor's. */
  unbackedByParty: table(0x91, [column.hex(32), channelId], codec.flag),
}

/** A channel has one entry in the news of each of its parties. Moves both to the place of its latest change. */
function newsOf({ channel, terms, status, place }: EscrowChannel, before: EscrowChannel | undefined): WriteOp[] {
  const isMoved = before?.place?.height !== place?.height || before?.place?.index !== place?.index
  // The state is compared too: no proof covers the index, so a validator can give two steps in one block the same place.
  if (!isMoved && before?.status?.state === status?.state) return []
  return [terms.client, terms.vendor].flatMap((party): WriteOp[] => [
    ...(before?.place ? [tables.news.delete([party, before.place.height, before.place.index, channel])] : []),
    ...(place && status ? [tables.news.put([party, place.height, place.index, channel], status.state)] : []),
  ])
}

export class ChannelStore {
  readonly #database: Database

  constructor(database: Database) {
    this.#database = database
  }

  file(channel: Digest): EscrowChannel | undefined {
    const row = tables.channel.get(this.#database, [channel])
    return row && { channel, ...row }
  }

  async *files(): AsyncIterable<EscrowChannel> {
    for await (const { key, value } of tables.channel.scan(this.#database)) yield { channel: key[0], ...value }
  }

  /** Replaces a stored channel. */
  putFile(file: EscrowChannel, before: EscrowChannel | undefined): WriteOp[] {
    const { channel, due } = file
    const operations: WriteOp[] = [tables.channel.put([channel], file), ...newsOf(file, before)]
    if (before?.due !== undefined && before.due !== due) operations.push(tables.due.delete([before.due, channel]))
    if (due !== undefined) operations.push(tables.due.put([due, channel], true))
    return operations
  }

  /**
   * Yields the changes of a party's channels above one height and up to another, each channel at its last change, in
   * ledger order.
   */
  async *news(party: Uint8Array, after: number, upTo: number): AsyncIterable<ChannelEvent> {
    const rows = tables.news.scan(this.#database, { from: [party, after + 1], before: [party, upTo + 1] })
    for await (const { key, value: state } of rows) {
      const [, height, index, channel] = key
      yield { height, index, channel, state }
    }
  }

  /** Yields channels about which the bank will ask the ledger, earliest first. */
  async *due(limit = Number.POSITIVE_INFINITY): AsyncIterable<{ readonly due: number; readonly channel: Digest }> {
    for await (const { key } of tables.due.scan(this.#database, { limit })) yield { due: key[0], channel: key[1] }
  }

  /** Returns the ledger's answer with which a channel reached a state. */
  proof(channel: Digest, state: ChannelState): RecordAnswer | undefined {
    return tables.proof.get(this.#database, [channel, channelStates.indexOf(state)])
  }

  putProof(channel: Digest, state: ChannelState, answer: RecordAnswer): WriteOp {
    return tables.proof.put([channel, channelStates.indexOf(state)], answer)
  }

  /** Returns channels for whose escrow the books lack the client's money: all, or those of a party's key in hex. */
  async unbacked(party?: string): Promise<Digest[]> {
    if (party === undefined) return (await tables.unbacked.list(this.#database)).map(({ key }) => key[0])
    return (await tables.unbackedByParty.list(this.#database, { under: [party] })).map(({ key }) => key[1])
  }

  isUnbacked(channel: Digest): boolean {
    return tables.unbacked.has(this.#database, [channel])
  }

  putUnbacked(file: EscrowChannel, isUnbacked: boolean): WriteOp[] {
    const { channel } = file
    const byParty = partiesOf(file).map(party => [party, channel] as const)
    return isUnbacked
      ? [tables.unbacked.put([channel], true), ...byParty.map(key => tables.unbackedByParty.put(key, true))]
      : [tables.unbacked.delete([channel]), ...byParty.map(key => tables.unbackedByParty.delete(key))]
  }

  height(): number {
    return tables.height.get(this.#database, []) ?? 0
  }

  putHeight(height: number): WriteOp {
    return tables.height.put([], height)
  }
}
