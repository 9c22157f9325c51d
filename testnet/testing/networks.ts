// Helpers for tests with real processes: a network under load, waiting for nodes' events and status, and comparing
// their blocks.

import { nodeEvents } from '../../cli/terminal/node-events.ts'
import type { VerifiedAnswer } from '../../node/party/ledger-client/types.ts'
import { readRunFile } from '../../node/platform/runtime/run-file.ts'
import type { ListedBlock, NodeEvent } from '../../node/validator/monitoring/http.ts'
import { assert, MupibError } from '../../proto/errors.ts'
import { type BenchNetwork, openBenchNetwork } from '../bench/load/bench-network.ts'
import { BlockLoad } from '../bench/load/block-load.ts'
import { restartActor } from '../network/control.ts'
import { type Actor, actorNamed } from '../network/folders.ts'
import type { UpOptions } from '../network/network.ts'
import { runProgram } from '../shared/run-program.ts'

/** A time limit that only a failing test reaches, even on a machine shared with other tests. */
export const failureLimitMs = 60_000

/** Rejects with `timeout` if the promise takes longer than `limitMs`. */
export async function within<T>(what: string, promise: Promise<T>, limitMs: number = failureLimitMs): Promise<T> {
  let timer: NodeJS.Timeout | undefined
  const limit = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new MupibError('timeout', `not within ${limitMs / 1000} s: ${what}`)), limitMs)
  })
  try {
    return await Promise.race([promise, limit])
  } finally {
    clearTimeout(timer)
  }
}

/** A network of validators for tests. Close it in afterAll; if the test process ends first, its processes end with it. */
export class TestNetwork {
  readonly bench: BenchNetwork
  #blocks: Iterator<Uint8Array> = [].values()
  #load: Load | undefined

  private constructor(bench: BenchNetwork) {
    this.bench = bench
  }

  static async open(validators: number, options: Pick<UpOptions, 'relay' | 'byzantine'> = {}): Promise<TestNetwork> {
    return new TestNetwork(await openBenchNetwork(validators, () => {}, new AbortController().signal, options))
  }

  /** Opens a network of four validators, and prepares enough blocks for all loads of one test file. */
  static async openForLoads(
    options: Pick<UpOptions, 'relay' | 'byzantine'> = {},
    blocksPerUser = 720,
  ): Promise<TestNetwork> {
    const network = await TestNetwork.open(4, options)
    try {
      network.#blocks = (await network.blocksToSubmit(8, blocksPerUser, 5)).values()
      return network
    } catch (error) {
      await network.close()
      throw error
    }
  }

  async close(): Promise<void> {
    await this.bench.close()
  }

  get validators(): readonly Actor[] {
    return this.bench.network.files.validators
  }

  actor(name: string): Actor {
    return actorNamed(this.bench.network.files, name)
  }

  http(name: string): string {
    const run = readRunFile(this.actor(name).runFile)
    assert(run, `${name} runs`)
    return run.http
  }

  async get<T>(name: string, path: string): Promise<T> {
    const response = await fetch(new URL(path, this.http(name)))
    const body = await response.text()
    assert(response.ok, `${name} answers ${path}, not with ${response.status}: ${body}`)
    return JSON.parse(body) as T
  }

  /** Returns a node's first event for which the condition holds. The stream of events begins with the node's status. */
  async event(name: string, what: string, condition: (event: NodeEvent) => boolean): Promise<NodeEvent> {
    const stop = new AbortController()
    const seek = async (): Promise<NodeEvent> => {
      for await (const event of nodeEvents(this.http(name), stop.signal)) if (condition(event)) return event
      throw new MupibError('unreachable', `${name} ended before this was seen: ${what}`)
    }
    try {
      return await within(`${name}: ${what}`, seek())
    } finally {
      stop.abort()
    }
  }

  /** Asks for the status at every event of a node until the condition holds of it. */
  async status(
    name: string,
    what: string,
    condition: (status: Record<string, unknown>) => boolean,
  ): Promise<Record<string, unknown>> {
    let found: Record<string, unknown> | undefined
    const stop = new AbortController()
    const seek = async (): Promise<void> => {
      for await (const event of nodeEvents(this.http(name), stop.signal)) {
        const status = event.type === 'status' ? event : await this.get<Record<string, unknown>>(name, '/status')
        if (!condition(status)) continue
        found = status
        return
      }
    }
    try {
      await within(`${name}: ${what}`, seek())
    } finally {
      stop.abort()
    }
    if (!found) throw new MupibError('unreachable', `${name} ended before this was seen: ${what}`)
    return found
  }

  /** Resolves when the node's final height is at least this. */
  async height(name: string, height: number): Promise<void> {
    await this.status(name, `height ${height}`, status => Number(status.height) >= height)
  }

  async blocks(name: string, from: number): Promise<ListedBlock[]> {
    const blocks: ListedBlock[] = []
    for (;;) {
      const page = await this.get<ListedBlock[]>(name, `/blocks?from=${from + blocks.length}&limit=100`)
      blocks.push(...page)
      if (page.length === 0) return blocks
    }
  }

  /** Waits until all named nodes have the highest of their heights, and returns their common blocks. Throws if two differ. */
  async agreedBlocks(names: readonly string[], from = 1): Promise<ListedBlock[]> {
    const statuses = await Promise.all(names.map(name => this.get<{ height: number }>(name, '/status')))
    const height = Math.max(...statuses.map(status => status.height))
    await Promise.all(names.map(name => this.height(name, height)))
    const lists = await Promise.all(names.map(name => this.blocks(name, from)))
    const upTo = (list: readonly ListedBlock[]): string =>
      JSON.stringify(
        list
          .filter(block => block.height <= height)
          .map(({ height: at, digest, stateRoot }) => [at, digest, stateRoot]),
      )
    const first = upTo(lists[0]!)
    for (const [index, list] of lists.entries())
      assert(upTo(list) === first, `${names[index]} holds the same blocks as ${names[0]}`)
    return lists[0]!.filter(block => block.height <= height)
  }

  /** Makes users with tokens and signs their blocks: the users' first blocks, then their second ones, and so on. */
  async blocksToSubmit(users: number, blocksPerUser: number, tokensPerBlock: number): Promise<Uint8Array[]> {
    return this.bench.prepare(users, blocksPerUser, tokensPerBlock, () => {})
  }

  /** Submits what earlier loads left of the prepared blocks. */
  startLoad(inFlight: number): Load {
    this.#load = new Load(this.bench, this.#blocks, inFlight)
    return this.#load
  }

  /** Stops the load and ignores its errors, so that a failed test leaves no load running for the next. */
  async endLoad(): Promise<void> {
    await this.#load?.stop().catch(() => {})
  }

  /** Starts a validator that was stopped or killed; resolves when it is up. */
  async restart(name: string): Promise<void> {
    await restartActor(this.actor(name))
  }

  /** Throws unless every acknowledged verdict is what each of these nodes answers now. */
  async expectKept(acknowledged: readonly VerifiedAnswer[], on: readonly string[]): Promise<void> {
    for (const name of on)
      for (const { digest, height, verdict } of acknowledged) {
        const kept = await this.get<{ height: number; transactionsRoot: string }>(name, `/records/${digest}`)
        const same = kept.height === height && kept.transactionsRoot === verdict.transactionsRoot
        assert(same, `${name} holds record ${digest} as acknowledged, at height ${height}: ${JSON.stringify(kept)}`)
      }
  }

  /** Runs `mupib …`, and returns its exit code and output. */
  mupib(...args: string[]): Promise<{ exitCode: number | null; output: string; errors: string }> {
    return within(`mupib ${args.join(' ')}`, runProgram(args))
  }
}

/** How often a load submits while no test waits for its verdicts, in milliseconds. */
const beatMs = 250

/**
 * Keeps submitting prepared blocks, `inFlight` at a time, and records every acknowledged answer. It runs at full speed
 * while a test waits for verdicts. Otherwise all lanes submit together every `beatMs`, which is cheap because
 * validators work mostly per round, not per record.
 */
export class Load {
  readonly acknowledged: VerifiedAnswer[] = []
  readonly #load: BlockLoad
  readonly #inFlight: number
  /** The load runs at full speed until this many blocks are acknowledged. */
  #hurryUntil = 0
  #waiting: { count: number; resolve: () => void }[] = []

  constructor({ batches }: BenchNetwork, blocks: Iterator<Uint8Array>, inFlight: number) {
    const onDecided = (answer: VerifiedAnswer): void => {
      this.acknowledged.push(answer)
      this.#waiting = this.#waiting.filter(({ count, resolve }) => {
        if (this.acknowledged.length < count) return true
        resolve()
        return false
      })
    }
    const restMs = (): number => (this.acknowledged.length < this.#hurryUntil ? 0 : beatMs - (Date.now() % beatMs))
    this.#inFlight = inFlight
    this.#load = new BlockLoad(batches, blocks, { inFlight, restMs, onDecided })
  }

  /** Resolves when `count` more blocks have been acknowledged. */
  async more(count: number, what: string): Promise<void> {
    const target = this.acknowledged.length + count
    // Stay at full speed a little longer, so that a kill right after this call hits blocks in flight.
    this.#hurryUntil = target + 2 * this.#inFlight
    const reached = new Promise<void>(resolve => this.#waiting.push({ count: target, resolve }))
    const ended = this.#load.ended.then(() => assert(this.acknowledged.length >= target, 'enough blocks were prepared'))
    await within(what, Promise.race([reached, ended]))
  }

  /** Lets what is in flight end; all of it must be acknowledged. */
  async stop(): Promise<void> {
    await within('the blocks in flight are decided', this.#load.stop())
  }
}
