// A simulated run in which the machine itself notes what its validators' processes, clocks, disks and links do,
// apart from the history.
import { ChainStore } from '../../node/validator/replica/chain-store.ts'
import type { SimulatedBuild } from '../experiments/engine.ts'
import { Recorder } from '../experiments/runner/recorder.ts'
import { Supervisor } from '../experiments/runner/supervisor.ts'
import { FaultProxy } from '../network/fault-proxy/proxy.ts'
import type { LinkRule, LinkRules } from '../network/fault-proxy/rules.ts'
import { Validator } from '../search/consensus/validator.ts'
import { Lines } from './consensus/lines.ts'
import { runSimulated } from './experiment.ts'
import { packetFaults } from './replaced/net.ts'
import { currentScheduler, epochMs, Incarnation, Party } from './scheduler.ts'
import { storeIn } from './stores.ts'

/** `of` is a validator, or a direction such as `v1 v2`. */
export interface Truth {
  readonly at: number
  readonly of: string
  readonly state: 'running' | 'paused' | 'down' | 'cut' | 'whole'
  readonly rules?: LinkRules | undefined
}

/** A look at the machine of one validator. */
export interface Look {
  readonly at: number
  readonly node: string
  readonly clockErrorMs: number
  readonly disk: string | undefined
  /** The time since its writes last had to wait. */
  readonly unstalledMs: number
  readonly packetFaults: number
}

let truths: Truth[] = []
let looks: Look[] = []
/** The validators' parties, each with the folder of its store. */
let parties = new Map<Party, string>()
let [damagesStores, isRead] = [false, false]

const note = (of: string, state: Truth['state'], rules?: LinkRules): void =>
  void truths.push({ at: currentScheduler()!.now, of, state, rules })

function nameOf({ name }: Party): string {
  const position = /^\/v(\d+)$/.exec(name)?.[1]
  return position ? `v${Number(position) + 1}` : name.replace('validators/', '')
}

const noteParty = (party: Party, state: Truth['state']): void => note(nameOf(party), state)

function look(): void {
  const scheduler = currentScheduler()!
  const { now } = scheduler
  for (const [party, folder] of parties) {
    const store = storeIn(folder)
    looks.push({
      at: now,
      node: nameOf(party),
      clockErrorMs: party.wallMs - epochMs - now,
      disk: store?.fault,
      unstalledMs: now - (store?.stalledUntil ?? 0),
      packetFaults: [...packetFaults().values()].filter(names => names.includes(party.name)).length,
    })
  }
  scheduler.after(50, undefined, look)
}

function before<T>(prototype: T, method: keyof T, watch: (self: T, first: never) => void): void {
  const original = prototype[method] as (...given: unknown[]) => unknown
  prototype[method] = function (this: T, ...given: unknown[]): unknown {
    watch(this, given[0] as never)
    return original.apply(this, given)
  } as T[keyof T]
}

function noteRules(_: unknown, changed: readonly LinkRule[]): void {
  for (const { from, to, rules } of changed) note(`${from} ${to}`, rules.cut ? 'cut' : 'whole', rules)
}

before(Recorder.prototype, 'begin', look)
before(Party.prototype, 'start', party => {
  noteParty(party, 'running')
  if (party.name.startsWith('/v')) parties.set(party, party.name)
})
before(Supervisor.prototype, 'resolve', supervisor => {
  for (const name of supervisor.validators)
    parties.set(currentScheduler()!.party(`validators/${name}`), supervisor.writtenStoreOf(name))
})
before(Incarnation.prototype, 'suspend', incarnation => incarnation.isAlive && noteParty(incarnation.party, 'paused'))
before(Incarnation.prototype, 'resume', incarnation => incarnation.isAlive && noteParty(incarnation.party, 'running'))
before(Incarnation.prototype, 'end', incarnation => incarnation.isAlive && noteParty(incarnation.party, 'down'))
before(FaultProxy.prototype, 'set', noteRules)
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
  ;[truths, looks, parties, damagesStores, isRead] = [[], [], new Map(), isDamaged, false]
  const options = { seed, folder: '', progress: () => {}, signal: new AbortController().signal }
  const run = await runSimulated(manifest, options)
  const sinceLoad = <T extends { readonly at: number }>(one: T): T => ({ ...one, at: one.at - run.loadBeganAt! })
  return { run, truths: truths.map(sinceLoad), looks: looks.map(sinceLoad) }
}
