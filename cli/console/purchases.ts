// The newest purchases, and how long verdicts take, from the auditors whose keys are in a directory.
import { setTimeout as pause } from 'node:timers/promises'
import { identityOf, type PartyHome } from '../../node/party/party-home.ts'
import { serviceNamed } from '../../node/party/services.ts'
import { ownService } from '../../node/platform/http/client.ts'
import type { Purchase } from './api.ts'

const askEveryMs = 1_000
const keptMax = 60

interface Answer {
  readonly next: number
  readonly purchases: readonly Purchase[]
  readonly verdictsMs: readonly number[]
}

export class Purchases {
  readonly #stop = new AbortController()
  #newest: readonly Purchase[] = []

  /** `onVerdicts` is called with how long verdicts took, in milliseconds. */
  constructor(auditors: readonly PartyHome[], onVerdicts: (verdictsMs: readonly number[]) => void) {
    for (const auditor of auditors) void this.#follow(auditor, onVerdicts)
  }

  close(): void {
    this.#stop.abort()
  }

  /** Returns the newest purchases, newest first, each with its last answer. */
  newest(): readonly Purchase[] {
    return this.#newest
  }

  async #follow(home: PartyHome, onVerdicts: (verdictsMs: readonly number[]) => void): Promise<void> {
    const { signal } = this.#stop
    let since: number | undefined
    // it checks the auditor's certificate only once
    let auditor: ReturnType<typeof ownService> | undefined
    while (!signal.aborted) {
      try {
        auditor ??= ownService(identityOf(home), serviceNamed(home.servicesFile, home.name, 'auditor').base, { signal })
        const { next, purchases, verdictsMs } = await auditor<Answer>('GET', `/purchases?since=${since ?? 0}`)
        // what the first answer reports happened before anybody was looking
        if (since !== undefined) onVerdicts(verdictsMs)
        // an auditor that restarted counts from 0 again
        since = next < (since ?? 0) ? 0 : next
        this.#keep(purchases)
      } catch {
        // it is not running, or has another address now
        auditor = undefined
      }
      await pause(askEveryMs, undefined, { signal, ref: false }).catch(() => {})
    }
  }

  #keep(purchases: readonly Purchase[]): void {
    const byDigest = new Map([...this.#newest, ...purchases].map(purchase => [purchase.digest, purchase]))
    this.#newest = [...byDigest.values()].sort((a, b) => b.answeredAt - a.answeredAt).slice(0, keptMax)
  }
}
