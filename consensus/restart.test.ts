// Rule 8: restarts, held votes, what is sent again, and what the WAL keeps. The core is validator 0 of four
// unless a test says otherwise.
import { describe, expect, test } from 'vitest'
import { zeroDigest } from '../proto/crypto/hash.ts'
import { heldVotesOf } from './queries.ts'
import { bounds } from './state.ts'
import {
  certificate,
  certificatesIn,
  child,
  committed,
  defaultTiming,
  eventsIn,
  genesis,
  Lone,
  only,
  proposal,
  proposalsIn,
  record,
  toyOutcome,
  vote,
  votesIn,
} from './testing/lone.ts'
import type { HeldVotes, WalEntry } from './types.ts'

const { timeoutMs } = defaultTiming
const one = child(genesis.block, 1, { records: [record(1)] })
const two = child(one, 2)
const three = child(two, 3)
const tipOf = (block: typeof one) => ({ block, outcome: toyOutcome(block) })

const ownVote = (...args: Parameters<typeof vote>): WalEntry => ({ type: 'ownVote', vote: vote(...args) })
const seen = (...args: Parameters<typeof certificate>): WalEntry => ({
  type: 'certificate',
  certificate: certificate(...args),
})
const held = (view: number, ...votes: ReturnType<typeof vote>[]): HeldVotes => ({ view, votes, proposal: undefined })

describe('8a: nothing is signed before q−1 others told what they hold', () => {
  test('asks at the start, and follows meanwhile', () => {
    const lone = new Lone({ mayNotSignYet: true })
    expect(only(lone.log, 'askHeldVotes')).toHaveLength(1)
    lone.work(1)
    lone.propose(one)
    lone.certificate('notarize', one)
    expect(committed(lone.certificate('finalize', one))).toHaveLength(1)
    expect(votesIn([...lone.log, ...lone.wait(20 * timeoutMs)])).toEqual([])
  })

  test('neither proposes nor joins others in giving up meanwhile', () => {
    const lone = new Lone({ self: 1, mayNotSignYet: true })
    expect(only(lone.work(1), 'build')).toEqual([])
    expect(votesIn([...lone.vote(2, 'nullify', 1), ...lone.vote(3, 'nullify', 1)])).toEqual([])
  })

  test('q−1 distinct others count, an empty answer too, a second answer of one does not', () => {
    const lone = new Lone({ mayNotSignYet: true })
    lone.propose(one)
    lone.feed({ type: 'heldVotes', from: 1, held: undefined })
    expect(votesIn(lone.feed({ type: 'heldVotes', from: 1, held: undefined }))).toEqual([])
    expect(votesIn(lone.feed({ type: 'heldVotes', from: 2, held: undefined }))).toEqual(['notarize 1'])
  })

  test('the time spent asking is nobody’s timeout', () => {
    const lone = new Lone({ mayNotSignYet: true })
    lone.work(1)
    lone.now += 2 * defaultTiming.idleMs
    for (const from of [1, 2]) expect(votesIn(lone.feed({ type: 'heldVotes', from, held: undefined }))).toEqual([])
    expect(votesIn(lone.wait(timeoutMs))).toEqual(['nullify 1'])
  })

  test('a core keeps the newest votes of the others and writes them down with its next urgent write', () => {
    const lone = new Lone()
    lone.vote(2, 'notarize', one)
    lone.vote(2, 'nullify', 1)
    lone.vote(3, 'nullify', 7)
    lone.vote(3, 'nullify', 6)
    expect(heldVotesOf(lone.core, 2)).toEqual(held(1, vote(2, 'notarize', one), vote(2, 'nullify', 1)))
    expect(heldVotesOf(lone.core, 3)).toEqual(held(7, vote(3, 'nullify', 7)))
    const [persist] = only(lone.propose(one), 'persist').filter(({ urgent }) => urgent)
    const written = persist?.entries.flatMap(entry => (entry.type === 'newestVotes' ? [entry.validator] : []))
    expect(written?.sort()).toEqual([1, 2, 3])
    const again = new Lone({ restored: { journal: persist?.entries ?? [] } })
    expect(heldVotesOf(again.core, 3)).toEqual(held(7, vote(3, 'nullify', 7)))
  })

  test('its own answer does not count', () => {
    const lone = new Lone({ mayNotSignYet: true })
    for (const from of [0, 1]) lone.feed({ type: 'heldVotes', from, held: undefined })
    expect(votesIn(lone.propose(one))).toEqual([])
  })

  test('a repeated vote takes no second place among the newest, and a proposal that follows is kept bare', () => {
    const lone = new Lone()
    for (let i = 0; i < bounds.newestVotes; i++) lone.vote(2, 'notarize', two)
    lone.vote(2, 'nullify', 2)
    lone.propose(two, certificate('notarize', one))
    const votes = held(2, vote(2, 'notarize', two), vote(2, 'nullify', 2))
    expect(heldVotesOf(lone.core, 2)).toEqual({ ...votes, proposal: proposal(two) })
  })

  test('newest votes that are on disk are not written again', () => {
    const lone = new Lone()
    lone.vote(2, 'notarize', one)
    lone.propose(one)
    lone.vote(2, 'notarize', one)
    lone.work(1)
    expect(only(lone.wait(timeoutMs), 'persist')).toMatchObject([{ entries: [ownVote(0, 'nullify', 1)] }])
  })
})

describe('8b: stored votes are sent again as stored', () => {
  test('those of the view, with the stored proposal; nothing is signed anew', () => {
    const own = proposal(one)
    const journal: WalEntry[] = [
      { type: 'block', block: one },
      { type: 'ownProposal', proposal: own },
      ownVote(1, 'notarize', one),
    ]
    const lone = new Lone({ self: 1, restored: { journal } })
    expect(proposalsIn(lone.log)).toEqual([own])
    expect(votesIn(lone.log)).toEqual(['notarize 1'])
    expect(only([...lone.log, ...lone.work(2)], 'build')).toEqual([])
  })

  test('a block that was voted for is executed again, and its chain goes on', () => {
    const journal = [{ type: 'block', block: one }, ownVote(0, 'notarize', one)] satisfies WalEntry[]
    const lone = new Lone({ restored: { journal } })
    lone.vote(1, 'notarize', one)
    expect(votesIn(lone.vote(2, 'notarize', one))).toEqual(['finalize 1'])
    expect(committed(lone.certificate('finalize', one))).toHaveLength(1)
  })

  test('a vote leads back into its view, a Finalize beyond it, though the certificates of that time are lost', () => {
    const lone = new Lone({ restored: { journal: [ownVote(0, 'nullify', 5)] } })
    expect(lone.core.view).toBe(5)
    const finalized = new Lone({ restored: { journal: [ownVote(0, 'finalize', one)] } })
    expect(finalized.core.view).toBe(2)
    finalized.work(1)
    for (const signer of [1, 2]) finalized.vote(signer, 'nullify', 1)
    expect(votesIn([...finalized.log, ...finalized.wait(20 * timeoutMs)])).not.toContain('nullify 1')
  })

  test('a notarization that was seen is finalized now, unless the view was nullified', () => {
    const block: WalEntry = { type: 'block', block: one }
    const lone = new Lone({ restored: { journal: [block, ownVote(0, 'notarize', one), seen('notarize', one)] } })
    expect(votesIn(lone.log)).toEqual(['finalize 1'])
    const given = new Lone({ restored: { journal: [block, ownVote(0, 'nullify', 1), seen('notarize', one)] } })
    expect(votesIn(given.log)).toEqual([])
    expect(given.core.view).toBe(2)
  })

  test('a finalization in the WAL whose commit was lost is committed', () => {
    const lone = new Lone({ restored: { journal: [{ type: 'block', block: one }, seen('finalize', one)] } })
    expect(committed(lone.log)).toHaveLength(1)
  })

  test('a leader that dies before it has voted for its proposal makes no second one', () => {
    const lone = new Lone({ self: 1 })
    lone.answer = () => undefined
    lone.work(1)
    const made = proposalsIn(lone.feed({ type: 'built', view: 1, parent: genesis.block.digest, records: [record(1)] }))
    expect(made).toHaveLength(1)
    const again = lone.restarted()
    again.work(2)
    expect([proposalsIn(again.log), votesIn(again.log), only(again.log, 'build')]).toEqual([made, ['notarize 1'], []])
  })

  test('the stored vote of a single validator is a quorum', () => {
    const journal = [{ type: 'block', block: one }, ownVote(0, 'notarize', one)] satisfies WalEntry[]
    expect(committed(new Lone({ validators: 1, restored: { journal } }).log)).toEqual([tipOf(one)])
  })

  test('a stored Finalize is not signed a second time', () => {
    const lone = new Lone({ restored: { journal: [seen('notarize', one), ownVote(0, 'finalize', one)] } })
    expect([votesIn(lone.log), only(lone.log, 'persist')]).toEqual([['finalize 1'], []])
  })
})

describe('8c: votes that the WAL lacks suspend the node', () => {
  test('a vote, or a proposal, in a view not decided at the start', () => {
    const lone = new Lone({ mayNotSignYet: true })
    const effects = lone.feed({ type: 'heldVotes', from: 1, held: held(1, vote(0, 'notarize', one)) })
    lone.feed({ type: 'heldVotes', from: 2, held: undefined })
    lone.feed({ type: 'heldVotes', from: 3, held: undefined })
    expect(only(effects, 'persist')).toEqual([
      { type: 'persist', entries: [{ type: 'suspended', view: 1 }], urgent: true },
    ])
    expect(votesIn([...lone.log, ...lone.propose(one), ...lone.wait(20 * timeoutMs)])).toEqual([])

    const leader = new Lone({ self: 1, mayNotSignYet: true })
    leader.feed({ type: 'heldVotes', from: 2, held: { view: 1, votes: [], proposal: proposal(one) } })
    expect(leader.core.signing).toBe('suspended')
  })

  test('another vote than the WAL has, in the same view', () => {
    const lone = new Lone({ mayNotSignYet: true, restored: { journal: [ownVote(0, 'notarize', one)] } })
    lone.feed({ type: 'heldVotes', from: 1, held: held(1, vote(0, 'notarize', one, zeroDigest)) })
    expect(lone.core.signing).toBe('suspended')
  })

  test('not votes that the WAL has, nor votes of views decided before the start', () => {
    const journal = [ownVote(0, 'notarize', three), ownVote(0, 'nullify', 3)]
    const tip = tipOf(two)
    const lone = new Lone({
      mayNotSignYet: true,
      restored: { tip, certificate: certificate('finalize', two), journal },
    })
    lone.feed({ type: 'heldVotes', from: 1, held: held(3, vote(0, 'notarize', three)) })
    lone.feed({ type: 'heldVotes', from: 2, held: held(1, vote(0, 'notarize', one)) })
    expect(lone.core.signing).toBe('may')
  })

  test('catching up meanwhile does not hide it', () => {
    const lone = new Lone({ mayNotSignYet: true })
    lone.feed({ type: 'advanced', tip: tipOf(two), certificate: certificate('finalize', two) })
    lone.feed({ type: 'heldVotes', from: 1, held: held(1, vote(0, 'notarize', one)) })
    expect(lone.core.signing).toBe('suspended')
  })

  test('an answer that comes late still counts', () => {
    const lone = new Lone()
    lone.feed({ type: 'heldVotes', from: 3, held: held(9, vote(0, 'nullify', 9)) })
    expect(lone.core.signing).toBe('suspended')
    const honest = new Lone()
    honest.propose(one)
    honest.feed({ type: 'heldVotes', from: 3, held: held(1, vote(0, 'notarize', one)) })
    honest.certificate('finalize', one)
    // by now the core has forgotten what it signed since the start, which does not mean that the WAL lost it
    honest.feed({ type: 'heldVotes', from: 2, held: held(1, vote(0, 'notarize', one)) })
    expect(honest.core.signing).toBe('may')
  })

  test('not votes signed since the start, though the node has stopped since', () => {
    const lone = new Lone()
    lone.propose(one)
    lone.certificate('finalize', one)
    lone.answer = () => zeroDigest
    lone.propose(two)
    lone.certificate('notarize', two)
    expect(lone.core.signing).toBe('stopped')
    const effects = lone.feed({ type: 'heldVotes', from: 3, held: held(1, vote(0, 'notarize', one)) })
    expect(only(effects, 'report')).toEqual([])
  })

  test('outlasts a restart, and the restart says so', () => {
    const lone = new Lone({ restored: { journal: [{ type: 'suspended', view: 1 }], tip: tipOf(two) } })
    expect(lone.core.signing).toBe('suspended')
    expect(only(lone.log, 'report').map(({ event }) => event)).toContainEqual({
      type: 'suspended',
      view: 1,
      mayRejoin: false,
    })
  })

  test('what it has signed in the view of its tip does not', () => {
    const journal: WalEntry[] = [{ type: 'ownProposal', proposal: proposal(one) }, ownVote(1, 'finalize', one)]
    const lone = new Lone({ self: 1, restored: { tip: tipOf(one), journal }, mayNotSignYet: true })
    const votes = held(1, vote(1, 'finalize', one))
    lone.feed({ type: 'heldVotes', from: 2, held: votes })
    lone.feed({ type: 'heldVotes', from: 3, held: { ...votes, proposal: proposal(one) } })
    expect(eventsIn(lone.log).at(-1)).toEqual({ type: 'maySign', fromView: 2 })
  })

  test('nor does a late answer with what it has proposed since the start', () => {
    const lone = new Lone({ self: 1 })
    lone.work(1)
    const [made] = proposalsIn(lone.feed({ type: 'built', view: 1, parent: genesis.block.digest, records: [] }))
    const votes = held(1, vote(1, 'notarize', made!.block))
    for (const shown of [made, undefined])
      expect(lone.feed({ type: 'heldVotes', from: 2, held: { ...votes, proposal: shown } })).toEqual([])
  })
})

test.for([0, 1])('a node that has seen a split stays stopped after a restart, with %i earlier faults', faults => {
  const lone = new Lone()
  if (faults > 0) lone.answer = () => zeroDigest
  lone.propose(one)
  lone.certificate('finalize', one)
  const other = child(genesis.block, 1)
  lone.certificate('finalize', other)
  const again = lone.restarted()
  again.work(3)
  again.wait(5 * timeoutMs)
  expect([again.core.signing, votesIn(again.log)]).toEqual(['stopped', []])
  expect(eventsIn(again.log)).toContainEqual({ type: 'split', certificate: certificate('finalize', other) })
})

describe('8e: a new link', () => {
  test('gets the newest certificates and own messages that are not decided', () => {
    const lone = new Lone()
    lone.propose(one)
    lone.certificate('finalize', one)
    lone.propose(two)
    lone.certificate('notarize', two)
    lone.certificate('nullify', 2)
    lone.propose(three)
    const effects = only(lone.feed({ type: 'linkUp', peer: 3 }), 'send')
    expect(effects.every(({ to }) => to === 3)).toBe(true)
    expect(certificatesIn(effects).sort()).toEqual(['finalize 1', 'notarize 2', 'nullify 2'])
    const votes = effects.flatMap(({ message }) => (message.type === 'vote' ? [message.vote] : []))
    expect(votes.map(({ kind, view }) => `${kind} ${view}`)).toEqual(['finalize 2', 'notarize 3'])
  })

  test('gets a finalization that cannot be committed yet: others may have the blocks', () => {
    const lone = new Lone()
    lone.certificate('finalize', two)
    lone.certificate('notarize', child(two, 4))
    expect(certificatesIn(lone.feed({ type: 'linkUp', peer: 1 }))).toEqual(['finalize 2', 'notarize 4'])
  })

  test('is bounded however much is undecided', () => {
    const lone = new Lone()
    let block = one
    for (let view = 1; view <= 100; view++) {
      lone.certificate('notarize', block)
      block = child(block, view + 1)
    }
    const sent = only(lone.feed({ type: 'linkUp', peer: 1 }), 'send')
    expect(sent.filter(({ message }) => message.type === 'vote')).toHaveLength(bounds.resentFinalizes)
    expect(sent.length).toBeLessThan(bounds.resentFinalizes + 8)
  })

  test('gets no vote of a node that may not sign', () => {
    const lone = new Lone({ mayNotSignYet: true, restored: { journal: [ownVote(0, 'notarize', one)] } })
    expect(lone.feed({ type: 'linkUp', peer: 1 })).toEqual([])
  })

  test('gets the newest Finalize votes, however many views were nullified since', () => {
    const views = Array.from({ length: bounds.resentFinalizes + 1 }, (_, at) => at + 1)
    const journal = views.flatMap(view => [ownVote(0, 'finalize', child(one, view)), seen('nullify', 20 + view)])
    const newest = views.slice(1).toReversed()
    expect(votesIn(new Lone({ restored: { journal } }).log)).toEqual(newest.map(view => `finalize ${view}`))
  })
})

describe('a finalized block that the WAL lacks', () => {
  const fetched = (...journal: WalEntry[]) =>
    only(new Lone({ restored: { journal: [seen('finalize', one), ...journal] } }).log, 'fetchBlock')

  test('is left to the catch-up by a node that is behind', () => {
    expect(fetched()).toEqual([])
  })

  test('is fetched by a node that has voted for a later one, because nobody may have the whole chain', () => {
    expect(fetched({ type: 'block', block: two }, seen('finalize', two))).toMatchObject([{ digest: one.digest }])
  })
})

describe('8f: the WAL', () => {
  test('holds no certificate of a view that the same step made final', () => {
    const lone = new Lone()
    lone.propose(one)
    const written = only(lone.certificate('finalize', one), 'persist').flatMap(({ entries }) => entries)
    expect(written.filter(({ type }) => type === 'certificate')).toEqual([])
  })
})
