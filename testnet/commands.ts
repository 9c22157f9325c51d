// The `testnet …` commands. This file parses options and prints results; the files that it calls do the work.
import * as path from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { Option } from 'commander'
import type { OwnSettings } from '../cli/own-code/load.ts'
import { quoted } from '../cli/terminal/advice.ts'
import { timeIn } from '../cli/terminal/durations.ts'
import { type Output, pairs, table } from '../cli/terminal/output.ts'
import { outputFile, writeOutput } from '../cli/terminal/output-paths.ts'
import { type Command, wholeNumber } from '../cli/terminal/program.ts'
import { aborted, interruptible } from '../node/platform/runtime/interrupt.ts'
import { sum } from '../node/platform/runtime/lists.ts'
import { readRunFile } from '../node/platform/runtime/run-file.ts'
import { parseIban } from '../proto/joining/iban.ts'
import { parseCurrency } from '../proto/money.ts'
import { trustModels } from '../proto/records.ts'
import { addCheatCommand } from './cheat-command.ts'
import { addFaultCommands } from './faults-commands.ts'
import { dishonestVendors } from './load/dishonest/index.ts'
import type { ByzantineOptions } from './load/dishonest/run-validator.ts'
import type { DishonestVendorOptions } from './load/dishonest/run-vendor.ts'
import { addTraceCommand } from './load/trace/commands.ts'
import { byHand } from './network/by-hand/faults.ts'
import { stopNetwork } from './network/control.ts'
import { parseBandwidth, parseRegions } from './network/fault-proxy/geography.ts'
import { shippedRegions } from './network/fault-proxy/round-trips.ts'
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
import { endText, type Launch } from './network/start-process.ts'
import { currentLeader } from './network/status.ts'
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
    .option('--withholding <bp>', "the auditors' fee, in basis points (default: 2000)", wholeNumber(0, 10_000))
    .option('--denominations', 'have the bank issue tokens of 1, 2, 4, … so that any price takes few tokens')
    .option('--currency <code>', 'currency of the bank, such as EUR, or EUR:4 with other decimals', parseCurrency)
    .option('--iban <iban>', "the bank's account at a real bank, so that strangers can join; implies EUR", parseIban)
    .option(
      '--postgres <url>',
      'keep the stores of bank and auditors in this PostgreSQL database; give its password in PGPASSWORD',
    )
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
  const faults: readonly (readonly [string, string, string, (actor: Actor, launch: Launch) => unknown])[] = [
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
        await act(actor, { progress: line => output.progress(line) })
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
  addCheatCommand(testnet)
  addPrograms(testnet)
  addReportCommand(testnet)
  addGenerate(testnet)
  addTraceCommand(testnet)
  addReplayCommands(testnet)
}

/** Adds `report`, which draws a page of what a network has done so far. */
function addReportCommand(testnet: Command): void {
  testnet
    .command('report')
    .description('a page of what the network has done so far, from its logs and from the validators that run')
    .option('--out <file>', 'where the page goes (default: report.html in its directory)', outputFile)
    .examples('mupib testnet report --out ./network.html')
    .does(async (output, options: { out?: string }) => {
      const network = openNetwork(output.dir)
      // Imported late: the chart library is slow to load, and no other command needs it.
      const [{ runningNetwork }, { buildReport }, { reportPage }] = await Promise.all([
        import('./experiments/report/running.ts'),
        import('./experiments/report/build.ts'),
        import('./experiments/report/page.ts'),
      ])
      const { manifest, run } = await runningNetwork(network)
      const report = buildReport(manifest, run, `mupib testnet report --dir ${quoted(network.dir)}`, { isByHand: true })
      const page = path.resolve(options.out ?? path.join(network.dir, 'report.html'))
      writeOutput(page, reportPage(report))
      const { outcome, reasons, series, verdicts } = report
      const tokens = sum(Object.values(verdicts))
      const blocks = sum(series.blocks)
      output.result({ page, outcome, reasons, blocks, tokens }, result =>
        pairs([
          ['page', result.page],
          ['outcome', result.outcome],
          ...result.reasons.map(reason => ['', reason] as const),
          ['blocks', result.blocks],
          ['tokens decided', result.tokens],
        ]),
      )
    })
}

interface ChangeOptions {
  /** Seconds. */
  readonly timeout: number
  readonly standby?: boolean
}

type Change = 'addValidator' | 'removeValidator' | 'rekeyValidator'

async function run(change: Change, output: Output, name: string, options: ChangeOptions): Promise<void> {
  const { epochText, shownEpoch } = await import('../cli/charter/show.ts')
  const changes = await import('./network/validators.ts')
  await interruptible(async signal => {
    const progress = (line: string): void => output.progress(line)
    const epoch = await changes[change](output.dir, name, {
      ...options,
      limitMs: options.timeout * 1_000,
      progress,
      signal,
    })
    output.result(shownEpoch(epoch), epochText)
  })
}

/** Adds `add-validator`, `remove-validator` and `rekey-validator` to `testnet`. Each does the whole ceremony. */
function addValidatorCommands(testnet: Command): void {
  const add = (name: string, change: Change, description: string): Command =>
    testnet
      .command(`${name} <name>`)
      .description(description)
      .option('--timeout <seconds>', 'how long each step may take', timeIn('s', 1, 86_400), 120)
      .does((output, node: string, options: ChangeOptions) => run(change, output, node, options))
  add(
    'add-validator',
    'addValidator',
    'start a new node as a non-voting node, and make it a validator once it has caught up',
  )
    .option('--standby', 'leave it a non-voting node; the same command without this option promotes it')
    .examples('mupib testnet add-validator v5', 'mupib testnet add-validator archive --standby')
  add(
    'remove-validator',
    'removeValidator',
    'retire a validator or a non-voting node by a charter, and stop it',
  ).examples('mupib testnet remove-validator v1')
  add('rekey-validator', 'rekeyValidator', 'give a validator a new key by a charter, and destroy the old one').examples(
    'mupib testnet rekey-validator v2',
  )
}

/** Adds the hidden commands that a local network runs besides its parties: the fault proxy, adversaries and channel clients. */
function addPrograms(testnet: Command): void {
  testnet
    .command('relay', { hidden: true })
    .description('run the relay whose folder --dir names')
    .examples('mupib testnet relay --dir .mupib/relay')
    .does(async output => {
      const { serveFaultProxy } = await import('./network/fault-proxy/serve.ts')
      await serveFaultProxy(output.dir, line => output.progress(line))
    })
  testnet
    .command('byzantine', { hidden: true })
    .description('run a validator that misbehaves on purpose, or that follows a variant of the rules')
    .requiredOption('--config <file>', "the validator's config.json")
    .option('--adversary <name>', 'what it does: a name, or a file with built code')
    .option('--options <json>', 'what is set of one in a file', text => JSON.parse(text) as OwnSettings, {})
    .option('--variant <json>', 'a file with built code, and its settings', text => JSON.parse(text) as unknown)
    .option('--later', 'behave well until told to begin')
    .requiredOption('--seed <n>', 'what it draws its chance from', wholeNumber(0))
    .option('--accomplices <names>', 'other validators that misbehave', text => text.split(','), [])
    .examples('mupib testnet byzantine --config .mupib/validators/v4/config.json --adversary forger --seed 1')
    .does(async (output, { config, ...options }: ByzantineOptions & { config: string }) => {
      const { runByzantine } = await import('./load/dishonest/run-validator.ts')
      await runByzantine(config, options, line => output.progress(line))
    })
  testnet
    .command('dishonest-vendor', { hidden: true })
    .description('run a till that cheats in its channels')
    .addOption(
      new Option('--behaviour <name>', 'what it does').choices(Object.keys(dishonestVendors)).makeOptionMandatory(),
    )
    .examples('mupib testnet dishonest-vendor --behaviour steals-word --dir .mupib/vendors/till')
    .does(async (output, { behaviour }: DishonestVendorOptions) => {
      const { runDishonestVendor } = await import('./load/dishonest/run-vendor.ts')
      await runDishonestVendor(output, behaviour)
    })
  testnet
    .command('channel-client', { hidden: true })
    .description("run a user's channels, as an experiment wants them")
    .examples('mupib testnet channel-client --dir .mupib/users/client-1')
    .does(async output => {
      const { runChannelClient } = await import('./experiments/load/channels/client-process.ts')
      await runChannelClient(output.dir)
    })
}
