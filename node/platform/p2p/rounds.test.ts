import { expect, it } from 'vitest'
import { Rounds } from './guarded-muxer.ts'
import { networkLimits } from './limits.ts'

it('resumes in turns the connection that has waited longest and the one with the fewest bytes', async () => {
  const rounds = new Rounds()
  const resumed: number[] = []
  const all = Promise.withResolvers()
  for (const readBufferLength of [500, 400, 300, 200, 100])
    rounds.resumeLater({
      readBufferLength,
      resume() {
        rounds.charge(networkLimits.peerBurstMs + 1)
        if (resumed.push(readBufferLength) === 5) all.resolve()
        if (readBufferLength === 400) throw new Error('closed')
      },
    })
  await all.promise
  expect(resumed).toEqual([500, 100, 400, 200, 300])
})
