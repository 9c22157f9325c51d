// `key create`: creates the key of a member of a new network; only the public part is handed over.

import { join } from 'node:path'
import { Option } from 'commander'
import { createKeyFile, writeAtomic } from '../../node/common/runtime/files.ts'
import { makeFolder } from '../../node/common/runtime/folders.ts'
import { toHex } from '../../proto/bytes.ts'
import { randomSeed, signingKeyFromSeed } from '../../proto/crypto/keys.ts'
import { MupibError } from '../../proto/errors.ts'
import { limits } from '../../proto/limits.ts'
import { amountHint } from '../../proto/money.ts'
import { isName } from '../../proto/records.ts'
import { pairs } from '../terminal/output.ts'
import { outputFolder } from '../terminal/output-paths.ts'
import type { Command } from '../terminal/program.ts'
import { defaultPorts, hostText, type MemberKind, memberRoles, memberToText, parseHost } from './member-file.ts'

interface KeyOptions {
  readonly role: MemberKind
  readonly host: string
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

/** Writes key.json and member.json into a folder. Throws `usage`, and `bad_input` if there already is a key. */
function createKey(name: string, options: KeyOptions): Record<string, string> {
  if (!isName(name))
    throw new MupibError('usage', `"${name}" is no name`, { hint: 'lower-case letters, digits, dots and dashes' })
  const { role, out } = options
  const host = parseHost(options.host, defaultPorts[role])
  const tokenValue = tokenValueOf(options)
  const keyFile = join(out, 'key.json')
  const seed = randomSeed()
  const key = signingKeyFromSeed(seed)
  const member = { name, role, host, tokenValue, publicKey: key.publicKey }
  makeFolder(out)
  const memberFile = join(out, 'member.json')
  createKeyFile(keyFile, seed, () => writeAtomic(memberFile, memberToText(member, key)))
  return { name, role, host: hostText(host), publicKey: toHex(key.publicKey), keep: keyFile, 'hand over': memberFile }
}

/** Adds `key` with its subcommand. */
export function addKeyCommands(program: Command): void {
  const key = program.command('key').description('keys of the members of a new network, made where they stay')
  key
    .command('create <name>')
    .description('make a key, and a file with its public part for whoever makes the genesis')
    .addOption(new Option('--role <role>', 'what it will be').choices(memberRoles).makeOptionMandatory())
    .requiredOption(
      '--host <host>',
      'where others reach it: a name or an address, with :PORT if it is not the usual one',
    )
    .requiredOption('--out <dir>', 'folder for key.json and member.json', outputFolder)
    .option('--token-value <amount>', 'what a token of a bank is worth, in minor units (default: 1)')
    .examples(
      'mupib key create v1 --role validator --host a.example.org --out ./v1',
      'mupib testnet generate --members v1/member.json v2/member.json bank/member.json auditor/member.json --out ./net',
    )
    .does((output, name: string, options: KeyOptions) => {
      output.result(createKey(name, options), created => pairs(Object.entries(created)))
    })
}
