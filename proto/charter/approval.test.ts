// Cases for the rules by which a charter is valid (CH1 to CH5).
import { beforeAll, describe, expect, it } from 'vitest'
import { zeroDigest } from '../crypto/hash.ts'
import { decodeRecord } from '../records.ts'
import { named, signedBy, signedByAll } from '../testing/charters.ts'
import { keyOf, start, testGenesis } from '../testing/fixtures.ts'
import { approvalFault, type Epoch, epochOfCharter, foundingEpoch } from './approval.ts'
import { type Charter, signCharter } from './charter.ts'
import { charterRecord, nextCharter } from './draft.ts'

const four = ['validator-0', 'validator-1', 'validator-2', 'validator-3']
const quorum = four.slice(0, 3)
const governors = { governors: named('ann', 'ben', 'cy'), threshold: 2 }
let founding: Epoch
let governed: Epoch
beforeAll(async () => {
  founding = foundingEpoch(await testGenesis())
  governed = epochOfCharter(nextCharter(founding, { ...governors, rules: 2 }, start))
})

const next = (changes: Partial<Charter> = {}): Charter => ({ ...nextCharter(governed, {}, start), ...changes })
const faultOf = (changes: Partial<Charter>, ...signers: string[]) =>
  approvalFault(signedBy(next(changes), ...signers), governed, start)
const faultIfAllSign = (changes: Partial<Charter>) =>
  approvalFault(signedByAll(next(changes), governed), governed, start)

it('CH1: a charter names nobody twice, and has validators, governors and a threshold that they can reach', () => {
  const smallOrder = { name: 'weak', publicKey: new Uint8Array(32) }
  expect(faultIfAllSign({})).toBeUndefined()
  expect(faultIfAllSign({ standbys: named('validator-1') })).toMatch('names validator-1 twice')
  expect(faultIfAllSign({ governors: named('ann', 'ann') })).toMatch('names ann twice')
  expect(faultIfAllSign({ governors: [...named('ann'), { name: 'ben', publicKey: keyOf('ann').publicKey }] })).toMatch(
    'ben has the key of another',
  )
  expect(faultIfAllSign({ standbys: [{ name: 'Big Name', publicKey: keyOf('x').publicKey }] })).toMatch('a name is not')
  expect(faultIfAllSign({ standbys: [smallOrder] })).toMatch('the key of weak')
  expect(faultIfAllSign({ governors: [] })).toMatch('no governor')
  expect(faultIfAllSign({ validators: [] })).toBeDefined()
  for (const threshold of [0, 4]) expect(faultIfAllSign({ threshold })).toMatch('its threshold')
})

it('CH2: a charter follows the present one, comes in time, and keeps or raises the rules', () => {
  expect(faultIfAllSign({ network: zeroDigest })).toMatch('another network')
  for (const epoch of [1, 3]) expect(faultIfAllSign({ epoch })).toMatch('the next one is 2')
  expect(faultIfAllSign({ previous: founding.digest })).toMatch('follows another charter')
  expect(faultIfAllSign({ deadline: start - 1 })).toMatch('its deadline passed')
  expect(faultIfAllSign({ rules: 1 })).toMatch('goes back from protocol version 2')
  expect(faultIfAllSign({ rules: 999 })).toBeUndefined()
})

describe('CH3', () => {
  it('needs the threshold of the present governors, and no authority', () => {
    expect(faultOf({}, 'ann', 'cy', ...quorum)).toBeUndefined()
    expect(faultOf({}, 'ann', ...four)).toMatch('1 of the 2 signatures that it needs of the governors')
    expect(faultOf({}, 'ann', 'authority', ...four)).toMatch('of the governors')
  })

  it('I15: new governors cannot approve themselves, or lower the threshold for their own charter', () => {
    expect(faultOf({ governors: named('eve', 'mallory') }, 'eve', 'mallory', ...four)).toMatch('0 of the 2')
    expect(faultOf({ threshold: 1 }, 'ann', ...four)).toMatch('1 of the 2')
  })

  it('I15: a governor does not count twice', () => {
    const { charter, signatures } = signedBy(next(), 'ann', ...four)
    const twice = { charter, signatures: signatures.flatMap(each => [each, each]) }
    expect(approvalFault(twice, governed, start)).toMatch('1 of the 2')
    expect(() => decodeRecord(charterRecord(twice, zeroDigest, keyOf('bank')).bytes)).toThrow('each once')
  })

  it('needs the authority and a quorum of the present validators while there are no governors', () => {
    const first = (changes: object, ...signers: string[]) =>
      approvalFault(signedBy(nextCharter(founding, { ...governors, ...changes }, start), ...signers), founding, start)
    expect(first({}, 'authority', ...quorum)).toBeUndefined()
    expect(first({}, ...four)).toMatch('of the authority')
    const stolen = { validators: named('eve') }
    expect(first(stolen, 'authority', 'eve', 'validator-0', 'validator-1')).toMatch('of the present validators')
  })
})

it('CH4: a quorum of the next validators is ready, and every new key', () => {
  expect(faultOf({}, 'ann', 'ben', 'validator-0', 'validator-1')).toMatch(
    '2 of the 3 signatures that it needs of the validators',
  )
  const replaced = { validators: named(...quorum, 'new') }
  expect(faultOf(replaced, 'ann', 'ben', ...quorum)).toMatch('of the new validators')
  expect(faultOf(replaced, 'ann', 'ben', 'validator-0', 'validator-1', 'new')).toBeUndefined()
  const rekeyed = { validators: [...named(...quorum), { name: 'validator-3', publicKey: keyOf('next').publicKey }] }
  expect(faultOf(rekeyed, 'ann', 'ben', ...quorum)).toMatch('of the new validators')
  expect(faultOf({ standbys: named('new') }, 'ann', 'ben', ...quorum)).toBeUndefined()
})

it('CH4: one newcomer does not sign for another, even if a quorum is ready', () => {
  const joined = { validators: named(...four, 'new', 'newer') }
  expect(faultOf(joined, 'ann', 'ben', ...four, 'new')).toMatch(
    '1 of the 2 signatures that it needs of the new validators',
  )
  expect(faultOf(joined, 'ann', 'ben', ...four, 'new', 'newer')).toBeUndefined()
})

it('CH5: every signature is over this charter, and by somebody who has a say', () => {
  expect(faultOf({}, 'ann', 'ben', ...quorum, 'stranger')).toMatch('has no say')
  const { charter, signatures } = signedBy(next(), 'ann', ...quorum)
  const ofAnother = signCharter(next({ rules: 3 }), keyOf('ben'))
  expect(approvalFault({ charter, signatures: [...signatures, ofAnother] }, governed, start)).toMatch(
    'the signature of ben does not hold',
  )
})
