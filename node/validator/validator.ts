// The validator: a replica of the ledger, its network, its clients, and what it shows of itself.

import { clockOffsetMs } from '../../consensus/pace.ts'
import type { Effect } from '../../consensus/types.ts'
import { viewTimeoutMs } from '../../consensus/work.ts'
import { checkGenesisCertificates } from '../../proto/certificates.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Genesis } from '../../proto/genesis.ts'
import { codeOf, isDamage } from '../common/runtime/faults.ts'
import { type Identity, readGenesis, readIdentity } from '../common/runtime/network-files.ts'
import { abandon, shutDown } from '../common/runtime/shut-down.ts'
import { Clients } from './client-api/clients.ts'
import { ownIndex, readValidatorConfig, type ValidatorConfig } from './config.ts'
import { type Home, openHome } from './home.ts'
import { MemberTable } from './member-table.ts'
import { createLog, Events, eventOf, finalBlockEvent, type Log, linkEvent } from './monitoring/events.ts'
import { startHttp } from './monitoring/http.ts'
import { Metrics } from './monitoring/metrics.ts'
import { createReader } from './monitoring/reader.ts'
import { Status } from './monitoring/status.ts'
import type { Commit } from './replica/executor.ts'
import type { InjectedMachineFor } from './replica/fault-injection.ts'
import { Replica } from './replica/replica.ts'
import { Transport } from './transport.ts'

/** A running validator. */
export interface RunningValidator {
  readonly name: string
  readonly peerId: string
  readonly multiaddrs: readonly string[]
  readonly http: string
  status(): Record<string, unknown>
  /** Rejects if the node cannot continue (full disk, damaged store, a bug); resolves after it was stopped. */
  readonly ended: Promise<void>
  /** Stops gracefully: finishes writes and closes every connection. */
  stop(): Promise<void>
}

/**
 * Starts the validator that a config file describes. Resolves once it listens and follows the ledger. Throws
 * `bad_config`, `bad_genesis`, `port_taken`, `permission` and whatever opening the store throws.
 * @param injectedFor takes the core's place, in tests of a network
 */
export async function startValidator(configFile: string, injectedFor?: InjectedMachineFor): Promise<RunningValidator> {
  const config = readValidatorConfig(configFile)
  const genesis = readGenesis(config.genesis)
  checkGenesisCertificates(genesis)
  const identity = readIdentity(config.key)
  const self = ownIndex(genesis, identity, config.key)
  const home = await openHome(config.store, genesis)
  let validator: Validator | undefined
  try {
    validator = new Validator(config, genesis, identity, self, home, injectedFor)
    await validator.start()
    return validator
  } catch (error) {
    return abandon(error, validator ? { close: () => validator?.stop() } : home.database)
  }
}

class Validator implements RunningValidator {
  readonly name: string
  readonly ended: Promise<void>
  readonly #config: ValidatorConfig
  readonly #genesis: Genesis
  readonly #identity: Identity
  readonly #home: Home
  readonly #self: number
  readonly #replica: Replica
  readonly #clients: Clients
  readonly #transport: Transport
  readonly #members: MemberTable
  readonly #metrics: Metrics
  readonly #status: Status
  readonly #log: Log
  readonly #events: Events
  #http: { url: string; stop(): Promise<void> } | undefined
  #hasFailed = false
  #stopping: Promise<void> | undefined
  #end: (error?: unknown) => void = () => {}

  constructor(
    config: ValidatorConfig,
    genesis: Genesis,
    identity: Identity,
    self: number,
    home: Home,
    injectedFor: InjectedMachineFor | undefined,
  ) {
    this.#config = config
    this.#genesis = genesis
    this.#identity = identity
    this.#home = home
    this.#self = self
    this.name = genesis.validators[self]!.name
    this.#log = createLog(config.logLevel, this.name)
    this.#events = new Events(this.#log)
    this.ended = new Promise((resolve, reject) => {
      this.#end = error => (error === undefined ? resolve() : reject(error))
    })
    // Nobody has to wait for `ended`; an unobserved failure is in the log.
    this.ended.catch(() => {})
    this.#transport = this.#createTransport()
    this.#replica = this.#createReplica(injectedFor)
    const { inbox, executor, admission, announcements, injected } = this.#replica
    this.#members = new MemberTable(genesis, executor.state, Date.now)
    this.#clients = new Clients({
      inbox,
      executor,
      chain: home.chain,
      admission,
      injected: injected.reply,
      gossip: signed => announcements.gossip(signed),
      status: () => this.#status.forClients(),
      blame: (peerId, reason) => this.#transport.blameClient(peerId, reason),
      failed: error => this.#failed(error),
    })
    this.#metrics = this.#createMetrics()
    this.#status = this.#createStatus()
  }

  get #tipHeader() {
    return this.#replica.executor.tip.block.header
  }

  get peerId(): string {
    return this.#genesis.validators[this.#self]!.peerId
  }

  get multiaddrs(): readonly string[] {
    return this.#transport.multiaddrs()
  }

  get http(): string {
    return this.#http?.url ?? ''
  }

  status(): Record<string, unknown> {
    return this.#status.show()
  }

  #nameOf = (validator: number): string => this.#genesis.validators[validator]?.name ?? String(validator)

  #wrote(ms: number): void {
    this.#metrics.write(ms / 1_000)
    if (ms > this.#genesis.timing.timeoutMs)
      this.#log.warn({ event: 'slow_write', ms: Math.round(ms) }, 'a write took longer than a view may')
  }

  // Construction of the parts

  #createReplica(injectedFor: InjectedMachineFor | undefined): Replica {
    return new Replica({
      home: this.#home,
      genesis: this.#genesis,
      self: this.#self,
      key: this.#identity.key,
      injectedFor,
      peers: this.#transport,
      observe: effect => this.#observe(effect),
      wrote: ms => this.#wrote(ms),
      provable: ({ records }) => this.#clients.answer(records.filter(({ stored }) => stored.finality)),
      committed: commit => this.#committed(commit),
      caughtUp: (height, target) => this.#log.info({ event: 'caught_up', height, target }, 'fetched final blocks'),
      failed: error => this.#failed(error),
      stopped: error => this.#fail(error),
    })
  }

  #createTransport(): Transport {
    return new Transport({
      genesis: this.#genesis,
      network: this.#home.network,
      self: this.#self,
      seed: this.#identity.seed,
      listen: this.#config.listen,
      peersFile: this.#config.peers,
      roleOf: peerId => this.#members.roleOf(peerId),
      replica: () => this.#replica,
      openSession: session => this.#clients.open(session),
      onLink: (peer, up) => this.#events.emit(linkEvent(this.#nameOf(peer), up)),
      refused: code => this.#metrics.refused(code),
      failed: error => this.#failed(error),
      log: (level, event, message) => this.#log[level](event, message),
    })
  }

  #createMetrics(): Metrics {
    return new Metrics({
      name: this.#nameOf(this.#self),
      role: 'validator',
      state: () => this.#status.state,
      storeBytes: () => this.#home.database.approximateSize(),
      height: () => this.#tipHeader.height,
      view: () => this.#replica.core.view,
      viewTimeoutMs: () => viewTimeoutMs(this.#replica.core),
      clockOffsetMs: () => clockOffsetMs(this.#replica.core),
      pendingRecords: () => this.#replica.mempool.size,
      connectedValidators: () => this.#transport.linked().length,
      sessions: () => this.#clients.count,
      limited: () => this.#replica.admission.limited(),
      budgetsSpent: () => this.#replica.executor.final.budgetsSpent(),
      gossipSkipped: () => this.#transport.gossipSkipped(),
    })
  }

  #createStatus(): Status {
    return new Status({
      genesis: this.#genesis,
      self: this.#self,
      core: this.#replica.core,
      executor: this.#replica.executor,
      mempool: this.#replica.mempool,
      now: Date.now,
      writingMs: () => this.#replica.writingMs,
      nameOf: this.#nameOf,
      linked: () => this.#transport.linked(),
      sessions: () => this.#clients.count,
      limited: () => this.#replica.admission.limited(),
    })
  }

  // Start and stop

  async start(): Promise<void> {
    await this.#replica.start()
    await this.#transport.start()
    this.#replica.connected()
    const reader = createReader({
      executor: this.#replica.executor,
      chain: this.#home.chain,
      database: this.#home.database,
      registry: this.#metrics.registry,
      status: () => this.status(),
      subscribe: listener => this.#events.subscribe(listener),
      failed: error => this.#failed(error),
    })
    this.#http = await startHttp(reader, this.#config.http)
    const { height } = this.#tipHeader
    this.#log.info(
      { event: 'started', height, peerId: this.peerId, multiaddrs: this.multiaddrs, http: this.http },
      'started',
    )
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#shutDown()
    return this.#stopping
  }

  async #shutDown(): Promise<void> {
    await shutDown(
      () => this.#http?.stop(),
      () => this.#replica.stop(),
      () => this.#transport.stop(),
      () => this.#home.database.close(),
    )
    this.#log.info({ event: 'stopped', height: this.#tipHeader.height }, 'stopped')
    this.#end()
  }

  /**
   * Handles an error outside the loop. A damaged store stops the node; anything else is a bug, which the log reports.
   */
  #failed(error: unknown): void {
    const code = codeOf(error)
    if (this.#stopping || code === 'stopped') return
    if (isDamage(code)) this.#fail(error)
    else this.#log.error({ event: 'bug', code, err: error }, 'something went wrong that nobody foresaw')
  }

  #fail(error: unknown): void {
    if (this.#hasFailed) return
    this.#hasFailed = true
    const known = error instanceof MupibError ? error : new MupibError('bug', String(error), { cause: error })
    this.#log.fatal({ event: 'failed', code: known.code, err: error }, known.message)
    this.#end(known)
    // From now on the node signs nothing, and whoever runs it stops the rest. A write that fails after this is not
    // another problem.
    this.#replica.stop().catch(() => {})
  }

  /** Tells clients, members and monitoring about final blocks. */
  #committed(commit: Commit): void {
    this.#status.progress(commit.tip)
    this.#metrics.committed(commit)
    this.#clients.recordsFinal(commit.records)
    if (commit.membersChanged)
      for (const peerId of this.#members.refresh(this.#replica.executor.state))
        this.#transport.drop(peerId, 'no member any more')
    this.#events.emit(finalBlockEvent(commit))
  }

  #observe(effect: Effect): void {
    this.#metrics.observe(effect)
    const told = eventOf(effect, this.#nameOf)
    if (told) this.#events.emit(told)
    if (effect.type === 'evidence') this.#status.equivocation()
  }
}
