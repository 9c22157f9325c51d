// A bank's store of 4c72fac.
import { Reader, toHex } from '../../../proto/bytes.ts'
import { numberIn, type OldStore } from './store.ts'
import { amountMax, entryAt } from './verdict.ts'

const prefixes = {
  publication: 0x10,
  publicationAnswer: 0x11,
  return: 0x12,
  returnAnswer: 0x13,
  account: 0x15,
  balance: 0x17,
  entry: 0x18,
  order: 0x1b,
  tokenUse: 0x1d,
} as const

const readSigned = (reader: Reader): bigint => (reader.boolean() ? -1n : 1n) * reader.amount(amountMax)

async function listRows<T>(store: OldStore, prefix: number, read: (row: Reader, key: Uint8Array) => T): Promise<T[]> {
  const list: T[] = []
  for await (const [key, row] of store.rows(prefix)) list.push(read(new Reader(row), key))
  return list
}

export type OldEntry = ReturnType<typeof readEntry>

function readEntry(row: Reader, key: Uint8Array) {
  const kind = entryAt(['deposit', 'issue', 'refund', 'redeem', 'transfer', 'expire', 'escrow', 'settle'], row.u8() - 1)
  const heading = { number: numberIn(key), kind, scope: row.text(80), reference: row.text(256), time: row.u64() }
  const readPosting = () => ({ account: row.text(80), amount: readSigned(row), balance: readSigned(row) })
  return { ...heading, postings: Array.from({ length: row.u8() }, readPosting) }
}

/** Yields the journal, in order. */
export async function* journalOf(store: OldStore): AsyncIterable<OldEntry> {
  for await (const [key, row] of store.rows(prefixes.entry)) yield readEntry(new Reader(row), key)
}

function readPublication(store: OldStore, use: Reader, key: Uint8Array) {
  const [certificate, value, expiry] = [use.digest(), use.amount(amountMax), use.u64()]
  const counts = { issued: use.u32(), redeemed: use.u32(), returned: use.u32(), expired: use.u32() }
  const used = use.bytes(use.remaining)
  const issued = new Reader(store.get(prefixes.publication, key)!)
  // the record
  issued.skip(issued.u32())
  const readShare = () => ({
    holder: issued.digest(),
    order: toHex(issued.fixed(16)),
    start: issued.u32(),
    count: issued.u32(),
  })
  return {
    number: numberIn(key),
    certificate,
    value,
    expiry,
    isPublished: store.get(prefixes.publicationAnswer, key) !== undefined,
    isBookedAsExpired: counts.expired > 0,
    shares: Array.from({ length: issued.u32() }, readShare),
    /** Returns whether the bank has redeemed or refunded a token. */
    isUsed: (index: number): boolean => (used[index >> 3]! & (1 << (index & 7))) !== 0,
  }
}

/** Returns the orders that were paid for and have no tokens. A recovery marked those that a lost store may have filled. */
async function unfilledOrders(store: OldStore) {
  const orders = await listRows(store, prefixes.order, (row, key) => {
    const [, amount, , publication, refusal] = [row.u32(), row.amount(amountMax), row.u64(), row.u64(), row.text(64)]
    const isDoubted = refusal === 'store_behind'
    return isDoubted || (publication === 0 && refusal === '')
      ? { holder: toHex(key.subarray(0, 32)), amount, isDoubted }
      : undefined
  })
  return orders.filter(order => order !== undefined)
}

async function lastNumber(store: OldStore, ...kinds: readonly number[]): Promise<number> {
  let last = 0
  for (const prefix of kinds) for await (const [key] of store.rows(prefix)) last = Math.max(last, numberIn(key))
  return last
}

export type OldBooks = Awaited<ReturnType<typeof readBooks>>

export async function readBooks(store: OldStore) {
  // a party's key in hex, or `cash`, `tokens`, `expired`, `session/DIGEST`
  const accountOf = (key: Uint8Array): string => (key.length === 32 ? toHex(key) : Buffer.from(key).toString())
  return {
    accounts: await listRows(store, prefixes.account, (row, key) => ({
      key: toHex(key),
      name: row.text(32),
      role: entryAt(['user', 'vendor', 'auditor'], row.u8()),
      certificate: row.bytes(4_096),
      openedAt: row.u64(),
    })),
    balances: new Map(
      await listRows(store, prefixes.balance, (row, key) => [accountOf(key), readSigned(row)] as const),
    ),
    publications: await listRows(store, prefixes.tokenUse, (row, key) => readPublication(store, row, key)),
    orders: await unfilledOrders(store),
    /** The highest numbers that the store knows of in the bank's sequences on the ledger. */
    last: {
      publication: await lastNumber(store, prefixes.publication, prefixes.publicationAnswer),
      return: await lastNumber(store, prefixes.return, prefixes.returnAnswer),
    },
  }
}
