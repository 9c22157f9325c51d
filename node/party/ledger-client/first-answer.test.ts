import { describe, expect, it } from 'vitest'
import { firstAnswer } from './first-answer.ts'

const never = new AbortController().signal

/** Never answers, until it is stopped. */
const silent = (signal: AbortSignal): Promise<string> =>
  new Promise((_, reject) => signal.addEventListener('abort', () => reject(new Error('ended')), { once: true }))

describe('the first answer', () => {
  it('comes from the first, and nobody else is asked', async () => {
    const asked: number[] = []
    const asks = [0, 1].map(at => async () => {
      asked.push(at)
      return at
    })
    expect(await firstAnswer(asks, 10_000, never)).toBe(0)
    expect(asked).toEqual([0])
  })

  it('comes from the next if one fails, and at once', async () => {
    expect(await firstAnswer([() => Promise.reject(new Error('no')), async () => 'yes'], 100_000, never)).toBe('yes')
  })

  it('comes from the next if one is silent, which is asked no longer then', async () => {
    let ended: AbortSignal | undefined
    const first = (signal: AbortSignal): Promise<string> => {
      ended = signal
      return silent(signal)
    }
    expect(await firstAnswer([first, async () => 'yes'], 5, never)).toBe('yes')
    expect(ended!.aborted).toBe(true)
  })

  it('comes from the first after all, if it was only slow', async () => {
    let release = (_answer: string): void => {}
    const slow = new Promise<string>(resolve => {
      release = resolve
    })
    const second = (signal: AbortSignal): Promise<string> => {
      release('slow')
      return silent(signal)
    }
    expect(await firstAnswer([() => slow, second], 5, never)).toBe('slow')
  })

  it('is that of one that failed at first, if another stays silent', async () => {
    let failures = 3
    const restarting = async (): Promise<string> => (failures-- > 0 ? Promise.reject(new Error('down')) : 'back')
    expect(await firstAnswer([restarting, silent], 5, never)).toBe('back')
  })

  it('lists failures in the order of the askers, also if the first fails last', async () => {
    let fail = (_error: Error): void => {}
    const slow = new Promise<string>((_, reject) => (fail = reject))
    const quick = (): Promise<string> => {
      setImmediate(fail, new Error('slow'))
      return Promise.reject(new Error('quick'))
    }
    await expect(firstAnswer([() => slow, quick], 5, never)).rejects.toMatchObject({
      errors: [new Error('slow'), new Error('quick')],
    })
  })

  it('is all that was said where everybody fails, or the caller ends it', async () => {
    const fails = (reason: string) => () => Promise.reject(new Error(reason))
    await expect(firstAnswer([fails('a'), fails('b')], 5, never)).rejects.toMatchObject({
      errors: [new Error('a'), new Error('b')],
    })
    const ending = new AbortController()
    const asking = firstAnswer([silent, silent, silent], 100_000, ending.signal)
    ending.abort()
    await expect(asking).rejects.toMatchObject({ errors: [new Error('ended')] })
  })
})
