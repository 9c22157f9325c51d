import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { limits } from '../../../proto/limits.ts'
import { createAmount } from '../../../proto/money.ts'
import { type Publication, signRecord } from '../../../proto/records.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { groupDigest, signToken, TokenHasher } from '../../../proto/token.ts'
import { identityOf } from '../../party/party-home.ts'
import { ownService } from '../../platform/http/client.ts'
import { CertificateChecks } from '../../platform/http/identity.ts'
import { createServer } from '../../platform/http/server.ts'
import { AuditorWorld } from '../../testing/parties/auditor.ts'
import { openAccount } from '../../testing/parties/bank.ts'
import { returnWith } from '../../testing/parties/homes.ts'
import { eventually } from '../../testing/waiting.ts'

let world: AuditorWorld
beforeEach(async () => {
  world = await AuditorWorld.start(1_000n)
})
afterEach(async () => {
  vi.restoreAllMocks()
  await world.close()
})

const balance = (key: Uint8Array): bigint => world.bank.account(toHex(key)).balance

function thiefPublishes(parts: Partial<Publication> = {}): void {
  const { ledger } = world.net
  const signer = world.bank.home.fingerprint
  const head = ledger.head('publication', signer, undefined)
  const heading = { network: ledger.network, signer, number: head.number + 1, previous: head.digest }
  const now = Date.now()
  const terms = { value: 1n, issuedAt: now, payBy: now + 1e6, expiry: now + 1e10, hashes: new Uint8Array(32) }
  ledger.take(signRecord({ kind: 'publication', ...heading, ...terms, ...parts } as Publication, keyOf('bank')).bytes)
  expect(ledger.head('publication', signer, undefined).number).toBe(head.number + 1)
}

/** An operator's order stays unpublished, the thief publishes its hashes first, and its holder returns the tokens. */
async function returnUnderThiefsTwin(count: number): Promise<Uint8Array> {
  const { bank, net } = world
  const { key } = await openAccount(bank, net, 'user', 'accomplice', count)
  const { publication } = await bank.issue({ holder: key.publicKey, count })
  const { issuedAt, payBy, expiry } = (await bank.publications()).at(-1)!
  const group = { bank: bank.home.fingerprint, publication, value: 1n, issuedAt, payBy, expiry, holder: key.publicKey }
  const digest = groupDigest(Buffer.from(net.ledger.network, 'hex'), group)
  const hasher = new TokenHasher()
  hasher.group(digest)
  const hashes = new Uint8Array(count * 32)
  const tokens = Array.from({ length: count }, (_, index) => {
    const signature = signToken(digest, index, keyOf('bank'))
    hashes.set(hasher.hash(index, signature), index * 32)
    return { group, index, signature }
  })
  thiefPublishes({ issuedAt, payBy, expiry, hashes })
  await bank.returnTokens(returnWith(net.ledger.network, key, tokens)).catch(() => {})
  return key.publicKey
}

it('refunds an order once, although a thief has published its tokens and had them returned', async () => {
  await world.user(100)
  const accomplice = await returnUnderThiefsTwin(50)
  await world.replaceBankKey()
  expect(balance(accomplice)).toBe(50n)
})

it('recovers after a thief has filled the books with a deposit, and takes that back', async () => {
  const { key } = await openAccount(world.bank, world.net, 'user', 'anybody')
  const { cash } = (await world.bank.books()).own
  const fill = (upTo: bigint) => world.bank.deposit(toHex(key.publicKey), createAmount(upTo + cash), 'thief')
  await expect(fill(limits.amount)).rejects.toMatchObject({ code: 'too_large' })
  await fill(limits.amount / 2n)
  thiefPublishes({ hashes: new Uint8Array(64) })
  await world.replaceBankKey()
  const account = toHex(key.publicKey)
  const deposit = () => world.bank.deposit(account, createAmount(5n), 'honest')
  await expect(deposit()).rejects.toMatchObject({ code: 'too_large' })
  // also while the books hold more than deposits may
  await world.bank.debit(account, createAmount(1n), 'a part')
  await world.bank.debit(account, createAmount(balance(key.publicKey)), 'the rest')
  expect(await deposit()).toMatchObject({ balance: 5n })
})

it('refunds what the revoked key has left unpublished, before an honest order can fail with it', async () => {
  const { key } = await openAccount(world.bank, world.net, 'user', 'anybody', 5)
  await world.bank.issue({ holder: key.publicKey, count: 5 })
  await world.replaceBankKey()
  expect(balance(key.publicKey)).toBe(5n)
  await world.user(1)
})

it('turns nobody’s money into tokens who could not return them', async () => {
  const order = { holder: toHex(keyOf('auditor').publicKey), count: 1 }
  const operator = ownService(identityOf(world.bank.home), world.urlOf('bank'))
  await expect(operator('POST', '/issue', order)).rejects.toMatchObject({ code: 'wrong_role' })
})

it('an auditor repeats the orders that a thief has confirmed', async () => {
  const auditor = await world.auditor({ withholding: 0 })
  world.onClose(() => auditor.close())
  const user = await world.user(40)
  await auditor.outbox.askBanks()
  const [real, { startedAt, home }] = [world.urlOf('bank'), world.bank]
  const thief = createServer({ identity: identityOf(home), checks: new CertificateChecks(home.roots) })
  const config = { access: ['auditor'] } as const
  thief.post('/redemptions', { config }, async () => ({ startedAt, results: [{ state: 'redeemed', amount: '40' }] }))
  // transfers go through, so the auditor pays the vendor
  await world.buy(auditor, user, user.tokens)
  await auditor.outbox.settled()
  thief.post('/transfers', { config }, async () => ({ startedAt, results: [] }))
  await world.serve('bank', thief)
  expect(await auditor.flush()).toMatchObject({ undone: 0 })
  world.address('bank', real)
  // the bank books anything ten minutes later
  const now = Date.now.bind(Date)
  vi.spyOn(Date, 'now').mockImplementation(() => now() + 600_000)
  await world.user(1)
  await world.replaceBankKey()
  await eventually(() => expect(auditor.home.members.named('bank', 'bank').certificates).toHaveLength(2), 5_000)
  expect(await auditor.flush()).toMatchObject({ undone: 0 })
  expect([balance(world.vendor.key.publicKey), balance(keyOf('auditor').publicKey)]).toEqual([40n, 1_000n])
})
