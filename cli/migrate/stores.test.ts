// What `migrate` makes of stores that lie, are old copies, or belong to a dead bank.
import * as fs from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest'
import { openLevelDatabase } from '../../node/platform/storage/level-database.ts'
import { bytesOfHex, Reader, toHex } from '../../proto/bytes.ts'
import { migrate } from './migrate.ts'
import { readOldGenesis } from './old/genesis.ts'
import { Survey } from './survey.ts'
import { jsonOf, linesOf, unpackFixture } from './testing/fixture.ts'

// migrate.slow.test.ts runs the new validators, which takes seconds
vi.mock('./dismissals.ts', () => ({ repeatDismissals: async () => {} }))

const dir = unpackFixture()
const genesisHash = bytesOfHex(readOldGenesis(join(dir, 'stopped/genesis.json')).network)
const prefixes = {
  balance: 0x17,
  entry: 0x18,
  tokenUse: 0x1d,
  block: 0x20,
  settlement: 0x29,
  record: 0x40,
  answer: 0x42,
  sale: 0x50,
}
const setDay = (days: number) =>
  vi.setSystemTime(Date.parse(jsonOf(dir, 'stopped/genesis.json').time) + days * 86_400_000)

beforeAll(() => void setDay(1))
afterEach(() => {
  vi.restoreAllMocks()
  setDay(1)
})
afterAll(() => {
  vi.useRealTimers()
  fs.rmSync(dir, { recursive: true })
})

type Change = (old: string) => unknown
/** Rows by their keys in hex. */
type Rows = Map<string, Buffer>

/** Migrates a changed copy of a network. */
async function migrated(source: string, ...changes: Change[]) {
  const parent = fs.mkdtempSync(join(dir, 'case-'))
  const old = join(parent, 'old')
  fs.cpSync(join(dir, source), old, { recursive: true })
  for (const change of changes) await change(old)
  const result = await migrate(old, join(parent, 'new'), () => {}, new AbortController().signal)
  const accounts = linesOf(result.history, 'accounts.jsonl').filter(({ bank }) => bank === 'bank')
  return { ...result, accounts: Object.fromEntries(accounts.map(account => [account.name, account])) }
}

const remove = (path: string) => (old: string) => fs.rmSync(join(old, path), { recursive: true })

const fromBusy = (path: string) => (old: string) => {
  remove(path)(old)
  fs.cpSync(join(dir, 'busy', path), join(old, path), { recursive: true })
}

/** Changes the rows with a prefix in a party's store. */
const editRows = (folder: string, prefix: number, edit: (rows: Rows) => unknown) => async (old: string) => {
  const store = await openLevelDatabase(join(old, folder, 'store'), { genesisHash })
  const rows: Rows = new Map()
  for await (const [key, row] of store.iterate({ gte: Uint8Array.of(prefix), lt: Uint8Array.of(prefix + 1) }))
    rows.set(toHex(key), Buffer.from(row))
  const before = [...rows.keys()]
  edit(rows)
  await store.write([
    ...before.filter(key => !rows.has(key)).map(key => ({ type: 'delete' as const, key: bytesOfHex(key) })),
    ...[...rows].map(([key, value]) => ({ type: 'put' as const, key: bytesOfHex(key), value })),
  ])
  await store.close()
}

const flip = (row: Buffer, at: number) => row.writeUInt8(row.at(at)! ^ 1, at < 0 ? row.length + at : at)
const lastOf = (rows: Rows) => [...rows.values()].at(-1)!
const dropRow = (at: number) => (rows: Rows) => rows.delete([...rows.keys()].at(at)!)
const warning = (pattern: RegExp) => expect.arrayContaining([expect.stringMatching(pattern)])

describe("a validator's store", () => {
  // an answer has height, place and the leaf's length before the leaf, whose kind follows the record's digest
  const kindAt = 16 + 32
  const answerOfKind = (rows: Rows, kind: number) => [...rows.values()].find(row => row[kindAt] === kind)!
  const changeReason = (rows: Rows) => {
    const row = [...rows.values()].find(row => row.includes('key stolen'))!
    row.write('key mislay', row.indexOf('key stolen'))
  }

  it.each([
    ['lacks its first block', prefixes.block, dropRow(0), /block 1 does not follow/],
    ['lacks a later block', prefixes.block, dropRow(3), /block 4 does not follow/],
    ['has a forged finalization', prefixes.block, (rows: Rows) => flip(lastOf(rows), -40), /lacks valid signatures/],
    [
      'has another state in its last block',
      prefixes.block,
      (rows: Rows) => flip(lastOf(rows), 4 + new Reader(lastOf(rows)).u32() + 64),
      /another certified outcome/,
    ],
    [
      'calls a revocation refused',
      prefixes.answer,
      (rows: Rows) => flip(answerOfKind(rows, 2), kindAt + 41),
      /verdicts of block/,
    ],
    ['consumes another token', prefixes.answer, (rows: Rows) => flip(answerOfKind(rows, 5), -1), /payments of record/],
    ['has changed a revocation', prefixes.record, changeReason, /has other bytes/],
  ])('is skipped if it %s, also when another one is lost', async (_, prefix, edit, why) => {
    const result = await migrated('stopped', editRows('validators/v1', prefix, edit), remove('validators/v2/store'))
    expect(result).toMatchObject({ revoked: 2, ended: ['auditor-2'], accounts: { dave: { tokens: '40' } } })
    expect(result.warnings.filter(line => line.includes('is skipped'))).toEqual([
      expect.stringMatching(new RegExp(`^the ledger of v1 .*${why.source}`)),
      'the ledger of v2 is skipped: it has no store',
    ])
  })

  it('is not followed if another is longer, and not at all if the authority knows more', async () => {
    const empty = (name: string) => editRows(`validators/${name}`, prefixes.block, rows => rows.clear())
    expect(await migrated('stopped', ...['v1', 'v2', 'v4'].map(empty))).toMatchObject({ revoked: 2 })
    await expect(migrated('stopped', ...['v1', 'v2', 'v3', 'v4'].map(empty))).rejects.toMatchObject({
      code: 'store_behind',
      message: expect.stringMatching(/^the authority has the record/),
    })
  })
})

describe('a bank that has ended', () => {
  const endBank = () => {
    const { isAlive } = Survey.prototype
    vi.spyOn(Survey.prototype, 'isAlive').mockImplementation(function (this: Survey, name) {
      return name !== 'bank' && isAlive.call(this, name)
    })
  }

  it('gives the escrow of an unsettled channel back, and its open transfers are listed', async () => {
    const { accounts, banks, warnings } = await migrated('busy', endBank)
    expect([accounts.alice.escrow, accounts['vendor-2'].escrow]).toEqual(['30', '0'])
    expect(banks[0]).toMatchObject({ before: { escrow: 30n }, after: { escrow: 0n, total: banks[0]!.before.total } })
    expect(warnings).toEqual(warning(/all 30 go back to alice, and the vendor is not paid/))
    expect(warnings.filter(line => /^auditor owes vendor-1 .* not paid: bank was/.test(line))).toHaveLength(2)
  })

  it('pays a channel out as the ledger has settled it', async () => {
    const { accounts, warnings } = await migrated('stopped', fromBusy('bank/store'), endBank)
    expect([accounts.alice.escrow, accounts['vendor-2'].escrow]).toEqual(['26', '4'])
    expect(warnings).not.toEqual(warning(/go back to/))
  })
})

describe('an old copy', () => {
  it("of a bank's store is refused if it lacks a channel that has settled", async () => {
    const [escrow, settle] = [7, 8]
    const forget = editRows('bank', prefixes.entry, rows => {
      for (const [key, row] of rows) if (row[0] === escrow || row[0] === settle) rows.delete(key)
    })
    await expect(migrated('stopped', forget)).rejects.toMatchObject({
      code: 'store_behind',
      message: expect.stringMatching(/^the ledger has the settled channel/),
    })
  })

  it("of an auditor's store is refused if it lacks a payment that is on the ledger", async () => {
    const forget = editRows('auditor', prefixes.settlement, rows => rows.clear())
    await expect(migrated('stopped', forget)).rejects.toMatchObject({
      code: 'store_behind',
      message: expect.stringMatching(/the auditor's store is an old copy$/),
    })
  })

  it("of an auditor's store is suspected if a till has delivered for a payment in no block", async () => {
    const digest = 'ab'.repeat(32)
    const copySale = (prefix: number) =>
      editRows('vendors/vendor-1', prefix, rows => {
        const row = [...rows.values()].find(row => prefix !== prefixes.sale || row.includes('newspaper'))!
        rows.set(prefix.toString(16) + digest, row)
      })
    const number = editRows('vendors/vendor-1', 0x53, rows =>
      rows.set(`53${'00'.repeat(7)}ff`, Buffer.from(JSON.stringify({ digest }))),
    )
    const { warnings } = await migrated('stopped', copySale(prefixes.sale), copySale(0x51), number)
    expect(warnings.filter(line => line.includes('in no block'))).toEqual([
      expect.stringContaining(`vendor-1 has delivered for payment ${digest} of 5,`),
    ])
  })
})

it('refunds a return that the ledger has accepted, although its tokens have expired since', async () => {
  const { history } = await migrated('stopped')
  const { tokens } = linesOf(history, 'verdicts.jsonl').find(({ kind }) => kind === 'return').payments[0]
  const unuse = editRows('bank', prefixes.tokenUse, rows => {
    for (const { publication, index } of tokens) {
      // the bitmap follows certificate, value, expiry, four counts and its own length
      const [row, at] = [rows.get(`1d${publication.toString(16).padStart(16, '0')}`)!, 68 + (index >> 3)]
      row.writeUInt8(row[at]! & ~(1 << (index & 7)), at)
    }
  })
  const unrefund = editRows('bank', prefixes.balance, rows => {
    const add = (account: string, amount: bigint) => {
      const row = rows.get(`17${account}`)!
      row.writeBigUInt64BE(row.readBigUInt64BE(1) + amount, 1)
    }
    add(jsonOf(dir, 'stopped/users/alice/key.json').publicKey, -10n)
    add(toHex(Buffer.from('tokens')), 10n)
  })
  setDay(38)
  const { accounts } = await migrated('stopped', unuse, unrefund)
  expect([accounts.alice.tokens, accounts.dave.tokens]).toEqual(['10', '0'])
})

it("warns of a network without stores, and of vendors' folders and stores that are missing", async () => {
  expect((await migrated('hosts')).warnings).toEqual(warning(/seems never to have run/))
  const { warnings } = await migrated('stopped', remove('vendors/vendor-1'), remove('vendors/vendor-2/store'))
  expect(warnings.flatMap(line => /store of the vendor (\S+):/.exec(line)?.[1] ?? [])).toEqual(['vendor-1', 'vendor-2'])
})
