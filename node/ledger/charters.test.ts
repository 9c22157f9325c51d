// Cases for charters in the ledger (CH6 to CH9), and for what the versions of the rules switch on.
import { beforeEach, expect, it } from 'vitest'
import { type Epoch, foundingEpoch } from '../../proto/charter/approval.ts'
import { newestRules, type SignedCharter } from '../../proto/charter/charter.ts'
import { type CharterChanges, charterRecord, nextCharter } from '../../proto/charter/draft.ts'
import { decodeRecord, type SignedRecord } from '../../proto/records.ts'
import { named, signedBy, signedByAll } from '../../proto/testing/charters.ts'
import { testGenesis } from '../../proto/testing/fixtures.ts'
import { firstViewOf } from '../../proto/views.ts'
import { certificateOf, keyOf, network, startTime, tokenValue, World } from '../testing/ledger-state.ts'
import { MapDraft } from '../testing/map-draft.ts'
import { admission } from './admission.ts'
import { epochIn, presentEpoch } from './charters.ts'
import { blockLimits, executeBlock } from './execute.ts'

let founding: Epoch
let world: World
beforeEach(async () => {
  founding = { ...foundingEpoch(await testGenesis()), network, digest: network }
  world = new World({ founding })
})

const present = () => presentEpoch(world.draft, founding)
const drafted = (changes: CharterChanges = {}, deadline = startTime + 60_000) =>
  nextCharter(present(), { governors: named('ann'), threshold: 1, ...changes }, deadline)
const submitted = (signed: SignedCharter, by = 'bank') =>
  decodeRecord(charterRecord(signed, certificateOf(by).fingerprint, keyOf(by)).bytes)
const charter = (changes?: CharterChanges, by?: string) => submitted(signedByAll(drafted(changes), present()), by)
const invalid = (words: string) => ({ invalid: expect.stringContaining(words) })

const inView = (view: number, ...records: SignedRecord[]) =>
  executeBlock(
    new MapDraft(world.draft),
    { height: world.height + 1, time: world.time + 1, view },
    world.time,
    records,
    { ...blockLimits, founding },
  )

it.each(['authority', 'bank', 'auditor'])('accepts a charter from the %s, which makes its block a seal', by => {
  expect(epochIn(world.draft)).toEqual({ epoch: 0, rules: 1, sealHeight: 0 })
  expect(world.run().charter).toBeUndefined()
  const record = charter({ standbys: named('new'), rules: 2 }, by)
  expect(world.run(record)).toMatchObject({ charter: { epoch: 1 }, records: [{ kind: 'charter', refusal: undefined }] })
  expect(epochIn(world.draft)).toEqual({ epoch: 1, rules: 2, sealHeight: 2 })
  expect(present()).toMatchObject({ number: 1, standbys: [{ name: 'new' }], authority: undefined })
  expect(admission(world.draft, record, { height: 3, time: world.time })).toMatchObject({ repeat: { height: 2 } })
})

it('CH6, I14: a charter that is not valid makes its block invalid, and gets no refusal', () => {
  expect(world.attempt(submitted(signedBy(drafted(), 'authority')))).toEqual(invalid('of the present validators'))
  expect(world.attempt(submitted(signedByAll(drafted({}, world.time), present())))).toEqual(invalid('deadline'))
  expect(world.attempt(charter({}, 'stranger'))).toEqual(invalid('no member'))
  world.run(world.revocation(certificateOf('bank').fingerprint))
  expect(world.attempt(charter())).toEqual(invalid('no member'))
})

it('CH6, I15: of rival charters one wins, and a block ends at most one epoch', () => {
  const [one, rival] = [charter({ rules: 2 }), charter({ rules: 3 })]
  expect(world.attempt(one, rival)).toEqual(invalid('ended its epoch already'))
  const before = world.draft
  world.run(one)
  const following = charter()
  for (const late of [rival, one]) expect(world.attempt(late)).toEqual(invalid('the next one is 2'))
  world.draft = before
  expect(world.attempt(one, following)).toEqual(invalid('ended its epoch already'))
})

it('CH7: a charter takes no name or key of a member, and keeps members from taking its own', () => {
  const withKeyOf = (name: string, owner: string) => [{ name, publicKey: keyOf(owner).publicKey }]
  expect(world.attempt(charter({ standbys: withKeyOf('bank', 'x') }))).toEqual(invalid('name of a member'))
  expect(world.attempt(charter({ standbys: withKeyOf('x', 'auditor') }))).toEqual(invalid('key of a member'))
  expect(world.attempt(charter({ governors: withKeyOf('x', 'authority') }))).toEqual(invalid('key of a member'))
  world.run(charter({ standbys: named('new') }))
  world.run(charter({ standbys: [] }))
  const refusalOf = (name: string, key: string) =>
    world.run(world.membership({ name, role: 'auditor', certificate: certificateOf(key) })).records[0]!.refusal
  expect([refusalOf('new', 'x'), refusalOf('x', 'new'), refusalOf('x', 'x')]).toEqual([
    'already_known',
    'already_known',
    undefined,
  ])
})

it('CH8: after the seal, blocks of the ended epoch are empty, and no epoch begins without one', () => {
  const { signed } = world.publication(1, 'alice')
  expect(inView(firstViewOf(1), signed)).toEqual(invalid('has not begun'))
  world.run(charter())
  expect(inView(9, signed)).toEqual(invalid('after the seal'))
  for (const valid of [inView(9), inView(firstViewOf(1), signed)]) expect(valid).toHaveProperty('stateRoot')
})

it('CH9: a program that lacks the rules finishes the old epoch, and executes no block of the new one', () => {
  world.run(charter({ rules: newestRules + 1 }))
  expect(inView(9)).toHaveProperty('stateRoot')
  expect(() => inView(firstViewOf(1))).toThrow(expect.objectContaining({ code: 'upgrade_needed' }))
})

it('lets a bank publish multiples of its base value from the block after a charter with rules 3', () => {
  const published = (times: bigint) => world.publication(1, 'alice', { value: times * tokenValue }).signed
  world.run(charter({ rules: 2 }))
  expect(world.run(published(2n), charter({ rules: 3 })).records[0]!.refusal).toBe('token_value')
  const refusals = [1n, 2n, 3n, 2n ** 20n, 2n ** 21n].map(times => world.run(published(times)).records[0]!.refusal)
  expect(refusals).toEqual([undefined, undefined, 'token_value', undefined, 'token_value'])
})
