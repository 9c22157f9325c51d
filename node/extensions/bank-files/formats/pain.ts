// Writes a batch of payouts as pain.001.001.09, and reads such a file back. The file has all that a restore needs:
// PmtInfId ends with the batch's number, and each InstrId says whose money is paid.
// MsgId is the batch's id, and each EndToEndId a payout's (`PayoutIds`). BtchBookg is false, which asks the real bank for
// one entry for each payout.

import { MupibError } from '../../../../proto/errors.ts'
import type { PostalAddress } from '../../../../proto/joining/iban.ts'
import { type Currency, formatAmount, parseCurrency, parseMajor } from '../../../../proto/money.ts'
import { isoTime } from '../../../../proto/time.ts'
import type { Batch, PayoutOrder } from '../wire.ts'
import { type Element, elementsOf, first, messageKindOf, type Tag, textAt, xmlOf } from './xml.ts'

export const painKind = 'pain.001.001.09'

/** Nests a content under a path such as `CdtrAcct/Id/IBAN`. */
function at(path: string, content: Tag[1]): Tag {
  const [head, ...rest] = path.split('/')
  return [head!, rest.length === 0 ? content : [at(rest.join('/'), content)]]
}

/** The elements of a `PstlAdr`, in the order of the schema. */
const addressTags = { street: 'StrtNm', building: 'BldgNb', postcode: 'PstCd', town: 'TwnNm', country: 'Ctry' } as const

function partyOf(role: 'Dbtr' | 'Cdtr', holder: string, address: PostalAddress | undefined): Tag {
  const lines = Object.entries(addressTags).flatMap(([field, tag]) => {
    const text = address?.[field as keyof PostalAddress]
    return text ? [at(tag, text)] : []
  })
  return at(role, [at('Nm', holder), ...(address ? [at('PstlAdr', lines)] : [])])
}

const addressIn = (element: Element | undefined): PostalAddress | undefined =>
  element &&
  (Object.fromEntries(
    Object.entries(addressTags).map(([field, tag]) => [field, textAt(element, tag) || undefined]),
  ) as unknown as PostalAddress)

/** Formats an amount with the decimals of ISO 4217. A bank with other decimals pays only what these can express. */
function majorOf(amount: bigint, { code, decimals }: Currency): string {
  const usual = parseCurrency(code)
  return formatAmount((amount * 10n ** BigInt(usual.decimals)) / 10n ** BigInt(decimals), usual).split(' ')[0]!
}

/** Returns the file of a batch. The same batch always gives the same text. */
export function painOf(
  { id, number, time, iban, holder, bic, address, date, payouts }: Batch,
  currency: Currency,
): string {
  const total = payouts.reduce((sum, { amount }) => sum + BigInt(amount), 0n)
  const totals = [at('NbOfTxs', String(payouts.length)), at('CtrlSum', majorOf(total, currency))]
  const isSepa = currency.code === 'EUR'
  const transfer = (payout: PayoutOrder): Tag =>
    at('CdtTrfTxInf', [
      at('PmtId', [at('InstrId', payout.source), at('EndToEndId', payout.id)]),
      at(`Amt/InstdAmt Ccy="${currency.code}"`, majorOf(BigInt(payout.amount), currency)),
      ...(payout.bic ? [at('CdtrAgt/FinInstnId/BICFI', payout.bic)] : []),
      partyOf('Cdtr', payout.holder, payout.address),
      at('CdtrAcct/Id/IBAN', payout.iban),
      // Some statements show a transfer's text, but not its EndToEndId.
      at('RmtInf/Ustrd', `Payout ${payout.id}`),
    ])
  const document = at('CstmrCdtTrfInitn', [
    at('GrpHdr', [at('MsgId', id), at('CreDtTm', isoTime(time)), ...totals, at('InitgPty/Nm', holder)]),
    at('PmtInf', [
      at('PmtInfId', `${id}-${number}`),
      at('PmtMtd', 'TRF'),
      at('BtchBookg', 'false'),
      ...totals,
      ...(isSepa ? [at('PmtTpInf/SvcLvl/Cd', 'SEPA')] : []),
      at('ReqdExctnDt/Dt', date ?? isoTime(time).slice(0, 10)),
      partyOf('Dbtr', holder, address),
      at('DbtrAcct/Id/IBAN', iban),
      bic ? at('DbtrAgt/FinInstnId/BICFI', bic) : at('DbtrAgt/FinInstnId/Othr/Id', 'NOTPROVIDED'),
      at('ChrgBr', isSepa ? 'SLEV' : 'SHAR'),
      ...payouts.map(transfer),
    ]),
  ])
  const root = `Document xmlns="urn:iso:std:iso:20022:tech:xsd:${painKind}"`
  return `<?xml version="1.0" encoding="UTF-8"?>\n${xmlOf([root, [document]])}`
}

/** Reads a file that `painOf` has written. Throws `bad_input`, and like `elementsOf`. */
export function readPain(file: string, currency: Currency): Batch {
  const refusal = new MupibError('bad_input', `${file} is not a file as "mupib bank payout" writes it`)
  if (messageKindOf(file) !== painKind) throw refusal
  const payouts: PayoutOrder[] = []
  let root: Element | undefined
  for (const element of elementsOf(file, ['CdtTrfTxInf'])) {
    root ??= element
    if (element === root) continue
    if (first(element, 'Amt/InstdAmt')?.attributes.Ccy !== currency.code) throw refusal
    payouts.push({
      id: textAt(element, 'PmtId/EndToEndId'),
      source: textAt(element, 'PmtId/InstrId'),
      amount: String(parseMajor(textAt(element, 'Amt/InstdAmt'), currency.decimals)),
      iban: textAt(element, 'CdtrAcct/Id/IBAN'),
      holder: textAt(element, 'Cdtr/Nm'),
      address: addressIn(first(element, 'Cdtr/PstlAdr')),
      bic: textAt(element, 'CdtrAgt/FinInstnId/BICFI') || undefined,
    })
  }
  const text = (path: string): string => textAt(root, `CstmrCdtTrfInitn/${path}`)
  const [number, time] = [Number(/-(\d{1,6})$/.exec(text('PmtInf/PmtInfId'))?.[1]), Date.parse(text('GrpHdr/CreDtTm'))]
  const total = payouts.reduce((sum, { amount }) => sum + BigInt(amount), 0n)
  if (!(number > 0 && time > 0) || text('GrpHdr/CtrlSum') !== majorOf(total, currency)) throw refusal
  const debtor = {
    iban: text('PmtInf/DbtrAcct/Id/IBAN'),
    holder: text('PmtInf/Dbtr/Nm'),
    address: addressIn(first(root, 'CstmrCdtTrfInitn/PmtInf/Dbtr/PstlAdr')),
  }
  return {
    id: text('GrpHdr/MsgId'),
    number,
    time,
    date: text('PmtInf/ReqdExctnDt/Dt') || undefined,
    ...debtor,
    bic: text('PmtInf/DbtrAgt/FinInstnId/BICFI'),
    payouts,
  }
}
