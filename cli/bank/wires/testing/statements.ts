// Writes statements in camt.053, for tests and benchmarks. Amounts are cents, and negative for a debit.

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
}

export interface TestStatement {
  readonly id: string
  readonly date: string
  readonly opening: number
  readonly entries: readonly TestEntry[]
  /** By default what the booked entries lead to. */
  readonly closing?: number
  readonly sequence?: number
  readonly iban?: string
  readonly currency?: string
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
    tag('AcctSvcrRef', 'NOTPROVIDED'),
    tag(
      'BkTxCd/Domn',
      tag('Cd', 'PMNT') + tag('Fmly', tag('Cd', amount > 0 ? 'RCDT' : 'ICDT') + tag('SubFmlyCd', entry.code ?? 'ESCT')),
    ),
    tag(
      'NtryDtls',
      (batch ? tag('Btch', tag('PmtInfId', batch.id) + tag('NbOfTxs', batch.count)) : '') + inner.join(''),
    ),
  ]
  return `${tag('Ntry', parts.join(''))}\n`
}

export const closingOf = ({ opening, entries, closing }: TestStatement): number =>
  closing ?? entries.reduce((sum, { amount, status = 'BOOK' }) => (status === 'BOOK' ? sum + amount : sum), opening)

function statementXml(statement: TestStatement, version: Version): string {
  const { id, date, opening, entries, sequence, iban = bankIban, currency = 'EUR' } = statement
  const balance = (code: string, cents: number): string =>
    tag('Bal', tag('Tp/CdOrPrtry/Cd', code) + amountTag(cents, currency) + directionTag(cents) + tag('Dt/Dt', date))
  const parts = [
    tag('Id', id),
    tag('ElctrncSeqNb', sequence),
    tag('CreDtTm', `${date}T23:00:00Z`),
    tag('Acct', tag('Id/IBAN', iban) + tag('Ccy', currency)),
    balance(version === '02' ? 'PRCD' : 'OPBD', opening),
    balance('CLBD', closingOf(statement)),
  ]
  return tag('Stmt', `${parts.join('')}\n${entries.map(entry => entryXml(entry, statement, version)).join('')}`)
}

/** Returns a file with these statements. */
export function camtOf(statements: readonly TestStatement[], version: Version = '08'): string {
  const header = tag('GrpHdr', tag('MsgId', 'message') + tag('CreDtTm', '2027-01-01T00:00:00Z'))
  const body = tag('BkToCstmrStmt', header + statements.map(of => statementXml(of, version)).join(''))
  return `<?xml version="1.0" encoding="UTF-8"?>\n<Document xmlns="urn:iso:std:iso:20022:tech:xsd:camt.053.001.${version}">${body}</Document>\n`
}
