// A user's trust (eqs 3 to 5) and the block size that follows from it (eq. 7), in exact integers, so that all
// machines agree. W0 is fixed in the formulas. With r = (1 + W0)^(1/W0) and γ the
// tokens charged so far, (W0 + 2)·T(γ) is
//   neutral      W0 + 1 − γ           optimistic   W0 + 2 − r^γ           pessimistic   r^(W0 − γ)
// and T is 0 if γ > W0. A block with β charged tokens changes γ to γ' = γ + β, and W
//   to W if β = 0;   to 0 if γ' > W0 or W was 0;   else to ⌊x⌋, where x = W·T(γ')/T(γ) with rounding floor,
//   and x = W0·T(γ')/T(0) with rounding carry.
// A floor is exact once both ends of an interval around x have the same one; until then, more bits are used. This
// ends, because whole powers of r are held exactly, and with other powers x is irrational. (Among the powers of r and
// 1, those with irrational quotients are linearly independent over the rationals. A rational x of the optimistic
// model satisfies W·r^γ' − x·r^γ = (W − x)(W0 + 2), which is not 0, so both powers would be rational.)
//
// Where we depart from the paper:
// - It prints W_{i−1} for W0. The functions then become negative: with the neutral model, W0 = 100 and five invalid
//   tokens in each block, W would go 95 89 83 76 69 61 51 36 96. Its Proposition 1 needs a fixed W0 too.
// - Its text rounds to "the highest integer that is lower than x", which would punish honest users. We follow its
//   formula, ⌊x⌋. That takes at least one token for each bad block, which can erase the difference between the
//   optimistic and the neutral model. `carry` rounds only once, and keeps them apart.
// - It says that the pessimistic model blocks a cheat first. That holds for the number of invalid tokens, but not of
//   blocks. If half of every block is invalid and W0 = 100, the pessimistic model blocks after 68 tokens in 8 blocks,
//   the neutral one after 100 in 7, and the optimistic one after 105 in 3.
// - It swaps the shapes: the optimistic function is concave, and the pessimistic one convex.
//
// `Math.exp` would not do: it differs between engines, and gives 1.9999999999999996 where x is 2. The first exact
// calculation with a given W0 takes some milliseconds.
import { assert } from '../errors.ts'
import { limits } from '../limits.ts'
import { roundings, type TrustTerms, trustModels } from '../records.ts'
import { type Interval, powersOf } from './powers.ts'

/** A user's trust after the verdicts so far. */
export interface TrustState {
  /** γ: tokens charged so far. */
  readonly gamma: number
  /** W, in tokens; 0 means blocked. */
  readonly blockSize: number
}

/**
 * Terms whose model a researcher's `curve` may replace: T(0) to T(W0), in floating point. No config, record or store
 * can hold a curve, so only simulations and `trust table` have one.
 */
export interface CurveTerms extends TrustTerms {
  readonly curve?: readonly number[] | undefined
}

/** One block of a history, for people. `trust` and `x` (W before rounding) are decimal strings. */
export interface TrustStep {
  readonly block: number
  readonly beta: number
  readonly gamma: number
  readonly trust: string
  readonly x: string
  readonly blockSize: number
}

export const sameTerms = (a: TrustTerms, b: TrustTerms): boolean =>
  a.w0 === b.w0 && a.model === b.model && a.rounding === b.rounding

/** Returns the trust of a user without a decided block. */
export function initialTrust({ w0 }: TrustTerms): TrustState {
  assert(Number.isInteger(w0) && w0 >= 1 && w0 <= limits.blockTokens, 'W0 is a number of tokens that a block can hold')
  return { gamma: 0, blockSize: w0 }
}

/** Returns the trust after one more block with this many charged tokens. */
export function applyBlock(terms: CurveTerms, { gamma, blockSize }: TrustState, charged: number): TrustState {
  assert(Number.isSafeInteger(charged) && charged >= 0, 'charged is a number of tokens')
  return { gamma: gamma + charged, blockSize: nextBlockSize(terms, gamma, blockSize, charged) }
}

/** Returns T(γ) as a decimal with `digits` digits after the point (at least 1), rounded half up. */
export function trustOf(terms: CurveTerms, gamma: number, digits = 6): string {
  if (gamma > terms.w0) return decimal(0n, digits)
  if (terms.curve) return (terms.curve[gamma]! + tieSlack).toFixed(digits)
  return rounded(digits, 1, bits => ({
    numerator: scaledTrust(terms, gamma, bits),
    denominator: whole(terms.w0 + 2, bits),
  }))
}

/** Returns W before rounding, after a block with `charged` charged tokens, formatted like `trustOf`. */
export function xOf(terms: CurveTerms, { gamma, blockSize }: TrustState, charged: number, digits = 6): string {
  if (blockSize === 0 || gamma + charged > terms.w0) return decimal(0n, digits)
  if (charged === 0)
    return rounded(digits, blockSize, bits => ({ numerator: whole(1, bits), denominator: whole(1, bits) }))
  if (terms.curve) return (xOnCurve(terms, gamma, blockSize, charged) + tieSlack).toFixed(digits)
  return rounded(digits, factorOf(terms, blockSize), bits => ratioAt(terms, gamma, charged, bits))
}

/**
 * Returns a new user's history, block by block; `charges` are the charged tokens of each. Trust starts anew after each
 * number of blocks in `pardons`, but the `gamma` of a row still counts all charges.
 */
export function explain(terms: CurveTerms, charges: readonly number[], pardons: readonly number[] = []): TrustStep[] {
  let trustState = initialTrust(terms)
  let gamma = 0
  return charges.map((beta, at) => {
    if (pardons.includes(at)) trustState = initialTrust(terms)
    gamma += beta
    const x = xOf(terms, trustState, beta)
    trustState = applyBlock(terms, trustState, beta)
    return {
      block: at + 1,
      beta,
      gamma,
      trust: trustOf(terms, trustState.gamma),
      x,
      blockSize: trustState.blockSize,
    }
  })
}

/** Cached steps: simulations need the same ones millions of times. */
const keptMax = 1 << 18
const kept = new Map<number, number>()

function nextBlockSize(terms: CurveTerms, gamma: number, blockSize: number, charged: number): number {
  const { w0, model, rounding } = terms
  if (charged === 0) return blockSize
  if (blockSize === 0 || gamma + charged > w0) return 0
  assert(blockSize <= w0, 'W never rises above W0')
  if (terms.curve) return Math.floor(xOnCurve(terms, gamma, blockSize, charged) + wholeSlack)
  // the digits of a number in base W0 + 1, after a first one that distinguishes the terms; below 2^53
  const base = w0 + 1
  const first = w0 * 6 + trustModels[model] * 2 + roundings[rounding]
  const name = ((first * base + gamma) * base + charged) * base + blockSize
  const known = kept.get(name)
  if (known !== undefined) return known
  const next = Number(exactFloor(BigInt(factorOf(terms, blockSize)), bits => ratioAt(terms, gamma, charged, bits)))
  if (kept.size >= keptMax) kept.clear()
  kept.set(name, next)
  return next
}

// A curve's values carry rounding errors. An x this close below a whole number counts as that number, and a decimal this
// close below a tie counts as the tie. A curve that restates a model thus gives the model's figures.
const wholeSlack = 1e-9
const tieSlack = 1e-12

function xOnCurve(terms: CurveTerms, gamma: number, blockSize: number, charged: number): number {
  const curve = terms.curve!
  return factorOf(terms, blockSize) * (curve[gamma + charged]! / curve[terms.rounding === 'carry' ? 0 : gamma]!)
}

/** A quotient whose parts are known within intervals. */
interface Ratio {
  readonly numerator: Interval
  readonly denominator: Interval
}

/** Returns the factor of the ratio in eq. 7. */
const factorOf = ({ w0, rounding }: TrustTerms, blockSize: number): number => (rounding === 'carry' ? w0 : blockSize)

/** Returns T(γ')/T(γ), or T(γ')/T(0) with rounding carry. */
function ratioAt(terms: TrustTerms, gamma: number, charged: number, bits: bigint): Ratio {
  const numerator = scaledTrust(terms, gamma + charged, bits)
  if (terms.rounding === 'carry') return { numerator, denominator: whole(terms.w0 + 1, bits) }
  // r^-β may be rational although neither trust is
  if (terms.model === 'pessimistic')
    return { numerator: whole(1, bits), denominator: powersOf(terms.w0, bits)[charged]! }
  return { numerator, denominator: scaledTrust(terms, gamma, bits) }
}

/** (W0 + 2)·T(γ), for γ up to W0: never below 1. */
function scaledTrust({ w0, model }: TrustTerms, gamma: number, bits: bigint): Interval {
  if (model === 'neutral') return whole(w0 + 1 - gamma, bits)
  const powers = powersOf(w0, bits)
  if (model === 'pessimistic') return powers[w0 - gamma]!
  const { low, high } = powers[gamma]!
  const top = BigInt(w0 + 2) << bits
  return { low: top - high, high: top - low }
}

function whole(value: number, bits: bigint): Interval {
  const scaled = BigInt(value) << bits
  return { low: scaled, high: scaled }
}

/** Far more than any number of tokens needs. */
const bitsMax = 1n << 16n

/** Returns ⌊factor · ratio⌋ for a ratio that can be computed to any precision. */
function exactFloor(factor: bigint, closely: (bits: bigint) => Ratio): bigint {
  for (let bits = 64n; ; bits *= 2n) {
    assert(bits <= bitsMax, 'an irrational value has a floor, and a rational one is held exactly')
    const { numerator, denominator } = closely(bits)
    const low = (factor * numerator.low) / denominator.high
    const high = (factor * numerator.high) / denominator.low
    if (low === high) return low
  }
}

/** Returns factor · ratio as a decimal, rounded half up. */
function rounded(digits: number, factor: number, closely: (bits: bigint) => Ratio): string {
  const halves = exactFloor(2n * 10n ** BigInt(digits) * BigInt(factor), closely)
  return decimal((halves + 1n) / 2n, digits)
}

function decimal(scaled: bigint, digits: number): string {
  const text = scaled.toString().padStart(digits + 1, '0')
  return `${text.slice(0, -digits)}.${text.slice(-digits)}`
}
