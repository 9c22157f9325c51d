// Batches in a validator: admission, proposals, answers, budgets, and a power loss at any write.
import { setImmediate } from 'node:timers/promises'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { checkRows } from '../../../cli/node/check.ts'
import type { Message } from '../../../consensus/types.ts'
import { answersInBatch, verifyAnswer } from '../../../proto/answer.ts'
import { ruleVersions } from '../../../proto/charter/charter.ts'
import { limits } from '../../../proto/limits.ts'
import type { SignedRecord } from '../../../proto/records.ts'
import { keyOf, testGenesis } from '../../../proto/testing/fixtures.ts'
import { decodeRecordVerdict } from '../../../proto/verdict.ts'
import { type ClientMessage, decodeClientFrame, encodeClientFrame } from '../../../proto/wire/client-messages.ts'
import type { Session } from '../../platform/p2p/sessions.ts'
import { createMemoryDatabase, type MemoryDatabase } from '../../platform/storage/memory-database.ts'
import { TestLedger } from '../../testing/ledger.ts'
import { until } from '../../testing/waiting.ts'
import { answerTo } from '../client-api/answers.ts'
import { Clients, type ClientsPorts } from '../client-api/clients.ts'
import { TimeSlicer } from '../mempool/time-slicer.ts'
import { showArrival } from '../monitoring/arrival.ts'
import { type HeldToken, Signers } from '../snapshots/testing/history.ts'
import { listEvidence } from './evidence.ts'
import { Replica } from './replica.ts'

const ignore = (): void => {}
const dayMs = 86_400_000

/** Returns a ledger that has published tokens of Alice. */
async function start({
  validators = 4,
  rules = ruleVersions.batches as number,
  count = 8,
  clientBytesPerDay = 64e9,
} = {}) {
  const genesis = await testGenesis(validators, [], {}, { clientBytesPerDay }, rules)
  const [ledger, signers] = [await TestLedger.open(genesis), new Signers(genesis)]
  const { signed, tokens } = signers.publish('alice', count, Date.now() + dayMs)
  await decide(ledger, signed)
  const pay = (...indices: number[]) =>
    signers.spend(
      'alice',
      indices.map(index => tokens[index]!),
    )
  return { genesis, ledger, signers, tokens, pay }
}

async function decide(ledger: TestLedger, ...records: SignedRecord[]) {
  await ledger.extend(records)
  const commit = await ledger.finalize()
  ledger.mempool.remove(records.map(({ digest }) => digest))
  return commit
}

/** Starts a replica on each ledger. They reach each other until they are stopped. */
async function startReplicas(...ledgers: TestLedger[]) {
  let isUp = false
  const replicas: Replica[] = ledgers.map(({ home, genesis }, own) => {
    const others = [...ledgers.keys()].filter(index => index !== own)
    const send = (to: number, message: Message) =>
      void setImmediate().then(() => isUp && replicas[to]?.receive(own, message))
    return new Replica({
      ...{ home, genesis, key: keyOf(`validator-${own}`) },
      ...{ observe: ignore, wrote: ignore, provable: ignore, committed: ignore, caughtUp: ignore },
      ...{ failed: expect.unreachable, stopped: expect.unreachable },
      peers: {
        ...{ send, notify: ignore, publish: ignore, announce: ignore, blame: ignore },
        broadcast: message => {
          for (const to of others) send(to, message)
        },
        reachable: () => others,
        request: (peer, request) => setImmediate().then(() => replicas[peer]!.answer(own, request)),
      },
    })
  })
  const stop = async () => {
    isUp = false
    await Promise.all(replicas.map(replica => replica.stop()))
  }
  onTestFinished(stop)
  await Promise.all(replicas.map(replica => replica.start()))
  isUp = true
  return { replicas, stop }
}

/** Makes records work for the ledger's proposer. */
function submit({ mempool, executor }: TestLedger, ...records: SignedRecord[]): void {
  for (const signed of records) {
    mempool.add(signed, executor.final.sequenceOf(signed)!.name)
    mempool.markReady(signed.digest)
  }
}

it('turns a batch away before rules 5, and keeps nothing of it', async () => {
  const { ledger, signers, pay } = await start({ rules: ruleVersions.batches - 1 })
  const { admission, mempool } = (await startReplicas(await ledger.restart())).replicas[0]!
  const block = pay(0)
  expect(() => admission.take(signers.batch(block).bytes)).toThrow(expect.objectContaining({ code: 'too_early' }))
  expect(mempool.size).toBe(0)
  expect(admission.take(block.bytes).state).toBe('held')
})

it('proposes no more token blocks in batches than a block may hold', async () => {
  const { genesis, ledger, signers, pay } = await start()
  const batches = [0, 1, 2, 3, 4, 5].map(index => signers.batch(...Array(limits.batchBlocks).fill(pay(index))))
  submit(ledger, ...batches)
  // A pre-execution would withhold them for their repeated tokens.
  const branch = ledger.executor.final
  const preExecution = Object.assign(branch.preExecution(genesis.time), { costOf: () => ({ checks: 0, open: [] }) })
  vi.spyOn(branch, 'preExecution').mockReturnValue(preExecution)
  const chosen = ledger.proposer.build(ledger.executor.tip.block.digest, genesis.time)
  expect(chosen.length).toBeGreaterThan(1)
  await ledger.extend(batches.filter(({ digest }) => chosen.includes(digest)))
})

describe('a token block that is held alone, and answered in a batch,', () => {
  it.each(['alice', 'bob'])('is not proposed on top of that batch, as a block of %s', async user => {
    const { genesis, ledger, signers, tokens } = await start()
    // Bob's is refused, because the tokens are not his.
    const [first, second] = [0, 1].map(index => signers.spend(user, [tokens[index]!]))
    submit(ledger, first!, second!)
    const parent = await ledger.extend([signers.batch(first!)])
    expect(ledger.proposer.build(parent.digest, genesis.time)).toEqual([second!.digest])
    await ledger.extend([second!])
  })

  it('leaves no work and no second copy, and its successor is decided', async () => {
    const { ledger, signers, pay } = await start({ validators: 1 })
    const restarted = await ledger.restart()
    const { chain } = restarted.home
    const { admission, mempool, core } = (await startReplicas(restarted)).replicas[0]!
    const [first, second, third] = [pay(0), pay(1), pay(2)]
    for (const { bytes } of [second, third, signers.batch(first, second)]) admission.take(bytes)
    await until(() => chain.isDecided(third.digest) && mempool.size === 0 && core.pending.size === 0)
    expect(answerTo(chain, second.digest)!.batch).toBeDefined()
    expect([first, second].map(({ bytes }) => admission.take(bytes).state)).toEqual(['decided', 'decided'])
    await until(() => !chain.recordBytes(second.digest), 2_000)
    expect(await chain.pendingRecords()).toEqual([])
  })
})

it('shows that a token block has arrived with its batch, before and after the verdict', async () => {
  const { ledger, signers, pay } = await start({ validators: 1 })
  const restarted = await ledger.restart()
  const replica = (await startReplicas(restarted)).replicas[0]!
  const block = pay(0)
  const batch = signers.batch(block)
  const shown = () => showArrival(replica, restarted.home.chain, block.digest)
  expect(shown).toThrow(expect.objectContaining({ code: 'not_found' }))
  replica.admission.take(batch.bytes, { way: 'gossip', peerId: 'a stranger' })
  const pending = shown()
  expect(pending).toMatchObject({ record: block.digest, arrival: { batch: batch.digest, from: 'a stranger' } })
  await until(() => replica.mempool.size === 0)
  expect(shown()).toEqual(pending)
})

describe('a client', () => {
  function connect({ home: { chain }, executor }: TestLedger) {
    const status = () => ({ height: executor.tip.block.header.height })
    const admission = { take: (_: Uint8Array) => ({ state: 'held', signed: held }) }
    let held: SignedRecord
    const ports = { inbox: new TimeSlicer(5), chain, status, admission, failed: expect.unreachable }
    const clients = new Clients(ports as unknown as ClientsPorts)
    const sent: Uint8Array[] = []
    const session = {
      peerId: 'auditor',
      isOpen: true,
      bufferedBytes: 0,
      send: sent.push.bind(sent),
      drained: setImmediate,
    }
    const { onFrame } = clients.open(session as unknown as Session)
    const send = (message: ClientMessage) => onFrame(encodeClientFrame({ id: 1, ...message }))
    const frames = () => sent.map(decodeClientFrame)
    return {
      clients,
      send,
      frames,
      answers: () => frames().flatMap(frame => (frame.type === 'answer' ? frame.answer : [])),
      submit(signed: SignedRecord) {
        held = signed
        return send({ type: 'submit', record: signed.bytes, sentToAll: true, answer: true })
      },
    }
  }

  it('that waits for a lone token block gets the answer from its batch', async () => {
    const { ledger, signers, pay } = await start()
    const { clients, submit, answers } = connect(ledger)
    const [first, second] = [pay(0), pay(1, 2)]
    await submit(second)
    clients.recordsFinal((await decide(ledger, signers.batch(first, second))).records)
    await until(() => answers().length > 0)
    const { network, epochs } = ledger.home
    const transactions = Array(2).fill({ tokens: [{ verdict: '11' }] })
    expect(answers().map(answer => verifyAnswer(answer, network, epochs))).toMatchObject([
      { digest: second.digest, transactions },
    ])
  })

  it.each([true, false])('that follows token blocks gets each once; without payments: %s', async withoutPayments => {
    const { ledger, signers, pay } = await start()
    const [a, b, c, d] = [pay(0), pay(1), pay(1), pay(2)]
    await decide(ledger, a, signers.batch(a, b, b, d))
    await decide(ledger, signers.batch(b, c), signers.batch(d), signers.batch(a))
    const { send, frames, answers } = connect(ledger)
    await send({ type: 'follow', fromHeight: 1, kinds: ['tokenBlock'], withoutPayments })
    await until(() => frames().some(frame => frame.type === 'followed' && frame.height === ledger.height))
    const verdicts = answers()
      .flatMap(answer =>
        decodeRecordVerdict(answer.recordLeaf).kind === 'tokenBatch' ? answersInBatch(answer) : answer,
      )
      .map(({ recordLeaf }) => decodeRecordVerdict(recordLeaf))
    expect(verdicts.map(({ record }) => record)).toEqual([a, b, c, d].map(({ digest }) => digest))
  })
})

describe('E8: a store grows by less than is charged for batches of', () => {
  type Blocks = (signers: Signers, tokens: HeldToken[]) => SignedRecord[]
  const each =
    (user: (index: number) => string): Blocks =>
    (signers, tokens) =>
      tokens.map((token, index) => signers.spend(user(index), [token]))
  it.each<[string, Blocks]>([
    ['one token block of one token', (signers, tokens) => [signers.spend('alice', tokens.slice(0, 1))]],
    ['token blocks of one token', each(() => 'alice')],
    ['one token block of 100', (signers, tokens) => [signers.spend('alice', tokens)]],
    ['refused token blocks', each(index => `user ${index}`)],
    ['token blocks that are left out', (signers, tokens) => each(() => 'alice')(signers, tokens).slice(1)],
    ['spent tokens', (signers, tokens) => [1, 2, 3].map(() => signers.spend('alice', tokens.slice(0, 30)))],
    [
      'false tokens',
      (signers, tokens) => [
        signers.spend(
          'alice',
          tokens.map(token => ({ ...token, signature: new Uint8Array(64) })),
        ),
      ],
    ],
  ])('%s', async (_, blocksOf) => {
    const clientBytesPerDay = dayMs
    const { ledger, signers, tokens } = await start({ count: 100, clientBytesPerDay })
    const batch = signers.batch(...blocksOf(signers, tokens))
    const before = await ledger.home.database.approximateSize()
    await decide(ledger, batch)
    const grown = (await ledger.home.database.approximateSize()) - before
    expect(grown).toBeGreaterThan(batch.bytes.length)
    expect(grown).toBeLessThan(ledger.executor.final.budgetSpent(batch.record.signer) * clientBytesPerDay)
  })
})

it('four validators start and agree after a kill or a power loss of all, at any write of one', async () => {
  const genesis = await testGenesis(4, [], { timeoutMs: 100 }, {}, ruleVersions.batches)
  const signers = new Signers(genesis)
  const { signed, tokens } = signers.publish('alice', 130, Date.now() + dayMs)
  const blocks = [[0, 129], [1], [129, 2], [3]].map(indices =>
    signers.spend(
      'alice',
      indices.map(index => tokens[index]!),
    ),
  )
  const records = [signed, signers.batch(...blocks.slice(0, 2)), signers.batch(...blocks.slice(1))]

  /** Submits the records in turn, as a client does that has no answer yet. Returns the verdicts on the token blocks. */
  async function finish(databases: readonly MemoryDatabase[]) {
    const ledgers = await Promise.all(databases.map(database => TestLedger.open(genesis, database)))
    const { replicas, stop } = await startReplicas(...ledgers)
    for (const { bytes, digest } of records) {
      for (const { admission } of replicas) admission.take(bytes)
      await until(() => ledgers.every(({ home }) => home.chain.isDecided(digest)))
    }
    await stop()
    await checkRows(databases[0]!, genesis, ignore)
    expect((await Promise.all(databases.map(listEvidence))).flat()).toEqual([])
    return ledgers.map(({ home: { chain, network, epochs } }) =>
      blocks.map(({ digest }) => verifyAnswer(answerTo(chain, digest)!, network, epochs).verdict),
    )
  }

  const databases = genesis.validators.map(() => createMemoryDatabase())
  const left: MemoryDatabase[][] = []
  const write = databases[0]!.write.bind(databases[0])
  vi.spyOn(databases[0]!, 'write').mockImplementation(async operations => {
    await write(operations)
    left.push(databases.map(database => database.snapshot()))
  })
  const verdicts = await finish(databases)
  expect(verdicts.map(own => own.map(({ user }) => user?.gammaAfter))).toEqual(Array(4).fill([0, 0, 1, 1]))
  expect(left.length).toBeGreaterThan(3 * records.length)
  for (const stores of left) expect(await finish(stores)).toEqual(verdicts)
})
