// The command `testnet generate`.
import { InvalidArgumentError } from 'commander'
import type { NewKeyOptions } from '../../cli/key/ask-passphrase.ts'
import { readMember } from '../../cli/key/member-file.ts'
import { pairs, table } from '../../cli/terminal/output.ts'
import { outputFolder } from '../../cli/terminal/output-paths.ts'
import { type Command, wholeNumber } from '../../cli/terminal/program.ts'
import { MupibError } from '../../proto/errors.ts'
import { isHolder, parseIban } from '../../proto/joining/iban.ts'
import { type Currency, parseAmount, parseCurrency, parseMajor } from '../../proto/money.ts'
import { isName } from '../../proto/records.ts'
import type { Address, GeneratedNetwork, Terms } from './generate.ts'

interface GenerateOptions extends NewKeyOptions {
  readonly hosts?: string
  readonly members?: string[]
  readonly address?: readonly Address[]
  readonly till?: readonly Address[]
  /** In basis points. */
  readonly fee: number
  readonly credit?: string
  readonly currency?: Currency
  readonly iban?: string
  readonly holder?: string
  readonly threshold?: number
  readonly clientGb?: number
  readonly compose?: boolean
  readonly kubernetes?: boolean
  readonly out: string
}

const gigabyte = 1_000_000_000

/** Returns basis points. A bare number is refused, because 2 could mean 2 % or 0.02 %. */
function parseFee(text: string): number {
  const [, percent] = /^(\d{1,2}(?:\.\d{1,2})?) ?%$/.exec(text) ?? []
  if (percent === undefined) throw new InvalidArgumentError('Less than 100%, with at most two decimals, such as 1.5%.')
  return Number(parseMajor(percent, 2))
}

function collectAddress(text: string, before: readonly Address[] = []): Address[] {
  const [, name = '', url = ''] = /^([^=]+)=(https:\/\/[^/?#@]+)\/?$/.exec(text) ?? []
  if (!isName(name) || !URL.canParse(url))
    throw new InvalidArgumentError('Write it like NAME=https://b.example.org:4081.')
  return [...before, { name, url }]
}

/** Throws `usage`, `bad_input`. */
function termsOf({ fee, credit, iban, holder, ...options }: GenerateOptions): Terms {
  if ((iban === undefined) !== (holder === undefined))
    throw new MupibError('usage', '--iban and --holder belong together', { hint: 'give both' })
  if (holder !== undefined && !isHolder(holder))
    throw new MupibError('usage', "a holder's name is one line of at most 70 characters")
  const currency = options.currency ?? (iban === undefined ? undefined : parseCurrency('EUR'))
  if (credit !== undefined && (!currency || !/[a-z]$/i.test(credit)))
    throw new MupibError('usage', "--credit is an amount in the network's currency", {
      hint: currency ? `such as 2${currency.code}` : 'such as --currency EUR --credit 2EUR',
    })
  return {
    withholding: fee,
    credit: credit === undefined ? undefined : parseAmount(credit, currency),
    currency,
    iban,
    holder,
  }
}

function summary({ members, governors, ...made }: GeneratedNetwork): string {
  return [
    table(members, [
      { head: 'member', cell: row => row.name },
      { head: 'role', cell: row => row.role },
      { head: 'host', cell: row => row.host },
      { head: 'folder', cell: row => row.folder },
      { head: 'key', cell: row => (row.key ? 'in the folder' : 'the member adds its key.json') },
    ]),
    pairs([['network', made.network]]),
    'have every partner run "mupib genesis" in its folder, and compare that hash',
    'the .service file in each folder says how to install it',
    ...[made.compose, made.kubernetes].flatMap(file => (file ? `the head of ${file} says how to start it` : [])),
    `keep ${made.authority} offline, except while it admits, renews, ends or revokes`,
    `${made.threshold} of ${governors.map(({ name }) => name).join(', ')} can change the validators and the protocol version`,
    ...governors.map(({ name, folder }) =>
      folder ? `give ${folder} to its governor, to keep offline` : `give ${name} a copy of genesis.json`,
    ),
    `banks and auditors can make the disk of a validator grow by ${made.bytesPerDay / gigabyte} GB a day`,
  ].join('\n')
}

export function addGenerate(testnet: Command): void {
  testnet
    .command('generate')
    .description('make the genesis of a network over several machines, and a folder for each member')
    .option(
      '--hosts <list>',
      'hosts of the validators, each with :PORT if it is not 4001; the first also has the bank and the auditor',
    )
    .option('--members <files...>', 'instead of hosts: what each member and governor made with "mupib key create"')
    .option(
      '--address <name=url>',
      "where to reach a bank's or an auditor's standby; repeat it for more",
      collectAddress,
    )
    .option('--till <name=url>', "where to reach a vendor's till; repeat it for more", collectAddress)
    .requiredOption('--fee <percent>', 'the share of every price that auditors keep, such as 1.5%', parseFee)
    .option(
      '--credit <amount>',
      'what a new user may spend before the ledger has checked its tokens, such as 2EUR (default: 100 of the smallest tokens)',
    )
    .option('--iban <iban>', "the bank's account at a real bank, so that strangers can join; implies EUR", parseIban)
    .option('--holder <text>', 'the name in which that account is held')
    .option(
      '--client-gb <n>',
      "GB by which each bank or auditor can make the validators' disks grow in a day (default: 64)",
      wholeNumber(1, 1_000_000),
    )
    .option('--threshold <k>', 'how many governors must sign a charter (default: more than half)', wholeNumber(1))
    .option('--currency <code>', 'currency of the banks, such as EUR, or EUR:4 with other decimals', parseCurrency)
    .option('--encrypt', "ask for a passphrase for the authority's key, and governors' keys made here (the default)")
    .option('--passphrase-file <file>', 'take that passphrase from this file')
    .option('--no-encrypt', 'leave those keys unprotected')
    .option('--compose', 'also write compose.yaml, with a container for each member')
    .option('--kubernetes', 'also write kubernetes.yaml, with a StatefulSet for each member')
    .requiredOption('--out <dir>', 'new directory for the folders', outputFolder)
    .examples(
      'mupib testnet generate --hosts a.example.org,b.example.org,10.0.0.3,[fd00::4]:4005 --fee 1.5% --out ./net',
      'mupib testnet generate --members v1.json bank.json auditor.json --fee 1.5% --credit 2EUR --iban DE89370400440532013000 --holder "Tokens GmbH" --out ./net',
      'mupib testnet generate --hosts v1,v2,v3,v4 --fee 1.5% --compose --out ./net',
    )
    .does(async (output, options: GenerateOptions) => {
      const { hosts, members, out, clientGb, threshold, compose, kubernetes } = options
      if ((hosts === undefined) === (members === undefined))
        throw new MupibError('usage', 'either --hosts or --members', { hint: 'mupib testnet generate --help' })
      const { foundersOn, generateNetwork } = await import('./generate.ts')
      const { passphraseForNewKey } = await import('../../cli/key/ask-passphrase.ts')
      const given = members?.map(readMember)
      const founders = given?.filter(each => each.role !== 'governor') ?? foundersOn(hosts!)
      const made = await generateNetwork(founders, out, {
        ...termsOf(options),
        standbys: options.address,
        tills: options.till,
        clientBytesPerDay: clientGb && clientGb * gigabyte,
        governors: given?.filter(each => each.role === 'governor'),
        threshold,
        compose,
        kubernetes,
        passphrase: await passphraseForNewKey(options),
      })
      output.result(made, summary)
    })
}
