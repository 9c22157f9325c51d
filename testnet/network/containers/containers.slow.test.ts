// The Containerfile, and the commands, mounts and probes of compose.yaml and kubernetes.yaml, run in namespaces.
//
// The Containerfile's steps run on an overlay of this machine's root, and each party runs as process 1 in namespaces of
// its own. No engine or kubelet takes part. Outside this test, `docker-compose config` has accepted compose.yaml, and a
// kube-apiserver 1.34 has accepted kubernetes.yaml with strict validation and the Pod Security Standard `restricted`.
import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { parse, parseAllDocuments } from 'yaml'
import { root } from '../../../cli/built.js'
import { run } from '../../../cli/testing/in-process.ts'
import { eventually } from '../../../node/testing/waiting.ts'
import { failureLimitMs } from '../../testing/networks.ts'
import { foundersOn, generateNetwork } from '../generate.ts'
import { heapFlags } from '../heap-flags.ts'
import { openScratch } from '../scratch.ts'
import { canRunContainers, Engine } from './testing/engine.ts'

const members = ['v1', 'bank', 'auditor']
let scratch

beforeAll(async () => {
  scratch = await openScratch('containers')
})
afterAll(() => scratch.remove())

const read = (...parts: string[]): string => fs.readFileSync(path.join(...parts), 'utf8')
const objectsIn = (net: string) => parseAllDocuments(read(net, 'kubernetes.yaml')).map(each => each.toJS())

async function mupib(command: string): Promise<void> {
  const { exitCode, errors } = await run(...command.split(' '))
  expect(exitCode, errors).toBe(0)
}

async function generate(name: string, options: string): Promise<string> {
  const net = path.join(scratch.folder, name)
  await mupib(`testnet generate ${options} --fee 1% --no-encrypt --out ${net}`)
  return net
}

test("the files hold no key, and publish no validator's pages", async () => {
  const net = await generate('four', '--hosts a.example.org,10.0.0.2,c,d --compose --kubernetes')
  const configs = fs.readdirSync(path.join(net, 'containers'), { recursive: true, encoding: 'utf8' })
  const files = [
    'compose.yaml',
    'kubernetes.yaml',
    ...configs.filter(name => name.includes('/')).map(name => `containers/${name}`),
  ]
  const texts = files.map(file => read(net, file)).join()
  const { services } = parse(read(net, 'compose.yaml'))
  expect(Object.keys(services)).toEqual(['v1', 'v2', 'v3', 'v4', 'bank', 'auditor'])
  for (const name of [...Object.keys(services), 'authority'])
    expect(texts).not.toContain(JSON.parse(read(net, name, 'key.json')).seed)
  expect(objectsIn(net).filter(({ kind }) => kind === 'Secret')).toEqual([])
  expect(Object.values(services).flatMap(({ ports = [] }) => ports)).toEqual([
    '127.0.0.1:4081:4081',
    '127.0.0.1:4082:4082',
  ])
  expect(objectsIn(net).flatMap(({ spec }) => spec?.ports?.map(({ port }) => port) ?? [])).toEqual([
    4001, 4001, 4001, 4001, 4081, 4082,
  ])
  expect(JSON.parse(read(net, 'containers/v2/config.json')).http.host).toBe('127.0.0.1')
  expect(fs.existsSync(path.join(net, 'v1/mupib-v1.service'))).toBe(true)
})

test.for([
  ['bank.example', 'usage'],
  ['1st', 'usage'],
  ['containers', 'name_taken'],
])('a container cannot be called %s', async ([name, code]) => {
  const founders = foundersOn('a').map(founder => (founder.role === 'bank' ? { ...founder, name } : founder))
  await expect(
    generateNetwork(founders, path.join(scratch.folder, 'unfit'), { kubernetes: true }),
  ).rejects.toMatchObject({ code })
})

function newFolder(...parts: string[]): string {
  fs.mkdirSync(path.join(...parts), { recursive: true })
  return path.join(...parts)
}

/** Returns a member's container as Compose would run it. `name` may be a customer that has the same kind of files. */
function fromCompose(net: string, like: string, name = like) {
  const { services, secrets } = parse(read(net, 'compose.yaml').replaceAll(like, name))
  const { command, user, read_only, volumes, tmpfs, healthcheck, secrets: given } = services[name]
  const steps = [
    ...read(net, 'compose.yaml')
      .replaceAll(like, name)
      .matchAll(/^# +(ch(?:own|mod) .*)$/gm),
  ]
  for (const [, step] of steps) execFileSync('sh', ['-c', step], { cwd: net })
  const mountOf = ([source, target, mode]: string[]) => {
    if (source.startsWith('.')) return { source: path.join(net, source), target, isReadOnly: mode === 'ro' }
    // A new volume gets the owner of its folder in the image.
    fs.chownSync(newFolder(net, 'volumes', source), 10_001, 10_001)
    return { source: path.join(net, 'volumes', source), target }
  }
  const mounts = [
    ...volumes.map(volume => mountOf(volume.split(':'))),
    ...given.map(({ source, target }) => ({ source: path.join(net, secrets[source].file), target, isReadOnly: true })),
    ...tmpfs.map(target => ({ target })),
  ]
  return { name, args: command, user, isRootReadOnly: read_only, mounts, health: healthcheck.test.slice(1) }
}

/** Lays files out as the kubelet does: root owns them, behind links through `..data`. */
function project(folder: string, files: Record<string, string>, group: number, mode: number): string {
  for (const [name, text] of Object.entries(files)) {
    const file = path.join(newFolder(folder, '..1'), name)
    fs.writeFileSync(file, text, { mode })
    fs.chownSync(file, 0, group)
    fs.symlinkSync(`..data/${name}`, path.join(folder, name))
  }
  fs.symlinkSync('..1', path.join(folder, '..data'))
  return folder
}

/** Does the same for Kubernetes. */
function fromKubernetes(net: string, like: string, name = like) {
  const find = (kind: string) => objectsIn(net).find(each => each.kind === kind && each.metadata.name === like)
  const { securityContext, containers, volumes } = find('StatefulSet').spec.template.spec
  const { runAsUser, runAsGroup, fsGroup } = securityContext
  const [container] = containers
  const filesIn = (folder: string) => Object.fromEntries(fs.readdirSync(folder).map(file => [file, read(folder, file)]))
  const sourceOf = (volume: string): string | undefined => {
    const { configMap, secret, emptyDir } = volumes.find(each => each.name === volume) ?? {}
    const folder = newFolder(net, 'volumes', volume === 'data' ? name : `${name}-${volume}`)
    if (emptyDir) return undefined
    if (configMap)
      return project(
        folder,
        name === like ? find('ConfigMap').data : filesIn(`${net}/containers/${name}`),
        fsGroup,
        0o644,
      )
    if (secret) {
      expect(read(net, 'kubernetes.yaml')).toContain(
        `create secret generic ${secret.secretName} --from-file=${like}/key.json`,
      )
      return project(folder, { 'key.json': read(net, name, 'key.json') }, fsGroup, secret.defaultMode)
    }
    fs.mkdirSync(path.join(folder, 'lost+found'), { mode: 0o700 })
    fs.chownSync(folder, 0, fsGroup)
    fs.chmodSync(folder, 0o2775)
    return folder
  }
  return {
    name,
    args: container.args,
    user: `${runAsUser}:${runAsGroup}`,
    isRootReadOnly: container.securityContext.readOnlyRootFilesystem,
    mounts: container.volumeMounts.map(({ name, mountPath, readOnly }) => ({
      source: sourceOf(name),
      target: mountPath,
      isReadOnly: readOnly,
    })),
    health: container.readinessProbe.exec.command,
    alive: container.livenessProbe.exec.command,
  }
}

/** Gives a vendor or a user a key, and a config folder like a member's. */
async function addCustomer(net: string, name: string, role: string, settings: object): Promise<void> {
  await mupib(`authority issue ${name} --role ${role} --out ${net}/${name} --dir ${net}/authority`)
  const folder = newFolder(net, 'containers', name)
  const { genesis, key, certificate, store, services } = JSON.parse(read(net, 'bank-config.json'))
  fs.writeFileSync(
    `${folder}/config.json`,
    JSON.stringify({ genesis, key, certificate, store, services, bank: 'bank', ...settings }),
  )
  fs.writeFileSync(`${folder}/genesis.json`, read(net, 'bank/genesis.json'))
  fs.writeFileSync(`${folder}/certificate.pem`, read(net, name, 'certificate.pem'))
  const addresses = { bank: 'http://bank:4081', auditor: 'http://auditor:4082', shop: 'http://shop:4081' }
  fs.writeFileSync(`${folder}/services.json`, JSON.stringify(addresses))
}

describe.skipIf(!canRunContainers)('in namespaces', () => {
  let engine: Engine

  beforeAll(async () => {
    const context = newFolder(scratch.folder, 'context')
    execFileSync('npm', ['pack', '--ignore-scripts', '--silent', '--pack-destination', context], { cwd: root })
    execFileSync('sh', ['-c', 'tar -xzf mupib-*.tgz --strip-components 1 package/Containerfile'], { cwd: context })
    engine = await Engine.open(newFolder(scratch.folder, 'engine'), context, [...members, 'shop', 'alice'])
  }, 5 * failureLimitMs)
  afterEach(() => engine.stopAll())
  afterAll(() => engine?.close())

  const passes = (name: string, probe: string[]) =>
    eventually(
      async () => expect((await engine.exec(name, probe)).exitCode, engine.logOf(name)).toBe(0),
      failureLimitMs,
      500,
    )

  async function inside(name: string, command: string): Promise<string> {
    const { exitCode, output, errors } = await engine.exec(name, ['mupib', ...command.split(' '), '--dir', '.'])
    expect(exitCode, `${command}: ${errors}`).toBe(0)
    return output
  }

  test.for([
    ['compose', fromCompose],
    ['kubernetes', fromKubernetes],
  ] as const)(
    'the containers of --%s start, take a payment, are backed up and stop',
    { timeout: 5 * failureLimitMs },
    async ([kind, from]) => {
      expect(engine.entrypoint).toEqual(['node', ...heapFlags, '/usr/local/bin/mupib'])
      const net = await generate(kind, `--hosts a.example.org --${kind}`)
      const [v1, bank, auditor] = members.map(name => from(net, name))
      expect(bank).toMatchObject({ user: '10001:10001', isRootReadOnly: true })
      fs.copyFileSync(path.join(bank.mounts[0].source, 'config.json'), path.join(net, 'bank-config.json'))

      engine.start(bank)
      if (bank.alive) await passes('bank', bank.alive)
      expect((await engine.exec('bank', bank.health)).exitCode).toBe(1)
      for (const container of [v1, auditor]) engine.start(container)
      // The till has the bank's port, so that the bank's probes fit it.
      const prices = { prices: { tea: '7' }, channels: { unit: '1' } }
      await addCustomer(net, 'shop', 'vendor', { ...prices, http: { host: '::', port: 4081, behindProxy: true } })
      await addCustomer(net, 'alice', 'user', { auditor: 'auditor' })
      const shop = { ...from(net, 'bank', 'shop'), args: ['vendor', 'serve', '--dir', '.'] }
      const alice = from(net, 'bank', 'alice')
      engine.start(shop)
      for (const { name, health } of [v1, bank, auditor, shop]) await passes(name, health)
      if (v1.alive) await passes('v1', v1.alive)
      const pages = await engine.exec('bank', ['node', '-e', "fetch('http://v1:5001/status')"])
      expect(pages.errors).toContain('ECONNREFUSED')

      for (const name of ['shop', 'alice'])
        fs.writeFileSync(`${net}/volumes/bank/${name}.pem`, read(net, name, 'certificate.pem'))
      for (const account of ['auditor', '/mupib/data/shop.pem', '/mupib/data/alice.pem'])
        await inside('bank', `bank open ${account}`)
      for (const account of ['auditor', 'alice']) await inside('bank', `bank deposit ${account} 1000`)
      for (const command of ['withdraw --amount 20', 'pay --vendor shop --item tea --yes']) {
        const { exitCode, errors } = await engine.run({ ...alice, args: ['user', ...command.split(' '), '--dir', '.'] })
        expect(exitCode, errors).toBe(0)
      }
      for (const command of ['auditor flush', 'auditor books --reconcile']) await inside('auditor', command)
      expect(JSON.parse(await inside('shop', 'vendor sales'))).toMatchObject([{ item: 'tea', state: 'delivered' }])

      const { folder, running } = JSON.parse(await inside('shop', 'backup /mupib/data/monday'))
      expect([running, fs.readdirSync(`${net}/volumes/shop`)]).toEqual([
        true,
        expect.arrayContaining(['channels', 'run.json', 'store']),
      ])
      const ofCopy = await engine.exec('shop', ['mupib', 'vendor', 'sales', '--dir', folder])
      expect(JSON.parse(ofCopy.output || ofCopy.errors)).toMatchObject([{ item: 'tea' }])

      if (kind === 'compose') {
        const mounts = [
          { source: `${net}/authority`, target: '/mnt' },
          { source: `${net}/containers/bank`, target: '/srv' },
        ]
        const args = 'authority renew bank --out /srv/certificate.pem --peers peers.json --dir /mnt'.split(' ')
        const renewal = await engine.run({
          ...bank,
          name: 'alice',
          user: '0:0',
          args,
          mounts: [...bank.mounts, ...mounts],
        })
        expect(renewal.exitCode, renewal.errors).toBe(0)
        await eventually(() => expect(engine.logOf('bank')).toContain('certificate_renewed'), failureLimitMs)
      }

      // Every process 1 has the same id, and the run.json of a killed one must not keep the next from starting.
      await engine.stop('bank', 'SIGKILL')
      engine.start(bank)
      await passes('bank', bank.health)
      for (const name of ['shop', 'auditor', 'bank', 'v1']) expect(await engine.stop(name), name).toBe(0)
    },
  )
})
