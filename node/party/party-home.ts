// The folder of a bank, auditor, vendor or user: config, key, certificate, store, and run.json of the running
// process.
import { lstatSync, readdirSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { bytesEqual } from '../../proto/bytes.ts'
import { type Certificate, parseCertificate } from '../../proto/certificates.ts'
import { Epochs } from '../../proto/charter/epochs.ts'
import type { Roots } from '../../proto/charter/roots.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import { type SigningKey, signingKeyFromSeed } from '../../proto/crypto/keys.ts'
import { MupibError } from '../../proto/errors.ts'
import type { FieldReader } from '../../proto/field-reader.ts'
import { type Genesis, genesisHash } from '../../proto/genesis.ts'
import { Members } from '../../proto/payment/members.ts'
import type { Identity } from '../platform/http/identity.ts'
import type { HttpAddress } from '../platform/http/listening.ts'
import { besideFile, readConfig, readText, statOf, unlessMissing } from '../platform/runtime/files.ts'
import { besideStore, isMountPoint, isWritable } from '../platform/runtime/folders.ts'
import { readGenesis, readIdentity } from '../platform/runtime/network-files.ts'
import { type RunInfo, readRunFile, runFileOf } from '../platform/runtime/run-file.ts'
import { ledgerSettings, partySettings, serviceSettings } from '../platform/runtime/settings/shared.ts'
import { readAll, readTable, type SettingsTable, type Values } from '../platform/runtime/settings/table.ts'
import { version } from '../platform/runtime/version.ts'
import { type PostgresSetting, readPostgresSetting } from './postgres-setting.ts'
import { someOf } from './services.ts'

export type MemberRole = 'bank' | 'auditor'
export type PartyRole = MemberRole | 'vendor' | 'user'

/** Everything that a party's programs need at the start. */
export interface PartyHome {
  readonly role: PartyRole
  /** As its certificate names it. */
  readonly name: string
  /** The folder of its config. */
  readonly dir: string
  readonly genesis: Genesis
  readonly network: Digest
  readonly seed: Uint8Array
  readonly key: SigningKey
  /** A renewal replaces this and `fingerprint` while the party runs, so keep no copy of them. */
  readonly certificate: Certificate
  /** Fingerprint of its own certificate. */
  readonly fingerprint: Digest
  readonly certificateFile: string
  /** Those of `epochs`. */
  readonly roots: Roots
  /** Members in genesis at first; a `MemberRegistry` adds what the ledger has decided since. */
  readonly members: Members
  /** Only genesis at first; a `MemberRegistry` and the ledger client add the charters. */
  readonly epochs: Epochs
  /** Addresses of services by name (services.ts). */
  readonly servicesFile: string
  readonly store: string
}

/** A party that others call over HTTP. */
export interface ServiceHome extends PartyHome {
  readonly http: HttpAddress
  readonly runFile: string
}

/** A bank or an auditor, which also uses the ledger. */
export interface ActorHome extends ServiceHome {
  readonly role: MemberRole
  readonly peersFile: string
  /** If this is set, PostgreSQL holds the store, and the folder `store` only a cache. */
  readonly postgres?: PostgresSetting | undefined
}

/** Returns what a party signs with. */
export const identityOf = (home: PartyHome): Identity => ({
  network: home.network,
  key: home.key,
  get certificate() {
    return home.certificate
  },
  roots: home.roots,
})

/**
 * Finds a party's config: `dir` is its own folder, or the network's folder with one of the given name. Throws
 * `bad_config` if there is none, or it is somebody else's.
 */
export function partyConfigFile(dir: string, role: PartyRole, folder: string = role): string {
  const inside = join(dir, folder, 'config.json')
  if (statOf(inside) !== undefined) return inside
  const own = join(dir, 'config.json')
  if (statOf(own) !== undefined) {
    const name = folder === role ? undefined : nameIn(own)
    if (name === undefined || name === basename(folder)) return own
    throw new MupibError('bad_config', `${dir} is the folder of ${name}, not of ${basename(folder)}`, {
      hint: "name the network's directory with --dir",
    })
  }
  const names = role === 'user' || role === 'vendor' ? partyNames(dir, role) : []
  if (names.length > 0) {
    const message = folder === role ? `which ${role}?` : `${dir} has no ${role} ${basename(folder)}`
    throw new MupibError('bad_config', message, { hint: `name one with --${role}: ${someOf(names)}` })
  }
  throw new MupibError('bad_config', `no config of ${role === 'auditor' ? 'an' : 'a'} ${role} in ${dir}`, {
    hint:
      role === 'user' && statOf(join(dir, 'genesis.json'))
        ? 'mupib user create NAME'
        : `name the ${role}'s own folder or a network's with --dir; "mupib testnet up" makes a local network`,
  })
}

/** Returns the names of the users or vendors that have a folder in a network's directory. */
export function partyNames(dir: string, role: 'user' | 'vendor'): string[] {
  const folder = join(dir, `${role}s`)
  if (statOf(folder) === undefined) return []
  const names = readdirSync(folder).sort()
  return names.filter(name => statOf(join(folder, name, 'config.json')))
}

/** Returns the name in the certificate beside a config; undefined if there is none yet. */
function nameIn(file: string): string | undefined {
  const certificate = besideFile(file, readConfig(file).text('certificate', 'certificate.pem'))
  return statOf(certificate) && readCertificateFile(certificate).name
}

/** Returns a party's service if it is running. Throws `upgrade_needed` if it runs another release, whose answers may differ. */
export function runningService(dir: string, role: PartyRole, folder?: string): RunInfo | undefined {
  const file = partyConfigFile(dir, role, folder)
  const config = readConfig(file)
  const runFile = serviceSettings.runFile.read(config, 'runFile', { file })
  const running = readRunFile(runFileOf(file, runFile, besideFile(file, config.text('store', 'store'))))
  if (running === undefined || running.version === version) return running
  const theirs = running.version ?? 'an earlier release'
  throw new MupibError('upgrade_needed', `the running ${role} is of ${theirs}, and this command of ${version}`, {
    hint: `use the command of its release, or restart it (process ${running.pid}) with this one`,
  })
}

/**
 * Returns the channel store of a wallet or a till, which lies beside its main store. It lies beside the config if an
 * earlier release has made it there, if the party cannot write beside the main store, or if that is a mount point:
 * the folder above it may belong to a container, and be discarded with it.
 */
export function channelsFolder({ dir, store }: Pick<PartyHome, 'dir' | 'store'>): string {
  const [byConfig, byStore] = [join(dir, 'channels'), besideStore(store, 'channels')]
  return [byConfig, byStore].find(statOf) ?? (isWritable(dirname(store)) && !isMountPoint(store) ? byStore : byConfig)
}

/**
 * Throws `store_missing` if the store of a wallet or a till may be on a disk that is not mounted, where a command would
 * create an empty one. A party is merely new if nothing has the store's name in the folder of its config.
 */
export function checkStoreIsThere({ dir, store }: Pick<PartyHome, 'dir' | 'store'>, hint: string): void {
  const isNew = resolve(dirname(store)) === resolve(dir) && !lstatSync(store, { throwIfNoEntry: false })
  if (isNew || unlessMissing(() => readdirSync(store))?.some(name => name !== 'lost+found')) return
  throw new MupibError('store_missing', `there is no store in ${store}`, {
    location: store,
    hint: `mount its disk, or correct "store" in the config; ${hint}`,
  })
}

/** Returns where a wallet or a till keeps the certificate that it has fetched, if it cannot replace its own file. */
export const fetchedCertificateFile = (store: string): string => besideStore(store, 'renewed-certificate.pem')

/** Throws `bad_certificate` unless a certificate is for the party's name, role and key, and passes `Roots.checkOwn`. */
export function checkRenewal(
  { certificate: own, roots }: Pick<PartyHome, 'certificate' | 'roots'>,
  other: Certificate,
): void {
  roots.checkOwn(other)
  if (other.name !== own.name || other.role !== own.role || !bytesEqual(other.facts.publicKey, own.facts.publicKey))
    throw new MupibError('bad_certificate', `it is not for this key of the ${own.role} ${own.name}`)
}

/** Returns the certificate in `fetchedCertificateFile` if that renews the given one; otherwise the given one. */
function newestCertificate(certificate: Certificate, roots: Roots, store: string): Certificate {
  try {
    const fetched = readCertificateFile(fetchedCertificateFile(store))
    checkRenewal({ certificate, roots }, fetched)
    return roots.replaces(fetched, certificate) ? fetched : certificate
  } catch {
    // There is none, or it is for a former key. The party fetches another when that is due.
    return certificate
  }
}

/** For a folder that `join` has made. */
const notAdmittedYet = (dir: string, role: PartyRole): MupibError =>
  new MupibError('bad_certificate', `the ${role} in ${dir} has applied, and has no certificate yet`, {
    hint: `mupib ${role} join URL shows where the application stands, and fetches the certificate`,
  })

/** Reads what every party's config has. The caller reads the rest and calls `end`. */
function readParty(file: string, config: FieldReader, role: PartyRole): PartyHome {
  const dir = besideFile(file, '.')
  const paths = readTable(partySettings, config, { file })
  const { key: keyFile, certificate: certificateFile, services: servicesFile, store } = paths
  const genesis = readGenesis(paths.genesis)
  const { seed } = readIdentity(keyFile)
  const key = signingKeyFromSeed(seed)
  if (!statOf(certificateFile) && statOf(join(dir, 'application.json'))) throw notAdmittedYet(dir, role)
  const given = readCertificateFile(certificateFile)
  const { name, facts } = given
  if (given.role !== role) throw new MupibError('bad_config', `${file}: ${name} is ${given.role}, not ${role}`)
  if (!bytesEqual(facts.publicKey, key.publicKey))
    throw new MupibError('bad_key', `${keyFile} is not the key of the certificate ${certificateFile}`)
  const epochs = new Epochs(genesis)
  const { roots } = epochs
  roots.checkOwn(given)
  const certificate = newestCertificate(given, roots, store)
  const network = genesisHash(genesis)
  const { fingerprint } = certificate.facts
  const members = new Members(genesis)
  return {
    role,
    name,
    dir,
    genesis,
    network,
    seed,
    key,
    certificate,
    fingerprint,
    certificateFile,
    roots,
    members,
    epochs,
    servicesFile,
    store,
  }
}

function readService(file: string, config: FieldReader, role: PartyRole): ServiceHome {
  const party = readParty(file, config, role)
  const { http, runFile } = readTable(serviceSettings, config, { file })
  return { ...party, http, runFile: runFileOf(file, runFile, party.store) }
}

/** A home with its role's own settings. */
type With<Home, Own extends SettingsTable> = Home & { readonly own: Values<Own> }

/** Adds a role's own settings to a home, and refuses other keys. Without a table, it ignores the rest of the config. */
const withOwn = <Home extends PartyHome, Own extends SettingsTable>(
  party: Home,
  file: string,
  config: FieldReader,
  table: Own | undefined,
): With<Home, Own> => ({ ...party, own: table ? readAll(table, config, { file, party }) : ({} as Values<Own>) })

/** Opens a wallet's home. Throws `bad_config`, `bad_genesis`, `bad_key`, `bad_certificate`, `permission`. */
export function openPartyHome<Own extends SettingsTable>(
  file: string,
  role: PartyRole,
  table?: Own,
): With<PartyHome, Own> {
  const config = readConfig(file)
  return withOwn(readParty(file, config, role), file, config, table)
}

/** Opens the home of a party with an HTTP service. Throws like `openPartyHome`. */
export function openServiceHome<Own extends SettingsTable>(
  file: string,
  role: PartyRole,
  table: Own,
): With<ServiceHome, Own> {
  const config = readConfig(file)
  return withOwn(readService(file, config, role), file, config, table)
}

/** Opens the home of a bank or an auditor. Throws like `openPartyHome`. */
export function openActorHome<Own extends SettingsTable>(
  dir: string,
  role: MemberRole,
  table?: Own,
): With<ActorHome, Own> {
  const file = partyConfigFile(dir, role)
  const config = readConfig(file)
  const service = readService(file, config, role)
  const { peers: peersFile } = readTable(ledgerSettings, config, { file })
  return withOwn({ ...service, role, peersFile, postgres: readPostgresSetting(config, file) }, file, config, table)
}

/** Reads a certificate file. Throws `bad_certificate`, `permission`. */
export function readCertificateFile(file: string): Certificate {
  const hint = 'a certificate is a file such as FOLDER/certificate.pem'
  const pem = readText(file, 'bad_certificate', 64 * 1024, hint)
  try {
    return parseCertificate(pem)
  } catch (cause) {
    throw new MupibError('bad_certificate', `${file}: ${(cause as Error).message}`, { hint, cause })
  }
}

/** Returns where a folder has a bank's last statement (last-statement.ts). */
export const lastStatementFile = (folder: string, bank: string): string => join(folder, `last-statement-${bank}.jsonl`)
