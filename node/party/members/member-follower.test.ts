import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { newestRules } from '../../../proto/charter/charter.ts'
import { Roots } from '../../../proto/charter/roots.ts'
import { type Digest, zeroDigest } from '../../../proto/crypto/hash.ts'
import { Members } from '../../../proto/payment/members.ts'
import { type LedgerRecord, type Membership, type Revocation, signRecord } from '../../../proto/records.ts'
import { digestOfName, keyOf } from '../../../proto/testing/fixtures.ts'
import { CertificateChecks } from '../../platform/http/identity.ts'
import { createMemoryDatabase, type MemoryDatabase } from '../../platform/storage/memory-database.ts'
import { createTestNetwork, seedOfName, type TestNetwork } from '../../testing/client.ts'
import { identify } from '../../testing/parties/bank.ts'
import { eventually } from '../../testing/waiting.ts'
import { connectLedger } from '../ledger-client/client.ts'
import type { LedgerClient } from '../ledger-client/types.ts'
import { MemberFollower } from './member-follower.ts'
import { checkPage, MemberRegistry } from './member-registry.ts'

const user = digestOfName("a user's certificate")
const other = digestOfName("another user's certificate")

let net: TestNetwork
let client: LedgerClient
let database: MemoryDatabase
const errors: unknown[] = []
const logged: string[] = []
const toClose: { close(): Promise<void> }[] = []

beforeEach(async () => {
  // From rules 4 on an admission must carry its certificate, and these tests make up fingerprints.
  net = await createTestNetwork({ validators: 4, rules: 3 })
  client = await connectLedger({ genesis: net.genesis, seed: seedOfName('auditor'), peersFile: net.peersFile })
  database = createMemoryDatabase()
  toClose.push(net, client)
})

afterEach(async () => {
  for (const each of toClose.splice(0).reverse()) await each.close()
  expect(errors.splice(0)).toEqual([])
})

/** Opens the members as a bank or an auditor knows them. */
async function open(): Promise<{ readonly members: Members; readonly book: MemberRegistry; close(): Promise<void> }> {
  const members = new Members(net.genesis)
  const book = await MemberRegistry.open({ members, epochs: client.epochs }, database)
  const follower = await MemberFollower.open(client, book, {
    home: { role: 'bank', name: 'bank', fingerprint: net.genesis.members[0]!.certificate.fingerprint },
    log: ({ error }) => logged.push(String(error)),
    stopOn: error => errors.push(error),
  })
  const close = async (): Promise<void> => {
    await follower.close()
    await book.close()
  }
  toClose.push({ close })
  return { members, book, close }
}

/** Makes the ledger decide a record of the authority; returns why it was refused, if it was. */
async function decide(record: LedgerRecord): Promise<{ digest: Digest; refusal: string | undefined }> {
  const { bytes, digest } = signRecord(record, keyOf('authority'))
  net.ledger.take(bytes)
  return { digest, refusal: (await client.lookUp(digest))?.verdict.refusal }
}

const heading = (number: number, previous: Digest) => ({
  network: net.ledger.network,
  signer: net.genesis.authority.fingerprint,
  number,
  previous,
})
const revocation = (certificate: Digest, number = 1, previous = zeroDigest): Revocation => ({
  kind: 'revocation',
  ...heading(number, previous),
  certificate,
  reason: 'stolen',
})
const memberOf = (role: 'bank' | 'auditor') => net.genesis.members.find(member => member.role === role)!
function end(role: 'bank' | 'auditor', number = 1, previous = zeroDigest): Membership {
  const { name, certificate, tokenValue } = memberOf(role)
  return { kind: 'membership', action: 'end', ...heading(number, previous), name, role, certificate, tokenValue }
}

it('reports how far it has come after a long absence', async () => {
  const book = await MemberRegistry.open({ members: new Members(net.genesis), epochs: client.epochs }, database)
  async function* follow() {
    for (let height = 6_000; height <= 30_000; height += 6_000) yield { height, answers: [] }
  }
  const [home, log] = [{ role: 'bank', name: 'other', fingerprint: other } as const, vi.fn()]
  const far = {
    onEpoch() {},
    height: async () => 30_000,
    follow,
  } as unknown as LedgerClient
  toClose.push(book, await MemberFollower.open(far, book, { home, log, stopOn: error => errors.push(error) }))
  expect(log.mock.calls.flat()).toEqual(
    [12_000, 24_000].map(height => ({ kind: 'catching_up', height, target: 30_000 })),
  )
})

it('CH9: stops its owner at a charter whose rules this program lacks, also at the next start', async () => {
  const { close } = await open()
  await net.changeValidators({ rules: newestRules + 1 }, true)
  await eventually(() => expect(errors.splice(0)).toMatchObject([{ code: 'upgrade_needed' }]))
  await close()
  await expect(open()).rejects.toMatchObject({ code: 'upgrade_needed' })
})

describe('revocations', () => {
  it("are known when it opens, and when they come: a user's that the ledger never saw, an auditor's", async () => {
    const auditor = memberOf('auditor').certificate.fingerprint
    const first = await decide(revocation(user))
    const { members } = await open()
    expect(members.isDead(user)).toBe(true)
    expect(members.isDead(auditor)).toBe(false)
    await decide(revocation(auditor, 2, first.digest))
    await eventually(() => expect(members.isDead(auditor)).toBe(true))
    // the certificate is revoked, but its member may get another one
    expect(members.named('auditor', 'auditor').hasEnded).toBe(false)
    expect(members.isDead(other)).toBe(false)
  })

  it('that were refused change nothing', async () => {
    const { members } = await open()
    const first = await decide(revocation(user))
    expect((await decide(revocation(other))).refusal).toBe('number_used')
    expect((await decide({ ...end('bank'), tokenValue: 2n })).refusal).toBe('token_value')
    const last = digestOfName('the last certificate')
    await decide(revocation(last, 2, first.digest))
    await eventually(() => expect(members.isDead(last)).toBe(true))
    const bank = memberOf('bank').certificate.fingerprint
    expect([user, other, bank].map(certificate => members.isDead(certificate))).toEqual([true, false, false])
    expect(members.named('bank', 'bank').hasEnded).toBe(false)
  })

  it('outlive a power loss, and a restart follows on from where it was', async () => {
    const first = await decide(revocation(user))
    await (await open()).close()
    database.crash()
    await decide(revocation(other, 2, first.digest))
    const asked = net.validators[0]!.frames.length
    const fetched = vi.spyOn(client, 'recordBytes')
    const { members } = await open()
    expect([user, other].map(certificate => members.isDead(certificate))).toEqual([true, true])
    expect(fetched).toHaveBeenCalledTimes(1)
    for (const { frames } of net.validators)
      for (const frame of frames.slice(asked)) if (frame.type === 'follow') expect(frame.fromHeight).toBe(2)
  })

  it('are tried for again if no validator gives the record', async () => {
    const { digest } = await decide(revocation(user))
    for (const validator of net.validators)
      validator.script = (frame, reply) => {
        if (frame.type !== 'fetchRecord') return false
        reply({ type: 'record', record: undefined })
        return true
      }
    const opening = open()
    await eventually(() => expect(logged.at(-1)).toContain(digest))
    for (const validator of net.validators) validator.script = undefined
    expect((await opening).members.isDead(user)).toBe(true)
  })

  it('stop their owner if they cannot be stored', async () => {
    const { book } = await open()
    const failure = new Error('the disk is full')
    vi.spyOn(book, 'take').mockRejectedValue(failure)
    await decide(revocation(user))
    await eventually(() => expect(errors.splice(0)).toEqual([failure]))
  })

  it('do not hold up an end while nobody is connected, nor an opening that ends with the client', async () => {
    const opened = await open()
    net.ledger.isHolding = true
    const digest = net.ledger.take(signRecord(revocation(user), keyOf('authority')).bytes)
    for (const validator of net.validators)
      validator.script = frame => frame.type === 'fetchRecord' && frame.digest === digest
    net.ledger.release()
    await eventually(() =>
      expect(net.validators.some(({ frames }) => frames.at(-1)?.type === 'fetchRecord')).toBe(true),
    )
    for (const validator of net.validators) await validator.stop()
    await opened.close()
    const opening = expect(open()).rejects.toMatchObject({ code: 'stopped' })
    await client.close()
    await opening
  })
})

describe('members', () => {
  it('that have ended stay out whichever of their certificates they show', async () => {
    const { members, close } = await open()
    const checks = new CertificateChecks(new Roots(net.genesis), members)
    // in the end, the ledger names the certificate of genesis; this one was issued for the same key later
    const renewed = await identify(net, 'auditor', 'auditor', keyOf('auditor'))
    const check = () => checks.check(renewed.certificate.der, ['auditor'], Date.now())
    expect(check().name).toBe('auditor')
    await decide(end('auditor'))
    await eventually(() => expect(check).toThrow(expect.objectContaining({ code: 'certificate_dead' })))
    await close()
    expect((await open()).members.named('auditor', 'auditor').hasEnded).toBe(true)
  })

  it('are known with every certificate that they had, and new ones as soon as they are admitted', async () => {
    const { members } = await open()
    const { certificate, ...bank } = memberOf('bank')
    const admit = (name: string, fingerprint: Digest, publicKey: Uint8Array, number: number, previous: Digest) =>
      decide({
        kind: 'membership',
        action: 'admit',
        ...heading(number, previous),
        name,
        role: 'bank',
        tokenValue: bank.tokenValue,
        certificate: { ...certificate, fingerprint, publicKey },
      })
    const renewal = digestOfName('renewed')
    const { digest } = await admit('bank', renewal, certificate.publicKey, 1, zeroDigest)
    await admit('bank-2', other, keyOf('bank-2').publicKey, 2, digest)
    await eventually(() => expect(members.find('bank', 'bank-2')).toBeDefined())
    expect(members.bankOf(renewal)?.name).toBe('bank')
    expect(members.bankOf(certificate.fingerprint)?.name).toBe('bank')
    expect(members.current('bank', 'bank', Date.now()).fingerprint).toBe(renewal)
    // whoever stole the key could use any certificate for it
    await decide(revocation(renewal))
    await eventually(() => expect(members.isDead(certificate.fingerprint)).toBe(true))
    expect(() => members.current('bank', 'bank', Date.now())).toThrow(
      expect.objectContaining({ code: 'certificate_dead' }),
    )
  })
})

describe('records that are passed on', () => {
  it('are complete although a validator gave those of a block in the wrong order', async () => {
    const { book } = await open()
    const first = signRecord(revocation(user), keyOf('authority'))
    const second = signRecord(revocation(other, 2, first.digest), keyOf('authority'))
    await book.take([second, first].map(({ bytes }) => ({ bytes, answer: undefined })))
    expect(book.after('revocation', 0)?.records).toEqual([first.bytes, second.bytes])
  })

  it('hold by genesis alone, and only without gaps and up to one that the ledger accepted', async () => {
    const first = await decide(revocation(user))
    const second = await decide(revocation(other, 2, first.digest))
    const third = await decide(revocation(digestOfName('a third'), 3, second.digest))
    const { book } = await open()
    const none = { number: 0, digest: zeroDigest }
    const { records, answer } = book.after('revocation', 0)!
    const check = (changed: object, known = none) =>
      checkPage({ records, answer, ...changed }, 'revocation', known, client.epochs)
    check({})
    check({ records: records.slice(1) }, { number: 1, digest: first.digest })
    expect(book.after('revocation', 3)).toBeUndefined()
    const badProof = expect.objectContaining({ code: 'bad_proof' })
    expect(() => check({ records: [records[0]!, records[2]!] }), 'a gap').toThrow(badProof)
    expect(() => check({ records: records.slice(1) }), 'not from where we are').toThrow(badProof)
    expect(() => check({ records: records.slice(0, 2) }), 'an answer to another record').toThrow(badProof)
    const inserted = signRecord(revocation(digestOfName('an innocent user'), 2, first.digest), keyOf('mallory')).bytes
    expect(() => check({ records: records.with(1, inserted) }), 'another in the middle').toThrow(badProof)
    expect(() => checkPage({ records, answer }, 'membership', none, client.epochs), 'another kind').toThrow(badProof)
    const invented = revocation(digestOfName('an innocent user'), 4, third.digest)
    const bytes = signRecord(invented, keyOf('authority')).bytes
    expect(() => check({ records: [...records, bytes] }), 'never decided').toThrow(badProof)
    // the ledger decides it, and refuses it: the certificate was revoked before
    const { digest, refusal } = await decide(revocation(user, 4, third.digest))
    expect(refusal).toBe('already_known')
    const refused = { records: [net.ledger.records.get(digest)!], answer: net.ledger.answers.get(digest)! }
    expect(() => check(refused, { number: 3, digest: third.digest }), 'refused').toThrow(badProof)
  })
})
