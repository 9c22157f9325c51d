// Tells the console who validates now. It believes only charters that it has checked against genesis.
import { silentMs } from '../../node/platform/http/client.ts'
import { Epochs } from '../../proto/charter/epochs.ts'
import type { Genesis } from '../../proto/genesis.ts'
import { epochOfView } from '../../proto/views.ts'
import { epochsAt } from '../verify/charters.ts'
import type { Now, ShownValidator } from './api.ts'
import type { Watch } from './watch.ts'

/** The states of nodes that say that they do not vote in this epoch. */
const outside = ['standby', 'leaving', 'retired']

const namesOf = (nodes: readonly { readonly name: string }[]): string[] => nodes.map(({ name }) => name)

export class EpochWatch {
  readonly #watch: Watch
  #epochs: Epochs | undefined
  /** By the name of the validator that is being asked. */
  readonly #asking = new Map<string, Promise<void>>()

  /** Without a genesis it goes by what each node says of itself. */
  constructor(watch: Watch, genesis: Genesis | undefined) {
    this.#watch = watch
    this.#epochs = genesis && new Epochs(genesis)
  }

  /** Returns the certified charters, once every validator that shows a later epoch was asked for them. */
  async charters(): Promise<readonly Uint8Array[]> {
    const known = this.#epochs?.present.number ?? Number.POSITIVE_INFINITY
    const ahead = this.#watch.validators().filter(({ view = 0 }) => epochOfView(view) > known)
    await Promise.all(ahead.map(({ name }) => this.#ask(name)))
    return this.#epochs?.charters ?? []
  }

  #ask(name: string): Promise<void> {
    return this.#asking.getOrInsertComputed(name, () => this.#learn(name).finally(() => this.#asking.delete(name)))
  }

  async #learn(name: string): Promise<void> {
    const http = this.#watch.httpOf(name)
    // A validator that proves no charter is asked again with the next look.
    const told = http && (await epochsAt(http, this.#epochs!.genesis, { limitMs: silentMs }).catch(() => undefined))
    if (told && told.present.number > this.#epochs!.present.number) this.#epochs = told
  }

  /** Returns the watched nodes, sorted into the present validators and the others. */
  now(): Pick<Now, 'validators' | 'others' | 'unwatched' | 'epoch'> {
    void this.charters()
    const nodes = this.#watch.validators()
    const epochs = this.#epochs
    const isOther = epochs ? isOtherIn(epochs, nodes) : ({ state }: ShownValidator) => outside.includes(state)
    const validators = nodes.filter(node => !isOther(node))
    this.#watch.setVoters(validators.length)
    if (!epochs) return { validators, others: nodes.filter(isOther), unwatched: 0 }
    const { number, rules, standbys, keys } = epochs.present
    const isGone = ({ name, state }: ShownValidator): boolean => state === 'dead' && !namesOf(standbys).includes(name)
    return {
      validators,
      others: nodes.filter(node => isOther(node) && !isGone(node)),
      unwatched: Math.max(0, keys.length - validators.length),
      epoch: { number, rules, standbys: namesOf(standbys) },
    }
  }
}

/** A node under a name that no charter has may be a validator all the same, unless all of those are watched. */
function isOtherIn(epochs: Epochs, nodes: readonly ShownValidator[]): (node: ShownValidator) => boolean {
  const present = namesOf(epochs.present.validators)
  const all = Array.from({ length: epochs.present.number + 1 }, (_, number) => epochs.at(number)!)
  const known = new Set(all.flatMap(({ validators, standbys }) => namesOf([...validators, ...standbys])))
  const areAllWatched = present.every(name => namesOf(nodes).includes(name))
  return ({ name }) => !present.includes(name) && (areAllWatched || known.has(name))
}
