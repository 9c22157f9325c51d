// The core stands alone: real validators, a bank, an auditor, a till and a wallet, none of which loads an extension.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { build } from 'esbuild'
import { expect, onTestFinished, test } from 'vitest'
import { toHex } from '../proto/bytes.ts'
import { certificateToPem } from '../proto/certificates.ts'
import { Auditor } from './auditor/auditor.ts'
import { openAuditorHome } from './auditor/home.ts'
import { createAuditorServer } from './auditor/service.ts'
import { createBankServer } from './bank/api/service.ts'
import { Bank } from './bank/bank.ts'
import { openBankHome } from './bank/home.ts'
import { identityOf } from './party/party-home.ts'
import { CertificateChecks } from './platform/http/identity.ts'
import { writeKeyFile } from './platform/runtime/files.ts'
import { seedOfName } from './testing/client.ts'
import { keyOf, TestNetwork, tokenValue } from './testing/network.ts'
import { openAccount } from './testing/parties/bank.ts'
import { writeHome } from './testing/parties/homes.ts'
import { eventually } from './testing/waiting.ts'
import { openTillHome, tillSettings } from './till/home.ts'
import { createTillServer } from './till/service.ts'
import { TillCore } from './till/till.ts'
import { openWalletHome } from './wallet/home.ts'
import { WalletCore } from './wallet/wallet.ts'

test('this file loads no extension', async () => {
  const { metafile } = await build({
    entryPoints: [import.meta.filename],
    bundle: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    write: false,
    metafile: true,
  })
  const loaded = Object.keys(metafile.inputs)
  expect(loaded).toContain('node/validator/validator.ts')
  expect(loaded.filter(file => /^(node\/extensions|cli|testnet)\//.test(file))).toEqual([])
})

test('a payment goes from its withdrawal to its redemption', async () => {
  const validators = await TestNetwork.create({ timing: { settlementMs: 86_400_000 } })
  onTestFinished(() => validators.close())
  await validators.start(0, 1, 2, 3)
  const { folder: dir, genesis, network } = validators
  const net = { dir, genesis, ledger: { network } }

  const services = {}
  async function serve(party, createServer) {
    const { home } = party
    const server = createServer(party, { identity: identityOf(home), checks: new CertificateChecks(home.roots) })
    services[home.name] = await server.listen({ port: 0, host: '127.0.0.1' })
    fs.writeFileSync(path.join(dir, 'services.json'), JSON.stringify(services))
    onTestFinished(() => Promise.all([server.close(), party.close()]))
    return party
  }
  const bank = await serve(
    await Bank.open({ extensions: [], home: openBankHome(writeHome(net, 'bank')) }),
    createBankServer,
  )
  async function writeCustomer(role, name, money, settings) {
    const { certificate } = await openAccount(bank, net, role, name, money, keyOf(name))
    const folder = path.join(dir, name)
    fs.mkdirSync(folder)
    writeKeyFile(path.join(folder, 'key.json'), seedOfName(name))
    fs.writeFileSync(path.join(folder, 'certificate.pem'), certificateToPem(certificate))
    const files = {
      genesis: '../genesis.json',
      services: '../services.json',
      key: 'key.json',
      certificate: 'certificate.pem',
    }
    fs.writeFileSync(
      path.join(folder, 'config.json'),
      JSON.stringify({ ...files, store: 'store', bank: 'bank', ...settings }),
    )
    return folder
  }

  await openAccount(bank, net, 'auditor', 'auditor', 1_000, keyOf('auditor'))
  const auditorHome = openAuditorHome(
    writeHome(net, 'auditor', { services: '../services.json', bank: 'bank', withholding: 0 }),
  )
  const auditor = await serve(await Auditor.open({ extensions: [], home: auditorHome }), createAuditorServer)
  const selling = { http: { host: '127.0.0.1', port: 0 }, runFile: 'run.json', prices: { newspaper: '15' } }
  const tillHome = openTillHome(await writeCustomer('vendor', 'kiosk', 0, selling), undefined, tillSettings)
  await serve(await TillCore.open({ home: tillHome }), createTillServer)
  const wallet = await WalletCore.open({
    home: openWalletHome(await writeCustomer('user', 'alice', 100, { auditor: 'auditor' })),
  })
  onTestFinished(() => wallet.close())

  await wallet.withdraw(10)
  const { entry } = await wallet.pay({ vendor: 'kiosk', item: 'newspaper' })
  expect(entry.state).toBe('delivered')
  await auditor.flush()

  const balanceOf = name => bank.account(toHex(keyOf(name).publicKey)).balance
  await eventually(async () => {
    expect(await bank.books()).toMatchObject({
      outstandingTokens: [{ issued: 10, redeemed: 3, outstanding: 7 }],
      own: { tokens: 7n * tokenValue },
      check: { holds: true },
    })
    // The auditor has paid the vendor, and has got as much for the tokens.
    expect(['alice', 'kiosk', 'auditor'].map(balanceOf)).toEqual([50n, 15n, 1_000n])
  })
})
