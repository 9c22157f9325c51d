// The command `testnet generate`.
import type { PassphraseOptions } from '../../cli/key/ask-passphrase.ts'
import { readMember } from '../../cli/key/member-file.ts'
import { table } from '../../cli/terminal/output.ts'
import { outputFolder } from '../../cli/terminal/output-paths.ts'
import { type Command, wholeNumber } from '../../cli/terminal/program.ts'
import { MupibError } from '../../proto/errors.ts'
import { type Currency, parseCurrency } from '../../proto/money.ts'

interface GenerateOptions extends PassphraseOptions {
  readonly threshold?: number
  readonly encrypt?: boolean
  readonly currency?: Currency
  readonly hosts?: string
  readonly members?: string[]
  readonly out: string
  readonly clientGb?: number
  readonly compose?: boolean
  readonly kubernetes?: boolean
}

const gigabyte = 1_000_000_000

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
      '--client-gb <n>',
      "GB by which each bank or auditor can make the validators' disks grow in a day (default: 64)",
      wholeNumber(1, 1_000_000),
    )
    .option('--threshold <k>', 'how many governors must sign a charter (default: more than half)', wholeNumber(1))
    .option('--currency <code>', 'currency of the banks, such as EUR, or EUR:4 with other decimals', parseCurrency)
    .option('--encrypt', "protect the authority's key, and governors' keys that are made here, with a passphrase")
    .option('--passphrase-file <file>', 'the same, with the passphrase from this file')
    .option('--compose', 'also write compose.yaml, with a container for each member')
    .option('--kubernetes', 'also write kubernetes.yaml, with a StatefulSet for each member')
    .requiredOption('--out <dir>', 'new directory for the folders', outputFolder)
    .examples(
      'mupib testnet generate --hosts a.example.org,b.example.org,10.0.0.3,[fd00::4]:4005 --out ./net',
      'mupib testnet generate --members members/*.json --out ./net',
      'mupib testnet generate --hosts v1,v2,v3,v4 --compose --out ./net',
    )
    .does(async (output, options: GenerateOptions) => {
      const { hosts, members, out, clientGb, threshold, currency, compose, kubernetes } = options
      if ((hosts === undefined) === (members === undefined))
        throw new MupibError('usage', 'either --hosts or --members', { hint: 'mupib testnet generate --help' })
      const { foundersOn, generateNetwork } = await import('./generate.ts')
      const { newPassphrase } = await import('../../cli/key/ask-passphrase.ts')
      const given = members?.map(readMember)
      const founders = given?.filter(each => each.role !== 'governor') ?? foundersOn(hosts!)
      const made = await generateNetwork(founders, out, {
        clientBytesPerDay: clientGb && clientGb * gigabyte,
        governors: given?.filter(each => each.role === 'governor'),
        threshold,
        currency,
        compose,
        kubernetes,
        passphrase: options.encrypt || options.passphraseFile !== undefined ? await newPassphrase(options) : undefined,
      })
      output.result(made, ({ members: all, authority, governors, bytesPerDay }) =>
        [
          table(all, [
            { head: 'member', cell: row => row.name },
            { head: 'host', cell: row => row.host },
            { head: 'folder', cell: row => row.folder },
            { head: 'key', cell: row => (row.key ? 'in the folder' : 'the member adds its key.json') },
          ]),
          'the .service file in each folder says how to install it',
          ...[made.compose, made.kubernetes].flatMap(file => (file ? `the head of ${file} says how to start it` : [])),
          `keep ${authority} offline, except while it admits, renews, ends or revokes`,
          `${made.threshold} of ${governors.map(({ name }) => name).join(', ')} can change the validators and the rules`,
          ...governors.map(({ name, folder }) =>
            folder ? `give ${folder} to its governor, to keep offline` : `give ${name} a copy of genesis.json`,
          ),
          `banks and auditors can make the disk of a validator grow by ${bytesPerDay / gigabyte} GB a day`,
        ].join('\n'),
      )
    })
}
