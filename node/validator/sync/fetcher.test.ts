import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { MupibError } from '../../../proto/errors.ts'
import { type Attempt, Fetcher, type Patience } from './fetcher.ts'

beforeEach(() => void vi.useFakeTimers({ toFake: ['performance'] }))
afterEach(() => void vi.useRealTimers())

interface Asked extends Patience {
  readonly peer: number
  readonly slowness: number
}

/**
 * Pursues something until so many answers have come, and says who was asked, for how much and with what patience. A peer that is too slow sends
 * something all the time, or nothing for long.
 */
async function pursue(
  answers: number,
  isTooSlow: (asked: Asked) => boolean,
  isSilent = false,
  partial: Attempt = 'progress',
): Promise<Asked[]> {
  const asked: Asked[] = []
  let left = answers
  await new Promise<void>((resolve, reject) => {
    const fetcher = new Fetcher({
      async request(peer, request, patience) {
        const now = { peer, slowness: request.type === 'certificates' ? request.view : 0, ...patience }
        asked.push(now)
        if (isTooSlow(now)) {
          vi.advanceTimersByTime(isSilent ? patience.silenceMs : patience.timeoutMs)
          throw new MupibError('timeout', 'too slow')
        }
        return { type: 'certificates', certificates: [] }
      },
      peers: () => [0, 1, 2],
      blame: () => {},
      failed: reject,
    })
    const request = (slowness: number) => ({ type: 'certificates' as const, view: slowness })
    fetcher.pursue(
      'it',
      undefined,
      () => true,
      request,
      () => {
        if (--left > 0) return partial
        resolve()
        return 'done'
      },
    )
  })
  return asked
}

it('asks for less, and waits longer for it, until a slow link can answer', async () => {
  const asked = await pursue(3, ({ slowness }) => slowness < 3)
  // what two of three peers have shown holds for the third
  expect(asked.slice(0, 6).map(({ slowness }) => slowness)).toEqual([0, 0, 1, 1, 2, 2])
  expect(asked.find(({ slowness }) => slowness === 3)!.timeoutMs).toBe(8 * asked[0]!.timeoutMs)
})

it('takes a request that failed at once for no fast answer', async () => {
  let failures = 0
  const asked = await pursue(1, ({ slowness }) => {
    if (slowness === 2 && failures++ < 3) throw new MupibError('unreachable', 'its stream was cut')
    return slowness < 2
  })
  const slownesses = asked.map(({ slowness }) => slowness)
  expect(slownesses).toEqual(slownesses.toSorted())
})

it('asks a peer that was too slow only once while others answer', async () => {
  const asked = await pursue(20, ({ peer }) => peer === 1)
  expect(asked.filter(({ peer }) => peer === 1)).toHaveLength(1)
  expect(asked.at(-1)!.slowness).toBe(0)
})

it('neither waits for a peer that timed out nor asks others for less, while those have nothing yet', async () => {
  const asked = await pursue(7, ({ peer }) => peer === 1, false, 'next')
  expect(asked.filter(({ peer }) => peer === 1)).toHaveLength(1)
  expect(asked.filter(({ slowness }) => slowness > 0)).toEqual([])
})

it('learns that links are slow although one peer answers at once', async () => {
  const asked = await pursue(12, ({ peer, slowness }) => peer > 0 && slowness < 2, false, 'next')
  expect(asked.some(({ peer, slowness }) => peer > 0 && slowness === 2)).toBe(true)
})

it('waits longer for the first bytes while no peer sends any', async () => {
  const asked = await pursue(1, ({ silenceMs }) => silenceMs < 10_000, true)
  expect(asked.at(-1)!.silenceMs).toBeGreaterThan(10_000)
  const withLiar = await pursue(20, ({ peer }) => peer === 1, true)
  expect(new Set(withLiar.map(({ silenceMs }) => silenceMs)).size).toBe(1)
})

/** Fetches three runs from peers 1 and 2, which are too slow at first, while peer 0 lies. Returns who was asked. */
async function besideLiar(lie: Attempt, isTooSlow: (asked: Patience, before: number) => boolean): Promise<number[]> {
  const asked: number[] = []
  let left = 3
  await new Promise<void>((resolve, reject) => {
    const fetcher = new Fetcher({
      async request(peer, _request, patience) {
        const before = asked.filter(one => one === peer).length
        asked.push(peer)
        if (peer === 0) vi.advanceTimersByTime(lie === 'progress' ? 1_900 : 0)
        else if (isTooSlow(patience, before)) {
          vi.advanceTimersByTime(patience.silenceMs)
          throw new MupibError('timeout', 'too slow')
        }
        return { type: 'certificates', certificates: [] }
      },
      peers: () => [0, 1, 2],
      blame: () => {},
      failed: reject,
    })
    const isWanted = (): boolean => {
      if (asked.length > 40) reject(new Error(`it does not end: ${asked}`))
      return asked.length <= 40
    }
    const attempt = (peer: number): Attempt => {
      if (peer === 0) return lie
      if (--left > 0) return 'progress'
      resolve()
      return 'done'
    }
    fetcher.pursue('it', undefined, isWanted, () => ({ type: 'certificates', view: 1 }), attempt)
  })
  return asked
}

it.for(['next', 'progress'] as const)('returns to peers that timed out once, if a liar only brings: %s', async lie => {
  await besideLiar(lie, (_, before) => before === 0)
})

it('waits longer for the first bytes although a liar answers at once', async () => {
  await besideLiar('next', ({ silenceMs }) => silenceMs < 4_000)
})

it('asks a peer that is slow on purpose only once while others answer', async () => {
  expect((await besideLiar('progress', () => false)).filter(peer => peer === 0)).toHaveLength(1)
})

it('starts a fetch under the same name right after it has found the last one unwanted', async () => {
  const response = { type: 'certificates', certificates: [] } as const
  const fetcher = new Fetcher({ request: async () => response, peers: () => [0], blame: () => {}, failed: () => {} })
  const request = () => ({ type: 'certificates', view: 1 }) as const
  let isWanted = false
  let attempts = 0
  const attempt = (): Attempt => {
    attempts += 1
    return 'done'
  }
  fetcher.pursue('it', undefined, () => isWanted, request, attempt)
  isWanted = true
  fetcher.pursue('it', undefined, () => isWanted, request, attempt)
  await new Promise(setImmediate)
  expect(attempts).toBe(1)
})

it('asks a peer that held up one fetch last in the following ones, unless they prefer it, and not for ever', async () => {
  const fetcher = new Fetcher({
    async request(peer) {
      if (peer === 1) vi.advanceTimersByTime(1_900)
      return { type: 'certificates', certificates: [] }
    },
    peers: () => [0, 1, 2],
    blame: () => {},
    failed: () => {},
  })
  const request = () => ({ type: 'certificates' as const, view: 1 })
  const askedFirst = (name: string, preferred?: number) =>
    new Promise<number>(resolve => {
      const attempt = (peer: number): Attempt => {
        resolve(peer)
        return 'done'
      }
      fetcher.pursue(name, preferred, () => true, request, attempt)
    })
  for (const name of ['first', 'again']) expect(await askedFirst(name, 1)).toBe(1)
  for (const name of ['a', 'b', 'c']) expect(await askedFirst(name)).not.toBe(1)
  vi.advanceTimersByTime(60_000)
  expect([await askedFirst('d'), await askedFirst('e'), await askedFirst('f')]).toContain(1)
})

it('a new link wakes only the fetches that may ask its peer', async () => {
  const fetcher = new Fetcher({ request: vi.fn(), peers: () => [], blame: () => {}, failed: () => {} })
  const rounds = { any: 0, 1: 0, 2: 0 }
  for (const only of [undefined, 1, 2] as const) {
    const wanted = () => ++rounds[only ?? 'any'] > 0
    fetcher.pursue(`${only}`, only, wanted, vi.fn(), () => 'next', only)
  }
  fetcher.wake(1)
  await new Promise(resolve => process.nextTick(resolve))
  await new Promise(resolve => process.nextTick(resolve))
  expect(rounds).toEqual({ any: 2, 1: 2, 2: 1 })
  fetcher.stop()
})
