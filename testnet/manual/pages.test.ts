import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { inspect } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { memberToText } from '../../cli/key/member-file.ts'
import { createProgram } from '../../cli/main.ts'
import { createWallet } from '../../cli/wallet/operations.ts'
import { openAuditorHome } from '../../node/auditor/home.ts'
import { openBankHome } from '../../node/bank/home.ts'
import { openVendorHome } from '../../node/till/home.ts'
import { readValidatorConfig } from '../../node/validator/config.ts'
import { openWalletHome } from '../../node/wallet/home.ts'
import { randomSeed, signingKeyFromSeed } from '../../proto/crypto/keys.ts'
import { createNetwork } from '../network/create.ts'
import { editConfig, type NetworkFiles } from '../network/folders.ts'
import { configKeys } from '../releases/config-keys.ts'
import { commandsPage } from './commands-page.ts'
import { generatedPages } from './pages.ts'
import { environment, sections } from './settings.ts'

it('has generated pages that are up to date', async () => {
  for (const [file, text] of await generatedPages()) expect(fs.readFileSync(file, 'utf8'), 'npm run docs').toBe(text)
})

describe('the page of commands', () => {
  it('has every command and flag that the help shows', async () => {
    const program = await createProgram('all')
    const items = commandsPage(program).split('\n- **`')
    const check = (command: typeof program, name: string) => {
      const help = command.createHelp()
      const children = command.commands.filter(child => help.visibleCommands(command).includes(child))
      const flags = command.options.filter(({ hidden }) => !hidden).map(({ long }) => long)
      for (const child of children) check(child, `${name} ${child.name()}`)
      if (command === program || (children.length > 0 && flags.length === 0)) return
      const item = items.find(text => new RegExp(`^${name}[ \`]`).test(text))
      expect(item, name).toContain(name)
      for (const flag of flags) expect(item, name).toMatch(new RegExp(`[\` ]${flag}[\` ]`))
    }
    check(program, 'mupib')
  })

  it('leaves out hidden commands and former flags', async () => {
    const program = await createProgram('')
    const group = program.command('shop').description('a group')
    group.command('secret', { hidden: true })
    group
      .command('sell <item>')
      .description('sells')
      .option('--to <name>', 'whom', 'bob')
      .formerOption('--buyer <name>', 'to')
    expect(commandsPage(program).split('## shop\n\n')[1]).toBe(
      '- **`mupib shop sell <item>`**: sells\n  - `--to <name>`: whom (default: bob)\n',
    )
  })
})

describe('the page of settings', () => {
  let dir: string
  let network: NetworkFiles

  beforeAll(async () => {
    dir = fs.mkdtempSync(path.join(os.tmpdir(), 'manual-'))
    network = await createNetwork(dir, { validators: ['v1', 'v2'], vendors: ['kiosk'], relay: true })
    await createWallet(dir, 'alice')
    const formerKeys = [{ key: 'key.json', upTo: 1 }]
    editConfig(network.bank.configFile, () => ({ policy: { auditor: 'auditor' }, formerKeys }))
  })

  afterAll(() => fs.rmSync(dir, { recursive: true, force: true }))

  const readJson = (file: string) => JSON.parse(fs.readFileSync(file, 'utf8'))
  const settingsOf = (file: string) => sections.filter(({ files }) => files.includes(file)).flatMap(one => one.settings)

  function keysIn(value: unknown, prefix: string): string[] {
    if (typeof value !== 'object' || value === null) return []
    return Object.entries(value).flatMap(([name, inner]) => {
      const key = prefix + name
      return [
        key,
        ...(Array.isArray(inner) ? inner.flatMap(item => keysIn(item, `${key}[].`)) : keysIn(inner, `${key}.`)),
      ]
    })
  }

  it('describes every key, and no other', () => {
    const key = signingKeyFromSeed(randomSeed())
    const host = { name: 'b.example.org', port: 1 }
    const member = { name: 'bank', role: 'bank', host, tokenValue: 1n, publicKey: key.publicKey } as const
    const written = {
      'genesis.json': readJson(network.genesisFile),
      'key.json': readJson(network.bank.keyFile),
      'member.json': JSON.parse(memberToText(member, key)),
      relay: readJson(network.relay!.configFile),
    }
    const real = [
      ...configKeys(network),
      ...Object.entries(written).flatMap(([file, json]) => keysIn(json, `${file} `)),
    ]
    const described = sections.flatMap(({ files, settings }) =>
      files.flatMap(file => settings.filter(([, meaning]) => meaning !== '').map(([name]) => `${file} ${name}`)),
    )
    const isDescribed = (name: string) =>
      described.some(other => other === name || other.startsWith(`${name}.`) || other.startsWith(`${name}[].`))
    expect(
      real.filter(name => !isDescribed(name)),
      'describe these in settings.ts',
    ).toEqual([])
    expect(
      described.filter(name => !real.includes(name)),
      'no file has these',
    ).toEqual([])
  })

  it.each([
    ['validator', 'validators/v1', (folder: string) => readValidatorConfig(path.join(folder, 'config.json'))],
    ['bank', 'bank', openBankHome],
    ['auditor', 'auditor', openAuditorHome],
    ['vendor', 'vendors/kiosk', openVendorHome],
    ['user', 'users/alice', openWalletHome],
  ])('gives the defaults that the reader of a %s config has', (role, folder, read) => {
    const file = path.join(dir, folder, 'config.json')
    const original = fs.readFileSync(file, 'utf8')
    const readWith = (key: string, value: unknown) => {
      const config = JSON.parse(original)
      const names = key.replaceAll('[]', '.0').split('.')
      const last = names.pop()!
      const parent = names.reduce((fields, name) => {
        if (value !== undefined) fields[name] ??= {}
        return fields?.[name]
      }, config)
      if (parent) parent[last] = value
      fs.writeFileSync(file, JSON.stringify(config))
      try {
        return inspect(read(path.dirname(file)), { depth: null })
      } finally {
        fs.writeFileSync(file, original)
      }
    }
    for (const [key, , fallback] of settingsOf(role)) {
      if (fallback === 'required')
        expect(() => readWith(key, undefined), key).toThrow(expect.objectContaining({ code: 'bad_config' }))
      else if ('value' in fallback) expect(readWith(key, undefined), key).toBe(readWith(key, fallback.value))
      else expect(() => readWith(key, undefined), key).not.toThrow()
    }
  })

  it('describes every environment variable that a program reads', () => {
    const sources = ['proto', 'consensus', 'node', 'cli', 'testnet']
      .flatMap(folder =>
        fs.readdirSync(folder, { recursive: true, encoding: 'utf8' }).map(file => path.join(folder, file)),
      )
      .filter(file => /(?<!\.test|\.bench|\.fixture)\.(js|tsx?)$/.test(file) && !file.includes('/testing/'))
    const read = new Set(sources.flatMap(file => fs.readFileSync(file, 'utf8').match(/(?<=process\.env\.)\w+/g) ?? []))
    expect(read).toContain('MUPIB_DEBUG')
    expect([...read].filter(name => !environment.some(([described]) => described === name))).toEqual([])
  })
})
