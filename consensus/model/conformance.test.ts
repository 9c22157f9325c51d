// The tie, on a core that a test plays. The planted bugs of testnet/search/consensus/ show it on whole validators.
import { expect, test } from 'vitest'
import { createMachine } from '../machine.ts'
import { child, configOf, genesis, proposal, toyOutcome, vote } from '../testing/lone.ts'
import { Conformance } from './conformance.ts'

const [one, rival] = [0, 1].map(later => child(genesis.block, 1, { time: genesis.block.header.time + 1 + later }))

/** Watches validator 0 of four. */
function watched() {
  const broken = []
  const watcher = new Conformance((_, text) => broken.push(text)).watcherOf(0, () => Array(4).fill(false))
  /** Starts a core on this log, which votes for a block. Its turn is not over yet. */
  const startAndVote = (journal, block) => {
    const [config, restored] = [configOf(0, 4), { tip: genesis, journal, rejoin: false }]
    const machine = watcher.watch(createMachine(config, restored), config, restored)
    const feed = input => machine.step(input, block.header.time, undefined)
    feed({ type: 'start' })
    for (const from of [1, 2]) feed({ type: 'heldVotes', from, held: undefined })
    feed({ type: 'proposal', proposal: proposal(block) })
    feed({ type: 'executed', digest: block.digest, outcome: toyOutcome(block) })
  }
  return { broken, watcher, startAndVote }
}

test('a vote that was neither written nor sent binds nobody', () => {
  const { broken, watcher, startAndVote } = watched()
  startAndVote([], one)
  startAndVote([], rival)
  watcher.performs()
  expect(broken).toEqual([])
})

test('a vote that was written binds its signer, although the process died before it was sent', () => {
  const { broken, startAndVote } = watched()
  startAndVote([], one)
  startAndVote([{ type: 'ownVote', vote: vote(0, 'notarize', one) }], rival)
  expect(broken).toEqual([])
  startAndVote([], rival)
  expect(broken[0]).toMatch(/^goes on without a vote of view 1 against rule 8c: /)
})

test('a store that is suspended at its start may lack votes', () => {
  const { broken, watcher, startAndVote } = watched()
  startAndVote([], one)
  watcher.performs()
  startAndVote([{ type: 'suspended', view: 0 }], rival)
  expect(broken).toEqual([])
})

test('a validator that signs on a replaced store breaks rule 8c', () => {
  const { broken, watcher, startAndVote } = watched()
  startAndVote([], one)
  watcher.performs()
  watcher.observe({ type: 'forgets' })
  startAndVote([], rival)
  expect(broken).toEqual([expect.stringContaining('against rule 8c')])
})
