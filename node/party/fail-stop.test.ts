import { describe, expect, it } from 'vitest'
import { FailStop } from './fail-stop.ts'

describe('a party', () => {
  it('stops with the error of its first failed write', async () => {
    const failStop = new FailStop()
    expect([await failStop.guard(Promise.resolve(1)), failStop.hasFailed]).toEqual([1, false])
    await expect(failStop.guard(Promise.reject(new Error('disk full')))).rejects.toThrow('disk full')
    failStop.stop(new Error('later'))
    await expect(failStop.failed).rejects.toThrow('disk full')
    expect(failStop.hasFailed).toBe(true)
  })

  it('reports no failure while it is closing', async () => {
    const failStop = new FailStop()
    failStop.beginClosing()
    failStop.stop(new Error('cut off'))
    expect(await Promise.race([failStop.failed, Promise.resolve('closed')])).toBe('closed')
  })
})
