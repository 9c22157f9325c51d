// The authority's commands against a ledger, and what a bank makes of their results.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { createWallet } from '../../cli/wallet/operations.ts'
import { toHex } from '../../proto/bytes.ts'
import { certificateToPem } from '../../proto/certificates.ts'
import { sha256Hex, zeroDigest } from '../../proto/crypto/hash.ts'
import { derToPem } from '../../proto/crypto/pem.ts'
import * as issuing from '../../proto/issuing.ts'
import { Members } from '../../proto/payment/members.ts'
import { decodeRecord, signRecord } from '../../proto/records.ts'
import { signStatement, statementToJson } from '../../proto/statements.ts'
import { digestOfName, keyOf } from '../../proto/testing/fixtures.ts'
import { createBankServer } from '../bank/api/service.ts'
import { Bank } from '../bank/bank.ts'
import { openBankHome } from '../bank/home.ts'
import { bankExtensions } from '../extensions/bank.ts'
import { identityOf, readCertificateFile } from '../party/party-home.ts'
import { signedCall } from '../platform/http/client.ts'
import { CertificateChecks, type Identity } from '../platform/http/identity.ts'
import { writeKeyFile } from '../platform/runtime/files.ts'
import { createTestNetwork, seedOfName, type TestNetwork } from '../testing/client.ts'
import { identify, openAccount } from '../testing/parties/bank.ts'
import { userKey, writeHome } from '../testing/parties/homes.ts'
import { eventually } from '../testing/waiting.ts'
import { admit, end, type IssueOptions, issue, renew, revoke } from './authority.ts'

async function start() {
  const net = await createTestNetwork({ rules: 1 })
  onTestFinished(() => net.close())
  const folder = path.join(net.dir, 'authority')
  fs.mkdirSync(folder)
  writeKeyFile(path.join(folder, 'key.json'), seedOfName('authority'))
  fs.writeFileSync(path.join(folder, 'certificate.pem'), derToPem(net.genesis.roots[0]!.der))
  const asking = { dir: net.dir, limitMs: 20_000, progress: () => {} }
  let outs = 0
  const issued = async (name: string, role: IssueOptions['role'], key: Uint8Array) => {
    const out = path.join(net.dir, `out-${++outs}`)
    const { file, certificate } = await issue(asking, name, { role, days: 1, out, publicKey: toHex(key) })
    return { file: file!, fingerprint: certificate! }
  }
  /** Copies the authority's folder; the result puts the copy back. */
  const copy = () => {
    fs.cpSync(folder, `${folder}.old`, { recursive: true })
    return () => {
      fs.rmSync(folder, { recursive: true })
      fs.renameSync(`${folder}.old`, folder)
    }
  }
  return { net, folder, asking, issued, copy }
}

/** Returns what every bank, auditor and till knows. */
function membersOn({ genesis, ledger }: TestNetwork): Members {
  const members = new Members(genesis)
  for (const { digest } of ledger.order) {
    const { record } = decodeRecord(ledger.records.get(digest)!)
    if (record.kind === 'revocation' || record.kind === 'membership')
      if (record.number <= ledger.head(record.kind, record.signer, undefined).number) members.apply(record)
  }
  return members
}

/** Has a command end with its record waiting, which the ledger may have decided. */
async function interrupted(net: TestNetwork, command: () => Promise<unknown>, isDecided = true): Promise<void> {
  for (const validator of net.validators)
    validator.script = (frame, reply) => {
      if (frame.type !== 'submit') return false
      if (isDecided) net.ledger.take(frame.record)
      reply({ type: 'error', code: 'bad_input', message: 'no', hint: undefined })
      return true
    }
  await expect(command()).rejects.toMatchObject({ code: 'bad_input' })
  for (const validator of net.validators) validator.script = undefined
}

/** A bank that serves as `bank serve` does; `drain` has a caller move the auditor's 1000 to a vendor. */
async function serveBank(net: TestNetwork) {
  const home = openBankHome(writeHome(net, 'bank'))
  const bank = await Bank.open({ extensions: bankExtensions, home })
  const checks = new CertificateChecks(home.roots, home.members)
  const server = createBankServer(bank, { identity: identityOf(home), checks })
  const base = await server.listen({ port: 0, host: '127.0.0.1' })
  onTestFinished(async () => {
    await server.close()
    await bank.close()
  })
  await openAccount(bank, net, 'auditor', 'auditor', 1_000, keyOf('auditor'))
  const fence = await openAccount(bank, net, 'vendor', 'fence')
  const drain = async (key: Identity['key'], file: string): Promise<bigint> => {
    const certificate = readCertificateFile(file)
    const identity = { network: home.network, roots: home.roots, key, certificate }
    const heading = { network: home.network, signer: certificate.facts.fingerprint, time: Date.now() }
    const parts = { payload: digestOfName('nothing'), bank: 'bank', payee: fence.key.publicKey, amount: 1_000n }
    const transfers = [statementToJson(signStatement({ kind: 'transfer', ...heading, ...parts }, key))]
    const caller = { identity, checks: new CertificateChecks(home.roots) }
    await signedCall(caller, { base, role: 'bank', name: 'bank' }, 'POST', '/transfers', { transfers }).catch(error =>
      expect(['certificate_dead', 'not_admitted']).toContain(error.code),
    )
    return bank.account(toHex(fence.key.publicKey)).balance
  }
  return { members: home.members, drain }
}

it("a revoked auditor's key gets nothing at the bank under a certificate that is not on the ledger", async () => {
  const { net, asking, issued } = await start()
  const { members, drain } = await serveBank(net)
  const spare = await issued('auditor', 'auditor', keyOf('auditor').publicKey)
  const { certificate } = await revoke(asking, 'auditor', 'stolen')
  await eventually(() => expect(members.isDead(certificate)).toBe(true), 30_000)
  expect(await drain(keyOf('auditor'), spare.file)).toBe(0n)
})

it("a key that was never admitted cannot spend the auditor's account", async () => {
  const { net, issued } = await start()
  const { drain } = await serveBank(net)
  const applicant = await issued('auditor', 'auditor', keyOf('applicant').publicKey)
  expect(await drain(keyOf('applicant'), applicant.file)).toBe(0n)
})

it("no certificate is issued for a member's revoked key", async () => {
  const { asking, issued } = await start()
  await revoke(asking, 'auditor', 'stolen')
  await expect(issued('auditor', 'auditor', keyOf('auditor').publicKey)).rejects.toMatchObject({
    code: 'certificate_dead',
  })
})

it("revoking a member's key by a certificate that is not on the ledger ends the key", async () => {
  const { net, asking, issued } = await start()
  const spare = await issued('auditor', 'auditor', keyOf('auditor').publicKey)
  await revoke(asking, spare.file, 'stolen')
  const members = membersOn(net)
  expect(members.validOf(members.named('auditor', 'auditor'), Date.now())).toEqual([])
})

it('the authority does not revoke itself, after which it could never revoke anybody', async () => {
  const { folder, asking } = await start()
  await expect(revoke(asking, path.join(folder, 'certificate.pem'), 'slip')).rejects.toMatchObject({
    code: 'wrong_role',
  })
})

it('after an interrupted admit, revoke does not take a name for the replaced key', async () => {
  const { net, asking, issued } = await start()
  const next = await issued('auditor', 'auditor', keyOf('second key').publicKey)
  await interrupted(net, () => admit(asking, next.file, {}))
  await expect(revoke(asking, 'auditor', 'stolen')).rejects.toThrow('auditor has had several keys')
  await revoke(asking, next.fingerprint, 'stolen')
  expect(membersOn(net).isDead(next.fingerprint)).toBe(true)
  const hint = expect.stringMatching(`Z\\), ${next.fingerprint} .*, revoked\\)$`)
  await expect(revoke(asking, 'auditor', 'stolen')).rejects.toMatchObject({ hint })
})

it('after an interrupted admit, renew renews the present key and not the replaced one', async () => {
  const { net, asking, issued } = await start()
  const next = await issued('auditor', 'auditor', keyOf('second key').publicKey)
  await interrupted(net, () => admit(asking, next.file, {}))
  const { file } = await renew(asking, 'auditor', { days: 730, out: next.file })
  const { facts } = readCertificateFile(file)
  expect(toHex(facts.publicKey)).toBe(toHex(keyOf('second key').publicKey))
  expect(facts.fingerprint).not.toBe(next.fingerprint)
})

it('with an old copy, revoke does not take a name for the replaced key', async () => {
  const { net, asking, issued, copy } = await start()
  const restore = copy()
  const next = await issued('auditor', 'auditor', keyOf('second key').publicKey)
  await admit(asking, next.file, {})
  restore()
  await expect(revoke(asking, 'auditor', 'stolen')).rejects.toThrow('auditor has had several keys')
  await revoke(asking, next.fingerprint, 'stolen')
  expect(membersOn(net).isDead(next.fingerprint)).toBe(true)
})

it('with an old copy, a member that was admitted later can be ended', async () => {
  const { asking, issued, copy } = await start()
  const restore = copy()
  const late = await issued('late', 'auditor', keyOf('late').publicKey)
  await admit(asking, late.file, {})
  restore()
  await expect(end(asking, 'late')).resolves.toMatchObject({ name: 'late' })
})

it("with an old copy, a user's later certificate can be revoked by its file after the first was", async () => {
  const { net, asking, issued, copy } = await start()
  await issued('alice', 'user', userKey('alice').publicKey)
  const restore = copy()
  const renewed = await issued('alice', 'user', userKey('alice').publicKey)
  restore()
  await revoke(asking, 'alice', 'stolen')
  // the thief goes on with the renewed one, so the operator names that
  await expect(revoke(asking, renewed.file, 'stolen')).resolves.toBeDefined()
  expect(membersOn(net).isDead(renewed.fingerprint)).toBe(true)
})

it('with an old copy, a key that was revoked by its file is replaced by the next, and not revived', async () => {
  const { asking, issued, copy } = await start()
  const restore = copy()
  const { publicKey } = userKey('alice')
  const forgotten = await issued('alice', 'user', publicKey)
  restore()
  await revoke(asking, forgotten.file, 'stolen')
  await expect(issued('alice', 'user', publicKey)).rejects.toMatchObject({ code: 'certificate_dead' })
  const next = await issued('alice', 'user', userKey('alice, later').publicKey)
  expect(readCertificateFile(next.file).replacedKeys).toEqual([toHex(publicKey)])
})

it.for([false, true])('so is a key that it had replaced, unless that went to another meanwhile: %s', async isTaken => {
  const { asking, issued, copy } = await start()
  const restore = copy()
  const [first, second, third] = ['first', 'second', 'third'].map(name => userKey(name).publicKey)
  await issued('alice', 'user', first!)
  const forgotten = await issued('alice', 'user', second!)
  restore()
  if (isTaken) await issued('bob', 'user', first!)
  await revoke(asking, forgotten.file, 'stolen')
  const next = await issued('alice', 'user', third!)
  expect(readCertificateFile(next.file).replacedKeys).toEqual((isTaken ? [second!] : [second!, first!]).map(toHex))
  await expect(issued('carol', 'user', first!)).rejects.toMatchObject({ code: 'conflict' })
})

it('revoking frees the name of an auditor that was never admitted, but not that of a vendor', async () => {
  const { asking, issued } = await start()
  const asShop = (role: 'auditor' | 'vendor' | 'bank') => issued('shop', role, userKey(`shop as ${role}`).publicKey)
  const mistake = await asShop('auditor')
  await expect(asShop('vendor')).rejects.toMatchObject({ code: 'name_taken' })
  await revoke(asking, mistake.file, 'wrong role')
  await revoke(asking, (await asShop('vendor')).file, 'stolen')
  await expect(asShop('bank')).rejects.toMatchObject({ code: 'name_taken' })
})

it("ends a member that a thief of the authority's key has admitted without a readable certificate", async () => {
  const { net, asking } = await start()
  const certificateDer = Uint8Array.of(1, 2, 3)
  const { publicKey } = keyOf('rogue')
  const certificate = { fingerprint: sha256Hex(certificateDer), publicKey, notBefore: 0, notAfter: 4e12 }
  const heading = {
    network: net.ledger.network,
    signer: net.genesis.authority.fingerprint,
    number: 1,
    previous: zeroDigest,
  }
  const member = { name: 'rogue', role: 'auditor', certificate, certificateDer, tokenValue: 0n } as const
  net.ledger.take(signRecord({ kind: 'membership', action: 'admit', ...heading, ...member }, keyOf('authority')).bytes)
  await end(asking, 'rogue')
  expect(membersOn(net).isDead(certificate.fingerprint)).toBe(true)
})

it('a renewal that is issued while revoke runs does not outlive it', async () => {
  const { net, asking, issued } = await start()
  await issued('alice', 'user', userKey('alice').publicKey)
  const revoking = revoke(asking, 'alice', 'stolen')
  const renewed = await issued('alice', 'user', userKey('alice').publicKey).catch(() => undefined)
  await revoking
  expect(renewed === undefined || membersOn(net).isDead(renewed.fingerprint)).toBe(true)
})

it('of two commands at once, only one gives a key to somebody, somebody a key, or a service a name', async () => {
  const { issued } = await start()
  const outcomes = async (...commands: Promise<unknown>[]) =>
    (
      await Promise.all(
        commands.map(each =>
          each.then(
            () => 'issued',
            ({ code }) => code,
          ),
        ),
      )
    ).sort()
  const [first, second, third] = ['1', '2', '3'].map(name => userKey(name).publicKey) as [Buffer, Buffer, Buffer]
  expect(await outcomes(issued('alice', 'user', first), issued('bob', 'user', first))).toEqual(['conflict', 'issued'])
  const both = [second, third].map(key => issued('carol', 'user', key))
  expect(await outcomes(...both)).toEqual(['already_running', 'issued'])
  const shops = (['bank', 'vendor'] as const).map(role => issued('shop', role, userKey(`${role} shop`).publicKey))
  expect(await outcomes(...shops)).toEqual(['issued', 'name_taken'])
  const { file } = await issued('carol', 'user', userKey('4').publicKey)
  expect(readCertificateFile(file).replacedKeys).toHaveLength(1)
})

it('renew does not bring back a key that another command replaces meanwhile', async () => {
  const { asking, issued } = await start()
  const next = await issued('auditor', 'auditor', keyOf('second key').publicKey)
  const { renewCertificate } = issuing
  const signing = vi.spyOn(issuing, 'renewCertificate').mockImplementationOnce(async (...given) => {
    await admit(asking, next.file, {})
    return renewCertificate(...given)
  })
  onTestFinished(() => signing.mockRestore())
  await expect(renew(asking, 'auditor', { days: 730 })).rejects.toMatchObject({ code: 'already_running' })
})

it('an issue that failed does not replace the key that the user has', async () => {
  const { net, asking, issued } = await start()
  await issued('alice', 'user', userKey('alice').publicKey)
  const out = path.join(net.genesisFile, 'alice-new')
  await expect(issue(asking, 'alice', { role: 'user', days: 1, out })).rejects.toThrow()
  await expect(issued('alice', 'user', userKey('alice').publicKey)).resolves.toBeDefined()
})

it("renew --out does not overwrite a key or somebody else's certificate", async () => {
  const { net, asking, issued } = await start()
  const namesake = await issued('bank', 'user', userKey('bank').publicKey)
  for (const out of [path.join(writeHome(net, 'bank'), 'key.json'), namesake.file])
    await expect(renew(asking, 'bank', { days: 1, out })).rejects.toThrow(out)
})

it("revokes every certificate of a user's key", async () => {
  const { net, asking, issued } = await start()
  const renewed = () => issued('alice', 'user', userKey('alice').publicKey)
  const certificates = [await renewed(), await renewed()]
  await revoke(asking, 'alice', 'stolen')
  expect(certificates.map(({ fingerprint }) => membersOn(net).isDead(fingerprint))).toEqual([true, true])
  await expect(renewed()).rejects.toMatchObject({ code: 'certificate_dead' })
})

it('revokes nothing for an unknown name or fingerprint, or a name with several keys', async () => {
  const { net, asking, issued } = await start()
  for (const named of ['bo', 'ab'.repeat(32)])
    await expect(revoke(asking, named, 'stolen')).rejects.toMatchObject({ code: 'not_found' })
  await issued('bo', 'user', userKey('bo').publicKey)
  await issue(asking, 'bo', { role: 'vendor', days: 1, out: path.join(net.dir, 'shop') })
  await expect(revoke(asking, 'bo', 'stolen')).rejects.toMatchObject({ code: 'usage' })
})

it('keeps a record that an interrupted command left if it is the last of its sequence, whoever denies it', async () => {
  const { net, asking } = await start()
  await interrupted(net, () => revoke(asking, 'bank', 'stolen'))
  for (const validator of net.validators)
    validator.script = (frame, reply) => {
      if (frame.type === 'queryRecord') reply({ type: 'received', digest: frame.digest, state: 'held' })
      return frame.type === 'queryRecord'
    }
  await revoke(asking, 'bank', 'stolen')
  expect(net.ledger.order).toHaveLength(1)
})

it('an expired key spends nothing under a spare certificate', async () => {
  const { net, asking, issued } = await start()
  const { members, drain } = await serveBank(net)
  const key = keyOf('retired')
  const admitted = await issued('auditor', 'auditor', key.publicKey)
  await admit(asking, admitted.file, {})
  const spare = await issue(asking, 'auditor', {
    role: 'auditor',
    days: 730,
    out: path.join(net.dir, 'spare'),
    publicKey: toHex(key.publicKey),
  })
  await eventually(() => expect(members.certificate(admitted.fingerprint)).toBeDefined(), 30_000)
  const real = Date.now
  const spy = vi.spyOn(Date, 'now').mockImplementation(() => real() + 2 * 86_400_000)
  onTestFinished(() => spy.mockRestore())
  expect(members.isRetired(admitted.fingerprint, Date.now())).toBe(true)
  expect(await drain(key, admitted.file)).toBe(0n)
  expect(await drain(key, spare.file!), 'under the spare').toBe(0n)
})

it('revoke does not first finish the admission of the key', async () => {
  const { net, asking, issued } = await start()
  const next = await issued('auditor', 'auditor', keyOf('stolen').publicKey)
  await interrupted(net, () => admit(asking, next.file, {}), false)
  await expect(revoke(asking, 'auditor', 'stolen')).rejects.toThrow('auditor has had several keys')
  await revoke(asking, next.fingerprint, 'stolen')
  expect(net.ledger.order).toHaveLength(1)
  // nor does the key come back under another certificate
  await expect(issued('auditor', 'auditor', keyOf('stolen').publicKey)).rejects.toMatchObject({
    code: 'certificate_dead',
  })
})

it('nor does any later command, although an old copy of the folder had forgotten the key', async () => {
  const { net, asking, issued, copy } = await start()
  const restore = copy()
  const first = await issued('auditor', 'auditor', keyOf('stolen').publicKey)
  const second = await issued('auditor', 'auditor', keyOf('stolen').publicKey)
  restore()
  await interrupted(net, () => admit(asking, second.file, {}), false)
  await revoke(asking, first.file, 'stolen')
  await renew(asking, 'bank', { days: 1 })
  expect(membersOn(net).isValid(second.fingerprint, Date.now())).toBe(false)
})

it.for([1, 5])('renew for 3 days does not hand out the certificate of an interrupted renewal for %i', async days => {
  const { net, asking } = await start()
  await interrupted(net, () => renew(asking, 'bank', { days }))
  const { file } = await renew(asking, 'bank', { days: 3 })
  expect((readCertificateFile(file).facts.notAfter - Date.now()) / 86_400_000).toBeCloseTo(3)
})

it('renew does not go back to a replaced key when the newer one is revoked, but admitting it again does', async () => {
  const { asking, issued } = await start()
  const next = await issued('auditor', 'auditor', keyOf('leaked').publicKey)
  await admit(asking, next.file, {})
  await revoke(asking, next.fingerprint, 'leaked on its way')
  await expect(renew(asking, 'auditor', { days: 1 })).rejects.toMatchObject({ code: 'certificate_dead' })
  await admit(asking, (await issued('auditor', 'auditor', keyOf('auditor').publicKey)).file, {})
  const { file } = await renew(asking, 'auditor', { days: 1 })
  expect(toHex(readCertificateFile(file).facts.publicKey)).toBe(toHex(keyOf('auditor').publicKey))
})

it('user create does not replace the key of a user whose wallet is elsewhere', async () => {
  const { net, issued } = await start()
  await issued('alice', 'user', userKey('alice').publicKey)
  await expect(createWallet(net.dir, 'alice')).rejects.toMatchObject({ code: 'name_taken' })
  expect(fs.existsSync(path.join(net.dir, 'users', 'alice'))).toBe(false)
})

it('fetches only the records that the folder lacks, so that a command that is repeated gets further', async () => {
  const { net, folder, asking, issued } = await start()
  for (const name of ['al', 'bo', 'cy'])
    await revoke(asking, (await issued(name, 'user', userKey(name).publicKey)).file, 'x')
  fs.rmSync(path.join(folder, 'records', 'revocation-1.json'))
  const fetched = new Set<string>()
  for (const validator of net.validators)
    validator.script = frame => {
      if (frame.type === 'fetchRecord') fetched.add(frame.digest)
      return false
    }
  await revoke(asking, 'bank', 'stolen')
  expect([...fetched]).toEqual([net.ledger.order[0]!.digest])
})

it("a change of a bank's currency or its decimals has to be confirmed", async () => {
  const { net, asking } = await start()
  const renewIn = (code, decimals, yes = false) => renew(asking, 'bank', { days: 1, currency: { code, decimals }, yes })
  await renewIn('EUR', 2)
  await renewIn('EUR', 2)
  const decided = net.ledger.order.length
  await expect(renewIn('EUR', 4)).rejects.toThrow('83.00 EUR would read 0.8300 EUR')
  const dollars = { role: 'bank', days: 1, out: path.join(net.dir, 'new'), currency: { code: 'USD', decimals: 2 } }
  const { file } = await issue(asking, 'bank', dollars)
  await expect(admit(asking, file, {})).rejects.toMatchObject({ code: 'usage', hint: expect.stringContaining('--yes') })
  expect(net.ledger.order).toHaveLength(decided)
  expect(readCertificateFile((await renewIn('EUR', 4, true)).file).currency).toEqual({ code: 'EUR', decimals: 4 })
  await admit(asking, file, { yes: true })
})

it('admits no second currency while a bank with the first is live', async () => {
  const { net, asking } = await start()
  const [EUR, JPY] = [
    { code: 'EUR', decimals: 2 },
    { code: 'JPY', decimals: 0 },
  ]
  const admitIn = async currency => {
    const options = { role: 'bank', days: 1, out: path.join(net.dir, currency.code), currency }
    return admit(asking, (await issue(asking, `bank-${currency.code.toLowerCase()}`, options)).file, {
      tokenValue: '1',
    })
  }
  const refusal = 'a network has one currency, and bank has EUR'
  await renew(asking, 'bank', { days: 1, currency: EUR })
  await expect(admitIn(JPY)).rejects.toThrow(refusal)
  await admitIn(EUR)
  await expect(renew(asking, 'bank-eur', { days: 1, currency: JPY, yes: true })).rejects.toThrow(refusal)
  await end(asking, 'bank')
  await renew(asking, 'bank-eur', { days: 1, currency: JPY, yes: true })
})

it('any command finishes a revocation that waits', async () => {
  const { net, asking } = await start()
  await interrupted(net, () => revoke(asking, 'auditor', 'stolen'), false)
  await renew(asking, 'bank', { days: 1 })
  const members = membersOn(net)
  expect(members.validOf(members.named('auditor', 'auditor'), Date.now())).toEqual([])
})

it("revoking a user's certificate for a member's key leaves the member alone", async () => {
  const { net, asking } = await start()
  const { certificate } = await identify(net, 'user', 'mallory', keyOf('auditor'))
  const file = path.join(net.dir, 'mallory.pem')
  fs.writeFileSync(file, certificateToPem(certificate))
  expect(await revoke(asking, file, 'not hers')).toMatchObject({ certificate: certificate.facts.fingerprint })
})

it('admits a new bank only with a token value, and an auditor only without', async () => {
  const { net, asking, issued } = await start()
  const bank = await issued('new-bank', 'bank', keyOf('new bank').publicKey)
  for (const options of [{}, { tokenValue: '0' }, { tokenValue: String(2n ** 63n) }])
    await expect(admit(asking, bank.file, options)).rejects.toThrow('a new bank needs --token-value')
  const auditor = await issued('new-auditor', 'auditor', keyOf('new auditor').publicKey)
  await expect(admit(asking, auditor.file, { tokenValue: '1' })).rejects.toThrow('only a bank has a token value')
  expect(net.ledger.order).toEqual([])
})

it('a waiting record that the ledger refuses does not stand in the way of the next', async () => {
  const { net, asking } = await start()
  await revoke(asking, 'auditor', 'stolen')
  await interrupted(net, () => revoke(asking, 'auditor', 'once more'), false)
  await expect(revoke(asking, 'bank', 'stolen')).resolves.toMatchObject({ number: 2 })
})

it('revokes a second certificate although validators still name the head before the first revocation', async () => {
  const { net, asking, issued } = await start()
  const renewed = () => issued('alice', 'user', userKey('alice').publicKey)
  const certificates = [await renewed(), await renewed()]
  for (const validator of net.validators)
    validator.script = (frame, reply) => {
      if (frame.type === 'querySequence') reply({ type: 'sequenceHead', number: 0, digest: '0'.repeat(64) })
      return frame.type === 'querySequence'
    }
  await revoke(asking, 'alice', 'stolen')
  expect(certificates.map(({ fingerprint }) => membersOn(net).isDead(fingerprint))).toEqual([true, true])
})

it('takes no name for the working key while another one waits to be admitted, or a user has that name', async () => {
  const { net, asking, issued } = await start()
  const working = net.genesis.members.find(({ name }) => name === 'auditor')!.certificate.fingerprint
  await issued('auditor', 'auditor', keyOf('leaked').publicKey)
  await issued('auditor', 'user', userKey('namesake').publicKey)
  const hint = new RegExp(`${working} \\(auditor, from .*pem \\(auditor, not admitted, .*pem \\(user, `)
  await expect(revoke(asking, 'auditor', 'leaked')).rejects.toMatchObject({ hint: expect.stringMatching(hint) })
  expect(await revoke(asking, working, 'stolen')).toMatchObject({ name: 'auditor', role: 'auditor' })
})

it("says that a member's former key is valid until it is revoked, and renews only the present one", async () => {
  const { net, asking, issued } = await start()
  const first = net.genesis.members.find(({ name }) => name === 'auditor')!.certificate.fingerprint
  const second = await issued('auditor', 'auditor', keyOf('second key').publicKey)
  await expect(renew(asking, 'auditor', { days: 1, out: second.file })).rejects.toThrow('is for another key')
  expect((await admit(asking, second.file, {})).afterwards).toContain(`revoke ${first} `)
  await revoke(asking, first, 'replaced')
  const third = await issued('auditor', 'auditor', keyOf('third key').publicKey)
  const { afterwards } = await admit(asking, third.file, {})
  expect(afterwards).toBe(`mupib authority revoke ${second.fingerprint} --reason "key replaced"`)
})

it('says how to replace a damaged record of its register, and that works', async () => {
  const { folder, asking } = await start()
  await end(asking, 'auditor')
  const file = path.join(folder, 'records', 'membership-1.json')
  fs.writeFileSync(file, '')
  const refusal = { message: expect.stringContaining(file), hint: expect.stringContaining('delete that file') }
  await expect(revoke(asking, 'bank', 'stolen')).rejects.toMatchObject(refusal)
  fs.rmSync(file)
  await revoke(asking, 'bank', 'stolen')
})

it('says that an end or a revocation has happened already', async () => {
  const { asking } = await start()
  await end(asking, 'auditor')
  await expect(end(asking, 'auditor')).rejects.toThrow('auditor has ended already')
  await revoke(asking, 'bank', 'stolen')
  await expect(revoke(asking, 'bank', 'stolen')).rejects.toThrow('is revoked already')
})

it('a name that a charter has given to a validator or a governor revokes nobody', async () => {
  const { net, asking, issued } = await start()
  const { file } = await issued('w0', 'vendor', userKey('namesake').publicKey)
  await net.changeValidators({ validators: ['w0'], standbys: ['w1'] })
  for (const name of ['w0', 'w1', net.ledger.epochs.present.governors[0].name])
    await expect(revoke(asking, name, 'stolen')).rejects.toMatchObject({
      code: 'wrong_role',
      message: expect.stringContaining('only a charter'),
      hint: expect.stringMatching(name === 'w0' ? /the vendor of that name, revoke .*pem/ : /membership\.md/),
    })
  expect(await revoke(asking, file, 'stolen')).toMatchObject({ name: 'w0', role: 'vendor' })
})
