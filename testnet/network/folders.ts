// The files of a local network: one directory with genesis and peers, and one folder per process with its config, keys, store and log.

import * as fs from 'node:fs'
import * as path from 'node:path'
import type { OwnFile, OwnSettings } from '../../cli/own-code/load.ts'
import { quoted } from '../../cli/terminal/advice.ts'
import { type AdversaryName, isAdversaryName } from '../../consensus/adversaries/index.ts'
import { readConfig, readJson, statOf, writeAtomic } from '../../node/platform/runtime/files.ts'
import { MupibError } from '../../proto/errors.ts'
import { toJson } from '../../proto/formatting.ts'
import { limits } from '../../proto/limits.ts'
import { isName } from '../../proto/records.ts'
import { type Geography, isGeography, withNodes } from './fault-proxy/geography.ts'

/** The kinds of process that have a key and a certificate. */
export type PartyKind = 'validator' | 'bank' | 'auditor' | 'vendor'
export type ActorKind = PartyKind | 'relay' | 'client'

/** One process of a network and where its files are. */
export interface Actor {
  readonly name: string
  readonly kind: ActorKind
  /** The network's folder, in which the process runs. */
  readonly dir: string
  readonly folder: string
  readonly configFile: string
  readonly keyFile: string
  readonly certificateFile: string
  readonly runFile: string
  readonly logFile: string
  /** How far its clock is off, for the processes that have one. */
  readonly clockFile: string
  /** What follows `mupib` on the command line that runs it. Paths are relative to `dir`, so that the network's folder can be renamed meanwhile. */
  readonly command: readonly string[]
}

export const defaultVendors = 2
export const defaultBanks: readonly string[] = ['bank']
export const governorNames: readonly string[] = ['governor-1', 'governor-2', 'governor-3']

/** Names of the processes that a network is made of. */
export interface NetworkNames {
  readonly validators: readonly string[]
  /** By default there is one, called `bank`. Auditors and vendors are assigned to the banks in rotation. */
  readonly banks?: readonly string[]
  /** Users pay through the first one by default. */
  readonly auditors: readonly string[]
  readonly vendors: readonly string[]
  /** True where a fault proxy stands between the validators: see testnet/network/fault-proxy/proxy.ts. */
  readonly relay?: boolean
  /** The validators' regions and bandwidth, which the fault proxy applies. */
  readonly geography?: Geography | undefined
  /** Validators that misbehave on purpose, and how. */
  readonly byzantine?: Byzantine
  /** A variant of the consensus rules, which all validators run. Its bundle's path is relative to the network's folder. */
  readonly variant?: OwnFile | undefined
  /** The seed of the adversaries' randomness. */
  readonly seed?: number
  /** The port from which all processes get theirs, also those that join later. */
  readonly basePort?: number | undefined
}

/** An adversary with options, custom code or a delayed start. */
export interface Misbehaviour {
  /** A name, or a file with built code; its path is relative to the network's folder. */
  readonly adversary: string
  readonly options?: OwnSettings
  /** If true, the validator is honest until the file at `beginFileIn` exists. */
  readonly later?: boolean
}

/** Adversaries of a network by the names of their validators. */
export type Byzantine = Readonly<Record<string, AdversaryName | Misbehaviour>>

/** A network on this machine: its files and its processes. */
export interface NetworkFiles {
  readonly dir: string
  readonly genesisFile: string
  readonly peersFile: string
  readonly servicesFile: string
  readonly networkFile: string
  readonly authorityFolder: string
  /** Holds a folder with the key of each governor. */
  readonly governorsFolder: string
  readonly usersFolder: string
  /** Keys of auditors that no process runs. */
  readonly clientsFolder: string
  /** All nodes, whether the present charter makes them validators or standbys. */
  readonly validators: readonly Actor[]
  /** The first of the banks. */
  readonly bank: Actor
  readonly banks: readonly Actor[]
  /** The first of the auditors. */
  readonly auditor: Actor
  readonly auditors: readonly Actor[]
  readonly vendors: readonly Actor[]
  /** What forwards between the validators, if there is one. */
  /** The fault proxy, which injects the faults of links. Commands, folders and JSON call this process `relay`. */
  readonly relay: Actor | undefined
  /** The names from which all other fields are derived. */
  readonly names: Required<NetworkNames>
  /** Validators first, then banks, auditors and vendors, and the fault proxy, which has no key, at the end. */
  readonly actors: readonly Actor[]
}

/** Content of network.json. */
interface NetworkFile extends NetworkNames {
  readonly version: 2
}

function actorAt(dir: string, name: string, kind: ActorKind, own: string, command?: readonly string[]): Actor {
  const folder = path.join(dir, own)
  return {
    name,
    kind,
    dir,
    folder,
    configFile: path.join(folder, 'config.json'),
    keyFile: path.join(folder, 'key.json'),
    certificateFile: path.join(folder, 'certificate.pem'),
    runFile: path.join(folder, 'run.json'),
    logFile: path.join(folder, 'log.jsonl'),
    clockFile: path.join(folder, 'clock.json'),
    command: command ?? [kind, 'serve', '--dir', own],
  }
}

/** Returns the file in a validator's folder whose creation tells a delayed adversary to start misbehaving. */
export const beginFileIn = (folder: string): string => path.join(folder, 'misbehave')

function validatorAt(root: string, name: string, { byzantine, variant, seed }: Required<NetworkNames>): Actor {
  const folder = path.join('validators', name)
  const config = ['--config', path.join(folder, 'config.json')]
  const actorWith = (command: string[]): Actor => actorAt(root, name, 'validator', folder, command)
  const rules = variant ? ['--variant', JSON.stringify(variant)] : []
  const wrapped = ['testnet', 'byzantine', ...config, ...rules, '--seed', String(seed)]
  const given = byzantine[name]
  if (given === undefined) return actorWith(variant ? wrapped : ['node', 'start', ...config])
  const accomplices = Object.keys(byzantine).filter(other => other !== name)
  const { adversary, options, later }: Misbehaviour = typeof given === 'string' ? { adversary: given } : given
  const lies = [
    '--adversary',
    adversary,
    ...(options ? ['--options', JSON.stringify(options)] : []),
    ...(later ? ['--later'] : []),
    ...(accomplices.length > 0 ? ['--accomplices', accomplices.join(',')] : []),
  ]
  return actorWith([...wrapped, ...lies])
}

/**
 * Returns the actor of a user that runs its channels in a process of its own
 * (testnet/experiments/load/channels/client-process.ts).
 */
export function clientActor({ dir }: Pick<NetworkFiles, 'dir'>, name: string): Actor {
  const folder = path.join('users', name)
  return actorAt(dir, name, 'client', folder, ['testnet', 'channel-client', '--dir', folder])
}

/** Where the files of a network with these processes are; nothing is read or written. */
export function networkFiles(dir: string, given: NetworkNames): NetworkFiles {
  const root = path.resolve(dir)
  const names = {
    validators: given.validators,
    banks: given.banks ?? defaultBanks,
    auditors: given.auditors,
    vendors: given.vendors,
    relay: given.relay === true,
    geography: given.geography && withNodes(given.geography, given.validators),
    byzantine: given.byzantine ?? {},
    variant: given.variant,
    seed: given.seed ?? 1,
    basePort: given.basePort,
  }
  const validators = names.validators.map(name => validatorAt(root, name, names))
  const banks = names.banks.map(name => actorAt(root, name, 'bank', name))
  const auditors = names.auditors.map(name => actorAt(root, name, 'auditor', name))
  const vendors = names.vendors.map(name => actorAt(root, name, 'vendor', path.join('vendors', name)))
  const relay = names.relay
    ? actorAt(root, 'relay', 'relay', 'relay', ['testnet', 'relay', '--dir', 'relay'])
    : undefined
  return {
    dir: root,
    genesisFile: path.join(root, 'genesis.json'),
    peersFile: path.join(root, 'peers.json'),
    servicesFile: path.join(root, 'services.json'),
    networkFile: networkFileOf(root),
    authorityFolder: path.join(root, 'authority'),
    governorsFolder: path.join(root, 'governors'),
    usersFolder: path.join(root, 'users'),
    clientsFolder: path.join(root, 'clients'),
    validators,
    bank: banks[0]!,
    banks,
    auditor: auditors[0]!,
    auditors,
    vendors,
    relay,
    names,
    actors: [...validators, ...banks, ...auditors, ...vendors, ...(relay ? [relay] : [])],
  }
}

/** Returns the path, relative to the network, of a validator's address book with the fault proxy's ports. */
export const peersFileBehindProxy = (validator: string): string => path.join('relay', 'peers', `${validator}.json`)

/** Where the fault proxy keeps its ports. */
export const portsFileOf = (relay: Actor): string => path.join(relay.folder, 'ports.json')

const networkFileOf = (dir: string): string => path.join(dir, 'network.json')

/** True if a network was made in the directory before. */
export function networkExists(dir: string): boolean {
  return statOf(networkFileOf(path.resolve(dir))) !== undefined
}

/** Returns a folder and those in it that `testnet generate` has made for a member or the authority. */
export function memberFolders(dir: string): string[] {
  const inside = statOf(dir)?.isDirectory() ? fs.readdirSync(dir, { withFileTypes: true }) : []
  const folders = inside.filter(entry => !entry.isFile()).map(({ name }) => path.join(dir, name))
  const isMembers = (folder: string): boolean =>
    ['peers.json', 'certificate.pem'].every(file => fs.existsSync(path.join(folder, file)))
  return [dir, ...folders].filter(isMembers)
}

/** Returns whether a folder holds a network from `testnet generate`, or any part of one. */
export const isDeployment = (dir: string): boolean => !networkExists(dir) && memberFolders(dir).length > 0

/** Says what to use instead of a command for local networks, which cannot see or control a deployment's processes. */
function notLocal(dir: string): MupibError {
  const validator = memberFolders(dir).find(folder => {
    const file = path.join(folder, 'config.json')
    return statOf(file) && readConfig(file).has('listen')
  })
  return new MupibError('not_found', `${dir} belongs to a network from "testnet generate", not to a local one`, {
    hint: `ask each member on its host: "mupib node status --dir ${validator ? quoted(validator) : 'FOLDER'}" for a validator, and likewise "bank status" and "auditor status"`,
  })
}

const areNames = (value: unknown): value is string[] =>
  Array.isArray(value) && value.every(name => typeof name === 'string' && isName(name))

const areAdversaries = (value: unknown): value is Byzantine =>
  typeof value === 'object' &&
  value !== null &&
  Object.values(value).every(one => isAdversaryName(String(one)) || typeof Object(one).adversary === 'string')

/** The network made in a directory before. Throws `not_found` if there is none, `bad_config` if its list is damaged. */
export function openNetwork(dir: string): NetworkFiles {
  if (isDeployment(dir)) throw notLocal(path.resolve(dir))
  if (!networkExists(dir))
    throw new MupibError('not_found', `no network in ${path.resolve(dir)}`, {
      hint: 'start one with "mupib testnet up", or name its directory with --dir',
    })
  const file = networkFileOf(path.resolve(dir))
  const names = readJson(file, 'bad_config') as NetworkFile
  const { version, validators, banks = defaultBanks, auditors, vendors, byzantine } = names
  const hasEveryRole = [validators, banks, auditors].every(list => areNames(list) && list.length > 0)
  if (version !== 2 || !hasEveryRole || !areNames(vendors) || !areAdversaries(byzantine ?? {}))
    throw new MupibError('bad_config', `${file} does not list the network's processes`, {
      hint: 'remove the directory and start a new network',
    })
  if (names.geography !== undefined && !isGeography(names.geography))
    throw new MupibError('bad_config', `${file} has regions or a bandwidth that cannot be used`, {
      hint: 'correct "geography" there, or remove it',
    })
  return networkFiles(dir, names)
}

/** Writes network.json: from then on the directory holds a network. */
export function writeNetworkFile(network: NetworkFiles): void {
  const content: NetworkFile = { version: 2, ...network.names }
  writeJson(network.networkFile, content)
}

/** Throws `name_taken` if a name is there twice or is reserved. Names are in lower case, so no file system confuses two. */
export function checkNames(names: readonly string[], isReserved: (name: string) => boolean): void {
  for (const [index, name] of names.entries()) {
    if (isReserved(name))
      throw new MupibError('name_taken', `the name ${name} is reserved`, { hint: 'choose another name' })
    if (names.indexOf(name) !== index)
      throw new MupibError('name_taken', `two parties are called ${name}`, { hint: 'give each a name of its own' })
  }
}

/** Throws `name_taken` unless commands can tell all parties of a local network apart by their names. */
export function checkPartyNames({ validators, banks = defaultBanks, auditors, vendors }: NetworkNames): void {
  checkNames([...validators, ...banks, ...auditors, ...vendors], name =>
    ['authority', 'relay', 'leader', ...governorNames].includes(name),
  )
}

/** Returns the network with one more vendor; nothing is written. Throws `name_taken`. */
export function withVendor(network: NetworkFiles, name: string): NetworkFiles {
  const { names } = network
  const grown = { ...names, vendors: [...names.vendors, name] }
  checkPartyNames(grown)
  return networkFiles(network.dir, grown)
}

/** Returns the network with these validators and standbys; nothing is written. Throws `usage`, `name_taken`. */
export function withValidators(network: NetworkFiles, validators: readonly string[]): NetworkFiles {
  const unfit = validators.find(name => !isName(name))
  if (unfit !== undefined)
    throw new MupibError('usage', `"${unfit}" is no name`, { hint: 'lower-case letters, digits, dots and dashes' })
  const byzantine = Object.entries(network.names.byzantine).filter(([name]) => validators.includes(name))
  const names = { ...network.names, validators, byzantine: Object.fromEntries(byzantine) }
  checkPartyNames(names)
  return networkFiles(network.dir, names)
}

/**
 * Writes an indented JSON file atomically. A config with a `postgres` URL may hold a password, so only its owner may
 * read it.
 */
export function writeJson(file: string, content: unknown): void {
  writeAtomic(file, `${toJson(content, 2)}\n`, 'postgres' in Object(content) ? 0o600 : undefined)
}

/** Gives some fields of a config file new values, which may depend on the old content. Throws `bad_config`. */
export function editConfig<T extends object>(file: string, change: (config: T) => Partial<T>): void {
  const config = readJson(file, 'bad_config') as T
  writeJson(file, { ...config, ...change(config) })
}

/** The named process of the network. Throws `not_found`. */
export function actorNamed(network: NetworkFiles, name: string): Actor {
  const actor = network.actors.find(candidate => candidate.name === name)
  if (!actor)
    throw new MupibError('not_found', `no process is called ${name}`, {
      hint: `there are: ${network.actors.map(candidate => candidate.name).join(', ')}`,
    })
  return actor
}

/** Names v1, v2, … of a network's validators. Throws `usage` outside 1 to the limit. */
export function validatorNames(count: number): string[] {
  if (!Number.isInteger(count) || count < 1 || count > limits.validators)
    throw new MupibError('usage', `${count} validators`, { hint: `from 1 to ${limits.validators}` })
  return Array.from({ length: count }, (_, index) => `v${index + 1}`)
}
