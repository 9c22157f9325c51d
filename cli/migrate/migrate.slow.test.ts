import { spawn } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { openLevelDatabase } from '../../node/platform/storage/level-database.ts'
import { bytesOfHex } from '../../proto/bytes.ts'
import { mupib } from '../testing/programs.ts'
import { migrate } from './migrate.ts'
import { readOldGenesis } from './old/genesis.ts'
import { jsonOf, linesOf, snapshotOf, startProcessesAt, unpackFixture } from './testing/fixture.ts'

const dir = unpackFixture()
const at = (...path: string[]) => join(dir, ...path)

beforeAll(() => startProcessesAt(dir, 1))
afterAll(() => {
  vi.unstubAllEnvs()
  fs.rmSync(dir, { recursive: true })
})

async function succeed(...args: string[]) {
  const { exitCode, output, errors } = await mupib('--quiet', ...args)
  expect([exitCode, errors], args.join(' ')).toEqual([0, ''])
  return JSON.parse(output)
}

async function errorOf(...args: string[]) {
  const { exitCode, errors } = await mupib('--quiet', ...args)
  expect(exitCode, args.join(' ')).not.toBe(0)
  return JSON.parse(errors).error
}

const balancesOf = (accounts: { name: string; balance: string }[]) =>
  Object.fromEntries(accounts.map(({ name, balance }) => [name, BigInt(balance)]))

describe('a stopped network of 4c72fac', () => {
  const [old, net] = [at('stopped'), at('new')]
  const history = (name: string) => linesOf(net, 'history-4c72fac', `${name}.jsonl`)
  const oldBooks = jsonOf(dir, 'files/books.json')
  // unused tokens of 40 each, Carol's 6 that were never published, and the 5 that the ended auditor could not redeem
  const credits = { alice: 20n, bob: 35n, carol: 6n, dave: 40n, mallory: 37n, 'auditor-2': 5n }
  let migrated: Awaited<ReturnType<typeof succeed>>

  beforeAll(async () => {
    const before = snapshotOf(old)
    migrated = await succeed('migrate', old, '--out', net)
    expect(snapshotOf(old)).toEqual(before)
  })

  it('has the same totals before and after, and warns of what does not carry over', () => {
    const total = String(-BigInt(oldBooks.own.cash))
    expect(migrated.banks).toEqual([
      {
        name: 'bank',
        before: { accounts: oldBooks.accounts.total, tokens: '143', escrow: '0', expired: '7', total },
        after: {
          accounts: String(BigInt(oldBooks.accounts.total) + 143n),
          tokens: '0',
          escrow: '0',
          expired: '7',
          total,
        },
      },
      {
        name: 'bank-2',
        before: { accounts: '88', tokens: '12', escrow: '0', expired: '0', total: '100' },
        after: { accounts: '100', tokens: '0', escrow: '0', expired: '0', total: '100' },
      },
    ])
    expect(migrated).toMatchObject({ revoked: 2, ended: ['auditor-2'], charged: [{ name: 'mallory', gamma: 3 }] })
    expect(migrated.warnings).toEqual([
      expect.stringMatching(/^trust starts anew .* mallory \(γ = 3\)$/),
      expect.stringMatching(/^auditor-2 owes vendor-2 \d .* not paid/),
      expect.stringMatching(/^auditor-2 owes vendor-2 \d .* not paid/),
      expect.stringMatching(/^auditor-2 .* 1 queued payment/),
      expect.stringMatching(/^bank-2 keeps a key/),
      expect.stringMatching(/^auditor-2 can no longer redeem/),
    ])
  })

  it('keeps every key, and leaves nothing of its work', () => {
    const keysOf = (folder: string) =>
      snapshotOf(folder)
        .filter(line => /key\.json /.test(line))
        .map(line => line.split(' ').toSpliced(2, 1))
    expect(keysOf(net)).toEqual(keysOf(old))
    expect(keysOf(net)).toHaveLength(15)
    expect(
      [...fs.readdirSync(dir), ...fs.readdirSync(net)].filter(name => /^\.(mupib|scratch|seal)/.test(name)),
    ).toEqual([])
  })

  it('keeps its history, and the genesis file that its proofs need', async () => {
    expect(history('journal').filter(({ bank }) => bank === 'bank')).toHaveLength(oldBooks.entries)
    expect(
      history('sales')
        .map(({ item }) => item)
        .sort()
        .join(),
    ).toBe('book,card,coffee,newspaper,pen,stamp,tea')
    const alice = history('wallets').filter(({ user }) => user === 'alice')
    expect(alice.map(({ kind }) => kind)).toEqual(['withdrawal', 'payment', 'return', 'payment', 'payment'])
    const tokens = history('verdicts')
      .flatMap(({ payments }) => payments)
      .flatMap(({ tokens }) => tokens)
    expect(tokens.filter(({ verdict }) => verdict === '10')).toHaveLength(3)
    expect(Object.fromEntries(history('trust').map(({ name, gamma }) => [name, gamma]))).toEqual({
      alice: 0,
      bob: 0,
      mallory: 3,
    })
    expect(history('accounts').find(({ name }) => name === 'dave')).toMatchObject({
      before: '960',
      tokens: '40',
      after: '1000',
    })
    const kept = (file: string) => join(net, 'history-4c72fac', file)
    await succeed('verify', kept('authority/revocation-2.proof.json'), '--genesis', kept('genesis.json'))
    const { hint } = await errorOf('verify', at('files/trust.json'), '--genesis', join(net, 'genesis.json'))
    expect(hint).toContain('history-4c72fac/genesis.json')
  })

  it('runs with every balance; its users withdraw and pay, and who was revoked or ended stays so', {
    timeout: 240_000,
  }, async () => {
    const up = spawn(process.execPath, ['cli/mupib.js', 'testnet', 'up', '--dir', net], {
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    const said: string[] = []
    up.stderr.on('data', text => said.push(String(text)))
    const ended = once(up, 'exit')
    try {
      await Promise.race([once(up.stdout, 'data'), ended.then(() => expect.fail(said.join('')))])
      const inNet = (...args: string[]) => succeed(...args, '--dir', net)
      // an operator who repeats an old deposit books nothing, and neither does the auditor's float at this start
      await inNet('bank', 'deposit', 'alice', '1000', '--reference', 'wire of alice')
      const expected = balancesOf(jsonOf(dir, 'files/accounts.json'))
      for (const [name, credit] of Object.entries(credits)) expected[name]! += credit
      expect(balancesOf(await inNet('bank', 'accounts'))).toEqual(expected)

      const dave = ['--dir', at('dave')]
      await succeed(
        'user',
        'restore',
        at('files/dave.json'),
        '--passphrase-file',
        at('files/passphrase.txt'),
        '--network',
        net,
        ...dave,
      )
      for (const wallet of [['--user', 'alice', '--dir', net], dave]) {
        await succeed('user', 'withdraw', '--count', '10', ...wallet)
        expect(
          await succeed('user', 'pay', '--vendor', 'vendor-1', '--item', 'tea', '--price', '5', ...wallet),
        ).toMatchObject({ state: 'delivered' })
      }
      await inNet('channel', 'open', '--vendor', 'vendor-2', '--payments', '5', '--user', 'carol', '--yes')
      await inNet('auditor', 'flush')
      expect((await inNet('bank', 'books')).check).toMatchObject({ holds: true })
      await succeed(
        'bank',
        'issue',
        jsonOf(net, 'users/carol/key.json').publicKey,
        '--count',
        '33',
        '--publish',
        '--dir',
        join(net, 'bank-2'),
      )

      expect(await errorOf('user', 'withdraw', '--count', '1', '--user', 'bob', '--dir', net)).toMatchObject({
        code: 'certificate_dead',
      })
      expect((await errorOf('authority', 'end', 'auditor-2', '--dir', net)).message).toMatch(/has ended already/)
      expect(await errorOf('user', 'create', 'dave', '--dir', net)).toMatchObject({ code: 'name_taken' })
    } finally {
      up.kill('SIGINT')
      await ended
    }
  })

  it('takes only the key from an old backup, and none into another network', async () => {
    await succeed('migrate', at('hosts'), '--out', at('other'))
    const restore = ['user', 'restore', at('files/alice.json'), '--dir', at('alice'), '--network']
    expect(await errorOf(...restore, at('other'))).toMatchObject({ code: 'bad_certificate' })
    expect((await errorOf(...restore, old)).hint).toContain('mupib migrate')
    expect(await succeed(...restore, net)).toMatchObject({
      name: 'alice',
      unchecked: 0,
      open: 0,
      note: expect.stringContaining('only the key'),
    })
    expect(jsonOf(dir, 'alice/key.json')).toEqual(jsonOf(old, 'users/alice/key.json'))
  })

  it('credits nobody for tokens that have expired by then', async () => {
    startProcessesAt(dir, 38)
    const { banks } = await succeed('migrate', old, '--out', at('late')).finally(() => startProcessesAt(dir, 1))
    // the unpublished 6 and the unredeemed 5 are still credited
    expect(banks[0].after).toMatchObject({ expired: String(7 + 143 - 11), total: banks[0].before.total })
  })

  it('is recognized by other commands, which leave it as it is', async () => {
    const before = snapshotOf(old)
    const commands = [
      ['testnet', 'up', '--dir', old],
      ['bank', 'serve', '--dir', join(old, 'bank')],
      ['user', 'create', 'erin', '--network', old],
      ['node', 'check', '--config', join(old, 'validators/v1/config.json')],
      ['authority', 'end', 'bank', '--dir', join(old, 'authority')],
      ['evidence', 'list', '--genesis', join(old, 'genesis.json')],
      ['auditor', 'status', '--dir', at('hosts/auditor')],
    ]
    for (const command of commands)
      expect(await errorOf(...command)).toMatchObject({
        code: 'bad_genesis',
        hint: expect.stringContaining('mupib migrate'),
      })
    expect(snapshotOf(old)).toEqual(before)
  })
})

describe('migrate refuses, changes nothing and leaves nothing', () => {
  let cases = 0

  /** Migrates a changed copy of a network, and returns the error. */
  async function refusal(
    source: string,
    change: (old: string) => unknown = () => {},
    onStep = (_line: string, _abort: AbortController) => {},
  ) {
    const parent = at(`case-${++cases}`)
    const old = join(parent, 'old')
    fs.cpSync(at(source), old, { recursive: true })
    await change(old)
    const [before, abort] = [snapshotOf(old), new AbortController()]
    const error = await migrate(old, join(parent, 'new'), line => onStep(line, abort), abort.signal).then(
      () => expect.fail('it migrated'),
      error => error,
    )
    expect(fs.readdirSync(parent)).toEqual(['old'])
    expect(snapshotOf(old)).toEqual(before)
    return JSON.parse(JSON.stringify(error).replaceAll(old, 'OLD'))
  }

  const remove =
    (...paths: string[]) =>
    (old: string) => {
      for (const path of paths) fs.rmSync(join(old, path), { recursive: true })
    }
  const replace = (path: string, by: string) => (old: string) => {
    fs.rmSync(join(old, path), { recursive: true, force: true })
    fs.cpSync(at(by), join(old, path), { recursive: true })
  }
  const edit = (file: string, fields: object) => (old: string) =>
    fs.writeFileSync(join(old, file), JSON.stringify({ ...jsonOf(old, file), ...fields }))

  it('while work is unfinished, and names the commands that finish it', async () => {
    expect(await refusal('busy')).toMatchObject({
      code: 'refused',
      unfinished: [
        'bank holds 30 in escrow for a channel of alice',
        'auditor has 5 unredeemed token(s)',
        'auditor has 2 untransferred payment(s)',
      ],
      commands: [
        'mupib testnet up --detach --dir OLD',
        expect.stringMatching(/^mupib channel close [0-9a-f]{64} --wait --dir OLD\/users\/alice$/),
        'mupib auditor flush --dir OLD/auditor',
        'mupib testnet down --dir OLD',
      ],
    })
  })

  it.each([
    ['a queued payment', replace('auditor/store', 'stopped/auditor-2/store'), 'refused', /auditor has 1 queued/],
    [
      'an interrupted revocation',
      replace('authority/pending-revocation.json', 'stopped/authority/records/revocation-2.json'),
      'refused',
      /repeat the "mupib authority" command/,
    ],
    ["a bank's old store", replace('bank/store', 'files/early-bank-store'), 'store_behind', /publication 2 of bank/],
    [
      "a bank's store that lacks a transfer",
      replace('bank/store', 'busy/bank/store'),
      'store_behind',
      /^bank has confirmed a transfer/,
    ],
    ['a bank without its store', remove('bank/store'), 'store_missing', /store of the bank bank/],
    ["an auditor's folder that was not gathered", remove('auditor'), 'store_missing', /folder of the auditor auditor/],
    ['too few validators', remove('validators/v1', 'validators/v2'), 'store_missing', /2 validators, and 3 are needed/],
    [
      'too few ledgers',
      remove('validators/v1', 'validators/v2/store', 'validators/v3/store'),
      'store_missing',
      /1 ledger.* 2 are needed\n.* v2 is skipped/,
    ],
    ['a folder without the authority', remove('authority'), 'bad_input', /authority's folder/],
    ['two folders of one bank', replace('bank-copy', 'busy/bank'), 'bad_input', /both hold the bank bank/],
    ['a party of another network', replace('stranger', 'hosts/bank'), 'bad_input', /another network/],
    [
      'a store outside the folder',
      edit('bank/config.json', { store: '../../store' }),
      'bad_config',
      /"store" is outside OLD/,
    ],
    ['a config that would not start', edit('auditor/config.json', { witholding: 1 }), 'bad_config', /witholding/],
  ])('%s', async (_, change, code, message) => {
    expect(await refusal('stopped', change)).toMatchObject({ code, message: expect.stringMatching(message) })
  })

  it('a damaged store', async () => {
    const damage = (old: string) => {
      const store = join(old, 'bank/store')
      // older tables may be left over from a compaction
      const file = join(
        store,
        fs
          .readdirSync(store)
          .sort()
          .findLast(name => name.endsWith('.ldb'))!,
      )
      fs.writeFileSync(
        file,
        fs.readFileSync(file).map((byte, at) => (at === 100 ? byte ^ 1 : byte)),
      )
    }
    expect(await refusal('stopped', damage)).toMatchObject({
      code: 'store_corrupt',
      message: expect.stringContaining('OLD/bank/store'),
    })
  })

  it("a sale that waits for the auditor's answer", async () => {
    const reopenSales = async (old: string) => {
      const genesisHash = bytesOfHex(readOldGenesis(join(old, 'genesis.json')).network)
      const store = await openLevelDatabase(join(old, 'vendors/vendor-2/store'), { genesisHash })
      for await (const [key] of store.iterate({ gte: Uint8Array.of(0x51), lt: Uint8Array.of(0x52) }))
        await store.write([{ type: 'put', key, value: Buffer.from('{"state":"waiting"}') }])
      await store.close()
    }
    // its other two sales went to the auditor that has ended
    expect((await refusal('stopped', reopenSales)).unfinished).toEqual([expect.stringMatching(/^vendor-2 has 1 sale/)])
  })

  it('a folder whose service may run on another host', async () => {
    const run = (old: string) =>
      fs.writeFileSync(join(old, 'bank/run.json'), JSON.stringify({ pid: 2 ** 31 - 1, http: '' }))
    expect(await refusal('stopped', run)).toMatchObject({
      code: 'already_running',
      hint: expect.stringContaining('remove OLD/bank/run.json'),
    })
  })

  it('when it is interrupted after writing the books', async () => {
    const interrupt = (line: string, abort: AbortController) =>
      line.startsWith('putting revocations') && abort.abort({ code: 'stopped' })
    expect(await refusal('stopped', undefined, interrupt)).toEqual({ code: 'stopped' })
  })

  it('a folder that changes meanwhile, a target that is taken or inside it, and a network of today', async () => {
    const [hosts, { signal }] = [at('changing'), new AbortController()]
    fs.cpSync(at('hosts'), hosts, { recursive: true })
    const touch = () => fs.appendFileSync(join(hosts, 'bank/peers.json'), '\n')
    await expect(migrate(hosts, at('never'), touch, signal)).rejects.toMatchObject({ code: 'already_running' })
    for (const out of [at('files'), join(hosts, 'bank/new')])
      await expect(migrate(hosts, out, () => {}, signal)).rejects.toMatchObject({ code: 'usage' })
    await migrate(hosts, at('once'), () => {}, signal)
    await expect(migrate(at('once'), at('never'), () => {}, signal)).rejects.toThrow(/no network of release 4c72fac/)
    expect(fs.existsSync(at('never'))).toBe(false)
  })
})
