// A bank's config.json, in addition to what all parties have: {"lifetime": {"payByMs", "settlementMs"},
// "redemptionMs", "formerKeys", "policy": {"auditor", "minimumBlockSize"}}.
import { resolve } from 'node:path'
import { readIdentity } from '../../node/config.ts'
import type { SigningKey } from '../../proto/keys.ts'
import { limits } from '../../proto/limits.ts'
import { type ActorHome, openActorHome } from '../shared/actor-home.ts'
import type { FieldReader } from '../shared/config.ts'
import { defaultLifetime, type TokenLifetime } from './rules.ts'

const tenYearsMs = 3_650 * 86_400_000
/** Auditors redeem the last spent tokens within this time after their expiry. */
const defaultRedemptionMs = 30 * 86_400_000

export interface BankSettings {
  readonly lifetime: TokenLifetime
  /** Time from the expiry of tokens until unspent ones are booked as expired, in milliseconds. */
  readonly redemptionMs: number
  /** Keys that the bank had before. Only with them can a recovery find out who holds the tokens that they signed. */
  readonly formerKeys: readonly SigningKey[]
  /** The auditor whose trust a user needs in order to get tokens. If absent, anybody with an account gets some. */
  readonly policy: { readonly auditor: string; readonly minimumBlockSize: number } | undefined
}

export type BankHome = ActorHome & { readonly own: BankSettings }

function readPolicy(config: FieldReader): BankSettings['policy'] {
  if (!config.has('policy')) return undefined
  const fields = config.object('policy')
  const auditor = fields.has('auditor') ? fields.text('auditor') : undefined
  const minimumBlockSize = fields.integer('minimumBlockSize', 1, limits.blockTokens, 1)
  if (auditor === undefined && fields.has('minimumBlockSize')) fields.fail('auditor', 'the name of the auditor to ask')
  fields.end()
  return auditor === undefined ? undefined : { auditor, minimumBlockSize }
}

/** Opens a bank's home. Throws `bad_config`, `bad_genesis`, `bad_key`, `permission`. */
export function openBankHome(dir: string): BankHome {
  return openActorHome(dir, 'bank', (config, { genesis, dir: folder }) => {
    const { settlementMs } = genesis.timing
    const fields = config.object('lifetime')
    const lifetime = {
      payByMs: fields.integer('payByMs', 1, tenYearsMs, defaultLifetime.payByMs),
      settlementMs: fields.integer(
        'settlementMs',
        settlementMs,
        tenYearsMs,
        Math.max(settlementMs, defaultLifetime.settlementMs),
      ),
    }
    fields.end()
    const files = config.has('formerKeys') ? config.texts('formerKeys', limits.replacedKeys, 'a list of key files') : []
    return {
      lifetime,
      formerKeys: files.map(file => readIdentity(resolve(folder, file)).key),
      redemptionMs: config.integer('redemptionMs', 0, tenYearsMs, defaultRedemptionMs),
      policy: readPolicy(config),
    }
  })
}
