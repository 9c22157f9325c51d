// What the wallet takes from node:crypto, node:events and node:timers/promises.

export const randomBytes = (count: number): Buffer => Buffer.from(crypto.getRandomValues(new Uint8Array(count)))

export const randomUUID = (): string => crypto.randomUUID()

/** Only spreads pauses, so a slight bias does no harm. */
export const randomInt = (below: number): number => crypto.getRandomValues(new Uint32Array(1))[0]! % below

export function timingSafeEqual(one: Uint8Array, other: Uint8Array): boolean {
  let difference = one.length ^ other.length
  for (const [at, byte] of one.entries()) difference |= byte ^ (other[at] ?? 0)
  return difference === 0
}

/** A browser has no limit on listeners. */
export function setMaxListeners(): void {}

function pause<T>(ms: number, value: T, { signal }: { readonly signal?: AbortSignal } = {}): Promise<T> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted()
    const abort = (): void => reject(signal!.reason)
    signal?.addEventListener('abort', abort)
    globalThis.setTimeout(() => {
      signal?.removeEventListener('abort', abort)
      resolve(value)
    }, ms)
  })
}

export { pause as setTimeout }
