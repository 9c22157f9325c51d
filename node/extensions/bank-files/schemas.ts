// JSON schemas of what wire.ts defines, for the operations that take it.
import { amount, count, flag, hex, list, number, object, signedAmount } from '../../platform/http/schemas.ts'
import { decisionActions, wireLimits } from './wire.ts'

export const field = { type: 'string', maxLength: wireLimits.fieldChars } as const
const longText = { type: 'string', maxLength: wireLimits.textChars } as const
const notZero = { ...signedAmount, not: { enum: ['0'] } }

export const wire = object(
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
    wires: { ...count, maximum: wireLimits.fileWires },
    digest: hex(32),
  },
  { isReport: flag, made: count },
)
export const fileName = { type: 'string', maxLength: 8_192 } as const
export const importOrder = object(
  { pages: list(head, 10_000, 1) },
  { files: list(fileName, 10_000), hasMore: flag, isEarly: flag, ignoresNumbers: flag, acceptsGap: field },
)
export const address = object({ town: field, country: field }, { street: field, building: field, postcode: field })
export const day = { type: 'string', pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}$' } as const
const payout = object(
  { id: field, source: field, amount: { ...amount, not: notZero.not }, iban: field, holder: field },
  { address, bic: field },
)
const payouts = list(payout, wireLimits.batchPayouts, 1)
export const batch = object(
  { id: field, number, time: count, iban: field, holder: field, bic: field, payouts },
  { address, date: day },
)
export const planned = object({ name: field, reviewed: object({ entry: count, decision: count }) })
export const decision = object(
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
