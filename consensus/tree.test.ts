// Rule 7c: what a core keeps while the others decide far more than it can follow.
import { expect, test, vi } from 'vitest'
import type { Block } from '../proto/chain.ts'
import { certificatesFor, isBlockMissing, isCertificateMissing, isWanted } from './queries.ts'
import { bounds } from './state.ts'
import { certificate, child, committed, genesis, Lone, only, toyOutcome, vote, votesIn } from './testing/lone.ts'

const { voteWindow } = bounds
const one = child(genesis.block, 1)

/** The others finalize a block in each view that they lead, for two windows. Returns these blocks. */
function othersGoOn(lone: Lone, from = one): Block[] {
  const blocks: Block[] = []
  for (let view = from.header.view + 1; view < 2 * voteWindow; view++) {
    if (view % 4 === 0) {
      lone.certificate('nullify', view)
      continue
    }
    const block = child(blocks.at(-1) ?? from, view)
    lone.propose(block)
    for (const kind of ['notarize', 'finalize'] as const) lone.certificate(kind, block)
    blocks.push(block)
  }
  return blocks
}

test('behind a gap it keeps one window, walks it only a few times in a step, and goes on once the gap is closed', () => {
  const lone = new Lone()
  const blocks = othersGoOn(lone)
  const { core } = lone
  for (const kept of [core.rounds, core.blocks, core.certified]) expect(kept.size).toBeLessThanOrEqual(voteWindow + 2)
  expect(isBlockMissing(core, one.digest)).toBe(false)
  const lookups = vi.spyOn(core.blocks, 'get')
  lone.work(1)
  expect(lookups.mock.calls.length).toBeLessThan(10 * voteWindow)
  const block = blocks.at(-10)!
  const tip = { block, outcome: toyOutcome(block) }
  const effects = lone.feed({ type: 'advanced', tip, certificate: certificate('finalize', block) })
  expect(committed(effects).map(final => final.block)).toEqual(blocks.slice(-9))
})

test('it turns to the catch-up if it has all blocks but cannot execute them in time', () => {
  const lone = new Lone()
  lone.answer = () => undefined
  lone.propose(one)
  const blocks = othersGoOn(lone)
  expect(only(lone.log, 'catchUp').at(-1)?.certificate.digest).toBe(blocks.at(-1)!.digest)
  expect(lone.core.blocks.has(one.digest)).toBe(true)
})

test('it fetches no ancestors one by one below the window', () => {
  const lone = new Lone()
  const two = child(one, 2)
  const far = child(two, 2 * voteWindow + 1)
  lone.certificate('finalize', far)
  expect(only(lone.propose(far), 'fetchBlock')).toMatchObject([{ digest: two.digest }])
  expect(only(lone.feed({ type: 'block', block: two }), 'fetchBlock')).toEqual([])
})

test('it still fetches the ancestors of a block that it has voted for, which nobody else may be able to serve', () => {
  const far = child(one, 2 * voteWindow + 1)
  const lone = new Lone({ restored: { journal: [{ type: 'block', block: far }] } })
  lone.certificate('finalize', far)
  expect(committed(lone.feed({ type: 'block', block: one }))).toHaveLength(2)
})

test('it neither passes on nor answers with a vote a certificate of a forgotten view', () => {
  const lone = new Lone()
  const blocks = othersGoOn(lone)
  const message = { type: 'certificate', certificate: certificate('notarize', blocks[0]!) } as const
  expect(isWanted(lone.core, message, lone.now)).toBe(false)
  expect(lone.feed(message)).toEqual([])
  expect(isCertificateMissing(lone.core, 2)).toBe(false)
  expect(certificatesFor(lone.core, 2)).toEqual([certificate('finalize', blocks.at(-1)!)])
})

test('a peer cannot suspend it by showing a vote that it has forgotten', () => {
  const lone = new Lone()
  const [two] = othersGoOn(lone)
  expect(votesIn(lone.log)).toContain('finalize 2')
  lone.feed({ type: 'heldVotes', from: 3, held: { view: 2, votes: [vote(0, 'finalize', two!)], proposal: undefined } })
  expect(lone.core.signing).toBe('may')
})

test('a vote from before all that it has signed still shows that its store was lost', () => {
  const lone = new Lone()
  othersGoOn(lone)
  lone.feed({ type: 'heldVotes', from: 3, held: { view: 1, votes: [vote(0, 'nullify', 1)], proposal: undefined } })
  expect(lone.core.signing).toBe('suspended')
})

test('a restart does not bring the forgotten views back', () => {
  const lone = new Lone()
  othersGoOn(lone)
  expect(lone.restarted().core.rounds.size).toBeLessThanOrEqual(voteWindow + 2)
})

test('once it has stopped, neither its memory nor its WAL grows', () => {
  const lone = new Lone()
  lone.feed({ type: 'split', certificate: certificate('finalize', one) })
  othersGoOn(lone)
  expect(lone.core.blocks.size).toBeLessThanOrEqual(voteWindow)
  expect(only(lone.log, 'persist').flatMap(({ entries }) => entries)).toMatchObject([{ type: 'split' }])
})
