// The slotted simulation: in each slot users buy, then the ledger decides every block that waits, so that a verdict is there before the next slot.
import { blockRisk } from '../../node/auditor/settlement/risk.ts'
import { Account, type AccountPurchase, type AccountRules, type DecidedBlock } from './account.ts'
import { type DrawnPurchase, PurchaseDraws } from './purchases.ts'
import type { RunResult, Setting } from './setting.ts'

const rulesOf = ({ model, initialBlockSize, withholdingBp, earlyBp }: Setting): AccountRules => ({
  terms: { model, w0: initialBlockSize, rounding: 'floor' },
  withholdingBp,
  earlyBp,
})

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

  buy(account: Account, { tokens, doubleSpends }: DrawnPurchase): void {
    if (account.trustState.blockSize === 0) this.#skipped++
    else this.#purchases.push(account.buy(tokens, doubleSpends))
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

/** One run of a setting. The same seed gives the same result on every machine. */
export function runSetting(setting: Setting, slots: number, seed: number): RunResult {
  const tally = new Tally()
  const users = Array.from({ length: setting.users }, (_, user) => new PurchaseDraws(setting, seed, user))
  // Users with separate accounts are independent, so they can run one after the other.
  const groups = setting.sharing === 'shared' ? [users] : users.map(user => [user])
  for (const group of groups) {
    const account = new Account(rulesOf(setting))
    for (let slot = 0; slot < slots; slot++) {
      for (const user of group) {
        const purchase = user.next()
        if (purchase) tally.buy(account, purchase)
      }
      tally.decide(account)
    }
  }
  return tally.result(slots * groups.length, setting.withholdingBp)
}
