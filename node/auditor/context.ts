// What the parts of an auditor share: its home, its stores and its log. A part returns its changes as values, so that
// its caller can write several in one batch. Whatever must wait for that write runs in the change's `done`.

import { FailStop } from '../party/fail-stop.ts'
import { LedgerQuotas } from '../party/ledger-shares.ts'
import type { PartyLog } from '../party/party-log.ts'
import type { Database, WriteOp } from '../platform/storage/database.ts'
import type { AuditorHome } from './home.ts'
import { Guards } from './recovery/guards.ts'
import { SalesWindow } from './recovery/sales-window.ts'
import { Newest } from './reports/newest.ts'
import { AuditorJournal, type Booking } from './settlement/journal.ts'
import { MoneyStore } from './settlement/money-store.ts'
import { AuditorStore } from './store.ts'
import { TrustStore } from './trust/trust-store.ts'

/** What to store, and what to do once it is on disk. */
export interface Change {
  /** Rows, and bookings for the journal. They share one list, so that code which joins changes cannot drop a booking. */
  readonly operations: readonly (WriteOp | Booking)[]
  readonly done?: () => void
}

export class AuditorContext {
  readonly home: AuditorHome
  readonly log: PartyLog
  readonly store: AuditorStore
  readonly trust: TrustStore
  readonly money: MoneyStore
  readonly journal: AuditorJournal
  readonly newest: Newest = new Newest()
  /** By bank: what the auditor's account held at its last reply, in minor units. Only metrics use it. */
  readonly balances = new Map<string, bigint>()
  /** Limits how much each customer may have the auditor add to the ledger. */
  readonly shares: LedgerQuotas
  readonly salesWindow: SalesWindow
  readonly guards: Guards = new Guards(this)
  readonly #begun = performance.now()
  readonly #failStop = new FailStop()
  /** Rejects if the auditor cannot continue. */
  readonly failed = this.#failStop.failed
  #isClosing = false
  #lastWrite: Promise<void> = Promise.resolve()

  constructor(home: AuditorHome, database: Database, log: PartyLog) {
    this.home = home
    this.log = log
    this.store = new AuditorStore(database)
    this.trust = new TrustStore(database)
    this.money = new MoneyStore(database)
    this.journal = new AuditorJournal(database)
    this.shares = new LedgerQuotas(home.genesis, database)
    this.salesWindow = new SalesWindow(this.store, home.genesis.timing.paymentMs)
    this.failed.catch(() => {})
  }

  /** Writes several changes at once, with their entries in the journal. If a write fails, the auditor stops. */
  write(changes: readonly Change[]): Promise<void> {
    const rows: WriteOp[] = []
    const entries: WriteOp[] = []
    for (const operation of changes.flatMap(({ operations }) => operations))
      if ('figures' in operation) entries.push(...this.journal.book(operation))
      else rows.push(operation)
    const stored = this.store.write([...rows, ...entries])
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
