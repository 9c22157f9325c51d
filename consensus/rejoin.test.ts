// Rule 8d. The core is validator 0 of four unless a test says otherwise.
import { describe, expect, test } from 'vitest'
import { zeroDigest } from '../proto/crypto/hash.ts'
import { firstViewOf } from '../proto/views.ts'
import { restoredAfter } from './boundary.ts'
import { heldVotesOf } from './queries.ts'
import { viewToReport } from './rejoin.ts'
import {
  certificate,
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

const { timeoutMs } = defaultTiming
const one = child(genesis.block, 1, { records: [record(1)] })
const two = child(one, 2)
const three = child(two, 3)
const tipOf = block => ({ block, outcome: toyOutcome(block) })
const held = (view, ...votes) => ({ view, votes, proposal: undefined })
const written = lone => only(lone.log, 'persist').flatMap(({ entries }) => entries)

/** What `node rejoin` leaves in a store. */
const marked = (view = 0) => ({ journal: [{ type: 'suspended', view }], rejoin: true })
const reach = (lone, block) =>
  lone.feed({ type: 'advanced', tip: tipOf(block), certificate: certificate('finalize', block) })
const report = (lone, views) => {
  for (const [from, view] of Object.entries(views)) lone.feed({ type: 'reportedView', from: Number(from), view })
}

/** Four real cores, whose messages arrive only when a test lets them. */
class Network {
  nodes = [0, 1, 2, 3].map(self => new Lone({ self }))
  underWay = []
  #read = new Map()

  deliver(passes = () => true) {
    for (const [from, node] of this.nodes.entries())
      for (let at = this.#read.get(node) ?? 0; at < node.log.length; this.#read.set(node, ++at)) {
        const effect = node.log[at]
        if (effect.type === 'build') node.feed({ ...effect, type: 'built', records: [record(effect.view)] })
        const receivers = effect.type === 'broadcast' ? node.others() : effect.type === 'send' ? [effect.to] : []
        for (const to of receivers) this.underWay.push({ from, to, message: effect.message })
      }
    const { true: due = [], false: later = [] } = Object.groupBy(this.underWay, passes)
    this.underWay = later
    for (const { to, message } of due) this.nodes[to].feed(message)
    if (due.length > 0) this.deliver(passes)
  }

  work(number) {
    for (const node of this.nodes) node.work(number)
  }
}

test.for(['before its first start', 'after a report has suspended it'])(
  'a validator whose last votes were delayed helps no liar to a fork, if it gets `node rejoin` %s',
  order => {
    const [A, C, D, B] = [0, 1, 2, 3]
    const net = new Network()
    const { nodes } = net
    const isFinalize = ({ message }) => message.vote?.kind === 'finalize'
    net.work(1)
    net.deliver()
    // From here on, all that A sends is delayed. So are the Finalize votes of views 2 and 3, and D misses view 3.
    net.work(2)
    net.deliver(sent => sent.from !== A && !isFinalize(sent))
    net.work(3)
    net.deliver(sent => sent.from !== A && sent.to !== D && !isFinalize(sent))
    const [second, third] = [D, B].map(leader => proposalsIn(nodes[leader].log)[0].block)
    expect(votesIn(nodes[A].log)).toContain('finalize 3')
    const lost = net.underWay.filter(({ from }) => from === A)
    net.deliver(sent => sent.from !== A && sent.to !== A && isFinalize(sent) && sent.message.vote.view === 2)
    net.underWay = []

    const start = restored => {
      nodes[A] = new Lone({ self: A, restored, mayNotSignYet: true })
      for (const from of [B, C, D]) nodes[A].feed({ type: 'heldVotes', from, held: heldVotesOf(nodes[from].core, A) })
    }
    start(order.startsWith('before') ? marked() : {})
    if (order.startsWith('after')) start({ journal: written(nodes[A]), rejoin: true })
    report(nodes[A], Object.fromEntries([B, C, D].map(from => [from, viewToReport(nodes[from].core)])))
    reach(nodes[A], second)

    // Only now does B lie: it shows A and D another block of view 3, and C gets A's lost votes.
    const rival = child(second, 3, { records: [record(33)] })
    for (const to of [A, D]) {
      nodes[to].propose(rival)
      for (const kind of ['notarize', 'finalize']) nodes[to].vote(B, kind, rival)
    }
    net.deliver(({ from, to }) => [A, D].includes(from) && [A, D].includes(to))
    for (const { to, message } of lost) if (to === C) nodes[C].feed(message)
    nodes[C].vote(B, 'finalize', third)

    const thirdOf = node => committed(nodes[node].log)[2]?.block.digest
    expect([thirdOf(C), thirdOf(D)]).toEqual([third.digest, undefined])
    expect(votesIn(nodes[A].log)).toEqual([])
  },
)

describe('a validator that may rejoin', () => {
  test('signs once q−1 others have reported views below its final one, in later views, and writes that down', () => {
    const lone = new Lone({ validators: 7, restored: marked() })
    report(lone, { 1: 0, 2: 1, 3: 1, 4: 2 })
    reach(lone, two)
    expect(lone.core.signing).toBe('suspended')
    reach(lone, three)
    expect(written(lone)).toContainEqual({ type: 'signFrom', view: 4 })
    expect(votesIn(lone.propose(child(three, 4)))).toEqual(['notarize 4'])
    expect(lone.restarted().core.signing).toBe('may')
  })

  test('counts one report of each other validator, and none of itself or a standby', () => {
    const lone = new Lone({ restored: marked() })
    reach(lone, three)
    for (let again = 0; again < 2; again++) report(lone, { 0: 0, 1: 0, 4: 0 })
    expect(lone.core.signing).toBe('suspended')
  })

  test('is not kept out by a liar that names a huge view, nor by later reports of the others', () => {
    const lone = new Lone({ validators: 7, restored: marked() })
    report(lone, { 1: Number.MAX_SAFE_INTEGER, 2: 2, 3: 2, 4: 2, 5: 2 })
    report(lone, { 2: 9 })
    reach(lone, three)
    expect(lone.core.signing).toBe('may')
  })

  test('also waits for a view beyond the newest vote that others hold of its key', () => {
    const lone = new Lone({ restored: marked(), mayNotSignYet: true })
    lone.feed({ type: 'heldVotes', from: 1, held: held(3, vote(0, 'nullify', 3)) })
    lone.feed({ type: 'heldVotes', from: 2, held: held(1, vote(0, 'nullify', 1)) })
    report(lone, { 1: 0, 2: 0 })
    reach(lone, three)
    expect(lone.core.signing).toBe('suspended')
  })

  test('asks anew in the next epoch', () => {
    const lone = new Lone({ restored: marked() })
    report(lone, { 1: 1, 2: 1 })
    const seals = [certificate('finalize', one)]
    const next = new Lone({ seals, restored: restoredAfter(lone.core, tipOf(one)) })
    reach(next, child(one, firstViewOf(1)))
    expect(next.core.signing).toBe('suspended')
    report(next, { 1: firstViewOf(1) - 1, 2: firstViewOf(1) - 1 })
    expect(next.core.signing).toBe('may')
    expect(new Lone({ seals, restored: restoredAfter(next.core, tipOf(one)) }).core).toMatchObject({
      signing: 'may',
      rejoin: false,
    })
  })

  test('is suspended by the mark although it has rejoined before', () => {
    const journal = [{ type: 'signFrom', view: 4 }, ...marked().journal]
    expect(new Lone({ restored: { journal, rejoin: true } }).core.signing).toBe('suspended')
  })

  test('needs no other rejoin at its next start, though others hold older votes', () => {
    const journal = [...marked(2).journal, { type: 'signFrom', view: 4 }]
    const lone = new Lone({ mayNotSignYet: true, restored: { journal } })
    for (const from of [1, 2]) lone.feed({ type: 'heldVotes', from, held: held(3, vote(0, 'nullify', 3)) })
    expect(votesIn(lone.propose(one))).toEqual([])
    lone.certificate('nullify', 3)
    lone.work(1)
    expect(votesIn(lone.wait(timeoutMs))).toEqual(['nullify 4'])
  })

  test('has no way back once its outcome has differed', () => {
    const lone = new Lone({ restored: { rejoin: true } })
    lone.answer = () => zeroDigest
    lone.propose(one)
    lone.certificate('notarize', one)
    lone.feed({ type: 'heldVotes', from: 1, held: held(2, vote(0, 'nullify', 2)) })
    expect(lone.core.signing).toBe('stopped')
  })

  test('needs no report if it is the only one, but asks the other nodes (11f)', () => {
    const lone = new Lone({ validators: 1, restored: { ...marked(), asksPeers: true } })
    expect(lone.core.signing).toBe('suspended')
    expect(eventsIn(lone.feed({ type: 'peersAsked' }))).toContainEqual({ type: 'maySign', fromView: 1 })
  })

  test('stays marked as the only one, until it has decided a block of an epoch that goes on', () => {
    const lone = new Lone({ validators: 1, restored: marked() })
    const seals = [certificate('finalize', one)]
    const inNextEpoch = () => new Lone({ seals, restored: restoredAfter(lone.core, tipOf(one)) }).core.signing
    expect([lone.core.signing, inNextEpoch(), written(lone)]).toEqual(['may', 'suspended', []])
    lone.work(1)
    lone.feed({ type: 'built', view: 1, parent: genesis.block.digest, records: [record(1)] })
    expect(inNextEpoch()).toBe('may')
    expect(written(lone)).toContainEqual({ type: 'signFrom', view: 2 })
  })
})

test('a suspended validator does not rejoin without its operator', () => {
  const lone = new Lone({ restored: { ...marked(1), rejoin: false } })
  report(lone, { 1: 1, 2: 1, 3: 1 })
  reach(lone, three)
  expect(lone.core.signing).toBe('suspended')
})

describe('a report', () => {
  test('names no view below one in which its signer has voted, also after a restart', () => {
    const lone = new Lone()
    expect(viewToReport(lone.core)).toBe(0)
    lone.propose(one)
    expect([viewToReport(lone.core), viewToReport(lone.restarted().core)]).toEqual([1, 1])
    lone.certificate('notarize', one)
    expect(viewToReport(lone.core)).toBe(1)
    lone.work(2)
    expect(votesIn(lone.wait(timeoutMs))).toEqual(['nullify 2'])
    expect([viewToReport(lone.core), viewToReport(lone.restarted().core)]).toEqual([2, 2])
  })

  test('does not come from a validator that may have lost votes itself', () => {
    const silent = [new Lone({ mayNotSignYet: true }), new Lone({ restored: marked() })]
    expect(silent.map(({ core }) => viewToReport(core))).toEqual([undefined, undefined])
  })
})

describe('a validator that may rejoin anyway', () => {
  const anyway = view => ({ ...marked(view), anyway: true })

  test('waits only until it has reached the votes that others hold, and signs in no view that it has passed', () => {
    const lone = new Lone({ restored: anyway(3) })
    reach(lone, one)
    expect(lone.core.signing).toBe('suspended')
    lone.feed({ type: 'advanced', tip: tipOf(three), certificate: certificate('finalize', child(three, 9)) })
    expect(lone.core.signing).toBe('may')
    expect(votesIn(lone.certificate('notarize', child(three, 5)))).toEqual([])
  })

  test('helps the others out of the view in which it lost its store', () => {
    const lone = new Lone({ restored: anyway(2) })
    lone.certificate('nullify', 1)
    lone.vote(1, 'nullify', 2)
    expect(votesIn(lone.vote(3, 'nullify', 2))).toEqual(['nullify 2'])
    expect(lone.core.view).toBe(3)
  })

  test('still waits for the reports of held votes', () => {
    const lone = new Lone({ restored: { rejoin: true, anyway: true }, mayNotSignYet: true })
    lone.propose(one)
    lone.feed({ type: 'heldVotes', from: 1, held: undefined })
    expect(votesIn(lone.log)).toEqual([])
    expect(votesIn(lone.feed({ type: 'heldVotes', from: 2, held: undefined }))).toEqual(['notarize 1'])
  })

  test.for([2, 3])('signs among %i validators, even if a report comes twice', validators => {
    const lone = new Lone({ validators, restored: { rejoin: true, anyway: true }, mayNotSignYet: true })
    for (const from of [...lone.others(), 1])
      lone.feed({ type: 'heldVotes', from, held: held(1, vote(0, 'nullify', 1)) })
    expect(lone.core.signing).toBe('may')
  })
})
