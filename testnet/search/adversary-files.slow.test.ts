// Searches with adversaries that a user has written.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { run } from '../../cli/testing/in-process.ts'
import { openScratch } from '../network/scratch.ts'
import { prepare, runSeed } from './seeds.ts'

let scratch

beforeAll(async () => {
  scratch = await openScratch('adversaries')
})

afterAll(() => scratch.remove())

function searchWith(name, source) {
  const adversary = path.join(scratch.folder, name)
  fs.writeFileSync(adversary, source)
  return { of: 'consensus', validators: [4], adversary }
}

test('a file acts as the adversary that it exports, under both kinds of import', async () => {
  const hashOf = async search => (await runSeed(search, 1)).traceHash
  const shipped = await hashOf({ of: 'consensus', validators: [4], adversary: 'silent' })
  const now = "import { adversaries } from 'mupib/experiments'\nexport default () => adversaries.silent"
  const former = "import { silent } from 'mupib/consensus/adversaries/silent.ts'\nexport default () => silent"
  expect([await hashOf(searchWith('now.ts', now)), await hashOf(searchWith('former.ts', former))]).toEqual([
    shipped,
    shipped,
  ])
  expect(await hashOf(searchWith('honest.ts', 'export default () => machine => machine'))).not.toBe(shipped)
})

test('a variant runs on all validators, which are judged as honest', async () => {
  const variant = path.join(import.meta.dirname, '../experiments/library/finalize-anyway.ts')
  const found = await run('search', 'consensus', '--quiet', '--variant', variant, '--seeds', '8')
  expect(JSON.parse(found.output)).toMatchObject({
    violations: [{ invariant: 'I7' }],
    leftProof: expect.stringContaining('against rule 4b'),
    repeat: expect.stringContaining(variant),
  })
})

test('a variant that leaves the proof and breaks no rule gets a note, and passes', async () => {
  const variant = path.join(import.meta.dirname, '../simulated/consensus/hasty.fixture.ts')
  const found = await run('search', 'consensus', '--quiet', '--variant', variant, '--seeds', '3-4')
  expect([found.exitCode, JSON.parse(found.output)]).toMatchObject([
    0,
    { failures: [], leftProof: expect.stringMatching(/^in seed 3, v\d signs nullify in view \d+ against rule 6a/) },
  ])
})

test('the variables of a file begin anew with each schedule', async () => {
  const source = `import { withDelays } from 'mupib/experiments'
    let sent = 0
    export default () => machine => withDelays(machine, () => sent++)`
  const search = searchWith('counting.ts', source)
  expect((await runSeed(search, 1)).traceHash).toBe((await runSeed(search, 1)).traceHash)
})

test('an adversary that throws fails the search, and its schedule shrinks and repeats', async () => {
  const { adversary } = searchWith(
    'typo.ts',
    'export default () => machine => ({ ...machine, step: () => machine.stpe() })',
  )
  const out = path.join(scratch.folder, 'failure.json')
  const search = ['search', 'consensus', '--quiet']
  const found = await run(...search, '--adversary', adversary, '--seeds', '1', '--jobs', '1', '--shrink', '--out', out)
  const violation = { invariant: 'adversary', text: expect.stringContaining('stpe is not a function') }
  expect([found.exitCode, JSON.parse(found.output).failures[0].violations[0]]).toMatchObject([1, violation])
  expect(JSON.parse((await run(...search, '--scenario', out)).output).violations[0]).toMatchObject(violation)
})

test.for([
  ['syntax.ts', 'export default (', 'cannot be built'],
  ['bare.ts', 'export const other = 1', 'no function as its default export'],
  ['wrap.ts', 'export default machine => machine', 'returns no function'],
])('%s is refused before any schedule', ([name, source, message]) =>
  expect(prepare(searchWith(name, source))).rejects.toMatchObject({
    code: 'bad_input',
    message: expect.stringContaining(message),
  }),
)
