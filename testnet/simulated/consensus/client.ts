// The load of an experiment on consensus alone: one client that hands small records to all validators, at an even rate.
// It has no region, and learns of a verdict as soon as the first honest validator has the block final.
import { genesisHash } from '../../../proto/genesis.ts'
import type { Recorder } from '../../experiments/runner/recorder.ts'
import { Bank } from '../../search/consensus/network.ts'
import { pause } from '../../shared/waiting.ts'
import type { Cluster } from './cluster.ts'

const client = 'client'
/** A validator may have been down, or have had no room. So the client repeats its oldest open records once in a while. */
const repeats = { everyMs: 1_000, records: 256 }

export class Client {
  readonly #cluster: Cluster
  readonly #recorder: Recorder
  readonly #bank: Bank
  /** Records without a verdict, oldest first. */
  readonly #open = new Map<string, { readonly bytes: Uint8Array; readonly at: number }>()
  #calls = 0

  constructor(cluster: Cluster, recorder: Recorder) {
    this.#cluster = cluster
    this.#recorder = recorder
    this.#bank = new Bank(genesisHash(cluster.genesis), 0)
    cluster.onFinal = records => {
      for (const record of records) this.#decided(record)
    }
  }

  get openRecords(): number {
    return this.#open.size
  }

  /** Submits so many records a second until the signal comes. */
  async submit(rate: number, until: AbortSignal): Promise<void> {
    const start = performance.now()
    while (!until.aborted) {
      while (this.#calls <= ((performance.now() - start) * rate) / 1_000) this.submitOne()
      await pause(Math.ceil(start + (this.#calls * 1_000) / rate - performance.now()), until)
    }
  }

  submitOne(): void {
    const { digest: record, bytes } = this.#bank.publish()
    this.#open.set(record, { bytes, at: performance.now() })
    this.#recorder.see({ type: 'invoke', call: ++this.#calls, client, record, tokens: [] })
    this.#handOver(bytes)
  }

  /** Repeats open records until the signal comes. */
  async repeat(until: AbortSignal): Promise<void> {
    while (!until.aborted) {
      const before = performance.now()
      await pause(repeats.everyMs, until)
      const oldest = [...this.#open.values()].slice(0, repeats.records)
      for (const { bytes, at } of oldest) if (at <= before) this.#handOver(bytes)
    }
  }

  #handOver(bytes: Uint8Array): void {
    for (const node of this.#cluster.nodes) node.submit(bytes, false)
  }

  #decided(record: string): void {
    const open = this.#open.get(record)
    if (!open) return
    this.#open.delete(record)
    this.#recorder.see({ type: 'verdict', auditor: client, record, latencyMs: Math.round(performance.now() - open.at) })
  }
}
