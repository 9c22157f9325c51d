// Today's program on what unfinished-history.ts has stored, which also explains the amounts. All clocks are set back to the
// time at which it was stored, so that its tab is still open and its attempts are recent.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { checkNode } from '../../cli/node/check.ts'
import { statePrefixes } from '../../node/ledger/rows.ts'
import { readGenesis } from '../../node/platform/runtime/network-files.ts'
import { metaKey, prefixes } from '../../node/platform/storage/keys.ts'
import { openLevelDatabase } from '../../node/platform/storage/level-database.ts'
import { eventually } from '../../node/testing/waiting.ts'
import { decodeAnswer } from '../../node/validator/replica/chain-rows.ts'
import { bytesOfHex } from '../../proto/bytes.ts'
import { zeroDigest } from '../../proto/crypto/hash.ts'
import { genesisHash } from '../../proto/genesis.ts'
import { openScratch } from '../network/scratch.ts'
import { configOf, read, write } from './history-parts.ts'
import { archiveOf, runTool, stockFile, storedReleases } from './stored-network.ts'
import { lastingFields } from './testing/lasting-fields.ts'
import { startPastNetwork } from './testing/past-network.ts'
import {
  buyQuote,
  buyReport,
  interrupted,
  statusOf,
  suspended,
  unfinishedFolder,
  withShop,
} from './unfinished-history.ts'

const earlier = ['7235c2e', 'ebb2ebd', 'df65430', 'e5f6165', '20e5f85']
const releases = storedReleases().filter(release => !earlier.includes(release))

const attemptsIn = folder => fs.readdirSync(folder, { recursive: true }).filter(file => /attempt_.*\.json$/.test(file))

describe.each(releases)('the stores of %s, before a later program has run on them,', release => {
  let scratch
  const at = file => path.join(scratch.folder, unfinishedFolder, '.mupib', file)

  beforeAll(async () => {
    scratch = await openScratch('release')
    await runTool(scratch.folder, 'tar', '-xf', archiveOf(release))
  })

  afterAll(() => scratch?.remove())

  /** Returns the values of all rows whose keys begin with these bytes. */
  async function rowsOf(store, prefix, dir = at('.')) {
    const network = bytesOfHex(genesisHash(readGenesis(path.join(dir, 'genesis.json'))))
    const database = await openLevelDatabase(path.join(dir, store), { genesisHash: network, createIfMissing: false })
    const range = { gte: Uint8Array.from(prefix), lt: Uint8Array.from(prefix).with(-1, prefix.at(-1) + 1) }
    const rows = await Array.fromAsync(database.iterate(range)).finally(() => database.close())
    return rows.map(([, value]) => value)
  }

  it.for([
    ["a full group of a user's token blocks", 'validators/v1/store', [prefixes.stateRow, statePrefixes.group], 1],
    ['a suspension', `validators/${suspended}/store`, metaKey('suspended'), 1],
    ['a run of tokens for each withdrawal', 'users/kim/store', [0x5f], 2],
    ['the total of a budget', 'users/lee/store', [0x6c], 1],
    ["a wallet's tab by its expiry", 'users/kim/channels', [0x8f], 1],
    ['a tab that its wallet has yet to review', 'users/kim/channels', [0x91], 1],
    ["a till's tab by its expiry", 'vendors/shop/channels', [0x8f], 1],
    ["a till's spare claim", 'vendors/shop/channels', [0x8e], 1],
  ])('have %s', async ([, store, prefix, count]) => {
    expect(await rowsOf(store, prefix)).toHaveLength(count)
  })

  it('have backdated entries', async () => {
    expect(await rowsOf('bank/store', [0x6f])).not.toEqual([])
  })

  it('have all token blocks in batches, and several in one', async () => {
    const rows = await rowsOf('validators/v1/store', [prefixes.stateRow, statePrefixes.batch])
    // Each token block takes a digest and a number of payments.
    const sizes = rows.map(row => row.length / (32 + 2))
    expect(sizes.reduce((sum, size) => sum + size)).toBe(9 + 2 + 1)
    expect(Math.max(...sizes)).toBeGreaterThan(1)
  })

  it('have a pruned batch in the main network, whose store verifies', async () => {
    const dir = path.join(scratch.folder, '.mupib')
    const rows = await rowsOf('validators/v4/store', [prefixes.answer], dir)
    const answers = rows.map(row => decodeAnswer(zeroDigest, row))
    // Only a batch keeps leaves when it is pruned: those of its token blocks.
    expect(answers.some(({ isPruned, transactions }) => isPruned && transactions.length > 0)).toBe(true)
    const { height, stateRoot, pruned } = read(scratch, stockFile).checks[1].output
    const checked = await checkNode(path.join(scratch.folder, configOf('v4')), () => {})
    expect(checked).toMatchObject({ holds: true, height, stateRoot, pruned })
  })

  it('have an attempt of the bank and one of a wallet beside them', () => {
    expect(attemptsIn(at('.')).map(path.dirname).sort()).toEqual(['bank', 'users/lee'])
  })
})

describe.each(releases)('the batches, runs, tab, attempts and suspended validator of %s', release => {
  let past
  const run = command => past.mupib.run(command)
  const status = validator => statusOf(past.mupib, validator)
  const balances = async () =>
    Object.fromEntries((await run('bank accounts')).map(({ name, balance }) => [name, balance]))
  /** The bank answers only once the ledger has made its publication final. */
  const finalizeBlock = () => run('user withdraw --user lee --count 1')

  beforeAll(async () => {
    past = await startPastNetwork(release, unfinishedFolder)
  }, 120_000)

  afterAll(() => past?.close())

  it('has every account, verdict, tab and period that the release reported', async () => {
    for (const { command, output } of past.stock.answers)
      expect(await run(command), command).toMatchObject(lastingFields(output))
    const answer = start => past.mupib.answers.findLast(({ command }) => command.startsWith(start)).output
    const verdicts = answer('auditor blocks').flatMap(({ tokens }) => tokens.map(({ verdict }) => verdict))
    expect(verdicts).toEqual(Array(9 + (1 + 6 + 3) + 1).fill('11'))
    expect(answer('channel show --vendor')).toMatchObject([{ kind: 'tab', state: 'open', spent: '1.2' }])
    // The deposit of 60 came first, but its date is beyond the period.
    expect(answer('bank statement').rows.filter(({ kind }) => kind === 'deposit')).toMatchObject([{ amount: '40' }])
  })

  it('proves the verdicts of token blocks that share a batch', async () => {
    const shown = past.stock.answers.filter(({ command }) => command.startsWith('token show'))
    expect(shown).toHaveLength(3)
    for (const { output } of shown) {
      write(past.mupib, 'proof.json', await run(`token proof ${output.serial}`))
      const verified = await run('verify proof.json --genesis .mupib/genesis.json')
      expect(verified).toMatchObject({ holds: true, token: { verdict: '11' } })
    }
  })

  it('finishes the attempts without moving their money again', async () => {
    for (const command of Object.values(interrupted)) expect(await run(command), command).toHaveProperty('attemptOf')
    expect(await balances()).toMatchObject({ kim: String(200 - 21 - 100 + 25) })
    expect(await run('user balance --user lee')).toMatchObject({ tokens: 16 - 1 - 6 - 3 })
    expect(attemptsIn(past.mupib.folder)).toEqual([])
  })

  it('pays with all tokens of both runs', async () => {
    const paid = await run('user pay --user kim --vendor vendor-1 --item book --price 12')
    expect(paid).toMatchObject({ state: 'delivered', tokens: 12 })
    await run('auditor flush')
    const block = (await run('auditor blocks kim')).find(({ number }) => number === 10)
    expect(block.tokens.map(({ verdict }) => verdict)).toEqual(Array(12).fill('11'))
  })

  it('keeps the budget, goes on in the open tab, and settles the calls of both versions', async () => {
    const before = await balances()
    await withShop(past.mupib, async origin => {
      expect(await past.mupib.fail(buyReport(origin))).toMatchObject({ error: { code: 'over_budget' } })
      for (let call = 0; call < 3; call++) await run(buyQuote(origin))
      const [{ channel }] = await run('channel show --user kim')
      expect(await run(`channel close ${channel} --user kim`)).toMatchObject({ paid: '3', returned: '97' })
    })
    expect(await run('channel show --user kim')).toMatchObject([{ spent: '2.4', state: 'settled' }])
    const settled = { kim: String(Number(before.kim) + 97), shop: String(Number(before.shop) + 3) }
    await eventually(async () => expect(await balances()).toMatchObject(settled), 30_000)
    expect(await run('bank books')).toMatchObject({ check: { holds: true }, own: { escrow: '0' } })
  })

  it('keeps the validator suspended while it follows the chain', async () => {
    const before = await status('v1')
    await finalizeBlock()
    await eventually(async () => expect((await status(suspended)).height).toBeGreaterThan(before.height), 10_000)
    expect(await status(suspended)).toMatchObject({ state: 'suspended' })
  })

  it('lets the validator sign again after a rejoin', async () => {
    await run(`testnet kill ${suspended}`)
    await run(`node rejoin --config ${configOf(suspended)} --yes`)
    await run(`testnet restart ${suspended}`)
    // It may have to see further final blocks first, and an idle network makes only one in ten seconds.
    await eventually(async () => {
      await finalizeBlock()
      expect(await status(suspended)).toMatchObject({ state: 'voting' })
    }, 5_000)
    // Without v1, no block becomes final unless the validator that has rejoined signs it.
    await run('testnet kill v1')
    const before = await status('v2')
    await finalizeBlock()
    expect((await status('v2')).height).toBeGreaterThan(before.height)
  }, 120_000)
})
