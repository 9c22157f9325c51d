import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import Fastify from 'fastify'
import { expect, it, onTestFinished, vi } from 'vitest'
import type { ServiceHome } from '../../node/party/party-home.ts'
import { runService } from '../../node/platform/http/server.ts'
import { withTempFolder } from '../../node/testing/storage/temp-folder.ts'
import { MupibError } from '../../proto/errors.ts'
import { askingLedger, logBugs, serveParty } from './serve.ts'

it('logs requests that fail by a bug, and no refusals', async () => {
  const server = Fastify()
  onTestFinished(() => server.close())
  server.get('/broken/:id', () => Promise.reject(new TypeError('undefined is not a function')))
  server.get('/refused', () => Promise.reject(new MupibError('no_account', 'there is none')))
  const error = vi.fn()
  logBugs(server, { error })
  for (const url of ['/broken/7', '/refused']) await server.inject(url)
  expect(error.mock.calls).toMatchObject([[{ event: 'bug', route: '/broken/:id' }, expect.any(String)]])
})

it('says what may hold up a slow start, and nothing after a quick one', async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const progress = vi.fn()
  await askingLedger({ progress }, async () => {})
  void askingLedger({ progress }, () => new Promise(() => {}))
  vi.runAllTimers()
  expect(progress.mock.calls.filter(([text]) => text.includes('revoked'))).toHaveLength(1)
})

it('says that a recovery waits for blocks before it lists what may be wrong', () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const progress = vi.fn()
  void askingLedger({ progress }, () => new Promise(() => {}), { recover: true, idleMs: 10_000 })
  vi.advanceTimersByTime(25_000)
  expect(progress.mock.calls).toEqual([[expect.stringContaining('2 new blocks, up to 20 s')]])
  vi.runAllTimers()
  expect(progress).toHaveBeenLastCalledWith(expect.stringContaining('revoked'))
})

it('shows how far it has caught up instead', () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const progress = vi.fn()
  void askingLedger({ progress }, log => {
    setTimeout(() => log({ kind: 'catching_up', height: 10_000, target: 66_000 }), 9_000)
    return new Promise(() => {})
  })
  vi.advanceTimersByTime(18_000)
  expect(progress.mock.calls.slice(1)).toEqual([[expect.stringContaining('block 10000 of 66000')]])
})

it('does not simply advise another port, since the original of a copy may hold this one', async () => {
  const original = Fastify()
  onTestFinished(() => original.close())
  const { port } = new URL(await original.listen({ host: '127.0.0.1', port: 0 }))
  const home = {
    name: 'bank',
    runFile: 'missing/run.json',
    http: { host: '127.0.0.1', port: Number(port) },
  } as ServiceHome
  await expect(serveParty(home, { progress: vi.fn() }, vi.fn())).rejects.toMatchObject({
    code: 'port_taken',
    hint: expect.stringContaining('another copy of bank, stop it first'),
  })
})

it('does not wait for validators with a certificate that has expired', async () => {
  const certificate = { name: 'bank', role: 'bank', facts: { notAfter: 0, publicKey: new Uint8Array(32) } }
  const home = { certificate, http: { host: '127.0.0.1', port: 0 } } as unknown as ServiceHome
  await expect(serveParty(home, { progress: vi.fn() }, vi.fn())).rejects.toMatchObject({
    code: 'certificate_dead',
    hint: expect.stringContaining('mupib authority renew bank'),
  })
})

it('reports why a service ended, although stopping it fails as well', () =>
  withTempFolder(async folder => {
    const failure = Promise.withResolvers<never>()
    const service = { server: Fastify(), peerId: '', failed: failure.promise, close: vi.fn(async () => {}) }
    const runFile = join(folder, 'run.json')
    const ran = runService(service, { http: { host: '127.0.0.1', port: 0 }, runFile }, () => {
      writeFileSync(runFile, 'unreadable')
      failure.reject(new MupibError('disk_full', 'the disk is full'))
    })
    await expect(ran).rejects.toMatchObject({ code: 'disk_full' })
    expect(service.close).toHaveBeenCalled()
  }))
