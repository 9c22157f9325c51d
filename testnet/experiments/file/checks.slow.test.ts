// A check that a user has written as a file, through every command that takes one.
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { afterAll, expect, it, onTestFinished, vi } from 'vitest'
import { run as runHere } from '../../../cli/testing/in-process.ts'
import { mupib } from '../../../cli/testing/programs.ts'
import { runExperiment } from '../api.ts'

const home = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-checks-'))
afterAll(() => fs.rmSync(home, { recursive: true }))
const at = (...names) => path.join(home, ...names)

function written(name, text) {
  fs.mkdirSync(path.dirname(at(name)), { recursive: true })
  fs.writeFileSync(at(name), text)
  return at(name)
}

async function experiment(...args) {
  const { exitCode, output } = await runHere('experiment', ...args, '--quiet')
  return { exitCode, ...JSON.parse(output) }
}
const refusalOf = async (...args) => JSON.stringify(await runHere('experiment', ...args).catch(error => error))

const file = written(
  'own/tiny.yaml',
  `name: tiny
title: Validators alone
network: { scope: consensus }
phases: { warmUp: 0s, faults: 500ms, settle: 200ms }
expect: { checks: [./few.ts] }
`,
)
const few = `import type { Check } from 'mupib/experiments'
const few: Check = ({ validators }) => validators.slice(4).map(name => name + ' is too many')
export default few`
written('own/few.ts', few)
// This one has the same name, and says all that it was given.
const telling = written(
  'few.js',
  `import { createHash } from 'node:crypto'
export default run => [createHash('sha256').update(JSON.stringify(run)).digest('hex'), run.history.reverse()[0].type]`,
)

it('judges a run, its stored history and its replay alike, also once the files are gone', async () => {
  const run = await experiment('run', file, '--check', telling, '--out', at('once'))
  expect(run).toMatchObject({ exitCode: 1, expectations: [{ text: 'few', holds: true }, { holds: false }] })
  expect(run.command).toContain(`--check ${telling}`)
  const { expectations } = run
  expect(await experiment('check', at('once'), at('own/few.ts'), telling)).toEqual({
    exitCode: 1,
    outcome: 'fail',
    expectations,
  })
  expect(await experiment('check', at('once'), at('own/few.ts'))).toMatchObject({ exitCode: 0, outcome: 'pass' })
  fs.rmSync(telling)
  expect(await experiment('replay', at('once'))).toMatchObject({ same: true, report: { expectations } })
})

it('names the version of a report that does not replay', async () => {
  const report = JSON.parse(fs.readFileSync(at('once/report.json'), 'utf8'))
  const old = written('once/old.json', JSON.stringify({ ...report, traceHash: '0', environment: { mupib: '0.0.1' } }))
  const { output } = await runHere('experiment', 'replay', old, '--no-json', '--quiet')
  expect(output).toMatch(/NOT THE SAME\nthe report is of mupib 0\.0\.1, and this is /)
})

it('refuses a history that has lost its end', async () => {
  const history = fs.readFileSync(at('once/history.jsonl'), 'utf8')
  written('once/history.jsonl', `${history.split('\n')[0]}\n`)
  expect(await refusalOf('check', at('once'), at('own/few.ts'))).toContain('ends before its run does')
  written('once/history.jsonl', history.slice(0, 20))
  expect(await refusalOf('check', at('once'), at('own/few.ts'))).toContain('history.jsonl:1: this line is no event')
})

it('judges each run of a sweep, which keeps the reports of those that fail', { timeout: 120_000 }, async () => {
  const sweep = await experiment('run', file, '--sweep', 'validators=4,5', '--seeds', '2', '--out', at('sweep'))
  const failed = ['expected: few: v5 is too many']
  expect(sweep.runs.map(({ reasons }) => reasons)).toEqual([[], [], failed, failed])
  expect(fs.readdirSync(at('sweep/runs'))).toEqual(['5'])
  const links = [...fs.readFileSync(at('sweep/sweep.html'), 'utf8').matchAll(/<a href="(.*?)"/g)]
  expect(links.map(([, link]) => fs.existsSync(at('sweep', link)))).toEqual([true, true])
})

it('runs a check as an ES module, which may read the files beside it before it exports', async () => {
  written('beside/data.txt', 'read')
  const check = written(
    'beside/reads.ts',
    `import { readFile } from 'node:fs/promises'
    const data = await readFile(new URL('data.txt', import.meta.url), 'utf8')
    export default () => [data]`,
  )
  const { expectations } = await experiment('check', at('sweep/runs/5/1'), check)
  expect(expectations).toEqual([{ text: 'reads: read', holds: false }])
})

it('runs a check that 0.6.0 has stored, which is a script', async () => {
  const stored = written(
    'stored.js',
    `// A check, built by mupib experiment
var adversary = (() => {
  return { default: () => [typeof require("node:fs"), typeof mupibUrl] };
})();
`,
  )
  const { expectations } = await experiment('check', at('sweep/runs/5/1'), stored)
  expect(expectations).toEqual([{ text: expect.stringMatching(/object.*string/), holds: false }])
})

it.for([
  ['await new Promise(() => {})', 'cannot be loaded: the check never answered'],
  ['export default (', 'cannot be built'],
  ['export const few = () => true', 'its default export is no function'],
  ['throw new Error("not today")', 'cannot be loaded: not today'],
  ['process.exit(0)', 'cannot be loaded: the check called process.exit(0)'],
])('refuses the file "%s" before it runs anything', async ([text, said]) => {
  expect(await refusalOf('run', file, '--check', written('bad.ts', text), '--out', at('bad'))).toContain(said)
  expect(fs.existsSync(at('bad'))).toBe(false)
})

it('fails each check that gives no proper answer by its name, and keeps the report and its JSON whole', async () => {
  const checks = Object.entries({
    never: '() => new Promise(() => {})',
    exits: '() => process.exit(0)',
    late: '() => new Promise(() => setTimeout(() => { throw new Error("too late") }))',
    booleans: '() => [false]',
    chatty: '() => { console.log("one"); console.log("two"); setInterval(() => {}, 1000); return true }',
  }).map(([name, code]) => written(`${name}.js`, `export default ${code}`))
  const expectations = [
    { text: 'never: the check never answered', holds: false },
    { text: 'exits: the check called process.exit(0) before it answered', holds: false },
    { text: 'late: too late', holds: false },
    { text: 'booleans: the check returned neither a boolean nor a list of violations in words', holds: false },
    { text: 'chatty', holds: true },
  ]
  const run = await mupib('experiment', 'run', file, ...checks.flatMap(one => ['--check', one]), '--out', at('odd'))
  expect(run).toMatchObject({ exitCode: 1, errors: expect.stringContaining('one\ntwo\n') })
  expect(run.errors).toMatch(/^simulated: /m)
  expect(JSON.parse(run.output).expectations.slice(1)).toEqual(expectations)
  expect(await experiment('check', at('odd'), ...checks)).toEqual({ exitCode: 1, outcome: 'fail', expectations })
})

it('obeys SIGTERM while a check is in an endless loop', async () => {
  const printed = vi.spyOn(process.stderr, 'write').mockImplementation(text => {
    if (String(text) === 'looping\n') process.listeners('SIGTERM').at(-1)('SIGTERM')
    return true
  })
  onTestFinished(() => printed.mockRestore())
  const loop = written('loop.js', 'export default () => { console.log("looping"); for (;;); }')
  expect(await refusalOf('run', file, '--check', loop, '--out', at('loop'))).toContain('interrupted by SIGTERM')
})

it("obeys a program's signal while a check of that program waits", async () => {
  const stop = new AbortController()
  const waits = () => new Promise<boolean>(() => stop.abort(new Error('enough')))
  await expect(runExperiment(file, { signal: stop.signal, checks: { waits } })).rejects.toThrow('enough')
})
