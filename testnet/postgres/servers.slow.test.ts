// The store against a PostgreSQL as operators set it up: with their settings, shared, far away, or behind TLS.
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import * as fs from 'node:fs'
import * as net from 'node:net'
import * as os from 'node:os'
import * as path from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { Connection } from '../../node/extensions/postgres/connection.ts'
import { Follower } from '../../node/extensions/postgres/follower.ts'
import { ownStore } from '../../node/extensions/postgres/ownership.ts'
import { Tables } from '../../node/extensions/postgres/tables.ts'
import { readPostgresSetting } from '../../node/party/postgres-setting.ts'
import { prefixes } from '../../node/platform/storage/keys.ts'
import { writeTlsFiles } from '../../node/testing/tls-files.ts'
import { eventually } from '../../node/testing/waiting.ts'
import { FieldReader } from '../../proto/field-reader.ts'
import { upNetwork } from '../network/network.ts'
import { PostgresServer, postgresPrograms } from './server.ts'

const put = (number, bytes = 1) => ({
  type: 'put',
  key: Uint8Array.of(prefixes.stateRow, number >> 8, number),
  value: randomBytes(bytes),
})

describe.skipIf(!postgresPrograms())("a store in an operator's PostgreSQL", () => {
  let server
  let folder
  let admin

  beforeAll(async () => {
    folder = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-caches-'))
    server = await PostgresServer.open()
    await server.crash()
    fs.appendFileSync(
      path.join(server.dataFolder, 'postgresql.conf'),
      `unix_socket_directories = '${server.dataFolder}'`,
    )
    await server.start()
    admin = new Connection({ url: server.url })
  })

  afterEach(() => {
    vi.useRealTimers()
    vi.restoreAllMocks()
    vi.unstubAllEnvs()
  })

  afterAll(() => {
    admin.close()
    server.close()
    fs.rmSync(folder, { recursive: true })
  })

  /** Writes a new party's store, and returns its head, and its home on another machine. */
  async function newStore(ops = [put(1)]) {
    const network = randomBytes(32).toString('hex')
    const home = {
      name: 'bank',
      network,
      store: path.join(folder, network),
      postgres: { url: server.url, leaseMs: 1_000 },
    }
    const store = await ownStore({ ...home, store: `${home.store}-first` })
    await store.write(ops).finally(() => store.close())
    return { home, head: store.head }
  }

  function closedLater(closable) {
    onTestFinished(() => closable.close())
    return closable
  }

  /** Changes a setting of the running server until the test ends. */
  async function configure(name, value) {
    const alter = async statement => {
      const before = await admin.query(`SELECT pg_conf_load_time()::text`)
      await admin.query(`ALTER SYSTEM ${statement}`)
      await admin.query('SELECT pg_reload_conf()')
      await eventually(
        async () => expect(await admin.query(`SELECT pg_conf_load_time()::text`)).not.toEqual(before),
        30_000,
      )
    }
    onTestFinished(() => alter(`RESET ${name}`))
    await alter(`SET ${name} = '${value}'`)
  }

  test.for([
    ['off', 'on'],
    ['local', 'on'],
    ['remote_write', 'on'],
    ['remote_apply', 'remote_apply'],
  ])('with synchronous_commit = %s, a party commits with %s', async ([level, used]) => {
    const [earlier, later] = [1, 2].map(() => closedLater(new Connection({ url: server.url })))
    const levelOf = async connection => (await connection.query('SHOW synchronous_commit'))[0].synchronous_commit
    await levelOf(earlier)
    await configure('synchronous_commit', level)
    expect([await levelOf(later), await levelOf(earlier)]).toEqual([used, 'on'])
  })

  test('while the replica is away no write is acknowledged, and its repeats leave no process waiting', async () => {
    const { home, head } = await newStore()
    await configure('synchronous_commit', 'local')
    await configure('synchronous_standby_names', 'replica')
    const [first, repeat] = [1, 2].map(() => new Tables(home.postgres, home.network, home.name))
    for (const { connection } of [first, repeat]) closedLater(connection)
    const waits = () =>
      admin.query(
        `SELECT wait_event FROM pg_stat_activity WHERE wait_event_type IN ('IPC', 'Lock') AND application_name = 'mupib'`,
      )
    // The checkpointer tells the other processes that a replica is required, a moment after the reload.
    await admin.query('CHECKPOINT')
    first.write(head, []).catch(() => {})
    await eventually(async () => expect(await waits()).toEqual([{ wait_event: 'SyncRep' }]), 30_000)
    const failure = await repeat.write(head, []).catch(error => error)
    expect(await waits()).toEqual([{ wait_event: 'SyncRep' }])
    expect(failure).toMatchObject({ code: 'unreachable', hint: expect.stringContaining('replica') })
  })

  test("a catch-up uses the index, although another party's batches are higher", async () => {
    const [bank, auditor] = [await newStore(), await newStore()]
    const follower = closedLater(await Follower.open(bank.home))
    await admin.query(
      `INSERT INTO mupib_rows SELECT (ARRAY[$1::int, $2])[1 + i % 2], '\\x60'::bytea || int4send(i),
       repeat('x', 300)::bytea, 1 + i / (10 - 5 * (i % 2)) FROM generate_series(1, 5000) i`,
      [bank.head.id, auditor.head.id],
    )
    await admin.query('ANALYZE mupib_rows')
    const setBatch = batch => admin.query('UPDATE mupib_stores SET batch = $2 WHERE id = $1', [bank.head.id, batch])
    await setBatch(501)
    await follower.follow()
    await setBatch(502)
    const query = vi.spyOn(follower.tables.connection, 'query')
    await follower.follow()
    const [cursor] = query.mock.calls.find(([text]) => text.includes('mupib_rows'))
    expect(JSON.stringify(await admin.query(`EXPLAIN ${cursor}`))).toContain('Index Scan using mupib_rows_by_batch')
  })

  /** A line on which a query's time runs out once its answer has more than so many bytes. */
  async function openSlowLine(bytesMax) {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
    const url = new URL(server.url)
    const port = Number(url.port)
    const line = { timeouts: 0, url: '' }
    const relay = net.createServer(near => {
      const far = net.connect(port, '127.0.0.1')
      let bytes = 0
      for (const socket of [near, far])
        socket.on('error', () => {}).on('close', () => [near, far].map(each => each.destroy()))
      near.on('data', () => (bytes = 0)).pipe(far)
      far.on('data', data => {
        bytes += data.length
        if (bytes <= bytesMax) return near.write(data)
        far.pause()
        line.timeouts++
        vi.advanceTimersByTime(15_000)
      })
    })
    await once(closedLater(relay).listen(0, '127.0.0.1'), 'listening')
    url.port = relay.address().port
    line.url = url.href
    return line
  }

  test.for([
    { megabytes: 10, timeouts: 0 },
    { megabytes: 1, timeouts: 2 },
  ])(
    'large rows load over a line that carries $megabytes MB in the time of a query',
    async ({ megabytes, timeouts }) => {
      const ops = Array.from({ length: 900 }, (_, at) => put(at, at % 3 === 0 ? 20_000 : 10))
      const { home } = await newStore(ops)
      const line = await openSlowLine(megabytes * 1e6)
      const follower = await Follower.open({ ...home, postgres: { url: line.url } })
      await follower.follow()
      const lost = ops.filter(({ key, value }) => !value.equals(follower.cache.database.get(key)))
      await follower.close()
      expect([lost.length, line.timeouts]).toEqual([0, timeouts])
    },
  )

  test('a cache that is loaded anew stays in its folder, which may be a link or a mount point', async () => {
    const { home } = await newStore()
    const disk = fs.mkdtempSync(path.join(folder, 'disk-'))
    fs.mkdirSync(path.join(disk, 'lost+found'))
    fs.symlinkSync(disk, home.store)
    for (const state of ['empty', 'damaged']) {
      if (state === 'damaged') fs.writeFileSync(path.join(disk, 'CURRENT'), 'damaged')
      const store = await ownStore(home)
      expect(store.has(put(1).key)).toBe(true)
      await store.close()
      expect(fs.lstatSync(home.store).isSymbolicLink(), state).toBe(true)
      expect(fs.readdirSync(disk)).toEqual(expect.arrayContaining(['CURRENT', 'lost+found']))
    }
    expect(fs.readFileSync(`${home.store}.aside/CURRENT`, 'utf8')).toBe('damaged')
  })

  /** Returns a connection for a config in the test's folder. */
  function connectionOf(postgres) {
    const file = path.join(folder, 'config.json')
    return closedLater(new Connection(readPostgresSetting(new FieldReader({ postgres }, file, 'bad_config'), file)))
  }

  const outcomeOf = postgres =>
    connectionOf(postgres)
      .query('SELECT')
      .then(
        () => 'connected',
        ({ code, message, hint }) => `${code}: ${message}; ${hint}`,
      )

  test('a URL connects, or bad_config names the cause', async () => {
    vi.stubEnv('PGPASSWORD', undefined)
    vi.stubEnv('PGPASSFILE', path.join(folder, 'none'))
    const { port } = new URL(server.url)
    const secure = `${server.url}?sslmode=verify-full`
    const socket = `postgresql://mupib:${server.password}@/postgres?host=${server.dataFolder}&port=${port}`
    expect(await outcomeOf(socket)).toBe('connected')
    expect(await outcomeOf(socket.replace(/\d+$/, '1'))).toMatch(/^unreachable/)
    expect(await outcomeOf(server.url.replace(`:${server.password}`, ''))).toMatch(/^bad_config.*PGPASSWORD/)
    expect(await outcomeOf(secure)).toMatch(/^bad_config.*does not support SSL/)

    for (const file of Object.values(writeTlsFiles(server.dataFolder, 'server', { algorithm: 'rsa:2048' })))
      fs.chownSync(file, fs.statSync(server.dataFolder).uid, -1)
    await configure('ssl_cert_file', 'server.pem')
    await configure('ssl', 'on')
    const trusting = `${secure}&sslrootcert=our%20ca.pem`
    expect(await outcomeOf(secure)).toMatch(/^bad_config.*self.signed.*sslrootcert/)
    expect(await outcomeOf(trusting)).toMatch(/^bad_config.*our ca\.pem/)
    fs.copyFileSync(path.join(server.dataFolder, 'server.pem'), path.join(folder, 'our ca.pem'))
    expect(await outcomeOf(trusting)).toBe('connected')

    // A standby ends at bad_config, so it must not get that for a fault that begins while it runs.
    const running = connectionOf(trusting)
    await running.query('SELECT')
    running.close()
    fs.rmSync(path.join(folder, 'our ca.pem'))
    await expect(running.query('SELECT')).rejects.toMatchObject({ code: 'unreachable' })
  })

  test('a local network gets no folder unless its database takes the URL', async () => {
    const dir = path.join(folder, 'net')
    for (const postgres of ['host=127.0.0.1', server.url.replace(server.password, 'mistyped')]) {
      await expect(upNetwork(dir, { validators: 1, postgres }, () => {})).rejects.toMatchObject({ code: 'bad_config' })
      expect(fs.existsSync(dir)).toBe(false)
    }
  })
})
