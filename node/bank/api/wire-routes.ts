// The bank's routes for its real account. All are for the operator alone.
import type { FastifyInstance } from 'fastify'
import { amount, count, hex, list, number, object, report, route, signedAmount } from '../../common/http/schemas.ts'
import { bodyLimits, operatorScan } from '../../common/http/server.ts'
import type { Bank } from '../bank.ts'
import type { WireOperations } from '../wires/operations.ts'
import { decisionActions, wireLimits } from '../wires/wire.ts'
import { checkSignedSince } from './refusals.ts'
import { wirePaths } from './wire-paths.ts'

const field = { type: 'string', maxLength: wireLimits.fieldChars } as const
const longText = { type: 'string', maxLength: wireLimits.textChars } as const
const flag = { type: 'boolean' } as const
const notZero = { ...signedAmount, not: { enum: ['0'] } }

const wire = object(
  {
    position: { type: 'string', pattern: '^[0-9]{1,7}(\\.[0-9]{1,7})?$' },
    amount: notZero,
    date: field,
    name: field,
    iban: field,
    reference: field,
    text: longText,
    note: longText,
    endToEndId: field,
    batchId: field,
    bankReference: field,
    isReturn: flag,
    isSum: flag,
    isFee: flag,
  },
  { parts: list(object({ amount: field, text: field }), wireLimits.shownParts) },
)
const head = object(
  {
    id: field,
    page: number,
    sequence: count,
    account: field,
    currency: field,
    opening: signedAmount,
    closing: signedAmount,
    openingDate: field,
    closingDate: field,
    wires: count,
    digest: hex(32),
  },
  { isReport: flag },
)
const gap = object({ id: field, from: field, to: field, amount: signedAmount })
const placement = object(
  { version: count, starts: list(object({ day: field, balance: signedAmount }), 10_000), from: field, to: field },
  { day: field, closes: flag, hasMore: flag, gap },
)
const mark = object(
  {},
  { repeats: field, doubt: { type: 'string', enum: ['late', 'maybe_repeat'] }, rivals: longText, gap: field },
)
const address = object({ town: field, country: field }, { street: field, building: field, postcode: field })
const day = { type: 'string', pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}$' } as const
const payout = object(
  { id: field, source: field, amount: { ...amount, not: notZero.not }, iban: field, holder: field },
  { address, bic: field },
)
const payouts = list(payout, wireLimits.batchPayouts, 1)
const batch = object(
  { id: field, number, time: count, iban: field, holder: field, bic: field, payouts },
  { address, date: day },
)
const planned = object({ name: field, reviewed: object({ entry: count, decision: count }) })
const decision = object(
  {
    number,
    time: count,
    action: { type: 'string', enum: decisionActions },
    subject: field,
    target: field,
  },
  {
    except: list(field, wireLimits.batchPayouts),
    corrects: flag,
    subjectPrint: field,
    targetPrint: field,
    isOfRepeat: flag,
  },
)

/** For each operation: whether it books, what it does, and its body. */
const routes: Record<keyof WireOperations, readonly ['books' | 'reads', string, object]> = {
  realAccount: ['reads', "the bank's real account, its currency, its last statement, and its gaps", object({})],
  history: [
    'reads',
    'the booked statements that a new one may overlap',
    object({ heads: list(head, 10_000, 1), from: field, to: field }),
  ],
  list: [
    'reads',
    `up to ${wireLimits.pageWires} credits and debits after an id, and how each was booked`,
    object({}, { statement: field, after: field }),
  ],
  addDetails: [
    'books',
    'books sums as their details, now or once a statement has them',
    object({
      entries: list(
        object({ wires: list(wire, wireLimits.detailWires, 1) }, { of: field, twins: count }),
        wireLimits.detailWires,
      ),
    }),
  ],
  importPart: [
    'books',
    'books a part of a statement of the real account, once',
    object(
      { head, from: count, wires: list(wire, wireLimits.partWires), ignoresSequence: flag },
      { placement, marks: list(mark, wireLimits.partWires) },
    ),
  ],
  waiting: [
    'reads',
    `up to ${wireLimits.pageWires} waiting credits and debits, after a number`,
    object({ after: count }),
  ],
  decisions: ['reads', "the operator's decisions about entries, payouts and gaps", object({})],
  decide: [
    'books',
    'books the next such decision, once',
    object({ decision, isRestored: flag }, { skips: flag, knowsGap: flag }),
  ],
  setPayee: [
    'books',
    "sets where an account's payouts go; an empty IBAN ends them",
    object({ account: hex(32), iban: field, holder: field, time: count }, { reserve: amount, address, bic: field }),
  ],
  planBatch: [
    'reads',
    'the batch of payouts with a name, or a plan for it',
    object({ name: field }, { previous: object({ id: field, digest: hex(32) }), date: day }),
  ],
  bookBatch: [
    'books',
    'books a planned batch, or one from a kept file, once',
    object({ batch }, { planned, skips: flag }),
  ],
  payouts: ['reads', 'the payouts of a batch, or all pending ones', object({}, { batch: field })],
}

export function addWireRoutes(server: FastifyInstance, bank: Bank): void {
  for (const [name, [effect, about, body]] of Object.entries(routes)) {
    const operation = bank.wires[name as keyof WireOperations] as (body: unknown) => Promise<object>
    const options = {
      schema: route(about, report, { body }),
      ...(effect === 'reads' && operatorScan),
      bodyLimit: bodyLimits.batch,
    }
    server.post(wirePaths[name as keyof WireOperations], options, (request, reply) => {
      if (effect === 'reads') return operation(request.body)
      checkSignedSince(request, bank.startedAt)
      return bank.refusals.guard(reply, () => operation(request.body))
    })
  }
}
