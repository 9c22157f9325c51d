// Runs asynchronous work one after another.
import { MupibError } from '../../../proto/errors.ts'

export const stoppedError = (): MupibError => new MupibError('stopped', 'the service stops')

export class Mutex {
  #last: Promise<unknown> = Promise.resolve()
  #isClosed = false

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Rejects with `stopped` once closed. */
  run<T>(work: () => Promise<T>): Promise<T> {
    if (this.#isClosed) return Promise.reject(stoppedError())
    const done = this.#last.then(work)
    this.#last = done.catch(() => {})
    return done
  }

  /** Waits for the work that was given so far. Never rejects. */
  async settled(): Promise<void> {
    await this.#last
  }

  /** Accepts no more work, and waits for what there is. */
  async close(): Promise<void> {
    this.#isClosed = true
    await this.#last
  }
}

interface KeyTurns {
  running: number
  /** In order of arrival. */
  readonly waiting: Set<() => void>
}

function turnIn({ waiting }: KeyTurns, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted()
    const begin = (): void => {
      waiting.delete(begin)
      signal?.removeEventListener('abort', leave)
      resolve()
    }
    const leave = (): void => {
      waiting.delete(begin)
      reject(signal?.reason)
    }
    waiting.add(begin)
    signal?.addEventListener('abort', leave)
  })
}

/**
 * Runs a limited amount of work at once for each key, and the rest in order. So callers wait only for their own work.
 */
export class KeyedMutex<K> {
  readonly #most: number
  readonly #turns = new Map<K, KeyTurns>()

  /** `most`: how much runs at once for one key. */
  constructor(most = 1) {
    this.#most = most
  }

  /** `signal` ends the wait for a turn, with its reason. Work that has begun goes on. */
  async run<T>(key: K, work: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    const own = this.#turns.get(key) ?? { running: 0, waiting: new Set() }
    this.#turns.set(key, own)
    if (own.running < this.#most) own.running += 1
    else await turnIn(own, signal)
    try {
      return await work()
    } finally {
      // passes the place on to the next
      const [next] = own.waiting
      if (next) next()
      else own.running -= 1
      if (own.running === 0) this.#turns.delete(key)
    }
  }
}

/** Runs one piece of work for each key. Whoever asks meanwhile gets the same result. */
export class SingleFlight<K, T> {
  readonly #running = new Map<K, Promise<T>>()

  run(key: K, work: () => Promise<T>): Promise<T> {
    const running = this.#running.get(key) ?? work().finally(() => this.#running.delete(key))
    this.#running.set(key, running)
    return running
  }

  /** Waits for the work that has begun. Never rejects. */
  async settled(): Promise<void> {
    await Promise.allSettled(this.#running.values())
  }
}
