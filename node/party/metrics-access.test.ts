import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Gauge, Registry } from '@prometheus-io/client'
import { expect, test } from 'vitest'
import { withTempFolder } from '../testing/storage/temp-folder.ts'
import { visibleMetrics } from './metrics-access.ts'

const token = 'a token of many characters'

test.for([
  [undefined, undefined, false],
  [undefined, `Bearer ${token}`, false],
  [token, `Bearer ${token}`, true],
  [token, 'Bearer another token', false],
  [token, undefined, false],
] as const)('with the token %s, a request with %s sees amounts: %s', ([stored, authorization, sees]) =>
  withTempFolder(async dir => {
    if (stored) writeFileSync(join(dir, 'metrics.token'), `${stored}\n`)
    const registry = new Registry()
    for (const name of ['mupib_bank_liabilities', 'mupib_store_bytes'])
      new Gauge({ name, help: name, registers: [registry] }).set(7)
    const text = await visibleMetrics(registry, { dir })(authorization)
    expect(text).toContain('\nmupib_store_bytes 7\n')
    expect(text.includes('mupib_bank_liabilities')).toBe(sees)
  }),
)

test('an empty token is refused, since anybody could bear it', () =>
  withTempFolder(async dir => {
    writeFileSync(join(dir, 'metrics.token'), '\n')
    expect(() => visibleMetrics(new Registry(), { dir })).toThrow(expect.objectContaining({ code: 'bad_config' }))
  }))
