// Ordinary code that is unaware of the simulation, for testing the simulated build.
import { randomBytes, randomInt } from 'node:crypto'
import { createServer } from 'node:http'
import { connect, Server } from 'node:net'
import { setTimeout as pause } from 'node:timers/promises'
import { systemRandom } from '../../node/platform/runtime/backoff.ts'
import { wholeRange } from '../../node/platform/storage/database.ts'
import { blockKey } from '../../node/platform/storage/keys.ts'
import { openLevelDatabase } from '../../node/platform/storage/level-database.ts'
import { currentScheduler } from './scheduler.ts'
import { storeIn } from './stores.ts'

export { noiseCrypto } from '../../node/platform/p2p/noise-crypto.ts'
export { openLevelDatabase } from '../../node/platform/storage/level-database.ts'
export { Scheduler } from './scheduler.ts'

/** Uses every kind of timer and random source, and returns the results. */
export async function wander(): Promise<unknown[]> {
  const elapsed = performance.now()
  await pause(3_600_000)
  await new Promise(resolve => setTimeout(resolve, 1_000))
  await new Promise<void>(resolve => {
    const timer = setInterval(() => {
      clearInterval(timer)
      resolve()
    }, 10)
  })
  const stopped = new AbortController()
  setTimeout(() => stopped.abort(), 5)
  const reason = await pause(1_000, undefined, { signal: stopped.signal }).catch(({ name }: Error) => name)
  const deadline = AbortSignal.timeout(5_000)
  await new Promise(resolve => deadline.addEventListener('abort', resolve))
  const { random } = Math
  const chance = [randomInt(1_000_000), randomBytes(4).toString('hex'), systemRandom(), random()]
  const bytes = [crypto, globalThis.crypto].map(({ getRandomValues }) =>
    Buffer.from(getRandomValues(new Uint8Array(4))).toString('hex'),
  )
  return [new Date().toISOString(), performance.now() - elapsed, reason, new Date(0) instanceof Date, chance, bytes]
}

/** Writes one megabyte at a time to a server that keeps reading. */
export function sendMegabytes(count: number, onBytes: (bytes: Buffer) => void): void {
  const at = { port: 8080 }
  new Server({}, socket => socket.on('data', onBytes)).listen(at, () => {
    const socket = connect(at)
    for (let sent = 0; sent < count; sent++) socket.write(Buffer.alloc(1_000_000))
  })
}

/** Aborts a connection while it is still connecting, without an error listener, as libp2p does when it stops. */
export function giveUpDialling(onClose: () => void): void {
  const dialling = new AbortController()
  connect({ port: 8080, signal: dialling.signal }).on('close', onClose)
  dialling.abort()
}

/** Leaves connections to a server idle, and reports them by number as they close. Then the server closes, or dies. */
export function endIdleServer(count: number, how: 'close' | 'die', onClose: (connection: number) => void): void {
  const at = { port: 8080 }
  const scheduler = currentScheduler()!
  const incarnation = scheduler.party('server').start()
  scheduler.after(0, incarnation, () => {
    const server = createServer({}, (_, response) => response.end()).listen(at)
    setTimeout(() => (how === 'close' ? server.close() : incarnation.end()), 500)
  })
  for (let connection = 0; connection < count; connection++)
    setTimeout(() => {
      const socket = connect(at).on('error', () => {})
      socket.on('close', () => onClose(connection)).resume()
      socket.write('GET / HTTP/1.1\r\nHost: a\r\n\r\n')
    }, 10 + connection)
}

/** Kills a server, and writes to it after its FIN has arrived. Reports the client socket's events. */
export function writeToTheDead(onEvent: (name: string) => void): void {
  const at = { port: 8080, allowHalfOpen: true }
  const scheduler = currentScheduler()!
  const incarnation = scheduler.party('server').start()
  scheduler.after(0, incarnation, () => new Server({}, () => setTimeout(() => incarnation.end(), 100)).listen(at))
  setTimeout(() => {
    const socket = connect(at).resume()
    for (const name of ['end', 'error']) socket.on(name, () => onEvent(name))
    socket.on('end', () => socket.write('anybody there?'))
  }, 10)
}

/** Scans a new store during a write, closes it during one that fails, and opens it again. Tells what it saw. */
export async function strainStore(folder: string) {
  const open = () => openLevelDatabase(folder, { genesisHash: new Uint8Array(32) })
  const store = await open()
  const put = (key: number) => store.write([{ type: 'put', key: Uint8Array.of(key), value: Uint8Array.of(0) }])
  await put(1)
  const written = put(2)
  let isOvertaken = false
  for await (const _row of store.iterate(wholeRange)) isOvertaken = store.has(Uint8Array.of(2))
  await written
  storeIn(folder)!.fault = 'store_write_failed'
  const ends = await Promise.all([put(3), store.close(), put(4)].map(step => step.catch(({ code }) => code)))
  storeIn(folder)!.fault = undefined
  return { isOvertaken, ends, isKept: (await open()).has(Uint8Array.of(3)) }
}

/** Starts three writes at once. Returns how many rows are visible at first, and then as each write resolves. */
export async function writeThree(folder: string): Promise<number[]> {
  const store = await openLevelDatabase(folder, { genesisHash: new Uint8Array(32) })
  const keys = [1, 2, 3].map(blockKey)
  const count = (): number => keys.filter(key => store.has(key)).length
  const written = keys.map(key => store.write([{ type: 'put', key, value: key }]).then(count))
  return Promise.all([count(), ...written]).finally(() => store.close())
}
