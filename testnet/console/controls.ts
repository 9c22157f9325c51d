// The console's controls. Each breaks or heals the network like the command of the same name. The page's steps are
// the faults in the network's journal, whoever has begun or ended them.
import type { FastifyInstance } from 'fastify'
import * as z from 'zod'
import type { Now } from '../../cli/console/api.ts'
import { Mutex } from '../../node/platform/runtime/mutex.ts'
import { shutDown } from '../../node/platform/runtime/shut-down.ts'
import { MupibError } from '../../proto/errors.ts'
import { byHand } from '../network/by-hand/faults.ts'
import { faultsOf, noteEnd, readJournal, type Span, spansIn } from '../network/by-hand/journal.ts'
import { FaultProxyClient } from '../network/fault-proxy/client.ts'
import { type Geography, roundTripMs } from '../network/fault-proxy/geography.ts'
import { directionsOf, partitionRules, ruleAll } from '../network/fault-proxy/rules.ts'
import { type Actor, actorNamed, type NetworkFiles, openNetwork } from '../network/folders.ts'
import { listProcesses, processesOf } from '../network/process-table.ts'
import { experimentOf } from './steps.ts'

const hourMs = 3_600_000
/** The page shows only the newest steps. A saved file has all. */
const stepsShown = 500
const nodes = z.array(z.string()).min(1)

/** What the page may ask for. */
const control = z.discriminatedUnion('action', [
  z.strictObject({ action: z.enum(['kill', 'pause', 'resume', 'restart']), nodes }),
  /** Cuts these off from all others. */
  z.strictObject({ action: z.literal('partition'), nodes }),
  z.strictObject({ action: z.literal('heal') }),
  /** Forgets the steps that have ended. */
  z.strictObject({ action: z.literal('clear') }),
  /** On all links, or on those of some validators. */
  z.strictObject({ action: z.literal('delay'), nodes: z.array(z.string()), ms: z.number().int().min(1).max(hourMs) }),
  z.strictObject({ action: z.literal('clock'), nodes, ms: z.number().int().min(-hourMs).max(hourMs) }),
])

export type Control = z.infer<typeof control>

function shownGeography(geography: Geography): Pick<Now, 'regions' | 'bandwidth'> {
  const regions = Object.entries(geography.regions).map(([name, validators]) => ({
    name,
    validators,
    roundTripsMs: Object.keys(geography.regions).map(other => roundTripMs(geography, name, other)!),
  }))
  return { ...(regions.length > 0 && { regions }), bandwidth: geography.bandwidth }
}

export class Controls {
  readonly #dir: string
  readonly #hasGeography: boolean
  /** Serializes controls, because two browser tabs may send them at once. */
  readonly #turn = new Mutex()
  /** When the console was opened or its steps were cleared. Faults that had ended by then are no steps. */
  #sinceMs = Date.now()
  /** Who validated when the page last asked. */
  #validators: readonly string[]

  constructor(network: NetworkFiles) {
    this.#dir = network.dir
    this.#validators = network.names.validators
    this.#hasGeography = network.names.geography !== undefined
  }

  /** Read anew each time, because validators come and go. */
  get #network(): NetworkFiles {
    return openNetwork(this.#dir)
  }

  addRoutes(api: FastifyInstance): void {
    api.post('/controls', async ({ body }) => {
      const parsed = control.safeParse(body)
      if (!parsed.success) throw new MupibError('bad_input', z.prettifyError(parsed.error))
      await this.#turn.run(() => this.#perform(parsed.data))
      return {}
    })
    api.get('/steps', () => experimentOf(this.#steps(), this.#network.names, this.#validators))
  }

  /**
   * Adds to the page's state what validators cannot report themselves: which of them are paused, where they are, and
   * which faults the user has injected.
   */
  amend(now: Now): Now {
    this.#validators = now.validators.map(({ name }) => name)
    const isUnclear = now.validators.some(({ state }) => state === 'silent')
    const processes = isUnclear ? listProcesses() : []
    const isPaused = (name: string): boolean =>
      processesOf(actorNamed(this.#network, name), processes).some(({ paused }) => paused)
    const validators = now.validators.map(shown =>
      shown.state === 'silent' && isPaused(shown.name) ? { ...shown, state: 'paused' } : shown,
    )
    const geography = this.#hasGeography && this.#network.names.geography
    const faults = this.#steps()
      .slice(-stepsShown)
      .map(({ text, sinceMs, untilMs }) => ({
        text,
        from: sinceMs,
        ...(untilMs && { to: untilMs }),
      }))
    return { ...now, validators, faults, ...(geography && shownGeography(geography)) }
  }

  #steps(): Span[] {
    const spans = spansIn(readJournal(this.#dir))
    // A user may also start or resume a process without `testnet`, which nobody else would note.
    for (const { action, nodes, untilMs } of spans) {
      if (untilMs !== undefined || (action !== 'kill' && action !== 'pause')) continue
      const actor = this.#network.actors.find(({ name }) => name === nodes[0])
      if (!actor || processesOf(actor).every(({ paused }) => paused)) continue
      // A command may have noted the next fault while the processes were listed.
      if (faultsOf(this.#dir, `process ${actor.name}`)[0]?.action === action)
        noteEnd(this.#dir, `process ${actor.name}`)
    }
    return spans.filter(({ untilMs = Infinity }) => untilMs > this.#sinceMs)
  }

  async #perform(asked: Control): Promise<unknown> {
    const network = this.#network
    const all = network.names.validators
    switch (asked.action) {
      case 'clear':
        this.#sinceMs = Date.now()
        return
      case 'heal':
        return FaultProxyClient.byHand(network).heal()
      case 'partition': {
        const rest = all.filter(name => !asked.nodes.includes(name))
        const groups = rest.length > 0 ? [asked.nodes, rest] : asked.nodes.map(name => [name])
        return FaultProxyClient.byHand(network).change({ begins: partitionRules(all, groups) })
      }
      case 'delay': {
        const some = asked.nodes.length > 0 ? asked.nodes : all
        const directions = directionsOf(all).filter(({ from, to }) => some.includes(from) || some.includes(to))
        return FaultProxyClient.byHand(network).change({ begins: ruleAll(directions, { delayMs: asked.ms }) })
      }
      default: {
        const act = async (actor: Actor): Promise<unknown> =>
          asked.action === 'clock' ? byHand.clock(actor, asked.ms) : byHand[asked.action](actor)
        // Act on every node, even if the action fails for one that is already dead.
        return shutDown(...asked.nodes.map(name => () => act(actorNamed(network, name))))
      }
    }
  }
}
