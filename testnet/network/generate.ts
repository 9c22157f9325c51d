// A network over several machines: one folder for each member, to be copied to its host, and the authority's apart.
import { isIP } from 'node:net'
import * as path from 'node:path'
import {
  defaultPorts,
  type Governor,
  hostText,
  type Member,
  nodeAddress,
  parseHost,
} from '../../cli/key/member-file.ts'
import { writeMetricsToken } from '../../cli/key/metrics-token.ts'
import { checkFree } from '../../cli/terminal/output-paths.ts'
import { toMupibError } from '../../node/platform/runtime/errors.ts'
import { writeAtomic } from '../../node/platform/runtime/files.ts'
import { makeWhole } from '../../node/platform/runtime/own-folders.ts'
import { certificateToPem } from '../../proto/certificates.ts'
import { type Governance, newestRules } from '../../proto/charter/charter.ts'
import { MupibError } from '../../proto/errors.ts'
import { toJson } from '../../proto/formatting.ts'
import { defaultLimits, type Genesis, genesisHash, genesisToJson } from '../../proto/genesis.ts'
import type { Amount, Currency } from '../../proto/money.ts'
import { configsFolder, writeCompose } from './containers/compose.ts'
import { writeKubernetes } from './containers/kubernetes.ts'
import { type Container, containerPaths } from './containers/layout.ts'
import { actorConfig, createAuthority, genesisOf, localTiming, type Party, writeParty } from './create.ts'
import { checkNames, validatorNames, writeJson } from './folders.ts'
import { governanceOf, newGovernors, writeGovernors } from './governors.ts'
import { heapFlags } from './heap-flags.ts'

/** A member of the new network; without a public key, its key is made here. */
export type Founder = Omit<Member, 'publicKey'> & { readonly publicKey?: Uint8Array }

/** What the founder chooses for banks and auditors. */
export interface Terms {
  /** The auditors' fee, in basis points. */
  readonly withholding?: number
  /** What a new user may spend before the ledger has checked its tokens. */
  readonly credit?: Amount | undefined
  readonly currency?: Currency | undefined
  /** The bank's account at a real bank, and the name in which it is held. */
  readonly iban?: string | undefined
  readonly holder?: string | undefined
}

/** A further entry of services.json. */
export interface Address {
  readonly name: string
  readonly url: string
}

/** A validator serves HTTP on loopback, at its peer-to-peer port plus this offset. */
const pagesAbove = 1_000

/** Where the folder of a member is expected on its host. */
const installedAt = (name: string): string => `/var/lib/mupib/${name}`

/** Validators on these hosts (comma-separated), and a bank and an auditor on the first. Throws `usage`. */
export function foundersOn(hostList: string): Founder[] {
  const hosts = hostList.split(',').map(text => parseHost(text.trim(), defaultPorts.validator))
  const names = validatorNames(hosts.length)
  const service = (name: 'bank' | 'auditor', tokenValue: bigint): Founder => {
    const host = { name: hosts[0]!.name, port: defaultPorts[name] }
    return { name, role: name, host, tokenValue }
  }
  return [
    ...hosts.map((host, index): Founder => ({ name: names[index]!, role: 'validator', host, tokenValue: 0n })),
    service('bank', 1n),
    service('auditor', 0n),
  ]
}

const authorityFolder = 'authority'
const governorsFolder = 'governors'

/**
 * A member's folder is named after the member, so the name must not clash with the authority's or the governors'
 * folder, or with a JSON file.
 */
const isReserved = (name: string): boolean =>
  [authorityFolder, governorsFolder].includes(name) || name.endsWith('.json')

/** Throws `name_taken` or `usage` unless everybody has a name and an address of their own, and every role is there. */
function checkFounders(founders: readonly Founder[], governors: readonly { readonly name: string }[]): void {
  const names = [...founders, ...governors].map(({ name }) => name)
  checkNames(names, isReserved)
  checkAddresses(founders)
  for (const role of ['validator', 'bank', 'auditor'] as const)
    if (!founders.some(founder => founder.role === role))
      throw new MupibError('usage', `a network needs at least one ${role}`, {
        hint: `mupib key create NAME --role ${role} …`,
      })
}

/** Throws `usage` unless others can reach every member, and each port that it will listen on exists and is its own. */
function checkAddresses(founders: readonly Founder[]): void {
  const hint = `choose another port; a validator also uses the one ${pagesAbove} above its own, for its pages`
  const owners = new Map<string, string>()
  for (const founder of founders) {
    const { name, host } = founder
    if (/^[0.:]+$/.test(host.name))
      throw new MupibError('usage', `nobody can reach ${name} at ${host.name}`, {
        hint: 'give the name or address by which the other members reach its host',
      })
    for (const port of new Set([host.port, listeningOf(founder).http.port])) {
      if (port > 65_535) throw new MupibError('usage', `${name} would get port ${port}`, { hint })
      const address = hostText({ name: host.name.toLowerCase(), port })
      const owner = owners.get(address)
      if (owner) throw new MupibError('usage', `${owner} and ${name} would both listen at ${address}`, { hint })
      owners.set(address, name)
    }
  }
}

/** Throws `usage` if a term or an address does not fit these members. */
function checkOptions(founders: readonly Founder[], { iban, standbys = [], tills = [] }: GenerateOptions): void {
  if (iban !== undefined && founders.filter(({ role }) => role === 'bank').length > 1)
    throw new MupibError('usage', 'several banks cannot share one --iban', {
      hint: 'leave it out, and have each bank set "iban" and "accountHolder" in its config.json',
    })
  const services = founders.filter(({ role }) => role !== 'validator').map(({ name }) => name)
  const stranger = standbys.find(({ name }) => !services.includes(name))
  if (stranger)
    throw new MupibError('usage', `--address names ${stranger.name}, which is no bank or auditor`, {
      hint: `name one of ${services.join(', ')}; a vendor's address goes into --till`,
    })
  const member = founders.find(({ name }) => tills.some(till => till.name === name))
  if (member) throw new MupibError('usage', `--till names the ${member.role} ${member.name}, not a vendor`)
}

/** Only the member's own machine reaches such a host, so a bank or an auditor needs no TLS there. */
const isLocal = ({ host }: Founder): boolean => ['localhost', '127.0.0.1', '::1'].includes(host.name)

/** A bank or an auditor does not start before its operator has put these files into its folder. */
const tls = { cert: 'fullchain.pem', key: 'tls-key.pem' } as const

/** Where a member listens: at a local host alone, and else on all addresses of its host's family, or of both. */
function listeningOf(founder: Founder) {
  const { name, port } = founder.host
  const family = isIP(name)
  const any = [...(family === 6 ? [] : [`/ip4/0.0.0.0/tcp/${port}`]), ...(family === 4 ? [] : [`/ip6/::/tcp/${port}`])]
  const own = family === 0 ? `/ip4/127.0.0.1/tcp/${port}` : `/ip${family}/${name}/tcp/${port}`
  if (founder.role === 'validator')
    return { listen: isLocal(founder) ? [own] : any, http: { host: '127.0.0.1', port: port + pagesAbove } }
  return { http: isLocal(founder) ? { host: name, port } : { host: family === 4 ? '0.0.0.0' : '::', port, tls } }
}

/** Shell commands for root. Each can be repeated. */
const installSteps = (name: string): string => `# Install as root, with Node in /usr/local/bin or /usr/bin.
# 1. Once on each host, in a checkout of mupib at /opt/mupib:
#      npm ci
#      ln -sf /opt/mupib/cli/mupib.js /usr/local/bin/mupib
#      id mupib || useradd --system --user-group mupib
# 2. In the folder of this file, once it has key.json, and the TLS files if config.json names any:
#      install -d -m 0755 /var/lib/mupib
#      install -d -m 0700 ${installedAt(name)}
#      cp -R . ${installedAt(name)}
#      chown -R mupib:mupib ${installedAt(name)}
#      install -m 0644 mupib-${name}.service /etc/systemd/system/
#      systemctl enable --now mupib-${name}`

const commandOf = ({ role }: Founder): string =>
  role === 'validator' ? 'node start --config config.json' : `${role} serve --dir .`

function systemdUnit(founder: Founder): string {
  const { name, role } = founder
  return `${installSteps(name)}
[Unit]
Description=mupib ${role} ${name}
Wants=network-online.target
After=network-online.target

[Service]
User=mupib
# writable, and closed to all other users
StateDirectory=mupib/${name}
StateDirectoryMode=0700
UMask=0077
WorkingDirectory=${installedAt(name)}
Environment=PATH=/usr/local/bin:/usr/bin:/bin
Environment=ARGUMENTS=
# for PGPASSWORD, NODE_EXTRA_CA_CERTS, and further options in ARGUMENTS, such as --standby
EnvironmentFile=-/etc/mupib/${name}.env
# Node takes these heap flags only on its command line
ExecStart=/usr/bin/env node ${heapFlags.join(' ')} /usr/local/bin/mupib ${commandOf(founder)} $ARGUMENTS
# 2: wrong configuration, which a restart does not mend
Restart=on-failure
RestartSec=2
RestartPreventExitStatus=2
LimitNOFILE=65536
NoNewPrivileges=true
PrivateTmp=true
ProtectSystem=strict

[Install]
WantedBy=multi-user.target
`
}

export interface GeneratedNetwork {
  readonly dir: string
  /** The hash of genesis. */
  readonly network: string
  readonly members: readonly {
    readonly name: string
    readonly role: string
    readonly host: string
    readonly folder: string
    /** False if the member has its key already. */
    readonly key: boolean
  }[]
  readonly authority: string
  /** `folder` is set for governors whose keys were made here. */
  readonly governors: readonly { readonly name: string; readonly folder?: string }[]
  readonly threshold: number
  /** The most by which banks and auditors together can make each validator's store grow in a day. */
  readonly bytesPerDay: number
  /** The files for containers, if they were asked for. */
  readonly compose?: string
  readonly kubernetes?: string
}

export interface GenerateOptions extends Terms {
  /** Further addresses of banks and auditors. */
  readonly standbys?: readonly Address[] | undefined
  readonly tills?: readonly Address[] | undefined
  readonly clientBytesPerDay?: number | undefined
  /** Without any, three keys are made here. */
  readonly governors?: readonly Governor[] | undefined
  /** How many governors must sign a charter; left out, more than half. */
  readonly threshold?: number | undefined
  /** Encrypts the keys that are made here for the authority and the governors. */
  readonly passphrase?: string | undefined
  /** Also write compose.yaml, or kubernetes.yaml. */
  readonly compose?: boolean | undefined
  readonly kubernetes?: boolean | undefined
}

/** Writes the folders of a network with these members into a new directory, whole or not at all. Throws `usage`, `name_taken`. */
export async function generateNetwork(
  founders: readonly Founder[],
  out: string,
  options: GenerateOptions = {},
): Promise<GeneratedNetwork> {
  const { clientBytesPerDay = defaultLimits.clientBytesPerDay, governors: given = [], passphrase } = options
  const own = given.length === 0 ? newGovernors() : []
  const governance = governanceOf([...given, ...own], newestRules, options.threshold)
  checkFounders(founders, governance.governors)
  checkOptions(founders, options)
  if (options.compose || options.kubernetes) checkContainerNames(founders)
  const dir = path.resolve(out)
  let network: string
  try {
    checkFree(dir)
    network = await makeWhole(dir, async draft => {
      const genesis = await writeFolders(founders, draft, governance, { ...options, clientBytesPerDay })
      writeGovernors(path.join(draft, governorsFolder), own, passphrase)
      for (const { name } of own)
        writeAtomic(path.join(draft, governorsFolder, name, 'genesis.json'), genesisToJson(genesis))
      return genesisHash(genesis)
    })
  } catch (error) {
    throw toMupibError(error)
  }
  const members = founders.map(({ name, role, host, publicKey }) => {
    return { name, role, host: host.name, folder: path.join(dir, name), key: publicKey === undefined }
  })
  const clients = founders.filter(({ role }) => role !== 'validator').length
  const governors = governance.governors.map(({ name }) =>
    own.length > 0 ? { name, folder: path.join(dir, governorsFolder, name) } : { name },
  )
  const { threshold } = governance
  const authority = path.join(dir, authorityFolder)
  const forContainers = {
    ...(options.compose && { compose: path.join(dir, 'compose.yaml') }),
    ...(options.kubernetes && { kubernetes: path.join(dir, 'kubernetes.yaml') }),
  }
  const bytesPerDay = clients * clientBytesPerDay
  return { dir, network, members, authority, governors, threshold, bytesPerDay, ...forContainers }
}

async function writeFolders(
  founders: readonly Founder[],
  dir: string,
  governance: Governance,
  options: GenerateOptions & { readonly clientBytesPerDay: number },
): Promise<Genesis> {
  const { clientBytesPerDay, passphrase, currency, compose, kubernetes } = options
  const limits = { ...defaultLimits, clientBytesPerDay }
  const time = Date.now()
  const { authority, issue } = await createAuthority(time, currency)
  const parties = new Map<Founder, Party>()
  for (const founder of founders) parties.set(founder, await issue(founder.name, founder.role, founder.publicKey))
  const validators = founders.filter(({ role }) => role === 'validator')
  const services = founders.filter(({ role }) => role !== 'validator')
  const genesis = genesisOf(
    authority,
    validators.map(founder => parties.get(founder)!),
    services.map(founder => ({ party: parties.get(founder)!, tokenValue: founder.tokenValue })),
    { name: 'mupib', time, timing: localTiming(validators.length), limits, governance },
  )
  const addresses = [
    ...services.map(each => addressOf(each, isLocal(each) ? 'http' : 'https')),
    ...(options.standbys ?? []),
    ...(options.tills ?? []),
  ]
  const writeShared = (folder: string): void => {
    for (const [name, text] of Object.entries(sharedFiles(founders, genesis, addresses)))
      writeAtomic(path.join(folder, name), text)
  }
  for (const [founder, party] of parties) {
    const folder = path.join(dir, founder.name)
    writeParty(folder, party)
    writeJson(path.join(folder, 'config.json'), configOf(founder, founders, options))
    if (!founder.publicKey) writeMetricsToken(folder)
    writeShared(folder)
    writeAtomic(path.join(folder, `mupib-${founder.name}.service`), systemdUnit(founder))
  }
  const containers = containersOf(parties, genesis, options)
  if (compose) writeCompose(dir, containers)
  if (kubernetes) writeKubernetes(dir, containers)
  writeParty(path.join(dir, authorityFolder), authority, passphrase)
  writeShared(path.join(dir, authorityFolder))
  return genesis
}

const jsonText = (content: unknown): string => `${toJson(content, 2)}\n`

const addressOf = ({ name, host }: Founder, scheme: 'http' | 'https'): Address => ({
  name,
  url: `${scheme}://${hostText(host)}`,
})

/** Returns the files that every member has, by name. */
function sharedFiles(
  founders: readonly Founder[],
  genesis: Genesis,
  addresses: readonly Address[],
): Record<string, string> {
  const validators = founders.filter(({ role }) => role === 'validator')
  const peers = validators.map(({ name, host }, i) => [name, [nodeAddress(host, genesis.validators[i]!.publicKey)]])
  const services = addresses.map(({ name }) => {
    const urls = [...new Set(addresses.filter(each => each.name === name).map(({ url }) => url))]
    return [name, urls.length === 1 ? urls[0] : urls]
  })
  return {
    'genesis.json': genesisToJson(genesis),
    'peers.json': jsonText(Object.fromEntries(peers)),
    'services.json': jsonText(Object.fromEntries(services)),
  }
}

function configOf(founder: Founder, founders: readonly Founder[], terms: Terms): object {
  const { credit, iban, holder, withholding } = terms
  const banks = [founders.find(({ role }) => role === 'bank')!.name]
  const own = {
    validator: {},
    bank: { denominations: true, iban, accountHolder: holder },
    // Any stranger can apply at a bank with an IBAN, and a bank may get one later. So credit always needs a bank's token.
    auditor: { withholding, limits: { user: credit }, requireAccount: true, groupCommit: true },
  }
  return { ...(actorConfig(founder.role, '.', listeningOf(founder), { banks }) as object), ...own[founder.role] }
}

/**
 * A container has its member's name as its host's, since several members may have been founded on one host. Containers
 * talk to each other without TLS, and callers from outside come through a proxy.
 */
function containersOf(parties: ReadonlyMap<Founder, Party>, genesis: Genesis, terms: Terms): Container[] {
  const founders = [...parties.keys()].map(founder => ({ ...founder, host: { ...founder.host, name: founder.name } }))
  const addresses = founders.filter(({ role }) => role !== 'validator').map(each => addressOf(each, 'http'))
  return [...parties.values()].map(({ certificate }, at) => {
    const founder = founders[at]!
    const { name, role, host } = founder
    const { http } = listeningOf(founder)
    const plain = role !== 'validator' && { http: { host: http.host, port: http.port, behindProxy: true } }
    const files = {
      'config.json': jsonText({ ...configOf(founder, founders, terms), ...containerPaths, ...plain }),
      'certificate.pem': certificateToPem(certificate),
      ...sharedFiles(founders, genesis, addresses),
    }
    const command = commandOf(founder).split(' ')
    return { name, role, command, port: host.port, httpPort: http.port, files }
  })
}

/** Throws `usage` or `name_taken` unless each member's name can be that of a container, and of its Service. */
function checkContainerNames(founders: readonly Founder[]): void {
  const names = founders.map(({ name }) => name)
  checkNames(names, name => name === configsFolder || name === 'localhost')
  const unfit = names.find(name => !/^[a-z]([a-z\d-]*[a-z\d])?$/.test(name))
  if (unfit)
    throw new MupibError('usage', `a container cannot be called ${unfit}`, {
      hint: 'a name begins with a letter, has no dot, and does not end with a dash',
    })
}
