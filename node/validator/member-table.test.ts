import { expect, it } from 'vitest'
import { zeroDigest } from '../../proto/crypto/hash.ts'
import type { Membership } from '../../proto/records.ts'
import { digestOfName, testGenesis } from '../../proto/testing/fixtures.ts'
import { applyMembership, initialState, isAlive, membershipRefusal, signerOf } from '../ledger/members.ts'
import { MapDraft } from '../testing/map-draft.ts'
import { MemberTable } from './member-table.ts'

it('a member may connect while any certificate of its key is valid', async () => {
  const genesis = await testGenesis(4)
  const state = new MapDraft()
  initialState(genesis, state)
  const { name, role, tokenValue, certificate, peerId } = genesis.members[0]!
  const at = { height: 1, time: Date.now() }
  const short = { ...certificate, fingerprint: digestOfName('short'), notAfter: at.time + 86_400_000 }
  const heading = { network: zeroDigest, signer: genesis.authority.fingerprint, number: 1, previous: zeroDigest }
  const member = { name, role, tokenValue, certificate: short }
  const renewal: Membership = { kind: 'membership', action: 'admit', ...heading, ...member }
  expect(membershipRefusal(state, renewal, at)).toBeUndefined()
  applyMembership(state, renewal, at)
  const later = { height: 9, time: short.notAfter + 1 }
  expect(isAlive(signerOf(state, certificate.fingerprint, later.height)!, later)).toBe(true)
  expect(new MemberTable(state, () => later.time).roleOf(peerId)).toBe(role)
})
