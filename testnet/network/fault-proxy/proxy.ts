// A TCP proxy between the validators of a network. Each ordered pair (from, to) has a loopback port that forwards to
// `to`'s own address. The rules for from → to apply to bytes in that direction, whichever validator dialled.
//
// The fault proxy partitions a running network on any system, without root or containers, and the nodes stay as they are.
// Banks and auditors connect directly. There is no fault proxy with `--no-relay`, above 31 validators, or in the demo,
// replays, crash runs and benchmarks. It makes a verdict take about a tenth longer, and a restart clears its rules.
//
// Limit: The relay of a local network cannot lose or reorder data, because TCP does not: the bytes of a cut link wait
// until it heals. It buffers at most 4 MiB in each direction, or what a throttled line carries in 250 ms.
import * as net from 'node:net'
import { MupibError } from '../../../proto/errors.ts'
import { Flow, type Lane, resetSocket, type Treatment, type Uplink } from './flow.ts'
import { bytesPerSecondOf, type Geography, travelMs } from './geography.ts'
import type { Direction, LinkRule, LinkRules, LinkState } from './rules.ts'

/** The port on which `from` dials `to` is ports[from][to]. */
export type LinkPorts = Readonly<Record<string, Readonly<Record<string, number>>>>

export interface FaultProxyOptions {
  readonly validators: readonly string[]
  /** Ports to listen on; the system chooses those that are not named. */
  readonly ports: LinkPorts
  /** Returns the address on which a validator currently listens, or undefined if it is not known yet. */
  addressOf(validator: string): { readonly host: string; readonly port: number } | undefined
  /** Asked whenever validators join, because a new one gets its region then. */
  geography?(): Geography | undefined
  /** Uniform in [0, 1). */
  readonly random: () => number
}

interface Connection {
  readonly dialler: net.Socket
  readonly dialled: net.Socket
  readonly flows: readonly Flow[]
}

/** Directions that are cut and mended at the same moments. */
interface Flapping {
  readonly lanes: Set<LinkLane>
  isDown: boolean
  timer: NodeJS.Timeout | undefined
}

interface LinkLane extends Lane, Direction {
  /** The delay between the regions of the two validators, to which the rules add. */
  readonly travelMs: number
  rules: LinkRules
  flapping: Flapping | undefined
  readonly server: net.Server
  port: number
  /** The connections that `from` dialled. */
  readonly connections: Set<Connection>
}

const isSame = (some: LinkRules, others: LinkRules): boolean => {
  const text = ({ delayMs, jitterMs, bytesPerSecond, lossRate, cut, stalled, flap }: LinkRules): string =>
    JSON.stringify([
      delayMs ?? 0,
      jitterMs ?? 0,
      bytesPerSecond,
      lossRate ?? 0,
      cut ?? false,
      stalled ?? false,
      flap?.downMs,
      flap?.upMs,
    ])
  return text(some) === text(others)
}

const isCut = ({ rules, flapping }: LinkLane): boolean => rules.cut === true || flapping?.isDown === true

const treatmentOf = (lane: LinkLane): Treatment => ({
  delayMs: lane.travelMs + (lane.rules.delayMs ?? 0),
  jitterMs: lane.rules.jitterMs ?? 0,
  bytesPerSecond: lane.rules.bytesPerSecond,
  lossRate: lane.rules.lossRate ?? 0,
  waits: lane.rules.stalled === true || isCut(lane),
})

const sameTreatment: Treatment = {
  delayMs: 0,
  jitterMs: 0,
  bytesPerSecond: undefined,
  lossRate: 0,
  waits: false,
}

export class FaultProxy {
  readonly #options: FaultProxyOptions
  readonly #lanes = new Map<string, Map<string, LinkLane>>()
  readonly #uplinks = new Map<string, Uplink>()

  private constructor(options: FaultProxyOptions) {
    this.#options = options
  }

  /** Listens on all ports. Throws `port_taken` if one of those wanted is taken. */
  static async start(options: FaultProxyOptions): Promise<FaultProxy> {
    const proxy = new FaultProxy(options)
    try {
      await proxy.join(options.validators, options.ports)
      return proxy
    } catch (error) {
      await proxy.close()
      throw error
    }
  }

  /** Links exactly these validators. Links that exist keep their ports, rules and connections. */
  async join(validators: readonly string[], ports: LinkPorts = {}): Promise<void> {
    const unwanted = this.#all().filter(({ from, to }) => !validators.includes(from) || !validators.includes(to))
    await this.#close(unwanted)
    for (const { from, to } of unwanted) this.#lanes.get(from)!.delete(to)
    for (const [from, lanes] of this.#lanes) if (lanes.size === 0) this.#lanes.delete(from)
    const geography = this.#options.geography?.()
    if (geography?.bandwidth !== undefined)
      for (const name of validators.filter(one => !this.#uplinks.has(one)))
        this.#uplinks.set(name, { bytesPerSecond: bytesPerSecondOf(geography.bandwidth), takenUntil: 0 })
    const isNew = (from: string, to: string): boolean => to !== from && !this.#lanes.get(from)?.has(to)
    await Promise.all(
      validators.flatMap(from =>
        validators
          .filter(to => isNew(from, to))
          .map(to => this.#open(from, to, ports[from]?.[to] ?? 0, travelMs(geography, from, to))),
      ),
    )
  }

  /** The ports that it listens on. */
  ports(): LinkPorts {
    return Object.fromEntries(
      [...this.#lanes].map(([from, lanes]) => [
        from,
        Object.fromEntries([...lanes].map(([to, { port }]) => [to, port])),
      ]),
    )
  }

  links(): LinkState[] {
    return this.#all().map(lane => {
      const { from, to, rules, port, bytes } = lane
      return { from, to, rules, port, bytes, connections: lane.connections.size + this.#reverse(lane).connections.size }
    })
  }

  /** Puts rules on directions in place of those that they had. Throws `usage` if one is unknown; then nothing has changed. */
  set(changes: readonly LinkRule[]): void {
    const changed = new Map(changes.map(({ from, to, rules }) => [this.#lane(from, to), rules]))
    const flapping = new Map<string, Flapping>()
    const touched = [...changed].filter(([lane, rules]) => !isSame(lane.rules, rules))
    for (const [lane, rules] of touched) {
      lane.rules = rules
      this.#endFlapping(lane)
      if (!rules.flap) continue
      const key = `${rules.flap.downMs} ${rules.flap.upMs}`
      const together = flapping.getOrInsertComputed(key, () => ({ lanes: new Set(), isDown: false, timer: undefined }))
      together.lanes.add(lane)
      lane.flapping = together
    }
    for (const together of flapping.values()) together.isDown = true
    for (const together of flapping.values()) this.#flapLater(together)
    this.#apply(touched.map(([lane]) => lane))
  }

  /** Resets the connections between these pairs, whoever dialled; gives how many there were. */
  reset(pairs: readonly Direction[] | undefined): number {
    const lanes = pairs?.flatMap(({ from, to }) => [this.#lane(from, to), this.#lane(to, from)]) ?? this.#all()
    let count = 0
    for (const lane of new Set(lanes)) count += this.#resetAll(lane)
    return count
  }

  close(): Promise<void> {
    return this.#close(this.#all())
  }

  async #close(lanes: readonly LinkLane[]): Promise<void> {
    await Promise.all(
      lanes.map(lane => {
        this.#endFlapping(lane)
        this.#resetAll(lane)
        return new Promise<void>(resolve => lane.server.close(() => resolve()))
      }),
    )
  }

  #all(): LinkLane[] {
    return [...this.#lanes.values()].flatMap(lanes => [...lanes.values()])
  }

  #lane(from: string, to: string): LinkLane {
    const lane = this.#lanes.get(from)?.get(to)
    if (!lane)
      throw new MupibError('usage', `there is no link from ${from} to ${to}`, {
        hint: `links join ${[...this.#lanes.keys()].join(', ')}`,
      })
    return lane
  }

  #reverse({ from, to }: Direction): LinkLane {
    return this.#lane(to, from)
  }

  async #open(from: string, to: string, port: number, delayMs: number): Promise<void> {
    const server = net.createServer({ allowHalfOpen: true, noDelay: true })
    const lane: LinkLane = {
      from,
      to,
      server,
      port,
      rules: {},
      travelMs: delayMs,
      treatment: { ...sameTreatment, delayMs },
      uplink: this.#uplinks.get(from),
      flapping: undefined,
      takenUntil: 0,
      random: this.#options.random,
      bytes: 0,
      connections: new Set(),
    }
    const lanes = this.#lanes.get(from) ?? new Map<string, LinkLane>()
    this.#lanes.set(from, lanes.set(to, lane))
    server.on('connection', socket => this.#connect(lane, socket))
    await new Promise<void>((resolve, reject) => {
      // Errors after `listen` has succeeded are failed accepts. They are ignored, because the dialler sees them.
      server.on('error', error =>
        reject(
          (error as NodeJS.ErrnoException).code === 'EADDRINUSE'
            ? new MupibError('port_taken', `port ${port}, meant for ${from} to reach ${to}, is taken`, {
                port,
                cause: error,
              })
            : error,
        ),
      )
      server.listen({ host: '127.0.0.1', port, exclusive: true }, resolve)
    })
    lane.port = (server.address() as net.AddressInfo).port
  }

  #connect(lane: LinkLane, dialler: net.Socket): void {
    // Ignore errors: the `close` event that follows handles them.
    dialler.on('error', () => {})
    const reverse = this.#reverse(lane)
    const address = isCut(lane) && isCut(reverse) ? undefined : this.#options.addressOf(lane.to)
    if (!address) {
      resetSocket(dialler)
      return
    }
    const dialled = net.connect({ ...address, allowHalfOpen: true, noDelay: true })
    dialled.on('error', () => {})
    const flows = [new Flow(dialler, dialled, lane), new Flow(dialled, dialler, reverse)]
    const connection: Connection = { dialler, dialled, flows }
    lane.connections.add(connection)
    const forget = (): void => {
      if (dialler.destroyed && dialled.destroyed) lane.connections.delete(connection)
    }
    dialler.on('close', forget)
    dialled.on('close', forget)
  }

  #apply(lanes: readonly LinkLane[]): void {
    for (const lane of lanes) {
      lane.treatment = treatmentOf(lane)
      lane.takenUntil = 0
    }
    for (const lane of lanes) {
      const reverse = this.#reverse(lane)
      if (isCut(lane) && isCut(reverse)) {
        this.#resetAll(lane)
        this.#resetAll(reverse)
      }
      for (const { flows } of lane.connections) flows[0]!.retreat()
      for (const { flows } of reverse.connections) flows[1]!.retreat()
    }
  }

  #resetAll({ connections }: LinkLane): number {
    const count = connections.size
    for (const { dialler, dialled } of connections) {
      resetSocket(dialler)
      resetSocket(dialled)
    }
    return count
  }

  #flapLater(together: Flapping): void {
    const [first] = together.lanes
    const flap = first?.rules.flap
    if (!flap) return
    together.timer = setTimeout(
      () => {
        together.isDown = !together.isDown
        this.#apply([...together.lanes])
        this.#flapLater(together)
      },
      together.isDown ? flap.downMs : flap.upMs,
    )
  }

  #endFlapping(lane: LinkLane): void {
    const together = lane.flapping
    lane.flapping = undefined
    together?.lanes.delete(lane)
    if (together?.lanes.size === 0) clearTimeout(together.timer)
  }
}
