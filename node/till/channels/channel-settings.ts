// A vendor's settings for channels in config.json: {"channels": {"unit", "suites"?, "paymentsMax"?, "windowMs"?,
// "lockBatch"?, "listen"?, "file"?, "chunkBytes"?}}. Without them, it accepts no channels.

import { type LockSuiteName, lockSuites } from '../../../proto/channel/terms.ts'
import type { FieldReader } from '../../../proto/field-reader.ts'
import { limits } from '../../../proto/limits.ts'
import { channelLimits } from '../../common/channel/limits.ts'

export interface ChannelSettings {
  /** Least value of one payment. */
  readonly unit: bigint
  readonly suites: readonly LockSuiteName[]
  readonly paymentsMax: number
  /** Least time to answer a client's close. */
  readonly windowMs: number
  /** Locks that are checked together; 1 checks each before its unit is served. */
  readonly lockBatch: number
  readonly listen: readonly string[]
  /** The file that is sold by the unit, in pieces of `chunkBytes`. Without it, a unit is a receipt of 32 bytes. */
  readonly file: string | undefined
  readonly chunkBytes: number
}

/** The suites whose locks can be checked on arrival. */
const defaultSuites: readonly LockSuiteName[] = ['schnorr', 'bls']
const anyPort = '/ip4/127.0.0.1/tcp/0'
const addressesMax = 16
/** Longer than the machine of a till, a relay or a validator takes to restart (docs/design/ledger.md#outages-extend-deadlines). */
const defaultWindowMs = 600_000

/** Reads the settings. Throws `bad_config`. */
export function readChannelSettings(config: FieldReader): ChannelSettings | undefined {
  if (!config.has('channels')) return undefined
  const fields = config.object('channels')
  const names = Object.keys(lockSuites) as LockSuiteName[]
  const suites = fields.has('suites') ? fields.texts('suites', names.length) : defaultSuites
  if (!suites.every(suite => names.includes(suite as LockSuiteName))) fields.fail('suites', `of ${names.join(', ')}`)
  const settings: ChannelSettings = {
    unit: fields.amount('unit', limits.amount),
    suites: suites as LockSuiteName[],
    paymentsMax: fields.integer('paymentsMax', 1, limits.channelPayments, limits.channelPayments),
    windowMs: fields.integer('windowMs', limits.channelWindowMsMin, limits.channelWindowMsMax, defaultWindowMs),
    lockBatch: fields.integer('lockBatch', 1, channelLimits.lockBatch, 1),
    listen: fields.has('listen') ? fields.texts('listen', addressesMax) : [anyPort],
    file: fields.has('file') ? fields.text('file') : undefined,
    chunkBytes: fields.integer('chunkBytes', 1, channelLimits.contentBytes, channelLimits.contentBytes),
  }
  if (settings.unit < 1n) fields.fail('unit', 'at least 1 minor unit')
  fields.end()
  return settings
}
