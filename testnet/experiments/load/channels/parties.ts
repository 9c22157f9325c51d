// Creates the parties of channels in a local network: a till, and clients with money and instructions.
import { lockSuites } from '../../../../proto/channel/terms.ts'
import { openNetworkClient, openUser } from '../../../load/network-client.ts'
import { openAccounts } from '../../../network/accounts.ts'
import { type Actor, type NetworkFiles, writeJson } from '../../../network/folders.ts'
import { makeVendor } from '../../../network/vendors.ts'
import type { ChannelOrder } from './channel-shopper.ts'
import { orderFileOf } from './client-process.ts'

/** `load.channels` of an experiment file. */
export type ChannelRates = ChannelOrder['load']

/** A till and its clients, by name. */
export interface ChannelGroup {
  readonly load: ChannelRates
  readonly till: string
  readonly clients: readonly string[]
}

export const tillName = 'till'

/** Returns the till and the clients of an experiment. */
export const groupOf = (load: ChannelRates): ChannelGroup => ({
  load,
  till: tillName,
  clients: Array.from({ length: load.count + load.crowd }, (_, at) => `client-${at + 1}`),
})

/**
 * The settings of crowd clients. They always have a full batch of locks waiting at the till, and pay for longer than
 * most channels last.
 */
const ofCrowd = { client: 'honest', suite: 'bls', rate: 100, ahead: 32, payments: 64 } as const

/** Returns how a group's client pays, by its place in the group. The crowd comes last. */
export const ratesOf = (load: ChannelRates, at: number): ChannelRates =>
  at < load.count ? load : { ...load, ...ofCrowd }

/** Creates a till's folder and account. */
export async function makeTill(network: NetworkFiles, till: Actor, load: ChannelRates): Promise<void> {
  const channels = {
    unit: String(load.unit),
    windowMs: load.window,
    paymentsMax: Math.max(load.payments, load.crowd > 0 ? ofCrowd.payments : 0),
    suites: Object.keys(lockSuites),
  }
  await makeVendor(network, till, [], { channels, bank: load.bank ?? network.bank.name })
  await openAccounts(network, [till])
}

/** Creates a client's folder, with money for all of its channels. */
export async function makeClient(network: NetworkFiles, client: Actor, till: Actor, load: ChannelRates): Promise<void> {
  const needed = BigInt(load.unit) * BigInt(load.payments) * BigInt(load.each)
  await openUser(openNetworkClient(network), client.name, needed, { bank: load.bank ?? network.bank.name })
  const order: ChannelOrder = { load, till: till.name }
  writeJson(orderFileOf(client.folder), order)
}
