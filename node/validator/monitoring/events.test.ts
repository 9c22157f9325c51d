// What a validator tells its log.
import { expect, test } from 'vitest'
import { genesisBlock } from '../../../proto/chain.ts'
import { eventOf, finalBlockEvent } from './events.ts'

test('the line of a final block has each of its fields once: the log gives the time of the line itself', () => {
  const { block } = genesisBlock('ab'.repeat(32), 'cd'.repeat(32), 1_000)
  const { event } = finalBlockEvent({ stored: { block, stateRoot: 'cd'.repeat(32) }, verdicts: {} })
  expect(event).toMatchObject({ type: 'block', height: 0, blockTime: '1970-01-01T00:00:01.000Z' })
  expect(Object.keys(event).filter(key => ['time', 'level', 'node', 'msg', 'event'].includes(key))).toEqual([])
})

test('a view that timed out names silent validators, unless this node held the proposal back itself', () => {
  const nameOf = (validator: number): string => `v${validator + 1}`
  const timedOut = { type: 'timedOut', view: 7, leader: 3, silent: [1, 2] } as const
  const fieldsOf = (held: string | undefined) =>
    eventOf({ type: 'report', event: { ...timedOut, held } }, nameOf)?.event
  expect(fieldsOf(undefined)).toEqual({ type: 'view_timed_out', view: 7, leader: 'v4', silent: ['v2', 'v3'] })
  const held = 'its time is 2.6 s ahead of this clock'
  expect(fieldsOf(held)).toEqual({ type: 'view_timed_out', view: 7, leader: 'v4', held, silent: [] })
})
