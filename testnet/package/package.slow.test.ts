// The package as its users get it: installed by npm in an empty project.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { root } from '../../cli/built.js'
import { processesUnder } from '../network/process-table.ts'
import { openScratch } from '../network/scratch.ts'
import { runToEnd } from '../shared/run-program.ts'

const timeout = 900_000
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

/** Returns the project's folder. The TypeScript loader is removed, so that nothing can fall back on it. */
async function install(name, ...sources) {
  const project = path.join(scratch.folder, name)
  fs.mkdirSync(project)
  fs.writeFileSync(path.join(project, 'package.json'), '{"type": "module", "private": true}')
  await run(project, 'npm', 'install', '--prefer-offline', '--no-audit', '--no-fund', ...sources)
  fs.rmSync(path.join(project, 'node_modules/tsx'), { recursive: true })
  return project
}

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
  // the demo ends with an error unless the books hold
  expect(JSON.parse(await run(project, 'sh', '-c', 'npx --no mupib testnet demo 2>demo.log'))).toBeTypeOf('object')
  expect(fs.readFileSync(path.join(project, 'demo.log'), 'utf8')).toContain('paid to vendors')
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
const commonJsTools = ['typescript@5.9.3', '@types/node@20.19.43', 'express@5.3.0', '@types/express@5.0.6']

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
  // The simulated build goes to the user's cache.
  const inProject = ['env', `XDG_CACHE_HOME=${path.join(project, 'cache')}`]
  const reasons = JSON.parse(await run(project, ...inProject, process.execPath, 'study.js'))
  expect(reasons).toEqual(['expected: no view is lost: the check returned false'])
  const search = ['search', 'consensus', '--adversary', './lazy-leader.ts', '--seeds', '1-2', '--jobs', '1']
  expect(JSON.parse(await run(project, ...inProject, 'npx', '--no', 'mupib', ...search))).toMatchObject({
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

test('from npm pack, it has no tests, runs the libraries that we test, and works', { timeout }, async () => {
  // a copy, because packing builds dist/ anew while other tests use it
  await run(repository, 'cp', '-a', path.join(root, 'node_modules'), '.')
  const [{ filename, files }] = JSON.parse(
    await run(repository, 'npm', 'pack', '--json', '--ignore-scripts=false', '--foreground-scripts=false'),
  )
  expect(files.map(file => file.path).filter(file => /\.(test|fixture|bench)\.|\/testing\//.test(file))).toEqual([
    // the manual has operators run it
    'docs/operating/monitoring/alerts.test.yml',
  ])
  const project = await install('from-tarball', path.join(repository, filename), ...commonJsTools)
  const locked = Object.entries(JSON.parse(fs.readFileSync(path.join(root, 'package-lock.json'), 'utf8')).packages)
  const tested = locked.map(([place, { name = place.split('node_modules/').at(-1), version }]) => `${name}@${version}`)
  const licenses = fs.readFileSync(path.join(project, 'node_modules/mupib/dist/LICENSES.md'), 'utf8')
  const bundled = [...licenses.matchAll(/^## (\S+@\d\S+) \(/gm)].map(([, library]) => library)
  expect(bundled).toContainEqual(expect.stringMatching(/^@libp2p\/utils@/))
  expect(bundled.filter(library => !tested.includes(library))).toEqual([])
  expectNotices(licenses)
  await expectToWorkFromCommonJs(project)
  await expectOwnExperiment(project)
  await expectToWork(project)
})

test('from a git URL, it builds itself and works', { timeout }, async () => {
  await expectToWork(await install('from-git', `git+file://${repository}`))
})
