// Runs CometBFT's example application under the same load, as a baseline for this ledger. The application checks
// nothing and keeps its state in memory, so it shows the bare cost of consensus, networking and storing blocks.
//
// Our client sends each record to all validators and checks each proof. CometBFT's client sends a transaction to one node,
// and asks one node for the next block every 2 ms. Each load runs twice: with a transaction for each token block, and with
// transactions about as large as our batches. The run that decides more tokens counts.
import { execFile, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import * as fs from 'node:fs'
import * as http from 'node:http'
import * as path from 'node:path'
import { promisify } from 'node:util'
import { MupibError } from '../../proto/errors.ts'
import { inScratch } from '../network/scratch.ts'
import { holdsWithin, pause } from '../shared/waiting.ts'
import { type Measured, measure } from './load/bench-network.ts'
import { tokensPerBlock } from './load/block-load.ts'
import type { Contender, Throughput, ThroughputOptions } from './throughput.ts'

/** The size of a benchmark's token block in mupib. CometBFT gets transactions of the same size. */
export const transactionBytes = 9_371

/** The token blocks that one large transaction stands for. It divides every number of blocks in flight but 1. */
const batchedBlocks = 16

/**
 * Settings that favour CometBFT: no pauses, no recheck, no index, no stored results, quick gossip. Each key is replaced
 * in every section of config.toml.
 */
const settings: Readonly<Record<string, string>> = {
  proxy_app: '"kvstore"',
  timeout_commit: '"0s"',
  skip_timeout_commit: 'true',
  flush_throttle_timeout: '"2ms"',
  peer_gossip_sleep_duration: '"2ms"',
  send_rate: '500000000',
  recv_rate: '500000000',
  max_packet_msg_payload_size: '65536',
  recheck: 'false',
  size: '50000',
  cache_size: '100000',
  indexer: '"null"',
  discard_abci_responses: 'true',
  log_level: '"error"',
}

const hostOf = (node: number): string => `127.0.0.${node + 1}`
const rpcPort = 26_657

function configure(file: string, host: string): void {
  let text = fs.readFileSync(file, 'utf8')
  for (const [key, value] of Object.entries(settings))
    text = text.replace(new RegExp(`^${key} = .*`, 'gm'), `${key} = ${value}`)
  text = text
    .replace(`tcp://127.0.0.1:${rpcPort}`, `tcp://${host}:${rpcPort}`)
    .replace('tcp://0.0.0.0:26656', `tcp://${host}:26656`)
    .replace(/^pprof_laddr = .*/m, 'pprof_laddr = ""')
  fs.writeFileSync(file, text)
}

interface Status {
  readonly sync_info: { readonly latest_block_height: string }
}

interface Pool {
  readonly total: string
}

interface Blockchain {
  readonly block_metas: readonly { readonly num_txs: string }[]
}

interface PeerBlock {
  readonly block: { readonly data: { readonly txs: readonly string[] | null } } | null
}

/** Calls the JSON-RPC of nodes over connections that stay open. */
class Rpc {
  readonly #agent = new http.Agent({ keepAlive: true, maxSockets: 64 })

  /** Returns the result; undefined if the node refuses or does not answer. */
  call<T>(host: string, method: string, params: object): Promise<T | undefined> {
    const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method, params })
    const headers = { 'content-type': 'application/json', 'content-length': Buffer.byteLength(body) }
    return new Promise(resolve => {
      const request = http.request({ host, port: rpcPort, method: 'POST', agent: this.#agent, headers }, response => {
        response
          .toArray()
          .then(parts => resolve((JSON.parse(Buffer.concat(parts).toString()) as { result?: T }).result))
          .catch(() => resolve(undefined))
      })
      request.on('error', () => resolve(undefined))
      request.end(body)
    })
  }

  /** Returns the first node's height; undefined if it does not answer. */
  async height(): Promise<number | undefined> {
    const status = await this.call<Status>(hostOf(0), 'status', {})
    return status && Number(status.sync_info.latest_block_height)
  }

  close(): void {
    this.#agent.destroy()
  }
}

/** Bytes of a transaction's key with its `=`. As a multiple of three, they can be joined to a value in base64. */
const keyBytes = 30

/**
 * Returns values for transactions, in base64. Like our token blocks, they are made before the clock starts. They are random,
 * because CometBFT's store would compress a pattern, which it could not do with signatures.
 */
const prepareValues = (blocks: number): string[] =>
  Array.from({ length: 4_096 / blocks }, () => {
    const text = randomBytes(blocks * transactionBytes).toString('base64url')
    return Buffer.from(text.slice(0, blocks * transactionBytes - keyBytes)).toString('base64')
  })

/** Keeps transactions in flight for one measurement, and notes how long each took to be in a block. */
class PeerLoad {
  readonly #rpc: Rpc
  readonly #nodes: number
  readonly #values: readonly string[]
  readonly #sent = new Map<string, number>()
  /** When each block was seen, by its height. */
  readonly #seenAt = new Map<string, number>()
  #firstHeight = 0
  #count = 0
  #isOver = false

  constructor(rpc: Rpc, nodes: number, values: readonly string[]) {
    this.#rpc = rpc
    this.#nodes = nodes
    this.#values = values
  }

  async #submit(): Promise<void> {
    const key = `${this.#firstHeight}-${this.#count++}`.padStart(keyBytes - 1, 'k')
    const tx = btoa(`${key}=`) + this.#values[this.#count % this.#values.length]
    this.#sent.set(key, performance.now())
    const host = hostOf(this.#count % this.#nodes)
    for (;;) {
      const taken = await this.#rpc.call<{ code: number }>(host, 'broadcast_tx_async', { tx })
      if (taken?.code === 0 || this.#isOver) return
      // The node's mempool is full, or the node did not answer. Retry.
      await pause(20)
    }
  }

  /**
   * Runs until the signal aborts or `most` transactions are decided. It polls only each block's number of transactions,
   * because fetching them would slow the node down.
   */
  async run(inFlight: number, signal: AbortSignal, most = Number.POSITIVE_INFINITY): Promise<void> {
    this.#firstHeight = ((await this.#rpc.height()) ?? 0) + 1
    const submitting = Array.from({ length: inFlight }, () => this.#submit())
    for (let next = this.#firstHeight; !signal.aborted && this.#count - inFlight < most;) {
      const height = String(next)
      const found = await this.#rpc.call<Blockchain>(hostOf(0), 'blockchain', { minHeight: height, maxHeight: height })
      const count = found?.block_metas[0]?.num_txs
      if (count === undefined) {
        await pause(2)
        continue
      }
      next += 1
      this.#seenAt.set(height, performance.now())
      for (let left = Number(count); left > 0; left--) submitting.push(this.#submit())
    }
    this.#isOver = true
    await Promise.all(submitting)
  }

  /**
   * Returns the latency, in milliseconds, of each transaction in the blocks seen between two times of
   * performance.now().
   */
  async latencies(from: number, to: number): Promise<number[]> {
    const latenciesMs: number[] = []
    for (const [height, seenAt] of this.#seenAt) {
      if (seenAt < from || seenAt > to) continue
      const found = await this.#rpc.call<PeerBlock>(hostOf(0), 'block', { height })
      if (!found?.block) throw new MupibError('refused', `CometBFT does not give its block ${height}`)
      for (const tx of found.block.data.txs ?? []) {
        const key = atob(tx.slice(0, (keyBytes * 4) / 3)).slice(0, -1)
        const sentAt = this.#sent.get(key)
        // A transaction that is in two blocks counts once.
        if (this.#sent.delete(key)) latenciesMs.push(seenAt - sentAt!)
      }
    }
    if (latenciesMs.length === 0) throw new MupibError('timeout', 'CometBFT has decided nothing')
    return latenciesMs
  }
}

/** Runs a `cometbft` command. Throws `usage` if it fails, such as when the program is not on the PATH. */
export async function runCometbft(...args: string[]): Promise<void> {
  try {
    await promisify(execFile)('cometbft', args)
  } catch (error) {
    throw new MupibError('usage', 'cometbft does not run here', {
      hint: 'put it on the PATH: go install github.com/cometbft/cometbft/cmd/cometbft@v0.40.1',
      cause: error,
    })
  }
}

/** Starts CometBFT for some work. Throws `usage` if it is not on the PATH, `port_taken`, and `refused` if a node ends. */
export async function onCometbft<T>(
  validators: number,
  signal: AbortSignal,
  work: (peer: Contender) => Promise<T>,
): Promise<T> {
  return inScratch('bench', async folder => {
    const home = path.join(folder, 'cometbft')
    const made = ['--v', String(validators), '--o', home, '--starting-ip-address', hostOf(0)]
    await runCometbft('testnet', '--populate-persistent-peers', ...made)
    const rpc = new Rpc()
    if ((await rpc.height()) !== undefined)
      throw new MupibError('port_taken', `another CometBFT answers at ${hostOf(0)}:${rpcPort}`, {
        hint: 'end it; a benchmark that is killed leaves its nodes running',
      })
    const ended = new AbortController()
    const nodes = Array.from({ length: validators }, (_, node) => {
      const own = path.join(home, `node${node}`)
      configure(path.join(own, 'config', 'config.toml'), hostOf(node))
      return spawn('cometbft', ['node', '--home', own], { stdio: 'ignore' }).once('exit', () =>
        ended.abort(nodeEnded()),
      )
    })
    const processes = nodes.map(({ pid }, node) => [`node${node}`, { run: { pid: pid! } }] as const)
    try {
      return await work(contenderAt(rpc, validators, () => measure(processes), AbortSignal.any([signal, ended.signal])))
    } finally {
      rpc.close()
      await Promise.all(nodes.map(node => node.exitCode === null && node.kill() && once(node, 'exit')))
    }
  })
}

const nodeEnded = (): MupibError =>
  new MupibError('refused', 'a node of CometBFT has ended', {
    hint: `each needs ports 26656 and ${rpcPort} of its own address, from ${hostOf(0)} on`,
  })

function contenderAt(rpc: Rpc, nodes: number, startMeasuring: () => () => Measured, signal: AbortSignal): Contender {
  const [single, batched] = [prepareValues(1), prepareValues(batchedBlocks)]
  const until = (holds: () => Promise<boolean>): Promise<boolean> =>
    holdsWithin(Number.POSITIVE_INFINITY, 50, () => {
      signal.throwIfAborted()
      return holds()
    })
  /**
   * Waits until all mempools are empty. A load replaces each transaction that it sees in a block, so leftovers of an
   * earlier load would inflate it.
   */
  const idle = async (): Promise<void> => {
    for (let node = 0; node < nodes; node++)
      await until(async () => (await rpc.call<Pool>(hostOf(node), 'num_unconfirmed_txs', {}))?.total === '0')
    const height = (await rpc.height()) ?? 0
    await until(async () => ((await rpc.height()) ?? 0) >= height + 2)
  }
  const measureWith = async (
    blocks: number,
    { seconds, warmUp, blocksInFlight }: ThroughputOptions,
  ): Promise<Throughput> => {
    await idle()
    const [load, stop] = [new PeerLoad(rpc, nodes, blocks === 1 ? single : batched), new AbortController()]
    const running = load.run(blocksInFlight / blocks, stop.signal)
    try {
      await pause(warmUp * 1_000, signal)
      const [start, end] = [performance.now(), startMeasuring()]
      await pause(seconds * 1_000, signal)
      signal.throwIfAborted()
      const measured = end()
      stop.abort()
      await running
      const latenciesMs = await load.latencies(start, start + measured.seconds * 1_000)
      return { ...measured, tokens: latenciesMs.length * blocks * tokensPerBlock, latenciesMs }
    } finally {
      stop.abort()
    }
  }
  return {
    async warmUp(blocks, blocksInFlight) {
      await idle()
      const start = performance.now()
      await new PeerLoad(rpc, nodes, single).run(blocksInFlight, signal, blocks)
      signal.throwIfAborted()
      return (performance.now() - start) / 1_000
    },
    async measure(options) {
      const alone = await measureWith(1, options)
      if (options.blocksInFlight % batchedBlocks !== 0) return alone
      const together = await measureWith(batchedBlocks, options)
      return together.tokens / together.seconds > alone.tokens / alone.seconds ? together : alone
    },
  }
}
