// Stored channels of a client or a vendor: terms, progress, every payment, and what ends the channel.
import { bytesOfHex, Reader, toHex, Writer } from '../../../proto/bytes.ts'
import { type ChannelClaim, decodeClaim, encodeClaim } from '../../../proto/channel/claims.ts'
import { decodeMisconduct, encodeMisconduct, type Misconduct } from '../../../proto/channel/misconduct.ts'
import {
  type ChannelPayment,
  decodePayment,
  decodeRelease,
  encodePayment,
  encodeRelease,
  type Release,
} from '../../../proto/channel/payment.ts'
import { type ChannelTerms, encodeTerms, readTerms } from '../../../proto/channel/terms.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { signatureBytes } from '../../../proto/crypto/keys.ts'
import { limits } from '../../../proto/limits.ts'
import type { CertificateFacts } from '../../../proto/records.ts'
import { type ChannelStatus, decodeRecordVerdict } from '../../../proto/verdict.ts'
import { decodeRecordAnswer, encodeRecordAnswer, type RecordAnswer } from '../../../proto/wire/client-messages.ts'
import { channelsFolder, type PartyHome } from '../../party/party-home.ts'
import { type Codec, codec, column, type ScanOptions, type Table, table } from '../../party/table.ts'
import type { Database, WriteOp } from '../../platform/storage/database.ts'
import { type OpenOptions, openLevelDatabase } from '../../platform/storage/level-database.ts'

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
  /** At a vendor, the `Goods.stamp` at the time when it accepted the channel. Absent in stores of earlier versions. */
  readonly goods?: Digest | undefined
}

/** A client's signature on a joint close at an index. */
export interface Consent {
  readonly index: number
  readonly signature: Uint8Array
}

export type VendorClaim = Extract<ChannelClaim, { form: 'vendor' }>

/** A channel's status, with the ledger's answer that proves it. */
export interface CertifiedStatus {
  readonly status: ChannelStatus
  readonly answer: RecordAnswer
}

/** Everything that one turn changes. */
export interface ChannelChange {
  readonly progress?: Progress
  readonly payments?: readonly ChannelPayment[]
  readonly misconduct?: Misconduct
  readonly release?: Release
  readonly spareClaim?: VendorClaim | undefined
}

const ownBytesMax = 4096
const claimBytesMax = 256

const noBytes = new Uint8Array(0)

const channelCodec: Codec<Omit<StoredChannel, 'channel'>> = {
  encode({ terms, own, goods }) {
    const encoded = encodeTerms(terms)
    const writer = new Writer(1024).bytes(own).fixed(encoded, encoded.length)
    if (goods) writer.digest(goods)
    return writer.finish()
  },
  decode(row) {
    const reader = new Reader(row)
    const own = reader.bytes(ownBytesMax)
    const terms = readTerms(reader)
    return { own, terms, goods: reader.remaining > 0 ? reader.digest() : undefined }
  },
}

const progressCodec: Codec<Progress> = {
  encode: ({ phase, count, claim }) =>
    new Writer(256)
      .u8(phases.indexOf(phase))
      .u32(count)
      .bytes(claim ? encodeClaim(claim) : noBytes)
      .finish(),
  decode(row) {
    const reader = new Reader(row)
    const phase = phases[reader.u8()]!
    const count = reader.count(limits.channelPayments)
    const claim = reader.bytes(claimBytesMax)
    return { phase, count, claim: claim.length > 0 ? decodeClaim(claim) : undefined }
  },
}

const consentCodec: Codec<Consent> = {
  encode: ({ index, signature }) => new Writer(68).u32(index).fixed(signature, signatureBytes).finish(),
  decode(row) {
    const reader = new Reader(row)
    return { index: reader.u32(), signature: reader.fixed(signatureBytes) }
  },
}

const channelId = column.hex(32)
const publicKey = column.bytes(32)

export const tables = {
  /** By channel: its terms, with the client's secrets or the vendor's signature. */
  channel: table(0x80, [channelId], channelCodec),
  /** By channel: its progress, and the claim that ends it. */
  progress: table(0x81, [channelId], progressCodec),
  /** By channel and index: a payment. */
  payment: table(0x82, [channelId, column.number], { encode: encodePayment, decode: decodePayment }),
  /** By channel: two payments that prove its client's misconduct. */
  misconduct: table(0x83, [channelId], { encode: encodeMisconduct, decode: decodeMisconduct }),
  /** By channel: the signature that opens all its locks. */
  release: table(0x84, [channelId], { encode: encodeRelease, decode: decodeRelease }),
  /** By channel: the ledger's newest answer about it. */
  certified: table(0x85, [channelId], { encode: encodeRecordAnswer, decode: decodeRecordAnswer }),
  /** By one of the party's own keys and a relay's name: the height up to which the relay has reported on that key. */
  reportedHeight: table(0x86, [publicKey, column.text], codec.number),
  /** By a client's key: the fingerprint of the certificate with which it last offered a channel. */
  clientCertificate: table(0x87, [publicKey], codec.hex),
  /** By a client's key: the epoch of that certificate's root. Absent for the roots of genesis. */
  clientRoot: table(0x8d, [publicKey], codec.number),
  /** The channels that the ledger is not known to have settled. */
  unsettled: table(0x88, [channelId], codec.flag),
  /** Set once `unsettled` is complete. Stores of earlier versions lack that table. */
  unsettledIsComplete: table(0x89, [], codec.flag),
  /** By channel: the party's books of a tab. A channel that has this row takes vouchers, and no other payments. */
  tab: table(0x8a, [channelId], codec.json<object>()),
  /** The tabs by their expiry, so that a list of the newest need not read the others. */
  tabByExpiry: table(0x8f, [column.number, channelId], codec.flag),
  /** The tabs that a wallet has yet to review, so that its start need not read the others. */
  unreviewedTab: table(0x91, [channelId], codec.flag),
  /** Set once those two tables are complete. Stores of earlier versions lack them. */
  tabsAreIndexed: table(0x90, [], codec.flag),
  /** By unsettled channel, at a vendor: its client's consent to a joint close. */
  consent: table(0x8c, [channelId], consentCodec),
  /** By unsettled channel, at a vendor: a claim of what it has earned so far, for the case that the vendor's key changes. */
  spareClaim: table(0x8e, [channelId], { encode: encodeClaim, decode: decodeClaim }),
}

/** Tills and wallets each have their own kind of row for a tab. A wallet's new tab says that it is not reviewed. */
type TabRow = object & { readonly isReviewed?: boolean | undefined }

/** Asks for the tabs whose digests begin with a text, or else for at least so many of the newest. Without either, for all. */
export interface AskedTabs {
  readonly begins?: string | undefined
  readonly newest?: number | undefined
}

/** Selects the digests that begin with a text. The bound is a byte longer than a digest, so that it includes the last. */
function beginningWith(text: string): ScanOptions<[Digest]> {
  if (!/^[0-9a-f]{0,64}$/.test(text)) return { before: [] }
  return { from: [text.padEnd(64, '0')], before: [text.padEnd(66, 'f')] }
}

const indexRowsOf = ({ channel, terms }: StoredChannel, isUnreviewed: boolean): WriteOp[] => [
  tables.tabByExpiry.put([terms.expiry, channel], true),
  ...(isUnreviewed ? [tables.unreviewedTab.put([channel], true)] : []),
]

export class ChannelStore {
  readonly database: Database

  constructor(database: Database) {
    this.database = database
  }

  /** Stores a channel, or with `tab` a tab. The party does so before it gives anybody its signature on the terms. */
  create(stored: StoredChannel, tab?: TabRow): Promise<void> {
    const { channel } = stored
    const ofTab = tab ? [tables.tab.put([channel], tab), ...indexRowsOf(stored, tab.isReviewed === false)] : []
    return this.#write([tables.channel.put([channel], stored), tables.unsettled.put([channel], true), ...ofTab])
  }

  /** Returns the row of a tab; undefined for any other channel. */
  tab<Row extends object>(channel: Digest): Row | undefined {
    return tables.tab.get(this.database, [channel]) as Row | undefined
  }

  async tabs<Row extends object>({ begins = '', newest }: AskedTabs = {}): Promise<{ channel: Digest; row: Row }[]> {
    if (newest === undefined || !tables.tabsAreIndexed.has(this.database, [])) {
      const rows = await tables.tab.list(this.database, beginningWith(begins))
      return rows.map(({ key, value }) => ({ channel: key[0], row: value as Row }))
    }
    const found = await tables.tabByExpiry.list(this.database, { reverse: true, limit: newest })
    return found.reverse().flatMap(({ key: [, channel] }) => {
      const row = this.tab<Row>(channel)
      return row ? { channel, row } : []
    })
  }

  /**
   * Indexes the tabs of an earlier version. A wallet or a till does so before it uses any. A listing must not, or the
   * earlier version would refuse the store.
   */
  async indexTabs(owner: 'wallet' | 'till'): Promise<void> {
    if (tables.tabsAreIndexed.has(this.database, [])) return
    const rows = (await this.tabs<TabRow>()).flatMap(({ channel, row }) => {
      const stored = this.channel(channel)
      return stored ? indexRowsOf(stored, owner === 'wallet' && !row.isReviewed) : []
    })
    await this.#write([...rows, tables.tabsAreIndexed.put([], true)])
  }

  /** Call `indexTabs` first. */
  unreviewedTabs(): Promise<Digest[]> {
    return this.#channelsIn(tables.unreviewedTab)
  }

  async hasTabs(): Promise<boolean> {
    return (await tables.tab.list(this.database, { limit: 1 })).length > 0
  }

  putTab(channel: Digest, row: TabRow, progress?: Progress, spareClaim?: VendorClaim): Promise<void> {
    return this.#write([
      tables.tab.put([channel], row),
      ...(row.isReviewed ? [tables.unreviewedTab.delete([channel])] : []),
      ...(spareClaim ? [tables.spareClaim.put([channel], spareClaim)] : []),
      ...(progress ? [tables.progress.put([channel], progress)] : []),
    ])
  }

  channel(channel: Digest): StoredChannel | undefined {
    const stored = tables.channel.get(this.database, [channel])
    return stored && { channel, ...stored }
  }

  /** Returns the channels whose digests begin with a text, or all. */
  channels(begins = ''): Promise<Digest[]> {
    return this.#channelsIn(tables.channel, begins)
  }

  /**
   * Returns the channels that are not settled. They have their own table, so that a start need not read the settled
   * ones, of which a client can add any number for free.
   */
  async unsettled(): Promise<Digest[]> {
    if (!tables.unsettledIsComplete.has(this.database, [])) {
      const found = (await this.channels()).filter(channel => this.certified(channel)?.status.state !== 'settled')
      const rows = found.map(channel => tables.unsettled.put([channel], true))
      await this.#write([...rows, tables.unsettledIsComplete.put([], true)])
    }
    return this.#channelsIn(tables.unsettled)
  }

  /** Returns the channels in which there is evidence against the client. */
  withMisconduct(): Promise<Digest[]> {
    return this.#channelsIn(tables.misconduct)
  }

  /** Returns the keys of a table without decoding its values. */
  async #channelsIn<Value>(byChannel: Table<[Digest], Value>, begins = ''): Promise<Digest[]> {
    const channels: Digest[] = []
    for await (const [key] of this.database.iterate(byChannel.range(beginningWith(begins))))
      channels.push(toHex(key.subarray(1)))
    return channels
  }

  /** Writes everything in one synced write. */
  write(channel: Digest, { progress, payments = [], misconduct, release, spareClaim }: ChannelChange): Promise<void> {
    const operations = payments.map(payment => tables.payment.put([channel, payment.index], payment))
    if (progress) operations.push(tables.progress.put([channel], progress))
    if (misconduct) operations.push(tables.misconduct.put([channel], misconduct))
    if (spareClaim) operations.push(tables.spareClaim.put([channel], spareClaim))
    if (release) operations.push(tables.release.put([channel], release))
    return this.#write(operations)
  }

  progress(channel: Digest): Progress | undefined {
    return tables.progress.get(this.database, [channel])
  }

  payment(channel: Digest, index: number): ChannelPayment | undefined {
    return tables.payment.get(this.database, [channel, index])
  }

  /** Returns the last payment of a channel; undefined before payment 0. */
  async lastPayment(channel: Digest): Promise<ChannelPayment | undefined> {
    for await (const { key } of tables.payment.scan(this.database, { under: [channel], reverse: true, limit: 1 }))
      return this.payment(...key)
    return undefined
  }

  /** Deletes a channel that never opened. Its client may offer it again. */
  drop(channel: Digest): Promise<void> {
    const all = [tables.channel, tables.unsettled, tables.tab, tables.unreviewedTab, tables.consent]
    const byExpiry = tables.tabByExpiry.delete([this.channel(channel)?.terms.expiry ?? 0, channel])
    return this.#write([...all.map(byChannel => byChannel.delete([channel])), byExpiry])
  }

  /** Returns the channel's last certified status. */
  certified(channel: Digest): CertifiedStatus | undefined {
    const answer = tables.certified.get(this.database, [channel])
    return answer && { status: decodeRecordVerdict(answer.recordLeaf).channel!, answer }
  }

  putCertified(channel: Digest, answer: RecordAnswer): Promise<void> {
    const isSettled = decodeRecordVerdict(answer.recordLeaf).channel?.state === 'settled'
    const ended = isSettled ? [tables.unsettled, tables.consent, tables.spareClaim] : []
    return this.#write([tables.certified.put([channel], answer), ...ended.map(rows => rows.delete([channel]))])
  }

  consent(channel: Digest): Consent | undefined {
    return tables.consent.get(this.database, [channel])
  }

  putConsent(channel: Digest, consent: Consent): Promise<void> {
    return this.#write([tables.consent.put([channel], consent)])
  }

  spareClaim(channel: Digest): VendorClaim | undefined {
    return tables.spareClaim.get(this.database, [channel]) as VendorClaim | undefined
  }

  /** Returns the height up to which a relay has reported on the channels of one of the party's keys. */
  reportedHeight(relay: string, key: Uint8Array): number {
    return tables.reportedHeight.get(this.database, [key, relay]) ?? 0
  }

  putReportedHeight(relay: string, key: Uint8Array, height: number): Promise<void> {
    return this.database.write([tables.reportedHeight.put([key, relay], height)])
  }

  /** Returns the fingerprint of a client's certificate. */
  certificateOf(client: Uint8Array): Digest | undefined {
    return tables.clientCertificate.get(this.database, [client])
  }

  /** Returns the epoch of the root that has issued it. */
  rootEpochOf(client: Uint8Array): number {
    return tables.clientRoot.get(this.database, [client]) ?? 0
  }

  async putCertificate({ publicKey: client, fingerprint }: CertificateFacts, rootEpoch: number): Promise<void> {
    if (this.certificateOf(client) === fingerprint) return
    const ofRoot = rootEpoch === this.rootEpochOf(client) ? [] : [tables.clientRoot.put([client], rootEpoch)]
    await this.#write([tables.clientCertificate.put([client], fingerprint), ...ofRoot])
  }

  misconduct(channel: Digest): Misconduct | undefined {
    return tables.misconduct.get(this.database, [channel])
  }

  #write(operations: readonly WriteOp[]): Promise<void> {
    return this.database.write(operations)
  }

  close(): Promise<void> {
    return this.database.close()
  }
}

/**
 * Opens the channel store of a wallet or a till, which is separate from its main store. Throws what opening a store
 * throws.
 */
export async function openChannelStore(
  home: Pick<PartyHome, 'dir' | 'store' | 'network'>,
  onDamage?: OpenOptions['onDamage'],
): Promise<ChannelStore> {
  return new ChannelStore(
    await openLevelDatabase(channelsFolder(home), { genesisHash: bytesOfHex(home.network), onDamage }),
  )
}
