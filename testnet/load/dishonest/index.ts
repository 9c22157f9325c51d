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
  vanishes: vanishingClient,
  'closes-old': oldClose,
  'bad-lock': badLock,
  'two-payments': twoPayments,
  'replays-channel': replayedChannel,
  'stretches-turns': stretchedTurns,
} as const satisfies Record<string, DishonestClient>
export type ClientBehaviour = 'honest' | keyof typeof dishonestClients

export const dishonestVendors = {
  vanishes: vanishingVendor,
  'claims-too-much': lyingVendor,
  'steals-word': stolenWord,
  'claims-late': honest => honest,
} as const satisfies Record<string, DishonestVendor>
export type VendorBehaviour = 'honest' | keyof typeof dishonestVendors

/** Vendors that submit each claim only after a whole dispute window has passed. */
export const lateVendors: ReadonlySet<VendorBehaviour> = new Set<VendorBehaviour>(['claims-late'])

/** Clients that submit the opening of a settled channel again, through an auditor, and its claim for their next channel. */
export const replayingClients: ReadonlySet<ClientBehaviour> = new Set<ClientBehaviour>(['replays-channel'])
