// The tie between the proof and the code: checks that all that an honest validator does in a simulation is a step of the
// model. Each epoch is one run of it. That needs no solver.
//
// A vote becomes a step once it is on disk or sent, because a validator that crashes before either may vote otherwise.
// Whatever the validator does after a vote waits with it.
import { type Block, leaderOf, type QuorumCertificate, type Vote } from '../../proto/chain.ts'
import { epochOfView, firstViewOf } from '../../proto/views.ts'
import type { Observed } from '../invariants/invariant.ts'
import type { Machine } from '../machine.ts'
import type { CoreConfig, Effect, Message, Restored, WalEntry } from '../types.ts'
import { ModelRun, type Move } from './run.ts'

interface Executed {
  readonly digest: string
  readonly outcome: string
}

/** Translates an epoch's views and blocks into the model's. */
class EpochRun extends ModelRun {
  /** The model's view 0. */
  base = 0
  readonly numbers = new Map<string, number>()

  /** A block that no honest validator has executed gets no parent. Only a certificate that cannot exist names one. */
  numberOf({ digest, outcome }: Executed, view = this.base): number {
    return this.numbers.getOrInsertComputed(digest + outcome, () => this.add({ view: view - this.base, parent: 0 }))
  }

  learn({ digest, header, records }: Block, outcome: string, isSeal: boolean): number {
    const parent = this.numberOf({ digest: header.parent, outcome: header.parentOutcome })
    const block = { view: header.view - this.base, parent, isSeal, hasRecords: records.length > 0 }
    return this.numbers.getOrInsertComputed(digest + outcome, () => this.add(block))
  }
}

/** What a validator has signed: a vote, or a proposal. The model has no proposals, but a store must keep them too. */
interface Signature {
  readonly name: string
  readonly view: number
  readonly vote?: Vote
}

function signatureIn(carrier: Message | WalEntry, { self, validators }: CoreConfig): Signature[] {
  if ('vote' in carrier) {
    const { kind, view, digest, outcome, signer } = carrier.vote
    return signer === self ? [{ name: `${kind} ${view} ${digest} ${outcome}`, view, vote: carrier.vote }] : []
  }
  if (!('proposal' in carrier)) return []
  const { digest, header } = carrier.proposal.block
  return leaderOf(header.view, validators) === self ? [{ name: digest, view: header.view }] : []
}

/** The runs of one simulation. */
export class Conformance {
  readonly #runs = new Map<number, EpochRun>()
  readonly #broken: (node: number, text: string) => void

  /** `broken` is told of each step that the model forbids. */
  constructor(broken: (node: number, text: string) => void) {
    this.#broken = broken
  }

  /** Returns the watcher of an honest node. `liarsIn` says which validators of an epoch are not honest. */
  watcherOf(node: number, liarsIn: (epoch: number) => readonly boolean[]): Watcher {
    const runOf = (epoch: number): EpochRun =>
      this.#runs.getOrInsertComputed(epoch, () => {
        const liars = liarsIn(epoch)
        const run = new EpochRun(liars.length)
        run.base = Math.max(0, firstViewOf(epoch) - 1)
        for (const [index, isLiar] of liars.entries()) if (isLiar) run.take([index, 'turnByzantine'])
        return run
      })
    return new Watcher(runOf, text => this.#broken(node, text))
  }
}

/** Follows one node through its restarts, lost stores and epochs. */
export class Watcher {
  readonly #runOf: (epoch: number) => EpochRun
  readonly #broken: (text: string) => void
  readonly #seats = new Map<number, Seat>()
  #present: Seat | undefined

  constructor(runOf: (epoch: number) => EpochRun, broken: (text: string) => void) {
    this.#runOf = runOf
    this.#broken = broken
  }

  /** Returns the machine of a new core, watched. */
  watch(machine: Machine, config: CoreConfig, restored: Restored): Machine {
    const stored = new Set(restored.journal.flatMap(entry => signatureIn(entry, config)).map(({ name }) => name))
    this.#present?.crashed(stored, restored.tip.block.header.view)
    this.#present = undefined
    if (config.self >= config.validators) return machine
    const epoch = config.seals?.length ?? 0
    const seat = this.#seats.getOrInsertComputed(epoch, () => new Seat(this.#runOf(epoch), config, this.#broken))
    this.#present = seat
    return seat.watch(machine, restored, stored)
  }

  /** Call this whenever the node performs an effect. The write of that turn is then on disk. */
  performs(): void {
    this.#present?.written()
  }

  observe(observed: Observed): void {
    if (observed.type === 'forgets') for (const seat of this.#seats.values()) seat.isReplaced = true
    if (observed.type !== 'finalizes' || !observed.certificate) return
    // This also sees what a catch-up commits, and has the outcome that the node has computed itself.
    const { block, outcome } = observed.final
    this.#seats.get(epochOfView(block.header.view))?.commit(block, observed.own ?? outcome, observed.certificate)
  }
}

/** A node as one validator of one epoch. */
class Seat {
  /** Its store was replaced, and it has signed nothing since. */
  isReplaced = false
  readonly #run: EpochRun
  readonly #config: CoreConfig
  readonly #broken: (text: string) => void
  readonly #signed = new Map<string, Signature>()
  /** What waits for the write of the present turn. */
  #unwritten: { readonly signature?: Signature; readonly take: () => void }[] = []
  /** The step that has brought its tip. */
  #lastCommit: Move | undefined

  constructor(run: EpochRun, config: CoreConfig, broken: (text: string) => void) {
    this.#run = run
    this.#config = config
    this.#broken = broken
  }

  get #state() {
    return this.#run.validators[this.#config.self]!
  }

  #take(move: Move, what: string): void {
    const [rule] = this.#state.isByzantine ? [] : this.#run.take(move).broken
    if (rule) this.#broken(`${what} against rule ${rule.replace(' ', ': ')}`)
  }

  #inTurn(take: () => void): void {
    if (this.#unwritten.length > 0) this.#unwritten.push({ take })
    else take()
  }

  written(): void {
    for (const { take } of this.#unwritten.splice(0)) take()
  }

  /** A process may die between its write and its effects. Its next start shows whether the write took place. */
  crashed(stored: ReadonlySet<string>, tipView: number): void {
    const first = this.#unwritten[0]?.signature
    if (first && (stored.has(first.name) || first.view <= tipView)) this.written()
    this.#unwritten = []
  }

  watch(machine: Machine, { tip, certificate, journal, anyway }: Restored, stored: ReadonlySet<string>): Machine {
    const [run, { self }] = [this.#run, this.#config]
    if (anyway) run.take([self, 'turnByzantine'])
    this.#lastCommit = undefined
    if (tip.block.header.view <= run.base) run.numbers.set(tip.block.digest + tip.outcome, 0)
    else this.commit(tip.block, tip.outcome, certificate!)
    const lost = this.#lostView(stored)
    // The store is still suspended if the process died before it had written its rejoin.
    if (this.#state.isSuspended || journal.some(({ type }) => type === 'suspended')) this.#suspend()
    // A replaced store may still be found out by the reports that the core asks for first (8a).
    else this.#restart(this.#lastCommit?.[2] ?? 0, this.isReplaced ? 0 : lost)
    const executing = new Map<string, Block>()
    return {
      ...machine,
      step: (input, now, origin) => {
        if (input.type === 'executed' && executing.has(input.digest))
          run.learn(executing.get(input.digest)!, input.outcome, input.isSeal === true)
        const effects = machine.step(input, now, origin)
        for (const effect of effects)
          if (effect.type === 'execute') executing.set(effect.block.digest, effect.block)
          else this.#follow(effect, effects, lost)
        return effects
      },
      reportView: asker => {
        const view = machine.reportView?.(asker)
        if (view !== undefined) this.#take([asker, 'report', view - run.base, self], `reports view ${view}`)
        return view
      },
    }
  }

  /**
   * Returns the newest view of a signature that a store lacks. An old copy that has all of the newest view lacks at most
   * late Finalize votes, which it can only sign again unchanged.
   */
  #lostView(stored: ReadonlySet<string>): number {
    const newest = (all: Iterable<Signature>): number =>
      Iterator.from(all).reduce((most, { view }) => Math.max(most, view), this.#run.base)
    const lost = newest(this.#signed.values().filter(({ name }) => !stored.has(name)))
    return this.isReplaced && lost < newest(this.#signed.values()) ? 0 : lost - this.#run.base
  }

  #restart(tip: number, lost: number): void {
    this.#take([this.#config.self, 'restart', tip, lost], `goes on without a vote of view ${lost + this.#run.base}`)
  }

  #suspend(): void {
    this.#run.take([this.#config.self, 'loseStore'])
    if (this.#lastCommit) this.#run.take(this.#lastCommit)
  }

  #follow(effect: Effect, effects: readonly Effect[], lost: number): void {
    const config = this.#config
    if ('message' in effect) for (const signature of signatureIn(effect.message, config)) this.#sign(signature)
    else if (effect.type === 'persist') {
      // A variant may store a vote without sending it. It still gets out in certificates.
      const sent = effects.flatMap(other => ('message' in other ? signatureIn(other.message, config) : []))
      for (const signature of effect.entries.flatMap(entry => signatureIn(entry, config)))
        if (!sent.some(({ name }) => name === signature.name)) this.#sign(signature)
    } else if (effect.type === 'commit') {
      const { block, outcome } = effect.blocks.at(-1)!
      this.commit(block, outcome, effect.certificate)
    } else if (effect.type === 'report' && effect.event.type === 'suspended')
      this.#inTurn(() => this.#state.isSuspended || this.#suspend())
    else if (effect.type === 'report' && effect.event.type === 'maySign') this.#inTurn(() => this.#beginSigning(lost))
  }

  #beginSigning(lost: number): void {
    if (this.#state.isSuspended) this.#take([this.#config.self, 'rejoin'], 'rejoins')
    else this.#restart(Number(this.#state.tip), lost)
  }

  /** A signature that is sent again is no step. */
  #sign(signature: Signature): void {
    const { name, view, vote } = signature
    if (this.#signed.has(name) || this.#unwritten.some(other => other.signature?.name === name)) return
    const take = (): void => {
      this.#signed.set(name, signature)
      this.isReplaced = false
      if (!vote) return
      const subject = vote.kind === 'nullify' ? view - this.#run.base : this.#run.numberOf(vote, view)
      this.#take([this.#config.self, vote.kind, subject], `signs ${vote.kind} in view ${view}`)
    }
    this.#unwritten.push({ signature, take })
  }

  commit(block: Block, outcome: string, certificate: QuorumCertificate): void {
    this.#inTurn(() => {
      const run = this.#run
      const final = run.numberOf(certificate, certificate.view)
      this.#lastCommit = [this.#config.self, 'commit', run.learn(block, outcome, false), final]
      this.#take(this.#lastCommit, `commits the block of view ${block.header.view}`)
    })
  }
}
