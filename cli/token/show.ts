// Collects a token's history: from any validator its publication, where it was consumed, and the verdict; from the
// bank in the same directory, when it was paid for.
import { join } from 'node:path'
import { type CallLimits, ownService, readPage, replyBytes, silentMs } from '../../node/common/http/client.ts'
import { identityOf, runningService } from '../../node/common/party/party-home.ts'
import { statOf } from '../../node/common/runtime/files.ts'
import { MupibError } from '../../proto/errors.ts'
import { FieldReader } from '../../proto/field-reader.ts'
import { parseSerial } from '../../proto/serial.ts'
import type { TokenVerdict, TransactionVerdict } from '../../proto/verdict.ts'
import { type Asked, askValidator } from '../node/status.ts'

interface Consumed {
  readonly record: string
  readonly kind: string
  readonly by: string
  readonly user: string
  readonly number: number
  readonly height: number
  readonly transaction: number
  readonly payload: string
}

interface Published {
  readonly serial: string
  readonly state: string
  readonly bank: string
  readonly value: string
  readonly issuedAt: string
  readonly payBy: string
  readonly expiry: string
  readonly hash: string
  readonly consumed?: Consumed
}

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

/**
 * Throws `usage` for an invalid serial, `not_found` for a token that was never published, `unreachable`. `onGap` hears
 * if the bank does not answer.
 */
export async function showToken(asked: Asked, serial: string, onGap?: (note: string) => void): Promise<TokenHistory> {
  const { bank } = parseSerial(serial)
  const history = await askValidator(asked, (http, limits) => historyAt(http, serial, limits))
  if (!history.consumed || asked.http !== undefined) return history
  const unknown = ({ message }: Error) => void onGap?.(`the bank did not say if the token was redeemed: ${message}`)
  const redemption = await redemptionOf(asked.dir, bank, history.consumed.record).catch(unknown)
  return { ...history, ...(redemption && { redemption }) }
}

/** Returns what one validator says of a token, and nothing that it adds. Throws `malformed`, and like `readPage`. */
export async function publishedAt(http: string, serial: string, limits: CallLimits): Promise<Published> {
  const path = `/tokens/${encodeURIComponent(serial)}`
  const page = await readPage(http, path, { ...limits, replyBytesMax: replyBytes.short })
  const fields = new FieldReader(page, `the answer of ${http}`, 'malformed')
  return {
    serial,
    state: fields.oneOf('state', ['unspent', 'consumed', 'expired']),
    bank: parseSerial(serial).bank,
    value: fields.text('value'),
    issuedAt: fields.text('issuedAt'),
    payBy: fields.text('payBy'),
    expiry: fields.text('expiry'),
    hash: fields.hex('hash', 32),
    ...(fields.has('consumed') && { consumed: readConsumed(fields.object('consumed')) }),
  }
}

const readConsumed = (fields: FieldReader): Consumed => ({
  record: fields.hex('record', 32),
  kind: fields.text('kind'),
  by: fields.text('by'),
  user: fields.hex('user', 32),
  number: fields.integer('number', 1, Number.MAX_SAFE_INTEGER),
  height: fields.integer('height', 1, Number.MAX_SAFE_INTEGER),
  transaction: fields.integer('transaction', 0, Number.MAX_SAFE_INTEGER),
  payload: fields.hex('payload', 32),
})

async function historyAt(http: string, serial: string, limits: CallLimits): Promise<TokenHistory> {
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
  const { verdict, reason, use, charged } = decided
  return {
    ...token,
    block: { height, digest: block.digest, time: block.time },
    verdict: { verdict, reason, use, charged, pending: payment.pending },
  }
}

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
