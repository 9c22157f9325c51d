// The auditor's risk (eqs 10 to 12 of the first paper): what it paid for settled payments, minus what their valid
// tokens bring. Positive means a loss. If all tokens of a block are valid, its last payment is settled too, and the
// risk is −N·v·ρ (eq. 11); otherwise the last payment was declined.

/** A payment that is due to its vendor, with the verdict on its tokens. */
export interface SettledPayment {
  readonly tokens: number
  readonly invalid: number
}

/** In ten-thousandths of a minor unit. */
export interface BlockRisk {
  readonly risk: bigint
  /** What was paid for invalid tokens, regardless of what was withheld for valid ones. */
  readonly grossLoss: bigint
}

/** Eqs 10 to 12. `withholdingBp` is ρ in basis points, `tokenValue` is v in minor units. */
export function blockRisk(
  settled: readonly SettledPayment[],
  { tokenValue, withholdingBp }: { readonly tokenValue: bigint; readonly withholdingBp: number },
): BlockRisk {
  let tokens = 0
  let invalid = 0
  for (const payment of settled) {
    tokens += payment.tokens
    invalid += payment.invalid
  }
  return riskOf(tokenValue * BigInt(tokens), tokenValue * BigInt(invalid), withholdingBp)
}

/** The same for tokens of any values, given what all of them and the invalid ones are worth in minor units. */
export function riskOf(worth: bigint, invalid: bigint, withholdingBp: number): BlockRisk {
  const withholding = BigInt(withholdingBp)
  return { risk: 10_000n * invalid - withholding * worth, grossLoss: invalid * (10_000n - withholding) }
}

/** Formats ten-thousandths of a minor unit as a decimal of minor units without trailing zeros: "-13", "4.8". */
export function unitsText(tenThousandths: bigint): string {
  const size = tenThousandths < 0n ? -tenThousandths : tenThousandths
  const fraction = (size % 10_000n).toString().padStart(4, '0').replace(/0+$/, '')
  return `${tenThousandths < 0n ? '-' : ''}${size / 10_000n}${fraction === '' ? '' : `.${fraction}`}`
}
