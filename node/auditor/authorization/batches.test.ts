// An auditor whose users' blocks share batches: who travels apart, crashes and old copies, and what others get to see.
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { parseEvidence } from '../../../proto/evidence/evidence-file.ts'
import { verifyEvidence } from '../../../proto/evidence/verify.ts'
import { parseProof, verifyProof } from '../../../proto/proof.ts'
import { decodeRecord, spendingIn } from '../../../proto/records.ts'
import { verifyTrustFile } from '../../../proto/verify/trust-file.ts'
import { encodeRecordAnswer } from '../../../proto/wire/client-messages.ts'
import { createMemoryDatabase } from '../../platform/storage/memory-database.ts'
import { auditBooks } from '../../testing/parties/audit.ts'
import { AuditorWorld, type TestUser } from '../../testing/parties/auditor.ts'
import { decideBlock, endMember } from '../../testing/parties/bank.ts'
import { altered } from '../../testing/parties/homes.ts'
import { kept } from '../../testing/parties/stores.ts'
import { until } from '../../testing/waiting.ts'
import type { Auditor } from '../auditor.ts'
import { trustFileJson } from '../reports/reports.ts'
import { tokenProof } from '../reports/tokens.ts'

let world: AuditorWorld
let auditor: Auditor
let store: ReturnType<typeof createMemoryDatabase>
let users: TestUser[]

async function start(rules?: number): Promise<void> {
  world = await AuditorWorld.start(undefined, { rules })
  store = createMemoryDatabase()
  auditor = await world.auditor({ trust: { w0: 100 } }, kept(store))
  world.onClose(() => auditor.close())
  users = [await world.user(6), await world.user(6), await world.user(6)]
}
afterEach(() => world.close().finally(() => vi.restoreAllMocks()))

async function restart(database = store, recover = false): Promise<void> {
  await auditor.close()
  auditor = await world.auditorAt(auditor.home, kept(database), recover)
}

/** Has every user pay with the token at this place. */
async function buyAll(index: number): Promise<void> {
  for (const user of users) expect((await world.buy(auditor, user, [user.tokens[index]!])).said).toBe('approved')
}

/** Flushes all queues in one write, so that their blocks are submitted in one turn. */
async function flushTogether(): Promise<void> {
  await auditor.context.written()
  const write = auditor.context.write.bind(auditor.context)
  const changes = []
  const joined = vi.spyOn(auditor.context, 'write').mockImplementation(async some => void changes.push(...some))
  const flushed = auditor.queues.flush()
  joined.mockRestore()
  await Promise.all([write(changes), flushed])
}

/** Returns the batches that the ledger has decided after a height, each as the places of its users, in sorted order. */
function batchesAfter(height: number): number[][] {
  const { order, records } = world.net.ledger
  return order
    .filter(each => each.height > height && each.kind === 'tokenBatch')
    .map(({ digest }) => spendingIn(decodeRecord(records.get(digest)!)))
    .map(blocks => blocks.map(({ record }) => users.findIndex(({ key }) => key === toHex(record.user))).sort())
    .sort()
}

async function nextBatches(index: number): Promise<number[][]> {
  const { height } = world.net.ledger
  await buyAll(index)
  await flushTogether()
  return batchesAfter(height)
}

/** Checks that each user has so many blocks of one valid token, and that the bank has paid for each once. */
async function expectDecidedOnce(blocks: number): Promise<void> {
  await auditor.flush()
  for (const { key } of users) {
    expect(auditor.queues.state(key)).toMatchObject({ last: { number: blocks }, block: undefined, queuedTokens: 0 })
    expect(auditor.trustTracker.trustState(key)).toMatchObject({ sequence: blocks, gamma: 0 })
  }
  const { checks, redemptions } = await auditBooks(auditor)
  expect(checks.filter(({ holds }) => !holds)).toEqual([])
  expect(redemptions.map(({ amount }) => amount)).toEqual(Array(blocks * users.length).fill('1'))
}

describe('a user travels apart', () => {
  beforeEach(() => start())
  // `nextBatches` waits for every verdict, so the first user's block is decided although it is in no batch.
  const apart = [[1, 2]]

  it('after a token that was charged, also after a restart, and until a pardon', async () => {
    expect(await nextBatches(0)).toEqual([[0, 1, 2]])
    await world.buy(auditor, users[0]!, [users[0]!.tokens[0]!])
    expect(await nextBatches(1)).toEqual([[0, 1, 2]])
    expect(await nextBatches(2)).toEqual(apart)
    await restart()
    expect(await nextBatches(3)).toEqual(apart)
    const trustState = auditor.trustTracker.trustState.bind(auditor.trustTracker)
    vi.spyOn(auditor.trustTracker, 'trustState').mockImplementation(key => ({ ...trustState(key), pardoned: 1 }))
    expect(await nextBatches(4)).toEqual([[0, 1, 2]])
  })

  it('after an invalid token that was not charged', async () => {
    const [cheat] = users
    const expiring = cheat!.tokens[5]!
    await world.buy(auditor, cheat!, [expiring])
    world.net.ledger.passTo(expiring.group.expiry + 1)
    await auditor.queues.flush()
    expect(auditor.trustTracker.trustState(cheat!.key)).toMatchObject({ sequence: 1, gamma: 0 })
    expect(await nextBatches(0)).toEqual(apart)
  })

  it('after a token that was charged at another auditor', async () => {
    const [cheat] = users
    const other = await world.auditor({}, undefined, 'auditor-2')
    world.onClose(() => other.close())
    await world.buy(other, cheat!, [altered(cheat!.tokens[5]!)])
    await other.queues.flush()
    await until(() => auditor.trustTracker.trustState(cheat!.key).gamma === 1)
    expect(await nextBatches(0)).toEqual(apart)
  })
})

describe('a batch', () => {
  beforeEach(() => start())

  it('has its other blocks decided where the ledger refuses one', async () => {
    const [robbed, ...others] = users
    const { ledger } = world.net
    const lost = world.pay(robbed!, [robbed!.tokens[1]!])
    await restart(store, true)
    await buyAll(0)
    const { height } = ledger
    const [validator] = world.net.validators
    // A lost store's block takes the number first.
    validator!.script = frame => {
      if (frame.type !== 'submit') return false
      validator!.script = undefined
      decideBlock(ledger, robbed!.identity.key, [lost])
      return false
    }
    await Promise.race([flushTogether(), auditor.failed])
    expect(batchesAfter(height)).toEqual([[0], [0], [0, 1, 2]])
    const shared = others.map(({ key }) => auditor.blockAnswer(key, 1)!.answer)
    expect(shared).toMatchObject([{ leafCount: 3 }, { leafCount: 3, batch: shared[0]!.batch }])
    expect(auditor.queues.state(robbed!.key)).toMatchObject({ last: { number: 2 }, queuedTokens: 0 })
    for (const { key } of users) expect(auditor.trustTracker.trustState(key).gamma).toBe(0)
  })

  it.for(['before the restart', 'before its blocks come alone', 'after its blocks come alone'])(
    'that is in flight at a crash, and is decided %s, has each block decided once',
    async when => {
      const { ledger, validators } = world.net
      await buyAll(0)
      const frames: Uint8Array[] = []
      validators[0]!.script = frame => frame.type === 'submit' && frames.push(new Uint8Array(frame.record)) > 0
      flushTogether().catch(() => {})
      await until(() => frames.length > 0)
      await auditor.close()
      validators[0]!.script = undefined
      const [inFlight] = frames
      expect(spendingIn(decodeRecord(inFlight!))).toHaveLength(3)

      const { height } = ledger
      ledger.isHolding = when !== 'before the restart'
      if (when !== 'after its blocks come alone') ledger.take(inFlight!)
      await restart()
      const blocks = spendingIn(decodeRecord(inFlight!))
      if (ledger.isHolding) await until(() => blocks.every(({ digest }) => ledger.isHeld(digest)))
      ledger.take(inFlight!)
      ledger.release()
      await expectDecidedOnce(1)
      expect(batchesAfter(height)).toEqual([[0, 1, 2]])
      const isBatched = users.map(({ key }) => auditor.blockAnswer(key, 1)!.answer.batch !== undefined)
      expect(isBatched).toEqual(users.map(() => !when.startsWith('after')))
    },
  )

  it('betrays an old copy of the store, and a recovery brings its blocks back', async () => {
    const empty = store.snapshot()
    await nextBatches(0)
    const copy = store.snapshot()
    expect(await nextBatches(1)).toEqual([[0, 1, 2]])
    await auditor.flush()
    await expect(restart(copy.snapshot())).rejects.toMatchObject({ code: 'store_behind' })
    for (const old of [copy, empty]) {
      await restart(old, true)
      for (const { key } of users) {
        expect(auditor.queues.state(key)).toMatchObject({ last: { number: 2 } })
        // The ledger has no signature of a batched block to give back.
        const file = JSON.stringify(await trustFileJson(auditor, key))
        expect(verifyTrustFile(file, 'trust.json', world.net.genesis)).toMatchObject({
          result: { user: key, gamma: 0 },
        })
      }
    }
    await nextBatches(2)
    await expectDecidedOnce(3)
  })

  it('is redeemed block by block, also after its epoch and its auditor have ended', async () => {
    const { bank, net } = world
    world.address('bank', 'http://127.0.0.1:9')
    await restart()
    expect(await nextBatches(0)).toEqual([[0, 1, 2]])
    const { answer } = auditor.blockAnswer(users[1]!.key, 1)!
    const whole = net.ledger.answers.get(net.ledger.order.at(-1)!.digest)!
    await auditor.close()
    await expect(bank.redeem([encodeRecordAnswer(whole)], 'operator')).rejects.toMatchObject({ code: 'bad_input' })
    await net.changeValidators({ validators: ['w0'] })
    await until(() => bank.home.epochs.present.number === 1)
    expect((await bank.redeem([encodeRecordAnswer(answer)], 'operator')).results).toMatchObject([
      { state: 'redeemed', amount: 1n },
    ])
    endMember(net, 'auditor')
    await until(() =>
      bank.redeemEnded('auditor', 0).then(
        ({ blocks, amount }) => blocks === 2 && amount === 2n,
        () => false,
      ),
    )
  })

  it('shows nothing of its other users in proofs, trust files, evidence and redemptions', async () => {
    const [cheat, ...others] = users
    const [twice, once] = cheat!.tokens
    await buyAll(0)
    await world.buy(auditor, cheat!, [twice!, once!])
    const { height } = world.net.ledger
    await flushTogether()
    expect(batchesAfter(height)).toEqual([[0, 1, 2]])
    const { genesis } = world.net
    const proof = JSON.stringify(await tokenProof(auditor, `bank-${twice!.group.publication}-0`, undefined))
    expect(JSON.parse(proof).format).toBe('mupib-proof/3')
    expect(verifyProof(parseProof(proof), genesis).token).toMatchObject({ verdict: '11' })
    const trust = JSON.stringify(await trustFileJson(auditor, cheat!.key))
    expect(verifyTrustFile(trust, 'trust.json', genesis)).toMatchObject({ result: { gamma: 1 } })
    const [evidence] = (await auditor.accusations.all()).map(piece => JSON.stringify(piece))
    expect(verifyEvidence(parseEvidence(evidence!), genesis)).toMatchObject({ kind: 'double_spending', charged: true })
    const redemption = toHex(encodeRecordAnswer(auditor.blockAnswer(cheat!.key, 1)!.answer))

    const tracesOf = ({ key }: TestUser): string[] => {
      const { record, digest } = auditor.context.store.block(key, 1)!.record
      return [key, digest, toHex(record.transactions[0]!.signature)]
    }
    for (const shown of [proof, trust, evidence!, redemption]) {
      expect(shown).toContain(cheat!.key)
      for (const trace of others.flatMap(tracesOf)) expect(shown).not.toContain(trace)
    }
  })
})

it.for(['before', 'after'])('lone blocks that are decided just %s the charter of rules 5 count once', async when => {
  await start(4)
  const { ledger, validators } = world.net
  await buyAll(0)
  const frames: Uint8Array[] = []
  validators[0]!.script = frame => frame.type === 'submit' && frames.push(new Uint8Array(frame.record)) > 0
  flushTogether().catch(() => {})
  await until(() => frames.length >= 3)
  await auditor.close()
  validators[0]!.script = undefined
  const decide = () => frames.map(bytes => ledger.take(bytes))
  if (when === 'before') decide()
  await world.net.changeValidators({ rules: 5 })
  if (when === 'after') decide()
  await restart()
  await until(() => auditor.client.epochs.present.rules === 5)
  await auditor.queues.flush()
  expect(await nextBatches(1)).toEqual([[0, 1, 2]])
  await expectDecidedOnce(2)
})
