// Vendors that join a local network after it was made: certified by its authority, with an account, a folder and a process of their own.
import * as path from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { issue } from '../../node/authority/authority.ts'
import { readJson, statOf } from '../../node/platform/runtime/files.ts'
import { makeWhole } from '../../node/platform/runtime/own-folders.ts'
import { MupibError } from '../../proto/errors.ts'
import { openAccounts } from './accounts.ts'
import { restartActor, stopActor } from './control.ts'
import { actorConfig } from './create.ts'
import { lockFolder } from './folder-lock.ts'
import {
  type Actor,
  actorNamed,
  editConfig,
  type NetworkFiles,
  openNetwork,
  withVendor,
  writeJson,
  writeNetworkFile,
} from './folders.ts'
import { type Progress, startServices } from './network.ts'
import { morePorts } from './ports.ts'
import { listProcesses, processesOf } from './process-table.ts'

/** Days that a vendor's certificate holds. */
const certificateDays = 730

/** Gives a vendor its certificate and its folder; `own` is what its config has beside the usual. */
export async function makeVendor(
  network: NetworkFiles,
  { name, folder, configFile }: Actor,
  trustingVendors: readonly string[],
  own: object = {},
  authority: Parameters<typeof issue>[0] = { dir: network.dir },
): Promise<void> {
  await issue(authority, name, { role: 'vendor', out: folder, days: certificateDays })
  const shared = path.relative(folder, network.dir)
  const [port] = await morePorts(network, 1)
  const listening = { http: { host: '127.0.0.1', port: port! } }
  const addresses = readJson(network.servicesFile, 'bad_config') as Record<string, string>
  // An auditor without an address has not joined yet.
  const auditors = network.names.auditors.filter(auditor => auditor in addresses)
  const config = actorConfig(
    'vendor',
    shared,
    listening,
    { banks: network.names.banks, auditors, trustingVendors },
    name,
  )
  writeJson(configFile, { ...(config as object), ...own })
}

/** Adds an auditor to those that a vendor accepts, from its next start on. */
export function acceptAuditor({ configFile }: Actor, auditor: string): void {
  editConfig<{ auditors: string[] }>(configFile, ({ auditors }) => ({ auditors: [...new Set([...auditors, auditor])] }))
}

/** Makes a vendor check the bank's signatures on tokens, and restarts it if it runs. */
export async function makeChecking(vendor: Actor): Promise<void> {
  editConfig(vendor.configFile, () => ({ checkTokens: true }))
  if (processesOf(vendor).length > 0) await restartActor(vendor)
}

/**
 * The network with these vendors as well, each running. One that is listed and does not run is started.
 * Throws `name_taken`, and what making and starting them throws.
 */
export async function addVendors(
  network: NetworkFiles,
  names: readonly string[],
  trusting: readonly string[],
  progress: Progress,
): Promise<NetworkFiles> {
  return inTurn(network.dir, () => addInTurn(network.dir, names, trusting, progress))
}

/**
 * Runs `work`, which changes network.json, under a lock. Without it, two concurrent commands would overwrite each
 * other's change.
 */
export async function inTurn<T>(dir: string, work: () => Promise<T>): Promise<T> {
  // A lock cannot be waited for, only tried.
  const lock = () => lockFolder(path.join(openNetwork(dir).dir, '.joining'))
  let unlock = await lock()
  while (!unlock) unlock = await pause(100).then(lock)
  try {
    return await work()
  } finally {
    await unlock()
  }
}

async function addInTurn(
  dir: string,
  names: readonly string[],
  trusting: readonly string[],
  progress: Progress,
): Promise<NetworkFiles> {
  let grown = openNetwork(dir)
  for (const name of names) {
    if (grown.vendors.some(vendor => vendor.name === name)) continue
    grown = withVendor(grown, name)
    const actor = actorNamed(grown, name)
    progress(`making the vendor ${name}`)
    if (statOf(actor.folder))
      throw new MupibError('name_taken', `${actor.folder} is there already, but the network lists no such vendor`, {
        hint: 'move that folder away, or give the vendor another name',
      })
    await makeWhole(actor.folder, folder =>
      makeVendor(grown, { ...actor, folder, configFile: path.join(folder, 'config.json') }, trusting),
    )
    // List the vendor before starting it, so that it can be found and stopped even if this process dies.
    writeNetworkFile(grown)
  }
  const addresses = readJson(grown.servicesFile, 'bad_config') as Record<string, string>
  const processes = listProcesses()
  // Also restart a vendor that runs but has no address in services.json: its start was interrupted.
  const idle = names
    .map(name => actorNamed(grown, name))
    .filter(actor => addresses[actor.name] === undefined || processesOf(actor, processes).length === 0)
  await Promise.all(idle.map(actor => stopActor(actor, processes)))
  await openAccounts(grown, idle)
  await startServices(grown, idle, progress)
  return grown
}
