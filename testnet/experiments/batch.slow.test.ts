// Many runs through the commands: they go on after a crash, spread over shards, and merge into one report.
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { parse } from 'yaml'
import { bundle } from '../../cli/own-code/bundle.ts'
import { run } from '../../cli/testing/in-process.ts'
import { codeDigest } from './batch.ts'

const [home, before] = [fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-batch-')), process.cwd()]
const check = 'export default ({ validators }) => validators.slice(4).map(name => "<" + name + `> & "more"\\0`)'
const tiny = (name: string, more = 'expect: { checks: [./few.js] }') =>
  `name: ${name}\ntitle: Validators alone\nnetwork: { scope: consensus }\nphases: { warmUp: 0s, faults: 500ms, settle: 200ms }\n${more}\n`

beforeAll(() => {
  process.chdir(home)
  fs.writeFileSync('few.js', check)
  fs.writeFileSync('tiny.yaml', tiny('tiny'))
})

afterAll(() => {
  process.chdir(before)
  fs.rmSync(home, { recursive: true })
})

const mupib = (line: string) => run(...line.split(' '), '--jobs', '1', '--quiet')
const read = (file: string): string => fs.readFileSync(file, 'utf8')
const journalsIn = (folder: string): string[] => fs.globSync(`${folder}/finished-runs/*`)
const refusalOf = async (line: string) => JSON.parse((await mupib(line)).errors).error

/** Returns a folder's files, without its journals and the load of the machine. */
const filesIn = (folder: string) =>
  Object.fromEntries(
    fs
      .globSync('**/*.*', { cwd: folder, exclude: ['finished-runs'] })
      .map(file => [file, read(path.join(folder, file)).replace(/(load |"load": )[\d.]+/g, '')]),
  )

describe('a sweep', { timeout: 120_000 }, () => {
  const sweep = 'experiment run tiny.yaml --sweep validators=4,5 --seeds 1-2'

  it('is merged from its shards into the files of one run, but not while a shard is missing', async () => {
    expect((await mupib(`${sweep} --out whole --junit whole.xml`)).exitCode).toBe(1)
    for (const index of [0, 1])
      await mupib(`${sweep} --shard ${index}/2 --out shard${index} --junit shard${index}/junit.xml`)
    expect(read('shard0/junit.xml')).toContain('tests="2"')
    fs.copyFileSync('whole.xml', 'merged.xml')
    expect(await refusalOf(`${sweep} --merge shard1 --out merged --junit merged.xml`)).toMatchObject({
      code: 'bad_input',
      message: 'runs are missing: tiny, network.validators=4, seed 2; tiny, network.validators=5, seed 2',
    })
    expect(fs.existsSync('merged.xml')).toBe(false)
    expect((await mupib(`${sweep} --merge shard0 shard1 --out merged --junit merged.xml`)).exitCode).toBe(1)
    expect(Object.keys(filesIn('merged'))).toEqual(expect.arrayContaining(['sweep.html', 'runs/5/2/report.json']))
    expect(filesIn('merged')).toEqual(filesIn('whole'))
    expect(read('merged.xml')).toBe(read('whole.xml'))
  })

  it("has a test case for each run, in which a check's words stay text", () => {
    const xml = read('whole.xml').replaceAll(/time="(?!0\.000)\d+\.\d{3}"/g, 'TIME')
    expect(xml).toContain('<testsuites tests="4" failures="2" errors="0" TIME>')
    expect(xml).toContain('<testsuite name="tiny" tests="4" failures="2" errors="0" TIME skipped="0">')
    expect(xml).toContain(
      'name="network.validators=5, seed 2" TIME><failure message="expected: few: &lt;v5&gt; &amp; &quot;more&quot;\\u{0}">',
    )
  })

  it('goes on without --out, and makes only the run whose line is torn', async () => {
    const folder = 'experiments-out/tiny-simulated-network.validators-2'
    fs.cpSync('whole', folder, { recursive: true, filter: file => !/\.csv$/.test(file) })
    const [journal] = journalsIn(folder)
    fs.truncateSync(journal!, fs.statSync(journal!).size - 9)
    fs.rmSync(`${folder}/runs`, { recursive: true })
    await mupib(sweep)
    expect(fs.readdirSync(`${folder}/runs/5`)).toEqual(['2'])
    expect(read(`${folder}/runs.csv`)).toBe(read('whole/runs.csv'))
    expect(journalsIn(folder)).toEqual([])
  })

  it('refuses the runs of other settings, files or builds', async () => {
    const merging = `${sweep} --merge shard0 shard1`
    expect((await refusalOf(`${merging} --set rate=3`)).message).toMatch(/^shard0 holds runs of .* other .*settings/)
    for (const [file, text] of [
      ['few.js', 'export default () => true'],
      ['tiny.yaml', tiny('tiny').replace('500ms', '600ms')],
    ]) {
      const old = read(file)
      fs.writeFileSync(file, text)
      expect((await refusalOf(`${sweep} --out whole`)).message).toMatch(/^whole holds runs of another experiment file/)
      fs.writeFileSync(file, old)
    }
    const [journal] = journalsIn('shard1')
    fs.renameSync(journal!, journal!.replace(/\w+(\.[\w-]+\.jsonl)$/, 'older$1'))
    expect((await refusalOf(merging)).message).toBe('shard1 holds runs of another build of mupib')
  })
})

it('takes copies of a file in two folders for the same code, although each knows its place', async () => {
  const digestIn = async (folder: string) => {
    fs.mkdirSync(folder)
    fs.writeFileSync(`${folder}/own.js`, 'export default () => [import.meta.url, import.meta.dirname]')
    return codeDigest([await bundle('check', 'own.js', folder), await bundle('cheat', 'own.js', folder)])
  }
  expect(await digestIn('here')).toBe(await digestIn('there'))
})

it('keeps what is finished when a simulation spins, and begins anew once its file is edited', async () => {
  const printed = vi.spyOn(process.stderr, 'write').mockImplementation(text => {
    if (String(text) === 'spinning\n') process.listeners('SIGTERM').at(-1)('SIGTERM')
    return true
  })
  onTestFinished(() => printed.mockRestore())
  fs.writeFileSync('spins.js', `export default () => { console.error('spinning'); for (;;); }`)
  fs.writeFileSync('calm.yaml', tiny('calm', ''))
  fs.writeFileSync(
    'spins.yaml',
    tiny('spins', '').replace('consensus', 'consensus, byzantine: { v4: { file: ./spins.js } }'),
  )
  const both = 'experiment run calm.yaml spins.yaml'
  const { exitCode, errors } = await mupib(both)
  expect(JSON.parse(errors).error).toMatchObject({
    code: 'stopped',
    hint: expect.stringContaining('all-simulated keeps the finished runs (1)'),
  })
  const job = parse(read(path.join(import.meta.dirname, '../../docs/research/kubernetes-job.yml')))
  const final = job.spec.podFailurePolicy.rules.find(({ action }) => action === 'FailIndex').onExitCodes.values
  expect(final, 'the shipped Job repeats a shard that was interrupted').not.toContain(exitCode)
  fs.writeFileSync('spins.js', 'export default () => honest => honest')
  expect(JSON.parse((await mupib(both)).output).experiments).toMatchObject([
    { experiment: 'calm' },
    { outcome: 'pass' },
  ])
  expect(fs.globSync('experiments-out/*/all.json')).toEqual(['experiments-out/all-simulated-2/all.json'])
}, 120_000)

it('merges the shards of a search into the result of one', { timeout: 120_000 }, async () => {
  const search = 'search consensus --seeds 1-21'
  const resultOf = async (line: string) => ({ ...JSON.parse((await mupib(line)).output), seconds: 0 })
  expect(await resultOf(`${search} --shard 2/2 --out second`)).toMatchObject({ ran: 1 })
  expect((await refusalOf(`${search} --merge second`)).message).toBe('runs are missing: seeds 1-20')
  // The merge has stored the second shard's run, which the next command must not find.
  fs.rmSync('experiments-out/search-consensus', { recursive: true })
  const whole = await resultOf(search)
  expect(fs.globSync('experiments-out/search-*')).toEqual([])
  await mupib(`${search} --shard 1/2 --out first`)
  expect(await resultOf(`${search} --merge first second`)).toEqual({ ...whole, ran: 21 })
})

it("takes up no folder that the user has named, and removes no file of the user's", { timeout: 120_000 }, async () => {
  const search = 'search consensus --seeds 1-2'
  for (const name of ['search-consensus-paper', 'search-consensus-7']) {
    await mupib(`${search} --out experiments-out/${name}`)
    fs.writeFileSync(`experiments-out/${name}/notes.txt`, 'mine')
    await mupib(search)
    expect(read(`experiments-out/${name}/notes.txt`)).toBe('mine')
  }
  expect(journalsIn('experiments-out/search-consensus-paper')).toHaveLength(1)
})
