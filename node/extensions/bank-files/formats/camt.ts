// Reads statements (camt.053), reports (camt.052) and notifications (camt.054), and checks that each adds up.
// It reads versions 02 and later, also in the Austrian namespace, and only entries that the real bank has booked. A file
// may be in UTF-8, UTF-16, or the code page that it declares. An entry with several details is split if
// their amounts add up to it, and is otherwise one sum.
import { createHash } from 'node:crypto'
import { MupibError } from '../../../../proto/errors.ts'
import { limits } from '../../../../proto/limits.ts'
import { type Currency, formatAmount, parseCurrency, parseMajor } from '../../../../proto/money.ts'
import { type StatementHead, type Wire, wireLimits } from '../wire.ts'
import {
  all,
  archiveIn,
  type Element,
  elementsOf,
  first,
  messageKindOf,
  nameOf,
  type Source,
  startOf,
  textAt,
} from './xml.ts'

const readKinds = /^camt\.05[234]\.001\.(?!0[01])\d\d$/
const containers = ['Stmt', 'Rpt', 'Ntfctn']

/** Codes of a transaction that undoes another: returned, refunded, and cancelled on request. */
const returnCodes = ['RRTN', 'ARET', 'RPCR', 'UPDD']
const feeCodes = ['CHRG', 'FEES', 'COMM', 'COME', 'COMI', 'COMT']

export interface Statement {
  readonly file: string
  /** It has no balances, and only gives the details of entries that a statement books. */
  readonly isNotification: boolean
  /** Whether no page of its statement follows, if the real bank says. */
  readonly isLastPage: boolean | undefined
  /** It is a report that the real bank has made before its last day ended, or that does not say when. */
  readonly isEarly: boolean
  readonly head: StatementHead
  readonly wires: readonly Wire[]
  /** Sums of the booked entries, in minor units. */
  readonly credits: bigint
  readonly debits: bigint
  /** The number of entries that are left out, because the real bank has not booked them yet. */
  readonly notBooked: number
  /** Why the statement cannot be booked. A fault does not concern the file's other accounts. */
  readonly fault: string | undefined
}

interface Balance {
  readonly amount: bigint
  readonly date: string
}

/** What one `TxDtls` says. The parties are of both sides, because only its entry tells the direction. */
interface Detail extends Pick<Wire, 'reference' | 'text' | 'note' | 'endToEndId' | 'batchId' | 'isReturn' | 'isFee'> {
  readonly amount: { readonly text: string; readonly currency: string | undefined }
  readonly direction: string
  readonly debtor: Pick<Wire, 'name' | 'iban'>
  readonly creditor: Pick<Wire, 'name' | 'iban'>
}

/** Puts a text on one line. Returns a copy, since a part of a string would keep its whole piece of the file in memory. */
const kept = (text: string, charsMax: number = wireLimits.fieldChars): string =>
  text && Buffer.from(text.replace(/\s+/g, ' ').trim().slice(0, charsMax)).toString()

const joined = (element: Element | undefined, ...paths: readonly string[]): string =>
  kept(paths.flatMap(path => all(element, path).map(({ text }) => text)).join(' '), wireLimits.textChars)

const dayOf = (date: Element | undefined): string => kept(textAt(date, 'Dt', 'DtTm'), 10)

const isTrue = (text: string): boolean => text === 'true' || text === '1'

const hasCode = (element: Element | undefined, codes: readonly string[]): boolean =>
  codes.includes(textAt(element, 'BkTxCd/Domn/Fmly/SubFmlyCd'))

function detailOf(element: Element | undefined): Detail {
  const amount = first(element, 'Amt') ?? first(element, 'AmtDtls/TxAmt/Amt')
  const parties = first(element, 'RltdPties')
  const party = (side: string): Detail['debtor'] => ({
    name: kept(textAt(parties, `${side}/Nm`, `${side}/Pty/Nm`)),
    iban: kept(textAt(parties, `${side}Acct/Id/IBAN`).toUpperCase()),
  })
  return {
    amount: { text: kept(amount?.text ?? ''), currency: amount?.attributes.Ccy },
    direction: textAt(element, 'CdtDbtInd'),
    debtor: party('Dbtr'),
    creditor: party('Cdtr'),
    reference: kept(joined(element, 'RmtInf/Strd/CdtrRefInf/Ref')),
    text: joined(element, 'RmtInf/Ustrd', 'RmtInf/Strd/AddtlRmtInf'),
    note: joined(element, 'AddtlTxInf'),
    endToEndId: kept(textAt(element, 'Refs/EndToEndId')),
    batchId: kept(joined(element, 'Refs/PmtInfId', 'Refs/MsgId')),
    isReturn: first(element, 'RtrInf') !== undefined || hasCode(element, returnCodes),
    isFee: hasCode(element, feeCodes),
  }
}

const noDetail = detailOf(undefined)

/** Collects the entries of one statement, report or notification. */
class StatementReader {
  readonly wires: Wire[] = []
  readonly #element: Element
  readonly #currency: Currency
  #entries = 0
  #notBooked = 0
  #credits = 0n
  #debits = 0n
  #fault: string | undefined

  /** `element` has its account and balances by now, because they precede the entries. */
  constructor(element: Element, own: Currency | undefined, entry?: Element) {
    this.#element = element
    const named =
      textAt(element, 'Acct/Ccy') ||
      ((first(element, 'Bal/Amt') ?? first(entry, 'Amt'))?.attributes.Ccy ?? own?.code ?? '')
    const isCode = /^[A-Z]{3}$/.test(named)
    if (!isCode) this.#fault = 'it names no currency'
    this.#currency =
      own?.code === named ? own : { code: kept(named), decimals: isCode ? parseCurrency(named).decimals : 2 }
  }

  /** Returns a signed amount in minor units, or what is wrong with it. */
  #amountOf({ text, currency }: Detail['amount'], direction: string): bigint | string {
    if (currency !== this.#currency.code)
      return `is in ${currency ?? 'no currency'}, and the account's currency is ${this.#currency.code}`
    if (direction !== 'CRDT' && direction !== 'DBIT') return 'is neither a credit nor a debit'
    try {
      // XML Schema also allows "+5", "5." and ".5".
      const amount = parseMajor(
        text
          .replace(/^\+/, '')
          .replace(/^\.(?=\d)/, '0.')
          .replace(/\.$/, ''),
        this.#currency.decimals,
      )
      return direction === 'CRDT' ? amount : -amount
    } catch {
      return `has "${text}", which is no amount in ${this.#currency.code}`
    }
  }

  /** Returns the amount of an entry or a balance. If it has none, notes the fault and returns 0. */
  #requiredAmount(element: Element, what: string): bigint {
    const given = { text: kept(textAt(element, 'Amt')), currency: first(element, 'Amt')?.attributes.Ccy }
    const amount = this.#amountOf(given, textAt(element, 'CdtDbtInd'))
    if (typeof amount === 'bigint') return amount
    this.#fault ??= `${what} ${amount}`
    return 0n
  }

  /** Takes the entry or its details, never both. */
  addEntry(entry: Element, details: readonly Detail[]): void {
    const position = String(++this.#entries)
    const status = textAt(entry, 'Sts/Cd', 'Sts')
    if (status !== 'BOOK') {
      this.#notBooked += 1
      return
    }
    const amount = this.#requiredAmount(entry, `entry ${position}`)
    if (amount > 0n) this.#credits += amount
    else this.#debits -= amount
    const batchId = kept(joined(entry, 'NtryDtls/Btch/PmtInfId', 'NtryDtls/Btch/MsgId'))
    const shared = {
      date: dayOf(first(entry, 'BookgDt')),
      bankReference: kept(textAt(entry, 'AcctSvcrRef', 'NtryRef')),
    }
    const isReturn = isTrue(textAt(entry, 'RvslInd')) || hasCode(entry, returnCodes)
    const isFee = hasCode(entry, feeCodes)
    const add = (position: string, amount: bigint, detail: Detail, parts?: Wire['parts']): void => {
      const { reference, text, note, endToEndId } = detail
      const { name, iban } = amount > 0n ? detail.debtor : detail.creditor
      const texts = { name, iban, reference, text, note, endToEndId, batchId: batchId || detail.batchId }
      const marks = { isReturn: isReturn || detail.isReturn, isSum: parts !== undefined, isFee: isFee || detail.isFee }
      if (amount !== 0n)
        this.wires.push({
          position,
          amount: String(amount),
          ...shared,
          ...texts,
          ...marks,
          ...(parts?.length && { parts }),
        })
    }
    const note = joined(entry, 'AddtlNtryInf')
    const [detail = noDetail] = details
    // The amount of a single detail may be the one before fees or exchange. The entry says what has moved.
    if (details.length <= 1 && Number(textAt(entry, 'NtryDtls/Btch/NbOfTxs')) <= 1) {
      add(position, amount, {
        ...detail,
        note:
          detail.note && note && detail.note !== note
            ? kept(`${detail.note} / ${note}`, wireLimits.textChars)
            : detail.note || note,
      })
      return
    }
    const parts = details.map(of => this.#amountOf(of.amount, of.direction || textAt(entry, 'CdtDbtInd')))
    const known = parts.filter(part => typeof part === 'bigint')
    if (known.length === parts.length && known.reduce((sum, part) => sum + part, 0n) === amount)
      for (const [at, part] of known.entries()) add(`${position}.${at + 1}`, part, details[at]!)
    else {
      const shown = details.map(({ debtor, creditor, reference, text }, at) => ({
        amount: typeof parts[at] === 'bigint' ? String(parts[at]) : '',
        text: kept(`${reference || text} ${(amount > 0n ? debtor : creditor).name}`),
      }))
      add(position, amount, { ...noDetail, note, endToEndId: detail.endToEndId, batchId: detail.batchId }, shown)
    }
  }

  /** Returns the opening and the closing balance. Pages and reports have interim ones, alone or beside those of the day. */
  #balances(): [Balance, Balance] {
    const coded = (...codes: string[]): Element[] =>
      codes.flatMap(code => all(this.#element, 'Bal').filter(of => textAt(of, 'Tp/CdOrPrtry/Cd') === code))
    const read = (found: Element | undefined, what: string): Balance => {
      const date = dayOf(first(found, 'Dt'))
      if (!/^\d{4}-\d\d-\d\d$/.test(date) || Number.isNaN(Date.parse(date)))
        this.#fault ??= `it has no ${what} with a date`
      return { amount: found ? this.#requiredAmount(found, `its ${what}`) : 0n, date }
    }
    const [openings, closings] = [coded('OPBD', 'PRCD', 'ITBD'), coded('CLBD', 'ITBD')]
    const pairs = openings
      .slice(0, 8)
      .flatMap(one => closings.slice(0, 8).flatMap(other => (one === other ? [] : [[one, other]])))
    const amountOf = (balance: Element | undefined): bigint | string =>
      this.#amountOf(
        { text: textAt(balance, 'Amt'), currency: first(balance, 'Amt')?.attributes.Ccy },
        textAt(balance, 'CdtDbtInd'),
      )
    const addsUp = ([opening, closing]: Element[]): boolean => {
      const amount = amountOf(opening)
      return typeof amount === 'bigint' && amount + this.#credits - this.#debits === amountOf(closing)
    }
    const [opening, closing] = pairs.find(addsUp) ?? pairs[0] ?? [openings[0], closings.find(of => of !== openings[0])]
    return [read(opening, 'opening balance (OPBD, PRCD or ITBD)'), read(closing, 'closing balance (CLBD or ITBD)')]
  }

  finish(file: string): Statement {
    const [element, credits, debits, wires] = [this.#element, this.#credits, this.#debits, this.wires]
    const isNotification = element.name === 'Ntfctn'
    const date = wires[0]?.date ?? ''
    const [opening, closing] = isNotification
      ? [
          { amount: 0n, date },
          { amount: credits - debits, date },
        ]
      : this.#balances()
    const money = (amount: bigint): string => formatAmount(amount, this.#currency)
    const sum = opening.amount + credits - debits
    if (sum !== closing.amount)
      this.#fault ??= `its sums do not add up: the opening balance of ${money(opening.amount)}, credits of ${money(credits)} and debits of ${money(debits)} give ${money(sum)}, but the closing balance is ${money(closing.amount)}`
    if (credits > limits.amount / 4n) this.#fault ??= 'its credits are more money than the books can hold'
    const hash = createHash('sha256')
    for (const { position, amount, iban, reference, text } of wires)
      hash.update(JSON.stringify([position, amount, iban, reference, text]))
    const countOf = (text: string): number => (/^\d{1,15}$/.test(text) ? Number(text) : 0)
    const pagination = (field: string): string =>
      textAt(element, `StmtPgntn/${field}`, `RptPgntn/${field}`) || textAt(element.parent, `GrpHdr/MsgPgntn/${field}`)
    const isLastPage = pagination('LastPgInd') ? isTrue(pagination('LastPgInd')) : undefined
    const time = textAt(element, 'CreDtTm') || textAt(element.parent, 'GrpHdr/CreDtTm')
    const made = Date.parse(time)
    const head = {
      id: kept(textAt(element, 'Id')),
      page: countOf(pagination('PgNb')) || 1,
      sequence: countOf(textAt(element, 'ElctrncSeqNb')),
      account: kept(textAt(element, 'Acct/Id/IBAN', 'Acct/Id/Othr/Id').toUpperCase()),
      currency: this.#currency.code,
      opening: String(opening.amount),
      closing: String(closing.amount),
      openingDate: opening.date,
      closingDate: closing.date,
      wires: wires.length,
      digest: hash.digest('hex'),
      ...(element.name === 'Rpt' && { isReport: true }),
      ...(made > 0 && { made }),
    }
    return {
      file,
      isNotification,
      isLastPage,
      isEarly: element.name === 'Rpt' && time.slice(0, 10) <= closing.date,
      head,
      wires,
      credits,
      debits,
      notBooked: this.#notBooked,
      fault: this.#fault,
    }
  }
}

/** Formats that real banks also offer, by how their files begin. */
const otherFormats = [
  ['MT940', /^(\{1:|:20:)|\n:20:/],
  ['PDF', /^%PDF/],
  ['OFX', /^OFXHEADER/],
  ['CSV', /^[^<].*[;,\t]/s],
] as const

/** Throws `bad_input` unless a file is a camt message that can be read. */
function checkKind(source: Source): void {
  const [file, start] = [nameOf(source), startOf(source)]
  const format = start.startsWith('<') ? undefined : otherFormats.find(([, pattern]) => pattern.test(start))?.[0]
  const kind = format ?? messageKindOf(source)
  if (readKinds.test(kind)) return
  if (kind.startsWith('pain.002'))
    throw new MupibError('bad_input', `${file} is a status report about payouts (${kind}), which books nothing`, {
      hint: 'leave it out. If it says that the real bank has rejected a payout or a batch (RJCT), run "mupib bank cancel-payout ID --decisions FILE" with the id that it names',
      reason: 'other_document',
      file,
    })
  throw new MupibError('bad_input', `${file} is ${kind || 'no ISO 20022 document'}, and not a statement in camt.053`, {
    hint: 'ask your real bank for camt.053 (ISO 20022 XML) in version 02 or later, or for camt.052 with balances',
    reason: format ? 'unreadable' : 'other_document',
    file,
  })
}

/** Yields a file, or the camt messages in it if it is an archive, which may also have the statements as PDF. */
function* sourcesIn(file: string): Generator<Source> {
  const members = archiveIn(file)
  if (!members) {
    checkKind(file)
    yield file
  }
  for (const member of members ?? [])
    if (startOf(member).startsWith('<') && /xmlns[^>]*camt\.05[234]/.test(startOf(member))) {
      checkKind(member)
      yield member
    }
}

/**
 * Reads all statements of a file or an archive. Amounts in the currency `own` get its decimals, and others those of
 * ISO 4217. Throws `bad_input`, `too_large`, and like `elementsOf`.
 */
export function readStatements(file: string, own?: Currency): Statement[] {
  const statements: Statement[] = []
  let reader: StatementReader | undefined
  let details: Detail[] = []
  let count = 0
  for (const source of sourcesIn(file))
    for (const element of elementsOf(source, [...containers, 'Ntry', 'TxDtls'])) {
      const { name, parent } = element
      if (name === 'TxDtls' && parent?.name === 'NtryDtls') details.push(detailOf(element))
      else if (name === 'Ntry' && parent && containers.includes(parent.name)) {
        reader ??= new StatementReader(parent, own, element)
        reader.addEntry(element, details)
        count += details.length || 1
        details = []
      } else if (containers.includes(name)) {
        statements.push((reader ?? new StatementReader(element, own)).finish(nameOf(source)))
        reader = undefined
      }
      if (count + details.length + statements.length > wireLimits.fileWires)
        throw new MupibError('too_large', `${file} has more than ${wireLimits.fileWires} entries and details`, {
          hint: 'ask your real bank for statements of shorter periods',
        })
    }
  if (statements.length === 0)
    throw new MupibError('bad_input', `${file} holds no statement`, { reason: 'other_document', file })
  return statements
}

/** Throws `bad_input` for the first of a file's statements that has a fault. */
export function checkFaultless(file: string, statements: readonly Statement[]): void {
  const faulty = statements.find(({ fault }) => fault !== undefined)
  if (faulty)
    throw new MupibError('bad_input', `${faulty.file}: statement ${faulty.head.id} cannot be booked: ${faulty.fault}`, {
      hint: /^it has no \w+ balance/.test(faulty.fault!)
        ? 'the bank needs both balances to see that no entry is missing. If the files of your real bank never have this one, none can be booked, and accepting a gap does not help: ask it for camt.053 with the booked opening and closing balance'
        : 'fetch it again from your real bank. If it stays so, leave it out: the next statement then shows a gap, which you can accept',
      reason: 'faulty_statement',
      file,
    })
}
