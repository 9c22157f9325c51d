// Rule 11: the end of an epoch, the start of the next, and observers.
import { describe, expect, test } from 'vitest'
import { firstViewOf } from '../proto/views.ts'
import { otherEpochOf, restoredAfter } from './boundary.ts'
import { certificatesFor, heldVotesOf, isWanted } from './queries.ts'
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
  proposalsIn,
  record,
  toyOutcome,
  vote,
  votesIn,
} from './testing/lone.ts'

const charter = record(88)
const seal = child(genesis.block, 1, { records: [charter] })
const closing = child(seal, 2)
const sealed = { block: seal, outcome: toyOutcome(seal) }
const sealProof = certificate('finalize', closing)
const first = firstViewOf(1)
const { timeoutMs, idleMs } = defaultTiming

/** Returns a core in view 2, for which the seal is notarized. */
function afterSeal(self = 0) {
  const lone = new Lone({ self })
  lone.charters.add(charter)
  lone.propose(seal)
  lone.certificate('notarize', seal)
  return lone
}

const inNextEpoch = (options = {}) => new Lone({ seals: [sealProof], restored: { tip: sealed }, ...options })

describe('11a: descendants of a seal are empty', () => {
  test('an empty one gets a vote', () => {
    expect(votesIn(afterSeal().propose(closing))).toEqual(['notarize 2'])
  })

  test('one with records is refused without being executed, however far from the seal', () => {
    const lone = afterSeal()
    lone.propose(closing)
    lone.certificate('notarize', closing)
    const effects = lone.propose(child(closing, 3, { records: [record(1)] }))
    expect([votesIn(effects), only(effects, 'execute')]).toEqual([['nullify 3'], []])
    expect(eventsIn(effects)).toMatchObject([{ type: 'rejected', reason: 'it holds records after the seal' }])
  })

  test('a branch beside the seal may hold records', () => {
    const lone = afterSeal()
    const beside = child(genesis.block, 2, { records: [record(1)] })
    expect(votesIn(lone.propose(beside, undefined, [certificate('nullify', 1)]))).toEqual(['notarize 2'])
  })

  test('a leader proposes none of the records that its shell has chosen', () => {
    const lone = afterSeal(2)
    lone.work(1)
    const [proposed] = proposalsIn(lone.feed({ type: 'built', view: 2, parent: seal.digest, records: [record(1)] }))
    expect(proposed.block).toMatchObject({ header: { parent: seal.digest }, records: [] })
  })
})

describe('11b: the chain is committed up to the seal', () => {
  test('by its own finalization', () => {
    expect(only(afterSeal().certificate('finalize', seal), 'commit')).toMatchObject([{ blocks: [sealed], closing: [] }])
  })

  test("by a closing block's, which is passed on; then the core does nothing more", () => {
    const lone = afterSeal()
    lone.propose(closing)
    const effects = lone.certificate('finalize', closing)
    expect(only(effects, 'commit')).toMatchObject([
      { blocks: [sealed], closing: [{ block: closing }], certificate: sealProof },
    ])
    expect(certificatesIn(effects)).toEqual(['finalize 2'])
    expect(only(effects, 'abandon')).toMatchObject([{ digests: [closing.digest] }])
    expect([...lone.propose(child(closing, 3)), ...lone.work(1), ...lone.wait(10 * idleMs)]).toEqual([])
  })
})

describe('11c: the next core', () => {
  const next = child(seal, first, { records: [record(1)] })

  test('votes for a first block on the seal, without any certificate', () => {
    const lone = inNextEpoch({ self: 1 })
    expect(votesIn(lone.propose(next))).toEqual([`notarize ${first}`])
    expect(committed(lone.certificate('finalize', next))).toMatchObject([{ block: next }])
  })

  test("attaches no certificate of the old list, but sends the seal's over a new link", () => {
    const lone = inNextEpoch({ restored: { tip: sealed, certificate: sealProof } })
    expect(certificatesIn(lone.feed({ type: 'linkUp', peer: 1 }))).toEqual(['finalize 2'])
    lone.work(1)
    const proposals = proposalsIn(lone.feed({ type: 'built', view: first, parent: seal.digest, records: [] }))
    expect(proposals).toMatchObject([{ parentCertificate: undefined, nullifications: [] }])
  })

  test('has work without any record, until its first block is final', () => {
    expect(only(inNextEpoch().log, 'build')).toMatchObject([{ view: first }])
    const lone = inNextEpoch({ self: 1 })
    const empty = child(seal, first)
    lone.propose(empty)
    expect(only(lone.certificate('notarize', empty), 'build')).toEqual([])
    expect(only(lone.wait(timeoutMs), 'build')).toMatchObject([{ view: first + 1 }])
  })

  test('takes no closing block and no vote of the ended epoch from its WAL', () => {
    const old = vote(1, 'notarize', closing)
    const journal = [
      { type: 'block', block: closing },
      { type: 'ownVote', vote: vote(0, 'notarize', closing) },
      { type: 'certificate', certificate: certificate('notarize', closing) },
      { type: 'newestVotes', validator: 1, held: { view: 2, votes: [old], proposal: undefined } },
    ]
    const { core } = inNextEpoch({ restored: { tip: sealed, journal } })
    expect([core.view, core.blocks.size, core.rounds.size, heldVotesOf(core, 1)]).toEqual([first, 0, 0, undefined])
  })

  test('signs only once validators of its epoch have answered, not observers', () => {
    const lone = inNextEpoch({ mayNotSignYet: true })
    for (const from of [1, 4, 5]) lone.feed({ type: 'heldVotes', from, held: undefined })
    expect(lone.core.signing).toBe('asking')
    lone.feed({ type: 'heldVotes', from: 2, held: undefined })
    expect(lone.core.signing).toBe('may')
  })

  test('stays suspended if the core before it was', () => {
    const lone = new Lone({ mayNotSignYet: true })
    lone.feed({ type: 'heldVotes', from: 1, held: { view: 1, votes: [vote(0, 'nullify', 1)], proposal: undefined } })
    expect(inNextEpoch({ restored: restoredAfter(lone.core, sealed) }).core.signing).toBe('suspended')
  })
})

describe('11d: peers in other epochs', () => {
  test('their messages are not for this core', () => {
    const message = { type: 'vote', vote: vote(1, 'nullify', 7) }
    const lone = inNextEpoch()
    expect([otherEpochOf(lone.core, message), isWanted(lone.core, message, lone.now)]).toEqual([0, false])
  })

  test('a certificate of the next epoch does not count, even if a proposal carries it', () => {
    const lone = new Lone()
    const later = certificate('notarize', child(seal, first))
    const effects = lone.propose(child(genesis.block, 1), later, [certificate('nullify', first + 1)])
    expect([votesIn(effects), lone.core.view]).toEqual([['notarize 1'], 1])
  })

  test('a straggler gets the finalization of its seal when it asks, and once in T when it sends something', () => {
    const lone = inNextEpoch()
    expect(certificatesFor(lone.core, 7)).toEqual([sealProof])
    const meet = () => certificatesIn(lone.feed({ type: 'otherEpoch', peer: 1, epoch: 0 }))
    expect([meet(), meet()]).toEqual([['finalize 2'], []])
    lone.wait(timeoutMs)
    expect(meet()).toEqual(['finalize 2'])
  })

  test('a core asks what ends its view when it hears of a later epoch, or starts on a seal', () => {
    expect(new Lone().feed({ type: 'otherEpoch', peer: 1, epoch: 3 })).toEqual([{ type: 'fetchCertificate', view: 1 }])
    expect(only(inNextEpoch().log, 'fetchCertificate')).toMatchObject([{ view: first }])
  })
})

describe('11e: an observer', () => {
  test('commits what the validators finalize, and signs nothing', () => {
    const lone = new Lone({ self: 4 })
    const block = child(genesis.block, 1, { records: [record(1)] })
    lone.propose(block)
    for (const kind of ['notarize', 'finalize']) for (const signer of [1, 2, 3]) lone.vote(signer, kind, block)
    lone.wait(10 * idleMs)
    expect([committed(lone.log).length, votesIn(lone.log), only(lone.log, 'askHeldVotes')]).toEqual([1, [], []])
  })

  test('asks for a finalization that it has missed, without waiting for an idle block', () => {
    const lone = new Lone({ self: 4 })
    const block = child(genesis.block, 1, { records: [record(1)] })
    lone.propose(block)
    lone.certificate('notarize', block)
    expect(only(lone.wait(2 * timeoutMs), 'fetchCertificate')).toMatchObject([{ view: 2 }, { view: 1 }])
  })

  test('asks what ends its view where a validator would time out', () => {
    const lone = new Lone({ self: 4 })
    expect(only(lone.wait(idleMs + timeoutMs - 1), 'fetchCertificate')).toEqual([])
    expect(only(lone.wait(1), 'fetchCertificate')).toMatchObject([{ view: 1 }])
  })
})
