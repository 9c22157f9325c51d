// The commands that inspect a running network: the status and the logs of its processes.
import { progressColumns, shown } from '../cli/node/status-text.ts'
import { table } from '../cli/terminal/output.ts'
import { type Command, wholeNumber } from '../cli/terminal/program.ts'
import { interruptible } from '../node/platform/runtime/interrupt.ts'
import { printable, printableLine } from '../proto/formatting.ts'
import { geographyLines } from './network/fault-proxy/geography.ts'
import { linksText } from './network/fault-proxy/rules.ts'
import { actorNamed, openNetwork } from './network/folders.ts'
import { logLineJson, logLineText, readLogs } from './network/logs.ts'
import { type ActorStatus, type NetworkStatus, networkStatus } from './network/status.ts'
import { pause } from './shared/waiting.ts'

/** Milliseconds between two looks with --watch. */
const watchEveryMs = 1_000
const clearScreen = '\u001b[2J\u001b[H'

/** Display names for the states that a process cannot report itself. */
const stateTexts = new Map(Object.entries({ dead: 'down', silent: 'unreachable' }))

const reasonText = ({ reason, clock, state }: ActorStatus): string => {
  const shift = clock?.offsetMs ? `clock ${clock.offsetMs > 0 ? '+' : ''}${clock.offsetMs / 1_000} s` : undefined
  const silence = state === 'silent' ? 'it runs, but does not answer' : undefined
  return [typeof reason === 'string' ? reason : silence, shift].filter(text => text !== undefined).join('; ')
}

function epochLines({ epoch, rules, standbys = [] }: NetworkStatus): string[] {
  if (epoch === undefined) return []
  return [
    printableLine(`epoch ${epoch}, protocol version ${rules}, non-voting nodes: ${standbys.join(', ') || 'none'}`),
  ]
}

function statusText(status: NetworkStatus): string {
  const { validators, bank, auditor, auditors, vendors, relay, leader, links } = status
  const rows = table(
    [...validators, bank, auditor, ...auditors, ...vendors, ...(relay ? [relay] : [])],
    [
      { head: 'name', cell: row => row.name },
      {
        head: 'state',
        cell: row => `${stateTexts.get(shown(row.state)) ?? shown(row.state)}${row.name === leader ? ', leads' : ''}`,
      },
      ...progressColumns,
      { head: 'reason', cell: reasonText },
      { head: 'http', cell: row => shown(row.http) },
    ],
  )
  return [
    rows,
    ...epochLines(status),
    ...(status.geography ? geographyLines(status.geography) : []),
    ...linksText(links ?? []),
  ].join('\n')
}

function addStatus(testnet: Command): void {
  testnet
    .command('status')
    .description('what each process says of itself, the dead included, who leads, and which links are broken')
    .option('-w, --watch', 'again every second, until Ctrl-C')
    .examples('mupib testnet status --json', 'mupib testnet status --watch')
    .does(async (output, { watch }: { watch?: boolean }) => {
      const network = openNetwork(output.dir)
      if (!watch) return output.result(await networkStatus(network), statusText)
      await interruptible(async signal => {
        while (!signal.aborted) {
          output.item(await networkStatus(network), status => {
            process.stdout.write(clearScreen)
            return statusText(status)
          })
          await pause(watchEveryMs, signal).catch(() => {})
        }
      })
    })
}

function addLogs(testnet: Command): void {
  testnet
    .command('logs [name]')
    .description("the processes' logs in the order of time")
    .option('-f, --follow', 'go on as they grow, until Ctrl-C')
    .option('-n, --lines <n>', 'how many lines of each to begin with', wholeNumber(0), 20)
    .examples('mupib testnet logs v2 -f', 'mupib testnet logs -n 100')
    .does(async (output, name: string | undefined, options: { follow?: boolean; lines: number }) => {
      const network = openNetwork(output.dir)
      const actors = name === undefined ? network.actors : [actorNamed(network, name)]
      const text = output.json ? logLineJson : logLineText
      await interruptible(signal =>
        readLogs(
          actors,
          options.lines,
          line => void process.stdout.write(`${printable(text(line))}\n`),
          options.follow ? signal : undefined,
        ),
      )
    })
}

/** Adds `status` and `logs` to `testnet`. */
export function addStatusCommands(testnet: Command): void {
  addStatus(testnet)
  addLogs(testnet)
}
