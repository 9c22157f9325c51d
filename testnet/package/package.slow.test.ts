// The package as its users get it: installed by npm in an empty project.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { root } from '../../cli/built.js'
import { Browser, chromium, chromiumNote } from '../../cli/testing/browser.ts'
import { isThorough } from '../../node/testing/thorough.ts'
import { processesUnder } from '../network/process-table.ts'
import { openScratch } from '../network/scratch.ts'
import consensusSeeds from '../search/consensus/seeds.json' with { type: 'json' }
import { spentBudgetsFrom } from '../search/spent-budgets.ts'
import { tightLimitsFrom } from '../search/tight-limits.ts'
import { runToEnd } from '../shared/run-program.ts'
import { Reader } from '../shop/testing/reader.ts'

const timeout = 900_000
const bugSeed = consensusSeeds['quorum-one-short'].seed
let scratch
/** A repository with the working tree's files as its only commit. */
let repository

/** Runs a command as a user would: without what `npm test` has put into the environment. */
async function run(cwd, file, ...args) {
  const own = Object.entries(process.env).filter(
    ([name]) => !/^(npm_(package|lifecycle|config_local)|INIT_CWD)/.test(name),
  )
  const PATH = process.env.PATH.split(':')
    .filter(folder => !folder.includes('node_modules'))
    .join(':')
  const { exitCode, output, errors } = await runToEnd(file, args, { cwd, env: { ...Object.fromEntries(own), PATH } })
  expect(exitCode, `${file} ${args.join(' ')}\n${output}\n${errors}`).toBe(0)
  return output
}

beforeAll(async () => {
  scratch = await openScratch('package')
  repository = path.join(scratch.folder, 'repository')
  const files = await run(root, 'git', 'ls-files', '--cached', '--others', '--exclude-standard')
  for (const file of files.split('\n').filter(name => name && fs.existsSync(path.join(root, name))))
    fs.cpSync(path.join(root, file), path.join(repository, file))
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.invalid', '-c', 'commit.gpgsign=false']
  for (const args of [['init'], ['add', '.'], [...author, 'commit', '-m', 'Test']])
    await run(repository, 'git', ...args)
})

afterAll(async () => {
  expect(processesUnder(scratch.folder)).toEqual([])
  await scratch.remove()
})

/** Node 26 brings npm 11. npm 12 refuses git dependencies and install scripts unless they are allowed. */
const npm12 = ['npx', '--yes', '--prefer-offline', 'npm@12.2.3']

const npmInstall = (project, args, npm = ['npm']) =>
  run(project, ...npm, 'install', '--prefer-offline', '--no-audit', '--no-fund', ...args)

/** Installs mupib alone, checks what came with it, and returns the project's folder. */
async function install(name, args, npm) {
  const project = path.join(scratch.folder, name)
  fs.mkdirSync(project)
  fs.writeFileSync(path.join(project, 'package.json'), '{"type": "module", "private": true}')
  await npmInstall(project, args, npm)
  const query = async selector => JSON.parse(await run(project, 'npm', 'query', selector)).map(({ pkgid }) => pkgid)
  const installed = await query(':root *')
  expect(installed).toContainEqual(expect.stringMatching(/^level@/))
  expect(installed.length).toBeLessThanOrEqual(60)
  // npm warns of each package that asks for a later Node than the user has.
  const oldestNode = ':semver(26.14.0, :attr(engines, [node]), satisfies)'
  expect(await query(`:root :attr(engines, [node]):not(${oldestNode})`)).toEqual([])
  return project
}

const programIn = folder => path.join(folder, 'cli/mupib.js')

/** Runs the mupib of a folder in `cwd`, and returns its result. */
const mupibOf = (folder, cwd) => async line =>
  JSON.parse(await run(cwd, process.execPath, programIn(folder), ...line.split(' ')))

const application = `import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { openTill, openWallet, paywall, startTestnet, verify } from 'mupib'
import { clientScheme, facilitator, serverScheme } from 'mupib/x402'

const network = await startTestnet({ validators: 1, users: ['alice'], vendors: ['shop'] })
const [till, wallet] = [await openTill(network.vendorDir('shop')), await openWallet(network.userDir('alice'))]
const wall = paywall(till, { 'GET /': 2 })
const server = createServer((request, response) => wall(request, response, () => response.end('paid for')))
await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
const response = await wallet.fetch({ maxPrice: 2, topUp: 10 })(\`http://127.0.0.1:\${(server.address() as AddressInfo).port}/\`)
const schemes = [clientScheme(wallet, { maxPrice: 1 }).scheme, serverScheme(till).scheme, typeof facilitator(till).settle]
const refusal = await verify('{}', readFileSync(network.genesisFile, 'utf8')).catch(error => error.code)
console.log(JSON.stringify({ body: await response.text(), schemes, refusal }))
server.close()
await Promise.all([wallet.close(), till.close()])
await network.stop()
`

async function expectToWork(project) {
  fs.writeFileSync(path.join(project, 'app.ts'), application)
  const types = ['--types', 'node', '--typeRoots', path.join(root, 'node_modules/@types')]
  const tsc = path.join(root, 'node_modules/.bin/tsc')
  await run(project, tsc, 'app.ts', '--strict', '--module', 'nodenext', '--target', 'es2023', ...types)
  const printed = JSON.parse(await run(project, process.execPath, 'app.js'))
  expect(printed).toEqual({ body: 'paid for', schemes: ['exact', 'exact', 'function'], refusal: 'bad_input' })
  await expectToReplay(project, 'node_modules/mupib', 'npx', '--no', 'mupib')
}

/**
 * Replays the first two purchases of the demo, which `.ci/run` runs whole. `folder` is mupib's, and `command` starts it.
 * The replay fails unless the books hold.
 */
async function expectToReplay(cwd, folder, ...command) {
  const day = fs.readFileSync(path.join(cwd, folder, 'testnet/load/traces/day.csv'), 'utf8')
  fs.writeFileSync(path.join(cwd, 'short.csv'), day.split('\n', 3).join('\n'))
  const replay = isThorough ? ['demo'] : ['run', 'short.csv']
  expect(JSON.parse(await run(cwd, ...command, 'testnet', ...replay))).toMatchObject({ books: { holds: true } })
}

const commonJsApplication = `import express from 'express'
import { type ErrorCode, MupibError, openTill, paywall } from 'mupib'
import { serverScheme } from 'mupib/x402'

const app = express()
app.get('/', (request, response) => {
  const price: number | undefined = request.payment?.price
  // @ts-expect-error: the payment has a type, which lacks this field
  response.send([price, request.payment?.buyer])
})
// @ts-expect-error: there is no such code
const unknown: ErrorCode = 'no_such_code'
openTill('no-such-folder').then(
  till => app.use(paywall(till, { 'GET /': 2 })),
  (error: unknown) => console.log(JSON.stringify([error instanceof MupibError && error.code, typeof serverScheme])),
)
`

/** TypeScript 5 resolves packages in the old way under `commonjs`, and imports no ES module under `node16`. */
const commonJsTools = ['typescript@5.9.3', '@types/node@26.6.13', 'express@5.3.0', '@types/express@5.0.6']

async function expectToWorkFromCommonJs(project) {
  fs.writeFileSync(path.join(project, 'server.cts'), commonJsApplication)
  const tsc = [process.execPath, 'node_modules/typescript/bin/tsc', 'server.cts', '--strict', '--esModuleInterop']
  for (const module of ['commonjs', 'node16']) await run(project, ...tsc, '--target', 'es2022', '--module', module)
  expect(JSON.parse(await run(project, process.execPath, 'server.cjs'))).toEqual(['bad_config', 'function'])
}

const adversary = `import { type Adversary, type Effect, withEffects } from 'mupib/experiments'

const isProposal = (effect: Effect) => 'message' in effect && effect.message.type === 'proposal'
const lazyLeader: Adversary = () => machine => withEffects(machine, effects => effects.filter(one => !isProposal(one)))
export default lazyLeader
`

const study = `import { type Check, type ExperimentFile, runExperiment } from 'mupib/experiments'

const file: ExperimentFile = {
  name: 'lazy',
  title: 'A leader proposes nothing',
  network: { timeout: '200ms', byzantine: { v4: { file: './lazy-leader.ts' } } },
  load: { users: 1 },
  phases: { warmUp: '0s', faults: '2s', settle: '0s' },
}
// @ts-expect-error: a time has a unit
const wrong: ExperimentFile = { ...file, phases: { faults: 2 } }
const noViewIsLost: Check = ({ history }) => history.every(event => event.type !== 'final' || event.view === event.height)
const { report } = await runExperiment(file, { checks: { 'no view is lost': noViewIsLost } })
console.log(JSON.stringify(report.reasons))
`

async function expectOwnExperiment(project) {
  fs.writeFileSync(path.join(project, 'lazy-leader.ts'), adversary)
  fs.writeFileSync(path.join(project, 'study.ts'), study)
  const tsc = [process.execPath, 'node_modules/typescript/bin/tsc', 'study.ts', 'lazy-leader.ts', '--strict']
  await run(project, ...tsc, '--module', 'nodenext', '--target', 'es2023')
  const reasons = JSON.parse(await run(project, process.execPath, 'study.js'))
  expect(reasons).toEqual(['expected: no view is lost: the check returned false'])
  const search = ['search', 'consensus', '--adversary', './lazy-leader.ts', '--seeds', '1-2', '--jobs', '1']
  expect(JSON.parse(await run(project, 'npx', '--no', 'mupib', ...search))).toMatchObject({
    ran: 2,
    failures: [],
  })
  expect(fs.existsSync(path.join(project, 'node_modules/mupib/docs/reference/experiment.schema.json'))).toBe(true)
}

function expectNotices(licenses) {
  const [, ...entries] = licenses.split(/^(?=## \S+@\d\S+ \(|# The terms of )/m)
  expect(entries.filter(entry => !entry.trim().includes('\n'))).toEqual([])
  const entryOf = heading => entries.find(entry => entry.startsWith(heading))
  // This library has its notice only in its README.
  expect(entryOf('## pg-types@')).toMatch(/Copyright .* Brian M. Carlson/)
  expect(entryOf('# The terms of MIT')).toMatch(/Permission is hereby granted.*DEALINGS IN THE\sSOFTWARE/s)
  expect(entryOf('# The terms of Apache-2.0')).toMatch(/Version 2.0.*END OF TERMS AND CONDITIONS/s)
}

/** Imports a source for each way in which libraries export: by name or by default, from ES modules or from CommonJS. */
const farReachingAdversary = `import { withDelays } from 'mupib/experiments'
import * as wire from 'mupib/proto/wire/generated/mupib.js'
import * as issuing from 'mupib/proto/issuing.ts'
import * as server from 'mupib/node/platform/http/server.ts'
import * as identity from 'mupib/node/platform/http/identity.ts'
import * as connection from 'mupib/node/extensions/postgres/connection.ts'

const delay = [wire, issuing, server, identity, connection].flatMap(Object.keys).length
export default () => machine => withDelays(machine, () => delay)
`

describe('from npm pack', { timeout }, () => {
  let project, installed, packed, inPackage, inCheckout

  beforeAll(async () => {
    // This packs the dist/ that the other tests use. The install from a git URL shows that npm's scripts build it.
    const flags = ['--json', '--ignore-scripts', '--pack-destination', scratch.folder]
    ;[packed] = JSON.parse(await run(root, 'npm', 'pack', ...flags))
    project = await install('from-tarball', [path.join(scratch.folder, packed.filename)])
    installed = path.join(project, 'node_modules/mupib')
    inPackage = mupibOf(installed, project)
    inCheckout = mupibOf(root, project)
  }, timeout)

  test('it has no tests', () => {
    expect(
      packed.files.map(file => file.path).filter(file => /\.(test|fixture|bench)\.|\/testing\//.test(file)),
    ).toEqual([
      // the manual has operators run it
      'docs/operating/monitoring/alerts.test.yml',
    ])
  })

  test('it lists the libraries of all its bundles, which are those that we test', () => {
    const locked = Object.entries(JSON.parse(fs.readFileSync(path.join(root, 'package-lock.json'), 'utf8')).packages)
    const tested = new Map(
      locked.map(([place, { name = place.split('node_modules/').at(-1), version }]) => [place, `${name}@${version}`]),
    )
    const dist = path.join(installed, 'dist')
    const licenses = fs.readFileSync(path.join(dist, 'LICENSES.md'), 'utf8')
    const listed = [...licenses.split('\n## ')[0].matchAll(/^- (\S+@\d\S+) \((?!undefined)/gm)].map(
      ([, library]) => library,
    )
    expect(listed.filter(library => ![...tested.values()].includes(library))).toEqual([])
    // Unless a bundle is minified, esbuild names each of its files in a comment. Only the minified pages have the last two.
    const named = fs
      .readdirSync(dist, { recursive: true })
      .filter(file => /\.m?js$/.test(file))
      .flatMap(
        file =>
          fs.readFileSync(path.join(dist, file), 'utf8').match(/(?<=^\/\/ )(\S+\/)?node_modules\/(@[^/]+\/)?[^/]+/gm) ??
          [],
      )
    const bundled = new Set([...named, 'node_modules/preact', 'node_modules/buffer'])
    expect([...bundled].filter(place => !listed.includes(tested.get(place)))).toEqual([])
    for (const library of ['libp2p', '@chainsafe/libp2p-gossipsub', '@noble/curves', '@noble/hashes', 'protobufjs'])
      expect(bundled).toContain(`node_modules/${library}`)
    expectNotices(licenses)
    const { components } = JSON.parse(fs.readFileSync(path.join(dist, 'sbom.cdx.json'), 'utf8'))
    expect(components.map(({ purl }) => decodeURIComponent(purl)).sort()).toEqual(
      listed.map(library => `pkg:npm/${library}`).sort(),
    )
  })

  test.for(['mupib', 'mupib/x402', 'mupib/experiments'])('%s refuses an old Node', async entry => {
    const program = `Object.defineProperty(process.versions, 'node', { value: '26.13.0' })
      import('${entry}').catch(error => console.log(error.code, error.message))`
    expect(await run(project, process.execPath, '--eval', program)).toContain('usage mupib needs Node 26.14.0')
  })

  test('npm 12 installs it too', async () => {
    const other = await install('from-tarball-12', [path.join(scratch.folder, packed.filename)], npm12)
    fs.writeFileSync(path.join(other, 'app.ts'), application)
    expect(JSON.parse(await run(other, process.execPath, 'app.ts'))).toMatchObject({ body: 'paid for' })
  })

  test('a seed has the same trace as in a checkout, and each replays the run of the other', async () => {
    await run(project, 'sh', '-c', 'cp node_modules/mupib/testnet/experiments/library/late-voter.* .')
    const experiment = 'experiment run ./late-voter.yaml --out'
    const { traceHash } = await inCheckout(`${experiment} of-checkout`)
    expect(traceHash).toMatch(/^[0-9a-f]{8}/)
    expect(await inPackage(`${experiment} of-package`)).toMatchObject({ traceHash })
    const same = { same: true, traceHash: { before: traceHash, now: traceHash } }
    expect(await inPackage('experiment replay of-checkout')).toMatchObject(same)
    expect(await inCheckout('experiment replay of-package')).toMatchObject(same)
  })

  test.for([
    ['of consensus', 'consensus --seeds 1-3'],
    ['with a planted bug', `consensus --bug quorum-one-short --seeds ${bugSeed}-${bugSeed + 1}`],
    ['with short days', `system --seeds ${spentBudgetsFrom + 1}`],
    ['with tight limits', `system --seeds ${tightLimitsFrom}`],
    ['with an adversary whose imports reach libraries', 'consensus --seeds 1-2 --adversary ./far-reaching.ts'],
  ])('a search %s has the same traces as in a checkout', async ([, search]) => {
    fs.writeFileSync(path.join(project, 'far-reaching.ts'), farReachingAdversary)
    const { ran, traces, traceHash, failures, violations } = await inCheckout(`search ${search} --jobs 1`)
    // A search of one seed reports that schedule alone.
    expect(traces ?? traceHash).toMatch(/^(?!0{8})[0-9a-f]{8}$/)
    const same = traces ? { ran, traces, failures } : { traceHash, violations }
    expect(await inPackage(`search ${search} --jobs 1`)).toMatchObject(same)
  })

  describe.skipIf(!chromium)(`in a browser${chromiumNote}`, () => {
    /** Starts a command that serves until Ctrl-C, and returns the address that it prints. */
    async function serve(line) {
      const options = { cwd: project, stdio: ['ignore', 'pipe', 'inherit'] }
      const child = spawn(process.execPath, [programIn(installed), ...line.split(' '), '--quiet', '--no-json'], options)
      const ended = once(child, 'close')
      onTestFinished(() => child.kill('SIGINT') && ended)
      const [printed] = await Promise.race([once(child.stdout, 'data'), ended])
      return /http\S+/.exec(printed)[0]
    }

    async function open(url) {
      const browser = await Browser.open()
      onTestFinished(() => browser.close())
      await browser.goto(url)
      return new Reader(browser)
    }

    test("both consoles show a network, and so does the network's report", async () => {
      onTestFinished(() => inPackage('testnet down'))
      await inPackage('testnet up --detach --validators 1')
      for (const command of ['console', 'testnet console']) {
        const reader = await open(await serve(command))
        await reader.sees('1 of 1 validator')
        expect(reader.tab.complaints).toEqual([])
      }
      await inPackage('testnet report --out report.html')
      const { tab } = await open(pathToFileURL(path.join(project, 'report.html')).href)
      await tab.until("document.querySelector('svg')?.getBoundingClientRect().height > 0")
      expect(tab.complaints).toEqual([])
    })

    test('a person gets a wallet, and buys an article in the shop', async () => {
      const url = `${await serve('testnet shop')}articles/two-cents`
      const reader = await open(url)
      await reader.clicks('Pay ')
      await reader.clicks('Get a wallet with play money')
      await reader.confirms()
      await reader.reads(url)
    })
  })

  test('it works, also from CommonJS and with experiments of your own', async () => {
    await expectToWork(project)
    await npmInstall(project, commonJsTools)
    await expectToWorkFromCommonJs(project)
    await expectOwnExperiment(project)
  })
})

test("from a git URL, with the manual's command and npm 12, it builds itself and works", { timeout }, async () => {
  const page = fs.readFileSync(path.join(root, 'docs/start/paid-api.md'), 'utf8')
  const words = /`npm install ([^`]*git\+file:[^`]*)`/.exec(page)[1].replace('/PATH/TO/mupib', repository)
  await expectToWork(await install('from-git', words.split(' '), npm12))
})

test('a checkout without development dependencies has all that the build needs, and works', { timeout }, async () => {
  const checkout = path.join(scratch.folder, 'checkout')
  await run(scratch.folder, 'git', 'clone', repository, checkout)
  // npm's scripts build the whole package. Without them, we load the builder and look for each library that it bundles.
  await run(checkout, 'npm', 'ci', '--omit=dev', '--prefer-offline', `--ignore-scripts=${!isThorough}`)
  expect(fs.existsSync(path.join(checkout, 'node_modules/vitest'))).toBe(false)
  await run(checkout, process.execPath, '--eval', "import('./testnet/package/pack.js')")
  const present = JSON.parse(await run(checkout, 'npm', 'query', '*')).map(({ pkgid }) => pkgid.replace(/.*npm:/, ''))
  const { components } = JSON.parse(fs.readFileSync(path.join(root, 'dist/sbom.cdx.json'), 'utf8'))
  expect(components.map(library => library['bom-ref']).filter(library => !present.includes(library))).toEqual([])
  await run(checkout, process.execPath, 'cli/build.js')
  await expectToReplay(checkout, '.', process.execPath, programIn(checkout))
})
