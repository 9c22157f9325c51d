// A vendor's settings for channels: the object `channels` in its config.json.
import { type LockSuiteName, lockSuites } from '../../../../proto/channel/terms.ts'
import { limits } from '../../../../proto/limits.ts'
import { amount, integer, text, where } from '../../../platform/runtime/settings/readers.ts'
import {
  byDefault,
  notNull,
  optional,
  required,
  type SettingReader,
  type Values,
} from '../../../platform/runtime/settings/table.ts'
import { channelLimits } from '../limits.ts'

const { contentBytes, lockBatch } = channelLimits
const addressesMax = 16

const readAddresses: SettingReader<readonly string[]> = (fields, key) => fields.texts(key, addressesMax)
const readUnit = where(amount, unit => unit >= 1n, 'at least 1 minor unit')

const readSuites: SettingReader<readonly LockSuiteName[]> = (fields, key) => {
  const names = Object.keys(lockSuites)
  const suites = fields.texts(key, names.length)
  if (!suites.every(suite => names.includes(suite))) fields.fail(key, `of ${names.join(', ')}`)
  return suites as LockSuiteName[]
}

export const channelSettings = {
  unit: required(readUnit, 'the least amount of one payment'),
  // The default has the suites whose locks can be checked on arrival.
  suites: notNull(
    byDefault(
      readSuites,
      ['schnorr', 'bls'],
      'accepted [locks](../internals/decisions.md#locks), of `schnorr`, `bls` and `xor`',
    ),
  ),
  paymentsMax: byDefault(integer(1, limits.channelPayments), limits.channelPayments, 'the most payments in a channel'),
  // A till that is there settles at once, so a long window delays a client only while the till is away.
  windowMs: byDefault(
    integer(limits.channelWindowMsMin, limits.channelWindowMsMax),
    limits.channelWindowMsMax,
    'the least dispute window: how long the till may be down without a loss',
  ),
  // With 1, each lock is checked before its unit is served.
  lockBatch: byDefault(integer(1, lockBatch), 1, `how many locks are checked together, up to ${lockBatch}`),
  listen: notNull(byDefault(readAddresses, ['/ip4/127.0.0.1/tcp/0'], 'multiaddrs for clients, of plain TCP')),
  file: optional(text, 'a receipt of 32 bytes is sold', 'path of a file to sell, one piece for each payment'),
  chunkBytes: byDefault(integer(1, contentBytes), contentBytes, 'the size of a piece, at most the default'),
}

export type ChannelSettings = Values<typeof channelSettings>
