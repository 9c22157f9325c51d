// testnet/experiments/runner/disks.ts of the simulated build: every store is on a disk that can lose its power, run full, stall or fail.
import type { Supervisor } from '../../experiments/runner/supervisor.ts'
import { pause } from '../../shared/waiting.ts'
import { currentScheduler } from '../scheduler.ts'
import { type DiskFault, type StoredDatabase, storeIn } from '../stores.ts'

export const disksMissing = (): string | undefined => undefined

export class Disks {
  readonly #supervisor: Pick<Supervisor, 'writtenStoreOf'>

  constructor(_folder: string, supervisor: Pick<Supervisor, 'writtenStoreOf'>) {
    this.#supervisor = supervisor
  }

  has(): boolean {
    return true
  }

  async attach(): Promise<void> {}

  async removeAll(): Promise<void> {}

  #store(name: string): StoredDatabase | undefined {
    return storeIn(this.#supervisor.writtenStoreOf(name))
  }

  #give(name: string, fault: DiskFault | undefined): void {
    const store = this.#store(name)
    if (store) store.fault = fault
  }

  async shutDown(names: readonly string[]): Promise<void> {
    for (const name of names) this.#give(name, 'store_write_failed')
  }

  async remount(name: string): Promise<void> {
    this.#store(name)?.losePower(currentScheduler()!.random)
    this.#give(name, undefined)
  }

  stall(name: string, ms: number): Promise<void> {
    const store = this.#store(name)
    if (store) store.stalledUntil = Math.max(store.stalledUntil, currentScheduler()!.now + ms)
    return pause(ms)
  }

  fill(name: string): void {
    if (!this.#store(name)?.fault) this.#give(name, 'disk_full')
  }

  makeRoom(name: string): void {
    if (this.#store(name)?.fault === 'disk_full') this.#give(name, undefined)
  }
}
