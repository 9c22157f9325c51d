// An auditor's own settings in its config.json, and its home.
import { MupibError } from '../../proto/errors.ts'
import { limits } from '../../proto/limits.ts'
import { type Rounding, roundings, type TrustModel, trustModels } from '../../proto/records.ts'
import { type ActorHome, openActorHome } from '../party/party-home.ts'
import { amount, flag, integer, oneOf, text } from '../platform/runtime/settings/readers.ts'
import {
  byDefault,
  derived,
  group,
  keyed,
  object,
  optional,
  required,
  type SettingReader,
  type Values,
} from '../platform/runtime/settings/table.ts'

/** A block of W0 tokens plus one more payment must still fit into a record. */
const w0Max = limits.blockTokens - limits.paymentTokens

/** The terms for users who have not paid here yet. */
const trust = group({
  w0: byDefault(integer(1, w0Max), 100, `W0, the block size of a new user: 1 to ${w0Max}`),
  model: byDefault(
    oneOf(Object.keys(trustModels) as TrustModel[]),
    'neutral',
    'how invalid tokens lower trust: `neutral`, `optimistic` or `pessimistic`',
  ),
  rounding: byDefault(
    oneOf(Object.keys(roundings) as Rounding[]),
    'floor',
    '`floor` rounds W down after each block; `carry` computes it from W0 and rounds once',
  ),
})

const early = object({ shareBp: keyed('share', required(integer(1, 10_000), 'the share of W, in basis points')) })

const amountsByName: SettingReader<ReadonlyMap<string, bigint>> = (config, key, origin) => {
  const fields = config.object(key)
  return new Map(fields.names().map(name => [name, amount(fields, name, origin)]))
}

export const auditorSettings = {
  bank: optional(text, 'the first in genesis', "the bank that has the auditor's account"),
  terms: keyed('trust', trust),
  // The default is that of Table 2 in the first paper.
  withholdingBp: keyed(
    'withholding',
    byDefault(integer(0, 10_000), 2_000, 'ρ, the share of a price that the auditor keeps, in basis points'),
  ),
  early: optional(early, 'only at W', "sends a user's queue to the ledger once it has reached a share of W"),
  // See authorization/group-commit.ts.
  groupCommit: byDefault(
    flag,
    false,
    'sends nearly full queues to the ledger together with a block that a payment waits for; purchases then cost less, and blocks are smaller than W',
  ),
  // See authorization/spent-tokens.ts.
  declineSpent: byDefault(
    flag,
    true,
    'declines a token that the auditor has taken before; `false` leaves that to the ledger, as the first paper does',
  ),
  requiresAccount: keyed(
    'requireAccount',
    byDefault(flag, false, "a user's first payment must prove an account, by a token that a bank signed"),
  ),
  limits: group({
    user: optional(
      amount,
      "the value of W0 tokens of the auditor's bank",
      'the amount that a user with W0 may have delivered and not verified',
    ),
    banks: derived(
      amountsByName,
      'no limit for banks in genesis; others are not accepted',
      'the amount that each bank may owe, such as `{"bank-2": "50000"}`; `"0"` accepts none of its tokens',
    ),
  }),
}

/** The settings with the defaults that come from genesis. `limits.banks` has every bank whose tokens are accepted. */
export type AuditorSettings = Values<typeof auditorSettings> & { readonly bank: string }

export type AuditorHome = ActorHome & { readonly own: AuditorSettings }

/**
 * Opens an auditor's home: `dir` is its own folder, or a network's with `folder` for one of its auditors. Throws
 * `bad_config`, `bad_genesis`, `bad_key`, `permission`.
 */
export function openAuditorHome(dir: string): AuditorHome {
  const home = openActorHome(dir, 'auditor', auditorSettings)
  const bank = home.own.bank ?? home.members.all('bank')[0]?.name
  if (bank === undefined)
    throw new MupibError('bad_config', 'genesis names no bank, and neither does the config', { field: 'bank' })
  // Banks in genesis are accepted without a limit by default. A bank that was admitted later must be listed in the
  // config.
  const founders = home.genesis.members.filter(({ role }) => role === 'bank')
  const accepted = founders.map(({ name }) => [name, limits.amount] as const)
  const banks = new Map([...accepted, ...home.own.limits.banks])
  return { ...home, own: { ...home.own, bank, limits: { ...home.own.limits, banks } } }
}
