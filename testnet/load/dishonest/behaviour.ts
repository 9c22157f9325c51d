// What a dishonest party of a channel is: a pure wrapper of the honest rules, which has its own keys only. One is made for each party, and sees all
// of that party's channels.

import type { VendorContext, VendorEvent, VendorState, VendorStep } from '../../../node/till/channels/vendor-rules.ts'
import type { ClientRule } from '../../../node/wallet/channels/client-rules.ts'
import type { ChannelTerms } from '../../../proto/channel/terms.ts'

/** How a vendor decides: `stepVendor`, or what stands around it. */
export type VendorRule = (context: VendorContext, state: VendorState, event: VendorEvent) => VendorStep

export type DishonestClient = (honest: ClientRule) => ClientRule
export type DishonestVendor = (honest: VendorRule) => VendorRule

/** The payment at which they begin, so that there is something to lose before it and after it. */
export const turningPoint = ({ paymentsMax }: Pick<ChannelTerms, 'paymentsMax'>): number => Math.ceil(paymentsMax / 2)
