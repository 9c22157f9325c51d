import * as path from 'node:path'
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { bytesOfHex, toHex } from '../../proto/bytes.ts'
import { parseProof, proofToJson, verifyProof } from '../../proto/proof.ts'
import type { LooseToken } from '../../proto/token.ts'
import { groupDigest, TokenHasher, verifyToken } from '../../proto/token.ts'
import { bankExtensions } from '../extensions/bank.ts'
import type { Database, WriteOp } from '../platform/storage/database.ts'
import { createMemoryDatabase } from '../platform/storage/memory-database.ts'
import { createTestNetwork, type TestNetwork } from '../testing/client.ts'
import { openAccount } from '../testing/parties/bank.ts'
import { altered, keepCopy, payWith, restoreCopy, returnWith, userKey, writeHome } from '../testing/parties/homes.ts'
import { kept } from '../testing/parties/stores.ts'
import { eventually } from '../testing/waiting.ts'
import { Bank } from './bank.ts'
import { openBankHome } from './home.ts'
import { OwnRecordStore } from './tokens/own-record-store.ts'
import { OwnRecords } from './tokens/own-records.ts'

const toClose: { close(): Promise<void> }[] = []

afterEach(async () => {
  for (const each of toClose.splice(0).reverse()) await each.close()
})

async function setUp(): Promise<{ net: TestNetwork; folder: string; open(recover?: boolean): Promise<Bank> }> {
  const net = await createTestNetwork({ validators: 4, timing: { idleMs: 100 } })
  toClose.push(net)
  const folder = writeHome(net, 'bank')
  return {
    net,
    folder,
    async open(recover = false) {
      const bank = await Bank.open({ extensions: bankExtensions, home: openBankHome(folder), recover })
      toClose.push(bank)
      for (const [name, key] of Object.entries({ alice, bob })) await openAccount(bank, net, 'user', name, 1_000, key)
      return bank
    },
  }
}

const alice = userKey('alice')
const bob = userKey('bob')
/** The number of the first publication with tokens. Two accounts and two deposits have a note each. */
const firstIssue = 5

describe('issuing', () => {
  it('hands out tokens that are the published ones, with a proof that stands alone', async () => {
    const { net, open } = await setUp()
    const bank = await open()
    const { publication, tokens, proof } = await bank.issueFinal({ holder: alice.publicKey, count: 3 })
    expect(publication).toBe(firstIssue)
    const proved = verifyProof(parseProof(proofToJson(proof)), net.genesis)
    expect(proved.record).toMatchObject({ kind: 'publication', number: firstIssue, refusal: undefined })
    const hasher = new TokenHasher()
    const digest = groupDigest(bytesOfHex(net.ledger.network), tokens[0]!.group)
    hasher.group(digest)
    for (const token of tokens) expect(verifyToken(digest, { ...token, group: 0 }, bank.home.key.publicKey)).toBe(true)
    expect(tokens.map(({ index }) => index)).toEqual([0, 1, 2])
  })

  it('hands out nothing before the publication is final', async () => {
    const { open } = await setUp()
    const bank = await open()
    await bank.issue({ holder: alice.publicKey, count: 2 })
    expect(() => bank.deliverTokens(firstIssue)).toThrow(expect.objectContaining({ code: 'undecided' }))
    expect((await bank.publications()).at(-1)).toMatchObject({ publication: firstIssue, state: 'issued', tokens: 2 })
    expect(await bank.publish()).toEqual([firstIssue])
    expect(bank.deliverTokens(firstIssue).tokens).toHaveLength(2)
    expect(() => bank.deliverTokens(firstIssue + 1)).toThrow(expect.objectContaining({ code: 'not_found' }))
  })

  it('lists its publications in pages', async () => {
    const bank = await (await setUp()).open()
    for (let i = 0; i < 22; i++) await bank.issue({ holder: alice.publicKey, count: 1 })
    const listed = async (before?: number) => (await bank.publications(before)).map(({ publication }) => publication)
    expect(await listed()).toEqual(Array.from({ length: 20 }, (_, at) => at + firstIssue + 2))
    expect(await listed(3)).toEqual([1, 2])
  })

  it('lists its publications although one is dropped meanwhile', async () => {
    const bank = await (await setUp()).open()
    await bank.issue({ holder: alice.publicKey, count: 2 })
    vi.spyOn(OwnRecordStore.prototype, 'numbersBefore').mockResolvedValueOnce([firstIssue, firstIssue + 1])
    expect(await bank.publications()).toMatchObject([{ publication: firstIssue }])
  })

  it('lets orders that come together share publications, each with its own tokens', async () => {
    const { net, open } = await setUp()
    const bank = await open()
    const orders = Array.from({ length: 12 }, (_, i) => ({ holder: userKey(`u${i}`).publicKey, count: i + 1 }))
    for (let i = 0; i < 12; i++) await openAccount(bank, net, 'user', `u${i}`, i + 1)
    const handed = await Promise.all(orders.map(order => bank.issueFinal(order)))
    handed.forEach(({ tokens }, i) => {
      expect(tokens).toHaveLength(i + 1)
      expect(tokens.every(({ group }) => Buffer.compare(group.holder, orders[i]!.holder) === 0)).toBe(true)
    })
    const serials = handed.flatMap(({ publication, tokens }) => tokens.map(({ index }) => `${publication}-${index}`))
    expect(new Set(serials).size).toBe(78)
    expect(new Set(handed.map(({ publication }) => publication)).size).toBeLessThan(12)
  })

  it('has nobody wait for more than one order of another holder', async () => {
    const { open } = await setUp()
    const bank = await open()
    const orders = [...Array.from({ length: 20 }, () => alice), bob].map(({ publicKey }) =>
      bank.issue({ holder: publicKey, count: 1 }),
    )
    await Promise.all(orders)
    const first = async ({ publicKey }: typeof alice): Promise<number> =>
      (await bank.statement(toHex(publicKey))).find(({ kind }) => kind === 'issue')!.entry
    expect(await first(bob)).toBe((await first(alice)) + 1)
  })

  it('refuses what it cannot issue', async () => {
    const { open } = await setUp()
    const bank = await open()
    await expect(bank.issue({ holder: alice.publicKey, count: 0 })).rejects.toMatchObject({ code: 'bad_input' })
    await expect(bank.issue({ holder: alice.publicKey, count: 1e6 })).rejects.toMatchObject({ code: 'too_large' })
    await expect(bank.issue({ holder: new Uint8Array(3), count: 1 })).rejects.toMatchObject({ code: 'bad_input' })
  })
})

it('does not wait for each earlier publication again with every order while the ledger is silent', async () => {
  const { net, open } = await setUp()
  const bank = await open()
  net.ledger.isHolding = true
  const submit = vi.spyOn(OwnRecords.prototype, 'submit')
  onTestFinished(() => submit.mockRestore())
  const orders = []
  for (let number = firstIssue; number < firstIssue + 10; number++) {
    orders.push(bank.issueFinal({ holder: alice.publicKey, count: 1 }))
    await eventually(() => expect(submit).toHaveBeenCalledWith('publication', number, undefined))
  }
  expect(submit.mock.calls.length).toBeLessThan(20)
  net.ledger.release()
  expect((await Promise.all(orders)).at(-1)?.publication).toBe(firstIssue + 9)
})

describe('after a stop', () => {
  it('finishes what was submitted and not decided, and counts on', async () => {
    const { net, open } = await setUp()
    const first = await open()
    net.validators[3]!.frames.length = 0
    net.ledger.isHolding = true
    const waiting = expect(first.issueFinal({ holder: alice.publicKey, count: 2 })).rejects.toMatchObject({
      code: 'stopped',
    })
    await eventually(() => expect(net.validators[3]!.frames.some(({ type }) => type === 'submit')).toBe(true))
    await first.close()
    await waiting
    net.ledger.release()
    const second = await open()
    await second.publish()
    expect(second.deliverTokens(firstIssue, { holder: alice.publicKey }).tokens).toHaveLength(2)
    expect((await second.issueFinal({ holder: bob.publicKey, count: 1 })).publication).toBe(firstIssue + 1)
    expect(net.ledger.order).toHaveLength(firstIssue + 1)
  })

  it('keeps what was issued and not published, with the same bytes', async () => {
    const { open } = await setUp()
    const first = await open()
    await first.issue({ holder: alice.publicKey, count: 2 })
    const before = await first.publications()
    await first.close()
    const second = await open()
    expect(await second.publications()).toEqual(before)
    expect(second.status()).toMatchObject({ unpublished: 1, publications: firstIssue - 1 })
    await second.publish()
    expect(second.deliverTokens(firstIssue).tokens).toHaveLength(2)
  })

  it('refuses an old copy of its store, unless told to go on from the ledger', async () => {
    const { folder, open } = await setUp()
    const first = await open()
    await first.issueFinal({ holder: alice.publicKey, count: 1 })
    await first.close()
    const store = path.join(folder, 'store')
    keepCopy(store)
    const second = await open()
    await second.issueFinal({ holder: alice.publicKey, count: 1 })
    await second.close()
    restoreCopy(store)
    await expect(open()).rejects.toMatchObject({ code: 'store_behind' })
    const recovered = await open(true)
    expect((await recovered.issueFinal({ holder: bob.publicKey, count: 1 })).publication).toBe(firstIssue + 2)
  })

  it('fills an order once that an old copy of its store holds as paid for and open', async () => {
    const { net, folder } = await setUp()
    const memory = createMemoryDatabase()
    const copies: Database[] = []
    const copied: Database = {
      ...kept(memory),
      async write(operations) {
        await memory.write(operations)
        const openOrders = 0x1c
        const isPaid = ({ type, key }: WriteOp): boolean => type === 'put' && key[0] === openOrders
        if (operations.some(isPaid)) copies.push(memory.snapshot())
      },
    }
    const home = openBankHome(folder)
    const first = await Bank.open({ extensions: bankExtensions, home, database: copied })
    await openAccount(first, net, 'user', 'alice', 10, alice)
    const { order, tokens } = await first.issueFinal({ holder: alice.publicKey, count: 4 })
    await first.close()
    const second = await Bank.open({ extensions: bankExtensions, home, database: copies[0]!, recover: true })
    toClose.push(second)
    expect(second.account(toHex(alice.publicKey)).balance).toBe(6n)
    expect(await second.issueFinal({ holder: alice.publicKey, count: 4, order })).toMatchObject({ tokens })
    expect(second.account(toHex(alice.publicKey)).balance).toBe(6n)
    expect(await second.books()).toMatchObject({ check: { faults: [] } })
  })
})

describe('returns', () => {
  async function withTokens(count: number) {
    const { net, open } = await setUp()
    const bank = await open()
    const { tokens } = await bank.issueFinal({ holder: alice.publicKey, count })
    const { network } = net.ledger
    const back = (chosen: readonly LooseToken[], signer = alice) => {
      return returnWith(network, signer, chosen)
    }
    return { net, bank, tokens, back }
  }

  it('refunds tokens on a certified 11 only, and only once', async () => {
    const { net, bank, tokens, back } = await withTokens(3)
    const payment = back(tokens.slice(0, 2))
    expect(await bank.returnTokens(payment)).toMatchObject({ number: 1, refunded: 2 })
    expect(await bank.returnTokens(payment)).toMatchObject({ number: 1, refunded: 2 })
    await expect(bank.returnTokens(back(tokens, bob))).rejects.toMatchObject({ code: 'bad_signature' })
    await expect(bank.returnTokens(back([tokens[2]!, tokens[2]!]))).rejects.toMatchObject({ code: 'bad_input' })
    const paid = payWith(net.ledger.network, alice, tokens)
    await expect(bank.returnTokens(paid)).rejects.toMatchObject({ code: 'bad_signature' })
    expect(bank.account(toHex(alice.publicKey)).balance).toBe(999n)
  })

  it('B4: keeps made-up and used tokens from the ledger', async () => {
    const { net, bank, tokens, back } = await withTokens(3)
    const [first, second, third] = tokens as [LooseToken, LooseToken, LooseToken]
    await bank.returnTokens(back([first]))
    const records = net.ledger.order.length
    await expect(bank.returnTokens(back([second, first]))).rejects.toMatchObject({ code: 'conflict' })
    const changed = (change: Partial<LooseToken['group']>): LooseToken => ({
      ...third,
      group: { ...third.group, ...change },
    })
    const madeUp = [
      altered(third),
      { ...third, index: 3 },
      { ...third, index: 2 ** 32 - 1 },
      changed({ publication: 2 }),
      changed({ value: 5n }),
      changed({ expiry: third.group.expiry + 1 }),
    ]
    for (const token of madeUp)
      await expect(bank.returnTokens(back([second, token]))).rejects.toMatchObject({ code: 'not_found' })
    // bob claims that alice's tokens are his
    const claimed = changed({ holder: bob.publicKey })
    await expect(bank.returnTokens(back([claimed], bob))).rejects.toMatchObject({ code: 'not_found' })
    await expect(bank.returnTokens(back([second, claimed]))).rejects.toMatchObject({ code: 'holder_mismatch' })
    await expect(bank.returnTokens(back([changed({ bank: 'ab'.repeat(32) })]))).rejects.toThrow(
      'a token of another bank',
    )
    await expect(bank.returnTokens(back([]))).rejects.toThrow('a return without tokens')
    const stranger = userKey('stranger')
    await expect(bank.returnTokens(back([changed({ holder: stranger.publicKey })], stranger))).rejects.toMatchObject({
      code: 'no_account',
    })
    expect(net.ledger.order).toHaveLength(records)
    expect(await bank.returnTokens(back([second, third]))).toMatchObject({ number: 2, refunded: 2 })
  })

  it('has one return of a holder decided at a time, whoever else waits', async () => {
    const { net, bank, tokens, back } = await withTokens(3)
    const { tokens: others } = await bank.issueFinal({ holder: bob.publicKey, count: 1 })
    const submitted = (): number => net.validators[0]!.frames.filter(({ type }) => type === 'submit').length
    const before = submitted()
    net.ledger.isHolding = true
    const alices = [...tokens.map(token => back([token])), back(tokens)].map(payment => bank.returnTokens(payment))
    const bobs = bank.returnTokens(back(others, bob))
    await eventually(() => expect(submitted()).toBe(before + 2))
    net.ledger.release()
    expect(await bobs).toMatchObject({ refunded: 1 })
    const outcomes = await Promise.allSettled(alices)
    // the last one repeats tokens that the earlier ones have used
    expect(outcomes.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled', 'fulfilled', 'rejected'])
  })
})
