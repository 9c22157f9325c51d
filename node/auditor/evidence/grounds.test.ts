// Who may read a payment at its auditor.
import { afterAll, beforeAll, expect, it } from 'vitest'
import { presentedToJson } from '../../../proto/payment/payment.ts'
import { createProof, proofToJson } from '../../../proto/proof.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { decodeRecordAnswer } from '../../../proto/wire/client-messages.ts'
import { identityOf } from '../../party/party-home.ts'
import { signedCall } from '../../platform/http/client.ts'
import { CertificateChecks } from '../../platform/http/identity.ts'
import { AuditorWorld } from '../../testing/parties/auditor.ts'
import { decideBlock, identify } from '../../testing/parties/bank.ts'
import { forged } from '../../testing/parties/evidence.ts'
import { openAuditorHome } from '../home.ts'

let world, auditor, base, other
beforeAll(async () => {
  world = await AuditorWorld.start()
  auditor = await world.auditor({ trust: { w0: 10 } })
  world.onClose(() => auditor.close())
  base = await world.serveAuditor(auditor)
  other = identityOf(openAuditorHome(world.home({}, 'auditor-2')))
})
afterAll(() => world.close())

/** Returns the item of the payment that the auditor shows, or the code of its refusal. */
function ask(identity, digest, grounds?) {
  const caller = { identity, checks: new CertificateChecks(identity.roots) }
  const peer = { base, name: 'auditor', role: 'auditor' }
  return signedCall(caller, peer, grounds ? 'POST' : 'GET', `/payloads/${digest}`, grounds).then(
    shown => shown.information.item,
    error => error.code,
  )
}

/** Makes a user who has paid twice, with one token each time. */
async function buyer() {
  const user = await world.user(2)
  const [first, second] = [
    await world.buy(auditor, user, [user.tokens[0]]),
    await world.buy(auditor, user, [user.tokens[1]]),
  ]
  await auditor.flush()
  return { user, first, second }
}

/** Has the ledger decide a payment in a block of an auditor, and returns the proof of its first token's verdict. */
function proofOf(user, payment, { certificate, key }) {
  const answer = decideBlock(world.net.ledger, user.identity.key, [payment], false, certificate.facts.fingerprint, key)
  const proof = createProof(decodeRecordAnswer(answer), other.network, { transaction: 0, token: 0 })
  return { proof: proofToJson(proof) }
}

it('shows a payment to its holder, its vendor and the operator, and to no bank or other auditor', async () => {
  const { user, first } = await buyer()
  for (const party of [user.identity, world.vendor, identityOf(auditor.home)])
    expect(await ask(party, first.digest)).toBe('an article')
  const bank = await identify(world.net, 'bank', 'bank', keyOf('bank'))
  for (const party of [bank, other]) expect(await ask(party, first.digest)).toBe('wrong_role')
  expect(await ask(bank, first.digest, { payment: presentedToJson(first.payment) })).toBe('wrong_role')
  expect(await ask(other, first.digest, {})).toBe('bad_input')
})

it('shows another auditor only the payment that it has already', async () => {
  const { first, second } = await buyer()
  const grounds = { payment: presentedToJson(first.payment) }
  expect([await ask(other, first.digest, grounds), await ask(other, second.digest, grounds)]).toEqual([
    'an article',
    'bad_proof',
  ])
})

it('shows another auditor only the first use of a token for which the ledger has charged the user', async () => {
  const { user, first, second } = await buyer()
  const again = () => world.pay(user, [user.tokens[0]], { details: { auditor: 'auditor-2' } })
  const madeUp = proofOf(user, forged(again(), other.network), other)
  expect(await ask(other, first.digest, madeUp)).toBe('bad_proof')
  const charged = proofOf(user, again(), other)
  expect(await ask(other, first.digest, charged)).toBe('an article')
  expect(await ask(other, second.digest, charged)).toBe('bad_proof')
  const uncertified = JSON.stringify({ ...JSON.parse(charged.proof), stateRoot: '00'.repeat(32) })
  expect(await ask(other, first.digest, { proof: uncertified })).toBe('bad_proof')
})

it("takes no charge in somebody else's block as grounds", async () => {
  const { user, first } = await buyer()
  const again = await world.buy(auditor, user, [user.tokens[0]])
  await auditor.flush()
  const { answer } = auditor.blockAnswer(user.key, 2)
  const proof = proofToJson(createProof(answer, other.network, { transaction: 0, token: 0 }))
  expect(again.said).toBe('approved')
  expect(await ask(identityOf(auditor.home), first.digest, { proof })).toBe('an article')
  expect(await ask(other, first.digest, { proof })).toBe('bad_proof')
})
