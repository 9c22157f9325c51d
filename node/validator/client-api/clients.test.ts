import { setImmediate } from 'node:timers/promises'
import { expect, it, onTestFinished, vi } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { zeroDigest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { testGenesis } from '../../../proto/testing/fixtures.ts'
import { type ClientMessage, decodeClientFrame, encodeClientFrame } from '../../../proto/wire/client-messages.ts'
import { networkLimits } from '../../platform/p2p/limits.ts'
import type { Session } from '../../platform/p2p/sessions.ts'
import { TestLedger } from '../../testing/ledger.ts'
import { TimeSlicer } from '../mempool/time-slicer.ts'
import { Clients, type ClientsPorts } from './clients.ts'

it('does no work for a session that ended while its frames waited', async () => {
  const status = vi.fn()
  const clients = new Clients({ inbox: new TimeSlicer(5), status } as Partial<ClientsPorts> as ClientsPorts)
  const session = { peerId: 'mallory', isOpen: true, bufferedBytes: 0 }
  const handled = clients.open(session as Session).onFrame(encodeClientFrame({ id: 1, type: 'queryStatus' }))
  session.isOpen = false
  await handled
  expect(status).not.toHaveBeenCalled()
})

it('P2: gossips a record that it already holds if the client asks for that, but only once', async () => {
  const gossip = vi.fn()
  const taken = { state: 'known', signed: {} }
  const ports = { inbox: new TimeSlicer(5), admission: { take: () => taken }, gossip }
  const session = { peerId: 'auditor', isOpen: true, bufferedBytes: 0 }
  const { onFrame } = new Clients(ports as unknown as ClientsPorts).open(session as Session)
  const gossiped: number[] = []
  for (const sentToAll of [true, false, false]) {
    await onFrame(encodeClientFrame({ id: 1, type: 'submit', record: Uint8Array.of(1), sentToAll, answer: false }))
    gossiped.push(gossip.mock.calls.length)
  }
  expect(gossiped).toEqual([0, 1, 1])
})

/** Serves sessions that ask for a record. `served` lists the answers, and each adds `answerBytes` that wait to be read. */
function recordServer(answerBytes = 0) {
  const chain = { finalRecord: () => undefined }
  const clients = new Clients({ inbox: new TimeSlicer(5), chain } as unknown as ClientsPorts)
  const served: string[] = []
  const open = (peerId: string) => {
    const read = Promise.withResolvers()
    const send = (frame: Uint8Array) => {
      served.push(`${peerId} ${decodeClientFrame(frame).id}`)
      session.bufferedBytes += answerBytes
    }
    const session = { peerId, isOpen: true, bufferedBytes: 0, send, drained: () => read.promise }
    const { onFrame } = clients.open(session as unknown as Session)
    const ask = (id: number) => onFrame(encodeClientFrame({ id, type: 'fetchRecord', digest: zeroDigest }))
    return { ask, onFrame, read: read.resolve }
  }
  return { open, served }
}

it('lets clients take turns frame by frame, however many one has sent', async () => {
  const { open, served } = recordServer()
  const [mallory, bob] = [open('mallory'), open('bob')]
  await Promise.all([...[1, 2, 3, 4].map(mallory.ask), ...[1, 2].map(bob.ask)])
  expect(served).toEqual(['mallory 1', 'bob 1', 'mallory 2', 'bob 2', 'mallory 3', 'mallory 4'])
})

it('lets the sessions of one client take turns too', async () => {
  const { open, served } = recordServer()
  const [first, second] = [open('ann'), open('ann')]
  await Promise.all([...[1, 2, 3].map(first.ask), second.ask(9)])
  expect(served).toEqual(['ann 1', 'ann 9', 'ann 2', 'ann 3'])
})

it('handles no more frames of a client until it has read its answers', async () => {
  const { open, served } = recordServer(networkLimits.sessionUnreadBytes)
  const ann = open('ann')
  const handled = Promise.all([1, 2, 3, 4].map(ann.ask))
  await open('bob').ask(1)
  for (let turn = 0; turn < 5; turn++) await setImmediate()
  expect(served).toEqual(['ann 1', 'bob 1', 'ann 2'])
  ann.read()
  await handled
  expect(served.slice(3)).toEqual(['ann 3', 'ann 4'])
})

it('handles nothing behind bytes that are no request', async () => {
  const { open, served } = recordServer()
  const { ask, onFrame } = open('mallory')
  await expect(Promise.all([ask(1), onFrame(Uint8Array.of(0xff)), ask(2)])).rejects.toThrow(MupibError)
  expect(served).toEqual(['mallory 1'])
})

/** Opens a session. Returns a function that sends a request, and returns what has come back since. */
function sessionWith(ports: object) {
  const repeat = async (_: string, task: () => boolean) => {
    while (!task());
  }
  const inbox = { run: async (_: string, task: () => unknown) => task(), repeat, pause: () => {} }
  const sent: Uint8Array[] = []
  const session = { peerId: 'ann', isOpen: true, bufferedBytes: 0, send: (frame: Uint8Array) => sent.push(frame) }
  const { onFrame } = new Clients({ inbox, ...ports } as unknown as ClientsPorts).open(session as unknown as Session)
  return async (id: number, message: ClientMessage) => {
    await onFrame(encodeClientFrame({ id, ...message }))
    await setImmediate()
    return sent.splice(0).map(decodeClientFrame)
  }
}

it('names no head of a sequence whose record it would deny, because that is still being written', async () => {
  const ledger = await TestLedger.open(await testGenesis())
  const signed = ledger.publication(1)
  const { record, digest } = signed
  const ask = sessionWith({ executor: ledger.executor, chain: ledger.home.chain })
  const head = () => ask(1, { type: 'querySequence', kind: 'publication', signer: record.signer, user: undefined })
  expect(await head()).toMatchObject([{ number: 0 }])
  await ledger.extend([signed])
  const disk = Promise.withResolvers()
  const { database } = ledger.home
  const write = database.write.bind(database)
  vi.spyOn(database, 'write').mockImplementationOnce((...batch) => disk.promise.then(() => write(...batch)))
  const stored = ledger.finalize()
  expect(await head()).toMatchObject([{ code: 'rate_limited' }])
  disk.resolve()
  await stored
  expect(await head()).toMatchObject([{ number: 1, digest }])
})

it.each([
  [new MupibError('store_corrupt', 'in /secret'), { code: 'stopped', message: 'this validator has to stop' }],
  [new TypeError('in /secret'), { code: 'bug', message: 'a bug' }],
])('reports a failure of its own, and tells the client nothing about it: %s', async (error, told) => {
  const failed = vi.fn()
  const status = (): never => {
    throw error
  }
  expect(await sessionWith({ status, failed })(1, { type: 'queryStatus' })).toMatchObject([told])
  expect(failed).toHaveBeenCalledExactlyOnceWith(error)
})

it.each([
  ['of a session', networkLimits.sessionWaits, String],
  ['for one record', networkLimits.recordWaits, () => 'the same'],
])(
  'limits the waiting requests %s, and counts none that is repeated or cancelled',
  async (_, most, recordOf: (id: number) => string) => {
    const ask = sessionWith({
      admission: { take: (bytes: Uint8Array) => ({ state: 'held', signed: { digest: toHex(bytes) } }) },
    })
    const submit = (id: number) =>
      ask(id, { type: 'submit', record: Buffer.from(recordOf(id)), sentToAll: true, answer: true })
    const ids = Array.from({ length: most }, (_, i) => i + 1)
    expect((await Promise.all([1, ...ids].map(submit))).flat()).toEqual([])
    expect(await submit(most + 1)).toMatchObject([{ code: 'rate_limited' }])
    await ask(1, { type: 'cancel' })
    expect(await submit(most + 1)).toEqual([])
  },
)

it.each<ClientMessage>([
  { type: 'queryRecord', digest: zeroDigest },
  { type: 'follow', fromHeight: 1, kinds: ['return'] },
])('has a client rest whose requests took more than its share of the time, and nobody else: $type', async costly => {
  vi.useFakeTimers({ toFake: ['performance', 'setTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  const toil = (): never => {
    vi.advanceTimersByTime(networkLimits.requestChargeMs)
    throw new MupibError('not_found', 'in vain')
  }
  const chain = { answer: toil, mustHave: toil, finalRecord: () => undefined }
  const ports = { inbox: new TimeSlicer(5), chain, status: () => ({ height: 1 }), blame: () => {} }
  const clients = new Clients(ports as unknown as ClientsPorts)
  const served: string[] = []
  const session = (peerId: string) => {
    const send = (frame: Uint8Array) => served.push(`${peerId} ${decodeClientFrame(frame).id}`)
    const { onFrame } = clients.open({ peerId, isOpen: true, bufferedBytes: 0, send } as unknown as Session)
    return (id: number, message: ClientMessage) => onFrame(encodeClientFrame({ id, ...message }))
  }
  const [mallory, bob] = [session('mallory'), session('bob')]
  const cheap = { type: 'fetchRecord', digest: zeroDigest } as const
  await mallory(1, costly)
  // a follower's turn comes after that of its request
  await ports.inbox.run('nobody', () => {})
  const resting = Promise.all([mallory(2, cheap), mallory(3, cheap)])
  await bob(1, cheap)
  vi.runOnlyPendingTimers()
  await resting
  expect(served).toEqual(['mallory 1', 'bob 1', 'mallory 2', 'mallory 3'])
})

it('starts a follower anew that asks again under its id, however often', async () => {
  const chain = { mustHave: () => ({ block: { records: [] } }) }
  const ask = sessionWith({ chain, status: () => ({ height: 2 }) })
  for (let i = 0; i <= networkLimits.sessionFollows; i++)
    expect(await ask(1, { type: 'follow', fromHeight: 1, kinds: ['publication'] })).toEqual([
      { id: 1, type: 'followed', height: 2 },
    ])
})

it('does not let a follower skip a record whose answer the store has lost', async () => {
  const failed = vi.fn()
  const chain = { mustHave: () => ({ block: { records: [zeroDigest] } }), decision: () => undefined }
  const ask = sessionWith({ chain, failed, status: () => ({ height: 1 }) })
  expect(await ask(1, { type: 'follow', fromHeight: 1, kinds: ['publication'] })).toMatchObject([{ code: 'stopped' }])
  expect(failed.mock.calls).toMatchObject([[{ message: `the answer to record ${zeroDigest} is missing` }]])
})

it('reads no more of a block for a follower that has hung up', async () => {
  const ledger = await TestLedger.open(await testGenesis())
  await ledger.extend([ledger.publication(1), ledger.publication(1)])
  await ledger.finalize()
  const { chain } = ledger.home
  const answer = vi.spyOn(chain, 'answer')
  const [sent, drained] = [Promise.withResolvers(), Promise.withResolvers<void>()]
  const session = {
    peerId: 'mallory',
    isOpen: true,
    bufferedBytes: 0,
    send: () => sent.resolve(),
    drained: () => drained.promise,
  }
  const ports = { inbox: new TimeSlicer(5), chain, status: () => ({ height: 1 }) }
  const { onFrame, onClose } = new Clients(ports as unknown as ClientsPorts).open(session as unknown as Session)
  await onFrame(encodeClientFrame({ id: 1, type: 'follow', fromHeight: 1, kinds: ['publication'] }))
  await sent.promise
  onClose?.('lost')
  drained.resolve()
  await setImmediate()
  expect(answer).toHaveBeenCalledOnce()
})
