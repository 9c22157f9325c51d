// Anybody may ask a service for its metrics, so those with amounts of money go only to callers with its operator's secret.
// A caller on loopback needs it too, since it may be a reverse proxy.
import { timingSafeEqual } from 'node:crypto'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Registry } from '@prometheus-io/client'
import { sha256 } from '../../proto/crypto/hash.ts'
import { MupibError } from '../../proto/errors.ts'
import { readText } from '../platform/runtime/files.ts'

type Home = { readonly dir: string }

/** The metrics that need the secret. */
export const amounts: ReadonlySet<string> = new Set([
  'mupib_bank_liabilities',
  'mupib_auditor_float',
  'mupib_auditor_exposure',
  'mupib_auditor_exposure_limit',
  'mupib_auditor_open_transfers_amount',
])

const tokenName = 'metrics.token'
const tokenCharsMin = 16

/**
 * Returns a check of whether an `Authorization` header bears the token in the party's folder, or nothing if the folder has
 * no token. Throws `bad_config`.
 */
export function operatorCheck({ dir }: Home): ((authorization?: string) => boolean) | undefined {
  const file = join(dir, tokenName)
  if (!existsSync(file)) return undefined
  const token = readText(file, 'bad_config', 1_024).trim()
  if (token.length < tokenCharsMin)
    throw new MupibError('bad_config', `the token in ${file} has fewer than ${tokenCharsMin} characters`, {
      hint: 'make one with: openssl rand -hex 32',
    })
  const expected = sha256(Buffer.from(`Bearer ${token}`))
  return (authorization = '') => timingSafeEqual(sha256(Buffer.from(authorization)), expected)
}

/**
 * Returns a function that gives the metrics which a request with this `Authorization` header may see. Throws
 * `bad_config`.
 */
export function visibleMetrics(registry: Registry, home: Home): (authorization?: string) => Promise<string> {
  const isOperator = operatorCheck(home)
  return async authorization => {
    if (isOperator?.(authorization)) return registry.metrics()
    const open = registry.getMetricsAsArray().filter(({ name }) => !amounts.has(name))
    const texts = await Promise.all(open.map(({ name }) => registry.getSingleMetricAsString(name)))
    return `${texts.join('\n\n')}\n`
  }
}
