// What wallets, tills and auditors ask a bank. node/bank/api/service.ts has the handlers, except for those of `returnTokens`
// and `redeem`. The bank's operator can do these two as well, so they are in node/bank/api/operations.ts.
import { limits } from '../../../proto/limits.ts'
import { refundsPerPage } from '../../../proto/payment/refund.ts'
import type { Role } from '../../../proto/records.ts'
import { group, groups, paymentFields, statement, tokenStates, tokens } from '../../platform/http/payment-schemas.ts'
import { bodyLimits, request } from '../../platform/http/request.ts'
import {
  amount,
  anyHex,
  count,
  countText,
  flag,
  hex,
  list,
  number,
  object,
  proof,
  report,
  text,
  time,
} from '../../platform/http/schemas.ts'

/** The roles that can have an account. */
export const partyRoles = ['user', 'vendor', 'auditor'] as const satisfies readonly Role[]
/** Most statements or answers in one request. */
const batchMax = 1_024

export const accountFields = { key: hex(32), name: text, role: { type: 'string', enum: partyRoles }, balance: amount }
export const accountState = { frozen: { const: true }, closed: { const: true } } as const
export const looseToken = object({ group, index: count, signature: hex(64) })
export const delivered = {
  publication: number,
  tokens: list(looseToken),
  proof,
}
export const order = hex(16)
export const orderCount = { type: 'integer', minimum: 1, maximum: limits.publicationTokens } as const
export const value = { ...amount, description: 'of each token; the base value by default' } as const
export const statementFormat = { type: 'string', enum: ['json', 'csv'] } as const

const tokenValueMax = { ...amount, description: 'of the largest tokens that the bank issues now' }
const reference = { type: 'string', description: 'names a refund among those of its payment' } as const
const refund = { entry: number, time, payment: hex(32), reference, amount, vendor: text, buyer: text }
const transferred = object({
  payload: hex(32),
  amount,
  state: { type: 'string', enum: ['paid', 'repeated', 'insufficient_funds', 'no_account', 'recalled'] },
})
const redeemed = object({
  record: hex(32),
  user: hex(32),
  number,
  tokens: count,
  amount,
  state: { type: 'string', enum: ['redeemed', 'repeated'] },
})
const givenUp = {
  type: 'object',
  description: 'places of payments whose money goes on to their holder, by the digest of their token block',
  propertyNames: hex(32),
  additionalProperties: list(count, limits.blockTransactions),
} as const

export const bankRequests = {
  withdraw: request(
    'POST /withdrawals',
    'tokens for money of the own account; answers once their publication is final',
    {
      access: ['user'],
      body: object({ order, count: orderCount }, { value }),
      answer: object({
        order,
        ...delivered,
        record: { type: 'string', description: 'the signed publication, in hex' },
        balance: amount,
        tokenValueMax,
      }),
    },
  ),
  transfer: request(
    'POST /transfers',
    'pays vendors from the account of the auditor that signed it; without transfers, says only since when the bank runs. recallUpTo: vendors can no longer bring what the calling auditor has signed up to this time',
    {
      access: ['auditor', 'vendor'],
      body: object({ transfers: list(statement, batchMax) }, { recallUpTo: count }),
      bodyLimit: bodyLimits.batch,
      answer: object({ results: list(transferred), balance: amount, startedAt: count }),
    },
  ),
  redeem: request('POST /redemptions', "money for consumed tokens, against the ledger's answers to the own blocks", {
    access: ['auditor', 'self'],
    body: object({ answers: list(anyHex(limits.clientFrameBytes), batchMax, 1) }, { givenUp }),
    bodyLimit: bodyLimits.batch,
    answer: object({ results: list(redeemed), balance: amount, startedAt: count }),
  }),
  returnTokens: request('POST /returns', 'unspent tokens back; what the ledger takes back is refunded', {
    access: ['user', 'self'],
    body: object({ groups, payment: object({ time, signature: hex(64), tokens }) }),
    bodyLimit: bodyLimits.payment,
    answer: object({
      return: number,
      digest: hex(32),
      record: hex(32),
      tokens: list(object({ serial: text, verdict: text, reason: text })),
      refundedTokens: count,
      refundedAmount: amount,
      /** Expired tokens whose value is in the account already. */
      creditedTokens: count,
      balance: amount,
    }),
  }),
  refund: request(
    'POST /refunds',
    "moves money for a redeemed payment from the vendor's account to the buyer's, once for each reference; without an amount, all that is left of the price",
    {
      access: ['vendor'],
      body: object({ payment: object(paymentFields) }, { amount, reference }),
      bodyLimit: bodyLimits.payment,
      answer: object({
        ...refund,
        state: { type: 'string', enum: ['refunded', 'repeated'] },
        price: amount,
        refunded: amount,
        balance: amount,
      }),
    },
  ),
  refunds: request(
    'GET /refunds',
    `refunds that the caller gave or got, oldest first. A page has ${refundsPerPage} at most; ask again with after= its last entry`,
    {
      access: ['user', 'vendor'],
      isScan: true,
      query: object({}, { after: countText }),
      answer: object({ refunds: list(object(refund)) }),
    },
  ),
  account: request('GET /account', 'the own account', {
    access: partyRoles,
    answer: object({ ...accountFields, tokenValueMax }, accountState),
  }),
  /** The bank describes this more closely, because the kinds of entries and the size of a page are its own. */
  statement: request('GET /statement', 'entries of the own account, oldest first', {
    access: partyRoles,
    isScan: true,
    query: object({}, { format: statementFormat, after: countText, from: countText, to: countText }),
    answer: report,
  }),

  // After the caller or the bank has lost its store:
  withdrawals: request(
    'GET /withdrawals',
    'own orders whose tokens have not expired; the same order again gives the same tokens; a recovered one got its name from the bank, which had lost its store and filled the order again',
    {
      access: ['user'],
      answer: object({
        orders: list(object({ order, count: orderCount, value: amount, publication: number, recovered: flag })),
      }),
    },
  ),
  tokenStates: tokenStates({ type: 'string', enum: ['unknown', 'queued', 'consumed'] }, 'bank'),
  starts: request(
    'GET /starts',
    'up to when the books went at every start after a time, and whether one was a recovery',
    {
      access: ['auditor', 'vendor'],
      query: object({ after: countText }),
      answer: object({ booksUpTo: count, hasRecovered: flag }),
    },
  ),
  transfers: request(
    'GET /transfers',
    'own transfers that were carried out, as they were signed, by payment: those after one, that of one, or only the newest that were signed before a time; a vendor gets those that paid it for one payment',
    {
      access: ['auditor', 'vendor'],
      query: object({}, { after: hex(32), payment: hex(32), newestBefore: { type: 'string', pattern: '^\\d{1,16}$' } }),
      answer: object({ transfers: list(statement) }),
    },
  ),
}
