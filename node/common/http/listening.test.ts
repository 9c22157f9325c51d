import { expect, test } from 'vitest'
import { checkEncrypted } from './listening.ts'

test.for(['0.0.0.0', '::', 'bank.example.org'])('a service at %s needs a certificate or a proxy', host => {
  expect(() => checkEncrypted({ host })).toThrow(expect.objectContaining({ code: 'bad_config' }))
  expect(() => checkEncrypted({ host, tls: { cert: 'cert.pem', key: 'key.pem' } })).not.toThrow()
  expect(() => checkEncrypted({ host, behindProxy: true })).not.toThrow()
})

test.for(['127.0.0.1', '::1', 'localhost'])('a service at %s needs neither', host => {
  expect(() => checkEncrypted({ host })).not.toThrow()
})
