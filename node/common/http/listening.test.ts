import { expect, test, vi } from 'vitest'
import { warnIfUnencrypted } from './listening.ts'

test.for([
  [{ host: '0.0.0.0' }, 1],
  [{ host: '::' }, 1],
  [{ host: '0.0.0.0', tls: { cert: 'cert.pem', key: 'key.pem' } }, 0],
  [{ host: '127.0.0.1' }, 0],
  [{ host: '::1' }, 0],
])('a service at %j gives %i warnings', ([address, warnings]) => {
  const log = { info: vi.fn(), warn: vi.fn() }
  warnIfUnencrypted(address, log)
  expect(log.warn).toHaveBeenCalledTimes(warnings)
})
