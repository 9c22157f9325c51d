// Rules 10 and 3c: timeouts adapt to the network, and block times stay near the clocks. The core is validator 0 of
// four unless a test says otherwise.
import { describe, expect, test } from 'vitest'
import { ageLimitMs } from './pace.ts'
import { statusOf } from './queries.ts'
import { bounds } from './state.ts'
import { certificate, child, defaultTiming, eventsIn, genesis, Lone, only, record, votesIn } from './testing/lone.ts'

const { timeoutMs, driftMs } = defaultTiming
const limitMs = driftMs + timeoutMs
const one = child(genesis.block, 1, { records: [record(1)] })
const timeoutOf = (lone: Lone): number => statusOf(lone.core).timeoutMs

/** Ends views by nullification, with all others heard in each. */
function nullifyViews(lone: Lone, count: number): void {
  for (let i = 0; i < count; i++) lone.certificate('nullify', lone.core.view, [1, 2, 3])
}

/** Moves on to the next view that another validator leads. Its block becomes final after `afterMs`. */
function decideView(lone: Lone, afterMs: number): void {
  if (lone.core.view % 4 === 0) nullifyViews(lone, 1)
  const { view, final } = lone.core
  lone.work(view)
  const block = child(final.block, view, { time: lone.now })
  lone.propose(block)
  lone.wait(afterMs)
  lone.certificate('notarize', block)
  lone.certificate('finalize', block)
}

describe('rule 10: the view timeout', () => {
  test('a: doubles after f+2 views without a final block, up to 32 times', () => {
    const lone = new Lone()
    nullifyViews(lone, 2)
    expect(timeoutOf(lone)).toBe(timeoutMs)
    nullifyViews(lone, 1)
    expect(timeoutOf(lone)).toBe(2 * timeoutMs)
    lone.work(1)
    expect(votesIn(lone.wait(2 * timeoutMs - 1))).toEqual([])
    expect(votesIn(lone.wait(1))).toEqual(['nullify 4'])
    nullifyViews(lone, 100)
    expect(timeoutOf(lone)).toBe(timeoutMs * 2 ** bounds.timeoutDoublings)
  })

  test('a: stays as long as blocks become final between dead leaders', () => {
    const lone = new Lone()
    for (let i = 0; i < 10; i++) {
      nullifyViews(lone, 1)
      decideView(lone, 20)
    }
    expect(timeoutOf(lone)).toBe(timeoutMs)
  })

  test('a: does not count views of a leader that is skipped for its silence', () => {
    const lone = new Lone()
    // validator 3 leads views 3, 7 and 11, and is known to be silent from view 5 on
    for (let view = 1; view <= 10; view++) lone.certificate('nullify', view, [0, 1, 2])
    expect(timeoutOf(lone)).toBe(8 * timeoutMs)
    for (let view = 11; view <= 13; view++) lone.certificate('nullify', view, [0, 1, 2])
    expect(timeoutOf(lone)).toBe(8 * timeoutMs)
    lone.certificate('nullify', 14, [0, 1, 2])
    expect(timeoutOf(lone)).toBe(16 * timeoutMs)
  })

  test('b: falls to four times what recent views took, whatever the slowest leader does', () => {
    const lone = new Lone()
    nullifyViews(lone, 12)
    expect(timeoutOf(lone)).toBe(16 * timeoutMs)
    decideView(lone, 15 * timeoutMs)
    decideView(lone, 400)
    expect(timeoutOf(lone)).toBe(16 * timeoutMs)
    decideView(lone, 400)
    expect(timeoutOf(lone)).toBe(2 * timeoutMs)
  })

  test('b: rises for a node whose own timer is too short, though the others decide without it', () => {
    const lone = new Lone()
    for (let i = 0; i < 3; i++) decideView(lone, 0.9 * timeoutMs)
    decideView(lone, 1.1 * timeoutMs)
    expect(timeoutOf(lone)).toBe(timeoutMs)
    decideView(lone, 1.1 * timeoutMs)
    expect(timeoutOf(lone)).toBe(8 * timeoutMs)
  })

  test('b: forgets slow views after n newer ones', () => {
    const lone = new Lone()
    for (let i = 0; i < 3; i++) decideView(lone, 1.1 * timeoutMs)
    expect(timeoutOf(lone.restarted())).toBe(8 * timeoutMs)
    for (let i = 0; i < 3; i++) decideView(lone, 20)
    expect(timeoutOf(lone)).toBe(timeoutMs)
  })

  test('b: fast views from before a slowdown do not take it back', () => {
    const lone = new Lone()
    for (let i = 0; i < 3; i++) decideView(lone, 20)
    nullifyViews(lone, 4)
    expect(timeoutOf(lone)).toBe(2 * timeoutMs)
  })

  test('b: views that end without their proposal do not count as fast ones', () => {
    const lone = new Lone()
    nullifyViews(lone, 12)
    for (let i = 0; i < 2; i++) decideView(lone, 20)
    lone.propose(child(lone.core.final.block, lone.core.view))
    nullifyViews(lone, 1)
    expect(timeoutOf(lone)).toBe(16 * timeoutMs)
  })

  test('outlasts a restart', () => {
    const lone = new Lone()
    nullifyViews(lone, 6)
    expect(timeoutOf(lone.restarted())).toBe(4 * timeoutMs)
  })
})

describe('rule 10: the age limit', () => {
  test('a: goes on doubling after the timeout has stopped, and outlasts a restart', () => {
    const lone = new Lone()
    nullifyViews(lone, 3 * 7)
    for (const { core } of [lone, lone.restarted()]) expect(ageLimitMs(core)).toBe(limitMs * 2 ** 7)
    const told = eventsIn(lone.log).flatMap(event => (event.type === 'timeoutChanged' ? [event.timeoutMs] : []))
    expect(told).toEqual([2, 4, 8, 16, 32].map(times => times * timeoutMs))
  })

  test('b: falls again once blocks arrive young', () => {
    const lone = new Lone()
    nullifyViews(lone, 12)
    for (let i = 0; i < 3; i++) decideView(lone, 20)
    expect(ageLimitMs(lone.core)).toBe(limitMs)
  })
})

describe('rule 3c: the time of a block', () => {
  test('a block that was too old on arrival is refused, with its age, for which no clock need be to blame', () => {
    const lone = new Lone()
    const old = child(genesis.block, 1, { time: lone.now })
    lone.now += limitMs + 1
    const effects = lone.propose(old)
    expect(votesIn(effects)).toEqual(['nullify 1'])
    expect(only(effects, 'report')[0]?.event).toMatchObject({
      reason: 'its time had passed 1.5 s before it arrived',
      leader: 1,
    })
  })

  test('one that waited here for what it needs is as old as it was on arrival', () => {
    const lone = new Lone()
    const two = child(one, 2, { time: lone.now })
    lone.propose(two, certificate('notarize', one))
    lone.now += 2 * limitMs
    expect(votesIn(lone.feed({ type: 'block', block: one }))).toContain('notarize 2')
  })

  test('one that is ahead by more than the view may take is refused at once', () => {
    const lone = new Lone()
    const effects = lone.propose(child(genesis.block, 1, { time: lone.now + 300_000 }))
    expect(votesIn(effects)).toEqual(['nullify 1'])
    expect(only(effects, 'report')[0]?.event).toMatchObject({ reason: 'its time is 300.0 s ahead of this clock' })
  })

  test('status says why a proposal is held back', () => {
    const lone = new Lone()
    lone.propose(child(genesis.block, 1, { time: lone.now + driftMs + 700 }))
    expect(statusOf(lone.core).held).toBe('its time is 1.2 s ahead of this clock')
    expect(votesIn(lone.wait(700))).toEqual(['notarize 1'])
    expect(statusOf(lone.core).held).toBeUndefined()
  })

  test('a millisecond after its parent is never too far ahead, so clocks that were set back halt nothing', () => {
    const lone = new Lone()
    lone.now -= 3_600_000
    expect(votesIn(lone.propose(one))).toEqual(['notarize 1'])
  })
})
