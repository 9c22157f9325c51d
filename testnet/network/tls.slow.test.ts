// A network whose services speak TLS, with certificates of a private CA.
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import * as path from 'node:path'
import * as tls from 'node:tls'
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest'
import { mupib } from '../../cli/testing/programs.ts'
import { readRunFile } from '../../node/platform/runtime/run-file.ts'
import { eventually } from '../../node/testing/waiting.ts'
import { openNetworkClient, openUser } from '../load/network-client.ts'
import { failureLimitMs } from '../testing/networks.ts'
import { pauseActor, restartActor, resumeActor } from './control.ts'
import { editConfig } from './folders.ts'
import { upNetwork } from './network.ts'
import { processesOf } from './process-table.ts'
import { openScratch } from './scratch.ts'

let scratch
let network
let services
const inScratch = name => path.join(scratch.folder, name)
const configOf = actor => JSON.parse(fs.readFileSync(actor.configFile, 'utf8'))
const logOf = actor => fs.readFileSync(actor.logFile, 'utf8')

function certify(name, subject, ...more) {
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', `${name}.key`]
  const args = ['req', '-x509', ...key, '-out', `${name}.pem`, '-subj', `/CN=${subject}`, ...more]
  execFileSync('openssl', args, { cwd: scratch.folder, stdio: 'pipe' })
}

const certifyServer = subject =>
  certify('server', subject, '-CA', 'ca.pem', '-CAkey', 'ca.key', '-addext', 'subjectAltName=IP:127.0.0.1')

async function connect(actor) {
  const socket = tls.connect({
    host: '127.0.0.1',
    port: configOf(actor).http.port,
    ca: fs.readFileSync(inScratch('ca.pem')),
  })
  await once(socket, 'secureConnect')
  return socket
}

async function subjectAt(actor) {
  const socket = await connect(actor)
  const { CN } = socket.getPeerCertificate().subject
  socket.destroy()
  return CN
}

beforeAll(async () => {
  scratch = await openScratch('tls')
  certify('ca', 'private CA')
  certifyServer('first')
  network = await upNetwork(inScratch('net'), { validators: 1, vendors: ['kiosk'] }, () => {})
  await openUser(openNetworkClient(network.files), 'alice', 100n)
  const { validators, bank, auditor, vendors, servicesFile } = network.files
  services = [...validators, bank, auditor, ...vendors]
  vi.stubEnv('NODE_EXTRA_CA_CERTS', inScratch('ca.pem'))
  for (const actor of services) {
    const [cert, key] = ['server.pem', 'server.key'].map(name => path.relative(actor.folder, inScratch(name)))
    editConfig(actor.configFile, ({ http }) => ({ http: { ...http, tls: { cert, key } } }))
    editConfig(servicesFile, () => ({ [actor.name]: `https://127.0.0.1:${configOf(actor).http.port}` }))
    await restartActor(actor)
  }
}, 3 * failureLimitMs)

afterEach(() => vi.unstubAllEnvs())

afterAll(async () => {
  await network?.stop()
  await scratch.remove()
})

test('a payment goes through for a user who trusts the CA, and another is told how to', async () => {
  const alice = (...args) => mupib('user', ...args, '--user', 'alice', '--dir', network.files.dir)
  vi.stubEnv('NODE_EXTRA_CA_CERTS', '')
  expect((await alice('withdraw', '--count', '5')).errors).toMatch(/TLS certificate.*NODE_EXTRA_CA_CERTS/)
  // an operator's commands need no CA
  expect(await mupib('bank', 'accounts', '--dir', network.files.dir)).toMatchObject({ exitCode: 0 })
  vi.stubEnv('NODE_EXTRA_CA_CERTS', inScratch('ca.pem'))
  expect(await alice('withdraw', '--count', '5')).toMatchObject({ exitCode: 0 })
  expect((await alice('pay', '--vendor', 'kiosk', '--item', 'tea', '--price', '3')).output).toContain('"delivered"')
})

test('the limits on requests also hold under TLS', async () => {
  const socket = await connect(network.files.bank)
  socket.write('POST /accounts HTTP/1.1\r\nHost: bank\r\nTransfer-Encoding: chunked\r\n\r\n')
  expect(String((await once(socket, 'data'))[0])).toMatch(/^HTTP\/1.1 411/)
  socket.destroy()
})

test('SIGHUP does not end a service that still waits for the validators', async () => {
  const { bank, validators } = network.files
  await pauseActor(validators[0])
  const logged = logOf(bank).length
  const restarted = restartActor(bank)
  restarted.catch(() => {})
  try {
    await eventually(() => expect(logOf(bank).slice(logged)).toContain('asking the ledger'), failureLimitMs)
    process.kill(processesOf(bank)[0].pid, 'SIGHUP')
  } finally {
    await resumeActor(validators[0])
  }
  await restarted
  expect(await subjectAt(bank)).toBe('first')
})

test('every service reloads its certificate on SIGHUP, and keeps it if the new files are unusable', async () => {
  const hangUp = actor => process.kill(readRunFile(actor.runFile).pid, 'SIGHUP')
  certifyServer('second')
  for (const actor of services) {
    expect(await subjectAt(actor)).toBe('first')
    hangUp(actor)
    await eventually(async () => expect(await subjectAt(actor)).toBe('second'), failureLimitMs)
  }
  fs.copyFileSync(inScratch('ca.key'), inScratch('server.key'))
  for (const actor of services) {
    hangUp(actor)
    await eventually(() => expect(logOf(actor)).toContain('tls_not_reloaded'), failureLimitMs)
    expect(await subjectAt(actor)).toBe('second')
  }
  await expect(restartActor(network.files.bank)).rejects.toMatchObject({ code: 'bad_config' })
})
