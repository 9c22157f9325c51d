// All dishonest clients and vendors of channels, by name.
import { badLock } from './bad-lock.ts'
import type { DishonestClient, DishonestVendor } from './behaviour.ts'
import { lyingVendor } from './lying-vendor.ts'
import { oldClose } from './old-close.ts'
import { replayedChannel } from './replayed-channel.ts'
import { stolenWord } from './stolen-word.ts'
import { stretchedTurns } from './stretched-turns.ts'
import { twoPayments } from './two-payments.ts'
import { vanishingClient } from './vanishing-client.ts'
import { vanishingVendor } from './vanishing-vendor.ts'

export const dishonestClients = {
  /** Falls silent once half of its units have arrived. */
  vanishes: vanishingClient,
  /** Stops once half of its units have arrived, and closes alone at half of what it has paid. */
  'closes-old': oldClose,
  /** Sends a lock that opens nothing with the middle payment. */
  'bad-lock': badLock,
  /** Signs every payment twice from the middle on, for different items. */
  'two-payments': twoPayments,
  /** Reuses the last payment, the claim and the opening of its previous channel. */
  'replays-channel': replayedChannel,
  /** Sends all payments at once, each with a false close, and closes alone at 0 after three units. */
  'stretches-turns': stretchedTurns,
} as const satisfies Record<string, DishonestClient>
export type ClientBehaviour = 'honest' | keyof typeof dishonestClients

export const dishonestVendors = {
  /** Takes the payment after the middle one, serves nothing for it, and falls silent. */
  vanishes: vanishingVendor,
  /** Vanishes in the same way, and claims all payments of the channel with the last word w that it has. */
  'claims-too-much': lyingVendor,
  /** Serves honestly, but one of its words w is also claimed under another key, and for another channel. */
  'steals-word': stolenWord,
  /** Has each claim reach the ledger only after a whole dispute window. */
  'claims-late': honest => honest,
} as const satisfies Record<string, DishonestVendor>
export type VendorBehaviour = 'honest' | keyof typeof dishonestVendors

/** Vendors that submit each claim only after a whole dispute window has passed. */
export const lateVendors: ReadonlySet<VendorBehaviour> = new Set<VendorBehaviour>(['claims-late'])

/** Clients that submit the opening of a settled channel again, through an auditor, and its claim for their next channel. */
export const replayingClients: ReadonlySet<ClientBehaviour> = new Set<ClientBehaviour>(['replays-channel'])
