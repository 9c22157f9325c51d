// An auditor's config.json, in addition to what all parties have: {"trust": {"w0", "model", "rounding"},
// "withholding": ρ in basis points, "bank", "early": {"share"}, "limits": {"user", "banks": {NAME: amount}},
// "requireAccount", "groupCommit"}.
import { MupibError } from '../../proto/errors.ts'
import type { FieldReader } from '../../proto/field-reader.ts'
import { limits } from '../../proto/limits.ts'
import { type Rounding, roundings, type TrustModel, trustModels } from '../../proto/records.ts'
import { openActorHome } from '../common/party/party-home.ts'
import type { AuditorHome, AuditorSettings } from './context.ts'

const defaultW0 = 100
/** ρ = 20 % (Table 2 of the first paper). */
const defaultWithholdingBp = 2_000

function readTerms(config: FieldReader): AuditorSettings['terms'] {
  const trust = config.object('trust')
  const terms = {
    // A block of W0 tokens plus one more payment must still fit into a record.
    w0: trust.integer('w0', 1, limits.blockTokens - limits.paymentTokens, defaultW0),
    model: trust.oneOf('model', Object.keys(trustModels) as TrustModel[], 'neutral'),
    rounding: trust.oneOf('rounding', Object.keys(roundings) as Rounding[], 'floor'),
  }
  trust.end()
  return terms
}

function readEarly(config: FieldReader): AuditorSettings['early'] {
  if (!config.has('early')) return undefined
  const early = config.object('early')
  const shareBp = early.integer('share', 1, 10_000)
  early.end()
  return { shareBp }
}

/** Reads amounts by the names of banks. */
function readBankLimits(config: FieldReader): Map<string, bigint> {
  const banks = config.object('banks')
  const read = banks.names().map(name => [name, banks.amount(name, limits.amount)] as const)
  banks.end()
  return new Map(read)
}

function readLimits(config: FieldReader): Pick<AuditorSettings, 'userLimit' | 'bankLimits'> {
  const fields = config.object('limits')
  const userLimit = fields.has('user') ? fields.amount('user', limits.amount) : undefined
  const bankLimits = readBankLimits(fields)
  fields.end()
  return { userLimit, bankLimits }
}

/**
 * Opens an auditor's home: `dir` is its own folder, or a network's with `folder` for one of its auditors. Throws
 * `bad_config`, `bad_genesis`, `bad_key`, `permission`.
 */
export function openAuditorHome(dir: string): AuditorHome {
  const home = openActorHome(dir, 'auditor', config => ({
    terms: readTerms(config),
    withholdingBp: config.integer('withholding', 0, 10_000, defaultWithholdingBp),
    bank: config.has('bank') ? config.text('bank') : undefined,
    early: readEarly(config),
    groupCommit: config.boolean('groupCommit', false),
    requiresAccount: config.boolean('requireAccount', false),
    ...readLimits(config),
  }))
  const bank = home.own.bank ?? home.members.all('bank')[0]?.name
  if (bank === undefined)
    throw new MupibError('bad_config', 'genesis names no bank, and neither does the config', { field: 'bank' })
  // Banks in genesis are accepted without a limit by default. A bank that was admitted later must be listed in the
  // config.
  const founders = home.genesis.members.filter(({ role }) => role === 'bank')
  const accepted = founders.map(({ name }) => [name, limits.amount] as const)
  return { ...home, own: { ...home.own, bank, bankLimits: new Map([...accepted, ...home.own.bankLimits]) } }
}
