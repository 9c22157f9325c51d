// Adversaries that choose to whom they send, or how much: each does what its name says, within the wire's limits, and
// the vote survives it.
import { describe, expect, test } from 'vitest'
import {
  encodeProposal,
  encodeQuorumCertificate,
  encodeVote,
  genesisBlock,
  leaderOf,
  quorumOf,
  signProposal,
  signVote,
  type Vote,
  verifyVote,
} from '../../proto/chain.ts'
import { digestOf, zeroDigest } from '../../proto/crypto/hash.ts'
import { signingKeyFromSeed } from '../../proto/crypto/keys.ts'
import { limits } from '../../proto/limits.ts'
import { Random } from '../random.ts'
import type { CoreConfig, Effect, Message } from '../types.ts'
import { flooder, floodLimits } from './flooder.ts'
import { framer } from './framer.ts'
import { lateProposer } from './late-proposer.ts'
import { nonProposer } from './non-proposer.ts'
import { selectiveSender } from './selective-sender.ts'
import { createMachine, type Machine, type Wrap } from './wrap.ts'

const validators = 4
const timeoutMs = 1000
const network = digestOf('genesis', Buffer.from('adversaries'))
const record = digestOf('record', Buffer.from('pending'))

const keys = [0, 1, 2, 3].map(index => signingKeyFromSeed(new Uint8Array(32).fill(index)))
const publicKeys = keys.map(({ publicKey }) => publicKey)
const signerOf = (index: number): CoreConfig['signer'] => ({
  vote: ballot => signVote(network, ballot, index, keys[index]!),
  proposal: block => signProposal(network, block, keys[index]!),
})

/** One validator around its adversary, whose peers nullify every view as it runs out. */
class Lonely {
  readonly machine: Machine
  readonly sent: { readonly at: number; readonly to: number; readonly message: Message }[] = []
  now = 1_700_000_000_000

  constructor(wrap: Wrap, self = 0) {
    const genesis = genesisBlock(network, zeroDigest, this.now - 1000)
    const timing = { timeoutMs, idleMs: 10_000, driftMs: 500 }
    const config: CoreConfig = { network, validators, self, timing, signer: signerOf(self), genesis }
    const restored = { tip: genesis, certificate: undefined, journal: [], rejoin: false }
    this.machine = wrap(createMachine(config, restored), {
      config,
      restored,
      random: new Random(7),
      accomplices: new Set(),
      conspiracy: new WeakMap(),
      side: () => 0,
      create: createMachine,
    })
    this.step({ type: 'start' })
    for (const from of this.peers()) this.step({ type: 'heldVotes', from, held: undefined })
    this.step({ type: 'work', records: [record] })
  }

  peers(): number[] {
    return [1, 2, 3]
  }

  step(input: Parameters<Machine['step']>[0]): void {
    for (const effect of this.machine.step(input, this.now, undefined)) this.#note(effect)
  }

  #note(effect: Effect): void {
    if (effect.type === 'send') this.sent.push({ at: this.now, to: effect.to, message: effect.message })
    if (effect.type === 'build') {
      this.step({ type: 'built', view: effect.view, parent: effect.parent, records: [record] })
    }
    if (effect.type !== 'broadcast') return
    for (const to of this.peers()) this.sent.push({ at: this.now, to, message: effect.message })
  }

  /** Lets views time out one after the other, with the votes of all peers. */
  nullify(views: number): void {
    for (let i = 0; i < views; i++) {
      this.now += timeoutMs
      this.step({ type: 'timer' })
      const view = this.machine.view()
      const ballot = { kind: 'nullify', view, digest: zeroDigest, outcome: zeroDigest } as const
      for (const peer of this.peers().slice(0, quorumOf(validators) - 1)) {
        this.step({ type: 'vote', vote: signerOf(peer).vote(ballot) })
      }
    }
  }

  ownVotes(): { to: number; vote: Vote }[] {
    return this.sent.flatMap(({ to, message }) =>
      message.type === 'vote' && message.vote.signer === 0 ? [{ to, vote: message.vote }] : [],
    )
  }
}

describe('selective sender', () => {
  test('tells some peers and not others, and not always the same', () => {
    const lonely = new Lonely(selectiveSender)
    lonely.nullify(40)
    expect(lonely.machine.view()).toBe(41)
    const audiences = new Map<number, Set<number>>()
    for (const { to, vote } of lonely.ownVotes()) {
      audiences.set(vote.view, (audiences.get(vote.view) ?? new Set()).add(to))
    }
    const kinds = new Set([...audiences.values()].map(peers => [...peers].sort().join(' ')))
    expect(kinds.size).toBeGreaterThan(3)
    expect(kinds).not.toContain('1 2 3')
    // Certificates are no secret: each view's goes to all.
    const certificates = lonely.sent.filter(({ message }) => message.type === 'certificate')
    expect(certificates.length).toBeGreaterThanOrEqual(3 * 40)
  })

  test('keeps its proposals from some as well', () => {
    const lonely = new Lonely(selectiveSender)
    lonely.nullify(60)
    const leads = [...Array(61).keys()].filter(view => view > 0 && leaderOf(view, validators) === 0).length
    const proposals = lonely.sent.filter(({ message }) => message.type === 'proposal')
    expect(proposals.length).toBeGreaterThan(0)
    expect(proposals.length).toBeLessThan(3 * leads)
  })
})

describe('bad leaders', () => {
  const proposalsOf = ({ sent }: Lonely) => sent.filter(({ message }) => message.type === 'proposal')

  test('the non-proposer votes, and never proposes', () => {
    const lonely = new Lonely(nonProposer)
    lonely.nullify(12)
    expect(proposalsOf(lonely)).toEqual([])
    const nullified = lonely.ownVotes().filter(({ vote }) => vote.kind === 'nullify' && vote.view <= 12)
    expect(new Set(nullified.map(({ to, vote }) => `${to} ${vote.view}`)).size).toBe(3 * 12)
  })

  test('the late proposer sends its proposal shortly before the timeout', () => {
    const lonely = new Lonely(lateProposer)
    lonely.nullify(3)
    const sentAfter = (ms: number) => {
      lonely.now += ms
      lonely.step({ type: 'timer' })
      return proposalsOf(lonely).length
    }
    expect([sentAfter(849), sentAfter(1)]).toEqual([0, 3])
  })

  test('the framer keeps its block from the next leader, and sends honest leaders an early Nullify', () => {
    const lonely = new Lonely(framer)
    lonely.nullify(4)
    expect(proposalsOf(lonely).map(({ to }) => to)).toEqual([2, 3])
    const receivers = (view: number) => lonely.ownVotes().flatMap(({ to, vote }) => (vote.view === view ? to : []))
    expect([2, 3, 5].map(receivers)).toEqual([[2], [3], [1, 2, 3]])
    const honest = { type: 'records', records: [new Uint8Array(1)] } as const
    const answers = [1, 2].map(from => lonely.machine.answer!({ type: 'records', digests: [] }, honest, from))
    expect(answers).toEqual([{ ...honest, records: [] }, honest])
  })
})

describe('flooder', () => {
  test('sends far more than an honest validator, of every useless kind, within the limits of the wire', () => {
    const honest = new Lonely(machine => machine)
    const loud = new Lonely(flooder)
    honest.nullify(30)
    loud.nullify(30)
    expect(loud.machine.view()).toBe(honest.machine.view())
    expect(loud.sent.length).toBeGreaterThan(4 * honest.sent.length)
    expect(loud.sent.length - honest.sent.length).toBeLessThan(floodLimits.burst + 30 * floodLimits.messagesPerSecond)
    const { view } = loud.machine
    const votes = loud.sent.flatMap(({ message }) => (message.type === 'vote' ? [message.vote] : []))
    const texts = votes.map(vote => JSON.stringify([vote.signer, vote.kind, vote.view, vote.digest]))
    expect(new Set(texts).size, 'repeats').toBeLessThan(texts.length)
    expect(votes.some(vote => vote.signer !== 0 && vote.view < view() - 2)).toBe(true)
    expect(votes.some(vote => vote.signer === 0 && vote.view > view() + 128)).toBe(true)
    for (const { message } of loud.sent) {
      expect(bytesOf(message)).toBeLessThanOrEqual(limits.frameBytes)
      if (message.type === 'vote') expect(verifyVote(network, message.vote, publicKeys)).toBe(true)
    }
  })
})

function bytesOf(message: Message): number {
  if (message.type === 'vote') return encodeVote(message.vote).length
  if (message.type === 'proposal') return encodeProposal(message.proposal).length
  return encodeQuorumCertificate(message.certificate).length
}
