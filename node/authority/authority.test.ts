import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { certify } from '../../cli/authority/certify.ts'
import { writeBatch } from '../../cli/bank/round-files.ts'
import { type SoloNetwork, writeSoloNetwork } from '../../cli/testing/programs.ts'
import { toHex } from '../../proto/bytes.ts'
import { zeroDigest } from '../../proto/crypto/hash.ts'
import { certificateToText } from '../../proto/payment/certificate-text.ts'
import { signRecord } from '../../proto/records.ts'
import { readCertificateFile } from '../party/party-home.ts'
import { admit, issue, renew, revoke } from './authority.ts'
import { openAuthorityHome } from './home.ts'
import { memberNamed } from './members.ts'
import { keepDecided, keepPending, readPending, type StoredRecord } from './records.ts'

let folder: string
let network: SoloNetwork
beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'mupib-authority-'))
  network = await writeSoloNetwork(join(folder, 'net'))
})
afterEach(() => rmSync(folder, { recursive: true, force: true }))

const revokes = (named: string): Promise<unknown> =>
  revoke({ dir: network.dir, limitMs: 1, progress: () => {} }, named, 'stolen')
const withCode = (code: string) => expect.objectContaining({ code })

function revocation(number: number, certificate = zeroDigest): StoredRecord {
  const home = openAuthorityHome({ dir: network.dir })
  const place = { network: home.network, signer: home.root.facts.fingerprint, number, previous: zeroDigest }
  const signed = signRecord({ kind: 'revocation', ...place, certificate, reason: 'stolen' } as const, home.key)
  return { signed, certificate: undefined }
}

it('no certificate is issued in the name of a service of another role', async () => {
  const out = join(folder, 'shop')
  const issuing = issue({ dir: network.dir }, 'v1', { role: 'vendor', out, days: 1 })
  await expect(issuing).rejects.toEqual(withCode('name_taken'))
  await issue({ dir: network.dir }, 'stall', { role: 'vendor', out: join(folder, 'stall'), days: 1 })
  await expect(issue({ dir: network.dir }, 'stall', { role: 'auditor', out, days: 1 })).rejects.toEqual(
    withCode('name_taken'),
  )
})

it.each(['user', 'vendor'] as const)(
  'a certificate for a new key names the keys that the %s had before',
  async role => {
    const issued = async (name: string, out: string, publicKey?: string) => {
      const options = { role, out: join(folder, role, out), days: 1, ...(publicKey ? { publicKey } : {}) } as const
      const told = await issue({ dir: network.dir }, name, options)
      const certificate = readCertificateFile(told.file!)
      return { told, key: toHex(certificate.facts.publicKey), replaced: certificate.replacedKeys }
    }
    const first = await issued('bo', 'one')
    const renewed = await issued('bo', 'renewed', first.key)
    const second = await issued('bo', 'two')
    const third = await issued('bo', 'three')
    expect([first, renewed, second].map(({ replaced }) => replaced)).toEqual([[], [], [first.key]])
    expect([...third.replaced].sort()).toEqual([first.key, second.key].sort())
    expect(first.told.afterwards).toBeUndefined()
    expect(second.told.afterwards).toMatch(/mupib authority revoke .*s\/bo\/[0-9a-f]{16}\.pem/)
    await expect(issued('bo', 'again', first.key)).rejects.toEqual(withCode('conflict'))
    expect((await issued('bo.b', 'other')).replaced).toEqual([])
  },
)

it("no certificate is issued for somebody else's key, or for one that is being revoked", async () => {
  const issued = (name: string, out: string, publicKey?: string) =>
    issue({ dir: network.dir }, name, {
      role: 'user',
      out: join(folder, out),
      days: 1,
      ...(publicKey && { publicKey }),
    })
  const { facts } = readCertificateFile((await issued('alice', 'one')).file!)
  const key = toHex(facts.publicKey)
  await expect(issued('mallory', 'two', key)).rejects.toEqual(withCode('conflict'))
  keepPending(openAuthorityHome({ dir: network.dir }), revocation(1, facts.fingerprint))
  await expect(issued('alice', 'three', key)).rejects.toEqual(withCode('certificate_dead'))
})

it('a batch renews no key that is revoked or replaced, whatever the bank has put into it', async () => {
  const home = openAuthorityHome({ dir: network.dir })
  const certificates = []
  for (const [at, name] of ['robbed', 'moved', 'moved'].entries()) {
    const { file } = await issue({ dir: network.dir }, name, { role: 'user', out: join(folder, `${at}`), days: 1 })
    certificates.push(readCertificateFile(file!))
  }
  keepDecided(home, revocation(1, certificates[0].facts.fingerprint), '{}')
  const [batch, out] = [join(folder, 'batch.json'), join(folder, 'out.json')]
  writeBatch(batch, home.network, { bank: 'bank', applications: [], renewals: certificates.map(certificateToText) })
  expect(await certify({ dir: network.dir }, batch, { out, days: 365 }, () => {})).toMatchObject({
    renewed: 1,
    skipped: [{ code: 'certificate_dead' }, { code: 'conflict' }],
  })
})

it('no user gets a certificate for the key of a member, admitted or not, or the other way round', async () => {
  const issued = async (role: 'user' | 'auditor', name: string, key?: Uint8Array): Promise<Uint8Array> => {
    const options = { role, out: join(folder, name), days: 1, ...(key && { publicKey: toHex(key) }) }
    return readCertificateFile((await issue({ dir: network.dir }, name, options)).file!).facts.publicKey
  }
  const { members, validators, authority } = openAuthorityHome({ dir: network.dir }).genesis
  const inGenesis = [members[0]!.certificate, validators[0]!, authority].map(({ publicKey }) => publicKey)
  for (const key of [...inGenesis, await issued('auditor', 'coming')])
    await expect(issued('user', 'mallory', key)).rejects.toEqual(withCode('conflict'))
  await expect(issued('auditor', 'late', await issued('user', 'early'))).rejects.toEqual(withCode('conflict'))
})

it('R5: a record is not kept for a number that another command has just had decided', () => {
  const home = openAuthorityHome({ dir: network.dir })
  keepDecided(home, revocation(1), '{}')
  expect(() => keepPending(home, revocation(1, 'ab'.repeat(32)))).toThrow(withCode('already_running'))
  expect(readPending(home, 'revocation')).toBeUndefined()
})

it('a command that finishes late leaves the record of the next one waiting', () => {
  const home = openAuthorityHome({ dir: network.dir })
  keepPending(home, revocation(2))
  keepDecided(home, revocation(1), '{}')
  expect(readPending(home, 'revocation')?.signed.record.number).toBe(2)
})

it('renew refuses a missing folder before it asks the ledger', async () => {
  const out = join(folder, 'missing', 'certificate.pem')
  const renewing = renew({ dir: network.dir, limitMs: 1, progress: () => {} }, 'bank', { out, days: 1 })
  await expect(renewing).rejects.toEqual(withCode('usage'))
})

it('wrong arguments are refused, and replace no key and no certificate', async () => {
  const asking = { dir: network.dir, limitMs: 1, progress: () => {} }
  const options = { role: 'bank', out: join(folder, 'other'), days: 1 } as const
  const { file, key } = await issue(asking, 'other', options)
  for (const [command, why] of [
    [() => issue(asking, '../up', options), 'is no name'],
    [() => issue(asking, 'third', options), `${key} is there already`],
    [() => issue(asking, 'third', { ...options, publicKey: 'ab'.repeat(32) }), `${file} is there already`],
    [() => renew(asking, 'bank', { days: 1, out: file! }), 'is not the certificate of bank'],
    [() => revoke(asking, 'bank', 'é'.repeat(129)), 'a reason is at most'],
    [() => revoke(asking, 'bank', 'two\nlines'), 'a reason is at most'],
  ] as const)
    await expect(command()).rejects.toMatchObject({ code: 'usage', message: expect.stringContaining(why) })
})

it('a user is not admitted, and not found among the members', async () => {
  const asking = { dir: network.dir, limitMs: 1, progress: () => {} }
  const { file } = await issue(asking, 'alice', { role: 'user', out: join(folder, 'alice'), days: 1 })
  await expect(admit(asking, file!, {})).rejects.toThrow('a user is no member of the ledger')
  expect(() => memberNamed(openAuthorityHome(asking), 'alice')).toThrow('no member is called alice')
})

it("works from its own folder, but not from a validator's or with the key of another network", async () => {
  expect(openAuthorityHome({ dir: join(network.dir, 'authority') }).root.name).toBe('authority')
  expect(() => openAuthorityHome({ dir: network.folder })).toThrow('no key of an authority')
  const { genesis } = await writeSoloNetwork(join(folder, 'foreign'))
  expect(() => openAuthorityHome({ dir: network.dir, genesis })).toThrow(withCode('bad_key'))
})

it('a record file that is damaged is named, and not submitted', () => {
  const home = openAuthorityHome({ dir: network.dir })
  const file = join(home.folder, 'pending-revocation.json')
  const bytes = toHex(revocation(1).signed.bytes)
  const changed = bytes.replace(toHex(Buffer.from('stolen')), toHex(Buffer.from('broken')))
  for (const damage of [
    { bytes: 'x' },
    { bytes: bytes.slice(0, 100) },
    { bytes: changed },
    { bytes, certificate: 'x' },
  ]) {
    writeFileSync(file, JSON.stringify(damage))
    const refusal = { code: 'bad_input', message: expect.stringContaining(file) }
    expect(() => readPending(home, 'revocation')).toThrow(expect.objectContaining(refusal))
  }
})

describe('revoke refuses what it would have no effect on', () => {
  it('a validator, by name or by certificate', async () => {
    const out = join(folder, 'v1')
    const { file } = await issue({ dir: network.dir }, 'v1', { role: 'validator', out, days: 1 })
    await expect(revokes('v1')).rejects.toEqual(withCode('wrong_role'))
    await expect(revokes(file!)).rejects.toEqual(withCode('wrong_role'))
  })

  it('a certificate of another network', async () => {
    const foreign = await writeSoloNetwork(join(folder, 'foreign'))
    const { file } = await issue({ dir: foreign.dir }, 'alice', { role: 'user', out: join(folder, 'alice'), days: 1 })
    await expect(revokes(file!)).rejects.toEqual(withCode('bad_certificate'))
  })
})

it("names a currency in a bank's certificate, and in no other", async () => {
  const options = { out: join(folder, 'second'), days: 1, currency: { code: 'EUR', decimals: 2 } }
  await expect(issue({ dir: network.dir }, 'second', { ...options, role: 'vendor' })).rejects.toEqual(withCode('usage'))
  const { file } = await issue({ dir: network.dir }, 'second', { ...options, role: 'bank' })
  expect(readCertificateFile(file!).currency).toEqual(options.currency)
})
