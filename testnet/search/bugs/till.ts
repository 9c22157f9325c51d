// Bugs in tills, and in what they do in channels.
import { bug, bugInDeath, bugInLoss, change, type PlantedBug } from './change.ts'

const sales = 'node/till/sales.ts'
const vendor = 'node/till/channels/vendor.ts'

export const tillBugs: readonly PlantedBug[] = [
  bug(
    'thiefs-decline-final',
    'a till never finds out that it was paid for a sale that a thief has declined',
    change('node/till/recovery/lost-sales.ts', 'else if (mayBeForged ||', 'else if ((mayBeForged && !BUG) ||'),
  ),
  bug(
    'sale-waits-for-removed-auditor',
    'a till waits for ever for the verdict of an auditor that was removed',
    change(sales, '        hasEnded ||', '(hasEnded && !(authorization && BUG)) ||'),
  ),
  bug(
    'delivered-while-pending',
    'the till delivers before the auditor has approved',
    change(
      'node/till/rules.ts',
      "    case 'pending':\n      return 'waiting'",
      "    case 'pending':\n      return BUG ? 'delivered' : 'waiting'",
    ),
  ),
  bugInDeath(
    'open-sales-forgotten',
    'a till that starts does not go on with its open sales',
    change(
      sales,
      'this.#track(this.#store.sale(digest)!, true)',
      'if (!BUG) this.#track(this.#store.sale(digest)!, true)',
    ),
  ),
  bugInDeath(
    'sale-not-written',
    'the till presents a payment that is not on its disk',
    change(
      sales,
      '    await this.#failStop.guard(this.#store.putSale(sale))\n',
      '    const stored = this.#failStop.guard(this.#store.putSale(sale))\n    if (!BUG) await stored\n',
    ),
  ),
  bug(
    'sale-refused-at-deadline',
    'the till refuses a sale after its deadline, although the auditor may have approved it',
    change(
      sales,
      '(await this.#auditors.isUnknown(auditor, digest, end))',
      '(BUG || (await this.#auditors.isUnknown(auditor, digest, end)))',
    ),
  ),
  bugInDeath(
    'receipt-not-written',
    'the till gives a receipt that is not on its disk',
    change(
      sales,
      '      await this.#failStop.guard(this.#store.putStatus(sale))\n',
      '      { const stored = this.#failStop.guard(this.#store.putStatus(sale)); if (!BUG) await stored }\n',
    ),
  ),
  bug(
    'close-unanswered',
    'the till does not look at what the ledger says of its channels',
    change(
      'node/till/channels/channel-watch.ts',
      '(news?.statuses ?? []).map(learn)',
      '(news?.statuses ?? []).map(certified => BUG || learn(certified))',
    ),
  ),
  bug(
    'claim-not-repeated',
    'the till gives a claim up after one failure',
    change(
      'node/till/channels/channel-watch.ts',
      '      if (certified) await learn(certified)\n',
      '      if (!certified && BUG) return true\n      if (certified) await learn(certified)\n',
    ),
  ),
  bugInDeath(
    'unit-served-before-written',
    'the till serves payments of a channel that are not on its disk',
    change(
      vendor,
      '    await this.#persist(effects)\n',
      '    const stored = this.#persist(effects)\n    if (!BUG) await stored\n',
    ),
  ),
  bug(
    'contest-waits-for-turn',
    'a till contests a close only when the channel has its turn, after all that came before',
    change(
      'node/common/channel/turns.ts',
      'const workMs = this.#order.workOf(customer)',
      'const workMs = BUG ? 0 : this.#order.workOf(customer)',
    ),
    change(vendor, 'pace.next(link.peerId, signal)', 'pace.next(link.peerId, BUG ? undefined : signal)'),
  ),
  bug(
    'contest-waits-for-end-of-turn',
    'a till contests a close only after a turn that the client can make as long as it likes',
    change(vendor, 'of this.#ending.splice(0))', 'of BUG ? [] : this.#ending.splice(0))'),
  ),
  bugInLoss(
    'presentation-dated-anew',
    'a till with an old store signs a second presentation of a payment',
    change(sales, '      time: payment.time,\n', '      time: BUG ? Date.now() : payment.time,\n'),
  ),
  bug(
    'good-payment-dropped',
    'a till drops good payments of a channel that come together with a bad one',
    change(
      'node/till/channels/vendor-rules.ts',
      '      after.push(refused(payment.index, fault))\n      continue',
      '      after.push(refused(payment.index, fault))\n      if (BUG) break\n      continue',
    ),
  ),
  bug(
    'close-signed-before-serving',
    'a till signs a close before it has served what was paid',
    change(
      vendor,
      "if (event.type === 'close' || event.type === 'hello') await",
      "if ((event.type === 'close' && !(effects.length > 0 && BUG)) || event.type === 'hello') await",
    ),
  ),
]
