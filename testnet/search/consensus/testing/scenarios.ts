// Plays search/consensus/scenarios/*.txt: blocks of commands, each followed by `----` and by what validators did
// meanwhile.
import { type AdversaryName, adversaryNames } from '../../../../consensus/adversaries/index.ts'
import { nameAt, type Observed } from '../../../../consensus/invariants/invariant.ts'
import { Conformance } from '../../../../consensus/model/conformance.ts'
import type { Message } from '../../../../consensus/types.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { type Genesis, genesisHash } from '../../../../proto/genesis.ts'
import type { SignedRecord } from '../../../../proto/records.ts'
import { injectedOf } from '../../../network/byzantine/injected.ts'
import { Scheduler } from '../../../simulated/scheduler.ts'
import { Links } from '../links.ts'
import { Bank, banks, genesisOf } from '../network.ts'
import { peersOf } from '../schedule.ts'
import { Charters } from '../succession.ts'
import { Validator, type World } from '../validator.ts'
import { viewText, Words } from '../words.ts'

type Options = ReadonlyMap<string, string>

const positionOf = (name: string): number => Number(name.slice(1)) - 1

const numbersOf = (text: string | undefined): number[] | undefined => text?.split(',').map(positionOf)

/** A deterministic network for scenarios, without jitter or random faults. */
class Stage implements World {
  readonly scheduler = new Scheduler(1, 'promises')
  readonly genesis: Genesis
  readonly validators: readonly Validator[]
  readonly links: Links
  readonly model = new Conformance((node, text) =>
    this.failed(this.validators[node]!, new Error(`${nameAt(node)} ${text}`)),
  )
  readonly words = new Words()
  readonly charters = new Charters()
  readonly backups = new Map<string, ReturnType<Validator['backup']>>()
  /** A message is dropped if one of these predicates returns true. */
  readonly losses: ((from: number, to: number, message: Message) => boolean)[] = []
  readonly #records = new Map<string, SignedRecord>()
  readonly #banks: readonly Bank[]
  readonly #liar: string | undefined
  /** The lines of the trace, each with the validators that produced it. */
  #lines = new Map<string, Set<number>>()
  #endsAt = 0

  /** network validators=4 timeout=1000 idle=10000 latency=10 newcomers=0 byzantine=v2:equivocating-proposer */
  constructor(options: Options) {
    const option = (name: string, preset: number): number => Number(options.get(name) ?? preset)
    this.scheduler.readMsMax = 0
    const count = option('validators', 4)
    this.genesis = genesisOf(count, {
      timeoutMs: option('timeout', 1_000),
      idleMs: option('idle', 10_000),
      driftMs: 500,
    })
    const [liar, adversary] = (options.get('byzantine') ?? '').split(':')
    this.#liar = liar
    this.validators = Array.from({ length: count + option('newcomers', 0) }, (_, index) => {
      const injected = nameAt(index) === liar ? injectedOf(adversaryNamed(adversary), 1, new Set()) : undefined
      return new Validator(this, index, { index, injected, isAdversary: injected !== undefined })
    })
    this.links = new Links(this.scheduler, this.validators, {
      delayMs: option('latency', 10),
      jitterMs: 0,
      redialMs: 1,
    })
    this.#banks = Array.from({ length: banks + 1 }, (_, index) => new Bank(genesisHash(this.genesis), index))
  }

  /** Unlike in a search, an epoch's only validator knows of other nodes, and asks them (rule 11f). */
  peersOf = (validator: Validator) => ({
    ...peersOf(validator, this),
    names: () => this.validators.map(({ index }) => `v${index}`),
  })

  isHonest = ({ index }: Validator): boolean => nameAt(index) !== this.#liar

  connects({ index: from }: Validator, { index: to }: Validator, about: Message | number): boolean {
    return typeof about === 'number' || !this.losses.some(loses => loses(from, to, about))
  }

  observe(validator: Validator, observed: Observed, to?: number): void {
    const { index } = validator
    // Skip an honest validator's messages to a single peer. They only repeat its broadcasts, in answers and on new
    // links.
    const isRepeated = to !== undefined && nameAt(index) !== this.#liar
    const text = isRepeated ? undefined : this.words.of(observed, validator)
    if (text === undefined) return
    const receiver = to === undefined ? '' : ` to ${nameAt(to)}`
    const line = `${String(Math.round(this.scheduler.now)).padStart(6)}  %s ${text}${receiver}`
    this.#lines.set(line, (this.#lines.get(line) ?? new Set()).add(index))
  }

  failed(_validator: Validator, error: unknown): void {
    throw error
  }

  /** Runs a command to its end, at this moment. */
  async perform(command: () => unknown): Promise<void> {
    let done: Promise<unknown> | undefined
    let isDone = false
    this.scheduler.after(0, undefined, () => {
      done = Promise.resolve(command()).finally(() => {
        isDone = true
      })
    })
    await this.scheduler.run({ isDone: () => isDone })
    await done
  }

  async pass(ms: number): Promise<void> {
    this.#endsAt += ms
    await this.scheduler.run({ until: this.#endsAt })
  }

  /** The record of this name. */
  record(name: string): SignedRecord {
    const record = this.#records.get(name) ?? this.#banks[this.#records.size % this.#banks.length]!.publish()
    this.#records.set(name, record)
    this.words.name(record.digest, name)
    return record
  }

  /** What happened since the last call; validators that did the same at the same moment share a line. */
  trace(): string[] {
    const lines = [...this.#lines]
    this.#lines = new Map()
    return lines.map(([line, nodes]) => line.replace('%s', [...nodes].sort().map(nameAt).join(' ')))
  }
}

function adversaryNamed(name: string | undefined): AdversaryName {
  const found = adversaryNames.find(known => known === name)
  if (!found) throw new MupibError('usage', `no adversary is called '${name}'`)
  return found
}

type Command = (stage: Stage, words: readonly string[], options: Options) => unknown

const named = (stage: Stage, nodes: readonly string[]): Validator[] =>
  nodes.map(node => stage.validators[positionOf(node)]!)

const ends = (stage: Stage, links: readonly string[]): (readonly [Validator, Validator])[] =>
  links.flatMap(link => {
    const [a, b] = named(stage, link.split('-')) as [Validator, Validator]
    return [[a, b] as const, [b, a] as const]
  })

const commands: Readonly<Record<string, Command>> = {
  /** submit r1 r2 to=v1,v3: gives the records to these validators, by default to all. */
  submit(stage, names, options) {
    const to = numbersOf(options.get('to'))
    for (const validator of stage.validators)
      if (validator.replica && (to?.includes(validator.index) ?? true))
        for (const name of names) {
          const { bytes } = stage.record(name)
          stage.scheduler.after(0, validator.incarnation, () => validator.take(bytes, false))
        }
  },
  /**
   * charter c1 validators=v1,v2,v5 [standbys=v3] [rekeyed=v2] [to=v1]: gives a charter for the next epoch to the validators
   * in `to`, by default to all.
   */
  charter(stage, [name = ''], options) {
    const list = (option: string): number[] => numbersOf(options.get(option)) ?? []
    const receivers = stage.validators.filter(
      one => one.isListed && (!options.has('to') || list('to').includes(one.index)),
    )
    const lists = { validators: list('validators'), standbys: list('standbys'), rekeyed: list('rekeyed') }
    const { digest, bytes } = stage.charters.sign(receivers[0]!.epochs!.present, lists)
    stage.words.name(digest, name)
    for (const validator of receivers) validator.submit(bytes, false)
  },
  /** crash v1 v2: these validators lose power. */
  crash(stage, nodes) {
    for (const validator of named(stage, nodes)) validator.crash(true)
  },
  /** restart v1 v2 [from=BACKUP | from=nothing] [rejoin=yes | rejoin=anyway] */
  async restart(stage, nodes, options) {
    const from = options.get('from')
    for (const validator of named(stage, nodes)) {
      if (from !== undefined) validator.replaceStore(stage.backups.get(from))
      if (options.has('rejoin')) await validator.allowRejoin(options.get('rejoin') === 'anyway')
      validator.start()
    }
  },
  /** backup v1 NAME */
  backup(stage, [node = '', name = '']) {
    stage.backups.set(name, stage.validators[positionOf(node)]!.backup())
  },
  /** cut v1-v2 v1-v3: these links lose everything, until they heal. */
  cut(stage, links) {
    for (const [from, to] of ends(stage, links)) stage.links.cut(from, to)
  },
  heal(stage, links) {
    for (const [from, to] of ends(stage, links)) stage.links.heal(from, to)
  },
  /** lose notarize|nullify|finalize|proposal|certificate from=v1 to=v2,v3: until `lose nothing`. */
  lose({ losses }, [what], options) {
    if (what === 'nothing') losses.length = 0
    const senders = numbersOf(options.get('from'))
    const receivers = numbersOf(options.get('to'))
    losses.push((from, to, message) => {
      const kind = message.type === 'vote' ? message.vote.kind : message.type
      return kind === what && (senders?.includes(from) ?? true) && (receivers?.includes(to) ?? true)
    })
  },
  /** skew v1 600: that clock is set forward. */
  skew(stage, [node = '', ms]) {
    stage.validators[positionOf(node)]!.jumpClock(Number(ms))
  },
  /** differ v2: that validator executes blocks wrongly from now on. */
  differ(stage, nodes) {
    for (const validator of named(stage, nodes)) validator.executeWrongly()
  },
}

const show = ({ validators }: Stage): string[] =>
  validators.map(({ index, replica, view, height, signing }) =>
    replica ? `${nameAt(index)} view ${viewText(view)} final ${height} signing ${signing}` : `${nameAt(index)} is down`,
  )

/** Runs the commands of a scenario file, and returns the file's text with the actual output after each block. */
export async function replay(text: string): Promise<string> {
  let stage = new Stage(new Map())
  const blocks: string[] = []
  for (const block of text.trim().split(/\n\s*\n/)) {
    const lines = block
      .split(/^----$/m)[0]!
      .trim()
      .split('\n')
    const answers: string[] = []
    for (const line of lines.filter(line => !line.startsWith('#'))) {
      const [command = '', ...rest] = line.split(/\s+/)
      const words = rest.filter(word => !word.includes('='))
      const options = new Map(rest.filter(word => word.includes('=')).map(word => word.split('=') as [string, string]))
      if (command === 'network') {
        stage = new Stage(options)
        await stage.perform(() => {
          for (const validator of stage.validators) validator.start()
        })
      } else if (command === 'run') {
        await stage.pass(Number(words[0]))
        if (options.has('quiet')) stage.trace()
      } else if (command === 'show') answers.push(...show(stage))
      else await stage.perform(() => commands[command]!(stage, words, options))
    }
    const isComment = lines.every(line => line.startsWith('#'))
    blocks.push((isComment ? lines : [...lines, '----', ...stage.trace(), ...answers]).join('\n'))
  }
  return `${blocks.join('\n\n')}\n`
}
