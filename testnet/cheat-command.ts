// The command `testnet cheat`: its options, what it prints, and which commands it advises.
import * as path from 'node:path'
import { Argument } from 'commander'
import { quoted } from '../cli/terminal/advice.ts'
import { defaultDir, type Output, pairs } from '../cli/terminal/output.ts'
import { newFile, writeOutput } from '../cli/terminal/output-paths.ts'
import { type Command, wholeNumber } from '../cli/terminal/program.ts'
import { MupibError } from '../proto/errors.ts'
import { toJson } from '../proto/formatting.ts'
import type { Cheat, CheatKind, CheatOptions } from './load/cheat.ts'

type Options = CheatOptions & { readonly out?: string }

const kinds: Readonly<Record<CheatKind, string>> = {
  'double-spend': 'the user pays again with tokens that it has just spent: verdict 10',
  altered: "the user extends its tokens' life by a day, which breaks the bank's signature: verdict 01",
  forged: 'the user pays with tokens that no bank has published: verdict 00',
  'double-sell': 'the vendor presents one payment twice: it is paid once, and the auditor has evidence',
}

/** Returns the commands that lead from a cheat to its verified verdict, and to what it has cost the cheater. */
function nextCommands({ dir }: Output, kind: CheatKind, { user, out }: Options, cheat: Cheat): string[] {
  const { auditor, serials, payment } = cheat
  const inFolder = (folder: string): string => (folder === defaultDir ? '' : ` --dir ${quoted(folder)}`)
  // In a network's folder, the commands would take the first auditor.
  const atAuditor = inFolder(auditor.name === 'auditor' ? dir : path.join(dir, auditor.name))
  return [
    `mupib auditor ${out === undefined ? `flush ${quoted(user)}` : `submit ${quoted(out)}`}${atAuditor}`,
    `mupib auditor proof ${serials[0]} --payment ${payment}${atAuditor} > ${kind}-proof.json`,
    `mupib verify ${kind}-proof.json --genesis ${quoted(path.join(dir, 'genesis.json'))}`,
    `mupib auditor trust ${quoted(user)}${atAuditor}`,
    ...(kind === 'double-spend' || kind === 'double-sell' ? [`mupib evidence list${inFolder(dir)}`] : []),
  ]
}

/** Presents a cheat, and returns the auditor's answer. Throws `refused` if no verdict will follow. */
async function present(cheat: Cheat): Promise<string> {
  const { answer, reason } = await cheat.present()
  if (answer !== 'declined') return answer
  throw new MupibError('refused', `${cheat.auditor.name} has declined the cheat without asking the ledger: ${reason}`, {
    ...(reason === 'token_spent' && {
      hint: `set "declineSpent": false in ${cheat.auditor.configFile}, and restart it`,
    }),
  })
}

/** Adds `cheat` to `testnet`. */
export function addCheatCommand(testnet: Command): void {
  testnet
    .command('cheat')
    .description('buy honestly, then commit a cheat of the first paper, and say which commands show its verdict')
    .addArgument(new Argument('<kind>', 'which cheat').choices(Object.keys(kinds)))
    .requiredOption('--user <name>', 'who pays; a user that is new or short of tokens is given some')
    .option('--tokens <n>', 'the price of each payment, in tokens of the base value', wholeNumber(1, 200), 5)
    .option('--out <file>', 'write the cheat into a new file for "auditor submit", and do not present it', newFile)
    .addHelpText(
      'after',
      `\n${pairs(Object.entries(kinds))}\n\nTills check tokens, so bad ones go to careless-vendor, which has no till and checks nothing.`,
    )
    .examples(
      'mupib testnet cheat double-spend --user alice',
      'mupib testnet cheat forged --user bob --tokens 20 --out payments.json',
    )
    .does(async (output, kind: CheatKind, options: Options) => {
      const { prepareCheat } = await import('./load/cheat.ts')
      const cheat = await prepareCheat(output, kind, options)
      const { user, out: file } = options
      if (file !== undefined) writeOutput(file, `${toJson({ payments: [cheat.presented] }, 2)}\n`)
      const answer = file === undefined ? await present(cheat) : undefined
      const { vendor, payment, serials } = cheat
      const next = nextCommands(output, kind, options, cheat)
      const text = pairs([
        [kind, kinds[kind]],
        ['user', user],
        ['vendor', vendor],
        ['payment', payment],
        ['serials', serials.join(' ')],
        ["auditor's answer", answer],
        ['written to', file],
      ])
      output.result(
        { kind, user, vendor, payment, serials, answer, file, next },
        () => `${text}\n\nType next:\n  ${next.join('\n  ')}`,
      )
    })
}
