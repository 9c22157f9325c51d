// Stored channels of a client or a vendor: terms, progress, every payment, and what ends the channel.
import { join } from 'node:path'
import { bytesOfHex, Reader, toHex, Writer } from '../../../proto/bytes.ts'
import { type ChannelClaim, decodeClaim, encodeClaim } from '../../../proto/channel/claims.ts'
import { decodeMisconduct, encodeMisconduct, type Misconduct } from '../../../proto/channel/misconduct.ts'
import {
  decodePayment,
  encodePayment,
  encodeRelease,
  type Payment,
  type Release,
} from '../../../proto/channel/payment.ts'
import { type ChannelTerms, encodeTerms, readTerms } from '../../../proto/channel/terms.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { limits } from '../../../proto/limits.ts'
import type { CertificateFacts } from '../../../proto/records.ts'
import { type ChannelStatus, decodeRecordVerdict } from '../../../proto/verdict.ts'
import { decodeRecordAnswer, encodeRecordAnswer, type RecordAnswer } from '../../../proto/wire/client-messages.ts'
import type { PartyHome } from '../party/party-home.ts'
import { drop, listRows, numberAt, put, putNumber } from '../party/rows.ts'
import { actorKey, actorPrefixes, actorRange, numberOfKey } from '../party/store-keys.ts'
import type { Database, WriteOp } from '../storage/database.ts'
import { openLevelDatabase } from '../storage/level-database.ts'

/** Phases of either side; their order gives the stored numbers. */
const phases = ['open', 'closing', 'closed', 'stopped'] as const
type Phase = (typeof phases)[number]

/** How far a channel has come: units received by a client, or locks checked by a vendor. */
export interface Progress {
  readonly phase: Phase
  readonly count: number
  readonly claim: ChannelClaim | undefined
}

export interface StoredChannel {
  readonly channel: Digest
  readonly terms: ChannelTerms
  /** A client's secrets, or a vendor's signature on the terms. */
  readonly own: Uint8Array
  /** At a vendor, the stamp of the goods for which it accepted the channel. Earlier versions kept none. */
  readonly goods?: Digest | undefined
}

/** A channel's status, with the ledger's answer that proves it. */
export interface CertifiedStatus {
  readonly status: ChannelStatus
  readonly answer: RecordAnswer
}

/** Everything that one turn changes. */
export interface ChannelChange {
  readonly progress?: Progress
  readonly payments?: readonly Payment[]
  readonly misconduct?: Misconduct
  readonly release?: Release
}

const ownBytesMax = 4096
const claimBytesMax = 256

const unsettledKey = (channel: Digest): Uint8Array => actorKey(actorPrefixes.unsettledChannel, channel)

export class ChannelStore {
  readonly database: Database

  constructor(database: Database) {
    this.database = database
  }

  /** Stores a channel before anything about it is signed. */
  create({ channel, terms, own, goods }: StoredChannel): Promise<void> {
    const value = new Writer(1024).bytes(own).fixed(encodeTerms(terms), encodeTerms(terms).length)
    if (goods) value.digest(goods)
    const rows = [put(actorKey(actorPrefixes.channel, channel), value.finish()), put(unsettledKey(channel))]
    return this.database.write(rows, { sync: true })
  }

  channel(channel: Digest): StoredChannel | undefined {
    const value = this.database.get(actorKey(actorPrefixes.channel, channel))
    if (!value) return undefined
    const reader = new Reader(value)
    const own = reader.bytes(ownBytesMax)
    const terms = readTerms(reader)
    return { channel, own, terms, goods: reader.remaining > 0 ? reader.digest() : undefined }
  }

  channels(): Promise<Digest[]> {
    return this.#listed('channel')
  }

  /** Returns the channels that are not settled. A client can add settled ones for nothing, so a start must not read those. */
  async unsettled(): Promise<Digest[]> {
    const listed = actorKey(actorPrefixes.unsettledListed)
    if (!this.database.get(listed)) {
      const found = (await this.channels()).filter(channel => this.certified(channel)?.status.state !== 'settled')
      await this.database.write(
        [...found.map(unsettledKey), listed].map(key => put(key)),
        { sync: true },
      )
    }
    return this.#listed('unsettledChannel')
  }

  /** Returns the channels in which there is evidence against the client. */
  withMisconduct(): Promise<Digest[]> {
    return this.#listed('channelMisconduct')
  }

  #listed(rows: keyof typeof actorPrefixes): Promise<Digest[]> {
    return listRows(this.database, actorRange(actorPrefixes[rows]), key => toHex(key.subarray(1, 33)))
  }

  /** Writes everything in one synced write. */
  write(channel: Digest, { progress, payments, misconduct, release }: ChannelChange): Promise<void> {
    const operations: WriteOp[] = []
    for (const payment of payments ?? [])
      operations.push(put(actorKey(actorPrefixes.channelPayment, channel, payment.index), encodePayment(payment)))
    if (progress) {
      const { phase, count, claim } = progress
      const value = new Writer(256)
        .u8(phases.indexOf(phase))
        .u32(count)
        .bytes(claim ? encodeClaim(claim) : noBytes)
      operations.push(put(actorKey(actorPrefixes.channelProgress, channel), value.finish()))
    }
    if (misconduct)
      operations.push(put(actorKey(actorPrefixes.channelMisconduct, channel), encodeMisconduct(misconduct)))
    if (release) operations.push(put(actorKey(actorPrefixes.channelRelease, channel), encodeRelease(release)))
    return this.database.write(operations, { sync: true })
  }

  progress(channel: Digest): Progress | undefined {
    const value = this.database.get(actorKey(actorPrefixes.channelProgress, channel))
    if (!value) return undefined
    const reader = new Reader(value)
    const phase = phases[reader.u8()]!
    const count = reader.count(limits.channelPayments)
    const claim = reader.bytes(claimBytesMax)
    return { phase, count, claim: claim.length > 0 ? decodeClaim(claim) : undefined }
  }

  payment(channel: Digest, index: number): Payment | undefined {
    const value = this.database.get(actorKey(actorPrefixes.channelPayment, channel, index))
    return value && decodePayment(value)
  }

  /** Returns the last payment of a channel; undefined before payment 0. */
  async lastPayment(channel: Digest): Promise<Payment | undefined> {
    const range = { ...actorRange(actorPrefixes.channelPayment, bytesOfHex(channel)), reverse: true, limit: 1 }
    for await (const [key] of this.database.iterate(range)) return this.payment(channel, numberOfKey(key))
    return undefined
  }

  /** Deletes a channel that never opened. Its client may offer it again. */
  drop(channel: Digest): Promise<void> {
    return this.database.write([drop(actorKey(actorPrefixes.channel, channel)), drop(unsettledKey(channel))], {
      sync: true,
    })
  }

  /** Returns the channel's last certified status. */
  certified(channel: Digest): CertifiedStatus | undefined {
    const value = this.database.get(actorKey(actorPrefixes.channelCertified, channel))
    if (!value) return undefined
    const answer = decodeRecordAnswer(value)
    return { status: decodeRecordVerdict(answer.recordLeaf).channel!, answer }
  }

  putCertified(channel: Digest, answer: RecordAnswer): Promise<void> {
    const key = actorKey(actorPrefixes.channelCertified, channel)
    const isSettled = decodeRecordVerdict(answer.recordLeaf).channel?.state === 'settled'
    const ended = isSettled ? [drop(unsettledKey(channel))] : []
    return this.database.write([put(key, encodeRecordAnswer(answer)), ...ended], { sync: true })
  }

  /** Returns the height up to which a relay has reported on the channels of one of the party's keys. */
  toldHeight(by: string, to: Uint8Array): number {
    return numberAt(this.database, actorKey(actorPrefixes.channelTold, to, Buffer.from(by))) ?? 0
  }

  putToldHeight(by: string, to: Uint8Array, height: number): Promise<void> {
    const key = actorKey(actorPrefixes.channelTold, to, Buffer.from(by))
    // not synced: after a crash it is reported again, which changes nothing
    return this.database.write([putNumber(key, height)], { sync: false })
  }

  /** Returns the fingerprint of a client's certificate. */
  certificateOf(client: Uint8Array): Digest | undefined {
    const value = this.database.get(actorKey(actorPrefixes.channelClient, client))
    return value && toHex(value)
  }

  async putCertificate({ publicKey, fingerprint }: CertificateFacts): Promise<void> {
    if (this.certificateOf(publicKey) === fingerprint) return
    const key = actorKey(actorPrefixes.channelClient, publicKey)
    await this.database.write([put(key, bytesOfHex(fingerprint))], { sync: true })
  }

  misconduct(channel: Digest): Misconduct | undefined {
    const value = this.database.get(actorKey(actorPrefixes.channelMisconduct, channel))
    return value && decodeMisconduct(value)
  }

  close(): Promise<void> {
    return this.database.close()
  }
}

/**
 * Opens the channel store of a wallet or a till, which is separate from its main store. Throws what opening a store
 * throws.
 */
export async function openChannelStore({ dir, network }: Pick<PartyHome, 'dir' | 'network'>): Promise<ChannelStore> {
  return new ChannelStore(await openLevelDatabase(join(dir, 'channels'), { genesisHash: bytesOfHex(network) }))
}

const noBytes = new Uint8Array(0)
