// Rules 10 and 3c: timeouts adapt to the network, and block times stay near the clocks. The core is validator 0 of
// four unless a test says otherwise.
import { describe, expect, test } from 'vitest'
import { statusOf } from './queries.ts'
import { bounds } from './state.ts'
import { certificate, child, defaultTiming, genesis, Lone, only, record, votesIn } from './testing/lone.ts'

const { timeoutMs, driftMs } = defaultTiming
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

  test('outlasts a restart', () => {
    const lone = new Lone()
    nullifyViews(lone, 6)
    const journal = only(lone.log, 'persist').flatMap(({ entries }) => entries)
    expect(timeoutOf(new Lone({ restored: { journal } }))).toBe(4 * timeoutMs)
  })
})

describe('rule 3c: the time of a block', () => {
  const limitMs = driftMs + timeoutMs

  test('a block that was too old on arrival is refused, with the difference of the clocks', () => {
    const lone = new Lone()
    const old = child(genesis.block, 1, { time: lone.now })
    lone.now += limitMs + 1
    const effects = lone.propose(old)
    expect(votesIn(effects)).toEqual(['nullify 1'])
    expect(only(effects, 'report')[0]?.event).toMatchObject({
      reason: 'its time is 1.5 s behind this clock',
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
  })
})
