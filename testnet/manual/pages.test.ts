import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { inspect } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { createProgram } from '../../cli/main.ts'
import { createWallet } from '../../cli/wallet/operations.ts'
import { openAuditorHome } from '../../node/auditor/home.ts'
import { openBankHome } from '../../node/bank/home.ts'
import { openVendorHome } from '../../node/extensions/till.ts'
import { settingsIn } from '../../node/platform/runtime/settings/table.ts'
import { readValidatorConfig } from '../../node/validator/config.ts'
import { openWalletHome } from '../../node/wallet/home.ts'
import { errorCodes } from '../../proto/errors.ts'
import { createNetwork } from '../network/create.ts'
import { editConfig, type NetworkFiles } from '../network/folders.ts'
import { commandsPage } from './commands-page.ts'
import { errorsPage } from './errors-page.ts'
import { metricsPage } from './metrics-page.ts'
import { generatedPages } from './pages.ts'
import { environment } from './settings-page.ts'
import { configTables } from './testing/config-keys.ts'

const sources = ['proto', 'consensus', 'node', 'cli', 'testnet']
  .flatMap(folder => fs.readdirSync(folder, { recursive: true, encoding: 'utf8' }).map(file => path.join(folder, file)))
  .filter(file => /(?<!\.test|\.bench|\.fixture)\.(js|tsx?)$/.test(file) && !file.includes('/testing/'))

it('has generated pages that are up to date', async () => {
  for (const [file, text] of await generatedPages()) expect(fs.readFileSync(file, 'utf8'), 'npm run docs').toBe(text)
})

it('lists every error code with its meaning and exit code', () => {
  const rows = [...errorsPage().matchAll(/^\| `(\w+)` \| \w.+\. \| (\d+) \|$/gm)]
  expect(rows.map(([, code]) => code)).toEqual(errorCodes)
  const exits = Object.fromEntries(rows.map(([, code, exit]) => [code, Number(exit)]))
  expect(exits).toMatchObject({ no_account: 1, usage: 2, timeout: 3, bug: 70 })
})

it('lists every metric that a source names', () => {
  const listed = metricsPage().match(/(?<=^\| `)mupib_\w+/gm)!
  // The other names with this prefix are those of tables in PostgreSQL.
  const named = sources
    .filter(file => file !== 'node/extensions/postgres/tables.ts')
    .flatMap(file => fs.readFileSync(file, 'utf8').match(/(?<=['`])mupib_[\w${}]+(?=['`])/g) ?? [])
  expect(named).toContain('mupib_height')
  const isListed = (name: string) => listed.some(one => new RegExp(`^${name.replace(/\$\{\w+\}/g, '\\w+')}$`).test(one))
  expect(named.filter(name => !isListed(name))).toEqual([])
  expect(new Set(listed).size).toBe(listed.length)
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

  it('leaves out hidden commands', async () => {
    const program = await createProgram('')
    const group = program.command('shop').description('a group')
    group.command('secret', { hidden: true })
    group.command('sell <item>').description('sells').option('--to <name>', 'whom', 'bob')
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
    network = await createNetwork(dir, { validators: ['v1', 'v2'], vendors: ['kiosk'] })
    await createWallet(dir, 'alice')
    const formerKeys = [{ key: 'key.json', upTo: 1 }]
    const address = { town: 'Bern', country: 'CH' }
    editConfig(network.bank.configFile, () => ({ policy: { auditor: 'auditor' }, formerKeys, address }))
    editConfig(network.auditor.configFile, () => ({ early: { share: 1 } }))
    for (const { configFile } of [network.validators[0], network.bank, network.auditor, network.vendors[0]])
      editConfig(configFile, ({ http }) => ({ http: { ...http, tls: { cert: 'cert.pem', key: 'key.pem' } } }))
  })

  afterAll(() => fs.rmSync(dir, { recursive: true, force: true }))

  it.each([
    ['validator', 'validators/v1', (folder: string) => readValidatorConfig(path.join(folder, 'config.json'))],
    ['bank', 'bank', openBankHome],
    ['auditor', 'auditor', openAuditorHome],
    ['vendor', 'vendors/kiosk', openVendorHome],
    ['user', 'users/alice', openWalletHome],
  ])('has the keys and defaults with which a %s really reads its config', (role, folder, read) => {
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
    expect(() => readWith('unheardOf', 1)).toThrow('no field unheardOf is known here')
    for (const { key, fallback } of settingsIn(configTables[role])) {
      // No setting takes this value, and a role that lacked the key would call the key unknown.
      expect(() => readWith(key, [[]]), key).toThrow(' must be ')
      if (fallback === 'required')
        expect(() => readWith(key, undefined), key).toThrow(expect.objectContaining({ code: 'bad_config' }))
      else if ('value' in fallback) expect(readWith(key, undefined), key).toBe(readWith(key, fallback.value))
      else expect(() => readWith(key, undefined), key).not.toThrow()
    }
  })

  it('describes every environment variable that a program reads', () => {
    const read = new Set(sources.flatMap(file => fs.readFileSync(file, 'utf8').match(/(?<=process\.env\.)\w+/g) ?? []))
    expect(read).toContain('MUPIB_DEBUG')
    expect([...read].filter(name => !environment.some(([described]) => described === name))).toEqual([])
  })
})
