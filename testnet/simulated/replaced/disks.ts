// testnet/experiments/runner/disks.ts of the simulated build: every store is on a disk that can lose its power, run full, stall or fail.
import type { Field } from '../../experiments/runner/field.ts'
import { pause } from '../../shared/waiting.ts'
import { currentScheduler } from '../scheduler.ts'
import { type DiskFault, type StoredDatabase, storeIn } from '../stores.ts'

export const disksMissing = (): string | undefined => undefined

export class Disks {
  readonly #field: Field

  constructor(_folder: string, field: Field) {
    this.#field = field
  }

  has(): boolean {
    return true
  }

  async attach(): Promise<void> {}

  async removeAll(): Promise<void> {}

  #store(name: string): StoredDatabase | undefined {
    return storeIn(this.#field.writtenStoreOf(name))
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
    this.#give(name, 'disk_full')
  }

  makeRoom(name: string): void {
    this.#give(name, undefined)
  }
}
