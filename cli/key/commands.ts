// The commands `key …`: they create keys, of which only the public part is handed over, and encrypt them.

import { dirname, join } from 'node:path'
import { Option } from 'commander'
import { encryptedKeyText, isEncryptedKey, openKey, writeKey } from '../../node/platform/runtime/encrypted-key.ts'
import { createKeyFile, statOf, writeAtomic, writeKeyFile } from '../../node/platform/runtime/files.ts'
import { makeFolder } from '../../node/platform/runtime/folders.ts'
import { readIdentity } from '../../node/platform/runtime/network-files.ts'
import { toHex } from '../../proto/bytes.ts'
import { randomSeed, signingKeyFromSeed } from '../../proto/crypto/keys.ts'
import { MupibError } from '../../proto/errors.ts'
import { limits } from '../../proto/limits.ts'
import { amountHint } from '../../proto/money.ts'
import { isName } from '../../proto/records.ts'
import { pairs } from '../terminal/output.ts'
import { followLinks, outputFolder } from '../terminal/output-paths.ts'
import type { Command } from '../terminal/program.ts'
import {
  type NewKeyOptions,
  newPassphrase,
  type PassphraseOptions,
  passphraseForNewKey,
  passphraseOf,
} from './ask-passphrase.ts'
import {
  defaultPorts,
  type Governor,
  hostText,
  type Member,
  type MemberKind,
  memberRoles,
  memberToText,
  nodeAddress,
  parseHost,
} from './member-file.ts'
import { writeMetricsToken } from './metrics-token.ts'

interface KeyOptions extends NewKeyOptions {
  readonly role: MemberKind | 'governor'
  readonly host?: string
  readonly out: string
  readonly tokenValue?: string
}

function tokenValueOf({ role, tokenValue }: KeyOptions): bigint {
  if (role !== 'bank') {
    if (tokenValue === undefined) return 0n
    throw new MupibError('usage', 'only a bank has a token value')
  }
  const value = /^[1-9][0-9]{0,18}$/.test(tokenValue ?? '1') ? BigInt(tokenValue ?? '1') : 0n
  if (value === 0n || value > limits.amount)
    throw new MupibError('usage', `"${tokenValue}" is no token value`, { hint: amountHint })
  return value
}

/** Returns what member.json will say besides the key. Throws `usage`. */
function describe(name: string, options: KeyOptions): Omit<Member, 'publicKey'> | Omit<Governor, 'publicKey'> {
  if (!isName(name))
    throw new MupibError('usage', `"${name}" is no name`, { hint: 'lower-case letters, digits, dots and dashes' })
  const { role, host, encrypt, passphraseFile } = options
  const tokenValue = tokenValueOf(options)
  if (role === 'governor') {
    if (host !== undefined) throw new MupibError('usage', 'a governor runs no service, and has no --host')
    return { name, role }
  }
  if (encrypt || passphraseFile !== undefined) throw notForServices(`a ${role}`)
  if (host === undefined) throw new MupibError('usage', `a ${role} needs --host`, { hint: 'say where others reach it' })
  return { name, role, host: parseHost(host, defaultPorts[role]), tokenValue }
}

const notForServices = (who: string): MupibError =>
  new MupibError('usage', `${who} has to read its key by itself, so the key cannot have a passphrase`, {
    hint: 'only the keys of the authority and of governors can be encrypted',
  })

/** Writes key.json and member.json into a folder. Throws `usage`, and `bad_input` if there already is a key. */
async function createKey(name: string, options: KeyOptions): Promise<Record<string, string>> {
  const described = describe(name, options)
  const seed = randomSeed()
  const key = signingKeyFromSeed(seed)
  const member = { ...described, publicKey: key.publicKey }
  const keyFile = join(options.out, 'key.json')
  const memberFile = join(options.out, 'member.json')
  const passphrase = member.role === 'governor' ? await passphraseForNewKey(options) : undefined
  const content = passphrase === undefined ? seed : encryptedKeyText(seed, passphrase)
  makeFolder(options.out)
  createKeyFile(keyFile, content, () => {
    writeAtomic(memberFile, memberToText(member, key))
    if (member.role !== 'governor') writeMetricsToken(options.out)
  })
  const host = member.role === 'governor' ? {} : { host: hostText(member.host) }
  const address = member.role === 'validator' && { address: nodeAddress(member.host, key.publicKey) }
  return {
    name,
    role: member.role,
    ...host,
    ...address,
    publicKey: toHex(key.publicKey),
    keep: keyFile,
    'hand over': memberFile,
  }
}

/** Writes key.json and a root certificate into a folder. Throws like `createKey`. */
async function createRoot(name: string, options: Omit<KeyOptions, 'role'>): Promise<Record<string, string>> {
  if (options.host !== undefined) throw new MupibError('usage', 'an authority runs no service, and has no --host')
  // Its name and its other options are checked like a governor's.
  describe(name, { ...options, role: 'governor' })
  const { createAuthority } = await import('../authority/create.ts')
  return createAuthority(name, options.out, await passphraseForNewKey(options))
}

/** Replaces a plain key file by an encrypted one. Throws `usage`, `no_change`, `bad_key`, `bad_passphrase`. */
async function encryptKey(file: string, options: PassphraseOptions): Promise<void> {
  if (isEncryptedKey(file))
    throw new MupibError('no_change', `${file} is encrypted already`, {
      hint: 'for another passphrase, use "mupib key decrypt" first',
    })
  if (statOf(join(dirname(file), 'config.json'))) throw notForServices(`the party in ${dirname(file)}`)
  const { seed } = readIdentity(file)
  writeKey(file, seed, await newPassphrase(options))
}

const shown = (result: object): string => pairs(Object.entries(result))

function addPassphrases(key: Command): void {
  key
    .command('encrypt')
    .argument('<file>', 'the key.json', followLinks)
    .description('protect the key of the authority or of a governor with a passphrase')
    .option('--passphrase-file <file>', 'the new passphrase (default: ask for it)')
    .examples('mupib key encrypt net/authority/key.json')
    .does(async (output, file: string, options: PassphraseOptions) => {
      await encryptKey(file, options)
      output.result({ file, encrypted: true }, shown)
      output.progress('nobody can recover the passphrase; copies of the file from before are still plain')
    })
  key
    .command('decrypt')
    .argument('<file>', 'the key.json', followLinks)
    .description('take the passphrase off a key')
    .option('--passphrase-file <file>', 'its passphrase (default: ask for it)')
    .examples('mupib key decrypt net/authority/key.json')
    .does(async (output, file: string, options: PassphraseOptions) => {
      writeKeyFile(file, openKey(file, await passphraseOf(file, options)).seed)
      output.result({ file, encrypted: false }, shown)
    })
}

/** Adds `key` with its subcommands. */
export function addKeyCommands(program: Command): void {
  const key = program.command('key').description('keys of the members of a new network, made where they stay')
  key
    .command('create <name>')
    .description('make a key, and a file with its public part for whoever makes the genesis or a charter')
    .addOption(
      new Option('--role <role>', 'what it will be')
        .choices([...memberRoles, 'governor', 'authority'])
        .makeOptionMandatory(),
    )
    .option('--host <host>', 'where others reach it: a name or an address, with :PORT if it is not the usual one')
    .requiredOption(
      '--out <dir>',
      "folder for key.json and member.json, or an authority's certificate.pem",
      outputFolder,
    )
    .option('--token-value <amount>', 'what a token of a bank is worth, in minor units (default: 1)')
    .option('--encrypt', 'ask for a passphrase that protects the key of a governor or an authority (the default)')
    .option('--passphrase-file <file>', 'take that passphrase from this file')
    .option('--no-encrypt', 'leave such a key unprotected')
    .examples(
      'mupib key create v1 --role validator --host a.example.org --out ./v1',
      'mupib key create governor-1 --role governor --out ./governor-1',
      'mupib key create authority --role authority --out ./new-authority',
      'mupib testnet generate --members v1/member.json v2/member.json bank/member.json auditor/member.json --fee 1.5% --out ./net',
    )
    .does(
      async (
        output,
        name: string,
        { role, ...options }: Omit<KeyOptions, 'role'> & { role: KeyOptions['role'] | 'authority' },
      ) =>
        output.result(
          await (role === 'authority' ? createRoot(name, options) : createKey(name, { ...options, role })),
          shown,
        ),
    )
  addPassphrases(key)
}
