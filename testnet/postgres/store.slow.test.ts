// The store in PostgreSQL against a real server, without a party on top.
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import * as fs from 'node:fs'
import * as net from 'node:net'
import * as os from 'node:os'
import * as path from 'node:path'
import Fastify from 'fastify'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { Connection } from '../../node/extensions/postgres/connection.ts'
import { Follower } from '../../node/extensions/postgres/follower.ts'
import { exportStore, importStore, ownStore } from '../../node/extensions/postgres/ownership.ts'
import { answerOnlyAsOwner } from '../../node/extensions/postgres/ownership-routes.ts'
import { openPartyStore } from '../../node/party/party-store.ts'
import { getText } from '../../node/platform/http/exchange.ts'
import { formatKey, newestFormat } from '../../node/platform/storage/format.ts'
import { prefixes } from '../../node/platform/storage/keys.ts'
import { describeDatabase, rowsOf } from '../../node/testing/storage/database-suite.ts'
import { until } from '../../node/testing/waiting.ts'
import { PostgresServer, postgresPrograms } from './server.ts'

const key = number => Uint8Array.of(prefixes.stateRow, number >> 8, number)
const put = (number, value) => ({ type: 'put', key: key(number), value: Uint8Array.of(value) })
const contents = async store => (await rowsOf(store)).map(([key, value]) => `${key[1] * 256 + key[2]}=${value[0]}`)
const failing = (promise, code) => expect(promise).rejects.toMatchObject({ code })

describe.skipIf(!postgresPrograms())('a store in PostgreSQL', () => {
  let server
  let folder

  beforeAll(async () => {
    folder = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-caches-'))
    server = await PostgresServer.open()
  })

  afterAll(() => {
    server.close()
    fs.rmSync(folder, { recursive: true })
  })

  /** Returns a function that gives the homes of a new party on as many machines as a test wants. */
  function newParty() {
    const network = randomBytes(32).toString('hex')
    return (machine, url = server.url) => ({
      name: 'bank',
      network,
      store: path.join(folder, `${network}-${machine}`),
      postgres: { url, leaseMs: 1_000 },
    })
  }

  async function own(home, options = undefined) {
    const store = await ownStore(home, options)
    onTestFinished(() => store.close())
    return store
  }

  /** Opens a store, writes these batches and closes it. Returns what it then holds. */
  async function visit(home, batches = [], options = undefined) {
    const store = await ownStore(home, options)
    for (const ops of batches) await store.write(ops)
    return contents(store).finally(() => store.close())
  }

  /** A line to the server that can be cut, or lose the next answer. */
  async function openLine() {
    const url = new URL(server.url)
    const port = Number(url.port)
    const sockets = new Set()
    const line = { isCut: false, cutsAt: undefined, losesAnswerTo: undefined, lost: 0, url: '' }
    const relay = net.createServer(near => {
      const far = net.connect(port, '127.0.0.1')
      let isLosing = false
      for (const socket of [near, far]) {
        sockets.add(socket)
        socket.on('error', () => {}).on('close', () => [near, far].map(each => each.destroy()))
      }
      near.on('data', data => {
        if (line.isCut || (line.cutsAt && data.includes(line.cutsAt))) return near.destroy()
        if (line.losesAnswerTo && data.includes(line.losesAnswerTo)) [isLosing, line.losesAnswerTo] = [true, undefined]
        far.write(data)
      })
      far.on('data', data => {
        if (!isLosing) return near.write(data)
        // ReadyForQuery: the statement is committed
        if (!data.includes('Z\0\0\0\x05I')) return
        line.lost++
        near.destroy()
      })
    })
    await once(relay.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => {
      relay.close()
      for (const socket of sockets) socket.destroy()
    })
    url.port = relay.address().port
    line.url = url.href
    return line
  }

  /** Copies the cluster. Returns what sets it back to that copy. */
  async function backUp() {
    const backup = path.join(folder, 'backup')
    const replace = async (from, to) => {
      await server.crash()
      fs.rmSync(to, { recursive: true, force: true })
      execFileSync('cp', ['-a', from, to])
      await server.start()
    }
    await replace(server.dataFolder, backup)
    return () => replace(backup, server.dataFolder)
  }

  describeDatabase('the storage port', async work => {
    const store = await ownStore(newParty()('a'))
    await work(store).finally(() => store.close())
  })

  test('a cache that is old, deleted or damaged gets all rows and deletions', async () => {
    const on = newParty()
    await visit(on('old'), [[put(1, 1), put(2, 1)]])
    const many = Array.from({ length: 11_000 }, (_, at) => put(at + 3, at))
    const expected = await visit(on('new'), [[{ type: 'delete', key: key(1) }, put(2, 2)], many])
    expect(expected.slice(0, 2)).toEqual(['2=2', '3=0'])
    expect(await visit(on('old'))).toEqual(expected)
    fs.rmSync(on('old').store, { recursive: true })
    expect(await visit(on('old'))).toEqual(expected)
    fs.writeFileSync(path.join(on('old').store, 'CURRENT'), 'damaged')
    expect(await visit(on('old'))).toEqual(expected)
  })

  test.for(['get', 'has', 'iterate'])('an owner gives the store up when %s finds its cache damaged', async method => {
    const on = newParty()
    const owner = await own(on('a'))
    const value = Buffer.from('a row that the disk damages')
    await owner.write([{ type: 'put', key: key(1), value }])
    await owner.compact()
    for (const name of fs.readdirSync(on('a').store).filter(name => name.endsWith('.ldb'))) {
      const file = path.join(on('a').store, name)
      const at = fs.readFileSync(file).indexOf(value)
      const handle = fs.openSync(file, 'r+')
      if (at >= 0) fs.writeSync(handle, 'A', at)
      fs.closeSync(handle)
    }
    const read = async () => (method === 'iterate' ? contents(owner) : owner[method](key(1)))
    await failing(read(), 'store_corrupt')
    expect(owner.holdsLease).toBe(false)
    await failing(owner.failed, 'store_corrupt')
    await owner.close()
    expect(await visit(on('a'))).toEqual([`1=${value[0]}`])
  })

  test('a cache that has missed a forgotten deletion is loaded anew', async () => {
    const on = newParty()
    await visit(on('old'), [[put(1, 1), put(2, 1)]])
    await visit(on('new'), [[{ type: 'delete', key: key(1) }]])
    const connection = new Connection(on('new').postgres)
    onTestFinished(() => connection.close())
    const ask = text => connection.query(text, [on('new').network])
    await ask('UPDATE mupib_stores SET batch = 101000 WHERE network = $1')
    await visit(on('new'), [[put(3, 1)]])
    const deletions = 'SELECT FROM mupib_rows JOIN mupib_stores ON store = id WHERE network = $1 AND value IS NULL'
    expect(await ask(deletions)).toEqual([])
    expect(await visit(on('old'))).toEqual(['2=1', '3=1'])
  })

  test('an earlier format is stamped at the first write, and a later one is refused', async () => {
    const on = newParty()
    const connection = new Connection(on('a').postgres)
    onTestFinished(() => connection.close())
    const row = 'key = $2 AND store = (SELECT id FROM mupib_stores WHERE network = $1)'
    const ask = (text, ...values) => connection.query(text, [on('a').network, formatKey, ...values])
    const stamp = format => ask(`UPDATE mupib_rows SET value = $3 WHERE ${row}`, Uint8Array.of(format))
    const format = async () => (await ask(`SELECT value FROM mupib_rows WHERE ${row}`))[0].value[0]
    await visit(on('a'), [[put(1, 1)]])
    await stamp(8)
    expect(await visit(on('b'))).toEqual(['1=1'])
    expect(await format()).toBe(8)
    await visit(on('b'), [[put(2, 2)]])
    expect(await format()).toBe(newestFormat)
    await stamp(newestFormat + 1)
    await failing(ownStore(on('c')), 'store_newer')
  })

  test('nobody takes the store from a live owner, and no command from a silent one', async () => {
    const [on, line] = [newParty(), await openLine()]
    await own(on('a', line.url))
    await failing(ownStore(on('b')), 'not_owner')
    line.isCut = true
    await failing(ownStore(on('b'), { isCommand: true }), 'not_owner')
  })

  test('a former owner has stopped answering before the takeover, and commits nothing after it', async () => {
    const [on, line] = [newParty(), await openLine()]
    const former = await own(on('a', line.url))
    await former.write([put(1, 1)])
    const service = Fastify()
    onTestFinished(() => service.close())
    const [asked, decided] = [Promise.withResolvers(), Promise.withResolvers<void>()]
    service.get('/payment', async () => {
      asked.resolve()
      await decided.promise
      return { presented: false }
    })
    service.get('/status', async () => ({ state: 'running' }))
    answerOnlyAsOwner(service, 'bank', former)
    const origin = await service.listen({ host: '127.0.0.1', port: 0 })
    const answer = fetch(`${origin}/payment`).then(
      reply => reply.status,
      () => 'cut off',
    )
    await asked.promise
    line.isCut = true
    const write = former.write([put(1, 2)]).catch(error => error.code)
    await until(() => former.outage)

    const standby = await Follower.open(on('b'))
    let owner
    while (!owner) owner = (await standby.follow()) && (await standby.takeLease())
    onTestFinished(() => owner.close())
    expect(former.holdsLease).toBe(false)
    decided.resolve()
    expect(await answer).toBe('cut off')
    expect(JSON.parse(await getText('/status', origin))).toMatchObject({ state: 'postgres_away' })
    line.isCut = false
    expect(await write).toBe('not_owner')
    await owner.close()
    expect(await visit(on('c'))).toEqual(['1=1'])
  })

  test('the lease ends while the machine sleeps, although the monotonic clock stands still', async () => {
    const store = await own(newParty()('a'))
    const now = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 1_000)
    const { holdsLease } = store
    now.mockRestore()
    expect(holdsLease).toBe(false)
  })

  test('a write whose answer is lost counts once', async () => {
    const [on, line] = [newParty(), await openLine()]
    const store = await own(on('a', line.url))
    line.losesAnswerTo = 'marked'
    await store.write([{ type: 'put', key: key(1), value: Buffer.from('marked') }])
    await store.write([put(2, 1)])
    expect([line.lost, store.head.batch]).toEqual([1, 2])
    await store.close()
    expect(await visit(on('b'))).toEqual(['1=109', '2=1'])
  })

  test('while the server is away a write waits unseen, and the store says why', async () => {
    const store = await own(newParty()('a'))
    await server.crash()
    const write = store.write([put(1, 1)])
    await until(() => !store.holdsLease)
    expect(store.get(key(1))).toBeUndefined()
    expect(store.outage.message).toMatch(/^PostgreSQL at 127.0.0.1:\d+\/postgres: /)
    await server.start()
    await write
    expect([await contents(store), store.outage]).toEqual([['1=1'], undefined])
  })

  test('a database that was set back stops the owner and every other machine, and the newest cache mends it', async () => {
    const on = newParty()
    await visit(on('standby'), [[put(1, 1)]])
    const owner = await own(on('owner'))
    const setBack = await backUp()
    await owner.write([put(2, 1)])
    await setBack()
    await failing(owner.failed, 'store_behind')
    await owner.close()
    for (const machine of ['standby', 'empty', 'owner']) await failing(ownStore(on(machine)), 'store_behind')
    expect(await visit(on('owner'), [], { recover: true })).toEqual(['1=1', '2=1'])
    expect(await visit(on('standby'))).toEqual(['1=1', '2=1'])
  })

  test('a recovery succeeds at the first attempt, also if nobody has noticed the set-back before', async () => {
    const on = newParty()
    await visit(on('a'), [[put(1, 1)]])
    const setBack = await backUp()
    await visit(on('a'), [[put(2, 1)]])
    await setBack()
    expect(await visit(on('a'), [], { recover: true })).toEqual(['1=1', '2=1'])
  })

  test('a cache also shows that if another owner has gone on from the old state', async () => {
    const on = newParty()
    await visit(on('a'), [[put(1, 1)]])
    const setBack = await backUp()
    await visit(on('a'), [[put(2, 1)]])
    await setBack()
    await visit(on('b'), [[put(3, 1)], [put(4, 1)]])
    await failing(ownStore(on('a')), 'store_behind')
    expect(await visit(on('a'), [], { recover: true })).toEqual(['1=1', '3=1', '4=1'])
    expect(fs.existsSync(`${on('a').store}.aside`)).toBe(true)
  })

  test('an owner that notices a set-back late stops the standby that has taken over, until that recovers', async () => {
    const [on, line] = [newParty(), await openLine()]
    const former = await own(on('a', line.url))
    const setBack = await backUp()
    await former.write([put(1, 1)])
    line.isCut = true
    await setBack()
    const owner = await own(on('b'))
    line.isCut = false
    await failing(former.failed, 'store_behind')
    await failing(owner.write([put(2, 1)]), 'store_behind')
    await Promise.all([former.close(), owner.close()])
    await visit(on('b'), [[put(3, 1)]], { recover: true })
    expect(await visit(on('a'))).toEqual(['3=1'])
  })

  test('a recovery also counts for other machines if its own cache did not show the set-back', async () => {
    const on = newParty()
    await visit(on('a'), [[put(1, 1)]])
    const setBack = await backUp()
    await visit(on('a'), [[put(2, 1)]])
    await setBack()
    await visit(on('b'), [[put(3, 1)]], { recover: true })
    expect(await visit(on('a'))).toEqual(['1=1', '3=1'])
    expect(fs.existsSync(`${on('a').store}.aside`)).toBe(true)
  })

  test('a store moves in and out, and never runs in two places', async () => {
    const on = newParty()
    const local = machine => openPartyStore({ ...on(machine), postgres: undefined })
    for (const machine of ['a', 'other']) {
      const store = await local(machine)
      await store.write([put(1, 1)]).finally(() => store.close())
    }
    await failing(ownStore(on('a')), 'bad_config')
    await failing(importStore(on('empty')), 'store_missing')
    await importStore(on('a'))
    await importStore(on('a'))
    await failing(importStore(on('other')), 'conflict')
    await failing(local('a'), 'bad_config')
    expect(await visit(on('b'), [[put(2, 1)]])).toEqual(['1=1', '2=1'])

    await exportStore(on('a'))
    await exportStore(on('a'))
    await failing(ownStore(on('b')), 'bad_config')
    const store = await local('a')
    expect(await contents(store)).toEqual(['1=1', '2=1'])
    await store.write([{ type: 'delete', key: key(1) }]).finally(() => store.close())
    await importStore(on('a'))
    expect(await visit(on('b'))).toEqual(['2=1'])
  })

  test('only the machine that began an export can finish it', async () => {
    const [on, line] = [newParty(), await openLine()]
    await visit(on('a'), [[put(1, 1)]])
    await visit(on('b'))
    line.losesAnswerTo = 'exported'
    await failing(exportStore(on('a', line.url)), 'unreachable')
    for (const machine of ['b', 'empty']) await failing(exportStore(on(machine)), 'conflict')
    await exportStore(on('a'))
    const store = await openPartyStore({ ...on('a'), postgres: undefined })
    expect(await contents(store).finally(() => store.close())).toEqual(['1=1'])
  })

  test('an export after an import that was cut off keeps the newer rows', async () => {
    const [on, line] = [newParty(), await openLine()]
    const local = () => openPartyStore({ ...on('a'), postgres: undefined })
    await visit(on('a'), [[put(1, 1)]])
    await exportStore(on('a'))
    const before = await local()
    await before.write([put(1, 2)]).finally(() => before.close())
    line.cutsAt = 'COMMIT'
    await failing(importStore(on('a', line.url)), 'unreachable')
    await exportStore(on('a'))
    const after = await local()
    expect(await contents(after).finally(() => after.close())).toEqual(['1=2'])
  })

  test('a command that was paused commits nothing once the store has moved out', async () => {
    const on = newParty()
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
    onTestFinished(() => vi.useRealTimers())
    const paused = await own(on('a'), { isCommand: true })
    await exportStore(on('b'))
    await failing(paused.write([put(1, 1)]), 'not_owner')
  })

  test('a wrong password is refused at once, and not shown', async () => {
    const refusal = await ownStore(newParty()('a', server.url.replace(server.password, 'mistyped'))).catch(
      error => error,
    )
    expect(refusal.code).toBe('bad_config')
    expect(JSON.stringify(refusal)).not.toContain('mistyped')
  })
})
