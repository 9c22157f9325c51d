// What the parts of an auditor share: its home, its stores and its log. A part returns its changes as values, so that
// its caller can write several in one batch. Whatever must wait for that write runs in the change's `done`.

import { FailStop } from '../common/party/fail-stop.ts'
import { LedgerShares } from '../common/party/ledger-shares.ts'
import type { PartyLog } from '../common/party/party-log.ts'
import type { Database, WriteOp } from '../common/storage/database.ts'
import type { AuditorHome } from './home.ts'
import { SalesWindow } from './recovery/sales-window.ts'
import type { RecoveryHooks } from './recovery-hooks.ts'
import { Newest } from './reports/newest.ts'
import { Journal } from './settlement/journal.ts'
import { MoneyStore } from './settlement/money-store.ts'
import { AuditorStore } from './store.ts'
import { TrustStore } from './trust/trust-store.ts'

/** Changed rows, and what to do after they are written. */
export interface Change {
  readonly operations: readonly WriteOp[]
  readonly done?: () => void
}

export class Context {
  readonly home: AuditorHome
  readonly log: PartyLog
  readonly store: AuditorStore
  readonly trust: TrustStore
  readonly money: MoneyStore
  readonly journal: Journal
  readonly newest: Newest = new Newest()
  /** By bank: what the auditor's account held at its last reply, in minor units. Only metrics use it. */
  readonly balances = new Map<string, bigint>()
  /** Limits how much each customer may have the auditor add to the ledger. */
  readonly shares: LedgerShares
  readonly salesWindow: SalesWindow
  /** Set once by auditor.ts, after it has created the parts that recovery works on and before any of them runs. */
  recovery!: RecoveryHooks
  readonly #begun = performance.now()
  readonly #failStop = new FailStop()
  /** Rejects if the auditor cannot continue. */
  readonly failed = this.#failStop.failed
  /**
   * Until the auditor's bank has confirmed that the store is current, the store may be an old copy that lacks the
   * answers to payments up to this time, in milliseconds since 1970. After that it is 0. Only recovery/ uses it.
   */
  uncheckedUpTo = 0
  #isClosing = false
  #lastWrite: Promise<void> = Promise.resolve()

  constructor(home: AuditorHome, database: Database, log: PartyLog) {
    this.home = home
    this.log = log
    this.store = new AuditorStore(database)
    this.trust = new TrustStore(database)
    this.money = new MoneyStore(database)
    this.journal = new Journal(database)
    this.shares = new LedgerShares(home.genesis, database)
    this.salesWindow = new SalesWindow(this.store, home.genesis.timing.paymentMs)
    this.failed.catch(() => {})
  }

  /** Writes several changes at once, with their entries in the journal. If a write fails, the auditor stops. */
  write(changes: readonly Change[]): Promise<void> {
    const rows = changes.flatMap(({ operations }) => operations)
    const stored = this.store.write([...rows, ...this.journal.rowsFor(rows)])
    this.#lastWrite = stored
    stored.then(
      () => {
        if (!this.#isClosing) for (const { done } of changes) done?.()
      },
      error => this.stopOn(error),
    )
    return stored
  }

  /** Resolves once everything written so far is on disk, so that it can be read there as well. */
  written(): Promise<void> {
    return this.#lastWrite
  }

  /**
   * When the auditor started, in milliseconds since 1970. Computed from the present clock, which may have been
   * corrected since.
   */
  get startedAt(): number {
    return Date.now() - (performance.now() - this.#begun)
  }

  get hasFailed(): boolean {
    return this.#failStop.hasFailed
  }

  stopOn(error: unknown): void {
    this.#failStop.stop(error)
  }

  /** Marks the start of a shutdown. From now on, errors do not count as failures, and no change's `done` runs. */
  beginClosing(): void {
    this.#isClosing = true
    this.#failStop.beginClosing()
    this.salesWindow.close()
  }
}
