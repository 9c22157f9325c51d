// Which currency parties and commands find.
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { parseCertificate } from '../../proto/certificates.ts'
import { genesisToJson } from '../../proto/genesis.ts'
import { issueCertificate } from '../../proto/issuing.ts'
import { parseCurrency } from '../../proto/money.ts'
import { Members } from '../../proto/payment/members.ts'
import type { Membership } from '../../proto/records.ts'
import { keyOf, testGenesis } from '../../proto/testing/fixtures.ts'
import { BankExposure } from '../auditor/authorization/exposure.ts'
import { currencyOf } from './currency.ts'
import { currencyIn, noteCurrency } from './currency-note.ts'

const genesis = await testGenesis(1)
const issuer = parseCertificate(genesis.roots[0]!.der)

/** Returns what a party knows once the ledger has admitted these certificates of banks. */
async function knowing(...certificates: (readonly [name: string, currency?: string])[]) {
  const members = new Members(genesis)
  for (const [name, code] of certificates) {
    const currency = code === undefined ? undefined : parseCurrency(code)
    const request = { ...issuer.facts, issuer, issuerKey: keyOf('authority'), publicKey: keyOf(name).publicKey }
    const { facts, der } = await issueCertificate({ ...request, name, role: 'bank', currency })
    const admitted = { name, role: 'bank', certificate: facts, certificateDer: der, tokenValue: 1n }
    members.apply({ kind: 'membership', action: 'admit', ...admitted } as Membership)
  }
  return { genesis, members }
}

it('is the newest that a bank has named, unless another bank names a different one', async () => {
  expect(currencyOf(await knowing())).toBeUndefined()
  expect(currencyOf(await knowing(['bank', 'USD'], ['bank', 'EUR:4'], ['bank'], ['other']))).toEqual({
    code: 'EUR',
    decimals: 4,
  })
  expect(currencyOf(await knowing(['bank', 'EUR'], ['other', 'USD']))).toBeUndefined()
})

it("gives an auditor the limit 0 for a bank whose currency is not its own bank's", async () => {
  const home = await knowing(['bank', 'EUR'], ['same', 'EUR'], ['unnamed'], ['yen', 'JPY'], ['finer', 'EUR:4'])
  const banks = ['bank', 'same', 'unnamed', 'yen', 'finer']
  const exposure = new BankExposure('bank', new Map(banks.map(bank => [bank, 9n])), home)
  expect(banks.map(bank => exposure.of(bank).limit)).toEqual([9n, 9n, 9n, 0n, 0n])
})

it('reaches commands through a note, which a party that is behind leaves alone', async () => {
  const dir = fs.mkdtempSync(join(tmpdir(), 'mupib-currency-'))
  onTestFinished(() => fs.rmSync(dir, { recursive: true }))
  fs.writeFileSync(join(dir, 'genesis.json'), genesisToJson(genesis))
  noteCurrency({ dir, ...(await knowing(['bank'], ['bank', 'EUR'])) }, 2)
  noteCurrency({ dir, ...(await knowing(['bank'])) }, 1)
  expect(currencyIn(dir)?.code).toBe('EUR')
  fs.writeFileSync(join(dir, 'genesis.json'), genesisToJson({ ...genesis, name: 'anew' }))
  expect(currencyIn(dir)).toBeUndefined()
})
