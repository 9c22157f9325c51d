// The console's controls. Each breaks or heals the network like the command of the same name, and is recorded as a
// step.
import type { FastifyInstance } from 'fastify'
import * as z from 'zod'
import type { Now } from '../../cli/console/api.ts'
import { Mutex } from '../../node/common/runtime/mutex.ts'
import { shutDown } from '../../node/common/runtime/shut-down.ts'
import { MupibError } from '../../proto/errors.ts'
import { byHand } from '../network/by-hand/faults.ts'
import { actorNamed, type NetworkFiles, openNetwork } from '../network/folders.ts'
import { listProcesses, processesOf } from '../network/process-table.ts'
import { RelayClient } from '../network/relay/client.ts'
import { type Geography, roundTripMs } from '../network/relay/geography.ts'
import { directionsOf, partitionRules } from '../network/relay/rules.ts'
import { Steps } from './steps.ts'

const hourMs = 3_600_000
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
  readonly #steps = new Steps()
  /** Serializes controls, because two browser tabs may send them at once. */
  readonly #turn = new Mutex()
  #isChecking = false
  /** The nodes that did not validate when the page last asked. */
  #standbys: readonly string[] = []
  #delays = 0

  constructor(network: NetworkFiles) {
    this.#dir = network.dir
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
    api.get('/steps', () => {
      const { names } = this.#network
      const validators = names.validators.filter(name => !this.#standbys.includes(name))
      return { experiment: this.#steps.experiment(names, validators) }
    })
  }

  /**
   * Adds to the page's state what validators cannot report themselves: which of them are paused, where they are, and
   * which faults the user has injected.
   */
  amend(now: Now): Now {
    this.#standbys = now.epoch?.standbys ?? []
    if (!this.#isChecking && this.#steps.open().length > 0) void this.#noticeMended()
    const isUnclear = now.validators.some(({ state }) => state === 'silent')
    const processes = isUnclear ? listProcesses() : []
    const isPaused = (name: string): boolean =>
      processesOf(actorNamed(this.#network, name), processes).some(({ paused }) => paused)
    const validators = now.validators.map(shown =>
      shown.state === 'silent' && isPaused(shown.name) ? { ...shown, state: 'paused' } : shown,
    )
    const geography = this.#hasGeography && this.#network.names.geography
    return { ...now, validators, faults: this.#steps.faults(), ...(geography && shownGeography(geography)) }
  }

  /** Ends the steps whose fault the user has undone from the command line. */
  async #noticeMended(): Promise<void> {
    const steps = this.#steps
    const notice = async (): Promise<void> => {
      const stopped = this.#network.actors.filter(({ name }) => steps.open().includes(`process ${name}`))
      const processes = stopped.length > 0 ? listProcesses() : []
      for (const actor of stopped)
        if (processesOf(actor, processes).some(({ paused }) => !paused)) steps.end(`process ${actor.name}`)
      if (!steps.open().some(key => /^(partition|delay) /.test(key))) return
      const links = await RelayClient.byHand(this.#network).links()
      if (!links.some(({ rules }) => rules.cut)) this.#endAll('partition')
      if (!links.some(({ rules }) => rules.delayMs)) this.#endAll('delay')
    }
    this.#isChecking = true
    // Ignore errors: the relay may be down, and the page's next poll asks again.
    await this.#turn.run(notice).catch(() => {})
    this.#isChecking = false
  }

  #endAll(kind: 'partition' | 'delay'): void {
    for (const key of this.#steps.open()) if (key.startsWith(`${kind} `)) this.#steps.end(key)
  }

  async #perform(asked: Control): Promise<void> {
    const steps = this.#steps
    const names = 'nodes' in asked ? asked.nodes.join(', ') : ''
    switch (asked.action) {
      case 'partition':
        return this.#partition(asked.nodes)
      case 'clear':
        return steps.clear()
      case 'heal':
        await RelayClient.byHand(this.#network).heal()
        this.#endAll('partition')
        return this.#endAll('delay')
      case 'delay': {
        const { nodes: some, ms } = asked
        const all = this.#network.validators.map(({ name }) => name)
        const directions = directionsOf(all).filter(
          ({ from, to }) => some.length === 0 || some.includes(from) || some.includes(to),
        )
        // Delays add up, as they do in the file that the steps are saved to.
        await RelayClient.byHand(this.#network).change(directions, rules => ({
          ...rules,
          delayMs: (rules.delayMs ?? 0) + ms,
        }))
        const links = some.length === 0 ? 'all' : { of: some }
        return steps.begin(`delay ${++this.#delays}`, `${names || 'all links'} ${ms} ms late`, {
          delay: { links, by: `${ms}ms` },
        })
      }
      default:
        // Act on every node, even if the action fails for one that is already dead.
        return shutDown(...asked.nodes.map(name => () => this.#onProcess(asked, name)))
    }
  }

  async #partition(some: readonly string[]): Promise<void> {
    const all = this.#network.validators.map(({ name }) => name)
    const rest = all.filter(name => !some.includes(name))
    const groups = rest.length > 0 ? [some, rest] : some.map(name => [name])
    await RelayClient.byHand(this.#network).change(partitionRules(all, groups), rules => ({ ...rules, cut: true }))
    this.#steps.begin(`partition ${some}`, `${some.join(', ')} cut off`, { partition: { groups } })
  }

  async #onProcess(asked: Extract<Control, { nodes: string[] }>, name: string): Promise<void> {
    const steps = this.#steps
    const actor = actorNamed(this.#network, name)
    switch (asked.action) {
      case 'kill':
        await byHand.kill(actor)
        return steps.begin(`process ${name}`, `${name} killed`, { kill: { nodes: name } })
      case 'pause':
        await byHand.pause(actor)
        return steps.begin(`process ${name}`, `${name} paused`, { pause: { nodes: name } })
      case 'resume':
        await byHand.resume(actor)
        return steps.end(`process ${name}`)
      case 'restart': {
        const isRunning = processesOf(actor).length > 0
        await byHand.restart(actor)
        steps.end(`process ${name}`)
        return isRunning ? steps.once(`${name} restarted`, { restart: { nodes: name } }) : undefined
      }
      case 'clock': {
        byHand.clock(actor, asked.ms)
        steps.end(`clock ${name}`)
        const by = `${asked.ms < 0 ? '-' : '+'}${Math.abs(asked.ms)}ms`
        if (asked.ms !== 0) steps.begin(`clock ${name}`, `clock of ${name} ${by}`, { clockSkew: { nodes: name, by } })
      }
    }
  }
}
