// Making networks: whole or not at all, keys for their owner only, certificates that OpenSSL accepts, ports that are checked.
import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as net from 'node:net'
import * as os from 'node:os'
import * as path from 'node:path'
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { openAuditorHome } from '../../node/auditor/home.ts'
import { openVendorHome } from '../../node/extensions/till.ts'
import { readCertificateFile } from '../../node/party/party-home.ts'
import { publicKeyIn } from '../../node/platform/runtime/encrypted-key.ts'
import { steadyAddress } from '../../node/testing/p2p.ts'
import { newestRules } from '../../proto/charter/charter.ts'
import { parseGenesis } from '../../proto/genesis.ts'
import { parseCurrency } from '../../proto/money.ts'
import { createNetwork, localTiming } from './create.ts'
import {
  editConfig,
  openNetwork,
  peersFileBehindProxy,
  portsFileOf,
  validatorNames,
  withVendor,
  writeJson,
} from './folders.ts'
import { governorKeyFile } from './governors.ts'
import { upNetwork } from './network.ts'
import { renewPorts } from './ports.ts'
import { makeVendor } from './vendors.ts'

let home: string

beforeEach(() => {
  home = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-create-'))
})
afterEach(() => fs.rmSync(home, { recursive: true, force: true }))

const filesUnder = (dir: string): string[] =>
  (fs.readdirSync(dir, { recursive: true }) as string[]).filter(file => fs.statSync(path.join(dir, file)).isFile())

describe('createNetwork', () => {
  test('writes genesis, peers and a folder for each process, keys for their owner only', async () => {
    const network = await createNetwork(path.join(home, 'net'), { validators: validatorNames(4) })
    const genesis = parseGenesis(fs.readFileSync(network.genesisFile, 'utf8'))
    expect(genesis.validators.map(({ name }) => name)).toEqual(['v1', 'v2', 'v3', 'v4'])
    expect(openNetwork(network.dir)).toEqual(network)
    for (const actor of network.actors) {
      expect(fs.existsSync(actor.configFile)).toBe(true)
      expect(fs.statSync(actor.keyFile).mode & 0o077).toBe(0)
    }
    expect(fs.statSync(path.join(network.authorityFolder, 'key.json')).mode & 0o077).toBe(0)
    expect(fs.readdirSync(home)).toEqual(['net'])
  })

  test('openssl verify accepts every certificate', async () => {
    const network = await createNetwork(path.join(home, 'net'), { validators: validatorNames(2) })
    const root = path.join(network.authorityFolder, 'certificate.pem')
    for (const { certificateFile } of network.actors)
      expect(execFileSync('openssl', ['verify', '-CAfile', root, certificateFile], { encoding: 'utf8' })).toMatch(
        /: OK/,
      )
  })

  test('leaves a directory alone that holds something', async () => {
    fs.writeFileSync(path.join(home, 'mine.txt'), 'mine')
    await expect(createNetwork(home, { validators: ['v1'] })).rejects.toMatchObject({ code: 'usage' })
    expect(filesUnder(home)).toEqual(['mine.txt'])
  })

  test('leaves a network alone that has lost its list of processes', async () => {
    const network = await createNetwork(home, { validators: ['v1'] })
    fs.mkdirSync(path.join(home, '.runner'))
    fs.rmSync(network.networkFile)
    const before = filesUnder(home)
    await expect(createNetwork(home, { validators: ['v2'] })).rejects.toMatchObject({ code: 'usage' })
    expect(filesUnder(home)).toEqual(before)
  })

  test('replaces what a killed making left, but not if somebody has put a file beside it', async () => {
    for (const left of ['.runner', '.mupib-draft/validators/v9'])
      fs.mkdirSync(path.join(home, left), { recursive: true })
    fs.writeFileSync(path.join(home, 'thesis.txt'), 'mine')
    await expect(createNetwork(home, { validators: ['v1'] })).rejects.toMatchObject({ code: 'usage' })
    fs.rmSync(path.join(home, 'thesis.txt'))
    await createNetwork(home, { validators: ['v1'] })
    expect(fs.readdirSync(path.join(home, 'validators'))).toEqual(['v1'])
    expect(fs.readdirSync(home)).not.toContain('.mupib-draft')
  })

  test('no vendor gets a name that means something else, at the start or later', async () => {
    const network = await createNetwork(path.join(home, 'net'), { validators: ['v1'] })
    for (const name of ['v1', 'bank', 'auditor', 'authority', 'relay', 'leader']) {
      const making = createNetwork(path.join(home, name), { validators: ['v1'], vendors: [name] })
      await expect(making).rejects.toMatchObject({ code: 'name_taken' })
      expect(() => withVendor(network, name)).toThrow(expect.objectContaining({ code: 'name_taken' }))
    }
  })

  test('no process gets a port that the system may hand to another while it is down', async () => {
    const network = withVendor(await createNetwork(home, { validators: ['v1', 'v2'], relay: true }), 'late')
    await makeVendor(network, network.vendors[0]!, [])
    const files = [...network.actors.map(({ configFile }) => configFile), portsFileOf(network.relay!)]
    const ports = files.flatMap(file =>
      fs
        .readFileSync(file, 'utf8')
        .match(/(?<=tcp\/|"(port|v\d)": ?)\d+/g)!
        .map(Number),
    )
    expect(new Set(ports).size).toBe(10)
    expect(ports.filter(port => port === 0 || port >= 32_768)).toEqual([])
  })

  test('a taken port is named, and nothing is written', async () => {
    const taken = net.createServer()
    await new Promise<void>(resolve => taken.listen(0, '127.0.0.1', resolve))
    const { port } = taken.address() as net.AddressInfo
    try {
      const making = createNetwork(path.join(home, 'net'), { validators: validatorNames(4), basePort: port })
      await expect(making).rejects.toMatchObject({ code: 'port_taken', fields: { port } })
      expect(fs.readdirSync(home)).toEqual([])
    } finally {
      taken.close()
    }
  })

  test('larger networks get longer views', () => {
    expect(localTiming(4).timeoutMs).toBe(1_000)
    expect(localTiming(31).timeoutMs).toBeGreaterThan(localTiming(13).timeoutMs)
  })

  test.each([0, 1.5, 129])('%d validators are refused', count => {
    expect(() => validatorNames(count)).toThrow(/validators/)
  })
})

describe('upNetwork', () => {
  test('refuses options that differ from what the network has', async () => {
    const { dir } = await createNetwork(home, { validators: ['v1'], vendors: ['kiosk'], blockSize: 7 })
    const starting = (line: string): void => {
      if (line.startsWith('starting')) throw new Error(line)
    }
    const has = { validators: 1, banks: 1, auditors: 1, vendors: 1, blockSize: 7, withholding: 2_000 }
    const others = [
      ...Object.entries(has).map(([option, value]) => ({ [option]: value + 1 })),
      { withholding: 0 },
      { vendors: ['music'] },
      { trustModel: 'pessimistic' as const },
    ]
    for (const other of others) await expect(upNetwork(dir, other, starting)).rejects.toMatchObject({ code: 'usage' })
    await expect(upNetwork(dir, { ...has, trustModel: 'neutral' }, starting)).rejects.toThrow(/^starting/)
  })

  test("makes the first paper's auditor only on request, and completes the configs of a stored network", async () => {
    const { dir, auditors, vendors } = await createNetwork(home, {
      validators: ['v1'],
      auditors: ['auditor', 'auditor-2'],
      vendors: ['kiosk', 'stall'],
    })
    const settings = () => [
      ...auditors.map(({ folder }) => openAuditorHome(folder).own.declineSpent),
      ...vendors.map(({ folder }) => openVendorHome(folder).own.refuseUnlisted),
    ]
    expect(settings()).toEqual([true, true, false, false])
    editConfig(auditors[1].configFile, () => ({ declineSpent: true }))
    editConfig(vendors[0].configFile, () => ({ refuseUnlisted: undefined }))
    editConfig(vendors[1].configFile, () => ({ refuseUnlisted: true }))
    const starting = line => {
      if (line.startsWith('starting')) throw new Error(line)
    }
    await expect(upNetwork(dir, { declineSpent: false }, starting)).rejects.toThrow(/^starting/)
    expect(settings()).toEqual([false, true, false, true])
  })

  test('gives up all its ports and addresses if one is taken, since a copy of it may listen there', async () => {
    const taken = net.createServer()
    await new Promise<void>(resolve => taken.listen(0, '127.0.0.1', resolve))
    onTestFinished(() => void taken.close())
    const { port } = taken.address() as net.AddressInfo
    const network = await createNetwork(home, { validators: ['v1', 'v2'], relay: true })
    const books = [network.peersFile, path.join(home, peersFileBehindProxy('v1')), network.servicesFile]
    for (const file of books) writeJson(file, { bank: 'old', foreign: 'kept' })
    editConfig(network.bank.configFile, () => ({ http: { host: '127.0.0.1', port } }))
    editConfig(network.validators[0]!.configFile, () => ({ listen: [steadyAddress] }))
    await expect(upNetwork(home, { basePort: port }, () => {})).rejects.toMatchObject({ code: 'port_taken' })
    await renewPorts(network, undefined, () => {})
    const read = (file: string): unknown => JSON.parse(fs.readFileSync(file, 'utf8'))
    expect(books.map(read)).toEqual([{}, {}, { foreign: 'kept' }])
    for (const { configFile } of network.actors)
      expect(fs.readFileSync(configFile, 'utf8')).not.toMatch(new RegExp(`${port}|${steadyAddress}`))
  })

  test('takes away only what it brought if it cannot make the network', async () => {
    const fail = (dir: string, progress = () => {}) =>
      expect(upNetwork(dir, { basePort: 65_536 }, progress)).rejects.toMatchObject({ code: 'usage' })
    await fail(path.join(home, 'new'))
    await fail(home)
    expect(fs.readdirSync(home)).toEqual([])
    await fail(path.join(home, 'new'), () => fs.writeFileSync(path.join(home, 'new', 'thesis.txt'), 'mine'))
    expect(filesUnder(home)).toEqual([path.join('new', 'thesis.txt')])
  })
})

describe('what a new network starts with', () => {
  const genesisOf = ({ genesisFile }) => parseGenesis(fs.readFileSync(genesisFile, 'utf8'))
  const configOf = ({ configFile }) => JSON.parse(fs.readFileSync(configFile, 'utf8'))

  test('the newest rules and governors whose keys are in its folder, or the genesis of a release', async () => {
    const network = await createNetwork(path.join(home, 'net'), { validators: ['v1', 'v2'], newcomers: ['v2'] })
    const { governance, validators } = genesisOf(network)
    expect(governance).toMatchObject({ rules: newestRules, threshold: 2, governors: { length: 3 } })
    for (const { name, publicKey } of governance!.governors)
      expect(publicKeyIn(governorKeyFile(network.governorsFolder, name))).toEqual(publicKey)
    expect([validators.length, configOf(network.validators[1]).name]).toEqual([1, 'v2'])
    const old = await createNetwork(path.join(home, 'old'), { validators: ['v1'], rules: 1 })
    expect(genesisOf(old)).not.toHaveProperty('governance')
  })

  test('denominations, a currency, and a database whose password only the owner can read', async () => {
    const postgres = 'postgres://mupib:secret@127.0.0.1/mupib'
    const options = { validators: ['v1'], denominations: true, currency: parseCurrency('EUR'), postgres }
    const network = await createNetwork(path.join(home, 'net'), options)
    editConfig(network.bank.configFile, () => ({ runFile: 'run.json' }))
    expect([network.bank, network.auditor].map(configOf)).toMatchObject([
      { denominations: true, postgres },
      { postgres },
    ])
    for (const { configFile } of [network.bank, network.auditor]) expect(fs.statSync(configFile).mode & 0o077).toBe(0)
    expect(readCertificateFile(network.bank.certificateFile).currency).toEqual({ code: 'EUR', decimals: 2 })
  })

  test('is not changed by the options of a later start', async () => {
    const { dir } = await createNetwork(path.join(home, 'net'), { validators: ['v1'] })
    for (const other of [
      { denominations: true },
      { currency: parseCurrency('EUR') },
      { postgres: 'postgres://a:secret@127.0.0.1/b' },
    ]) {
      const error = await upNetwork(dir, other, () => {}).catch(thrown => thrown)
      expect(error).toMatchObject({ code: 'usage' })
      expect(JSON.stringify(error)).not.toContain('secret')
    }
  })
})
