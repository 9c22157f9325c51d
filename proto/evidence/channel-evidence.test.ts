// What clients do wrong in channels, as evidence files that can be checked with the genesis file alone.
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { makeEvidence } from '../../cli/evidence/make.ts'
import { verifyFile } from '../../cli/verify/verify.ts'
import { Scene } from '../../node/testing/parties/evidence.ts'
import { toHex } from '../bytes.ts'
import { certificateToPem } from '../certificates.ts'
import type { ChannelClaim } from '../channel/claims.ts'
import { encodeMisconduct, type Misconduct } from '../channel/misconduct.ts'
import { type ChannelPayment, type SignedPayment, signPayment } from '../channel/payment.ts'
import { type ChannelTerms, encodeTerms } from '../channel/terms.ts'
import { sha256Hex } from '../crypto/hash.ts'
import { genesisToJson } from '../genesis.ts'
import { lockSuite } from '../locks/suites.ts'
import { type ChannelClose, type ChannelOpen, signRecord, unnumbered } from '../records.ts'
import { createTestChannel, type TestChannel } from '../testing/channel.ts'
import { keyOf } from '../testing/fixtures.ts'
import { encodeRecordAnswer } from '../wire/client-messages.ts'

const lockKey = lockSuite('schnorr').keyGen(new Uint8Array(32).fill(3))

let scene: Scene
let dir: string

beforeAll(async () => {
  scene = await Scene.set()
  dir = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-channel-verified-'))
  fs.writeFileSync(path.join(dir, 'genesis.json'), genesisToJson(scene.ledger.genesis))
  fs.writeFileSync(path.join(dir, 'alice.pem'), certificateToPem(scene.alice.certificate))
})

afterAll(() => fs.rmSync(dir, { recursive: true }))

const agree = (): TestChannel => {
  const keys = { client: scene.alice.key, vendor: scene.kiosk.key, bank: keyOf('bank') }
  const facts = { network: scene.network, bank: scene.bank, openBy: Date.now() + 60_000 }
  return createTestChannel(keys, { ...facts, channelKey: lockKey.publicKey })
}

function pay(
  { channel, chain, client }: TestChannel,
  index: number,
  item: string,
  before?: SignedPayment,
): SignedPayment {
  const content = {
    channel,
    index,
    word: chain[index]!,
    amount: 3n * BigInt(index),
    item: sha256Hex(Buffer.from(item)),
  }
  return signPayment(content, before?.secret, lockKey, client)
}

/** Creates a file about what a client did; returns what it proves with the genesis file alone. */
function judge(kind: string, { terms }: { terms: ChannelTerms }, material: Uint8Array, named = true): unknown {
  const [given, out, genesis] = ['misconduct.json', 'evidence.json', 'genesis.json'].map(name => path.join(dir, name))
  fs.writeFileSync(given!, JSON.stringify({ kind, terms: toHex(encodeTerms(terms)), material: toHex(material) }))
  fs.rmSync(out!, { force: true })
  const certificate = named ? [path.join(dir, 'alice.pem')] : []
  const { proved } = makeEvidence(kind, { misconduct: given!, certificate }, genesis!, out!)
  const { result } = verifyFile(out!, genesis!)
  expect(result).toMatchObject({ holds: true, kind, statement: proved })
  return result
}

const material = (kind: Misconduct['kind'], first: ChannelPayment, second: ChannelPayment): Uint8Array =>
  encodeMisconduct({ kind, first, second })

it('two payments of one index convict the client, by its key if no certificate is at hand', () => {
  const [channel, other] = [agree(), agree()]
  const [song, film] = [pay(channel, 0, 'a song').payment, pay(channel, 0, 'a film').payment]
  const guilty = { name: 'alice', role: 'user', key: toHex(scene.alice.key.publicKey) }
  const conflicting = material('conflicting_payments', song, film)
  expect(judge('conflicting_payments', channel, conflicting)).toMatchObject({ guilty })
  expect(judge('conflicting_payments', channel, conflicting, false)).toMatchObject({
    guilty: { key: guilty.key },
    statement: expect.stringContaining('two different payments 0'),
  })
  const refused = expect.objectContaining({ code: 'bad_proof' })
  expect(() => judge('conflicting_payments', channel, material('conflicting_payments', song, song))).toThrow(refused)
  expect(() => judge('conflicting_payments', other, conflicting)).toThrow(refused)
  expect(() => judge('bad_lock', channel, conflicting)).toThrow(expect.objectContaining({ code: 'bad_input' }))
  const elsewhere = { terms: { ...channel.terms, network: '00'.repeat(32) } }
  expect(() => judge('conflicting_payments', elsewhere, conflicting)).toThrow(/another network/)
})

it('a lock that does not open the payment before it convicts the client, and a good one nobody', () => {
  const channel = agree()
  const first = pay(channel, 0, 'a song')
  const [good, bad] = [pay(channel, 1, 'a song', first), pay(channel, 1, 'a song', pay(channel, 0, 'a film'))]
  expect(judge('bad_lock', channel, material('bad_lock', first.payment, bad.payment))).toMatchObject({
    statement: expect.stringMatching(/alice signed payment 1 .* lock/),
  })
  expect(() => judge('bad_lock', channel, material('bad_lock', first.payment, good.payment))).toThrow(
    expect.objectContaining({ code: 'bad_proof' }),
  )
})

it('the ledger’s answer to a contested close convicts the client, to any other nobody', () => {
  const { ledger, network, bank } = scene
  const carry = (
    body: Omit<ChannelOpen, keyof typeof heading> | Omit<ChannelClose, keyof typeof heading>,
  ): Uint8Array => {
    const record = { ...heading, ...body } as ChannelOpen | ChannelClose
    return encodeRecordAnswer(ledger.answers.get(ledger.take(signRecord(record, keyOf('bank')).bytes))!)
  }
  const heading = { network, signer: bank, ...unnumbered }
  const closed = (channel: TestChannel, ...claims: ChannelClaim[]): Uint8Array[] => {
    carry({ kind: 'channelOpen', nonce: 0, terms: channel.terms, signatures: channel.signatures })
    return claims.map(claim => carry({ kind: 'channelClose', channel: channel.channel, nonce: 0, claim }))
  }
  const [lied, honest] = [agree(), agree()]
  const [closing, contested] = closed(lied, lied.byClient(2), lied.byVendor(5))
  const [calm] = closed(honest, honest.byVendor(5))
  expect(judge('contested_close', lied, contested!)).toMatchObject({
    guilty: { name: 'alice' },
    statement: expect.stringContaining('at payment 2, and the vendor proved 5'),
  })
  const refused = expect.objectContaining({ code: 'bad_proof' })
  for (const answer of [closing!, calm!]) expect(() => judge('contested_close', lied, answer)).toThrow(refused)
  expect(() => judge('contested_close', honest, contested!)).toThrow(/not about the channel/)
  expect(() => judge('contested_close', honest, calm!)).toThrow(/nobody contested/)
})
