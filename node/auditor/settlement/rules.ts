// What vendors are paid (message 4 in figure 1 of the first paper), and how a block's books balance. What a vendor is
// due accumulates in ten-thousandths of a minor unit, so that withholding from many small payments does not round
// them to nothing. Transfers move the whole units.
//
// Limit: If an auditor loses its store, its vendors lose the fractions of a minor unit that they were still due.

/** An auditor's running totals for a vendor. */
export interface VendorTotals {
  /** In ten-thousandths of a minor unit: Σ worth · (10000 − ρ) over its settled payments. */
  readonly due: bigint
  /** In minor units, including transfers in progress. */
  readonly paid: bigint
}

export const emptyTotals: VendorTotals = { due: 0n, paid: 0n }

/** Returns the vendor's share of a payment of this worth in minor units, in ten-thousandths of one. */
export const exactShareOf = (worth: bigint, withholdingBp: number): bigint => worth * BigInt(10_000 - withholdingBp)

/**
 * Adds a settled payment of this worth in minor units. Returns the `transfer` that it causes, perhaps 0. ρ is in
 * basis points.
 */
export function settlePayment(
  { due, paid }: VendorTotals,
  worth: bigint,
  withholdingBp: number,
): { readonly totals: VendorTotals; readonly transfer: bigint } {
  const total = due + exactShareOf(worth, withholdingBp)
  const transfer = total / 10_000n - paid
  return { totals: { due: total, paid: paid + transfer }, transfer }
}

/** A settled payment in a decided block, in minor units. */
export interface DecidedPayment {
  readonly worth: bigint
  /** The part of its worth that the ledger consumed. */
  readonly consumed: bigint
  readonly transfer: bigint
}

/** In minor units: paid + margin = received + covered. */
export interface BlockBooks {
  /** What the vendors are paid. */
  readonly paid: bigint
  /** What is withheld from them. */
  readonly margin: bigint
  /** What the bank owes for consumed tokens. */
  readonly received: bigint
  /** What was paid for tokens that bring nothing. */
  readonly covered: bigint
}

export function blockBooks(settled: readonly DecidedPayment[]): BlockBooks {
  const books = { paid: 0n, margin: 0n, received: 0n, covered: 0n }
  for (const { worth, consumed, transfer } of settled) {
    books.paid += transfer
    books.margin += worth - transfer
    books.received += consumed
    books.covered += worth - consumed
  }
  return books
}

/** Returns the vendor's share of a payment, rounded down to minor units. `settlePayment` never transfers less. */
export const wholeShareOf = (worth: bigint, withholdingBp: number): bigint =>
  exactShareOf(worth, withholdingBp) / 10_000n

/** Returns whether an amount is a vendor's share of a payment, rounded up or down. Both are in minor units. */
export function isRoundedShare(amount: bigint, worth: bigint, withholdingBp: number): boolean {
  const excess = amount * 10_000n - exactShareOf(worth, withholdingBp)
  return -10_000n < excess && excess < 10_000n
}
