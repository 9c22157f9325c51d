// Lets a replay use a running network from `testnet generate`, whose members may be on other hosts.
//
// The replay's wallets and tills live in a temporary folder that is laid out like a local network. Bank and auditor have
// only a config there, which names their keys, so that the replay can call them as their operator. The folder has no
// peers.json, so no command can start a second bank or auditor from it.
import { randomBytes } from 'node:crypto'
import * as fs from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { reconcile } from '../../cli/auditor/reconcile.ts'
import { listEvidence } from '../../cli/evidence/evidence.ts'
import { type PassphraseOptions, passphraseOf } from '../../cli/key/ask-passphrase.ts'
import { confirm } from '../../cli/node/confirm.ts'
import type { Output } from '../../cli/terminal/output.ts'
import { wholeAudit } from '../../node/auditor/reports/audit.ts'
import { issue } from '../../node/authority/authority.ts'
import { type AuthorityHome, authorityKeyFile, openAuthorityHome } from '../../node/authority/home.ts'
import { currencyIn } from '../../node/party/currency-note.ts'
import { serviceNamed } from '../../node/party/services.ts'
import { readConfig, statOf } from '../../node/platform/runtime/files.ts'
import { unlessAborted } from '../../node/platform/runtime/interrupt.ts'
import { readGenesis } from '../../node/platform/runtime/network-files.ts'
import { writeHome } from '../../node/wallet/home.ts'
import { toHex } from '../../proto/bytes.ts'
import { randomSeed, signingKeyFromSeed } from '../../proto/crypto/keys.ts'
import { MupibError } from '../../proto/errors.ts'
import { counted } from '../../proto/formatting.ts'
import { genesisHash } from '../../proto/genesis.ts'
import { formatAmount } from '../../proto/money.ts'
import { isName } from '../../proto/records.ts'
import { openAccounts } from '../network/accounts.ts'
import { stopActor } from '../network/control.ts'
import { actorConfig, trustingOf } from '../network/create.ts'
import { memberFolders, type NetworkFiles, networkFiles, writeJson } from '../network/folders.ts'
import { startServices } from '../network/network.ts'
import { ownNetwork } from '../network/start-process.ts'
import { makeVendor } from '../network/vendors.ts'
import { type NetworkClient, openNetworkClient } from './network-client.ts'
import { checkQuorum } from './quorum.ts'
import { type Inspector, type RunTraceOptions, runTrace } from './replay/run-trace.ts'
import type { ReplaySummary } from './replay/summary.ts'
import type { Purchase } from './trace/trace.ts'

/** How long the certificate of a replay's user holds, in days. */
const certificateDays = 365

/**
 * Prepares the empty folder `scratch` for calls to the first bank and the first auditor of the deployment in `dir`.
 * Throws `not_found` with all the files that `dir` lacks.
 */
export function attachTo(dir: string, scratch: string): NetworkFiles {
  const found = memberFolders(dir)
  const { members } = readGenesis(join(found[0]!, 'genesis.json'))
  const first = (role: string): string[] => [members.find(member => member.role === role)!.name]
  const files = networkFiles(scratch, { validators: [], banks: first('bank'), auditors: first('auditor'), vendors: [] })
  const needed = [
    ...['key.json', 'genesis.json', 'services.json'].map(file => join('authority', file)),
    ...files.actors.flatMap(({ name }) => ['key.json', 'certificate.pem', 'config.json'].map(file => join(name, file))),
  ]
  const missing = needed.filter(file => !statOf(join(dir, file)))
  if (missing.length > 0)
    throw new MupibError('not_found', `${dir} belongs to a deployment, but lacks ${missing.join(', ')}`, {
      hint:
        found[0] === dir
          ? `name the folder that has those of all members, such as --dir ${dirname(resolve(dir))}`
          : 'copy them from their hosts: the authority certifies users, the bank books their money, and the auditor reports',
      missing,
    })
  for (const file of ['genesis.json', 'services.json'])
    fs.copyFileSync(join(dir, 'authority', file), join(scratch, file))
  for (const { name, kind, folder, configFile, certificateFile } of files.actors) {
    const role = kind as 'bank' | 'auditor'
    const denominations = readConfig(join(dir, name, 'config.json')).raw('denominations') === true
    const config = actorConfig(
      role,
      '..',
      { http: { host: '127.0.0.1', port: 0 } },
      { banks: files.names.banks, denominations },
    )
    fs.mkdirSync(folder)
    fs.copyFileSync(join(dir, name, 'certificate.pem'), certificateFile)
    writeJson(configFile, { ...(config as object), key: resolve(dir, name, 'key.json') })
  }
  return files
}

/**
 * Makes a call that only an operator may make, at bank and auditor. The reply must be signed with the key in the party's
 * folder, over a request that names the hash of genesis. Throws `wrong_network` if it is not, and `unreachable`.
 */
async function checkWhoAnswers(client: NetworkClient, dir: string, network: string): Promise<string[]> {
  const asked = [
    ['bank', '/accounts?name=load'],
    ['auditor', '/frozen'],
  ] as const
  const answered: string[] = []
  for (const [role, route] of asked) {
    const { name } = client.files[role]
    const base = (): string => serviceNamed(client.files.servicesFile, name, role).base
    await client[role]('GET', route).catch(cause => {
      if (!cause.fields?.fault) throw cause
      throw new MupibError('wrong_network', `what answers at ${base()} is not the ${role} of the network ${network}`, {
        hint: `correct the address in ${join(dir, 'authority', 'services.json')}, or copy the present folder of ${name}`,
        cause,
      })
    })
    answered.push(`${name} at ${base()}`)
  }
  return answered
}

/**
 * Gives the users and vendors of a trace names that are new on the network. So a replay never takes over a customer's
 * name, and never meets the trust that an earlier replay has left.
 */
function renamed(trace: readonly Purchase[], prefix: string): Purchase[] {
  const names = new Map<string, string>()
  const fitting = (name: string): string =>
    isName(`${prefix}-${name}`) ? `${prefix}-${name}` : `${prefix}.${names.size}`
  const nameOf = (name: string): string => names.getOrInsertComputed(name, fitting)
  return trace.map(purchase => ({ ...purchase, user: nameOf(purchase.user), vendor: nameOf(purchase.vendor) }))
}

/** Asks whether to go on. Without a terminal, throws `usage` unless `--yes` was given. */
async function agree(output: Output, plan: string): Promise<void> {
  if (!output.yes && process.stdin.isTTY !== true)
    throw new MupibError('usage', plan, { hint: 'if nobody has real money on that network, add --yes' })
  if (output.yes) output.progress(plan)
  await confirm(output, `Never do this to a network with real money:\n${plan}.\nGo on?`)
}

/** Creates wallets, with certificates that the authority's folder keeps. */
async function createWallets(
  files: NetworkFiles,
  authority: AuthorityHome,
  users: readonly string[],
  signal: AbortSignal,
) {
  const settings = { bank: files.bank.name, auditor: files.auditor.name }
  for (const name of users) {
    signal.throwIfAborted()
    const [folder, seed] = [join(files.usersFolder, name), randomSeed()]
    writeHome({ folder, genesisFile: files.genesisFile, seed, certificate: undefined, settings })
    const publicKey = toHex(signingKeyFromSeed(seed).publicKey)
    await issue(authority, name, { role: 'user', out: folder, publicKey, days: certificateDays })
  }
}

/** Asks only bank, auditor and tills, because a validator serves its pages only to its own host. */
const remoteInspector = ({ files, auditor }: NetworkClient, output: Output): Inspector => ({
  reconcile: () =>
    reconcile({ ...output, dir: files.auditor.folder }, take => wholeAudit(at => auditor('POST', '/audit', at), take)),
  evidence: () => listEvidence({ dir: files.dir, nodes: [] }),
})

/**
 * Replays a trace on the deployment in `output.dir`, once the operator has agreed. Throws `wrong_network`, `unreachable`,
 * `usage`, `refused` and `bad_passphrase` before it has changed anything there.
 */
export async function replayOnDeployment(
  trace: readonly Purchase[],
  attached: NetworkFiles,
  options: RunTraceOptions & PassphraseOptions,
  output: Output,
  signal: AbortSignal,
): Promise<ReplaySummary> {
  const { dir, progress } = output
  const prefix = `load-${randomBytes(3).toString('hex')}`
  const purchases = renamed(trace, prefix)
  const users = [...new Set(purchases.map(({ user }) => user))]
  const vendors = [...new Set(purchases.map(({ vendor }) => vendor))]
  const worth = purchases.reduce((sum, { price }) => sum + price, 0n)
  const cheats = purchases.filter(({ behaviour }) => behaviour !== 'honest').length
  const files = networkFiles(attached.dir, { ...attached.names, vendors })
  const client = openNetworkClient(files)
  const network = genesisHash(readGenesis(files.genesisFile))
  const services = await unlessAborted(signal, checkWhoAnswers(client, dir, network))
  await checkQuorum(client, progress, signal)
  await agree(
    output,
    `the network ${network} (${services.join(', ')}) gets ${counted(users.length, 'user')} and ${counted(vendors.length, 'vendor')} ` +
      `called ${prefix}-…, and deposits of ${formatAmount(2n * worth, currencyIn(files.dir))} that nobody has paid in, ` +
      `half of it for its auditor. They make ${counted(purchases.length, 'purchase')}, of which ${cheats} cheat. All this stays in its books`,
  )
  const authority = openAuthorityHome({ dir, passphrase: await passphraseOf(authorityKeyFile(dir), options) })
  await createWallets(files, authority, users, signal)
  for (const vendor of files.vendors) await makeVendor(files, vendor, trustingOf(vendors), {}, authority)
  signal.throwIfAborted()
  await openAccounts(files, [files.auditor, ...files.vendors], { amount: worth, reference: `float of ${prefix}` })
  ownNetwork(files.dir)
  try {
    await startServices(files, files.vendors, progress, signal)
    const inspector = remoteInspector(client, output)
    return await unlessAborted(signal, runTrace(purchases, client, options, progress, signal, inspector))
  } finally {
    await Promise.all(files.vendors.map(vendor => stopActor(vendor)))
  }
}
