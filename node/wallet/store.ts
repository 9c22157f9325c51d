// A wallet's store: its tokens, the proofs of their publications, and a journal of its actions. Every change is one
// synced write.

import { Reader, toHex, Writer } from '../../proto/bytes.ts'
import { type Digest, zeroDigest } from '../../proto/crypto/hash.ts'
import { signatureBytes } from '../../proto/crypto/keys.ts'
import { groupFromJson, groupToJson } from '../../proto/payment/payment.ts'
import type { TokenGroup } from '../../proto/token.ts'
import { decodeJson, drop, encodeJson, listRows, put } from '../common/party/rows.ts'
import { actorKey, actorPrefixes, actorRange, numberOfKey } from '../common/party/store-keys.ts'
import type { Database, WriteOp } from '../common/storage/database.ts'
import {
  type BanksWord,
  type Entry,
  entryFromJson,
  entryToJson,
  isOpenEntry,
  type Withdrawal,
  type WriteOff,
  writeOffFromJson,
  writeOffToJson,
} from './entries.ts'
import { noTotals, type OwnToken, type TokenChange, type TokenState, type Totals } from './rules.ts'

/** When a wallet was restored, in milliseconds since 1970. */
export interface Restoration {
  readonly restoredAt: number
  /** Those through which the original wallet may have paid. Earlier versions did not keep them. */
  readonly auditors?: readonly string[]
}

/** What the wallet's tokens of one publication share. It stays when they are gone. */
export interface KeptGroup {
  readonly group: TokenGroup
  /** That the publication is final, as received from the bank. */
  readonly proof: unknown
  /** First and last index of the tokens of each withdrawal. */
  readonly ranges: readonly (readonly [first: number, last: number])[]
}

function writeOffKey({ bank, revoked, tokens: [first] }: WriteOff): Uint8Array {
  const place = first ? [first.group.bank, first.group.publication, first.index] : []
  return actorKey(actorPrefixes.writeOff, Buffer.from(`${bank}\0`), revoked, ...place)
}

/** Stands for the ranges of an earlier version, which did not keep them. */
export const anyIndex: KeptGroup['ranges'] = [[0, 0xffff_ffff]]

function decodeGroup(row: Uint8Array): KeptGroup {
  const { group, proof, ranges = anyIndex } = decodeJson(row)
  return { group: groupFromJson(group, 'group', 'store_corrupt'), proof, ranges: ranges as KeptGroup['ranges'] }
}

const stateKinds = ['free', 'unchecked', 'pledged', 'returning'] as const

function encodeToken(signature: Uint8Array, state: TokenState): Uint8Array {
  return new Writer(signatureBytes + 33)
    .fixed(signature, signatureBytes)
    .u8(stateKinds.indexOf(state.kind))
    .digest('to' in state ? state.to : zeroDigest)
    .finish()
}

function decodeState(reader: Reader): TokenState {
  const kind = stateKinds[reader.u8()]!
  const to = reader.digest()
  return kind === 'pledged' || kind === 'returning' ? { kind, to } : { kind }
}

export class WalletStore {
  readonly #database: Database
  readonly #network: Digest

  constructor(database: Database, network: Digest) {
    this.#database = database
    this.#network = network
  }

  write(operations: readonly WriteOp[]): Promise<void> {
    return this.#database.write(operations, { sync: true })
  }

  close(): Promise<void> {
    return this.#database.close()
  }

  putChange({ token, state }: TokenChange): WriteOp {
    const key = actorKey(actorPrefixes.walletToken, token.group.bank, token.group.publication, token.index)
    return state ? put(key, encodeToken(token.signature, state)) : drop(key)
  }

  putGroup({ group, proof, ranges }: KeptGroup): WriteOp {
    const key = actorKey(actorPrefixes.walletGroup, group.bank, group.publication)
    return put(key, encodeJson({ group: groupToJson(group), proof, ranges }))
  }

  /** Throws `bad_input` for an entry that could not be read again: the wallet would never open. */
  checkEntry(entry: Entry): void {
    entryFromJson(decodeJson(encodeJson(entryToJson(entry))), this.#network, 'bad_input')
  }

  putEntry(entry: Entry): WriteOp[] {
    const open = actorKey(actorPrefixes.openWalletEntry, entry.number)
    return [
      put(actorKey(actorPrefixes.walletEntry, entry.number), encodeJson(entryToJson(entry))),
      isOpenEntry(entry) ? put(open) : drop(open),
    ]
  }

  /** Deletes an order that the bank refused, except for its name. */
  dropOrder({ number, order }: Withdrawal): WriteOp[] {
    return [
      put(actorKey(actorPrefixes.refusedOrder, order)),
      drop(actorKey(actorPrefixes.walletEntry, number)),
      drop(actorKey(actorPrefixes.openWalletEntry, number)),
    ]
  }

  wasRefused(order: string): boolean {
    return this.#database.has(actorKey(actorPrefixes.refusedOrder, order))
  }

  /** Stores nothing if there are no tokens. */
  putWriteOff(writeOff: WriteOff): WriteOp[] {
    return writeOff.tokens.length === 0 ? [] : [put(writeOffKey(writeOff), encodeJson(writeOffToJson(writeOff)))]
  }

  dropWriteOff(writeOff: WriteOff): WriteOp {
    return drop(writeOffKey(writeOff))
  }

  /** Returns all write-offs, or those of a bank from before so many revocations. */
  writeOffs(before?: BanksWord, limit = Number.POSITIVE_INFINITY): Promise<WriteOff[]> {
    const range = before
      ? { gte: writeOffKey({ ...before, revoked: 0, tokens: [] }), lt: writeOffKey({ ...before, tokens: [] }) }
      : actorRange(actorPrefixes.writeOff)
    const groupOf = this.#groupReader()
    return listRows(this.#database, { ...range, limit }, (_, row) =>
      writeOffFromJson(decodeJson(row), groupOf, 'store_corrupt'),
    )
  }

  putTotals(totals: Totals): WriteOp {
    return put(actorKey(actorPrefixes.walletTotals), encodeJson(totals))
  }

  putRestoration(restoration: Restoration): WriteOp {
    return put(actorKey(actorPrefixes.restoration), encodeJson(restoration))
  }

  restoration(): Restoration | undefined {
    const row = this.#database.get(actorKey(actorPrefixes.restoration))
    return row && decodeJson<Restoration>(row)
  }

  putLastAuditor(name: string): WriteOp {
    return put(actorKey(actorPrefixes.lastAuditor), encodeJson({ name }))
  }

  lastAuditor(): string | undefined {
    const row = this.#database.get(actorKey(actorPrefixes.lastAuditor))
    return row && decodeJson<{ name: string }>(row).name
  }

  totals(): Totals {
    const row = this.#database.get(actorKey(actorPrefixes.walletTotals))
    return row ? decodeJson<Totals>(row) : noTotals
  }

  /** Reads each group once, and only on demand: the store keeps those of every withdrawal. */
  #groupReader(): (bank: Digest, publication: number) => TokenGroup {
    const groups = new Map<string, TokenGroup>()
    return (bank, publication) => {
      const name = `${bank}-${publication}`
      if (!groups.has(name)) groups.set(name, this.group(bank, publication)!.group)
      return groups.get(name)!
    }
  }

  async tokens(): Promise<OwnToken[]> {
    const groupOf = this.#groupReader()
    const tokens: OwnToken[] = []
    for await (const [key, row] of this.#database.iterate(actorRange(actorPrefixes.walletToken))) {
      const reader = new Reader(row)
      const signature = Uint8Array.from(reader.fixed(signatureBytes))
      const group = groupOf(toHex(key.subarray(1, 33)), numberOfKey(key.subarray(0, -8)))
      tokens.push({ group, index: numberOfKey(key), signature, state: decodeState(reader) })
    }
    return tokens
  }

  /** Returns undefined unless tokens of the publication have arrived. */
  group(bank: Digest, publication: number): KeptGroup | undefined {
    const row = this.#database.get(actorKey(actorPrefixes.walletGroup, bank, publication))
    return row && decodeGroup(row)
  }

  /** Returns what is kept of every publication from which tokens have arrived. */
  groups(): Promise<KeptGroup[]> {
    return listRows(this.#database, actorRange(actorPrefixes.walletGroup), (_, row) => decodeGroup(row))
  }

  entry(number: number): Entry | undefined {
    const row = this.#database.get(actorKey(actorPrefixes.walletEntry, number))
    return row && entryFromJson(decodeJson(row), this.#network, 'store_corrupt')
  }

  openEntries(): Promise<Entry[]> {
    return listRows(this.#database, actorRange(actorPrefixes.openWalletEntry), key => this.entry(numberOfKey(key))!)
  }

  /** Yields the newest entries, newest first. */
  async *newest(limit: number): AsyncIterable<Entry> {
    const range = actorRange(actorPrefixes.walletEntry)
    for await (const [, row] of this.#database.iterate({ ...range, reverse: true, limit }))
      yield entryFromJson(decodeJson(row), this.#network, 'store_corrupt')
  }
}
