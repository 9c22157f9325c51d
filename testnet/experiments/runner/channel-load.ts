// The channels of a real run: a till and clients as processes of their own, beside the network.

import { openBankHome } from '../../../node/bank/home.ts'
import { withStore } from '../../../node/extensions/bank.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { tillOperator } from '../../load/network-client.ts'
import { stopActor } from '../../network/control.ts'
import { type Actor, actorNamed, clientActor, type NetworkFiles, withVendor } from '../../network/folders.ts'
import { jsonLines } from '../../network/logs.ts'
import { type Progress, type RunningNetwork, startServices } from '../../network/network.ts'
import type { StartedProcess } from '../../network/start-process.ts'
import { holdsWithin } from '../../shared/waiting.ts'
import { booksAt, booksIn, type ChannelBooks, readChannelBooks } from '../load/channels/book.ts'
import { type SeenLine, seenFileOf } from '../load/channels/client-process.ts'
import {
  type ChannelGroup,
  type ChannelRates,
  makeClient,
  makeTill,
  ratesOf,
  tillName,
} from '../load/channels/parties.ts'
import type { FaultContext } from './faults/fault.ts'
import type { Supervisor } from './supervisor.ts'

/** The time that settling may take after the longest channel, in milliseconds. Only a failing run waits this long. */
const drainMarginMs = 30_000
/** A run waits out no more of a dispute window than this, in milliseconds. A till that is there needs none of it. */
const awaitedWindowMsMax = 600_000

/** Adds tills, running, and clients with accounts and money, not running yet. */
export async function addChannelParties(
  network: RunningNetwork,
  groups: readonly ChannelGroup[],
  progress: Progress,
  signal: AbortSignal,
): Promise<RunningNetwork> {
  const grown = groups.reduce((files, group) => withVendor(files, group.till), network.files)
  const tills = new Map(groups.map(({ till, load }) => [till, tillActor(actorNamed(grown, till), load)]))
  const clients = groups.flatMap(group => group.clients.map(name => clientActor(grown, name)))
  const known = (actor: Actor): Actor => tills.get(actor.name) ?? actor
  const files: NetworkFiles = {
    ...grown,
    vendors: grown.vendors.map(known),
    actors: [...grown.actors.map(known), ...clients],
  }
  const processes = new Map(network.processes)
  const onStarted = (started: StartedProcess): void => void processes.set(started.actor.name, started)
  const stop = async (): Promise<void> => {
    await Promise.all([...tills.values(), ...clients].map(actor => stopActor(actor)))
    await network.stop()
  }
  try {
    for (const { till, load } of groups) await makeTill(files, tills.get(till)!, load)
    await startServices(files, [...tills.values()], progress, signal, onStarted)
    for (const { till, load, clients: names } of groups)
      for (const [at, name] of names.entries())
        await makeClient(files, actorNamed(files, name), tills.get(till)!, ratesOf(load, at))
  } catch (error) {
    await stop()
    throw error
  }
  return { ...network, files, processes, stop }
}

const tillActor = (actor: Actor, { vendor }: ChannelRates): Actor =>
  vendor === 'honest'
    ? actor
    : { ...actor, command: ['testnet', 'dishonest-vendor', '--dir', actor.folder, '--behaviour', vendor] }

export const clientsOf = ({ files }: Supervisor): Actor[] => files.actors.filter(({ kind }) => kind === 'client')

const linesOf = ({ folder }: Actor): SeenLine[] => jsonLines(seenFileOf(folder))

/** Lets the clients begin their first channels. */
export async function startChannels({ supervisor }: FaultContext): Promise<void> {
  await Promise.all(clientsOf(supervisor).map(({ name }) => supervisor.start(name)))
}

/**
 * Waits for all channels to end, and returns whether they did. A revoked client never learns of the end, so it counts
 * as done.
 */
export async function drainChannels(
  { supervisor, recorder }: FaultContext,
  { each, lasts, window }: ChannelRates,
): Promise<boolean> {
  const clients = clientsOf(supervisor)
  // After a theft, users must recheck their draft channels. A client does that at startup.
  const deceived = clients.filter(({ name }) =>
    recorder.history.some(event => event.type === 'lie' && event.to === name),
  )
  const oldLines = new Map<Actor, number>()
  for (const client of deceived)
    await supervisor.restart(client.name, () => oldLines.set(client, linesOf(client).length))
  const isOver = (client: Actor): boolean =>
    linesOf(client)
      .slice(oldLines.get(client))
      .some(({ type }) => type === 'over')
  await holdsWithin(each * (lasts + Math.min(window, awaitedWindowMsMax)) + drainMarginMs, 250, () =>
    clients.every(isOver),
  )
  return clients.every(client => isOver(client) || supervisor.revoked.has(client.name))
}

const noUnits = { made: 0, arrived: 0, delivered: 0 }

/** Returns, by channel, the last payment that its client has made and the last unit that has arrived there. */
export function unitsOf({ supervisor }: FaultContext): Map<Digest, typeof noUnits> {
  const units = new Map<Digest, typeof noUnits>()
  for (const seen of clientsOf(supervisor).flatMap(linesOf)) {
    if (seen.type !== 'units') continue
    const { made, arrived } = units.get(seen.channel) ?? noUnits
    units.set(seen.channel, { ...noUnits, made: Math.max(made, seen.made), arrived: Math.max(arrived, seen.arrived) })
  }
  return units
}

interface TillChannel {
  readonly channel: Digest
  readonly here: { readonly served: number }
}

/** Writes down what clients, till and bank say of the channels. Throws if bank or till do not answer. */
export async function readChannels(context: FaultContext, { bank = 'bank' }: ChannelRates): Promise<void> {
  const { supervisor, recorder, networkClient } = context
  const till = supervisor.actor(tillName)
  const since = recorder.now - Date.now()
  // A client logs its channels again at every start, so drop the duplicates.
  const told = new Set<Digest>()
  const lines = clientsOf(supervisor)
    .flatMap(linesOf)
    .filter(line => line.type !== 'channel' || (!told.has(line.channel) && told.add(line.channel)))
  for (const { time, ...seen } of lines)
    if (seen.type === 'channel' || seen.type === 'denied') recorder.see(seen, time + since)
  // the till repeats claims, but only the first refusal counts
  const refusals = new Set<string>()
  for (const line of jsonLines(till.logFile)) {
    const { event, channel, code } = line as Record<'event' | 'channel' | 'code', string>
    if (event !== 'claim_failed' || refusals.has(`${channel} ${code}`)) continue
    refusals.add(`${channel} ${code}`)
    recorder.see({ type: 'denied', channel, party: till.name, by: 'bank', code })
  }
  const units = unitsOf(context)
  // A revoked till rejects its own key, so its operator cannot query it.
  if (!supervisor.revoked.has(till.name)) {
    const { channels } = await tillOperator(supervisor.files, till)<{ channels: TillChannel[] }>('GET', '/channels')
    for (const { channel, here } of channels)
      units.set(channel, { ...noUnits, ...units.get(channel), delivered: here.served })
  }
  const agreed = lines.filter(line => line.type === 'channel')
  // Without this, the checks of channels would pass with nothing to check.
  if (agreed.length === 0 && supervisor.revoked.size === 0)
    recorder.see({ type: 'unfinished', what: 'no client has drafted a channel' })
  const read = (books: ChannelBooks) =>
    readChannelBooks(books, [till, ...clientsOf(supervisor)], agreed, seen => recorder.see(seen))
  const { name, folder } = supervisor.actor(bank)
  // A revoked bank exits, so read its store directly, unless that is an old copy that the bank could not recover.
  if (supervisor.revoked.has(name) && !supervisor.unrecovered.has(name)) {
    await supervisor.stop(name)
    await withStore(openBankHome(folder), stored => read(booksIn(stored)))
  } else await read(booksAt(networkClient.banks.get(name)!))
  // Record the units last: if reading the books had failed, every unit would look unpaid.
  for (const [channel, service] of units) recorder.see({ type: 'service', channel, ...service })
}
