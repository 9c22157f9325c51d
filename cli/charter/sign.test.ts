// When a node may say that it is ready for a charter.
import { expect, it } from 'vitest'
import { toHex } from '../../proto/bytes.ts'
import { newestRules } from '../../proto/charter/charter.ts'
import { nextCharter } from '../../proto/charter/draft.ts'
import { Epochs } from '../../proto/charter/epochs.ts'
import { keyOf, testGenesis } from '../../proto/testing/fixtures.ts'
import { checkReady } from './sign.ts'

const epochs = new Epochs(await testGenesis())
const draft = { charter: nextCharter(epochs.present, {}, 0), signatures: [], epochs }

const readyIn =
  (state: string, keyName: string, more = {}) =>
  (): void => {
    const key = keyOf(keyName)
    const known = { epoch: 0, charter: epochs.network, newestRules, publicKeys: [toHex(key.publicKey)] }
    checkReady({ name: 'validator-0', state, caughtUp: true, ...known, ...more }, draft, [key])
  }

it.each(['suspended', 'halted'])('a validator that is %s does not count toward the quorum of the next list', state => {
  expect(readyIn('voting', 'validator-0')).not.toThrow()
  expect(readyIn(state, 'validator-0')).toThrow(expect.objectContaining({ code: 'too_early' }))
})

it('a standby whose store is marked as lost does not count either', () => {
  expect(readyIn('standby', 'next key')).not.toThrow()
  expect(readyIn('standby', 'next key', { mayRejoin: true })).toThrow(/marked as lost/)
})

it('a validator that a thief keeps suspended signs for its new key', () => {
  expect(readyIn('suspended', 'next key')).not.toThrow()
  expect(readyIn('halted', 'next key')).toThrow(expect.objectContaining({ code: 'too_early' }))
})
