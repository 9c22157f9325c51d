// Checks the auditor's own books: verifies every stored verdict again and recomputes every sum. Also lists what has
// to be compared with the books of banks and vendors.
import { validatorKeys } from '../../proto/genesis.ts'
import { verifyAnswer } from '../../proto/proof.ts'
import type { Auditor } from './auditor.ts'
import type { OpenRedemption } from './money-store.ts'

/** One thing that must hold; amounts in minor units. */
export interface Check {
  readonly check: string
  readonly holds: boolean
  readonly expected: string
  readonly found: string
  readonly faults: readonly string[]
}

/** A settled payment, as others' books should show it. */
export interface SettledRow {
  readonly payload: string
  readonly vendor: string
  readonly vendorName: string
  readonly worth: string
  readonly transfer: string
  /** The bank that was told to pay it, if any. */
  readonly bank: string | undefined
  readonly state: 'none' | 'open' | 'paid'
}

/** What a bank should have paid for a block. */
export interface RedeemedRow {
  readonly record: string
  readonly bank: string
  readonly amount: string
  readonly state: 'open' | 'redeemed'
}

export interface Audit {
  readonly auditor: { readonly name: string }
  readonly checks: readonly Check[]
  readonly settlements: readonly SettledRow[]
  readonly redemptions: readonly RedeemedRow[]
}

/** Faults that are listed; any more are only counted. */
const faultsMax = 20

export function checkOf(
  check: string,
  expected: bigint | number,
  found: bigint | number,
  faults: readonly string[],
): Check {
  const holds = expected === found && faults.length === 0
  return { check, holds, expected: String(expected), found: String(found), faults: faults.slice(0, faultsMax) }
}

/** Compares the auditor's books with its verdicts and settlements. */
export async function auditBooks(auditor: Auditor): Promise<Audit> {
  const { checks, redemptions } = await auditBlocks(auditor)
  const { check, settlements } = await auditSettlements(auditor)
  return {
    auditor: { name: auditor.home.name },
    checks: [...checks, check],
    settlements,
    redemptions,
  }
}

async function auditBlocks(auditor: Auditor): Promise<{ checks: Check[]; redemptions: RedeemedRow[] }> {
  const { money } = auditor.context
  const keys = validatorKeys(auditor.home.genesis)
  const unproved: string[] = []
  const unbalanced: string[] = []
  const redemptions: RedeemedRow[] = []
  const sums = { blocks: 0, proved: 0, settled: 0n, accounted: 0n, consumed: 0n, received: 0n }
  const blocks: { user: string; number: number; record: string }[] = []
  for await (const { user, number, books } of auditor.blockBooks()) {
    blocks.push({ user, number, record: books.record })
    const label = `block ${number} of ${user}`
    sums.blocks += 1
    const consumed = consumedOf(auditor, user, number, keys)
    if (consumed === undefined) unproved.push(label)
    else {
      sums.proved += 1
      sums.consumed += consumed
    }
    sums.received += books.received
    sums.settled += books.paid + books.margin
    sums.accounted += books.received + books.covered
    if (books.paid + books.margin !== books.received + books.covered) unbalanced.push(label)
  }
  // A block is decided, then its redemption is open, and then it is paid. Read in this order, none slips through.
  const open = new Map<string, OpenRedemption[]>()
  for (const due of (await money.openRedemptions()).values()) {
    const block = `${due.user} ${due.number}`
    open.set(block, [...(open.get(block) ?? []), due])
  }
  for (const { user, number, record } of blocks) {
    const due = open.get(`${user} ${number}`) ?? []
    // the bank may have lost what is being repeated
    for (const { bank, amount } of await money.redeemed(user, number))
      if (!due.some(of => of.bank === bank))
        redemptions.push({ record, bank, amount: amount.toString(), state: 'redeemed' })
    for (const { bank, amount } of due) redemptions.push({ record, bank, amount: amount.toString(), state: 'open' })
  }
  const owed = redemptions.reduce((sum, { amount }) => sum + BigInt(amount), 0n)
  return {
    checks: [
      checkOf('every kept verdict is certified by the validators of genesis', sums.blocks, sums.proved, unproved),
      checkOf('block by block: paid + margin = received + covered losses', sums.settled, sums.accounted, unbalanced),
      checkOf('received is what the verdicts consumed', sums.consumed, sums.received, []),
      checkOf('banks have paid or owe what was received', sums.received, owed, []),
    ],
    redemptions,
  }
}

/**
 * Returns what a stored verdict consumed, in minor units; undefined if the validators did not certify it for this
 * block.
 */
function consumedOf(auditor: Auditor, user: string, number: number, keys: readonly Uint8Array[]): bigint | undefined {
  const kept = auditor.blockAnswer(user, number)
  const block = auditor.context.store.block(user, number)
  if (!kept || !block) return undefined
  try {
    const { digest, verdict, transactions } = verifyAnswer(kept.answer, auditor.home.network, keys)
    if (digest !== block.record.digest) return undefined
    // of a thief's block, only what was settled is in the books
    const mayBeThiefs = auditor.home.members.isRevoked(verdict.signer)
    const booked = transactions.filter(({ payload }) => !mayBeThiefs || auditor.context.money.settlement(payload))
    const tokens = booked.flatMap(transaction => transaction.tokens).filter(({ use }) => use === 'consumed')
    return tokens.reduce((sum, { bank }) => sum + (auditor.home.members.bankOf(bank)?.tokenValue ?? 0n), 0n)
  } catch {
    return undefined
  }
}

async function auditSettlements(auditor: Auditor): Promise<{ check: Check; settlements: SettledRow[] }> {
  const { money, store } = auditor.context
  const faults: string[] = []
  const paid = new Map<string, bigint>()
  const due = new Map<string, bigint>()
  const settlements: SettledRow[] = []
  for await (const { payload, vendor, vendorName, worth, due: part, transfer } of money.settlements()) {
    const amount = transfer?.statement.amount ?? 0n
    paid.set(vendor, (paid.get(vendor) ?? 0n) + amount)
    due.set(vendor, (due.get(vendor) ?? 0n) + part)
    if (store.payments.authorization(payload)?.statement.answer !== 'approved')
      faults.push(`payment ${payload} is not delivered`)
    if (vendorName !== '' && !store.payments.presented(payload)) faults.push(`payment ${payload} is not kept`)
    settlements.push({
      payload,
      vendor,
      vendorName,
      worth: worth.toString(),
      transfer: amount.toString(),
      bank: transfer?.statement.bank,
      state: transfer ? 'paid' : 'none',
    })
  }
  // read last, or a transfer that was ordered meanwhile would count as paid
  const open = new Set((await money.openTransfers()).values())
  const sum = (of: ReadonlyMap<string, bigint>): bigint => [...of.values()].reduce((all, each) => all + each, 0n)
  const whole = new Map([...due].map(([vendor, amount]) => [vendor, amount / 10_000n]))
  for (const [vendor, amount] of whole)
    if (paid.get(vendor) !== amount) faults.push(`vendor ${vendor} is paid ${paid.get(vendor)}, due is ${amount}`)
  const check = checkOf('each vendor is paid the whole units of its due', sum(whole), sum(paid), faults)
  return { check, settlements: settlements.map(row => (open.has(row.payload) ? { ...row, state: 'open' } : row)) }
}
