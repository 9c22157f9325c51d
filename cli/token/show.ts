// Collects a token's history: from the validators its publication, where it was consumed, and the verdict; from the
// bank in the same directory, when it was paid for.
//
// Limit: The ledger proves that a token was used, never that it is unused. With `--http`, this command believes that
// one validator. A token's dates, the details of its use, and the owner of a certificate newer than genesis are always
// one validator's word; `token proof` verifies the verdict.
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { identityOf, runningService } from '../../node/party/party-home.ts'
import { type CallLimits, ownService, readPage, silentMs } from '../../node/platform/http/client.ts'
import type { ValidatorAddress } from '../../node/platform/http/validator-address.ts'
import { genesisFileOf, statOf } from '../../node/platform/runtime/files.ts'
import { readGenesis } from '../../node/platform/runtime/network-files.ts'
import { faultsTolerated } from '../../proto/chain.ts'
import { MupibError } from '../../proto/errors.ts'
import { parseSerial } from '../../proto/serial.ts'
import type { TokenVerdict, TransactionVerdict } from '../../proto/verdict.ts'
import { type Asked, addressesOf, askValidator } from '../node/status.ts'
import { noUseError, proofAt } from './proof.ts'
import { type Published, publishedAt } from './published.ts'

/**
 * The result of `token show`. Block and verdict are there only if it was consumed, the redemption only if its bank's
 * books are at hand.
 */
export interface TokenHistory extends Published {
  readonly block?: { readonly height: number; readonly digest: string; readonly time: string }
  readonly verdict?: Pick<TokenVerdict, 'verdict' | 'reason' | 'use' | 'charged'> & { readonly pending: boolean }
  /** When the bank paid the auditor for it. */
  readonly redemption?: { readonly time: string; readonly auditor: string; readonly record: string }
}

type AskedWithGenesis = Asked & { readonly genesis?: string | undefined }

/**
 * Throws `usage` for an invalid serial, `not_found` for a token that was never published, `unreachable`. `onGap` hears
 * if the bank does not answer.
 */
export async function showToken(
  asked: AskedWithGenesis,
  serial: string,
  onGap?: (note: string) => void,
): Promise<TokenHistory> {
  const { bank } = parseSerial(serial)
  const history = await agreedHistory(asked, serial)
  if (!history.consumed || asked.http !== undefined) return history
  const unknown = ({ message }: Error) => void onGap?.(`the bank did not say if the token was redeemed: ${message}`)
  const redemption = await redemptionOf(asked.dir, bank, history.consumed.record).catch(unknown)
  return { ...history, ...(redemption && { redemption }) }
}

/**
 * Any validator may lag or lie, so of several, one that proves a use wins. Otherwise the token is unused up to the highest
 * block that more than the tolerated faults have reached, and as many have to agree on its state and value.
 */
async function agreedHistory(asked: AskedWithGenesis, serial: string): Promise<TokenHistory> {
  const { length: validators } = addressesOf(asked)
  // A console that has only addresses has no genesis, and so can verify nothing.
  const file = asked.genesis ?? (asked.nodes ? undefined : genesisFileOf(asked.dir))
  const genesis = validators > 1 && file !== undefined && readGenesis(file)
  const unused = new Map<ValidatorAddress, Published>()
  return askValidator(asked, async (http, limits) => {
    const history = await historyAt(http, serial, limits)
    if (!history.consumed) {
      unused.set(http, history)
      throw noUseError(http, serial)
    }
    if (!genesis) return history
    const { record, transaction, token } = (await proofAt(http, serial, genesis, {}, limits)).proved
    if (record.record !== history.consumed.record)
      throw new MupibError('bad_proof', `the validator at ${http} names a block that did not consume ${serial}`)
    return { ...history, verdict: verdictOf(token!, transaction!) }
  }).catch(error => {
    const faults = faultsTolerated(validators)
    const told = [...unused.values()].sort((a, b) => (b.height ?? 0) - (a.height ?? 0))
    const isShared = (one: Published): boolean =>
      told.filter(other => isDeepStrictEqual({ ...one, height: 0 }, { ...other, height: 0 })).length > faults
    const agreed = told.slice(faults).find(isShared)
    if (!agreed || error.code === 'pruned') throw error
    return agreed
  })
}

async function historyAt(http: ValidatorAddress, serial: string, limits: CallLimits): Promise<TokenHistory> {
  const { publication, index } = parseSerial(serial)
  const token = await publishedAt(http, serial, limits)
  if (!token.consumed) return token
  const { record, height, transaction } = token.consumed
  const [blocks, { payments }] = await Promise.all([
    readPage<NonNullable<TokenHistory['block']>[]>(http, `/blocks?from=${height}&limit=1`, limits),
    readPage<{ payments?: TransactionVerdict[] }>(http, `/records/${record}`, limits),
  ])
  const block = blocks[0]
  const payment = payments?.[transaction]
  // a validator may send anything
  const tokens: readonly (TokenVerdict | null)[] = Array.isArray(payment?.tokens) ? payment.tokens : []
  const decided = tokens.find(
    judged => judged?.publication === publication && judged.index === index && judged.use === 'consumed',
  )
  if (!block || !payment || !decided)
    throw new MupibError('bad_proof', `the validator at ${http} names a block that did not consume ${serial}`)
  return {
    ...token,
    block: { height, digest: block.digest, time: block.time },
    verdict: verdictOf(decided, payment),
  }
}

const verdictOf = (
  { verdict, reason, use, charged }: TokenVerdict,
  { pending }: TransactionVerdict,
): NonNullable<TokenHistory['verdict']> => ({ verdict, reason, use, charged, pending })

type Redemption = NonNullable<TokenHistory['redemption']>

/**
 * Returns the bank's entry for the block that consumed a token, if the bank in the directory is running. Only its
 * operator sees its books.
 */
async function redemptionOf(dir: string, issuer: string, record: string): Promise<Redemption | undefined> {
  if (statOf(join(dir, 'bank', 'config.json')) === undefined) return undefined
  const running = runningService(dir, 'bank')
  if (!running) return undefined
  const { openBankHome } = await import('../../node/bank/home.ts')
  const home = openBankHome(dir)
  // a block may hold tokens of several banks, and each pays only for its own
  if (home.name !== issuer) return undefined
  const bank = ownService(identityOf(home), running.http, { limitMs: silentMs })
  const { redemption: entry } = await bank<{ redemption?: Redemption }>('GET', `/redemptions/${record}`)
  return entry && { time: entry.time, auditor: entry.auditor, record }
}
