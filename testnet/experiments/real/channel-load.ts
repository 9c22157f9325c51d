// The channels of a real run: a till and clients as processes of their own, beside the network.
import { ChannelBook } from '../../load/channels/book.ts'
import { type SeenLine, seenFileOf } from '../../load/channels/client-process.ts'
import {
  type ChannelGroup,
  type ChannelRates,
  makeClient,
  makeTill,
  ratesOf,
  tillName,
} from '../../load/channels/parties.ts'
import type { Market } from '../../load/market.ts'
import { stopActor } from '../../network/control.ts'
import { type Actor, actorNamed, clientActor, type NetworkFiles, withVendor } from '../../network/folders.ts'
import { jsonLines } from '../../network/logs.ts'
import { type Progress, type RunningNetwork, startServices } from '../../network/network.ts'
import type { StartedProcess } from '../../network/start-process.ts'
import { pause } from '../../shared/waiting.ts'
import type { Field } from './field.ts'
import type { Recorder } from './recorder.ts'

/** What settling takes beyond the longest channels, in milliseconds: a bound for failure only. */
const drainMarginMs = 30_000

/** A network with what channels need. */
export interface ChannelNetwork {
  readonly network: RunningNetwork
  readonly clients: readonly Actor[]
}

/** Adds tills, running, and clients with accounts and money, not running yet. */
export async function addChannelParties(
  network: RunningNetwork,
  groups: readonly ChannelGroup[],
  progress: Progress,
  signal: AbortSignal,
): Promise<ChannelNetwork> {
  const grown = groups.reduce((files, group) => withVendor(files, group.till), network.files)
  const tills = new Map(groups.map(({ till, load }) => [till, tillActor(actorNamed(grown, till), load)]))
  const clients = groups.flatMap(group => group.clients.map(name => clientActor(grown, name)))
  const known = (actor: Actor): Actor => tills.get(actor.name) ?? actor
  const files: NetworkFiles = {
    ...grown,
    vendors: grown.vendors.map(known),
    actors: [...grown.actors.map(known), ...clients],
  }
  const processes = new Map(network.processes)
  const onStarted = (started: StartedProcess): void => void processes.set(started.actor.name, started)
  const stop = async (): Promise<void> => {
    await Promise.all([...tills.values(), ...clients].map(actor => stopActor(actor)))
    await network.stop()
  }
  try {
    for (const { till, load } of groups) await makeTill(files, tills.get(till)!, load)
    await startServices(files, [...tills.values()], progress, signal, onStarted)
    for (const { till, load, clients: names } of groups)
      for (const [at, name] of names.entries())
        await makeClient(files, actorNamed(files, name), tills.get(till)!, ratesOf(load, at))
  } catch (error) {
    await stop()
    throw error
  }
  return { network: { ...network, files, processes, stop }, clients }
}

const tillActor = (actor: Actor, { vendor }: ChannelRates): Actor =>
  vendor === 'honest'
    ? actor
    : { ...actor, command: ['testnet', 'dishonest-vendor', '--dir', actor.folder, '--behaviour', vendor] }

export class ChannelLoad {
  readonly #load: ChannelRates
  readonly #clients: readonly Actor[]
  readonly #network: Market
  readonly #field: Field
  readonly #recorder: Recorder

  constructor(load: ChannelRates, clients: readonly Actor[], network: Market, field: Field, recorder: Recorder) {
    this.#load = load
    this.#clients = clients
    this.#network = network
    this.#field = field
    this.#recorder = recorder
  }

  /** Clients begin their first channels. */
  async start(): Promise<void> {
    await Promise.all(this.#clients.map(({ name }) => this.#field.start(name)))
  }

  /** Waits until all channels are over. True where they are. A revoked client never hears of that. */
  async drain(): Promise<boolean> {
    const { each, lasts, window } = this.#load
    const deadline = performance.now() + each * (lasts + window) + drainMarginMs
    const isOver = (client: Actor): boolean => linesOf(client).some(({ type }) => type === 'over')
    while (!this.#clients.every(isOver)) {
      if (performance.now() >= deadline)
        return this.#clients.every(client => isOver(client) || this.#field.revoked.has(client.name))
      await pause(250)
    }
    return true
  }

  /** The last unit of each channel that has arrived at its client. */
  arrived(): ReadonlyMap<string, number> {
    const last = new Map<string, number>()
    for (const client of this.#clients)
      for (const seen of linesOf(client))
        if (seen.type === 'units') last.set(seen.channel, Math.max(seen.arrived, last.get(seen.channel) ?? 0))
    return last
  }

  /** Writes down what clients, till and bank say of the channels. Throws where bank or till do not answer. */
  async read(): Promise<void> {
    const since = this.#recorder.now - Date.now()
    const book = new ChannelBook((seen, at) => this.#recorder.see(seen, at))
    for (const client of this.#clients)
      for (const { time, ...seen } of linesOf(client)) book.note(client.name, seen, time + since)
    const till = this.#field.actor(tillName)
    for (const line of jsonLines(till.logFile)) {
      const { event, channel, code, time } = line as Record<string, unknown>
      const at = typeof time === 'number' ? time + since : undefined
      if (event === 'claim_failed') book.refused(till.name, String(channel), String(code), at)
    }
    await book.close(this.#network, till, this.#clients, this.#field.revoked.has(tillName))
  }
}

const linesOf = ({ folder }: Actor): SeenLine[] => jsonLines(seenFileOf(folder))
