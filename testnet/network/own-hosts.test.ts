// Commands and their hints where a member has only its own folder, and no local network around it.
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { certificateOf } from '../../cli/bank/arguments.ts'
import { createProgram } from '../../cli/main.ts'
import { run } from '../../cli/testing/in-process.ts'
import { foundersOn, generateNetwork } from './generate.ts'

const scratch = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-own-hosts-'))
const at = (...parts) => path.join(scratch, ...parts)
const errorOf = async (...args) => JSON.parse((await run(...args)).errors).error

beforeAll(async () => {
  await generateNetwork(foundersOn('127.0.0.1'), at('net'))
  await run('authority', 'issue', 'shop', '--role', 'vendor', '--out', at('shop'), '--dir', at('net/authority'))
  const files = { genesis: '../net/bank/genesis.json', key: 'key.json', certificate: 'certificate.pem' }
  fs.writeFileSync(at('shop/config.json'), JSON.stringify({ ...files, store: 'store', bank: 'bank' }))
})
afterAll(() => fs.rmSync(scratch, { recursive: true }))

it("a user is not told to give the authority's command the user's folder", async () => {
  fs.mkdirSync(at('home'))
  fs.copyFileSync(at('net/bank/genesis.json'), at('home/genesis.json'))
  const { output } = await run('user', 'create', 'alice', '--dir', at('home'), '--no-json')
  expect(output).toMatch(/mupib authority issue alice --role user --public-key \w+ --out FOLDER\n/)
})

it('a bank finds a founding auditor in genesis', () => {
  expect(certificateOf(at('net/bank'), 'auditor')).toMatchObject({ name: 'auditor', role: 'auditor' })
  expect(() => certificateOf(at('net/bank'), 'bank-2')).toThrow('neither')
})

it.for([
  ['v1', /^mupib node start --config \S+v1\/config.json$/],
  ['bank', /--http/],
  ['authority', /--http/],
  ['governors/governor-1', /--http/],
])('`charter show` in the folder %s says how to reach a validator', async ([folder, hint]) => {
  expect((await errorOf('charter', 'show', '--dir', at('net', folder))).hint).toMatch(hint)
})

it("a party's command needs no --dir in that party's folder", async () => {
  const before = process.cwd()
  process.chdir(at('shop'))
  onTestFinished(() => process.chdir(before))
  for (const where of [['--dir', '.'], []])
    expect(await errorOf('vendor', 'refund', 'a'.repeat(64), '--vendor', 'shop', ...where)).toMatchObject({
      code: 'not_found',
    })
})

it("the hint for a folder without a config names the party's own first", async () => {
  expect((await errorOf('bank', 'books', '--dir', scratch)).hint).toMatch(/^name the bank's own folder/)
})

it("the till's unit differs from a generated one only in what it starts", () => {
  const settingsIn = text => text.split('\n').filter(line => !/^(#|Description=|Environment=ARGUMENTS=)/.test(line))
  const till = fs.readFileSync('docs/operating/mupib-till@.service', 'utf8')
  const asBank = till.replaceAll('%i', 'bank').replace('vendor $ARGUMENTS --dir .', 'bank serve --dir . $ARGUMENTS')
  expect(settingsIn(asBank)).toEqual(settingsIn(fs.readFileSync(at('net/bank/mupib-bank.service'), 'utf8')))
})

it('the production page says of each act of the authority whether it needs the validators', async () => {
  const rows = fs.readFileSync('docs/operating/deploy.md', 'utf8').match(/^\| `authority .*/gm) ?? []
  const authority = (await createProgram('authority')).commands.find(command => command.name() === 'authority')
  // The hosts above have issued a certificate while no validator ran.
  for (const act of authority.commands.map(command => command.name()))
    expect(rows.find(row => row.includes(`authority ${act}`))).toMatch(
      ['issue', 'certify'].includes(act) ? 'no network' : 'a connection',
    )
})
