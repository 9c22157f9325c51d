// Token blocks in batches (E10), and the rows that rules 5 give sequences and publications.
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { foundingEpoch } from '../../proto/charter/approval.ts'
import { ruleVersions } from '../../proto/charter/charter.ts'
import { charterRecord, nextCharter } from '../../proto/charter/draft.ts'
import { limits } from '../../proto/limits.ts'
import { decodeRecord, type SignedRecord, type TokenBlock } from '../../proto/records.ts'
import { named, signedByAll } from '../../proto/testing/charters.ts'
import { testGenesis } from '../../proto/testing/fixtures.ts'
import { decodeTransactionVerdict } from '../../proto/verdict.ts'
import {
  alter,
  certificateOf,
  type HeldToken,
  inShort,
  keyOf,
  network,
  type Ran,
  spend,
  startTime,
  userTrust,
  World,
} from '../testing/ledger-state.ts'
import { MapDraft } from '../testing/map-draft.ts'
import { admission } from './admission.ts'
import { blockLimits, executeBlock } from './execute.ts'
import { checkForm } from './form.ts'
import { tokensIn } from './judgement.ts'
import { writeValidLeaves } from './leaf-writer.ts'
import { PreExecution } from './pre-execution.ts'
import { sequenceOfSigner, tokenHistory } from './queries.ts'
import { epochRow, putRow, statePrefixes } from './rows.ts'
import { headOf } from './sequences.ts'

const terms = { w0: 100, model: 'neutral', rounding: 'floor' } as const
const invalid = (words: string) => ({ invalid: expect.stringContaining(words) })

function start(rules: number = ruleVersions.batches, count = 20) {
  const world = new World({}, rules)
  const { signed, tokens } = world.publication(count, 'alice')
  world.run(signed)
  const pay = (index: number) => world.block('alice', [spend('alice', [tokens[index]!])])
  return { world, tokens, pay }
}

const takeRules5 = ({ draft }: World) =>
  putRow(draft, epochRow, { epoch: 0, rules: ruleVersions.batches, sealHeight: 0 })

/** Returns the answers to token blocks, whichever way they came. */
const blockAnswers = ({ answers }: Ran) => answers.flatMap(answer => answer.blocks ?? answer)
const answered = (ran: Ran) => blockAnswers(ran).map(({ record }) => record)

describe('random token blocks', () => {
  const users = ['alice', 'bob'] as const
  const auditors = ['auditor', 'other-auditor'] as const
  const rarely = (weight: number) => fc.nat(weight).map(draw => draw === weight)
  const payment = fc.record({
    tokens: fc.array(fc.record({ index: fc.nat(9), isAltered: rarely(8) }), { minLength: 1, maxLength: 3 }),
    item: fc.nat(2),
    isForged: rarely(4),
  })
  const step = fc.record({
    user: fc.constantFrom(...users),
    by: fc.constantFrom('auditor', ...auditors),
    payments: fc.array(payment, { minLength: 1, maxLength: 3 }),
    pending: fc.boolean(),
    hasOthersTokens: rarely(9),
    place: fc.constantFrom(...Array(8).fill('next'), 'rival', 'ahead', 'forked', 'repeat'),
    earlier: fc.nat(),
    beginsBatch: rarely(3),
  })
  const histories = fc.array(fc.array(step, { minLength: 1, maxLength: 6 }), { minLength: 1, maxLength: 3 })
  type Step = typeof step extends fc.Arbitrary<infer T> ? T : never

  const published = new World({}, ruleVersions.batches)
  const held = { alice: published.publication(10, 'alice'), bob: published.publication(10, 'bob') }
  published.run(held.alice.signed, held.bob.signed)
  const copy = () =>
    Object.assign(new World(), { draft: published.draft, height: published.height, time: published.time })

  function blockOf(world: World, state: MapDraft, { user, by, payments, pending, hasOthersTokens, place }: Step) {
    const { tokens } = held[users[Number((user === 'bob') !== hasOthersTokens)]!]
    const spendings = payments.map(({ tokens: uses, item, isForged }) => {
      const shown = uses.map(({ index, isAltered }) => (isAltered ? alter(tokens[index]!) : tokens[index]!))
      return spend(isForged ? 'mallory' : user, shown, `item ${item}`, startTime, by)
    })
    const head = headOf(
      state,
      sequenceOfSigner(state, certificateOf(by).fingerprint, 'tokenBlock', keyOf(user).publicKey)!,
    )
    const number = Math.max(1, head.number + (place === 'rival' ? 0 : place === 'ahead' ? 2 : 1))
    const previous = place === 'forked' ? 'ab'.repeat(32) : head.digest
    return world.block(user, spendings, { pending, terms: number === 1 ? terms : undefined }, by, { number, previous })
  }

  /** Yields each ledger block twice: with the token blocks alone that a valid block can hold, and with all in batches. */
  function* play(history: readonly Step[][]) {
    const [alone, batched] = [copy(), copy()]
    const sent: { signed: SignedRecord; by: string }[] = []
    const known = new Set<string>()
    for (const steps of history) {
      const lone: SignedRecord[] = []
      const groups: { blocks: SignedRecord[]; by: string }[] = []
      let state = alone.draft
      for (const step of steps) {
        const repeated = step.place === 'repeat' ? sent[step.earlier % sent.length] : undefined
        const { signed, by } = repeated ?? { signed: blockOf(alone, state, step), by: step.by }
        sent.push({ signed, by })
        const tried = alone.attempt(...lone, signed)
        if ('draft' in tried) {
          lone.push(signed)
          state = tried.draft
        }
        if (step.beginsBatch || groups.at(-1)?.by !== by) groups.push({ blocks: [], by })
        groups.at(-1)!.blocks.push(signed)
      }
      const batches = groups.map(({ blocks, by }) => {
        // The same batch may not come twice, so this one names its last block once more.
        while (known.has(batched.batch(blocks, by).digest)) blocks.push(blocks.at(-1)!)
        const batch = batched.batch(blocks, by)
        known.add(batch.digest)
        return batch
      })
      yield { alone, batched, lone, batches }
    }
  }

  /** Returns what the answers say, with the leaves that a batch leaves to be rebuilt. */
  const told = (ran: Ran, lone: readonly SignedRecord[]) =>
    blockAnswers(ran).map(({ verdict: { allValid, ...verdict }, transactions, allValidFor }, at) => {
      const rebuilt = allValid && writeValidLeaves(tokensIn(lone[at] as SignedRecord<TokenBlock>, allValidFor!)).encoded
      return { verdict, transactions: (rebuilt || transactions).all().map(decodeTransactionVerdict) }
    })

  const lasting = ({ draft }: World) => ({
    trust: users.map(user => userTrust(draft, keyOf(user).publicKey)),
    uses: users.flatMap(user =>
      held[user].tokens.map(({ group, index }) => tokenHistory(draft, group.bank, group.publication, index)),
    ),
  })

  it('get the same verdicts, first uses and trust in batches as alone, and no batch is refused', async () => {
    const seen = new Set<string | undefined>()
    const property = fc.property(histories, history => {
      for (const { alone, batched, lone, batches } of play(history)) {
        const [expected, got] = [alone.run(...lone), batched.run(...batches)]
        expect(got.records.filter(({ refusal }) => refusal)).toEqual([])
        const answers = told(got, lone)
        expect(answers).toEqual(told(expected, lone))
        expect([got.verdicts, got.evidence]).toEqual([expected.verdicts, expected.evidence])
        expect(lasting(batched)).toEqual(lasting(alone))
        for (const { verdict, transactions } of answers) {
          seen.add(verdict.refusal)
          for (const { reason } of transactions.flatMap(({ tokens }) => tokens)) seen.add(reason)
        }
      }
    })
    await fc.assert(property, { numRuns: 100 })
    const reasons = ['valid', 'duplicate', 'repeated_in_block', 'first_use_unsigned']
    expect([...seen]).toEqual(
      expect.arrayContaining([...reasons, 'holder_mismatch', 'number_used', 'previous_mismatch']),
    )
  })

  it('need no more checks in batches than a pre-execution expects, before and after the checks were made (E2)', async () => {
    const property = fc.property(histories, history => {
      for (const { alone, batched, lone, batches } of play(history)) {
        const at = { height: batched.height + 1, time: batched.time + 1000 }
        for (let round = 0; round < 2; round++) {
          const preExecution = new PreExecution(new MapDraft(batched.draft), at, 0)
          const checks = batches.reduce((sum, batch) => sum + preExecution.costOf(batch).checks, 0)
          const result = executeBlock(new MapDraft(batched.draft), at, batched.time, batches, {
            ...blockLimits,
            checks,
          })
          expect(result).not.toHaveProperty('invalid')
        }
        alone.run(...lone)
        batched.run(...batches)
      }
    })
    await fc.assert(property, { numRuns: 60 })
  })
})

describe('a token block gets one leaf', () => {
  it('if it comes alone and then in a batch, in one ledger block or in two', () => {
    const { world, pay } = start()
    const [first, second, third] = [pay(0), pay(1), pay(2)]
    expect(answered(world.run(first, world.batch([first, second])))).toEqual([first.digest, second.digest])
    expect(answered(world.run(world.batch([first, second, third])))).toEqual([third.digest])
    expect(userTrust(world.draft, keyOf('alice').publicKey)).toMatchObject({ blocks: 3, gamma: 0 })
  })

  it('if it comes in a batch and then alone, whether it was decided or refused', () => {
    const { world, tokens, pay } = start()
    const blocks = [pay(0), world.block('bob', [spend('bob', [tokens[1]!])])]
    const refusals = blockAnswers(world.run(world.batch(blocks))).map(({ verdict }) => verdict.refusal)
    expect(refusals).toEqual([undefined, 'holder_mismatch'])
    for (const block of blocks) expect(world.attempt(block)).toEqual(invalid('answered before'))
    expect(world.run(world.batch(blocks.toReversed())).records).toMatchObject([{ refusal: undefined, transactions: 0 }])
  })

  it('if it stands twice in one batch, and the payments behind it keep their places', () => {
    const { world, tokens, pay } = start()
    const [first, second] = [
      pay(0),
      world.block(
        'alice',
        [1, 2].map(index => spend('alice', [tokens[index]!])),
      ),
    ]
    expect(answered(world.run(world.batch([first, first, second])))).toEqual([first.digest, second.digest])
    const [again] = world.run(world.block('alice', [spend('alice', [tokens[2]!], 'another item')])).transactions[0]!
    expect(again!.tokens).toMatchObject([{ reason: 'duplicate', firstUse: { record: second.digest, transaction: 1 } }])
  })

  it('once its predecessor is decided, and spends nothing before', () => {
    const { world, pay } = start()
    const [first, second] = [pay(0), pay(1)]
    expect(answered(world.run(world.batch([second, first])))).toEqual([first.digest])
    expect(inShort(world.run(second).transactions[0]![0])).toEqual(['11 valid consumed'])
  })
})

describe('a batch', () => {
  it('makes its block invalid before rules 5', () => {
    const { world, pay } = start(ruleVersions.batches - 1)
    const batch = world.batch([pay(0)])
    expect(world.attempt(batch)).toEqual(invalid('a batch before protocol version 5'))
    takeRules5(world)
    expect(world.run(batch).verdicts['11']).toBe(1)
  })

  it('runs after lone token blocks, and before a charter', async () => {
    const founding = { ...foundingEpoch(await testGenesis()), network, digest: network }
    const world = new World({ founding }, ruleVersions.batches)
    const { signed, tokens } = world.publication(2, 'alice')
    const [lone, block] = tokens.map(token => world.block('alice', [spend('alice', [token])]))
    const changes = { governors: named('ann'), threshold: 1, rules: ruleVersions.batches }
    const approved = signedByAll(nextCharter(founding, changes, startTime + 60_000), founding)
    const charter = decodeRecord(charterRecord(approved, certificateOf('bank').fingerprint, keyOf('bank')).bytes)
    const batch = world.batch([block!])
    expect(world.attempt(signed, batch, lone!)).toEqual(invalid('after records of a later kind'))
    expect(world.attempt(signed, lone!, charter, batch)).toEqual(invalid('after records of a later kind'))
    expect(world.run(signed, lone!, batch, charter)).toMatchObject({ charter: { epoch: 1 }, verdicts: { '11': 2 } })
  })

  it('of a dead certificate or of a bank is refused whole, and spends nothing', () => {
    const { world, tokens, pay } = start()
    const ofBank = world.batch([world.block('alice', [spend('alice', [tokens[0]!])], {}, 'bank')], 'bank')
    world.run(world.revocation(certificateOf('auditor').fingerprint))
    const ran = world.run(ofBank, world.batch([pay(0)]))
    expect(ran.records.map(({ refusal }) => refusal)).toEqual(['wrong_role', 'certificate_dead'])
    expect(tokenHistory(world.draft, tokens[0]!.group.bank, 1, 0)?.consumed).toBeUndefined()
  })

  it('holds no more tokens than one token block', () => {
    const { world, tokens } = start()
    const blockOf = (count: number) => world.block('alice', [spend('alice', Array(count).fill(tokens[0]))])
    const halves = [blockOf(limits.blockTokens / 2), blockOf(limits.blockTokens / 2)]
    checkForm(world.batch(halves), network)
    expect(() => checkForm(world.batch([...halves, blockOf(1)]), network)).toThrow('2049 tokens in one batch')
  })

  it('counts its token blocks toward a limit of the ledger block, also those that are left out', () => {
    const { world, pay } = start()
    const full = Array.from({ length: limits.proposalRecords / limits.batchBlocks }, (_, index) =>
      world.batch(Array(limits.batchBlocks).fill(pay(index))),
    )
    expect(world.attempt(...full)).toHaveProperty('stateRoot')
    expect(world.attempt(...full, world.batch([pay(9)]))).toEqual(invalid('1025 token blocks'))
  })
})

describe('A2, A4: every number of a sequence knows its token block', () => {
  const { tokens } = start(ruleVersions.batches, 1)
  const payments = [spend('alice', tokens)]
  const signer = new World()
  const blocks = Array.from({ length: 27 }, () => signer.block('alice', payments))
  const rivals = blocks.map(({ record: { number, previous } }) =>
    signer.block('alice', payments, { pending: false }, 'auditor', { number, previous }),
  )

  it.each(Array.from({ length: 18 }, (_, count) => count))('if %i were decided before rules 5', before => {
    const { world } = start(ruleVersions.batches - 1, 1)
    for (const [last, block] of blocks.entries()) {
      if (last === before) takeRules5(world)
      world.run(last >= before && last % 3 > 0 ? world.batch([block]) : block)
      const admit = (signed: SignedRecord) => admission(world.draft, signed, world)
      for (const [at, { digest }] of blocks.slice(0, last + 1).entries()) {
        const evidence = { number: at + 1, first: digest, second: rivals[at]!.digest }
        expect([admit(blocks[at]!), admit(rivals[at]!)]).toMatchObject(['repeat', { refused: 'number_used', evidence }])
      }
    }
  })
})

it('judges the tokens of publications from before and under rules 5 alike, in every segment', () => {
  const { world, tokens: old } = start(ruleVersions.batches - 1, 260)
  takeRules5(world)
  const { signed, tokens: recent } = world.publication(260, 'alice')
  const prefixes = [...world.run(signed).draft.rows.keys()].map(key => key.charCodeAt(0))
  expect(prefixes).not.toContain(statePrefixes.hashes)
  expect(prefixes).not.toContain(statePrefixes.uses)
  const edges = (tokens: HeldToken[]) => [0, 127, 128, 259].map(index => tokens[index]!)
  const reasonsFor = (item: string, pick: (tokens: HeldToken[]) => Parameters<typeof spend>[1]) => {
    const block = world.block(
      'alice',
      [old, recent].map(tokens => spend('alice', pick(tokens), item)),
      { pending: false },
    )
    const [first, second] = world.run(block).transactions[0]!.map(({ tokens }) => tokens.map(({ reason }) => reason))
    expect(second).toEqual(first)
    return second
  }
  expect(reasonsFor('first', edges)).toEqual(Array(4).fill('valid'))
  expect(reasonsFor('second', edges)).toEqual(Array(4).fill('duplicate'))
  expect(reasonsFor('third', tokens => [alter(tokens[258]!), tokens[257]!]).map(reason => reason === 'valid')).toEqual([
    false,
    true,
  ])
  for (const { group, index, hash } of [...edges(old), ...edges(recent)])
    expect(tokenHistory(world.draft, group.bank, group.publication, index)).toMatchObject({
      hash: new Uint8Array(hash),
      consumed: { transaction: expect.any(Number) },
    })
})
