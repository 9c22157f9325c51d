// The `testnet …` commands. This file parses options and prints results; the files that it calls do the work.
import * as path from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { Option } from 'commander'
import { type Output, pairs, table } from '../cli/terminal/output.ts'
import { type Command, wholeNumber } from '../cli/terminal/program.ts'
import { aborted, interruptible } from '../node/common/runtime/interrupt.ts'
import { readRunFile } from '../node/common/runtime/run-file.ts'
import { parseIban } from '../proto/joining/iban.ts'
import { parseCurrency } from '../proto/money.ts'
import { trustModels } from '../proto/records.ts'
import { addReportCommand } from './experiments/report/commands.ts'
import { addFaultCommands } from './faults-commands.ts'
import { addPrograms } from './hidden-commands.ts'
import { addTraceCommand } from './load/trace/commands.ts'
import { byHand } from './network/by-hand/faults.ts'
import { stopNetwork } from './network/control.ts'
import {
  type Actor,
  actorNamed,
  defaultVendors,
  type NetworkFiles,
  networkExists,
  openNetwork,
} from './network/folders.ts'
import { addGenerate } from './network/generate-command.ts'
import type { NetworkReport, RunningNetwork, UpOptions } from './network/network.ts'
import { listProcesses, processesOf } from './network/process-table.ts'
import { parseBandwidth, parseRegions } from './network/relay/geography.ts'
import { shippedRegions } from './network/relay/round-trips.ts'
import { endText } from './network/start-process.ts'
import { currentLeader } from './network/status.ts'
import { addValidatorCommands } from './network/validator-commands.ts'
import { addReplayCommands } from './replay-commands.ts'
import { addStatusCommands } from './status-commands.ts'

const networkOf = (output: Output): NetworkFiles => openNetwork(output.dir)

function reportText(report: NetworkReport & { readonly console?: string }): string {
  const rows = table(report.validators, [
    { head: 'validator', cell: row => row.name },
    { head: 'address', cell: row => row.multiaddr },
    { head: 'http', cell: row => row.http },
  ])
  return `${rows}\n${pairs([
    ['relay', report.relay?.http],
    ['bank', report.bank?.http],
    ...[...(report.auditors ?? []), ...(report.vendors ?? [])].map(({ name, http }) => [name, http] as const),
    ['directory', report.dir],
    ['in the browser', report.console ?? 'mupib testnet console'],
  ])}`
}

const restartedCheckMs = 200

// Keeps a network in the foreground until Ctrl-C, or until all its processes have exited. Reports each exit, and stops
// the rest at the end.
async function stayUp(network: RunningNetwork, output: Output, signal: AbortSignal): Promise<void> {
  const { actors } = network.files
  const ends = [...network.processes.values()].map(async ({ actor, ended }) => {
    const end = await ended
    if (!signal.aborted) output.progress(`${actor.name}: ${endText(end)}; its log is ${actor.logFile}`)
  })
  output.progress('the network is up; Ctrl-C stops it')
  await Promise.race([aborted(signal), Promise.all(ends)])
  // Another command may have restarted a process. That one is not our child, so poll for its exit.
  const isRunning = (processes = listProcesses()): boolean => actors.some(one => processesOf(one, processes).length > 0)
  while (!signal.aborted && isRunning()) await pause(restartedCheckMs)
  output.progress('stopping')
  await network.stop()
}

function addUpAndDown(testnet: Command): void {
  testnet
    .command('up')
    .description('start a local network, making it first where there is none')
    .option('--validators <n>', 'how many validators (default: 4, or what the network has)', wholeNumber(1))
    .option(
      '--vendors <n>',
      `how many vendors (default: ${defaultVendors}, or what the network has)`,
      wholeNumber(0, 64),
    )
    .option('--auditors <n>', 'how many auditors (default: 1, or what the network has)', wholeNumber(1, 16))
    .option('--block-size <tokens>', "W0: tokens in a new user's blocks (default: 100)", wholeNumber(1, 1_024))
    .addOption(
      new Option('--trust-model <model>', "how a user's blocks shrink with invalid tokens (default: neutral)").choices(
        Object.keys(trustModels),
      ),
    )
    .option('--withholding <bp>', 'what auditors withhold, in basis points (default: 2000)', wholeNumber(0, 10_000))
    .option('--denominations', 'have the bank issue tokens of 1, 2, 4, … so that any price takes few tokens')
    .option('--currency <code>', 'currency of the bank, such as EUR, or EUR:4 with other decimals', parseCurrency)
    .option('--iban <iban>', "the bank's account at a real bank, so that strangers can join; implies EUR", parseIban)
    .option('--postgres <url>', 'keep the stores of bank and auditors in this PostgreSQL database')
    .option('--base-port <port>', 'use the ports from this one on (default: free ones)', wholeNumber(1, 65_535))
    .option(
      '--regions <list>',
      'deal the validators out over these regions, and delay their links to match',
      parseRegions,
    )
    .option('--bandwidth <rate>', 'what each validator can send to all others, such as 100Mbit', parseBandwidth)
    .option(
      '--no-relay',
      'have validators reach each other directly: partition, heal and delay need a relay between them',
    )
    .option('--detach', 'return when the network is up, and leave it running')
    .addHelpText(
      'after',
      '\nA network that exists keeps what it was made with: options that differ from that are refused.\n' +
        'It keeps its ports too, unless one is taken or --base-port is given.\n' +
        `Regions: ${shippedRegions.slice(0, 5).join(', ')},\n${shippedRegions.slice(5).join(', ')}.\n` +
        '\nExamples:\n  mupib testnet up\n  mupib testnet up --validators 7 --detach --dir /tmp/seven\n  mupib testnet up --no-relay' +
        '\n  mupib testnet up --regions us-east-1,eu-west-1,ap-northeast-1 --bandwidth 100Mbit',
    )
    .does(async (output, options: UpOptions & { detach?: boolean }) => {
      const { upNetwork } = await import('./network/network.ts')
      await interruptible(async signal => {
        const network = await upNetwork(
          output.dir,
          { ...options, declineSpent: false },
          line => output.progress(line),
          signal,
        )
        if (options.detach === true) return output.result(network.report, reportText)
        const { openNetworkConsole } = await import('./console/open.ts')
        const { url, close } = await openNetworkConsole(network.files)
        output.result({ ...network.report, console: url }, reportText)
        await stayUp(network, output, signal)
        await close()
      })
    })
  testnet
    .command('console')
    .description('show the running network in the browser, with controls that break it')
    .examples('mupib testnet console --dir /tmp/seven')
    .does(async output => {
      const network = networkOf(output)
      const { openNetworkConsole } = await import('./console/open.ts')
      await interruptible(async signal => {
        const { url, close } = await openNetworkConsole(network)
        output.result({ console: url }, result => result.console)
        output.progress('open this address in a browser on this machine; Ctrl-C ends it')
        await aborted(signal)
        await close()
      })
    })
  testnet
    .command('down')
    .description('stop every process of the network, and end all faults; safe to repeat')
    .examples('mupib testnet down --dir /tmp/seven')
    .does(async output => {
      const { reapAbandoned } = await import('./network/scratch.ts')
      const { killStrays } = await import('./network/strays.ts')
      await reapAbandoned()
      const endings: ReadonlyMap<string, string> = networkExists(output.dir)
        ? await stopNetwork(networkOf(output))
        : new Map((await killStrays(output.dir)).map(pid => [`process ${pid}`, 'killed']))
      const named = (ending: string): string[] => [...endings].filter(([, how]) => how === ending).map(([name]) => name)
      const stopped = named('stopped')
      const killed = named('killed')
      output.result({ dir: path.resolve(output.dir), stopped, killed }, () => {
        if (stopped.length + killed.length === 0) return 'nothing was running'
        return pairs([
          ['stopped', stopped.join(', ') || undefined],
          ['had to be killed', killed.join(', ') || undefined],
        ])
      })
    })
}

function addShop(testnet: Command): void {
  testnet
    .command('shop')
    .description('show how a person pays in the browser: a news site and a wallet with play money, until Ctrl-C')
    .option('--validators <n>', 'how many validators', wholeNumber(1), 1)
    .option('--base-port <port>', 'use the ports from this one on (default: free ones)', wholeNumber(1, 65_533))
    .examples('mupib testnet shop', 'mupib testnet shop --validators 4 --base-port 9000')
    .does(async (output, options: { readonly validators: number; readonly basePort?: number }) =>
      (await import('./shop/shop.ts')).runShop(output, options),
    )
}

/** Returns `running`, or the state of a validator that will not vote until its operator acts. */
async function runningState({ kind, runFile }: Actor): Promise<string> {
  const http = kind === 'validator' && readRunFile(runFile)?.http
  if (!http) return 'running'
  const { readStatus } = await import('../cli/node/status.ts')
  const status = await readStatus(http, { limitMs: 2_000 }).catch(() => undefined)
  return status?.state === 'halted' || status?.state === 'suspended' ? status.state : 'running'
}

function addFaults(testnet: Command): void {
  const faults: readonly (readonly [string, string, string, (actor: Actor) => unknown])[] = [
    ['kill', 'end a process at once (kill -9)', 'dead', byHand.kill],
    ['pause', 'stop a process where it stands', 'paused', byHand.pause],
    ['resume', 'let a paused process go on', 'running', byHand.resume],
    ['restart', 'stop a process where it runs, and start it again', 'running', byHand.restart],
  ]
  for (const [name, description, state, act] of faults)
    testnet
      .command(`${name} <name>`)
      .description(`${description}; "leader" is whoever leads now`)
      .examples(`mupib testnet ${name} v2`, `mupib testnet ${name} leader`)
      .does(async (output, actorName: string) => {
        const network = networkOf(output)
        const actor = actorNamed(network, actorName === 'leader' ? await currentLeader(network) : actorName)
        await act(actor)
        const found = state === 'running' ? await runningState(actor) : state
        output.result({ name: actor.name, state: found }, result => `${result.name} is ${result.state}`)
      })
}

/** Adds `testnet` with its subcommands. */
export function addTestnetCommands(program: Command): void {
  const testnet = program.command('testnet').description('local networks: start, watch, break, replay purchases')
  addUpAndDown(testnet)
  addShop(testnet)
  addStatusCommands(testnet)
  addValidatorCommands(testnet)
  addFaults(testnet)
  addFaultCommands(testnet)
  addPrograms(testnet)
  addReportCommand(testnet)
  addGenerate(testnet)
  addTraceCommand(testnet)
  addReplayCommands(testnet)
}
