import Fastify from 'fastify'
import { expect, onTestFinished, test, vi } from 'vitest'
import { checkEncrypted, listenAt } from './listening.ts'

test.for(['0.0.0.0', '::', 'bank.example.org'])('a service at %s needs a certificate or a proxy', host => {
  expect(() => checkEncrypted({ host })).toThrow(expect.objectContaining({ code: 'bad_config' }))
  expect(() => checkEncrypted({ host, tls: { cert: 'cert.pem', key: 'key.pem' } })).not.toThrow()
  expect(() => checkEncrypted({ host, behindProxy: true })).not.toThrow()
})

test.for(['127.0.0.1', '::1', 'localhost'])('a service at %s needs neither', host => {
  expect(() => checkEncrypted({ host })).not.toThrow()
})

test('on a kernel without IPv6, a service for all addresses listens on IPv4, and one for ::1 names the cause', async () => {
  const fastify = Fastify()
  onTestFinished(() => fastify.close())
  const { server } = fastify
  const listen = server.listen.bind(server)
  vi.spyOn(server, 'listen').mockImplementation(address => {
    if (!address.host.includes(':')) return listen(address)
    process.nextTick(() => server.emit('error', Object.assign(new Error('no IPv6'), { code: 'EAFNOSUPPORT' })))
    return server
  })
  await expect(listenAt(fastify, { host: '::1', port: 0 })).rejects.toMatchObject({ code: 'bad_config' })
  expect(await listenAt(fastify, { host: '::', port: 0 })).toMatch(/^http:\/\/0\.0\.0\.0:\d+$/)
})
