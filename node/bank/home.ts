// A bank's config.json, in addition to what all parties have: {"lifetime": {"payByMs", "settlementMs"},
// "redemptionMs", "formerKeys": [{"key", "upTo"}], "policy": {"auditor", "minimumBlockSize"}, "denominations",
// "iban", "accountHolder", "bic", "address", "namesPerIban", "creditExpired"}.
import { resolve } from 'node:path'
import type { SigningKey } from '../../proto/crypto/keys.ts'
import { FieldReader } from '../../proto/field-reader.ts'
import {
  checkAddress,
  ibanOf,
  isBic,
  isHolder,
  type PostalAddress,
  type RealAccount,
} from '../../proto/joining/iban.ts'
import { limits } from '../../proto/limits.ts'
import { type ActorHome, openActorHome } from '../common/party/party-home.ts'
import { readIdentity } from '../common/runtime/network-files.ts'
import { defaultLifetime, type TokenLifetime } from './tokens/rules.ts'

const tenYearsMs = 3_650 * 86_400_000
/** Auditors redeem the last spent tokens within this time after their expiry. */
const defaultRedemptionMs = 30 * 86_400_000

export interface BankSettings {
  readonly lifetime: TokenLifetime
  /** Issues tokens above the base value, once the ledger's rules allow them. */
  readonly hasDenominations: boolean
  /** Time from the expiry of tokens until unspent ones are booked as expired, in milliseconds. */
  readonly redemptionMs: number
  /** Whether their value then goes back to their holders. */
  readonly creditsExpired: boolean
  /**
   * Keys that the bank had before. A recovery needs them to find out who holds the tokens that they signed. `upTo` is
   * the last publication that the bank itself made with the key. Later ones are a thief's, and the holders that they
   * name are not charged.
   */
  readonly formerKeys: readonly { readonly file: string; readonly key: SigningKey; readonly upTo: number }[]
  /** The auditor whose trust a user needs in order to get tokens. If absent, anybody with an account gets some. */
  readonly policy: { readonly auditor: string; readonly minimumBlockSize: number } | undefined
  /** The bank's account at a real bank. Without one, it takes no applications. */
  readonly realAccount: RealAccount | undefined
  /** False if the holder of that account is only the bank's name. */
  readonly hasHolder: boolean
  /** The holder's postal address, for transfers beyond the EEA. */
  readonly address: PostalAddress | undefined
  /** How many new users the transfers from one IBAN admit. Each gets credit at the auditor. */
  readonly namesPerIban: number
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

function readRealAccount(config: FieldReader, bank: string): RealAccount | undefined {
  if (!['iban', 'accountHolder', 'bic'].some(name => config.has(name))) return undefined
  const iban = ibanOf(config.text('iban')) ?? config.fail('iban', 'an IBAN with the right check digits')
  const holder = config.text('accountHolder', bank)
  if (!isHolder(holder)) config.fail('accountHolder', 'one line of at most 70 characters')
  const bic = config.has('bic') ? config.text('bic') : undefined
  if (bic !== undefined && !isBic(bic)) config.fail('bic', 'a BIC of 8 or 11 capitals and digits')
  return { iban, holder, bic }
}

function readAddress(config: FieldReader): PostalAddress | undefined {
  if (!config.has('address')) return undefined
  const fields = config.object('address')
  const [street, building, postcode] = ['street', 'building', 'postcode'].map(name =>
    fields.has(name) ? fields.text(name) : undefined,
  )
  const address = { street, building, postcode, town: fields.text('town'), country: fields.text('country') }
  fields.end()
  checkAddress(address, 'bad_config')
  return address
}

/** Reads `formerKeys` of the config in a folder. Throws `bad_config`, `bad_key`. */
export function readFormerKeys(config: FieldReader, folder: string): BankSettings['formerKeys'] {
  const listed = config.has('formerKeys') ? config.array('formerKeys', limits.replacedKeys) : []
  return listed.map(value => {
    const fields = new FieldReader(value, 'formerKeys', 'bad_config')
    const [file, upTo] = [fields.text('key'), fields.integer('upTo', 0, Number.MAX_SAFE_INTEGER)]
    fields.end()
    return { file, key: readIdentity(resolve(folder, file)).key, upTo }
  })
}

/** Opens a bank's home. Throws `bad_config`, `bad_genesis`, `bad_key`, `permission`. */
export function openBankHome(dir: string): BankHome {
  return openActorHome(dir, 'bank', (config, { genesis, name, dir: folder }) => {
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
    return {
      lifetime,
      hasDenominations: config.boolean('denominations', false),
      formerKeys: readFormerKeys(config, folder),
      redemptionMs: config.integer('redemptionMs', 0, tenYearsMs, defaultRedemptionMs),
      creditsExpired: config.boolean('creditExpired', false),
      policy: readPolicy(config),
      realAccount: readRealAccount(config, name),
      hasHolder: config.has('accountHolder'),
      address: readAddress(config),
      namesPerIban: config.integer('namesPerIban', 1, 1_000_000, 5),
    }
  })
}
