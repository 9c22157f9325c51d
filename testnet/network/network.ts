// Brings a network up: creates its folders if they are missing, starts its processes, and waits until each reports that
// it is ready.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { quoted } from '../../cli/terminal/advice.ts'
import { checkFree } from '../../cli/terminal/output-paths.ts'
import { openAuthorityHome } from '../../node/authority/home.ts'
import { registeredMembers } from '../../node/authority/records.ts'
import { readCertificateFile } from '../../node/party/party-home.ts'
import { checkedUrl, withPaths } from '../../node/party/postgres-setting.ts'
import { readJson, removeIfEmpty } from '../../node/platform/runtime/files.ts'
import { MupibError } from '../../proto/errors.ts'
import { counted } from '../../proto/formatting.ts'
import { type Currency, parseCurrency } from '../../proto/money.ts'
import { forAll } from '../shared/waiting.ts'
import { openAccounts } from './accounts.ts'
import { introduceValidators } from './address-books.ts'
import { note } from './by-hand/journal.ts'
import { linkFaults } from './by-hand/links.ts'
import { endFaults, startLimitMs, stopNetwork } from './control.ts'
import { createNetwork, leftByMaking, type NetworkOptions } from './create.ts'
import { dealOut } from './fault-proxy/geography.ts'
import type { LinkRule } from './fault-proxy/rules.ts'
import { lockFolder, lockName, type Unlock, wasLocked } from './folder-lock.ts'
import {
  type Actor,
  defaultVendors,
  editConfig,
  type NetworkFiles,
  networkExists,
  openNetwork,
  validatorNames,
} from './folders.ts'
import { releasePorts } from './port-blocks.ts'
import { keepPorts, renewPorts } from './ports.ts'
import { listProcesses, processesOf } from './process-table.ts'
import { inScratch, reapAbandoned } from './scratch.ts'
import { ownNetwork, type StartedProcess, startProcess } from './start-process.ts'
import { killStrays } from './strays.ts'

/**
 * Options for bringing a network up. An existing network keeps its parties and auditor settings, and options that
 * differ are refused.
 */
export interface UpOptions extends Omit<NetworkOptions, 'validators' | 'banks' | 'auditors' | 'vendors'> {
  /** How many validators. */
  readonly validators?: number
  /** How many banks. */
  readonly banks?: number
  /** How many auditors. */
  readonly auditors?: number
  /** How many vendors, or their names. */
  readonly vendors?: number | readonly string[]
  /** Regions that ship, over which the validators are dealt out in turn. An alternative to `geography`. */
  readonly regions?: readonly string[]
  /** What each validator can send to all others together, such as `100Mbit`. */
  readonly bandwidth?: string
  /** Links that are cut before the first validator starts. They need a fault proxy. */
  readonly cuts?: readonly LinkRule[]
  /** True leaves the processes running when this one ends. Default false: they end with it, whatever ends it. */
  readonly detach?: boolean
  /** False starts the validators alone. Default true. */
  readonly clients?: boolean
}

/** What `testnet up` tells scripts. */
export interface NetworkReport {
  readonly dir: string
  readonly validators: readonly {
    readonly name: string
    readonly peerId: string
    readonly multiaddr: string
    readonly http: string
  }[]
  readonly relay?: { readonly http: string }
  readonly bank?: { readonly http: string }
  readonly auditor?: { readonly http: string }
  readonly auditors?: readonly { readonly name: string; readonly http: string }[]
  readonly vendors?: readonly { readonly name: string; readonly http: string }[]
}

/** A network whose processes run. */
export interface RunningNetwork {
  readonly files: NetworkFiles
  readonly report: NetworkReport
  readonly processes: ReadonlyMap<string, StartedProcess>
  /** Ends all processes; safe to repeat. */
  stop(): Promise<void>
}

/** Tells, line by line, what happens and what is waited for. */
export type Progress = (line: string) => void

const defaultValidators = 4
/** The fault proxy's ports and sockets grow with the square of the number of validators, so larger networks get no fault proxy. */
export const proxiedValidatorsMax = 31

/** Names of so many parties of a kind, numbered from 1; the first bank and the first auditor have no number. */
export const numbered = (word: string, count: number): string[] =>
  Array.from({ length: count }, (_, index) =>
    ['bank', 'auditor'].includes(word) && index === 0 ? word : `${word}-${index + 1}`,
  )

/** Processes that start at the same time: more would only make each wait longer for the few cores. */
const startedTogether = 6

function networkOptions(options: UpOptions): NetworkOptions {
  const { validators, banks, auditors, vendors, relay, clients, regions, bandwidth, cuts, ...same } = options
  const names = validatorNames(validators ?? defaultValidators)
  const mayProxy = relay === true && names.length <= proxiedValidatorsMax
  const geography = regions || bandwidth ? { regions: dealOut(regions ?? [], names), bandwidth } : same.geography
  if (geography && !mayProxy && names.length > 1)
    throw new MupibError('usage', 'regions and a bandwidth need a relay between the validators', {
      hint: relay ? `use at most ${proxiedValidatorsMax} validators` : 'leave --no-relay out',
    })
  return {
    ...same,
    currency: same.currency ?? (same.iban === undefined ? undefined : parseCurrency('EUR')),
    validators: names,
    relay: mayProxy && names.length > 1,
    geography,
    banks: numbered('bank', banks ?? 1),
    auditors: numbered('auditor', auditors ?? 1),
    vendors:
      typeof vendors === 'object' ? vendors : numbered('vendor', clients === false ? 0 : (vendors ?? defaultVendors)),
  }
}

/** This file marks a network whose processes must exit with the command that runs it. */
const attachedFile = ({ dir }: NetworkFiles): string => path.join(dir, '.attached')

/**
 * Locks a network's folder. Unlocking also releases its ports. Throws `already_running`, or `usage` if the folder holds
 * other files.
 */
async function takeFolder(dir: string): Promise<Unlock> {
  if (!networkExists(dir)) checkFree(dir, leftByMaking)
  const unlock = await lockFolder(dir)
  if (!unlock)
    throw new MupibError('already_running', `another command runs the network in ${dir}`, {
      hint: `end that one, or stop the network with "mupib testnet down --dir ${quoted(dir)}"`,
    })
  // Processes may remain from a network whose folder was deleted while it ran.
  if (!networkExists(dir)) await killStrays(dir)
  return () => {
    releasePorts(path.resolve(dir))
    return unlock()
  }
}

/** The configs lie in other folders, so the URL in them needs absolute paths. */
const forConfigs = (url: string): string => withPaths(url, file => path.resolve(file))

/** Connects once, so that no network is made with a URL that cannot work. Throws `bad_config`, `unreachable`. */
async function triedPostgres(url: string | undefined): Promise<string | undefined> {
  if (url === undefined) return undefined
  const setting = { url: forConfigs(checkedUrl(url, '--postgres')) }
  const { Connection } = await import('../../node/extensions/postgres/connection.ts')
  const connection = new Connection(setting)
  await connection.query('SELECT').finally(() => connection.close())
  return setting.url
}

async function openOrCreate(dir: string, options: UpOptions, progress: Progress): Promise<NetworkFiles> {
  if (!networkExists(dir)) {
    const made = { ...networkOptions(options), postgres: await triedPostgres(options.postgres) }
    const banks = made.banks!.length > 1 ? `${made.banks!.length} banks` : 'a bank'
    const clients = `${banks}, ${counted(made.auditors!.length, 'auditor')} and ${counted(made.vendors!.length, 'vendor')}`
    progress(
      `making keys, certificates and genesis of ${counted(made.validators.length, 'validator')}, ${clients} in ${dir}`,
    )
    return createNetwork(dir, made)
  }
  const network = openNetwork(dir)
  checkSameOptions(network, options)
  // The network's last runner was killed, and processes that other commands started for it may still be running.
  if (fs.existsSync(attachedFile(network))) await stopNetwork(network)
  fs.rmSync(attachedFile(network), { force: true })
  const processes = listProcesses()
  const running = network.actors.filter(actor => processesOf(actor, processes).length > 0)
  if (running.length > 0)
    throw new MupibError('already_running', `running already: ${running.map(actor => actor.name).join(', ')}`, {
      hint: `"mupib testnet status --dir ${quoted(dir)}" shows them, "mupib testnet down --dir ${quoted(dir)}" stops them`,
    })
  completeConfigs(network, options)
  for (const { name } of endFaults(network)) progress(`${name}: its clock was wrong, and is set right`)
  await renewPorts(network, options.basePort, progress)
  progress(
    `starting the network of ${counted(network.validators.length, 'validator')} again that was made in ${network.dir}`,
  )
  return openNetwork(dir)
}

/**
 * Writes two settings into the configs that lack them, as those of 0.4.0 and earlier do. Otherwise the network's own
 * vendors, which list no prices, would sell nothing, and traces would get other verdicts.
 */
function completeConfigs({ vendors, auditors }: NetworkFiles, { declineSpent }: UpOptions): void {
  const turnOff = (actor: Actor, key: string): void => {
    if (!(key in readConfigFile(actor))) editConfig(actor.configFile, () => ({ [key]: false }))
  }
  for (const vendor of vendors) turnOff(vendor, 'refuseUnlisted')
  if (declineSpent === false) for (const auditor of auditors) turnOff(auditor, 'declineSpent')
}

/** Throws `usage` for an option that asks for something else than the network was made with. */
function checkSameOptions(network: NetworkFiles, options: UpOptions): void {
  const refuse = (has: string, option: string): never => {
    throw new MupibError('usage', `the network in ${network.dir} ${has}`, {
      hint: `leave ${option} out, or use another --dir for another network`,
    })
  }
  const compare = (option: string, asked: unknown, has: unknown): void => {
    if (asked !== undefined && String(asked) !== String(has))
      refuse(`has ${option} ${has ?? 'unset'}, not ${asked}`, option)
  }
  for (const kind of ['validators', 'banks', 'auditors', 'vendors'] as const) {
    const names = network.names[kind]
    compare(`--${kind}`, options[kind], typeof options[kind] === 'object' ? names : names.length)
  }
  for (const { trust, withholding } of network.auditors.map(readConfigFile)) {
    compare('--block-size', options.blockSize, trust?.w0)
    compare('--trust-model', options.trustModel, trust?.model)
    compare('--withholding', options.withholding, withholding)
  }
  if (options.denominations && !network.banks.every(bank => readConfigFile(bank).denominations))
    refuse(
      `has no denominations: its bank needs "denominations": true in ${network.bank.configFile}`,
      '--denominations',
    )
  compare('--iban', options.iban, readConfigFile(network.bank).iban)
  const members = [...network.banks, ...network.auditors]
  const isElsewhere = (member: Actor, url: string): boolean =>
    ![url, forConfigs(url)].includes(readConfigFile(member).postgres ?? '')
  // The message leaves the URL out, because it may hold a password.
  if (options.postgres !== undefined && members.some(member => isElsewhere(member, options.postgres!)))
    throw new MupibError('usage', `the network in ${network.dir} does not keep its stores in that database`, {
      hint: 'leave --postgres out, or move each store with "mupib postgres import"',
    })
  if (options.currency) {
    const text = (currency: Currency | undefined) => currency && `${currency.code}:${currency.decimals}`
    compare('--currency', text(options.currency), text(readCertificateFile(network.bank.certificateFile).currency))
  }
  const { geography } = network.names
  compare('--regions', options.regions, Object.keys(geography?.regions ?? {}).join() || undefined)
  compare('--bandwidth', options.bandwidth, geography?.bandwidth)
  if (options.relay === false && network.relay) refuse('was made with a relay', '--no-relay')
}

interface ConfigFile {
  trust?: { w0?: number; model?: string }
  withholding?: number
  denominations?: boolean
  iban?: string
  postgres?: string
}

const readConfigFile = (actor: Actor): ConfigFile => readJson(actor.configFile, 'bad_config') as ConfigFile

async function startAll(
  { actors: all }: NetworkFiles,
  actors: readonly Actor[],
  progress: Progress,
  signal: AbortSignal | undefined,
  onStarted: (started: StartedProcess) => void,
): Promise<void> {
  const abort = new AbortController()
  const either = signal ? AbortSignal.any([signal, abort.signal]) : abort.signal
  const start = async (actor: Actor): Promise<void> => {
    progress(`${actor.name}: started, waiting until it is ready`)
    try {
      const started = await startProcess(actor, startLimitMs(all.length), either, { progress })
      onStarted(started)
      keepPorts(actor, started.run)
      progress(`${actor.name}: ready at ${started.run.multiaddrs[0] ?? started.run.http} (process ${started.run.pid})`)
    } catch (error) {
      // If one process cannot start, abort the start of all others.
      abort.abort(error)
      throw error
    }
  }
  await forAll(actors, start, startedTogether)
}

function reportOf(network: NetworkFiles, processes: ReadonlyMap<string, StartedProcess>): NetworkReport {
  const http = (actor: Actor): { http: string } | undefined => {
    const started = processes.get(actor.name)
    return started ? { http: started.run.http } : undefined
  }
  const bank = http(network.bank)
  const auditor = http(network.auditor)
  const relay = network.relay && http(network.relay)
  const hasServices = [...network.banks, ...network.auditors, ...network.vendors].some(http)
  const listed = (actors: readonly Actor[]) =>
    actors.map(actor => ({ name: actor.name, http: http(actor)?.http ?? '' }))
  return {
    dir: network.dir,
    validators: network.validators.flatMap(({ name }) => {
      const run = processes.get(name)?.run
      return run ? [{ name, peerId: run.peerId, multiaddr: run.multiaddrs[0] ?? '', http: run.http }] : []
    }),
    ...(relay ? { relay } : {}),
    ...(bank ? { bank } : {}),
    ...(auditor ? { auditor } : {}),
    ...(hasServices ? { auditors: listed(network.auditors), vendors: listed(network.vendors) } : {}),
  }
}

/** Starts services, and writes their addresses to services.json. */
export async function startServices(
  network: NetworkFiles,
  services: readonly Actor[],
  progress: Progress,
  signal?: AbortSignal,
  onStarted: (started: StartedProcess) => void = () => {},
): Promise<void> {
  const addresses: Record<string, string> = {}
  await startAll(network, services, progress, signal, started => {
    addresses[started.actor.name] = started.run.http
    onStarted(started)
  })
  // Read the file only now, because other services may have been added meanwhile.
  editConfig(network.servicesFile, () => addresses)
}

/**
 * Brings a network up; one that is not there yet is made first. Resolves when all its processes are ready; if one fails to start,
 * those already started are stopped and its error is thrown.
 */
export async function upNetwork(
  dir: string,
  options: UpOptions,
  progress: Progress,
  signal?: AbortSignal,
): Promise<RunningNetwork> {
  await reapAbandoned()
  const [hadFolder, hadLock] = [fs.existsSync(dir), wasLocked(dir)]
  const unlock = await takeFolder(dir)
  try {
    const network = await openOrCreate(dir, options, progress)
    return await startNetwork(network, unlock, options, progress, signal)
  } catch (error) {
    if (!networkExists(dir)) {
      if (!hadLock) fs.rmSync(path.join(dir, lockName), { recursive: true, force: true })
      if (!hadFolder) removeIfEmpty(dir)
    }
    await unlock()
    throw error
  }
}

/** Runs work on a new network that is removed afterwards, whatever happens. */
export function onScratchNetwork<T>(
  options: UpOptions,
  progress: Progress,
  signal: AbortSignal,
  work: (network: RunningNetwork) => Promise<T>,
): Promise<T> {
  return inScratch('network', async folder => {
    const network = await upNetwork(path.join(folder, 'net'), options, progress, signal)
    try {
      return await work(network)
    } finally {
      progress('stopping the network')
      await network.stop()
    }
  })
}

/**
 * Returns the parties that the authority's folder lists as revoked or removed. They are not started, because validators
 * would ignore such a member without saying why.
 */
function deadParties({ dir, banks, auditors, vendors }: NetworkFiles, progress: Progress): Actor[] {
  try {
    const members = registeredMembers(openAuthorityHome({ dir }))
    const dead = [...banks, ...auditors, ...vendors].filter(({ certificateFile }) =>
      members.isDead(readCertificateFile(certificateFile).facts.fingerprint),
    )
    for (const { name } of dead) progress(`${name}: left out, because it was revoked or its membership has ended`)
    return dead
  } catch (error) {
    if (!(error instanceof MupibError)) throw error
    progress(`starting without a list of who was revoked: ${error.message}`)
    return []
  }
}

/** Opens the parties' accounts. Returns those that have one: a revoked party must not keep the others from starting. */
async function withAccounts(network: NetworkFiles, parties: readonly Actor[], progress: Progress): Promise<Actor[]> {
  const living: Actor[] = []
  for (const party of parties)
    try {
      await openAccounts(network, [party])
      living.push(party)
    } catch (error) {
      // An expired certificate gives the same code. Report that as an error, since it can be renewed.
      const isExpired = readCertificateFile(party.certificateFile).facts.notAfter <= Date.now()
      if (isExpired || !(error instanceof MupibError) || error.code !== 'certificate_dead') throw error
      progress(`${party.name}: left out, because ${error.message}`)
    }
  return living
}

async function startNetwork(
  network: NetworkFiles,
  unlock: Unlock,
  options: UpOptions,
  progress: Progress,
  signal: AbortSignal | undefined,
): Promise<RunningNetwork> {
  if (options.detach !== true) {
    ownNetwork(network.dir)
    fs.writeFileSync(attachedFile(network), '')
  }
  const processes = new Map<string, StartedProcess>()
  const onStarted = (started: StartedProcess): void => void processes.set(started.actor.name, started)
  const { ino } = fs.statSync(network.dir)
  const stop = async (): Promise<void> => {
    // Our folder was renamed, and another network now has its path, so do not stop that one. Our processes exit with
    // this one.
    if (networkExists(network.dir) && fs.statSync(network.dir).ino !== ino) return unlock()
    // vendors may have joined meanwhile
    await stopNetwork(networkExists(network.dir) ? openNetwork(network.dir) : network)
    fs.rmSync(attachedFile(network), { force: true })
    await unlock()
  }
  try {
    // A fault proxy that starts takes its rules from the journal.
    if (options.cuts?.length) note(network.dir, 'links', linkFaults(options.cuts))
    const relays = network.relay ? [network.relay] : []
    const validators = network.validators.filter(({ name }) => !options.newcomers?.includes(name))
    await startAll(network, [...relays, ...validators], progress, signal, onStarted)
    introduceValidators(network)
    if (options.clients !== false) {
      const dead = deadParties(network, progress)
      const banks = network.banks.filter(bank => !dead.includes(bank))
      await startServices(network, banks, progress, signal, onStarted)
      const parties = [...network.auditors, ...network.vendors].filter(
        party => !dead.includes(party) && !options.newcomers?.includes(party.name),
      )
      const living = await withAccounts({ ...network, banks }, parties, progress)
      await startServices(network, living, progress, signal, onStarted)
    }
    if (options.detach === true) await unlock()
    return { files: network, report: reportOf(network, processes), processes, stop }
  } catch (error) {
    progress('stopping what was started')
    await stop()
    throw error
  }
}
