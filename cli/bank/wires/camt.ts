// Reads the statements in a camt.053 file, versions 02, 04 and 08, and checks that each adds up.
import { createHash } from 'node:crypto'
import { type StatementHead, type Wire, wireLimits } from '../../../node/bank/wires/wire.ts'
import { MupibError } from '../../../proto/errors.ts'
import { limits } from '../../../proto/limits.ts'
import { type Currency, formatAmount, parseCurrency, parseMajor } from '../../../proto/money.ts'
import { all, type Element, elementsOf, first, messageKindOf, textAt } from './xml.ts'

const versions = ['camt.053.001.02', 'camt.053.001.04', 'camt.053.001.08']

/** A command holds all wires in memory, because it books nothing before it has checked everything. */
const wiresMax = 250_000

/** Codes of a transaction that undoes another: returned, refunded, and cancelled on request. */
const returnCodes = ['RRTN', 'ARET', 'RPCR', 'UPDD']
const feeCodes = ['CHRG', 'FEES', 'COMM', 'COME', 'COMI', 'COMT']

export interface Statement {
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

/** Collects the entries of one `Stmt`. */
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
  constructor(element: Element, own: Currency | undefined) {
    this.#element = element
    const named = textAt(element, 'Acct/Ccy') || (first(element, 'Bal/Amt')?.attributes.Ccy ?? '')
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
    const add = (position: string, amount: bigint, detail: Detail, isSum = false): void => {
      const { reference, text, note, endToEndId } = detail
      const { name, iban } = amount > 0n ? detail.debtor : detail.creditor
      const texts = { name, iban, reference, text, note, endToEndId, batchId: batchId || detail.batchId }
      const marks = { isReturn: isReturn || detail.isReturn, isSum, isFee: isFee || detail.isFee }
      if (amount !== 0n) this.wires.push({ position, amount: String(amount), ...shared, ...texts, ...marks })
    }
    const note = joined(entry, 'AddtlNtryInf')
    const [detail = noDetail] = details
    // The amount of a single detail may be the one before fees or exchange. The entry says what has moved.
    if (details.length <= 1 && Number(textAt(entry, 'NtryDtls/Btch/NbOfTxs')) <= 1) {
      add(position, amount, { ...detail, note: detail.note || note })
      return
    }
    const parts = details.map(of => this.#amountOf(of.amount, of.direction || textAt(entry, 'CdtDbtInd')))
    const known = parts.filter(part => typeof part === 'bigint')
    if (known.length === parts.length && known.reduce((sum, part) => sum + part, 0n) === amount)
      for (const [at, part] of known.entries()) add(`${position}.${at + 1}`, part, details[at]!)
    else add(position, amount, { ...noDetail, note, endToEndId: detail.endToEndId, batchId: detail.batchId }, true)
  }

  #balance(what: string, ...codes: readonly string[]): { amount: bigint; date: string } {
    const balances = all(this.#element, 'Bal')
    const [found] = codes.flatMap(code => balances.filter(of => textAt(of, 'Tp/CdOrPrtry/Cd') === code))
    const date = dayOf(first(found, 'Dt'))
    if (!/^\d{4}-\d\d-\d\d$/.test(date)) this.#fault ??= `it has no ${what} with a date (${codes.join(' or ')})`
    return { amount: found ? this.#requiredAmount(found, `its ${what}`) : 0n, date }
  }

  finish(): Statement {
    const [element, credits, debits, wires] = [this.#element, this.#credits, this.#debits, this.wires]
    const opening = this.#balance('opening balance', 'OPBD', 'PRCD')
    const closing = this.#balance('closing balance', 'CLBD')
    const money = (amount: bigint): string => formatAmount(amount, this.#currency)
    const sum = opening.amount + credits - debits
    if (sum !== closing.amount)
      this.#fault ??= `its sums do not add up: the opening balance of ${money(opening.amount)}, credits of ${money(credits)} and debits of ${money(debits)} give ${money(sum)}, but the closing balance is ${money(closing.amount)}`
    if (credits > limits.amount / 4n) this.#fault ??= 'its credits are more money than the books can hold'
    const hash = createHash('sha256')
    for (const { position, amount, iban, reference, text } of wires)
      hash.update(JSON.stringify([position, amount, iban, reference, text]))
    const countOf = (text: string): number => (/^\d{1,15}$/.test(text) ? Number(text) : 0)
    const head = {
      id: kept(textAt(element, 'Id')),
      page: countOf(textAt(element, 'StmtPgntn/PgNb') || textAt(element.parent, 'GrpHdr/MsgPgntn/PgNb')) || 1,
      sequence: countOf(textAt(element, 'ElctrncSeqNb')),
      account: kept(textAt(element, 'Acct/Id/IBAN', 'Acct/Id/Othr/Id').toUpperCase()),
      currency: this.#currency.code,
      opening: String(opening.amount),
      closing: String(closing.amount),
      openingDate: opening.date,
      closingDate: closing.date,
      wires: wires.length,
      digest: hash.digest('hex'),
    }
    return { head, wires, credits, debits, notBooked: this.#notBooked, fault: this.#fault }
  }
}

function checkKind(file: string): void {
  const kind = messageKindOf(file)
  if (versions.includes(kind)) return
  const isRepeated = /^camt\.05[24]/.test(kind)
  throw new MupibError('bad_input', `${file} is ${kind || 'no ISO 20022 document'}, and not a statement in camt.053`, {
    hint: `${isRepeated ? 'its payments come again in the statement; ' : ''}ask your real bank for ${versions.join(' or ')}`,
    reason: 'other_document',
    file,
  })
}

/**
 * Reads all statements of a file. Amounts in the currency `own` get its decimals, and others those of ISO 4217. Throws
 * `bad_input`, `too_large`, and like `elementsOf`.
 */
export function readStatements(file: string, own?: Currency): Statement[] {
  checkKind(file)
  const statements: Statement[] = []
  let reader: StatementReader | undefined
  let details: Detail[] = []
  let count = 0
  for (const element of elementsOf(file, ['Stmt', 'Ntry', 'TxDtls'])) {
    const { name, parent } = element
    if (name === 'TxDtls' && parent?.name === 'NtryDtls') details.push(detailOf(element))
    else if (name === 'Ntry' && parent?.name === 'Stmt') {
      reader ??= new StatementReader(parent, own)
      reader.addEntry(element, details)
      count += details.length || 1
      details = []
    } else if (name === 'Stmt') {
      statements.push((reader ?? new StatementReader(element, own)).finish())
      reader = undefined
    }
    if (count + details.length + statements.length > wiresMax)
      throw new MupibError('too_large', `${file} has more than ${wiresMax} entries and details`, {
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
    throw new MupibError('bad_input', `${file}: statement ${faulty.head.id} cannot be booked: ${faulty.fault}`, {
      hint: 'fetch it again from your real bank',
      reason: 'faulty_statement',
      file,
    })
}
