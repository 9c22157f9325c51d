// Certificates: what was issued can be read again, openssl accepts it, and anything else is refused.
import { execFileSync, spawnSync } from 'node:child_process'
import * as crypto from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { bytesEqual, toHex } from './bytes.ts'
import { type Certificate, certificateToPem, checkIssuer, parseCertificate } from './certificates.ts'
import { sha256Hex } from './crypto/hash.ts'
import { derToPem, pemToDer } from './crypto/pem.ts'
import { createRootCertificate, issueCertificate, renewCertificate } from './issuing.ts'
import { type Role, roles } from './records.ts'
import { decoded, keyOf } from './testing/fixtures.ts'

const day = 86_400_000
const validity = { notBefore: Date.UTC(2026, 0, 1), notAfter: Date.UTC(2056, 0, 1) }
const authority = keyOf('authority')
const issuedRoles = (Object.keys(roles) as Role[]).filter(role => role !== 'authority')
const bad = { code: 'bad_certificate' }
let root: Certificate
let issued: Certificate[]

const issue = (name: string, role: Role, publicKey = keyOf(name).publicKey) =>
  issueCertificate({
    issuer: root,
    issuerKey: authority,
    name,
    role: role as Exclude<Role, 'authority'>,
    publicKey,
    ...validity,
  })

beforeAll(async () => {
  root = await createRootCertificate({ name: 'authority', key: authority, ...validity })
  issued = await Promise.all(issuedRoles.map(role => issue(`some-${role}`, role)))
})

it('says who, as what, with which key, from when to when', () => {
  for (const [i, certificate] of issued.entries()) {
    const role = issuedRoles[i]!
    expect(certificate).toMatchObject({ role, name: `some-${role}` })
    expect(certificate.facts).toEqual({
      fingerprint: sha256Hex(certificate.der),
      publicKey: keyOf(`some-${role}`).publicKey,
      ...validity,
    })
    expect(parseCertificate(certificateToPem(certificate))).toEqual(certificate)
    expect(checkIssuer(certificate, [root], validity.notBefore)).toBe(root)
    expect(crypto.createHash('sha256').update(certificate.der).digest('hex')).toBe(certificate.facts.fingerprint)
  }
  expect(new Set(issued.map(({ serialNumber }) => serialNumber)).size).toBe(issued.length)
})

it('is the same for the same request', async () => {
  const request = { name: 'authority', key: authority, ...validity, serialNumber: '0102' }
  const [one, other] = [
    await createRootCertificate(request),
    await createRootCertificate({ ...request, notBefore: validity.notBefore + 999 }),
  ]
  expect(bytesEqual(one.der, other.der)).toBe(true)
})

it('has the bytes that @peculiar/x509 writes, also for odd serial numbers and around the year 2050', async () => {
  const validity = { notBefore: Date.UTC(2050, 0) - 1, notAfter: Date.UTC(2050, 0) }
  const issuer = await createRootCertificate({ name: 'authority', key: authority, ...validity, serialNumber: '80' })
  const request = { issuer, issuerKey: authority, name: 'bo', publicKey: keyOf('bo').publicKey, ...validity }
  const currency = { code: 'EUR', decimals: 2 }
  const replacedKeys = Array.from({ length: 8 }, (_, i) => toHex(keyOf(`earlier ${i}`).publicKey))
  const bank = await issueCertificate({ ...request, role: 'bank', currency, serialNumber: '0001' })
  const user = await issueCertificate({ ...request, role: 'user', replacedKeys, serialNumber: '123' })
  expect([issuer, bank, user].map(({ facts }) => facts.fingerprint.slice(0, 16))).toEqual([
    '518854a9f877cd11',
    'd9e208b6a5552cb9',
    '757c42fcaa5f75e3',
  ])
})

it('renews under the same name, role and key, or with a new key', async () => {
  const earlier = issued[0]!
  const later = { issuer: root, issuerKey: authority, notBefore: validity.notBefore + day, notAfter: validity.notAfter }
  const renewed = await renewCertificate(earlier, later)
  expect(renewed).toMatchObject({ name: earlier.name, role: earlier.role })
  expect(renewed.facts.publicKey).toEqual(earlier.facts.publicKey)
  expect(renewed.facts.fingerprint).not.toBe(earlier.facts.fingerprint)
  const rekeyed = await renewCertificate(earlier, { ...later, publicKey: keyOf('new').publicKey })
  expect(rekeyed.facts.publicKey).toEqual(keyOf('new').publicKey)
  await expect(renewCertificate(root, later)).rejects.toThrow(expect.objectContaining(bad))
})

it('names the earlier keys of a user or a vendor', async () => {
  const keys = Array.from({ length: 32 }, (_, i) => toHex(keyOf(`earlier ${i}`).publicKey))
  const request = { issuer: root, issuerKey: authority, name: 'bo', publicKey: keyOf('bo').publicKey, ...validity }
  for (const replacedKeys of [keys.slice(0, 1), keys.slice(0, 4), keys]) {
    const role = replacedKeys.length === 4 ? 'vendor' : 'user'
    const certificate = await issueCertificate({ ...request, role, replacedKeys })
    expect(parseCertificate(certificate.der).replacedKeys).toEqual(replacedKeys)
    expect(checkIssuer(certificate, [root])).toBe(root)
  }
  const own = toHex(request.publicKey)
  for (const replacedKeys of [[own], [keys[0]!, keys[0]!], [keys[0]!.slice(2)], [...keys, toHex(authority.publicKey)]])
    await expect(issueCertificate({ ...request, role: 'user', replacedKeys })).rejects.toMatchObject(bad)
  await expect(issueCertificate({ ...request, role: 'auditor', replacedKeys: keys })).rejects.toMatchObject(bad)
})

describe('refuses', () => {
  it('what no root issued', async () => {
    const foreign = await createRootCertificate({ name: 'authority', key: keyOf('impostor'), ...validity })
    expect(() => checkIssuer(issued[0]!, [foreign])).toThrow(expect.objectContaining(bad))
    expect(() => checkIssuer(root, [foreign])).toThrow(expect.objectContaining(bad))
    expect(() => checkIssuer(issued[0]!, [issued[1]!])).toThrow(expect.objectContaining(bad))
    expect(() => checkIssuer(issued[0]!, [])).toThrow(expect.objectContaining(bad))
  })
  it('what a user issued, or the key of a root under another name', async () => {
    const user = issued.find(({ role }) => role === 'user')!
    const issuer = await createRootCertificate({ name: user.name, key: keyOf(user.name), ...validity })
    const request = { issuer, issuerKey: keyOf(user.name), name: 'x', role: 'bank', ...validity } as const
    const byUser = await issueCertificate({ ...request, publicKey: keyOf('x').publicKey })
    expect(() => checkIssuer(byUser, [user])).toThrow('no root certificate issued')
    const renamed = await createRootCertificate({ name: 'another', key: authority, ...validity })
    expect(() => checkIssuer(user, [renamed])).toThrow('no root certificate issued')
  })
  it('what is not valid at the time', () => {
    for (const at of [validity.notBefore - 1, validity.notAfter + 1])
      expect(() => checkIssuer(issued[0]!, [root], at)).toThrow(expect.objectContaining(bad))
  })
  it('to issue in the name of another, or nonsense', async () => {
    const request = {
      issuer: root,
      issuerKey: authority,
      name: 'x',
      role: 'bank' as const,
      publicKey: keyOf('x').publicKey,
      ...validity,
    }
    for (const change of [
      { issuerKey: keyOf('x') },
      { issuer: issued[0]!, issuerKey: keyOf(issued[0]!.name) },
      { name: 'Not, a=Name' },
      { notAfter: validity.notBefore - 1000 },
      { notAfter: Date.UTC(10_000, 1) },
      { publicKey: new Uint8Array(32) },
    ])
      await expect(issueCertificate({ ...request, ...change })).rejects.toThrow(expect.objectContaining(bad))
  })
  it('bytes cut short, bytes behind the end, and every flipped bit', () => {
    const { der } = issued[0]!
    for (let length = 0; length < der.length; length++)
      expect(decoded(parseCertificate, der.subarray(0, length))).toEqual(bad)
    expect(decoded(parseCertificate, Uint8Array.of(...der, 0))).toEqual(bad)
    const check = (bytes: Uint8Array) => checkIssuer(parseCertificate(bytes), [root])
    for (let at = 0; at < der.length; at++) {
      const flipped = der.slice()
      flipped[at]! ^= 1 << (at % 8)
      expect(decoded(check, flipped), `byte ${at}`).toEqual(bad)
    }
  })
  it.each([
    ['0603551d0e', '0603551d23', 'stands twice'],
    ['0603551d0f', '0603551d7f', 'critical and unknown'],
    ['30060101ff020100', '3006010100020100', 'a root that may not issue'],
    ['040403020106', '040403020102', 'without keyCertSign'],
    ['040403020780', '040403020640', 'without digitalSignature'],
    ['040403020780', '040403020880', 'without digitalSignature'],
    ['170d323630313031', '170d323630323330', 'does not exist'],
    ['05616c696365', '05612c204f3d', 'is no name'],
    ['040403020780', '040403020284', 'with keyCertSign'],
    ['a003020102', 'a003020101', 'not of version 3'],
    ['300506032b6570', '300506032b6571', 'not of version 3 with Ed25519'],
    ['060355040b130475736572', '060355040b130462616e6b', 'its subject is not'],
  ])('a field in which %s became %s: %s', async (before, after, why) => {
    const issuerKey = keyOf('authority')
    const issuer = await createRootCertificate({ name: 'authority', key: issuerKey, ...validity })
    const user = { name: 'alice', role: 'user', publicKey: keyOf('alice').publicKey } as const
    const both = [issuer, await issueCertificate({ issuer, issuerKey, ...user, ...validity })]
    const hex = both.map(({ der }) => toHex(der)).find(text => text.includes(before))!
    expect(() => parseCertificate(Buffer.from(hex.replace(before, after), 'hex'))).toThrow(why)
  })

  it('whatever OpenSSL would read otherwise', async () => {
    const { der } = await createRootCertificate({
      name: 'authority',
      key: keyOf('authority'),
      serialNumber: '4321',
      ...validity,
    })
    let read = 0
    for (let bit = 0; bit < der.length * 8; bit++) {
      const changed = der.with(bit >> 3, der[bit >> 3]! ^ (1 << (bit & 7)))
      const result = decoded(parseCertificate, changed)
      if ('code' in result) continue
      const ours = result.value
      read += 1
      const { subject, validFrom, validTo, serialNumber } = new crypto.X509Certificate(changed)
      const { notBefore, notAfter } = ours.facts
      expect(subject).toBe(`CN=${ours.name}\nOU=${ours.role}\nO=mupib`)
      expect([validFrom, validTo].map(Date.parse)).toEqual([notBefore, notAfter])
      expect(BigInt(`0x${serialNumber}`)).toBe(BigInt(`0x${ours.serialNumber}`))
    }
    expect(read).toBeGreaterThan(500)
  })

  it('other kinds of key', () => {
    const pem = derToPem(issued[0]!.der)
    expect(pemToDer(pem)).toEqual(issued[0]!.der)
    for (const text of [
      '',
      'x',
      pem.replace('BEGIN', 'begin'),
      pem + pem,
      pem.replace('MII', 'MI!'),
      pem.replace('\nM', '\n'),
    ])
      expect(() => parseCertificate(text)).toThrow(expect.objectContaining(bad))
    for (const [text, why] of [
      [pem.replace('END', 'end'), 'stands between'],
      [derToPem(new Uint8Array(0)), 'empty'],
      [derToPem(new Uint8Array(100_000)), 'more than'],
    ] as const)
      expect(() => pemToDer(text)).toThrow(why)
  })
})

describe.skipIf(spawnSync('openssl', ['version']).status !== 0)('openssl', () => {
  const directory = mkdtempSync(join(tmpdir(), 'mupib-certificates-'))
  afterAll(() => rmSync(directory, { recursive: true, force: true }))
  const file = (name: string, certificate: Certificate) => {
    const path = join(directory, name)
    writeFileSync(path, certificateToPem(certificate))
    return path
  }

  it('verifies every role strictly, and shows it', () => {
    const ca = file('root.pem', root)
    for (const certificate of issued) {
      const path = file(`${certificate.role}.pem`, certificate)
      expect(
        execFileSync('openssl', ['verify', '-x509_strict', '-check_ss_sig', '-CAfile', ca, path], { encoding: 'utf8' }),
      ).toContain('OK')
      const text = execFileSync('openssl', ['x509', '-noout', '-text', '-in', path], { encoding: 'utf8' })
      expect(text).toMatch(new RegExp(`Subject:.*OU ?= ?${certificate.role}`))
      expect(text).toMatch(new RegExp(`1\\.3\\.6\\.1\\.4\\.1\\.32473\\.17\\.1:\\s+\\.+${certificate.role}`))
    }
  })

  it('refuses one that another authority issued', async () => {
    const foreign = await createRootCertificate({ name: 'authority', key: keyOf('impostor'), ...validity })
    const { status } = spawnSync('openssl', [
      'verify',
      '-CAfile',
      file('foreign.pem', foreign),
      file('bank.pem', issued[0]!),
    ])
    expect(status).not.toBe(0)
  })

  it('certificates made by openssl without a role are refused', () => {
    const path = join(directory, 'self.pem')
    const made = spawnSync('openssl', [
      'req',
      '-x509',
      '-newkey',
      'ed25519',
      '-nodes',
      '-subj',
      '/CN=authority/OU=authority/O=mupib',
      '-keyout',
      join(directory, 'key.pem'),
      '-out',
      path,
    ])
    expect(made.status).toBe(0)
    expect(() => parseCertificate(execFileSync('openssl', ['x509', '-in', path], { encoding: 'utf8' }))).toThrow(
      expect.objectContaining(bad),
    )
  })
})
