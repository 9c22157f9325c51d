// The commands `charter …` and `node ready`: they change the validators, the governors, the authority and the rules of a running network.
import { oneAddress } from '../node/address-options.ts'
import { timeIn } from '../terminal/durations.ts'
import { followLinks, newFile, outputFile } from '../terminal/output-paths.ts'
import { type Command, wholeNumber } from '../terminal/program.ts'
import type { DraftOptions, ShowOptions, SignOptions, SubmitOptions } from './operations.ts'

const operations = () => import('./operations.ts')

const withGenesis = (command: Command): Command =>
  command.option('--genesis <file>', 'genesis file (default: that of --dir)')

const askingValidators = (command: Command): Command =>
  withGenesis(command).option('--http <address>', 'the validator to ask (default: those of --dir)', oneAddress)

function addDraft(charter: Command): void {
  askingValidators(charter.command('draft'))
    .description('write the next charter into a file, for governors and validators to sign')
    .requiredOption('--out <file>', 'the new file', newFile)
    .option(
      '--add <files...>',
      'the member.json of a new governor, or of a new validator, which becomes a non-voting node',
    )
    .option('--promote <names...>', 'non-voting nodes that become validators')
    .option('--remove <names...>', 'validators, non-voting nodes or governors that leave')
    .option('--rekey <files...>', 'the member.json with the new key of a validator, a non-voting node or a governor')
    .option('--threshold <k>', 'how many governors must sign later charters (default: as now)', wholeNumber(1))
    .option('--rules <version>', 'the protocol version (default: as now)', wholeNumber(1, 0xffff))
    .option('--authority <file>', "the new authority's certificate.pem; earlier certificates count for 730 more days")
    .option('--cut-off', 'with --authority: certificates of earlier authorities stop counting at once')
    .option(
      '--client-gb <n>',
      "GB by which each member can make the validators' disks grow in a day (default: as now)",
      wholeNumber(1, 1_000_000),
    )
    .option('--days <n>', 'how long the ledger accepts the charter', timeIn('d', 1, 365), 7)
    .examples(
      'mupib charter draft --add v5/member.json --out standby.json',
      'mupib charter draft --promote v5 --remove v1 --out replace.json',
      'mupib charter draft --rules 4 --out rules.json',
      'mupib charter draft --authority new-authority/certificate.pem --out authority.json',
    )
    .does(async (output, options: DraftOptions) => (await operations()).draft(output, options))
}

/** Adds `charter` with its subcommands. */
export function addCharterCommands(program: Command): void {
  const charter = program
    .command('charter')
    .description('change the validators, the governors, the authority or the protocol version of a running network')
  charter.examples(
    'mupib charter draft --promote v5 --out charter.json',
    'mupib charter sign charter.json --key .mupib/governors/governor-1/key.json',
    'mupib node ready charter.json --config .mupib/validators/v5/config.json',
    'mupib charter submit charter.json',
  )
  addDraft(charter)
  withGenesis(charter.command('sign'))
    .argument('<file>', 'the charter, which gets the signature', followLinks)
    .description('approve a charter as a governor, offline; in a network without governors, as the authority')
    .option('--key <file>', 'the key (default: key.json in --dir)')
    .option('--passphrase-file <file>', 'the passphrase of an encrypted key (default: ask for it)')
    .examples('mupib charter sign charter.json --key governor-1/key.json --genesis genesis.json')
    .does(async (output, file: string, options: SignOptions) => (await operations()).sign(output, file, options))
  withGenesis(charter.command('submit <files...>'))
    .description(
      'hand a signed charter to the ledger as the authority, or as the bank or auditor in --dir; copies join their signatures',
    )
    .option('--peers <file>', "the validators' addresses (default: those of --dir)")
    .option('--passphrase-file <file>', "the passphrase of the authority's key (default: ask for it)")
    .option('--timeout <seconds>', 'how long to wait for the ledger', timeIn('s', 1, 86_400), 60)
    .examples('mupib charter submit charter.json', 'mupib charter submit copy-1.json copy-2.json --dir .mupib/bank')
    .does(async (output, files: string[], options: SubmitOptions) =>
      (await operations()).submit(output, files, options),
    )
  askingValidators(charter.command('show [file]'))
    .description('show the charter in force, or what the one in a file changes and who has signed it')
    .option('--out <file>', 'also save the accepted charters, for "mupib verify --charters"', outputFile)
    .examples('mupib charter show', 'mupib charter show charter.json', 'mupib charter show --out charters.json')
    .does(async (output, file: string | undefined, options: ShowOptions) =>
      (await operations()).show(output, file, options),
    )
}

/** Adds `ready` to `node`. */
export function addReadyCommand(node: Command): void {
  node
    .command('ready')
    .argument('<file>', 'the charter, which gets the signature', followLinks)
    .description('sign a charter as a validator, if it runs, has caught up and knows the protocol version')
    .requiredOption('--config <file>', "the validator's config.json")
    .examples('mupib node ready charter.json --config .mupib/validators/v1/config.json')
    .does(async (output, file: string, options: { config: string }) =>
      (await operations()).ready(output, file, options),
    )
}
