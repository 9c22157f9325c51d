// The slotted simulation: in each slot users buy, then the ledger decides every block that waits, so that a verdict is there before the next slot.
import type { OwnCode } from '../../cli/own-code/load.ts'
import { termsOf } from '../../cli/own-code/trust-function.ts'
import { blockRisk } from '../../node/auditor/settlement/risk.ts'
import { Account, type AccountPurchase, type DecidedBlock } from './account.ts'
import { type CheatBehaviour, OwnCheat } from './cheat.ts'
import { type DrawnPurchase, PurchaseDraws, streamSeed } from './purchases.ts'
import type { RunResult, Setting } from './setting.ts'

/** Makes a drawn purchase of one user. */
type Buyer = (account: Account, drawn: DrawnPurchase) => AccountPurchase

const asDrawn: Buyer = (account, { tokens, doubleSpends }) => account.buy(tokens, doubleSpends)

function asChosenBy(cheat: OwnCheat): Buyer {
  let last: { readonly purchase: AccountPurchase; readonly behaviour: CheatBehaviour } | undefined
  return (account, { tokens, doubleSpends: drawn }) => {
    // A user buys at most once in a slot, so its last purchase has its answer by now.
    if (last) {
      const { tokens, invalid, answer, hasWaited: waited } = last.purchase
      const behaviour = invalid > 0 ? last.behaviour : 'honest'
      cheat.outcomes.push({ behaviour, tokens, isDelivered: answer === 'approved', waited })
    }
    const { behaviour, doubleSpends } = cheat.choose({ ...account.trustState, tokens, doubleSpends: drawn })
    const bad = behaviour === 'altered' || behaviour === 'forged' ? 1 : 0
    last = { behaviour, purchase: account.buy(tokens, doubleSpends, bad) }
    return last.purchase
  }
}

/** Sums over a run's accounts. */
class Tally {
  readonly #purchases: AccountPurchase[] = []
  /** Purchases that are not made because their user is blocked for good. */
  #skipped = 0
  #blocks = 0
  #tokens = 0
  #risk = 0n
  #blockSizes = 0
  #largestExposure = 0

  buy(account: Account, drawn: DrawnPurchase, buyer: Buyer): void {
    if (account.trustState.blockSize === 0) this.#skipped++
    else this.#purchases.push(buyer(account, drawn))
  }

  decide(account: Account): void {
    account.decide(block => this.#add(block))
    this.#blockSizes += account.trustState.blockSize
    this.#largestExposure = Math.max(this.#largestExposure, account.largestExposure)
  }

  #add({ tokens, risk }: DecidedBlock): void {
    this.#blocks++
    this.#tokens += tokens
    this.#risk += risk
  }

  /** `accountSlots` is the number of accounts times the number of slots, over which W is averaged. */
  result(accountSlots: number, withholdingBp: number): RunResult {
    const count = (is: (purchase: AccountPurchase) => boolean): number => this.#purchases.filter(is).length
    const delivered = (hasWaited: boolean): number =>
      count(purchase => purchase.answer === 'approved' && purchase.hasWaited === hasWaited)
    // Include payments still queued at the end, because the auditor has paid for them too.
    const approved = this.#purchases.filter(({ answer }) => answer === 'approved')
    const { grossLoss } = blockRisk(approved, { tokenValue: 1n, withholdingBp })
    const risk = Number(this.#risk) / 10_000
    return {
      meanBlockSize: this.#blockSizes / accountSlots,
      blocks: this.#blocks,
      tokens: this.#tokens,
      meanRisk: this.#blocks === 0 ? 0 : risk / this.#blocks,
      totalRisk: risk,
      grossLoss: Number(grossLoss) / 10_000,
      largestExposure: this.#largestExposure,
      purchases: this.#purchases.length + this.#skipped,
      deliveredAtOnce: delivered(false),
      deliveredAfterWaiting: delivered(true),
      waited: count(({ hasWaited }) => hasWaited),
      rejected: count(({ answer }) => answer === 'declined') + this.#skipped,
      blocked: count(({ reason }) => reason === 'blocked') + this.#skipped,
    }
  }
}

/**
 * One run of a setting, whose own files are in `code`. The same seed gives the same result on every machine. Throws
 * `bad_input` if such a file fails.
 */
export function runSetting(setting: Setting, slots: number, seed: number, code: OwnCode = {}): RunResult {
  const { model, cheat, initialBlockSize: w0, withholdingBp, earlyBp } = setting
  const rules = { terms: termsOf(model, code, w0, 'floor'), withholdingBp, earlyBp }
  const tally = new Tally()
  const users = Array.from({ length: setting.users }, (_, user) => ({
    draws: new PurchaseDraws(setting, seed, user),
    buyer: cheat ? asChosenBy(new OwnCheat(cheat, code, w0, streamSeed(seed, user))) : asDrawn,
  }))
  // Users with separate accounts are independent, so they can run one after the other.
  const groups = setting.sharing === 'shared' ? [users] : users.map(user => [user])
  for (const group of groups) {
    const account = new Account(rules)
    for (let slot = 0; slot < slots; slot++) {
      for (const { draws, buyer } of group) {
        const purchase = draws.next()
        if (purchase) tally.buy(account, purchase, buyer)
      }
      tally.decide(account)
    }
  }
  return tally.result(slots * groups.length, withholdingBp)
}
