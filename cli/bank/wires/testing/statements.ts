// Writes statements, reports and notifications, for tests and benchmarks. Amounts are cents, and negative for a debit.
import { crc32, deflateRawSync } from 'node:zlib'

export const bankIban = 'DE89370400440532013000'
export const senderIban = 'DE02120300000000202051'

export interface TestDetail {
  readonly amount?: number
  readonly name?: string
  readonly iban?: string
  readonly reference?: string
  readonly text?: string | readonly string[]
  readonly endToEndId?: string
  /** Adds RtrInf. */
  readonly isReturn?: boolean
  /** AddtlTxInf. */
  readonly remark?: string
}

/** Has one detail without an amount, unless `details` are given. */
export interface TestEntry extends TestDetail {
  readonly amount: number
  /** By default that of its statement. */
  readonly date?: string
  readonly status?: string
  readonly isReversal?: boolean
  /** The sub-family of its transaction code. */
  readonly code?: string
  readonly batch?: { readonly id: string; readonly count: number }
  readonly details?: readonly TestDetail[]
  readonly bankReference?: string
  /** AddtlNtryInf. */
  readonly note?: string
}

export interface TestStatement {
  readonly id: string
  readonly date: string
  readonly opening: number
  readonly entries: readonly TestEntry[]
  /** By default what the booked entries lead to. */
  readonly closing?: number
  readonly sequence?: number
  readonly made?: string
  readonly iban?: string
  readonly currency?: string
  /** The day of the opening balance; by default `date`. */
  readonly from?: string
  /** Balances between two pages are interim ones. */
  readonly page?: { readonly number: number; readonly isLast: boolean }
}

type Version = '02' | '04' | '08'

const tag = (name: string, content: string | number | undefined): string =>
  content === undefined
    ? ''
    : name.split('/').reduceRight((inner, step) => `<${step}>${inner}</${step}>`, String(content))
const escaped = (text: string): string => text.replaceAll('&', '&amp;').replaceAll('<', '&lt;')
const amountTag = (cents: number, currency: string): string =>
  `<Amt Ccy="${currency}">${(Math.abs(cents) / 100).toFixed(2)}</Amt>`
const directionTag = (cents: number): string => tag('CdtDbtInd', cents < 0 ? 'DBIT' : 'CRDT')

function detailXml(detail: TestDetail, isCredit: boolean, currency: string, version: Version): string {
  const { amount, name = 'A Sender', iban = isCredit ? senderIban : undefined, text = [] } = detail
  const side = isCredit ? 'Dbtr' : 'Cdtr'
  const amountXml = (cents: number): string =>
    version === '02'
      ? tag('AmtDtls/TxAmt', amountTag(cents, currency))
      : amountTag(cents, currency) + directionTag(cents)
  const lines = [text].flat().map(line => tag('Ustrd', escaped(line)))
  const parts = [
    tag('Refs/EndToEndId', detail.endToEndId ?? 'NOTPROVIDED'),
    amount === undefined ? '' : amountXml(amount),
    tag(
      'RltdPties',
      tag(`${side}${version === '08' ? '/Pty' : ''}/Nm`, escaped(name)) + tag(`${side}Acct/Id/IBAN`, iban || undefined),
    ),
    tag('RmtInf', lines.join('') + tag('Strd/CdtrRefInf/Ref', detail.reference)),
    tag('RtrInf/Rsn/Cd', detail.isReturn ? 'AC04' : undefined),
    tag('AddtlTxInf', detail.remark),
  ]
  return tag('TxDtls', parts.join(''))
}

function entryXml(entry: TestEntry, { date, currency = 'EUR' }: TestStatement, version: Version): string {
  const { amount, status = 'BOOK', isReversal, batch, details, ...detail } = entry
  const inner = (details ?? [detail]).map(of => detailXml(of, amount > 0, currency, version))
  const parts = [
    amountTag(amount, currency),
    directionTag(amount),
    tag('RvslInd', isReversal ? 'true' : undefined),
    tag(version === '08' ? 'Sts/Cd' : 'Sts', status),
    tag('BookgDt/Dt', entry.date ?? date),
    tag('ValDt/Dt', date),
    tag('AcctSvcrRef', entry.bankReference ?? 'NOTPROVIDED'),
    tag(
      'BkTxCd/Domn',
      tag('Cd', 'PMNT') + tag('Fmly', tag('Cd', amount > 0 ? 'RCDT' : 'ICDT') + tag('SubFmlyCd', entry.code ?? 'ESCT')),
    ),
    tag(
      'NtryDtls',
      (batch ? tag('Btch', tag('PmtInfId', batch.id) + tag('NbOfTxs', batch.count)) : '') + inner.join(''),
    ),
    tag('AddtlNtryInf', entry.note),
  ]
  return `${tag('Ntry', parts.join(''))}\n`
}

export const closingOf = ({ opening, entries, closing }: TestStatement): number =>
  closing ?? entries.reduce((sum, { amount, status = 'BOOK' }) => (status === 'BOOK' ? sum + amount : sum), opening)

function statementXml(statement: TestStatement, version: Version): string {
  const { id, date, opening, entries, sequence, page, from = date, iban = bankIban, currency = 'EUR' } = statement
  const balance = (code: string, cents: number, day: string): string =>
    tag('Bal', tag('Tp/CdOrPrtry/Cd', code) + amountTag(cents, currency) + directionTag(cents) + tag('Dt/Dt', day))
  const parts = [
    tag('Id', id),
    tag('StmtPgntn', page && tag('PgNb', page.number) + tag('LastPgInd', String(page.isLast))),
    tag('ElctrncSeqNb', sequence),
    tag('CreDtTm', statement.made ?? `${date}T23:00:00Z`),
    tag('Acct', tag('Id/IBAN', iban) + tag('Ccy', currency)),
    balance(page && page.number > 1 ? 'ITBD' : version === '02' ? 'PRCD' : 'OPBD', opening, from),
    balance(page?.isLast === false ? 'ITBD' : 'CLBD', closingOf(statement), date),
  ]
  return tag('Stmt', `${parts.join('')}\n${entries.map(entry => entryXml(entry, statement, version)).join('')}`)
}

/** Returns a file with these statements. */
export function camtOf(statements: readonly TestStatement[], version: Version = '08'): string {
  const header = tag('GrpHdr', tag('MsgId', 'message') + tag('CreDtTm', '2027-01-01T00:00:00Z'))
  const body = tag('BkToCstmrStmt', header + statements.map(of => statementXml(of, version)).join(''))
  return `<?xml version="1.0" encoding="UTF-8"?>\n<Document xmlns="urn:iso:std:iso:20022:tech:xsd:camt.053.001.${version}">${body}</Document>\n`
}

/** Turns a file of `camtOf` into camt.052. */
export const asReport = (text: string): string =>
  text
    .replace('camt.053', 'camt.052')
    .replaceAll('BkToCstmrStmt', 'BkToCstmrAcctRpt')
    .replace(/(<\/?)Stmt(?=>|Pgntn)/g, '$1Rpt')

/** Turns it into camt.054, which has no balances. */
export const asNotification = (text: string): string =>
  text
    .replace('camt.053', 'camt.054')
    .replaceAll('BkToCstmrStmt', 'BkToCstmrDbtCdtNtfctn')
    .replace(/(<\/?)Stmt>/g, '$1Ntfctn>')
    .replace(/<Bal>.*<\/Bal>/g, '')

/** Returns a ZIP archive. With `size`, it declares that for each file. */
export function zipOf(files: Record<string, string | Buffer>, size?: number): Buffer {
  const words = (...values: number[]) => Buffer.from(Uint32Array.from(values).buffer)
  const [bodies, directory]: [Buffer[], Buffer[]] = [[], []]
  for (const [name, text] of Object.entries(files)) {
    const [plain, packed] = [Buffer.from(text), text.length > 0 ? deflateRawSync(text) : Buffer.alloc(0)]
    const shared = Buffer.concat([
      Buffer.of(20, 0, 0, 0, 8, 0),
      words(0, crc32(plain), packed.length, size ?? plain.length, name.length),
    ])
    const offset = Buffer.concat(bodies).length
    directory.push(words(0x02014b50), Buffer.of(20, 0), shared, Buffer.alloc(10), words(offset), Buffer.from(name))
    bodies.push(words(0x04034b50), shared, Buffer.from(name), packed)
  }
  const [body, listing] = [Buffer.concat(bodies), Buffer.concat(directory)]
  return Buffer.concat([
    body,
    listing,
    words(0x06054b50, 0, Object.keys(files).length * 0x10001, listing.length, body.length),
    Buffer.alloc(2),
  ])
}
