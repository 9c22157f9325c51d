// Replaying a trace from end to end: users funded, purchases made, the queue flushed, one proof of each verdict kind and the books checked.
import * as fs from 'node:fs'
import * as path from 'node:path'
import type { Reconciled } from '../../../cli/auditor/reconcile.ts'
import type { EvidenceItem } from '../../../cli/evidence/evidence.ts'
import { writeOutput } from '../../../cli/terminal/output-paths.ts'
import { genesisKind } from '../../../cli/terminal/vital-files.ts'
import type { VerifiedFile } from '../../../cli/verify/verify.ts'
import { readGenesis } from '../../../node/platform/runtime/network-files.ts'
import { counted, toJson } from '../../../proto/formatting.ts'
import { genesisHash } from '../../../proto/genesis.ts'
import { countArrivals } from '../../network/metrics.ts'
import type { Progress } from '../../network/network.ts'
import { environment } from '../../shared/environment.ts'
import { askProgram, type ProgramResult, runProgram } from '../../shared/run-program.ts'
import { closeAll, customersOf, openCustomers } from '../customers.ts'
import { type AuditorAnswer, blocksAt, type NetworkClient, reconcile } from '../network-client.ts'
import { type Customer, shop } from '../shop.ts'
import type { Shopper } from '../shopper.ts'
import type { Purchase } from '../trace/trace.ts'
import { type Ended, outcomesCsv } from './outcomes.ts'
import { genesisFileIn, hasGenesis, proofFileIn } from './outputs.ts'
import {
  type DecidedBlock,
  type ProofCheck,
  type ReplaySummary,
  summarize,
  type UserTrust,
  verdictKinds,
} from './summary.ts'

/** Long enough to wait for verdicts on the user's earlier payments, in milliseconds. */
const deadlineMsMax = 600_000

interface ReplayOptions {
  /** Speed relative to the trace's clock. By default purchases follow each other without a pause. */
  readonly speed?: number | undefined
  /** Whether to ask for the user's trust after every purchase. */
  readonly watchTrust: boolean
  /** Called with the number of finished purchases. */
  readonly onOutcome?: (count: number) => void
}

/** Creates the users of a trace with the tokens that they need. */
export function openReplay(trace: readonly Purchase[], networkClient: NetworkClient): Promise<Customer[]> {
  const deadlineMs = Math.min(deadlineMsMax, readGenesis(networkClient.files.genesisFile).timing.paymentMs)
  return openCustomers(networkClient, customersOf(trace, networkClient.tokenValue), deadlineMs)
}

/** Asks how far the auditor trusts a user. */
const trustOf = ({ auditor }: NetworkClient, { key }: Shopper): Promise<UserTrust> => auditor('GET', `/trust/${key}`)

/**
 * Replays a trace. Each user makes its purchases in order; the users run concurrently, at full speed or at a given pace.
 * Returns the outcomes in the order in which the purchases ended.
 */
export async function replay(
  customers: readonly Customer[],
  networkClient: NetworkClient,
  { speed, watchTrust, onOutcome }: ReplayOptions,
  signal: AbortSignal,
): Promise<Ended[]> {
  const outcomes: Ended[] = []
  const firstTimes = customers.flatMap(({ purchases: [first] }) => first?.time ?? [])
  const begins = firstTimes.reduce((least, time) => Math.min(least, time), Number.POSITIVE_INFINITY)
  // An interrupted command stops its tills. A wallet would then wait for an answer until its payment's deadline.
  signal.addEventListener('abort', () => {
    for (const { shopper } of customers) shopper.stopWaiting()
  })
  const start = performance.now()
  await shop(customers, {
    ...(speed === undefined ? {} : { dueAt: ({ time }) => start + (time - begins) / speed }),
    atOnce: 1,
    ending: signal,
    see: async (outcome, shopper) => {
      const trustState = watchTrust ? await trustOf(networkClient, shopper) : undefined
      outcomes.push({ ...outcome, trustState })
      onOutcome?.(outcomes.length)
    },
  })
  signal.throwIfAborted()
  return outcomes
}

export interface RunTraceOptions {
  readonly speed?: number | undefined
  /** Keeps the proof files here, and the genesis file by which they are checked; left out, none is kept. */
  readonly proofsDir?: string | undefined
  /** Writes what became of each purchase, with γ and W after it, into this CSV file. */
  readonly outcomesFile?: string | undefined
}

/** What `mupib verify` says in one line: what was proved, or why nothing is. */
function statementOf({ exitCode, output, errors }: ProgramResult): string {
  if (exitCode === 0) return (JSON.parse(output) as VerifiedFile).statement
  return errors.trim().split('\n').at(-1) ?? ''
}

/**
 * Fetches one proof for each verdict that occurred, and checks it with `mupib verify`, in a process that has only the
 * genesis file.
 */
async function checkProofs(
  blocks: readonly DecidedBlock[],
  { auditor, files }: NetworkClient,
  proofsDir: string,
  signal: AbortSignal,
): Promise<Required<ProofCheck>[]> {
  const tokens = blocks.flatMap(block => block.tokens)
  const checks = verdictKinds.map(async (verdict): Promise<Required<ProofCheck>[]> => {
    const token = tokens.find(candidate => candidate.verdict === verdict)
    if (!token) return []
    const { serial, payload } = token
    const file = proofFileIn(proofsDir, verdict)
    writeOutput(file, `${toJson(await auditor('GET', `/proofs/${serial}?payload=${payload}`), 2)}\n`)
    const result = await runProgram(['verify', file, '--genesis', files.genesisFile, '--json'], signal)
    return [{ verdict, serial, file, holds: result.exitCode === 0, statement: statementOf(result) }]
  })
  return (await Promise.all(checks)).flat()
}

function progressOf(total: number, progress: Progress): (done: number) => void {
  const step = Math.max(1, Math.floor(total / 10))
  const start = performance.now()
  return done => {
    if (done % step !== 0 && done !== total) return
    const seconds = ((performance.now() - start) / 1000).toFixed(1)
    progress(`purchases: ${done} of ${total} after ${seconds} s`)
  }
}

const decidedBlocks = async ({ auditor }: NetworkClient) =>
  (await blocksAt(auditor)).filter(block => block.state === 'decided')

/** Reads a network's books and evidence after a replay. */
export interface Inspector {
  reconcile(): Promise<Reconciled>
  evidence(): Promise<EvidenceItem[]>
}

const localInspector = (network: NetworkClient, signal: AbortSignal): Inspector => ({
  reconcile: () => reconcile(network, signal),
  evidence: () =>
    askProgram(['evidence', 'list', '--dir', network.files.dir], 'the evidence could not be listed', signal),
})

/** Runs a trace through a network whose services answer. */
export async function runTrace(
  purchases: readonly Purchase[],
  network: NetworkClient,
  options: RunTraceOptions,
  progress: Progress,
  signal: AbortSignal,
  inspector: Inspector = localInspector(network, signal),
): Promise<ReplaySummary> {
  const { files } = network
  // Temporary proofs go into the network's directory, so a scratch network's removal cleans them up however the replay
  // ends.
  const proofsDir = options.proofsDir ?? fs.mkdtempSync(path.join(files.dir, 'proofs-'))
  let customers: readonly Customer[] = []
  try {
    fs.mkdirSync(proofsDir, { recursive: true })
    const blocksBefore = new Set((await decidedBlocks(network)).map(({ digest }) => digest))
    progress('users get certificates, accounts and tokens, waiting until their publications are final')
    customers = await openReplay(purchases, network)
    progress(
      `${counted(customers.length, 'user has its', 'users have their')} tokens; replaying ${counted(purchases.length, 'purchase')}`,
    )
    const start = performance.now()
    const watchTrust = options.outcomesFile !== undefined
    const onOutcome = progressOf(purchases.length, progress)
    const outcomes = await replay(customers, network, { speed: options.speed, watchTrust, onOutcome }, signal)
    const cheatsIn = (all: readonly Purchase[]): number => all.filter(({ behaviour }) => behaviour !== 'honest').length
    const honest = cheatsIn(purchases) - cheatsIn(outcomes.map(({ purchase }) => purchase))
    if (honest > 0)
      progress(
        `warning: ${honest} of the trace's cheats were paid honestly, such as a double spend before any spending`,
      )
    progress('end of the day: the auditor sends what is queued, waiting for the last verdicts and the money')
    await network.auditor('POST', '/flush', {})
    const seconds = (performance.now() - start) / 1000
    if (options.outcomesFile !== undefined) writeOutput(options.outcomesFile, outcomesCsv(outcomes))
    // Other users may have paid meanwhile, and their blocks do not count.
    const keys = new Set(customers.map(({ shopper }) => shopper.key))
    const blocks = (await decidedBlocks(network)).filter(
      ({ digest, user }) => keys.has(user) && !blocksBefore.has(digest),
    )
    progress('checking one proof of each verdict kind offline, and the books of bank, auditor, vendors and ledger')
    const [checks, reconciled, { decided }, findings, trustStates] = await Promise.all([
      checkProofs(blocks, network, proofsDir, signal),
      inspector.reconcile(),
      network.auditor<AuditorAnswer<'books'>>('GET', '/books'),
      inspector.evidence(),
      Promise.all(customers.map(async ({ shopper }) => [shopper.name, await trustOf(network, shopper)] as const)),
    ])
    const summary = {
      ...summarize(outcomes, blocks, new Map(trustStates), seconds),
      books: { holds: reconciled.holds, checks: reconciled.checks, decided },
      findings,
      network: genesisHash(readGenesis(files.genesisFile)),
      arrivals: await countArrivals(files),
      environment: environment(),
    }
    if (options.proofsDir === undefined) return { ...summary, proofs: checks.map(({ file: _, ...check }) => check) }
    if (!hasGenesis(proofsDir, files.genesisFile))
      writeOutput(genesisFileIn(proofsDir), fs.readFileSync(files.genesisFile), genesisKind)
    return { ...summary, proofs: checks, proofsDir: path.resolve(proofsDir) }
  } finally {
    await closeAll(customers)
    if (options.proofsDir === undefined) fs.rmSync(proofsDir, { recursive: true, force: true })
  }
}
