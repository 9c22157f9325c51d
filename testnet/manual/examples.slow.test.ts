// README's ways in, the tour's payments and cheats, and the programs in docs/examples/, run as they are printed.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { expect, test } from 'vitest'
import { root } from '../../cli/built.js'
import { processesUnder } from '../network/process-table.ts'
import { inScratch } from '../network/scratch.ts'
import { runToEnd } from '../shared/run-program.ts'

const timeout = 300_000
const read = file => fs.readFileSync(path.join(root, file), 'utf8')

/** Returns the code blocks of one section of README, by language. */
function wayIn(title) {
  const section = read('README.md')
    .split(/^##+ /m)
    .find(text => text.startsWith(title))
  return Object.fromEntries([...section.matchAll(/^```(\w+)\n(.*?)^```$/gms)].map(([, name, code]) => [name, code]))
}

/** Runs a script in an empty folder that has the package and the manual. Returns its stdout. */
const run = (script, inspect = _folder => {}) =>
  inScratch('examples', async cwd => {
    fs.mkdirSync(path.join(cwd, 'node_modules/.bin'), { recursive: true })
    fs.symlinkSync(path.join(root, 'cli/mupib.js'), path.join(cwd, 'node_modules/.bin/mupib'))
    fs.symlinkSync(path.join(root, 'docs'), path.join(cwd, 'docs'))
    // Without the link above, npx must fail rather than download a package of that name.
    const env = { ...process.env, TMPDIR: cwd, npm_config_yes: 'false' }
    const { exitCode, output, errors } = await runToEnd('sh', ['-ec', script], { cwd, env })
    const left = processesUnder(cwd)
    if (left.length > 0) await runToEnd('npx', ['mupib', 'testnet', 'down'], { cwd, env })
    expect({ exitCode, left }, output + errors).toEqual({ exitCode: 0, left: [] })
    inspect(cwd)
    return output
  })

/** An example states each line that it prints in a comment that begins with an arrow. */
const promisedBy = program => [...program.matchAll(/\/\/ → (.*\n)/g)].map(([, line]) => line).join('')

test("a local network delivers with a dead validator, and the auditor's books agree", { timeout }, async () => {
  const script = wayIn('A local network').sh + wayIn('The bank and the auditor').sh
  expect(await run(script)).toContain('"state":"delivered"')
})

test('the tour leads to all four verdicts, and trust falls as its table says', { timeout }, async () => {
  const [page] = read('docs/start/local-network.md').split('## Break it')
  const typed = [...page.matchAll(/^npx (mupib (?!testnet console).*?)(?: +#.*)?$/gm)].map(([, command]) =>
    command.includes('testnet cheat') ? `${command} --no-json > said; eval "$(grep '^  mupib' said)"` : command,
  )
  const afterwards = [
    'user pay --user alice --vendor vendor-2 --item tea --price 1',
    'auditor flush',
    'auditor books --reconcile',
    'testnet down',
  ]
  const script = ['PATH="$PWD/node_modules/.bin:$PATH"', ...typed, ...afterwards.map(command => `mupib ${command}`)]
  const results = (await run(script.join('\n')))
    .trim()
    .split('\n')
    .map(line => JSON.parse(line))
  const promised = [...page.matchAll(/^\| `[a-z-]+` +\| `(\d\d)` +\| +(\d+) \| +([\d.]+) \| +(\d+) \|$/gm)]
  const verdicts = results.filter(result => result.token?.verdict && result.statement).map(({ token }) => token.verdict)
  expect(verdicts).toEqual(['11', ...promised.map(([, verdict]) => verdict)])
  expect(new Set(verdicts).size).toBe(4)
  const trusts = results
    .filter(result => 'gamma' in result)
    .map(({ gamma, trust, blockSize }) => `${gamma} ${trust} ${blockSize}`)
  expect(trusts).toEqual(promised.map(row => row.slice(2).join(' ')))
  expect(
    results
      .findLast(result => result[0]?.guilty)
      .map(({ kind, guilty }) => `${kind} ${guilty}`)
      .sort(),
  ).toEqual(['double_selling vendor-1', 'double_spending alice'])
  expect(results.findLast(({ state }) => state).state).toBe('delivered')
})

test('the experiment passes and writes its report', { timeout }, async () => {
  const report = 'experiments-out/leader-crash-simulated-1/report.html'
  const output = await run(wayIn('An experiment').sh, cwd => expect(fs.existsSync(path.join(cwd, report))).toBe(true))
  expect(JSON.parse(output)).toMatchObject({ outcome: 'pass' })
})

test('the paid API is the program that README quotes', { timeout }, async () => {
  const { sh, js } = wayIn('A paid API')
  const program = read(sh.trim().split(' ').at(-1))
  expect(program.split('\n')).toEqual(expect.arrayContaining(js.trim().split('\n')))
  expect(await run(sh)).toBe(promisedBy(program))
})

const others = fs.readdirSync(path.join(root, 'docs/examples')).filter(name => !wayIn('A paid API').sh.includes(name))

test.for(others)('%s prints what it says', { timeout }, async name => {
  const promised = promisedBy(read(`docs/examples/${name}`))
  expect(promised).not.toBe('')
  expect(await run(`node docs/examples/${name}`)).toBe(promised)
})

test('no example serves for free what its prices leave out', () => {
  for (const name of fs.readdirSync(path.join(root, 'docs/examples')))
    expect(read(`docs/examples/${name}`), name).toMatch(/refuseUnpriced: true|request\.payment \?/)
})
