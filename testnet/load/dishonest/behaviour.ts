// A dishonest party of a channel is a pure wrapper around the honest rules, and has only its own keys. Each party gets
// one wrapper, which sees all of its channels.

import type { ClientRule } from '../../../node/extensions/channels/buyer/client-rules.ts'
import type {
  VendorContext,
  VendorEvent,
  VendorState,
  VendorStep,
} from '../../../node/extensions/channels/seller/vendor-rules.ts'
import type { ChannelTerms } from '../../../proto/channel/terms.ts'

/** A vendor's step function: `stepVendor`, or a wrapper around it. */
export type VendorRule = (context: VendorContext, state: VendorState, event: VendorEvent) => VendorStep

export type DishonestClient = (honest: ClientRule) => ClientRule
export type DishonestVendor = (honest: VendorRule) => VendorRule

/**
 * Returns the index of the payment at which cheating begins: the middle one, so that money is at stake before and after
 * it.
 */
export const turningPoint = ({ paymentsMax }: Pick<ChannelTerms, 'paymentsMax'>): number => Math.ceil(paymentsMax / 2)
