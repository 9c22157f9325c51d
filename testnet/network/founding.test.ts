// What a founder gets from `key create` and `testnet generate`, and what a partner can check with `genesis`.
import * as fs from 'node:fs'
import { PassThrough } from 'node:stream'
import { expect, it, onTestFinished, vi } from 'vitest'
import { folderWith } from '../../cli/testing/folder.ts'
import { run } from '../../cli/testing/in-process.ts'
import { openAuditorHome } from '../../node/auditor/home.ts'
import { openBankHome } from '../../node/bank/home.ts'
import { openTill } from '../../node/extensions/paywall/seller/open-till.ts'
import { openPartyStore } from '../../node/party/party-store.ts'
import { whileStarting } from '../../node/party/service/waiting-server.ts'
import { isEncryptedKey } from '../../node/platform/runtime/encrypted-key.ts'
import { steadyPort } from '../../node/testing/p2p.ts'
import * as networkClient from '../load/network-client.ts'
import { editConfig } from './folders.ts'

const iban = 'DE89370400440532013000'

/** In a command, `@` begins a path in a new folder. `mupib` returns the command's result or its error. */
function inFolder() {
  const at = folderWith({ passphrase: 'the passphrase of a test\n' })
  const mupib = async command => {
    const { output, errors } = await run(
      ...command.split(' ').map(word => word.replace(/^@(.*)/, (_, file) => at(file))),
    )
    return JSON.parse(errors || output)
  }
  return { at, mupib, json: file => JSON.parse(fs.readFileSync(at(file), 'utf8')) }
}

const refused = (code, words) => ({ error: expect.objectContaining({ code, message: expect.stringContaining(words) }) })

it.for([
  ['--no-encrypt', '--fee'],
  ['--no-encrypt --fee 2', '1.5%'],
  ['--no-encrypt --fee 100%', '1.5%'],
  ['--no-encrypt --fee 0.125%', '1.5%'],
  ['--fee 2%', 'passphrase'],
  ['--fee 2% --no-encrypt --passphrase-file @passphrase', 'either'],
  ['--fee 2% --no-encrypt --currency EUR --credit 2', 'currency'],
  ['--fee 2% --no-encrypt --credit 2EUR', 'currency'],
  [`--fee 2% --no-encrypt --iban ${iban}`, '--holder'],
  ['--fee 2% --no-encrypt --address shop=http://shop.example.org', 'https://'],
  ['--fee 2% --no-encrypt --address v1=https://a.example.org', 'no bank or auditor'],
  ['--fee 2% --no-encrypt --address auditr=https://a.example.org', 'no bank or auditor'],
  ['--fee 2% --no-encrypt --till bank=https://a.example.org', 'not a vendor'],
  ['--fee 2% --no-encrypt --hosts 0.0.0.0', 'nobody can reach'],
  ['--fee 2% --no-encrypt --hosts a,[::]', 'nobody can reach'],
])('founds nothing with %s', async ([options, words]) => {
  const { at, mupib } = inFolder()
  expect((await mupib(`testnet generate --hosts a --out @net ${options}`)).error.message).toContain(words)
  expect(fs.existsSync(at('net'))).toBe(false)
})

it("writes the founder's terms into configs that need no editing, and protects every secret", async () => {
  const { at, mupib, json } = inFolder()
  await mupib(
    `testnet generate --hosts a --fee 1.15% --credit 2.50EUR --iban ${iban} --holder Tokens --address bank=https://b:4081 --till shop=https://shop --passphrase-file @passphrase --out @net`,
  )
  const [bank, auditor] = [openBankHome(at('net/bank')), openAuditorHome(at('net/auditor'))]
  expect(json('net/bank/config.json')).toMatchObject({ denominations: true, iban, accountHolder: 'Tokens' })
  expect(auditor.own).toMatchObject({
    withholdingBp: 115,
    limits: { user: 250n },
    requiresAccount: true,
    groupCommit: true,
  })
  for (const { http, dir } of [bank, auditor]) expect(http.tls.cert).toBe(`${dir}/fullchain.pem`)
  expect(json('net/auditor/services.json')).toEqual({
    bank: ['https://a:4081', 'https://b:4081'],
    auditor: 'https://a:4082',
    shop: 'https://shop',
  })
  for (const holder of ['authority', 'governors/governor-1', 'governors/governor-3'])
    expect(isEncryptedKey(at(`net/${holder}/key.json`))).toBe(true)
  const tokens = ['v1', 'bank', 'auditor'].map(name => at(`net/${name}/metrics.token`))
  expect(tokens.map(file => fs.statSync(file).mode & 0o777)).toEqual([0o600, 0o600, 0o600])
  expect(new Set(tokens.map(file => fs.readFileSync(file, 'utf8'))).size).toBe(3)
})

it('has a member on a loopback host listen there alone', async () => {
  const { mupib, json } = inFolder()
  await mupib('testnet generate --hosts 127.0.0.1,localhost:4101,[::1],10.0.0.4 --fee 1% --no-encrypt --out @net')
  expect([1, 2, 3, 4].map(n => json(`net/v${n}/config.json`).listen)).toEqual([
    ['/ip4/127.0.0.1/tcp/4001'],
    ['/ip4/127.0.0.1/tcp/4101'],
    ['/ip6/::1/tcp/4001'],
    ['/ip4/0.0.0.0/tcp/4001'],
  ])
  expect(json('net/bank/config.json').http).toEqual({ host: '127.0.0.1', port: 4081 })
})

it('sends whoever takes a deployment for a local network to `node status`', async () => {
  const { at, mupib } = inFolder()
  await mupib('testnet generate --hosts a --fee 1% --no-encrypt --out @net')
  for (const command of ['status --dir @net', 'logs --dir @net/v1'])
    expect((await mupib(`testnet ${command}`)).error.hint).toContain(`"mupib node status --dir ${at('net/v1')}"`)
})

it('asks and books nothing for a load unless the bank reaches a quorum or sees a new block', async () => {
  const { at, mupib } = inFolder()
  await mupib('testnet generate --hosts 127.0.0.1 --fee 1% --no-encrypt --out @net')
  fs.writeFileSync(at('load.csv'), 'time,user,vendor,item,price\n2026-03-02T08:15:00Z,ann,shop,tea,2\n')
  onTestFinished(() => vi.restoreAllMocks())
  const open = networkClient.openNetworkClient
  const runWith = (up, blocksPerCall) => {
    let height = 7
    const operator = async () => {
      height += blocksPerCall
      return { peers: [1, 2, 3, 4].map(n => ({ name: `v${n}`, connected: n <= up, height })) }
    }
    vi.spyOn(networkClient, 'openNetworkClient').mockImplementation(files => ({
      ...open(files),
      bank: operator,
      auditor: operator,
    }))
    return mupib('testnet run @load.csv --dir @net --quiet')
  }
  const asked = refused('usage', 'that nobody has paid in')
  expect(await runWith(1, 1)).toEqual(refused('unreachable', 'no quorum, so nothing was booked: 1 of 4'))
  expect(await runWith(3, 0)).toEqual(asked)
  expect(await runWith(2, 1)).toEqual(asked)
  let now = performance.now()
  vi.spyOn(performance, 'now').mockImplementation(() => (now += 20_000))
  expect(await runWith(2, 0)).toEqual(refused('unreachable', 'no quorum, so nothing was booked: 2 of 4'))
})

it('says that a bank is starting if it holds its store and its port', async () => {
  const { at, mupib } = inFolder()
  await mupib('testnet generate --hosts 127.0.0.1 --fee 1% --no-encrypt --out @net')
  editConfig(at('net/bank/config.json'), () => ({ http: { host: '127.0.0.1', port: steadyPort } }))
  const home = openBankHome(at('net/bank'))
  const store = await openPartyStore(home)
  onTestFinished(() => store.close())
  const status = () => mupib('bank status --dir @net/bank')
  expect(await whileStarting(home, status)).toEqual(refused('store_locked', 'bank is starting'))
  expect(await status()).toEqual(refused('store_locked', 'in use by another process'))
})

it("leaves a governor's key plain only if told to", async () => {
  const { at, mupib } = inFolder()
  expect(await mupib('key create g1 --role governor --out @g1')).toEqual(refused('usage', 'passphrase'))
  expect(fs.existsSync(at('g1'))).toBe(false)
  await mupib('key create g1 --role governor --no-encrypt --out @g1')
  expect(isEncryptedKey(at('g1/key.json'))).toBe(false)
})

it('shows a partner the members, the terms and the hash, and refuses a genesis without its key', async () => {
  const { at, mupib } = inFolder()
  for (const [name, role] of Object.entries({ v1: 'validator', bank: 'bank', auditor: 'auditor' }))
    await mupib(`key create ${name} --role ${role} --host a --out @${name}`)
  await mupib('key create v1 --role validator --host a --out @left-out')
  await mupib('key create g1 --role governor --no-encrypt --out @g1')
  const members = '@v1/member.json @bank/member.json @auditor/member.json @g1/member.json'
  const { network } = await mupib(
    `testnet generate --members ${members} --fee 0% --client-gb 3 --no-encrypt --out @net`,
  )
  // The founder learns no secret of a partner.
  expect([at('bank/metrics.token'), at('net/bank/metrics.token')].map(fs.existsSync)).toEqual([true, false])
  for (const folder of ['bank', 'g1', 'left-out'])
    fs.copyFileSync(at('net/v1/genesis.json'), at(`${folder}/genesis.json`))

  const shown = await mupib('genesis --dir @bank')
  expect(shown).toMatchObject({ network, you: 'bank', terms: { threshold: 1, clientBytesPerDay: 3e9 } })
  expect(shown.members.map(({ role }) => role)).toEqual(['authority', 'governor', 'validator', 'bank', 'auditor'])
  expect(await mupib('genesis @g1/genesis.json')).toMatchObject({ network, you: 'g1' })
  expect(await mupib('genesis --dir @left-out')).toEqual(refused('bad_genesis', 'the validator v1'))
})

it('starts no bank, auditor, till or paywall that would serve beyond loopback without TLS', async () => {
  const { at, mupib, json } = inFolder()
  await mupib('testnet generate --hosts 127.0.0.1 --fee 1% --no-encrypt --out @net')
  await mupib('authority issue shop --role vendor --out @net/shop --dir @net/authority')
  const { key, certificate, store } = json('net/bank/config.json')
  const till = { genesis: '../bank/genesis.json', key, certificate, store, bank: 'bank' }
  fs.writeFileSync(at('net/shop/config.json'), JSON.stringify(till))
  const paywall = 'vendor paywall --upstream http://127.0.0.1:1 --price /=1 --dir @net/shop'
  const inTheClear = refused('bad_config', 'without TLS')
  expect(await mupib(`${paywall} --host 0.0.0.0`)).toEqual(inTheClear)
  for (const [role, folder] of Object.entries({ bank: 'bank', auditor: 'auditor', vendor: 'shop' })) {
    editConfig(at(`net/${folder}/config.json`), () => ({ http: { host: '0.0.0.0' } }))
    expect(await mupib(`${role} serve --dir @net/${folder}`)).toEqual(inTheClear)
  }
  await expect(openTill(at('net/shop'))).rejects.toMatchObject({ code: 'bad_config' })
})

it.for(['revoke auditor --reason lost', 'end auditor'])('`authority %s` asks on a terminal', async act => {
  const { mupib } = inFolder()
  await mupib('testnet generate --hosts 127.0.0.1 --fee 1% --no-encrypt --out @net')
  onTestFinished(() => vi.restoreAllMocks())
  vi.spyOn(process, 'stdin', 'get').mockReturnValue(Object.assign(new PassThrough().end('n\n'), { isTTY: true }))
  vi.spyOn(process, 'stderr', 'get').mockReturnValue(new PassThrough())
  expect(await mupib(`authority ${act} --dir @net/authority`)).toEqual(refused('refused', 'nothing was changed'))
})
