// Block sync, and who may ask for what, where an epoch ends.
import { expect, it, onTestFinished } from 'vitest'
import type { CoreEvent } from '../../../consensus/types.ts'
import { createBlock, encodeBlock, type QuorumCertificate } from '../../../proto/chain.ts'
import { charterRecord } from '../../../proto/charter/draft.ts'
import { peerIdOf } from '../../../proto/crypto/peer-id.ts'
import { decodeFinality, encodeFinality } from '../../../proto/finality.ts'
import type { CharterRecord, SignedRecord } from '../../../proto/records.ts'
import { keyOf, testGenesis } from '../../../proto/testing/fixtures.ts'
import type { FetchRequest, FetchResponse } from '../../../proto/wire/validator-messages.ts'
import { TestLedger } from '../../testing/ledger.ts'
import { until } from '../../testing/waiting.ts'
import { Replica } from '../replica/replica.ts'

const genesis = await testGenesis()
const ignore = (): void => {}

/** Starts validator-0 on a ledger's store. Its peers 1, 2, … answer as given. */
async function start({ home }: TestLedger, ...peers: ((request: FetchRequest) => Promise<FetchResponse>)[]) {
  const seen = {
    blamed: [] as string[],
    events: [] as CoreEvent['type'][],
    failures: [] as unknown[],
    sent: [] as unknown[],
  }
  const failed = (error: unknown) => void seen.failures.push(error)
  const replica = new Replica({
    ...{ home, genesis, key: keyOf('validator-0'), failed, stopped: failed },
    ...{ wrote: ignore, provable: ignore, committed: ignore, caughtUp: ignore },
    observe: effect => effect.type === 'report' && seen.events.push(effect.event.type),
    peers: {
      send: (to, message) => void seen.sent.push([to, message]),
      ...{ broadcast: ignore, notify: ignore, publish: ignore, announce: ignore },
      blame: (_, reason) => void seen.blamed.push(reason),
      reachable: () => peers.map((_, at) => at + 1),
      request: async (peer, request) => {
        if (request.type !== 'range') throw new Error('this peer only serves blocks')
        return peers[peer - 1]!(request)
      },
    },
  })
  onTestFinished(() => replica.stop())
  await replica.start()
  const hear = (certificate: QuorumCertificate) => replica.receive(1, { type: 'certificate', certificate })
  return { replica, seen, hear }
}

/** Returns a ledger whose first epoch was finalized all at once by a closing block, and that block as a liar would serve it. */
async function sealedLedger(blocks: number, validators?: number[]) {
  const ahead = await TestLedger.open(genesis)
  for (let height = 1; height <= blocks; height++) await ahead.extend([ahead.publication(200)])
  await ahead.extend([ahead.charter(validators)])
  const closing = await ahead.extend([])
  const { certificate } = (await ahead.finalize()).tip.finality!
  const proof = { outcome: certificate.outcome, finality: encodeFinality({ steps: [], certificate }) }
  return { ahead, certificate, closing: { block: encodeBlock(closing), records: [] }, proof }
}

it('serves a run that ends before a seal, although the seal is proved by a closing block', async () => {
  const { ahead, certificate } = await sealedLedger(6)
  await ahead.extend([])
  await ahead.finalize()
  const first = await ahead.answer({ type: 'range', fromHeight: 1, bytes: 1 })
  expect(first.type === 'range' && decodeFinality(first.proof!.finality)).toMatchObject({ steps: [{}], certificate })

  const { replica, seen, hear } = await start(await TestLedger.open(genesis), request => ahead.answer(request))
  hear(certificate)
  await until(() => replica.core.epoch === 1)
  hear(ahead.executor.tip.finality!.certificate)
  await until(() => replica.executor.tip.outcome === ahead.executor.tip.outcome)
  expect(seen).toMatchObject({ blamed: [], failures: [] })
})

it('commits no closing block that a run brings after its seal', async () => {
  const { ahead, certificate, closing, proof } = await sealedLedger(0)
  let asked = 0
  const { replica, seen, hear } = await start(await TestLedger.open(genesis), async request => {
    const honest = await ahead.answer(request)
    return honest.type === 'range' && asked++ === 0 ? { ...honest, blocks: [...honest.blocks, closing], proof } : honest
  })
  hear(certificate)
  await until(() => replica.core.epoch === 1 || seen.failures.length > 0)
  expect(seen).toMatchObject({ blamed: [expect.stringContaining('after a seal')], failures: [] })
  expect(replica.executor.tip.block.digest).toBe(ahead.executor.tip.block.digest)
})

it.each([
  ['as the next block', 0],
  ['as a second final chain', 1],
])('does not take a closing block of the ended epoch %s', async (_, held) => {
  const { ahead, closing, proof } = await sealedLedger(0)
  for (let block = 0; block < held; block++) await ahead.extend([]).then(() => ahead.finalize())
  const behind = await ahead.restart()
  await ahead.extend([])
  await ahead.finalize()
  let asked = 0
  const { replica, seen, hear } = await start(behind, async request =>
    asked++ === 0 ? { type: 'range', blocks: [closing], proof } : ahead.answer(request),
  )
  hear(ahead.executor.tip.finality!.certificate)
  await until(() => replica.executor.tip.block.header.height === ahead.height)
  expect(replica.executor.tip.block.digest).toBe(ahead.executor.tip.block.digest)
  expect(seen).toMatchObject({ blamed: [expect.stringContaining('has ended')], failures: [] })
  expect(seen.events).not.toContain('split')
})

it('gives a leaving key everything, a retired one only what shows that it is retired, and a stranger nothing', async () => {
  const { ahead } = await sealedLedger(0, [0, 1, 2])
  const newer = ahead.publication(1)
  const granted = async ({ replica }: { replica: Replica }, key: string) => {
    const peer = replica.roster.numberOf(peerIdOf(keyOf(key).publicKey))
    const requests: FetchRequest[] = [
      { type: 'certificates', view: 1 },
      { type: 'range', fromHeight: 1, bytes: 1 },
      { type: 'range', fromHeight: 2, bytes: 1 },
      { type: 'records', digests: ahead.home.chain.mustHave(1).block.records },
      { type: 'records', digests: [newer.digest] },
    ]
    const answers = await Promise.allSettled(requests.map(request => replica.answer(peer, request)))
    return answers.map(({ status }) => status === 'fulfilled')
  }
  expect(await granted(await start(await ahead.restart()), 'validator-3')).toEqual([true, true, true, true, true])
  await ahead.extend([newer])
  await ahead.finalize()
  const later = await start(await ahead.restart())
  expect(await granted(later, 'validator-3')).toEqual([true, true, false, true, false])
  expect(await granted(later, 'stranger')).toEqual([false, false, false, false, false])
})

it('says which votes it holds only to a node in its own epoch, and sends a straggler the seal', async () => {
  const { ahead, certificate } = await sealedLedger(0)
  const { replica, seen } = await start(await ahead.restart())
  const ask = (epoch: number) => replica.answer(1, { type: 'heldVotes', validator: 1, epoch })
  expect(await ask(1)).toEqual({ type: 'heldVotes', held: undefined })
  for (const epoch of [0, 2]) await expect(ask(epoch)).rejects.toMatchObject({ code: 'refused' })
  await until(() => seen.sent.length > 0)
  expect(seen.sent).toEqual([[1, { type: 'certificate', certificate }]])
})

it('CH6: passes on a proposed charter only if it is valid, because a program from before charters would blame the sender', async () => {
  const ledger = await TestLedger.open(genesis)
  const { replica } = await start(ledger)
  const { block: parent, outcome: parentOutcome } = ledger.executor.tip
  const servedAfterProposal = async ({ digest, bytes }: SignedRecord, view: number) => {
    const header = { ...parent.header, height: 1, view, time: genesis.time + 1, parent: parent.digest, parentOutcome }
    replica.executor.execute(createBlock(header, [digest]))
    expect(replica.admission.takeProposed(bytes)).toBe(true)
    return replica.answer(1, { type: 'records', digests: [digest] })
  }
  const approved = ledger.charter() as SignedRecord<CharterRecord>
  const unapproved = charterRecord({ ...approved.record, signatures: [] }, approved.record.signer, keyOf('authority'))
  expect(await servedAfterProposal(unapproved, 1)).toEqual({ type: 'records', records: [] })
  expect(await servedAfterProposal(approved, 2)).toEqual({ type: 'records', records: [approved.bytes] })
})
