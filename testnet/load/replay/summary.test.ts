// What the summary of a replay holds against the network.
import { expect, it } from 'vitest'
import type { Outcome } from '../shopper.ts'
import type { Behaviour } from '../trace/trace.ts'
import { type DecidedBlock, summarize } from './summary.ts'

const outcome = (user: string, behaviour: Behaviour, result: Outcome['result'], payment = user): Outcome => ({
  purchase: { time: 0, user, vendor: 'kiosk', item: 'tea', price: 1n, behaviour },
  ...{ tokens: 1, payment, result, reason: undefined, waited: false, latencyMs: 1, lateMs: 0 },
})

const faultsOf = (outcomes: readonly Outcome[], ...tokens: DecidedBlock['tokens']) =>
  summarize(outcomes, [{ digest: 'block', state: 'decided', latencyMs: 1, tokens }], new Map(), 1).faults

const valid = { serial: 'bank-1-0', payload: 'eve', verdict: '11', use: 'consumed' } as const

it('names a token that is consumed twice, a forgery that passes, and an honest user who is not served', () => {
  expect(faultsOf([], valid, valid)).toEqual(['tokens that were consumed again: 1'])
  expect(faultsOf([outcome('eve', 'forged', 'delivered')], valid)).toEqual([expect.stringContaining('passed as valid')])
  expect(faultsOf([outcome('alice', 'honest', 'unsent')])).toEqual([expect.stringContaining('not delivered')])
})

it('finds no fault with a cheat who is caught and then declined', () => {
  const outcomes = [outcome('eve', 'altered', 'delivered'), outcome('eve', 'honest', 'declined', 'later')]
  expect(faultsOf(outcomes, valid, { ...valid, verdict: '01', use: 'none' })).toEqual([])
})

it('does not take a user for a cheat because a vendor has sold its payment again', () => {
  const outcomes = [outcome('alice', 'replay', 'delivered'), outcome('alice', 'honest', 'declined', 'later')]
  expect(faultsOf(outcomes)).toEqual([expect.stringContaining('not delivered')])
})

it('says why the first purchase was not sent', () => {
  const unsent = ['the first', 'the second'].map(error => ({ ...outcome('alice', 'honest', 'unsent'), error }))
  expect(summarize([outcome('bob', 'honest', 'delivered'), ...unsent], [], new Map(), 1).firstError).toBe('the first')
})
