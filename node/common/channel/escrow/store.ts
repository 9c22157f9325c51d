// Stored channels of banks and auditors: terms and status, the ledger's answers, and when each party's channels
// changed.

import { Reader, toHex, Writer } from '../../../../proto/bytes.ts'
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
import { drop, listRows, numberAt, put, putNumber } from '../../party/rows.ts'
import { actorKey, actorPrefixes, actorRange, numberOfKey } from '../../party/store-keys.ts'
import type { Database, WriteOp } from '../../storage/database.ts'
import type { ChannelFile, Place } from './rules.ts'

/** A state that a party's channel reached at some place of the ledger. */
export interface ChannelEvent extends Place {
  readonly channel: Digest
  readonly state: ChannelState
}

function encodeFile({ terms, signatures, status, place, refusal, due }: ChannelFile): Uint8Array {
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

function decodeFile(channel: Digest, bytes: Uint8Array): ChannelFile {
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
  return { channel, terms, signatures, status, place, refusal, due: due === 0 ? undefined : due }
}

const newsKey = (party: Uint8Array, { height, index }: Place, channel: Digest): Uint8Array =>
  actorKey(actorPrefixes.channelNews, party, height, index, channel)

/** A channel's entry in the party's news moves whenever the channel changes. */
function newsOf({ channel, terms, status, place }: ChannelFile, before: ChannelFile | undefined): WriteOp[] {
  const isMoved = before?.place?.height !== place?.height || before?.place?.index !== place?.index
  // no proof fixes the index, so a validator can give two steps of one block the same place
  if (!isMoved && before?.status?.state === status?.state) return []
  return [terms.client, terms.vendor].flatMap((party): WriteOp[] => [
    ...(before?.place ? [drop(newsKey(party, before.place, channel))] : []),
    ...(place && status
      ? [put(newsKey(party, place, channel), Uint8Array.of(channelStates.indexOf(status.state)))]
      : []),
  ])
}

const proofKey = (channel: Digest, state: ChannelState): Uint8Array =>
  actorKey(actorPrefixes.channelProof, channel, channelStates.indexOf(state))

export class ChannelStore {
  readonly #database: Database

  constructor(database: Database) {
    this.#database = database
  }

  file(channel: Digest): ChannelFile | undefined {
    const row = this.#database.get(actorKey(actorPrefixes.heldChannel, channel))
    return row && decodeFile(channel, row)
  }

  async *files(): AsyncIterable<ChannelFile> {
    for await (const [key, row] of this.#database.iterate(actorRange(actorPrefixes.heldChannel)))
      yield decodeFile(toHex(key.subarray(1)), row)
  }

  /** Replaces a stored channel. */
  putFile(file: ChannelFile, before: ChannelFile | undefined): WriteOp[] {
    const { channel, due } = file
    const operations: WriteOp[] = [
      put(actorKey(actorPrefixes.heldChannel, channel), encodeFile(file)),
      ...newsOf(file, before),
    ]
    if (before?.due !== undefined && before.due !== due)
      operations.push(drop(actorKey(actorPrefixes.channelDue, before.due, channel)))
    if (due !== undefined) operations.push(put(actorKey(actorPrefixes.channelDue, due, channel)))
    return operations
  }

  /**
   * Yields the changes of a party's channels above one height and up to another, each channel at its last change, in
   * ledger order.
   */
  async *news(party: Uint8Array, after: number, upTo: number): AsyncIterable<ChannelEvent> {
    const gte = actorKey(actorPrefixes.channelNews, party, after + 1)
    const lt = actorKey(actorPrefixes.channelNews, party, upTo + 1)
    for await (const [key, row] of this.#database.iterate({ gte, lt })) {
      const place = { height: numberOfKey(key.subarray(0, 41)), index: numberOfKey(key.subarray(0, 49)) }
      yield { ...place, channel: toHex(key.subarray(49)), state: channelStates[row[0]!]! }
    }
  }

  /** Yields channels about which the bank will ask the ledger, earliest first. */
  async *due(limit = Number.POSITIVE_INFINITY): AsyncIterable<{ readonly due: number; readonly channel: Digest }> {
    for await (const [key] of this.#database.iterate({ ...actorRange(actorPrefixes.channelDue), limit }))
      yield { due: numberOfKey(key.subarray(0, 9)), channel: toHex(key.subarray(9)) }
  }

  /** Returns the ledger's answer with which a channel reached a state. */
  proof(channel: Digest, state: ChannelState): RecordAnswer | undefined {
    const row = this.#database.get(proofKey(channel, state))
    return row && decodeRecordAnswer(new Reader(row).bytes(limits.clientFrameBytes))
  }

  putProof(channel: Digest, state: ChannelState, answer: RecordAnswer): WriteOp {
    return put(proofKey(channel, state), new Writer(512).bytes(encodeRecordAnswer(answer)).finish())
  }

  /** Returns channels for whose escrow the books lack the client's money: all, or those of a party's key in hex. */
  unbacked(party?: string): Promise<Digest[]> {
    const range =
      party === undefined ? actorRange(actorPrefixes.channelUnbacked) : actorRange(actorPrefixes.unbackedByParty, party)
    return listRows(this.#database, range, key => toHex(key.subarray(-32)))
  }

  isUnbacked(channel: Digest): boolean {
    return this.#database.has(actorKey(actorPrefixes.channelUnbacked, channel))
  }

  putUnbacked({ channel, terms }: ChannelFile, isUnbacked: boolean): WriteOp[] {
    const byParty = [terms.client, terms.vendor].map(party => actorKey(actorPrefixes.unbackedByParty, party, channel))
    return [actorKey(actorPrefixes.channelUnbacked, channel), ...byParty].map(key =>
      isUnbacked ? put(key) : drop(key),
    )
  }

  /** Returns whether the store was an old copy once. */
  isRecovered(): boolean {
    return this.#database.has(actorKey(actorPrefixes.channelsRecovered))
  }

  /** Returns the time of the last recovery, in milliseconds since 1970; 0 without one, or if an earlier version made it. */
  recoveredAt(): number {
    const row = this.#database.get(actorKey(actorPrefixes.channelsRecovered))
    return row?.length ? new Reader(row).u64() : 0
  }

  putRecovered(time: number): WriteOp {
    return putNumber(actorKey(actorPrefixes.channelsRecovered), time)
  }

  height(): number {
    return numberAt(this.#database, actorKey(actorPrefixes.channelsHeight)) ?? 0
  }

  putHeight(height: number): WriteOp {
    return putNumber(actorKey(actorPrefixes.channelsHeight), height)
  }
}
