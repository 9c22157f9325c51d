// Tracks the link rules of all active faults, and combines them into one rule for each direction.
import type { RelayClient } from '../../../network/relay/client.ts'
import { type Direction, directionsOf, type LinkRule, type LinkRules } from '../../../network/relay/rules.ts'
import type { Manifest } from '../../file/manifest.ts'

type Relay = Pick<RelayClient, 'reset'> & { set(rules: readonly LinkRule[]): Promise<unknown> }

/** Returns what every link does without any fault; undefined if it only passes bytes on. */
export function baseRules({ network: { delay, jitter, kilobytesPerSecond } }: Manifest): LinkRules | undefined {
  const late = { delayMs: delay, jitterMs: jitter }
  if (kilobytesPerSecond !== undefined) return { ...late, bytesPerSecond: kilobytesPerSecond * 1_000 }
  return delay + jitter > 0 ? late : undefined
}

const keyOf = ({ from, to }: Direction): string => `${from} ${to}`

const least = (a: number | undefined, b: number | undefined): number | undefined =>
  a === undefined ? b : b === undefined ? a : Math.min(a, b)

/** Combines two rules for one direction. Delays add up; otherwise the more severe setting wins. */
export function combined(a: LinkRules, b: LinkRules): LinkRules {
  const delayMs = (a.delayMs ?? 0) + (b.delayMs ?? 0)
  const jitterMs = (a.jitterMs ?? 0) + (b.jitterMs ?? 0)
  const bytesPerSecond = least(a.bytesPerSecond, b.bytesPerSecond)
  const lossRate = Math.max(a.lossRate ?? 0, b.lossRate ?? 0)
  const flap = b.flap ?? a.flap
  return {
    ...(delayMs > 0 ? { delayMs } : {}),
    ...(jitterMs > 0 ? { jitterMs } : {}),
    ...(bytesPerSecond === undefined ? {} : { bytesPerSecond }),
    ...(lossRate > 0 ? { lossRate } : {}),
    ...(a.cut || b.cut ? { cut: true } : {}),
    ...(a.stalled || b.stalled ? { stalled: true } : {}),
    ...(flap ? { flap } : {}),
  }
}

/** Does nothing without a relay: then there is one validator, or the experiment leaves the links alone. */
export class LinkBook {
  readonly #relay: Relay | undefined
  readonly #directions: readonly Direction[]
  readonly #asked = new Map<object, readonly LinkRule[]>()
  /** The rules that the relay has now, as JSON by direction, so that only changes are sent. */
  #holding = new Map<string, string>()
  #turn: Promise<void> = Promise.resolve()

  constructor(relay: Relay | undefined, validators: readonly string[]) {
    this.#relay = relay
    this.#directions = directionsOf(validators)
  }

  /** Replaces the rules under `token`. An empty list removes them. */
  put(token: object, rules: readonly LinkRule[]): Promise<void> {
    if (rules.length === 0) this.#asked.delete(token)
    else this.#asked.set(token, rules)
    this.#turn = this.#turn.catch(() => {}).then(() => this.#apply())
    return this.#turn
  }

  /** Takes away what faults asked for; the rules under this token stay. */
  healAllBut(token: object): Promise<void> {
    const kept = this.#asked.get(token)
    this.#asked.clear()
    return this.put(token, kept ?? [])
  }

  async reset(pairs: readonly Direction[]): Promise<number> {
    return this.#relay ? this.#relay.reset(pairs) : 0
  }

  async #apply(): Promise<void> {
    const wanted = new Map<string, LinkRules>()
    for (const { from, to, rules } of [...this.#asked.values()].flat())
      wanted.set(keyOf({ from, to }), combined(wanted.get(keyOf({ from, to })) ?? {}, rules))
    const all = this.#directions.map(direction => ({ ...direction, rules: wanted.get(keyOf(direction)) ?? {} }))
    const changed = all.filter(rule => JSON.stringify(rule.rules) !== (this.#holding.get(keyOf(rule)) ?? '{}'))
    if (changed.length > 0) await this.#relay?.set(changed)
    this.#holding = new Map(all.map(rule => [keyOf(rule), JSON.stringify(rule.rules)]))
  }
}
