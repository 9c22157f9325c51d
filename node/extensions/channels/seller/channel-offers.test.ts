import { expect, it } from 'vitest'
import { numbered } from '../../../testing/p2p.ts'
import { type Accepted, checkRoom } from './channel-offers.ts'

const client = numbered(0)

/** Asks for room at a till where others have so many open channels, and the client has `own`. */
function asking(others: number, own: number, windowMs = 60_000, differing: object = {}): () => void {
  const holders = [...Array(own).fill(client), ...Array.from({ length: others }, (_, at) => numbered(at + 1))]
  const live = holders.map(client => ({ terms: { client, windowMs }, state: 'open', ...differing }) as Accepted)
  return () => checkRoom(live, client, windowMs)
}

it('a till takes no more channels than it can claim in a tenth of its window, or a minute', () => {
  expect(asking(1_199, 0)).not.toThrow()
  expect(asking(1_200, 0)).toThrow('as it can claim in time')
  expect(asking(1_200, 0, 600_000)).toThrow('in time')
  expect(asking(2_399, 0, 1_200_000)).not.toThrow()
  expect(asking(1_199, 0, 1_000)).not.toThrow()
  expect(asking(1_200, 0, 1_200_000, { terms: { client: numbered(1), windowMs: 60_000 } })).toThrow('in time')
})

it('the second half of its room is for clients who have few', () => {
  expect(asking(536, 63)).not.toThrow()
  expect(asking(600, 3)).not.toThrow()
  expect(asking(596, 4)).toThrow('this client has 4 channels')
  expect(asking(500, 4, 600_000, { state: undefined })).toThrow('this client has 4 channels')
})

it('channels with nothing to claim count only against their own client', () => {
  expect(asking(1_200, 63, 60_000, { needsNoClaim: true })).not.toThrow()
  expect(asking(0, 64, 60_000, { needsNoClaim: true })).toThrow('this client has 64 channels')
})
