// Operations around a wallet: create it, back it up, restore it.
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { FullWallet } from '../../node/extensions/wallet.ts'
import { renewIfDue } from '../../node/party/renewal.ts'
import { serviceNamed } from '../../node/party/services.ts'
import { naming, toMupibError } from '../../node/platform/runtime/errors.ts'
import { parseJsonFile, readBytes, readConfig, statOf, writeOnce } from '../../node/platform/runtime/files.ts'
import { makeFolder } from '../../node/platform/runtime/folders.ts'
import { readGenesis } from '../../node/platform/runtime/network-files.ts'
import { openLevelDatabase } from '../../node/platform/storage/level-database.ts'
import { isOpenEntry } from '../../node/wallet/entries.ts'
import {
  checkVacant,
  issueCommand,
  openWalletHome,
  settingsFor,
  takenError,
  uncertifiedKey,
  type WalletSettings,
  writeHome,
} from '../../node/wallet/home.ts'
import { backupText, decryptBackup, fillStore, readBackup } from '../../node/wallet/recovery/backup.ts'
import { isUnsigned } from '../../node/wallet/state.ts'
import { WalletStore } from '../../node/wallet/store.ts'
import { bytesOfHex, toHex } from '../../proto/bytes.ts'
import { Roots } from '../../proto/charter/roots.ts'
import { randomSeed } from '../../proto/crypto/keys.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Json } from '../../proto/formatting.ts'
import { genesisHash } from '../../proto/genesis.ts'
import { Members } from '../../proto/payment/members.ts'
import { serialText } from '../../proto/payment/serial.ts'
import { isName } from '../../proto/records.ts'
import { quoted } from '../terminal/advice.ts'
import { passphrasesToTry, readPassphrase } from './passphrase.ts'

/**
 * Pause between attempts to open a store that another command is using, in milliseconds. Nothing signals when that
 * command is done, so the wallet polls.
 */
const retryMs = 50
/** How long to wait for the store, in milliseconds. This is longer than any command needs for one payment. */
const patienceMs = 300_000

/** After so many attempts, the user learns what the command is waiting for. */
const quietAttempts = 40

/** Opens a wallet once earlier commands on it are done. Throws `store_locked` if one takes too long. */
async function openInTurn(
  dir: string,
  user: string | undefined,
  progress?: (text: string) => void,
): Promise<FullWallet> {
  const home = openWalletHome(dir, user)
  await renewIfDue(home)
  const until = performance.now() + patienceMs
  for (let attempt = 1; ; attempt++) {
    try {
      return await FullWallet.open({ home })
    } catch (error) {
      if (toMupibError(error).code !== 'store_locked' || performance.now() > until) throw error
      if (attempt === quietAttempts) progress?.(`waiting for another program to close the wallet of ${home.name}`)
      await setTimeout(retryMs)
    }
  }
}

/** Does something with the wallet in a directory. Throws what the work throws. */
export async function withWallet(
  dir: string,
  user: string | undefined,
  work: (wallet: FullWallet) => Promise<void>,
  progress?: (text: string) => void,
): Promise<void> {
  const wallet = await openInTurn(dir, user, progress)
  try {
    await wallet.calls.freeOverdueTokens()
    await work(wallet).catch(naming(toHex(wallet.home.key.publicKey), wallet.home.name))
  } finally {
    await wallet.close()
  }
}

/** Validity of a new user's certificate, in days. */
const certificateDays = 365

/**
 * Creates a wallet in `users/NAME` of a network. If the authority's key is in the network's folder, this also issues
 * the certificate; otherwise the result says what to ask the authority for. Idempotent until the wallet has a
 * certificate. Throws `usage`, `bad_input`, `bad_genesis`.
 */
export async function createWallet(
  network: string,
  name: string,
  chosen: Partial<WalletSettings> = {},
): Promise<Record<string, unknown>> {
  if (!isName(name))
    throw new MupibError('usage', `"${name}" is no name`, {
      hint: 'lower-case letters, digits, dots and dashes, at most 32',
    })
  const genesisFile = join(network, 'genesis.json')
  if (!statOf(genesisFile))
    throw new MupibError('bad_genesis', `there is no network in ${network}`, {
      hint: 'name a folder with its genesis.json and services.json with --dir; "mupib testnet up" makes a local network',
    })
  const settings = settingsFor(await membersOf(network, genesisFile), chosen)
  // genesis lacks members that were admitted later, so a chosen name is looked up among the addresses
  for (const role of ['bank', 'auditor'] as const)
    if (chosen[role] !== undefined) serviceNamed(join(network, 'services.json'), chosen[role], role)
  const folder = join(network, 'users', name)
  const waiting = uncertifiedKey(folder)
  if (!waiting) checkVacant(folder)
  await checkNameFree(network, name, waiting)
  if (!waiting) writeHome({ folder, genesisFile, seed: randomSeed(), certificate: undefined, settings })
  const key = uncertifiedKey(folder)
  if (!key) throw takenError(folder)
  const publicKey = toHex(key)
  const config = readConfig(join(folder, 'config.json'))
  const created = { name, folder, publicKey, bank: config.text('bank'), auditor: config.text('auditor') }
  if ((['bank', 'auditor'] as const).some(role => (chosen[role] ?? created[role]) !== created[role]))
    throw takenError(folder)
  if (statOf(join(network, 'authority', 'key.json')) === undefined) {
    const ask = issueCommand(key, name)
    return {
      ...created,
      certificate: null,
      ask,
      afterwards: `mupib user renew FOLDER/certificate.pem --dir ${quoted(folder)}`,
    }
  }
  // loaded only if needed, because it also uses the ledger
  const { issue } = await import('../../node/authority/authority.ts')
  const { certificate } = await issue({ dir: network }, name, {
    role: 'user',
    out: folder,
    publicKey,
    days: certificateDays,
  })
  return { ...created, certificate }
}

/**
 * Throws `name_taken` if the authority's folder is here and has this name with another key. A new certificate would
 * replace that user's key permanently.
 */
async function checkNameFree(network: string, name: string, key: Uint8Array | undefined): Promise<void> {
  const folder = join(network, 'authority')
  if (!statOf(join(folder, 'key.json'))) return
  const { issuedTo, keysOf } = await import('../../node/authority/users.ts')
  if (keysOf(issuedTo({ folder }, 'user', name)).some(other => !key || other !== toHex(key)))
    throw new MupibError('name_taken', `there is a user ${name} already, whose wallet is elsewhere`, {
      hint: `choose another name; to replace that user's key: mupib authority issue ${name} --role user --out NEW`,
    })
}

/** Returns the members as the authority's folder has them if it is here, and otherwise those of genesis. */
async function membersOf(dir: string, genesisFile: string): Promise<Members> {
  const members = new Members(readGenesis(genesisFile))
  if (!statOf(join(dir, 'authority', 'key.json'))) return members
  const { openAuthorityHome } = await import('../../node/authority/home.ts')
  const { decidedMemberships } = await import('../../node/authority/records.ts')
  for (const { record } of decidedMemberships(openAuthorityHome({ dir }))) members.apply(record)
  return members
}

/** Writes a backup that only its owner can read. Throws `bad_input` if the file exists, or the passphrase is not text. */
export async function backUp(
  wallet: FullWallet,
  file: string,
  passphraseFile: string | undefined,
): Promise<Record<string, unknown>> {
  const passphrase = passphraseFile === undefined ? undefined : readPassphrase(passphraseFile)
  if (!writeOnce(file, await backupText(wallet, passphrase), 0o600))
    throw new MupibError('bad_input', `${file} is there already`, { hint: 'name another file' })
  const { tokens, openEntries } = wallet.state
  return { file, tokens: tokens.size, open: openEntries.length, encrypted: passphraseFile !== undefined }
}

/** Largest backup that is read: some millions of tokens. */
const backupBytesMax = 512 * 1024 * 1024

/** Creates a wallet from a backup in a new folder. Throws `bad_input`, `wrong_network`, `bad_certificate`. */
export async function restoreWallet(
  file: string,
  folder: string,
  network: string,
  passphraseFile: string | undefined,
): Promise<Record<string, unknown>> {
  const genesisFile = join(network, 'genesis.json')
  const genesis = readGenesis(genesisFile)
  const content = parseJsonFile(readBytes(file, 'bad_input', backupBytesMax), file, 'bad_input')
  const opened = decryptBackup(content, passphraseFile === undefined ? [] : passphrasesToTry(passphraseFile)) as Json
  // only backups of the first release have this setting
  const isOld = Object(opened?.settings).deadlineMsMax !== undefined
  const backup = readBackup(
    isOld ? (await import('../migrate/old/backup.ts')).withKeyOnly(opened, genesisHash(genesis)) : opened,
  )
  if (backup.network !== genesisHash(genesis))
    throw new MupibError('wrong_network', `${file} is a wallet of another network than ${genesisFile}`)
  const { certificate, seed, settings, name, tokens, entries } = backup
  new Roots(genesis).checkOwn(certificate)
  const members = await membersOf(network, genesisFile)
  // These tokens stay in the wallet: only the bank can tell damage from a false signature that it has published (U15).
  const damaged = tokens
    .filter(token => isUnsigned({ members, network: backup.network }, token))
    .map(({ group, index }) => serialText(members, group.bank, group.publication, index))
  const ofUnknownBanks = tokens.filter(({ group }) => !members.certificate(group.bank)).length
  checkVacant(folder)
  // A genesis.json alone does not make a folder a network's: a wallet on its own machine may keep one in its folder.
  if (statOf(join(folder, 'genesis.json')) && ['users', 'validators'].some(part => statOf(join(folder, part))))
    throw new MupibError('bad_input', `${folder} holds a network`, { hint: 'name a new folder with --dir' })
  // the store comes first, so that a folder with a config is a complete wallet
  const storeFolder = join(folder, 'store')
  if (!makeFolder(storeFolder)) throw takenError(folder)
  try {
    const database = await openLevelDatabase(storeFolder, { genesisHash: bytesOfHex(backup.network) })
    const store = new WalletStore(database, backup.network)
    await fillStore(store, backup, Date.now()).finally(() => store.close())
    writeHome({ folder, genesisFile, seed, certificate, settings })
  } catch (error) {
    // Remove the store, because the next attempt would otherwise find the folder taken.
    rmSync(storeFolder, { recursive: true, force: true })
    throw error
  }
  return {
    name,
    folder,
    unchecked: tokens.filter(({ state }) => state.kind === 'unchecked').length,
    open: entries.filter(isOpenEntry).length,
    ...(ofUnknownBanks > 0 && {
      ofUnknownBanks,
      note: 'some tokens name an unknown certificate: if mupib user balance still has them at other banks after mupib user recover, restore another copy',
    }),
    ...(damaged.length > 0 && {
      damaged,
      note: 'the damaged tokens fail their signatures and pay for nothing: restore another copy, or go on with mupib user recover',
    }),
    ...(isOld && {
      note: 'of release 4c72fac: only the key is restored, and unused tokens were credited to the account',
    }),
  }
}
