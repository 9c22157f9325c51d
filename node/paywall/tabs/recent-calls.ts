// The newest responses to calls on tabs, for buyers who have lost one and retry without a key (TC7). They are only in
// memory, because storing them would cost each call two synced writes.
import { LRUCache } from 'lru-cache'
import type { StoredResponse } from '../call-store.ts'

const bytesMax = 64 * 1024 * 1024
/** What an entry takes besides its body. Gateways pass no more than this in headers. */
const overheadBytes = 4_096

export class RecentCalls {
  /** By `callName`. */
  readonly #calls = new LRUCache<string, { user: string; item: string; response: StoredResponse }>({
    maxSize: bytesMax,
  })

  keep(name: string, user: string, item: string, response: StoredResponse): void {
    this.#calls.set(name, { user, item, response }, { size: response.body.length + overheadBytes })
  }

  /** Returns the response of a call, but only to its buyer and for its request. */
  response(name: string, user: string, item: string): StoredResponse | undefined {
    const call = this.#calls.get(name)
    return call?.user === user && call.item === item ? call.response : undefined
  }
}
