// Cases for charters in the ledger (CH6 to CH10), and for what the versions of the rules switch on.
import { beforeEach, describe, expect, it } from 'vitest'
import { concatBytes } from '../../proto/bytes.ts'
import { type Epoch, foundingEpoch } from '../../proto/charter/approval.ts'
import { charterDigest, encodeCharter, newestRules, type SignedCharter } from '../../proto/charter/charter.ts'
import { type CharterChanges, charterRecord, nextCharter } from '../../proto/charter/draft.ts'
import { domainPrefix, sha256Hex, zeroDigest } from '../../proto/crypto/hash.ts'
import { decodeRecord, type SignedRecord } from '../../proto/records.ts'
import { authorityNamed, named, signedBy, signedByAll } from '../../proto/testing/charters.ts'
import { digestOfName, testGenesis } from '../../proto/testing/fixtures.ts'
import { firstViewOf } from '../../proto/views.ts'
import { certificateOf, keyOf, network, startTime, tokenValue, World } from '../testing/ledger-state.ts'
import { MapDraft } from '../testing/map-draft.ts'
import { admission } from './admission.ts'
import { epochIn, presentEpoch } from './charters.ts'
import { blockLimits, executeBlock } from './execute.ts'
import { signerKey } from './members.ts'
import { budgetRow, getRow } from './rows.ts'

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
  expect(admission(world.draft, record, { height: 3, time: world.time })).toBe('repeat')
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

describe('under rules 4', () => {
  beforeEach(() => void world.run(charter({ rules: 4 })))
  const refusalOf = (record: SignedRecord) => world.run(record).records[0]!.refusal
  const naming = async (name: string) => charter({ annex: await authorityNamed(name, 0) })
  const revocation = (by: string, signer: string, number: number, previous = zeroDigest) =>
    world.sign(by, { kind: 'revocation', certificate: digestOfName(by), reason: '' }, { signer, number, previous })

  it('CH10: the new authority continues the sequences after the seal, and the old key is refused', async () => {
    const [seal, last] = [await naming('second'), world.revocation(digestOfName('in the seal'))]
    const signer = charterDigest(seal.record.charter)
    const next = revocation('second', signer, 2, last.digest)
    expect(admission(world.draft, next, { height: world.height + 1, time: world.time })).toBe('ahead')
    expect(world.run(last, seal).records.map(({ refusal }) => refusal)).toEqual([undefined, undefined])
    expect(refusalOf(world.revocation(digestOfName('too late')))).toBe('certificate_dead')
    expect(refusalOf(next)).toBeUndefined()
    expect(world.attempt(charter({}, 'authority'))).toEqual(invalid('no member'))
    expect(signerKey(world.draft, signer)).toEqual(keyOf('second').publicKey)

    // A charter that names the same key keeps its signer.
    world.run(await naming('second'))
    expect(refusalOf(revocation('third', signer, 3, next.digest))).toBeUndefined()
  })

  it("CH10: the old key can neither admit the charter's digest nor revoke it in advance", async () => {
    const seal = await naming('second')
    const fingerprint = charterDigest(seal.record.charter)
    const admit = { name: 'thief', role: 'auditor', certificate: { ...certificateOf('thief'), fingerprint } } as const
    const certificateDer = concatBytes(domainPrefix('charter'), encodeCharter(seal.record.charter))
    expect(sha256Hex(certificateDer)).toBe(fingerprint)
    expect(refusalOf(world.membership(admit))).toBe('bad_certificate')
    expect(refusalOf(world.membership({ ...admit, certificateDer }))).toBe('bad_certificate')
    const early = world.revocation(fingerprint)
    world.run(early)
    world.run(seal)
    expect(refusalOf(revocation('second', fingerprint, 2, early.digest))).toBeUndefined()
  })

  it('CH10: an authority has no key that a member, a node or an earlier authority has had', async () => {
    world.run(await naming('second'))
    for (const name of ['bank', 'authority']) expect(world.attempt(await naming(name))).toEqual(invalid('is not new'))
  })

  it('E8: a charter changes the daily budget after its own block, until another one does', () => {
    const spent = (by: string) => getRow(world.draft, budgetRow, certificateOf(by).fingerprint)!.spentMs
    world.run(charter({ annex: { clientBytesPerDay: 1_000 } }, 'auditor'))
    expect(spent('auditor')).toBeLessThan(1_000)
    world.run(charter({}, 'auditor'))
    world.run(world.publication(1, 'alice').signed)
    expect(world.attempt(world.publication(1, 'alice').signed)).toEqual(invalid('spent its budget'))
  })
})
