// Cases for annexes, and for which roots count (AU1 to AU5).
import { beforeEach, expect, it } from 'vitest'
import { Writer } from '../bytes.ts'
import { issueCertificate } from '../issuing.ts'
import { decodeRecord, recordContent } from '../records.ts'
import { authorityNamed, certifiedBy, named, signedByAll } from '../testing/charters.ts'
import { digestOfName, keyOf, start, testGenesis } from '../testing/fixtures.ts'
import { approvalFault } from './approval.ts'
import { charterRecord, nextCharter } from './draft.ts'
import { Epochs } from './epochs.ts'

let epochs: Epochs
const drafted = changes => nextCharter(epochs.present, { governors: named('ann'), threshold: 1, ...changes }, start + 1)
const enact = changes => epochs.add(certifiedBy(epochs.present, signedByAll(drafted(changes), epochs.present)))
const replace = async (name, formerUntil) => enact({ annex: await authorityNamed(name, formerUntil) })
const faultOf = signed => approvalFault(signed, epochs.present, start)

const issue = (by, more = {}) =>
  issueCertificate({
    issuer: epochs.roots.all.find(({ name }) => name === by),
    issuerKey: keyOf(by),
    name: 'alice',
    role: 'user',
    publicKey: keyOf('alice').publicKey,
    notBefore: start,
    notAfter: start + 1_000_000,
    ...more,
  })

beforeEach(async () => {
  epochs = new Epochs(await testGenesis())
  enact({ rules: 4 })
})

it('CH2: an annex needs protocol version 4 in force already, also if its own charter names them', async () => {
  epochs = new Epochs(epochs.genesis)
  enact({ rules: 3 })
  for (const annex of [await authorityNamed('second', 0), { clientBytesPerDay: 5 }])
    expect(() => enact({ rules: 4, annex })).toThrow('needs protocol version 4 in force already')
})

it('CH5: no signature survives an annex that is stripped, added or changed', async () => {
  const annex = await authorityNamed('second', 0)
  const signed = signedByAll(drafted({ annex }), epochs.present)
  expect(faultOf(signed)).toBeUndefined()
  const others = [
    undefined,
    await authorityNamed('thief', 0),
    { ...annex, clientBytesPerDay: 5 },
    { authority: { ...annex.authority, formerUntil: 1 } },
    { authority: { ...annex.authority, publicKey: keyOf('thief').publicKey } },
    { authority: { ...annex.authority, root: (await authorityNamed('thief', 0)).authority.root } },
  ]
  for (const other of others)
    expect(faultOf({ ...signed, charter: drafted({ annex: other }) })).toMatch('does not hold')
  expect(faultOf({ ...signedByAll(drafted({}), epochs.present), charter: signed.charter })).toMatch('does not hold')
})

it('CH2: a charter cannot be replayed to bring its authority back', async () => {
  const [present, annex] = [epochs.present, await authorityNamed('second', 0)]
  const signed = signedByAll(drafted({ annex }), present)
  enact({ annex })
  await replace('third', 0)
  expect(faultOf(signed)).toMatch('the next one is 4')
  expect(epochs.add(certifiedBy(present, signed))).toBe(false)
  expect(epochs.roots.present.publicKey).toEqual(keyOf('third').publicKey)
})

it("CH1: the authority has no governor's key, and the budget is not 0", async () => {
  expect(() => enact({ annex: { clientBytesPerDay: 0 } })).toThrow('its daily budget')
  await expect(replace('ann', 0)).rejects.toThrow('the authority has the key of another')
})

it('has one encoding of each annex', async () => {
  const recordOf = annex =>
    charterRecord({ charter: drafted({ annex }), signatures: [] }, digestOfName('x'), keyOf('x'))
  const both = { ...(await authorityNamed('second', 7)), clientBytesPerDay: 9 }
  for (const annex of [both, { authority: both.authority }, { clientBytesPerDay: 9 }])
    expect(decodeRecord(recordOf(annex).bytes).record).toEqual(recordOf(annex).record)
  const plain = recordContent(recordOf(undefined).record)
  for (const annex of [[], [0], [4], [2, 0, 0, 0, 0, 0, 0, 0, 9, 0]]) {
    const bytes = new Writer().fixed(plain, plain.length).bytes(Uint8Array.from(annex)).fixed(new Uint8Array(64), 64)
    expect(() => decodeRecord(bytes.finish())).toThrow()
  }
})

it('AU1, AU2: earlier roots count until the soonest end, and a charter without an annex changes nothing', async () => {
  const first = await issue('authority')
  await replace('second', start + 100)
  const second = await issue('second')
  await replace('third', start + 500)
  enact({})
  const third = await issue('third')
  const ended = now => [first, second, third].map(each => epochs.roots.hasEnded(each, now))
  expect([ended(start + 99), ended(start + 100), ended(start + 500)]).toEqual([
    [false, false, false],
    [true, false, false],
    [true, true, false],
  ])
  const { present } = epochs.roots
  const copy = epochs.extendedBy([])
  await replace('third', 0)
  expect([ended(0), epochs.roots.present]).toEqual([[true, true, false], present])
  expect(copy.roots.hasEnded(second, 0)).toBe(false)
})

it("AU3: an earlier key cannot sign in a later root's name, and a root with a taken name certifies nobody", async () => {
  await replace('second', 0)
  const issuer = { ...epochs.roots.all[0], name: 'second' }
  const forged = await issue('authority', { issuer })
  expect(() => epochs.roots.checkIssued(forged)).toThrow('no root certificate issued')
  const genuine = await issue('second')
  expect(() => new Epochs(epochs.genesis).roots.checkIssued(genuine)).toThrow('not known here')
  enact({ annex: await authorityNamed('authority', 0, keyOf('third')) })
  expect(epochs.roots.all).toHaveLength(2)
  expect(epochs.roots.hasEnded(await issue('authority'), start)).toBe(true)
})

it('AU4: a later root replaces a certificate that lasts until 9999, also for a party that has not read its charters', async () => {
  const forged = await issue('authority', { notAfter: Date.UTC(9999, 0) })
  await replace('second', start + 100)
  await replace('third', start + 100)
  const second = await issue('second', { notAfter: Date.UTC(9999, 0) })
  const third = await issue('third', { notBefore: start + 1_000 })
  for (const { roots } of [epochs, new Epochs(epochs.genesis)])
    for (const [later, earlier] of [
      [second, forged],
      [third, second],
    ])
      expect([roots.replaces(later, earlier), roots.replaces(earlier, later)]).toEqual([true, false])
})

it('AU5: only the present root calls as the authority, also while an earlier one counts', async () => {
  await replace('second', start + 100)
  const [first, second] = epochs.roots.all
  expect(() => epochs.roots.checkCounts(first, start)).toThrow('was replaced')
  expect(() => epochs.roots.checkCounts(second, start)).not.toThrow()
})
