// Rule 12: what one validator forwards, and which reports it believes. The test plays its neighbours.
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { createBlock, signProposal, signVote } from '../../../proto/chain.ts'
import { zeroDigest } from '../../../proto/crypto/hash.ts'
import { decodeNotice, encodeSubscription, signNotice } from '../../../proto/notices.ts'
import { certify, digestOfName, expectNoPrefix, keyOf, testGenesis } from '../../../proto/testing/fixtures.ts'
import { TestLedger } from '../../testing/ledger.ts'
import { Replica } from './replica.ts'

const genesis = await testGenesis()
const { timeoutMs } = genesis.timing
const ignore = () => {}
const key = signer => keyOf(`validator-${signer}`)
const nullify = view => ({ kind: 'nullify', view, digest: zeroDigest, outcome: zeroDigest })
const notarize = (view, block = 'a') => ({ kind: 'notarize', view, digest: digestOfName(block), outcome: zeroDigest })

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] }))
afterEach(() => void vi.useRealTimers())

async function wait(ms = 0) {
  await vi.advanceTimersByTimeAsync(ms)
  for (let turns = 0; turns < 20; turns++) await new Promise(resolve => setImmediate(resolve))
}

/** Starts v0, to which no validator answers a request. */
async function start(restored = {}) {
  const { home } = await TestLedger.open(genesis)
  Object.assign(home.restored, restored)
  const { network } = home
  const [sent, broadcast, notices, asked] = [[], [], [], []]
  const failed = error => expect.unreachable(String(error))
  const replica = new Replica({
    ...{ home, genesis, key: key(0), failed, stopped: failed },
    ...{ observe: ignore, wrote: ignore, provable: ignore, committed: ignore, caughtUp: ignore },
    peers: {
      ...{ publish: ignore, announce: ignore, blame: ignore },
      send: (to, message) => sent.push({ to, ...message }),
      broadcast: message => broadcast.push(message),
      notify: (bytes, to) => notices.push({ to, ...decodeNotice(bytes) }),
      reachable: () => [1, 2, 3],
      request: async (peer, { type }) => {
        asked.push({ peer, type })
        throw new Error('no answer')
      },
    },
  })
  onTestFinished(() => replica.stop())
  await replica.start()
  await wait()
  const vote = (signer, ballot, by = signer) => ({ type: 'vote', vote: signVote(network, ballot, signer, key(by)) })
  const proposal = view => {
    const parent = { parent: home.tip.block.digest, parentOutcome: home.tip.outcome }
    const block = createBlock({ network, height: 1, view, ...parent, time: Date.now() }, [digestOfName('record')])
    const signature = signProposal(network, block, key(view % 4))
    return { block, signature, parentCertificate: undefined, nullifications: [] }
  }
  const subscribe = (from, ...validators) => replica.notified(from, encodeSubscription(0, validators))
  const notify = (from, notice, by = notice.signer) =>
    replica.notified(from, signNotice(network, { epoch: 0, ...notice }, key(by)))
  const noticesOf = kind => notices.filter(({ type }) => type === kind)
  return { replica, network, sent, broadcast, asked, noticesOf, vote, proposal, subscribe, notify }
}

describe('a validator', () => {
  it('forwards nothing that nobody has subscribed to', async () => {
    const { replica, sent, vote, subscribe } = await start()
    subscribe(1, 3)
    replica.notified(3, encodeSubscription(1, [2]))
    replica.receive(2, vote(2, notarize(1)))
    expect(sent).toEqual([])
  })

  it('subscribes to whom it does not hear while others vote, and takes that back', async () => {
    const { replica, noticesOf, vote } = await start()
    const hear = async (...signers) => {
      for (let turn = 0; turn < 4; turn++) {
        for (const signer of signers) replica.receive(signer, vote(signer, notarize(1)))
        await wait(timeoutMs / 2)
      }
      return noticesOf('subscription').at(-1).validators
    }
    expect(await hear(1)).toEqual([2, 3])
    expect(await hear(1, 2, 3)).toEqual([])
  })

  it('forwards one checked vote of each signer, kind and near view, and not to where it came from', async () => {
    const { replica, sent, vote, subscribe } = await start()
    subscribe(1, 2)
    subscribe(3, 2)
    expect(() => replica.receive(1, vote(2, notarize(1), 1))).toThrow(/signature does not hold/)
    for (const ballot of [notarize(1), notarize(1), notarize(1, 'b'), notarize(18)]) replica.receive(1, vote(2, ballot))
    expect(sent).toEqual([{ to: 3, ...vote(2, notarize(1)) }])
  })

  it('forwards a vote that its core has no use for', async () => {
    const { replica, network, sent, vote, subscribe } = await start()
    replica.receive(1, { type: 'certificate', certificate: certify(network, nullify(1), [1, 2, 3]) })
    replica.receive(1, { type: 'certificate', certificate: certify(network, notarize(2), [1, 2, 3]) })
    await wait()
    subscribe(1, 2)
    sent.length = 0
    expect(replica.injected.machine.isWanted(vote(2, notarize(2)), Date.now())).toBe(false)
    replica.receive(2, vote(2, notarize(2)))
    expect(sent).toEqual([{ to: 1, ...vote(2, notarize(2)) }])
  })

  it('forwards the repeat of a Nullify, and takes no second copy for one', async () => {
    const { replica, sent, vote, subscribe } = await start()
    subscribe(1, 2)
    replica.receive(3, vote(2, nullify(1)))
    await wait()
    replica.receive(1, vote(2, nullify(1)))
    await wait(timeoutMs)
    expect([sent.length, replica.core.assistedAt.size]).toEqual([1, 0])
    replica.receive(3, vote(2, nullify(1)))
    expect(sent.map(({ to }) => to)).toEqual([1, 1])
  })

  it('gives a new subscriber the newest votes, once for each link', async () => {
    const { replica, sent, vote, subscribe } = await start()
    replica.receive(2, vote(2, nullify(1)))
    await wait()
    subscribe(1, 2)
    subscribe(1)
    subscribe(1, 2, 3)
    expect(sent).toEqual([{ to: 1, ...vote(2, nullify(1)) }])
    replica.linkUp(1)
    expect(sent).toHaveLength(2)
  })

  it('takes the last votes of a dead validator for no sign of life', async () => {
    const { replica, vote } = await start()
    replica.receive(3, vote(3, nullify(1)))
    await wait(2 * timeoutMs)
    replica.receive(1, vote(3, nullify(1)))
    expect(replica.relay.isDistant(3)).toBe(false)
    replica.receive(1, vote(3, nullify(2)))
    expect(replica.relay.isDistant(3)).toBe(true)
  })

  it('forwards a proposal without nullifications, and fetches its records from others than a distant leader', async () => {
    const { replica, network, sent, asked, proposal, subscribe } = await start()
    subscribe(3, 2)
    const bare = proposal(2)
    const nullifications = [certify(network, nullify(1), [1, 2, 3])]
    replica.receive(1, { type: 'proposal', proposal: { ...bare, nullifications } })
    expect(sent).toEqual([{ to: 3, type: 'proposal', proposal: bare }])
    const certificate = certify(network, { ...notarize(2), digest: bare.block.digest }, [1, 2, 3])
    replica.receive(1, { type: 'certificate', certificate })
    await wait(timeoutMs)
    const holders = asked.filter(({ type }) => type === 'records').map(({ peer }) => peer)
    expect(new Set(holders)).toEqual(new Set([1, 3]))
  })

  it('sends a notarization for a distant leader to all neighbours, while that one takes part', async () => {
    const { replica, network, broadcast, vote } = await start()
    replica.receive(1, vote(2, notarize(1)))
    const message = { type: 'certificate', certificate: certify(network, notarize(1), [1, 2, 3]) }
    replica.receive(1, message)
    await wait()
    replica.receive(1, { type: 'certificate', certificate: certify(network, notarize(5), [1, 2, 3]) })
    await wait()
    expect(broadcast).toEqual([message])
  })
})

describe('a validator that can ask nobody directly', () => {
  async function asking() {
    const node = await start()
    await wait(timeoutMs / 2)
    const [{ nonce }] = node.noticesOf('question')
    const report = (signer, more = {}, by = signer) =>
      node.notify(1, { type: 'report', signer, asker: 0, nonce, held: undefined, ...more }, by)
    return { ...node, report }
  }

  it('signs only after reports with its own nonce and epoch, each by its own signer', async () => {
    const { replica, report, noticesOf } = await asking()
    report(1)
    report(1)
    report(2, { nonce: digestOfName('before the store was lost') })
    report(2, { epoch: 1 })
    report(2, { asker: 3 })
    expect(() => report(2, {}, 1)).toThrow(/signature does not hold/)
    await wait(timeoutMs / 2)
    expect([replica.core.signing, noticesOf('question').at(-1).validators]).toEqual(['asking', [2, 3]])
    report(2)
    await wait()
    const { length } = noticesOf('question')
    await wait(4 * timeoutMs)
    expect([replica.core.signing, noticesOf('question').length]).toEqual(['may', length])
  })

  it.each(['vote', 'proposal'])('is suspended by the report of a lost %s, and not by a forged one', async lost => {
    const { replica, report, vote, proposal } = await asking()
    report(1, { held: { view: 4, votes: [vote(0, nullify(4), 1).vote], proposal: undefined } })
    await wait()
    expect([replica.core.signing, replica.core.answered.size]).toEqual(['asking', 0])
    const held = lost === 'vote' ? { votes: [vote(0, nullify(4)).vote] } : { votes: [], proposal: proposal(4) }
    report(2, { held: { view: 4, ...held } })
    await wait()
    expect(replica.core.signing).toBe('suspended')
  })
})

describe('a validator that rejoins', () => {
  it('asks for views until all have reported one, and takes only fresh, signed reports of views for that', async () => {
    const { replica, noticesOf, notify } = await start({ journal: [{ type: 'suspended', view: 0 }], rejoin: true })
    await wait(timeoutMs / 2)
    const report = (signer, more, by = signer) =>
      notify(1, { type: 'view', signer, asker: 0, nonce: noticesOf('question').at(-1).nonce, ...more }, by)
    for (const signer of [1, 2]) report(signer, { type: 'report' })
    await wait(timeoutMs / 2)
    // A neighbour forwards one report for each nonce, and a liar could replay the earlier ones to it.
    expect(new Set(noticesOf('question').map(({ nonce }) => nonce)).size).toBe(2)
    report(1, { view: 7 })
    // A validator of 0.6.0 answers every question like this.
    report(2, { type: 'report' })
    report(2, { view: 0, nonce: digestOfName('before the store was lost') })
    report(2, { view: 0, epoch: 1 })
    expect(() => report(2, { view: 0 }, 1)).toThrow(/signature does not hold/)
    await wait(timeoutMs / 2)
    expect([...replica.core.reportedViews]).toEqual([[1, 7]])
    expect(noticesOf('question').at(-1)).toMatchObject({ asksViews: true, validators: [2, 3] })
    for (const signer of [2, 3]) report(signer, { view: 0 })
    await wait()
    const { length } = noticesOf('question')
    await wait(4 * timeoutMs)
    expect(noticesOf('question')).toHaveLength(length)
  })

  it('gets a view only from a validator that may sign', async () => {
    const { replica, noticesOf, notify } = await start()
    const question = { type: 'question', asksViews: true, signer: 2, nonce: zeroDigest, validators: [0] }
    notify(2, { ...question, time: 1 })
    for (const from of [1, 2]) replica.injected.machine.step({ type: 'heldVotes', from, held: undefined }, Date.now())
    await wait(timeoutMs)
    expect([...noticesOf('view'), ...noticesOf('report')]).toEqual([])
    notify(2, { ...question, time: 2 })
    expect(noticesOf('view')).toMatchObject([{ signer: 0, asker: 2, view: 0 }])
  })

  it('asks and is answered in bytes that 0.6.0 forwards, and cuts nobody off for', () => {
    const bytesOf = notice => signNotice(zeroDigest, { epoch: 0, signer: 2, nonce: zeroDigest, ...notice }, key(2))
    const question = { type: 'question', time: 1, validators: [0] }
    expect(bytesOf({ ...question, asksViews: true })).toEqual(bytesOf({ ...question, validators: [2, 0] }))
    expect(bytesOf({ type: 'view', asker: 0, view: 7 })).toEqual(
      bytesOf({ type: 'report', asker: 0, held: { view: 7, votes: [] } }),
    )
  })
})

describe('a validator between an asker and the others', () => {
  const question = (name, time) => ({ type: 'question', signer: 2, nonce: digestOfName(name), time, validators: [0] })

  it('answers and forwards the newest question, however often old ones are replayed', async () => {
    const { replica, noticesOf, vote, subscribe, notify } = await start()
    replica.receive(2, vote(2, nullify(1)))
    await wait()
    subscribe(1, 2)
    for (const asked of [question('old', 1), question('new', 2), question('old', 1)]) {
      notify(3, asked)
      notify(1, asked)
      await wait(timeoutMs / 4)
    }
    const nonces = ['old', 'new'].map(digestOfName)
    const forwarded = noticesOf('question').filter(({ to }) => to === 1)
    expect(forwarded.map(({ nonce }) => nonce)).toEqual(nonces)
    const held = { view: 1, votes: [vote(2, nullify(1)).vote] }
    expect(noticesOf('report')).toMatchObject(nonces.map(nonce => ({ signer: 0, asker: 2, nonce, held })))
  })

  it('lets no replay block an asker whose clock was set back', async () => {
    const { noticesOf, notify } = await start()
    for (let turn = 0; turn < 20; turn++) {
      notify(3, question('ahead', 1_000))
      notify(2, question('set back', turn))
      await wait(timeoutMs / 2)
    }
    expect(noticesOf('report').at(-1).nonce).toBe(digestOfName('set back'))
  })

  it('subscribes upon a question, although it asks nothing itself and nobody votes', async () => {
    const { replica, noticesOf, notify } = await start()
    for (const from of [1, 2]) replica.injected.machine.step({ type: 'heldVotes', from, held: undefined }, Date.now())
    await wait(timeoutMs)
    const { length } = noticesOf('subscription')
    notify(2, question('new', 1))
    await wait(timeoutMs / 2)
    expect(noticesOf('subscription').slice(length)).toMatchObject([{ validators: [1, 3] }])
  })

  it('forwards one report of each validator for each question', async () => {
    const { noticesOf, subscribe, notify } = await start()
    subscribe(2, 1)
    notify(2, { ...question('new', 2), validators: [1] })
    for (const name of ['old', 'new', 'new'])
      notify(1, { type: 'report', signer: 1, asker: 2, nonce: digestOfName(name) })
    expect(noticesOf('report')).toMatchObject([{ to: 2, signer: 1, nonce: digestOfName('new') }])
  })
})

it('refuses a notice that is cut short, too long or of no known kind', () => {
  const asked = { type: 'question', epoch: 0, signer: 2, nonce: zeroDigest, time: 1, validators: [0] }
  const bytes = signNotice(zeroDigest, asked, key(2))
  expect(decodeNotice(bytes)).toEqual(asked)
  expectNoPrefix(decodeNotice, bytes)
  expect(() => decodeNotice(Uint8Array.of(9, ...bytes.subarray(1)))).toThrow(/no notice of kind 9/)
  expect(() => decodeNotice(encodeSubscription(0, Array(129).fill(1)))).toThrow(/129/)
})
