// Today's program on what later-history.ts has stored, which also explains the amounts. Each network is started once,
// with v1 restored from the snapshot, and with the bank loaded from the dump if PostgreSQL is installed.
import { once } from 'node:events'
import * as fs from 'node:fs'
import { createServer } from 'node:http'
import * as path from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { openTill, openWallet, paywall } from '../../index.ts'
import { PostgresServer, postgresPrograms } from '../postgres/server.ts'
import { configOf, configure, read } from './history-parts.ts'
import { runTool, startStoredNetwork } from './stored-network.ts'
import { lastingFields } from './testing/lasting-fields.ts'
import { releasesAfter } from './testing/tested-releases.ts'

describe.each(releasesAfter('7235c2e'))('the stored network of %s', release => {
  let stored
  let postgres
  const checks = {}
  const run = command => stored.mupib.run(command)
  const inStock = start => stored.stock.answers.find(({ command }) => command.startsWith(start))
  const psql = (folder, ...args) => runTool(folder, 'psql', '-XqAt', '--set=ON_ERROR_STOP=1', ...args, postgres.url)

  async function prepare(mupib) {
    checks.pruned = await mupib.run(`node check --config ${configOf('v4')}`)
    await mupib.run(`node restore snapshot --config ${configOf('v1')} --yes`)
    checks.restored = await mupib.run(`node check --config ${configOf('v1')}`)
    if (!postgresPrograms()) return
    postgres = await PostgresServer.open()
    await psql(mupib.folder, '--file=bank.sql')
    fs.rmSync(path.join(mupib.folder, '.mupib/bank/store'), { recursive: true })
    configure(mupib, 'bank', { postgres: postgres.url })
  }

  beforeAll(async () => {
    stored = await startStoredNetwork(release, prepare)
  }, 300_000)

  afterAll(async () => {
    await stored?.close()
    postgres?.close()
  })

  it('has a pruned store that verifies', () => {
    const { height, stateRoot, prunedUntil, records, pruned } = stored.stock.checks[1].output
    expect(checks.pruned).toMatchObject({ holds: true, epoch: 1, height, stateRoot, prunedUntil, records, pruned })
    expect(pruned).toBeGreaterThan(0)
  })

  it('restores the pruned snapshot in place of an archive', () => {
    const { height, stateRoot, prunedUntil } = stored.stock.checks[0].output
    expect(prunedUntil).toBeNull()
    expect(checks.restored).toMatchObject({ holds: true, epoch: 1, height, stateRoot })
    expect(checks.restored.pruned).toBe(checks.pruned.pruned)
  })

  it('is governed by its charter', async () => {
    expect(await run('charter show')).toMatchObject({ epoch: 1, governors: { length: 4 } })
  })

  it('repeats the paid call by its key, without a payment and without the handler', async () => {
    const { url, idempotencyKey } = read(stored.mupib, 'paid-call.json')
    const { host, origin } = new URL(url)
    // Once the archive is a year old, the paywall's timer would delete the response.
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
    onTestFinished(() => void vi.useRealTimers())
    const till = await openTill(stored.network.files.dir, { vendor: 'shop' })
    onTestFinished(() => till.close())
    const wall = paywall(till, { '/report': 25 })
    // The payment is bound to a port that may be taken now, so the request is led to another, as a proxy would do.
    const server = createServer((request, response) => {
      request.headers.host = host
      wall(request, response, () => response.end('the handler has run again'))
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => void server.close())
    const [here, send] = [`http://127.0.0.1:${server.address().port}`, fetch]
    const detour = vi.spyOn(globalThis, 'fetch')
    detour.mockImplementation((to, init) => send(to === url ? url.replace(origin, here) : to, init))
    onTestFinished(() => detour.mockRestore())

    const wallet = await openWallet(stored.network.files.dir, { user: 'dave' })
    onTestFinished(() => wallet.close())
    const before = await wallet.payments()
    const response = await wallet.fetch({ maxPrice: 25 })(url, { idempotencyKey })
    expect([response.status, response.headers.get('x-report')]).toEqual([200, 'first'])
    expect(await response.text()).toBe('{"report":1}')
    expect(await wallet.payments()).toEqual(before)
    expect(wallet.balance()).toEqual({ available: 4_000 - 1_999 - 25, pledged: 0 })
  })

  it.skipIf(!postgresPrograms())('serves the bank from the dump, and writes on in that database', async () => {
    for (const command of ['bank accounts', 'bank books', 'bank statement dave'])
      expect(await run(command), command).toMatchObject(lastingFields(inStock(command).output))
    const batch = async () => Number(await psql('.', '--command=SELECT batch FROM mupib_stores'))
    const before = await batch()
    await run('bank deposit alice 1')
    expect(await batch()).toBeGreaterThan(before)
  })

  it('knows the refund, and gives only the rest of the price back', async () => {
    const { command } = inStock('vendor refund')
    expect(await run(command)).toMatchObject({ state: 'repeated', amount: '500' })
    await run('bank deposit vendor-2 1000')
    expect(await run(command.replace(/ --amount.*/, ''))).toMatchObject({ amount: '1499', refunded: '1999' })
  })

  it('pays with the stored large tokens, and ends with books that reconcile', async () => {
    const paid = await run('user pay --user dave --vendor vendor-1 --item hat --price 19.76EUR')
    // The price is all that the wallet holds, in 106 tokens.
    expect(paid).toMatchObject({ state: 'delivered', price: '1976', tokens: 106 })
    await run('auditor flush')
    expect(await run('user balance --user dave')).toMatchObject({ amount: '0' })
    expect(await run('auditor books --reconcile')).toMatchObject({ holds: true })
    expect(await run('bank books')).toMatchObject({ refunds: { amount: '1999' }, check: { holds: true } })
  })
})
