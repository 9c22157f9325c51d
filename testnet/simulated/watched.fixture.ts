// A simulated run in which the machine itself notes what its validators' processes and links do, apart from the history.
import { ChainStore } from '../../node/validator/replica/chain-store.ts'
import type { SimulatedBuild } from '../experiments/engine.ts'
import { Relay } from '../network/relay/relay.ts'
import type { LinkRule } from '../network/relay/rules.ts'
import { Validator } from '../search/consensus/validator.ts'
import { Lines } from './consensus/lines.ts'
import { runSimulated } from './experiment.ts'
import { currentScheduler, Life, Party } from './scheduler.ts'

/** `of` is a validator, or a direction such as `v1 v2`. */
interface Truth {
  readonly at: number
  readonly of: string
  readonly state: 'running' | 'paused' | 'down' | 'cut' | 'whole'
}

let truths: Truth[] = []
let [damagesStores, isRead] = [false, false]

const note = (of: string, state: Truth['state']): void => void truths.push({ at: currentScheduler()!.now, of, state })

function noteParty({ name }: Party, state: Truth['state']): void {
  const position = /^\/v(\d+)$/.exec(name)?.[1]
  note(position ? `v${Number(position) + 1}` : name.replace('validators/', ''), state)
}

function before<T>(prototype: T, method: keyof T, watch: (self: T, first: never) => void): void {
  const original = prototype[method] as (...given: unknown[]) => unknown
  prototype[method] = function (this: T, ...given: unknown[]): unknown {
    watch(this, given[0] as never)
    return original.apply(this, given)
  } as T[keyof T]
}

function noteRules(_: unknown, changed: readonly LinkRule[]): void {
  for (const { from, to, rules } of changed) note(`${from} ${to}`, rules.cut ? 'cut' : 'whole')
}

before(Party.prototype, 'start', party => noteParty(party, 'running'))
before(Life.prototype, 'suspend', life => life.isAlive && noteParty(life.party, 'paused'))
before(Life.prototype, 'resume', life => life.isAlive && noteParty(life.party, 'running'))
before(Life.prototype, 'end', life => life.isAlive && noteParty(life.party, 'down'))
before(Relay.prototype, 'set', noteRules)
before(Lines.prototype, 'set', noteRules)

// With `damagesStores`, every store has the same wrong records once the run reads it, so only a real check can tell.
const storedRows = Object.getOwnPropertyDescriptor(Validator.prototype, 'storedRows')!
before(storedRows, 'get', () => {
  isRead = true
})
Object.defineProperty(Validator.prototype, 'storedRows', storedRows)
const { recordBytes } = ChainStore.prototype
ChainStore.prototype.recordBytes = function (digest) {
  return recordBytes.call(this, damagesStores && isRead ? this.mustHave(1).block.records[0]! : digest)
}

export async function runWatched(
  manifest: Parameters<SimulatedBuild['runSimulated']>[0],
  seed: number,
  isDamaged = false,
) {
  ;[truths, damagesStores, isRead] = [[], isDamaged, false]
  const options = { seed, folder: '', progress: () => {}, signal: new AbortController().signal, keepsMessages: true }
  const run = await runSimulated(manifest, options)
  return { run, truths: truths.map(truth => ({ ...truth, at: truth.at - run.loadBeganAt! })) }
}
