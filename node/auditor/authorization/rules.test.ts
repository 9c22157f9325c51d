import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { zeroDigest } from '../../../proto/crypto/hash.ts'
import { limits } from '../../../proto/limits.ts'
import type { TokenVerdict, TransactionVerdict } from '../../../proto/verdict.ts'
import { limitAt, totalOf } from './exposure.ts'
import {
  type Credit,
  createUserState,
  heldMax,
  type PaymentAnswer,
  type QueueEffect,
  step,
  tokensOf,
  type UserEvent,
  type UserState,
  worthOfAll,
} from './rules.ts'

type State = UserState<string>
type Event = UserEvent<string>

const far = 1e12

interface Parts {
  readonly deadline?: number
  readonly payBy?: number
  readonly groups?: readonly string[]
  /** Worth of each token. */
  readonly value?: bigint
  readonly bank?: string
}

const start = (blockSize = 10, shareBp?: number): State =>
  createUserState(
    { number: 0, digest: zeroDigest },
    blockSize,
    { amount: BigInt(blockSize), w0: Math.max(1, blockSize) },
    shareBp === undefined ? undefined : { shareBp },
  )
const present = (digest: string, tokens: number, now = 0, parts: Parts = {}): Event => {
  const { deadline = far, payBy = far, groups = ['1'], value = 1n, bank = 'bank' } = parts
  const worth = new Map([[bank, BigInt(tokens) * value]])
  return { type: 'present', digest, facts: { tokens, worth, groups, deadline, payBy }, payment: digest, now }
}

/** Returns verdicts on the open block: all valid, except for the payments named. */
function verdicts(state: State, invalid: readonly string[] = []): TransactionVerdict[] {
  const { payments, pending } = state.block!
  const allValid = !payments.some(({ digest }) => invalid.includes(digest))
  return payments.map(({ digest, facts }, index) => {
    const isLast = pending && index === payments.length - 1
    const isInvalid = invalid.includes(digest)
    const token = {
      bank: zeroDigest,
      publication: 1,
      index: 0,
      verdict: isInvalid ? '10' : '11',
      reason: isInvalid ? 'duplicate' : 'valid',
      use: isInvalid ? 'none' : isLast && !allValid ? 'released' : 'consumed',
      charged: isInvalid,
      firstUse: undefined,
    } satisfies TokenVerdict
    const tokens = Array.from({ length: facts.tokens }, (_, i) => ({ ...token, index: i }))
    return { index, payload: digest, signature: new Uint8Array(64), pending: isLast, tokens }
  })
}

const decide = (state: State, invalid: readonly string[] = [], now = 0): Event => ({
  type: 'decided',
  digest: `block ${state.block!.number}`,
  transactions: verdicts(state, invalid),
  now,
})
const trust = (blockSize = 10, now = 0): Event => ({ type: 'trust', blockSize, now })

const credit: Credit<string> = {
  roomFor: () => 1n << 60n,
  mustWait: payment => payment === 'doubtful',
  hasShare: () => true,
}

/** Runs events, or functions that create an event from the state. Returns the state and the answers by payment. */
function run(state: State, ...events: (Event | ((state: State) => Event))[]) {
  const answers: Record<string, PaymentAnswer[]> = {}
  const effects: QueueEffect<string>[] = []
  let current = state
  for (const event of events) {
    const done = step(current, typeof event === 'function' ? event(current) : event, credit)
    current = done.state
    effects.push(...done.effects)
    for (const effect of done.effects)
      if (effect.type === 'answer') answers[effect.digest] = [...(answers[effect.digest] ?? []), effect.answer]
  }
  const last = (digest: string) => answers[digest]?.at(-1)
  const settled = effects.flatMap(effect => (effect.type === 'settle' ? [effect.payment.digest] : []))
  return { state: current, answers, effects, last, settled }
}

const names = (payments: readonly { digest: string }[]) => payments.map(({ digest }) => digest)

describe('the queue', () => {
  it('Q1: delivers below W, and closes with the payment that reaches it', () => {
    const { state, last, effects } = run(start(), present('a', 4), present('b', 5), present('c', 1))
    expect(last('a')).toEqual({ answer: 'approved' })
    expect(last('b')).toEqual({ answer: 'approved' })
    expect(last('c')).toEqual({ answer: 'pending', block: 1 })
    expect(state.block).toMatchObject({ number: 1, pending: true, previous: zeroDigest })
    expect(names(state.block!.payments)).toEqual(['a', 'b', 'c'])
    expect(effects.filter(({ type }) => type === 'submit')).toHaveLength(1)
  })

  it('sends no block at a flush while the W after the last one is unknown', () => {
    const flush: Event = { type: 'flush', now: 0 }
    const waiting = run(start(), present('a', 1), flush, present('b', 1), decide, flush)
    expect(waiting.state.block).toBeUndefined()
    expect(names(run(waiting.state, trust()).state.block!.payments)).toEqual(['b'])
  })

  it('Q13: takes what a lost store had approved, whatever W is, and more than one record can hold', () => {
    const restore = (digest: string, tokens: number): Event =>
      ({ ...present(digest, tokens), type: 'restore' }) as Event
    const { state, answers, effects, settled } = run(start(), restore('a', 6), restore('b', 7), restore('c', 1_000))
    expect([answers, settled]).toEqual([{}, []])
    expect(names(state.block!.payments)).toEqual(['a', 'b'])
    expect(names(state.queue)).toEqual(['c'])
    expect(state.block).toMatchObject({ pending: false })
    const full = run(state, restore('d', 1_000), restore('e', 1_000))
    expect(full.effects).toMatchObject(['d', 'e'].map(digest => ({ type: 'keep', payment: { digest } })))
    expect(run(start(), restore('f', limits.blockTokens + 1)).effects).toEqual([{ type: 'full' }])
    const later = run(full.state, decide, trust(0))
    expect(names(later.state.block!.payments)).toEqual(['c', 'd'])
    expect(names(later.state.queue)).toEqual(['e'])
    expect(effects.filter(({ type }) => type === 'keep')).toHaveLength(3)
  })

  it('Q14: lets a payment that gets no credit wait for its verdict, however small it is', () => {
    const { state, last } = run(start(), present('a', 1), present('doubtful', 1), present('c', 1))
    expect(['a', 'doubtful', 'c'].map(last)).toEqual([
      { answer: 'approved' },
      { answer: 'pending', block: 1 },
      { answer: 'pending' },
    ])
    expect(names(state.block!.payments)).toEqual(['a', 'doubtful'])
  })

  it('Q4: holds every payment between a verdict and the W that follows from it', () => {
    const flushed = run(start(), present('a', 9), { type: 'flush', now: 0 }, state => decide(state, ['a']))
    const { answers } = run(flushed.state, present('b', 9), trust(1))
    expect(answers.b).toEqual([{ answer: 'pending' }, { answer: 'pending', block: 2 }])
  })

  it('Q1: a single payment of W tokens or more is a block of its own', () => {
    const { state, last } = run(start(), present('a', 25))
    expect(last('a')).toEqual({ answer: 'pending', block: 1 })
    expect(tokensOf(state.block!.payments)).toBe(25)
  })

  it('Q2: holds what comes while a pending payment is awaited, in order', () => {
    const { state, last } = run(start(), present('a', 10), present('b', 1), present('c', 1))
    expect(names(state.held)).toEqual(['b', 'c'])
    expect(last('c')).toEqual({ answer: 'pending' })
  })

  it('Q2: holds up to a limit, and then takes nothing', () => {
    const many = Array.from({ length: heldMax }, (_, i) => present(`h${i}`, 1))
    const { state } = run(start(), present('a', 10), ...many)
    const { state: after, effects } = step(state, present('more', 1))
    expect(effects).toEqual([{ type: 'full' }])
    expect(after).toBe(state)
  })

  it('Q3: a payment that no longer fits into one record has the queue sent first', () => {
    const groups = Array.from({ length: limits.blockGroups }, (_, i) => present(`g${i}`, 1, 0, { groups: [`${i}`] }))
    const { state, last } = run(start(1_000), ...groups, present('more', 1, 0, { groups: ['more'] }))
    expect(last('more')).toEqual({ answer: 'pending' })
    expect(state.block).toMatchObject({ pending: false })
    expect(run(state, decide, trust(1_000)).last('more')).toEqual({ answer: 'approved' })
    const tokens = run(start(limits.blockTokens), present('a', limits.blockTokens - 1), present('b', 2))
    expect(tokens.last('b')).toEqual({ answer: 'pending' })
    expect(tokens.state.block).toMatchObject({ pending: false })
  })

  it('Q8: takes nothing from a blocked user', () => {
    expect(run(start(0), present('a', 1)).last('a')).toEqual({ answer: 'declined', reason: 'blocked' })
  })

  it('refuses what is past its deadline or its payBy, and keeps nothing of it', () => {
    const late = run(start(), present('a', 1, 5, { deadline: 4 }), present('b', 1, 5, { payBy: 4 }))
    expect(late.last('a')).toEqual({ answer: 'declined', reason: 'deadline_passed' })
    expect(late.last('b')).toEqual({ answer: 'declined', reason: 'pay_by_passed' })
    expect(late.effects.every(({ type }) => type === 'answer')).toBe(true)
    expect(run(start(), present('c', 1, 4, { deadline: 4, payBy: 4 })).last('c')).toEqual({ answer: 'approved' })
  })
})

describe('the verdict', () => {
  const waiting = [present('a', 6), present('b', 4), present('c', 2), present('d', 3)]

  it('Q4: delivers the pending payment if all is valid, and places the held ones when W is known', () => {
    const { state, last } = run(start(), ...waiting, decide, present('e', 1))
    expect(last('b')).toEqual({ answer: 'approved', block: 1 })
    expect(state.last).toEqual({ number: 1, digest: 'block 1' })
    expect(last('c')).toEqual({ answer: 'pending' })
    expect(names(state.held)).toEqual(['c', 'd', 'e'])
    // Q5
    const after = run(state, trust())
    expect(after.last('c')).toEqual({ answer: 'approved' })
    expect(names(after.state.queue)).toEqual(['c', 'd', 'e'])
    expect(after.state.queuedTokens).toBe(6)
  })

  it('Q4: rejects the pending payment if an earlier one is invalid, and leaves that one delivered', () => {
    const { answers, last } = run(start(), ...waiting, state => decide(state, ['a']))
    expect(last('b')).toEqual({ answer: 'declined', reason: 'block_invalid', block: 1 })
    expect(answers.a).toEqual([{ answer: 'approved' }])
  })

  it('Q4: says so if the pending payment itself is invalid', () => {
    const { last } = run(start(), ...waiting, state => decide(state, ['b']))
    expect(last('b')).toEqual({ answer: 'declined', reason: 'invalid_tokens', block: 1 })
  })

  it('Q5: checks held payments again, and goes on with the next block at once, of the W that is', () => {
    const { state, last } = run(
      start(),
      present('a', 10),
      present('b', 1, 0, { deadline: 50 }),
      present('c', 5),
      present('d', 1),
      present('e', 1),
      state => decide(state, [], 100),
      trust(6, 100),
    )
    expect(last('b')).toEqual({ answer: 'declined', reason: 'deadline_passed' })
    expect(last('d')).toEqual({ answer: 'pending', block: 2 })
    expect(names(state.block!.payments)).toEqual(['c', 'd'])
    expect(state.block).toMatchObject({ number: 2, previous: 'block 1', tokens: 6 })
    expect(names(state.held)).toEqual(['e'])
  })

  it('Q10: settles what was delivered at once, the pending one when it is accepted, and no payment twice', () => {
    expect(run(start(), ...waiting).settled).toEqual(['a'])
    expect(run(start(), ...waiting, decide, trust()).settled).toEqual(['a', 'b', 'c', 'd'])
    expect(run(start(), ...waiting, state => decide(state, ['b']), trust()).settled).toEqual(['a', 'c', 'd'])
  })
})

describe('W', () => {
  it('Q8: at 0 rejects what is held, flushes what is queued, and takes nothing more', () => {
    const pending = run(start(), present('a', 10), present('b', 1), state => decide(state, ['a']), trust(0))
    expect(pending.last('b')).toEqual({ answer: 'declined', reason: 'blocked' })
    expect(pending.state).toMatchObject({ held: [], block: undefined, blockSize: 0 })
    const queued = run(start(), present('a', 1), trust(0), present('b', 1))
    expect(queued.state.block).toMatchObject({ pending: false, tokens: 1 })
    expect(queued.last('b')).toEqual({ answer: 'declined', reason: 'blocked' })
    expect(run(queued.state, decide, trust(0)).state).toMatchObject({ block: undefined, queue: [] })
  })

  it('Q8: at 0 while a block is awaited leaves the pending payment to its verdict', () => {
    const { state, last } = run(start(), present('a', 10), present('b', 1), trust(0))
    expect(last('b')).toEqual({ answer: 'declined', reason: 'blocked' })
    expect(run(state, decide).last('a')).toEqual({ answer: 'approved', block: 1 })
  })

  it('Q9: lowered to the queue by another auditor flushes it, with nothing pending', () => {
    const { state } = run(start(), present('a', 4), trust(5), present('b', 1, 0), trust(5))
    expect(state.block).toMatchObject({ pending: true, tokens: 5 })
    const lowered = run(start(), present('a', 4), trust(4), present('b', 3))
    expect(lowered.state.block).toMatchObject({ pending: false, tokens: 4 })
    // submitted tokens are at risk as well
    expect(lowered.last('b')).toEqual({ answer: 'pending' })
  })

  it('Q9: lowered while a block is awaited flushes after it', () => {
    const { state } = run(start(), present('a', 1), { type: 'flush', now: 0 }, present('b', 6), trust(5))
    expect(names(state.block!.payments)).toEqual(['a'])
    const after = run(state, decide, trust(5))
    expect(after.state.block).toMatchObject({ number: 2, pending: false, tokens: 6 })
  })
})

describe('money', () => {
  it('Q1: a payment that reaches the limit of the user waits, however few tokens it has', () => {
    const dear = { value: 5n, bank: 'gold' }
    const { state, last } = run(start(), present('a', 1, 0, dear), present('b', 3), present('c', 1, 0, dear))
    expect(last('b')).toEqual({ answer: 'approved' })
    expect(last('c')).toEqual({ answer: 'pending', block: 1 })
    expect(state.worth).toEqual(
      new Map([
        ['gold', 10n],
        ['bank', 3n],
      ]),
    )
    expect(run(state, decide, trust()).state.worth).toEqual(new Map())
  })

  it('Q1: the limit falls with W', () => {
    const { last } = run(start(), trust(5), present('a', 1, 0, { value: 4n }), present('b', 1))
    expect([last('a'), last('b')]).toMatchObject([{ answer: 'approved' }, { answer: 'pending', block: 1 }])
  })

  it('Q12: rejects tokens of a bank that has no room left, held ones too', () => {
    const gold = { bank: 'gold' }
    const roomFor = (bank: string): bigint => (bank === 'gold' ? 4n : 100n)
    const told = (state: State, event: Event) => {
      const after = step(state, event, { ...credit, roomFor })
      return {
        state: after.state,
        answers: after.effects.flatMap(each => (each.type === 'answer' ? [each.answer] : [])),
      }
    }
    const first = told(start(), present('a', 3, 0, gold))
    expect(first.answers).toEqual([{ answer: 'approved' }])
    expect(told(first.state, present('b', 2, 0, gold)).answers).toEqual([{ answer: 'declined', reason: 'bank_limit' }])
    expect(told(first.state, present('b', 2)).answers).toEqual([{ answer: 'approved' }])
    const held = run(start(), present('a', 10), present('b', 5, 0, gold), present('c', 1, 0, gold), decide).state
    expect(told(held, trust()).answers).toEqual([{ answer: 'declined', reason: 'bank_limit' }, { answer: 'approved' }])
  })
})

describe('early checking', () => {
  it('Q11: sends the queue ahead at its share of W, and nobody waits', () => {
    const { state, last } = run(start(10, 4_500), present('a', 4), present('b', 1), present('c', 4))
    expect(['a', 'b', 'c'].map(last)).toEqual(Array.from({ length: 3 }, () => ({ answer: 'approved' })))
    expect(names(state.block!.payments)).toEqual(['a', 'b'])
    expect(state.block).toMatchObject({ pending: false })
    // the payments that were queued in the meantime have not reached the share
    expect(run(state, decide, trust()).state).toMatchObject({ block: undefined, queuedTokens: 4 })
    // the queue is sent once it has
    expect(run(state, decide, trust(8)).state.block).toMatchObject({ number: 2, pending: false, tokens: 4 })
  })

  it('Q11: counts what is in flight until the verdict, and then places what was held', () => {
    const { state, last } = run(start(10, 5_000), present('a', 5), present('b', 4), present('c', 1))
    expect(last('b')).toEqual({ answer: 'approved' })
    expect(last('c')).toEqual({ answer: 'pending' })
    const after = run(state, decide, trust())
    expect(after.last('c')).toEqual({ answer: 'approved' })
    expect(names(after.state.block!.payments)).toEqual(['b', 'c'])
    const large = run(start(10, 5_000), present('a', 5), present('b', 12), decide, trust())
    expect(large.last('b')).toEqual({ answer: 'pending', block: 2 })
    expect(large.state.block).toMatchObject({ pending: true, tokens: 12 })
  })
})

describe('a flush', () => {
  const flush: Event = { type: 'flush', now: 0 }

  it('Q6: sends the queue with nothing pending, and holds nobody', () => {
    const { state, last } = run(start(), present('a', 3), flush, present('b', 3))
    expect(state.block).toMatchObject({ pending: false })
    expect(last('b')).toEqual({ answer: 'approved' })
    // Q3: but a second block waits for the first one, and for the W that follows from it
    const more = run(state, present('c', 8), decide)
    expect(more.answers.c).toEqual([{ answer: 'pending' }])
    expect(run(more.state, present('d', 1)).last('d')).toEqual({ answer: 'pending' })
    const after = run(more.state, trust())
    expect(after.last('c')).toEqual({ answer: 'pending', block: 2 })
    expect(after.state.block).toMatchObject({ pending: true, number: 2 })
  })

  it('Q6: waits for what is awaited, and goes through to the end', () => {
    const { state } = run(start(), present('a', 10), present('b', 2), flush)
    expect(state.flushBefore).toBeGreaterThan(0)
    const after = run(state, decide, trust())
    expect(names(after.state.block!.payments)).toEqual(['b'])
    const last = run(after.state, decide, trust())
    expect(last.state).toMatchObject({ flushBefore: 0, block: undefined, queue: [], held: [] })
  })

  it('Q6: is nothing if nothing is open', () => {
    expect(run(start(), flush)).toMatchObject({ effects: [], state: { flushBefore: 0 } })
  })
})

describe('a refused block', () => {
  const refused: Event = { type: 'refused', refusal: 'certificate_dead', now: 0 }

  it('Q7: frees its number, rejects the pending payment, keeps the delivered ones, and takes nothing until a flush', () => {
    const { state, last, effects } = run(start(), present('a', 6), present('b', 4), present('c', 1), refused)
    expect(last('b')).toEqual({ answer: 'declined', reason: 'block_refused' })
    expect(names(state.queue)).toEqual(['a'])
    expect(names(state.held)).toEqual(['c'])
    expect(effects.some(({ type }) => type === 'discard')).toBe(true)
    expect(run(state, present('d', 1)).last('d')).toEqual({ answer: 'declined', reason: 'block_refused' })
    // a W that comes from another auditor's block does not change this
    expect(run(state, trust(3))).toMatchObject({ effects: [], state: { blockSize: 3, block: undefined } })
    const again = run(state, { type: 'flush', now: 0 })
    expect(again.last('c')).toEqual({ answer: 'approved' })
    expect(again.state.block).toMatchObject({ number: 1, pending: false })
    expect(names(again.state.block!.payments)).toEqual(['a', 'c'])
  })

  it('Q7: makes two blocks of what one record cannot hold', () => {
    const wide = (name: string): Event =>
      present(name, 150, 0, { groups: Array.from({ length: 150 }, (_, at) => `${name}${at}`) })
    const flush: Event = { type: 'flush', now: 0 }
    const { state } = run(start(400), wide('a'), flush, wide('b'), refused, flush)
    expect([names(state.block!.payments), names(state.queue), state.queuedTokens]).toEqual([['a'], ['b'], 150])
    expect(names(run(state, decide, trust(400)).state.block!.payments)).toEqual(['b'])
  })
})

// --- properties over random histories ---

type Move =
  | { readonly move: 'pay'; readonly tokens: number; readonly lifetime: number }
  | { readonly move: 'verdict'; readonly invalid: number }
  | { readonly move: 'trust'; readonly lower: number }
  | { readonly move: 'refuse' }
  | { readonly move: 'flush' }

const moves = fc.array(
  fc.oneof(
    {
      weight: 8,
      arbitrary: fc.record({
        move: fc.constant('pay' as const),
        tokens: fc.integer({ min: 1, max: 14 }),
        lifetime: fc.integer({ min: 1, max: 60 }),
      }),
    },
    { weight: 4, arbitrary: fc.record({ move: fc.constant('verdict' as const), invalid: fc.nat(7) }) },
    { weight: 4, arbitrary: fc.record({ move: fc.constant('trust' as const), lower: fc.nat(1) }) },
    { weight: 1, arbitrary: fc.record({ move: fc.constant('refuse' as const) }) },
    { weight: 1, arbitrary: fc.record({ move: fc.constant('flush' as const) }) },
  ),
  { maxLength: 80 },
)

/** The refused payment returns to a queue that has reached W without it. */
const refusedWhileQueueing: Move[] = [
  { move: 'pay', tokens: 3, lifetime: 60 },
  { move: 'flush' },
  { move: 'pay', tokens: 7, lifetime: 60 },
  { move: 'pay', tokens: 3, lifetime: 60 },
  { move: 'refuse' },
  { move: 'flush' },
]

/** Plays a history, and calls `look` after every step. */
function play(
  history: readonly Move[],
  look: (event: Event, before: State, after: State, effects: readonly QueueEffect<string>[]) => void,
  shareBp?: number,
  value = 1n,
): State {
  let state = start(10, shareBp)
  history.forEach((move, now) => {
    let event: Event
    if (move.move === 'pay')
      event = present(`p${now}`, move.tokens, now, { deadline: now + move.lifetime, value: now % 2 ? value : 1n })
    else if (move.move === 'flush') event = { type: 'flush', now }
    else if (move.move === 'trust') event = trust(Math.max(0, state.blockSize - move.lower), now)
    else if (!state.block) return
    else if (move.move === 'refuse') event = { type: 'refused', refusal: 'certificate_dead', now }
    else {
      const at = state.block.payments[move.invalid]
      event = decide(state, at ? [at.digest] : [], now)
    }
    const done = step(state, event)
    look(event, state, done.state, done.effects)
    state = done.state
  })
  return state
}

describe('in any history', () => {
  it('no payload is decided by two blocks, and none changes its final answer', async () => {
    await fc.assert(
      fc.property(moves, history => {
        const decidedBy = new Map<string, number>()
        const final = new Map<string, PaymentAnswer>()
        play(history, (event, before, _after, effects) => {
          if (event.type === 'decided')
            for (const { digest } of before.block!.payments) {
              expect(decidedBy.has(digest)).toBe(false)
              decidedBy.set(digest, before.block!.number)
            }
          for (const effect of effects) {
            if (effect.type !== 'answer') continue
            expect(final.has(effect.digest)).toBe(false)
            if (effect.answer.answer !== 'pending') final.set(effect.digest, effect.answer)
          }
        })
      }),
    )
  })

  it('payments keep their order through queue, blocks and holding', async () => {
    await fc.assert(
      fc.property(moves, history => {
        const order: number[] = []
        play(history, (event, before, after) => {
          if (event.type === 'decided') order.push(...before.block!.payments.map(({ sequence }) => sequence))
          const open = [...(after.block?.payments ?? []), ...after.queue, ...after.held].map(({ sequence }) => sequence)
          const all = [...order, ...open]
          expect(all).toEqual([...all].sort((a, b) => a - b))
        })
      }),
    )
  })

  it('only a last payment is pending, and a block without it stays below W', async () => {
    await fc.assert(
      fc.property(moves, history => {
        play(history, (_event, before, after, effects) => {
          for (const effect of effects) {
            if (effect.type !== 'submit' || !effect.block.pending) continue
            expect(effect.block.tokens).toBe(tokensOf(effect.block.payments))
            expect(effect.block.tokens).toBeGreaterThanOrEqual(after.blockSize)
            expect(tokensOf(effect.block.payments.slice(0, -1))).toBeLessThan(after.blockSize)
          }
          expect(after.queuedTokens).toBe(tokensOf(after.queue))
          if (after.block?.pending && before.block === after.block) expect(after.queue).toEqual(before.queue)
        })
      }),
      { examples: [[refusedWhileQueueing]] },
    )
  })

  it('nobody waits while what was delivered since the last verdict stays below W', async () => {
    await fc.assert(
      fc.property(moves, fc.option(fc.integer({ min: 1, max: 10_000 }), { nil: undefined }), (history, shareBp) => {
        play(
          history,
          (event, before, _after, effects) => {
            if (event.type !== 'present' || before.awaitsTrust || before.block?.pending) return
            const exposed = before.queuedTokens + (before.block?.tokens ?? 0) + event.facts.tokens
            if (before.held.length > 0 || exposed >= before.blockSize) return
            const [told] = effects.filter(effect => effect.type === 'answer')
            expect(told?.answer.answer).not.toBe('pending')
          },
          shareBp,
        )
      }),
    )
  })

  it('what is delivered and not verified stays below W and below the limit of the user', async () => {
    const shares = fc.option(fc.integer({ min: 1, max: 10_000 }), { nil: undefined })
    await fc.assert(
      fc.property(moves, shares, fc.bigInt({ min: 1n, max: 9n }), (history, shareBp, value) => {
        play(
          history.filter(({ move }) => move !== 'refuse'),
          (event, before, after) => {
            if (event.type !== 'present' || after.queuedTokens === before.queuedTokens || after.block?.pending) return
            expect(after.queuedTokens + (after.block?.tokens ?? 0)).toBeLessThan(before.blockSize)
            expect(totalOf(after.worth)).toBeLessThan(limitAt(after.limit, before.blockSize))
            expect(after.worth).toEqual(worthOfAll([...(after.block?.payments ?? []), ...after.queue]))
          },
          shareBp,
          value,
        )
      }),
    )
  })

  it('numbers follow one another, and each block names the one before', async () => {
    await fc.assert(
      fc.property(moves, history => {
        play(history, (event, before, after, effects) => {
          for (const effect of effects)
            if (effect.type === 'submit') expect(effect.block.previous).toBe(after.last.digest)
          if (event.type === 'decided') expect(after.last.number).toBe(before.last.number + 1)
          if (after.block) expect(after.block.number).toBe(after.last.number + 1)
        })
      }),
    )
  })

  it('what is kept is what is open: the store can put the state together again after any step', async () => {
    await fc.assert(
      fc.property(moves, history => {
        const kept = new Map<string, number>()
        const answers = new Map<string, PaymentAnswer>()
        play(history, (_event, _before, after, effects) => {
          for (const effect of effects) {
            if (effect.type === 'keep') kept.set(effect.payment.digest, effect.payment.sequence)
            else if (effect.type === 'drop') kept.delete(effect.payment.digest)
            else if (effect.type === 'answer') answers.set(effect.digest, effect.answer)
          }
          const open = [...kept].sort(([, a], [, b]) => a - b).map(([digest]) => digest)
          const inBlock = new Set(names(after.block?.payments ?? []))
          const outside = open.filter(digest => !inBlock.has(digest))
          expect(names(after.queue)).toEqual(outside.filter(digest => answers.get(digest)?.answer === 'approved'))
          expect(names(after.held)).toEqual(outside.filter(digest => answers.get(digest)?.answer === 'pending'))
          expect(open.filter(digest => inBlock.has(digest))).toEqual(names(after.block?.payments ?? []))
        })
      }),
    )
  })

  it('after a flush and the verdicts nothing is open', async () => {
    await fc.assert(
      fc.property(moves, history => {
        let state = play(history, () => {})
        state = step(state, { type: 'flush', now: 1_000 }).state
        for (let i = 0; state.block || state.awaitsTrust; i++) {
          expect(i).toBeLessThan(100)
          if (state.block) state = step(state, decide(state, [], 1_000)).state
          state = step(state, trust(state.blockSize, 1_000)).state
        }
        expect(state).toMatchObject({ queue: [], held: [], flushBefore: 0 })
      }),
    )
  })
})
