// A wallet's tabs, as its user sees them.
//
// In JSON, a tab's row has "kind": "tab", and `spent` in minor units with a fraction. A wallet that was killed, or has
// missed a charge, knows only a range. The table then shows both ends, and JSON has the upper one as `spentMax`. The
// first call on that tab after the wallet's next start narrows the range.
import { channelEscrow } from '../../../../proto/channel/terms.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import { micro } from '../../../../proto/tabs/price.ts'
import type { ChannelState } from '../../../../proto/verdict.ts'
import { vendorPlace } from '../../channels/buyer/draft.ts'
import type { AskedTabs, ChannelStore } from '../../channels/store.ts'
import { least } from './rules.ts'
import type { BuyerRow, BuyerTab } from './tab.ts'

export interface BuyerTabShown {
  readonly channel: Digest
  readonly vendor: string
  readonly origin: string
  /** `draft` until the wallet knows that the ledger has opened it. `closing` from its last call until it is settled. */
  readonly state: ChannelState | 'draft'
  /** In minor units: the escrow, what the highest word is worth, and what the ledger has settled. */
  readonly deposit: bigint
  readonly credit: bigint
  readonly paid?: bigint
  /** The sum of the charges that the wallet has heard of, in micros. */
  readonly spent: bigint
  /** Set if the seller may have charged more than `spent`, as after a crash of the wallet: the most, in micros. */
  readonly spentMax?: bigint
  /** Milliseconds since 1970. */
  readonly expiry: number
}

/** Returns tabs of a channel store, oldest first. Those in use have newer sums than their rows. */
export async function showTabs(
  store: ChannelStore,
  asked: AskedTabs,
  inUse: readonly BuyerTab[] = [],
): Promise<BuyerTabShown[]> {
  const shown = (await store.tabs<BuyerRow>(asked)).flatMap(({ channel, row }): BuyerTabShown[] => {
    // A draft may be deleted while the list is made.
    const stored = store.channel(channel)
    if (!stored) return []
    const { terms } = stored
    const { name, url } = vendorPlace(stored)
    const tab = inUse.find(one => one.channel === channel)
    const { index, acknowledged, bound } = tab?.books ?? row
    const status = store.certified(channel)?.status
    const state = status?.state === 'open' && (tab ?? row).endedBy ? 'closing' : (status?.state ?? 'draft')
    const money = { deposit: channelEscrow(terms), credit: terms.unit * BigInt(index), spent: BigInt(acknowledged) }
    const settled = status?.state === 'settled' && { paid: status.paid }
    const spentMax = settled ? least(BigInt(bound), settled.paid * micro) : BigInt(bound)
    const sums = { ...money, ...(spentMax > money.spent && { spentMax }), ...settled }
    return [{ channel, vendor: name, origin: new URL(url).origin, state, ...sums, expiry: terms.expiry }]
  })
  return shown.sort((a, b) => a.expiry - b.expiry)
}
