import { once } from 'node:events'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { connect } from 'node:tls'
import { Registry } from '@prometheus-io/client'
import Fastify from 'fastify'
import { expect, onTestFinished, test, vi } from 'vitest'
import { writeTlsFiles } from '../../testing/tls-files.ts'
import { listenAsService } from './listening.ts'
import { measureProgram } from './program-metrics.ts'

const metric = 'mupib_tls_certificate_expiry_timestamp_seconds'

test('SIGHUP takes no key of another algorithm, and the metric shows the end of the certificate in use', async () => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-tls-'))
  const [server, registry, log] = [Fastify(), new Registry(), { info: vi.fn(), warn: vi.fn() }]
  onTestFinished(() => server.close().then(() => fs.rmSync(folder, { recursive: true })))
  const tls = writeTlsFiles(folder, 'old', { days: 10 })
  const renewed = writeTlsFiles(folder, 'new', { algorithm: 'rsa:2048', days: 90 })
  const ca = [tls, renewed].map(({ cert }) => fs.readFileSync(cert))
  measureProgram(registry, { name: 'bank', role: 'bank', tls, state: () => 'running', storeBytes: async () => 0 })
  const { https } = await listenAsService(server, { host: '127.0.0.1', port: 0, tls }, log)
  async function expectInUse(name) {
    const socket = connect({ host: '127.0.0.1', port: Number(new URL(https).port), ca })
    await once(socket, 'secureConnect')
    const { subject, valid_to } = socket.getPeerCertificate()
    socket.destroy()
    expect(subject.CN).toBe(name)
    expect(await registry.metrics()).toContain(`\n${metric} ${Date.parse(valid_to) / 1_000}\n`)
  }

  fs.copyFileSync(renewed.cert, tls.cert)
  process.emit('SIGHUP')
  expect(log.warn).toHaveBeenCalledWith({ event: 'tls_not_reloaded' }, expect.stringContaining('another certificate'))
  await expectInUse('old')
  fs.copyFileSync(renewed.key, tls.key)
  process.emit('SIGHUP')
  await expectInUse('new')
  expect(fs.readFileSync('docs/operating/monitoring/alerts.yml', 'utf8')).toContain(metric)
})

test.each([
  [20, 'expired on'],
  [-1, 'is not valid before'],
])('a certificate that is out of date on day %i starts with a warning, and replaces no other', async (day, fault) => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-tls-'))
  const [server, log] = [Fastify(), { info: vi.fn(), warn: vi.fn() }]
  onTestFinished(() => server.close().then(() => fs.rmSync(folder, { recursive: true })))
  const [tls, good, bad] = [10, 90, 15].map(days => writeTlsFiles(folder, `days-${days}`, { days }))
  const hangUpWith = files => {
    for (const name of ['cert', 'key']) fs.copyFileSync(files[name], tls[name])
    process.emit('SIGHUP')
  }
  const today = Date.now()
  const then = today + day * 86_400_000
  const clock = vi.spyOn(Date, 'now').mockReturnValue(then)
  onTestFinished(() => clock.mockRestore())
  const { https } = await listenAsService(server, { host: '127.0.0.1', port: 0, tls }, log)
  expect(log.warn.mock.calls).toEqual([[{ event: 'tls_out_of_date' }, expect.stringContaining(fault)]])

  clock.mockReturnValue(today)
  hangUpWith(good)
  clock.mockReturnValue(then)
  hangUpWith(bad)
  expect(log.warn).toHaveBeenCalledWith({ event: 'tls_not_reloaded' }, expect.stringContaining(fault))
  const socket = connect({ host: '127.0.0.1', port: Number(new URL(https).port), ca: fs.readFileSync(good.cert) })
  await once(socket, 'secureConnect')
  expect(socket.getPeerCertificate().subject.CN).toBe('days-90')
  socket.destroy()
})
