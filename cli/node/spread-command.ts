// `node spread`: how a record reached each validator. It takes records by the names that other commands print.
import type { ValidatorAddress } from '../../node/platform/http/validator-address.ts'
import { MupibError } from '../../proto/errors.ts'
import { printableLine, short } from '../../proto/formatting.ts'
import { parseSerial } from '../../proto/serial.ts'
import { withAuditor } from '../auditor/lazy.ts'
import { type Output, table } from '../terminal/output.ts'
import { type Command, wholeNumber } from '../terminal/program.ts'
import { validatorsOption } from './address-options.ts'
import type { SpreadRow } from './spread.ts'

/** A record as people call it, and as validators look it up. */
type Named = readonly [title: string, record: string]

const publication = (name: string): Named => [`publication ${name}`, name]

/** Asks the auditor in --dir for a user's token block, which is the last one unless a number is given. */
async function tokenBlockOf(output: Output, user: string, wanted: number | undefined): Promise<Named> {
  const block = await withAuditor(output, async operations => {
    const [queue] = await operations.queue({ user })
    const number = wanted ?? Number(queue?.awaitedBlock ?? queue?.decidedBlocks)
    if (!queue || !number) return undefined
    const page = await operations.blocks({ user, after: `${queue.user}-${number - 1}` })
    return page.find(row => row.number === number)
  })
  if (block) return [`token block ${block.number} of ${user}`, block.digest]
  throw new MupibError('not_found', `the auditor has sent no such token block of ${user}`, {
    hint: '"mupib auditor blocks" lists the token blocks, and "mupib auditor flush" sends what is queued',
  })
}

/** Returns the records that the arguments stand for. A serial stands for its publication, and the record that consumed it. */
async function recordsNamed(
  output: Output,
  nodes: readonly ValidatorAddress[],
  text: string,
  block?: number,
): Promise<Named[]> {
  if (block !== undefined) return [await tokenBlockOf(output, text, block)]
  if (/^[0-9a-f]{64}$/.test(text)) return [[`record ${text}`, text]]
  if (/^\d{1,11}$/.test(text)) {
    const { openBankHome } = await import('../../node/bank/home.ts')
    return [publication(`${openBankHome(output.dir).name}-${text}`)]
  }
  if (!/.-\d+$/.test(text)) return [await tokenBlockOf(output, text, undefined)]
  if (!/.-\d+-\d+$/.test(text)) return [publication(text)]
  const { showToken } = await import('../token/show.ts')
  const { bank, consumed } = await showToken({ dir: output.dir, nodes }, text)
  const published = publication(`${bank}-${parseSerial(text).publication}`)
  if (!consumed) return [published]
  const kind = consumed.kind === 'return' ? 'return' : 'token block'
  return [published, [`${kind} ${consumed.number} of ${consumed.by}, which consumed ${text}`, consumed.record]]
}

function spreadText({ title, validators }: { title: string; validators: readonly SpreadRow[] }): string {
  const arrived = validators.filter(row => row.state === 'arrived')
  const rows = table(arrived, [
    { head: 'validator', cell: row => row.validator },
    { head: 'first had it', cell: row => row.time },
    { head: 'after', cell: row => `${row.afterMs} ms`, right: true },
    { head: 'way', cell: row => row.way },
    { head: 'from', cell: row => row.from },
    { head: 'came as', cell: row => (row.batch ? `part of batch ${short(row.batch)}` : `record ${short(row.record)}`) },
  ])
  const others = validators.flatMap(row => (row.state === 'arrived' ? [] : `${row.validator}: ${row.reason}`))
  return [printableLine(title), ...(arrived.length > 0 ? [rows] : []), ...others.map(printableLine)].join('\n')
}

async function spread(output: Output, text: string, block: number | undefined, http: string[]): Promise<void> {
  const { spreadOf } = await import('./spread.ts')
  const { addressesOf } = await import('./status.ts')
  const { validatorsOf } = await import('../console/commands.ts')
  const asked = await validatorsOf(output.dir, http)
  const nodes = http.length > 0 ? asked.map(each => each.http()!) : addressesOf(output)
  const named = await recordsNamed(output, nodes, text, block)
  const all = await Promise.all(
    named.map(async ([title, name]) => ({ title, validators: await spreadOf(asked, name) })),
  )
  const rows = all.flatMap(({ validators }) => validators)
  const untold = rows.filter(row => row.state !== 'arrived').filter(row => row.state !== 'forgotten')
  if (untold.length < rows.length) return output.result(all, () => all.map(spreadText).join('\n\n'))
  const code = untold.every(({ needsSecret }) => needsSecret) ? 'permission' : 'unreachable'
  if (untold.every(({ state }) => state === 'unknown'))
    throw new MupibError(code, untold.map(({ validator, reason }) => `${validator}: ${reason}`).join('; '))
  throw new MupibError('not_found', `no validator that answers has ${all[0]!.title}`, {
    hint: '"mupib node spread --help" says how to name a record',
  })
}

const names = `
A record may be named by:
  bank-12-7   a serial: the token's publication, and the token block or return that consumed it
  bank-12     a publication; 12 alone is that of the bank in --dir
  alice 3     a user and a token block, as "auditor blocks" lists them; alice alone is her last one
  5d1e…       a record's digest, 64 hex characters
Each row is the word of one validator, by its own clock. It remembers its last 20,000 records until it restarts.`

/** Adds `spread` to `node`. */
export function addSpreadCommand(node: Command): void {
  node
    .command('spread')
    .description(
      'when each validator first had a recent record, from whom, and whether from the client, by gossip or by a fetch',
    )
    .argument('<record>', 'a serial, a publication, a user or a digest')
    .argument('[block]', "the number of the user's token block", wholeNumber(1, Number.MAX_SAFE_INTEGER))
    .option(...validatorsOption('--http'))
    .addHelpText('after', names)
    .examples(
      'mupib node spread bank-12-7',
      'mupib node spread alice 3',
      'mupib node spread bank-12 --http https://a.example.org=a.token --http https://b.example.org=b.token',
    )
    .does((output, record: string, block: number | undefined, { http = [] }: { http?: string[] }) =>
      spread(output, record, block, http),
    )
}
