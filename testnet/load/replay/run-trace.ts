// Replaying a trace from end to end: users funded, purchases made, the queue flushed, one proof of each verdict kind and the books checked.
import * as fs from 'node:fs'
import * as path from 'node:path'
import type { EvidenceItem } from '../../../cli/evidence/evidence.ts'
import { writeOutput } from '../../../cli/terminal/output-paths.ts'
import { genesisKind } from '../../../cli/terminal/vital-files.ts'
import type { VerifiedFile } from '../../../cli/verify/verify.ts'
import { toJson } from '../../../proto/formatting.ts'
import type { Progress } from '../../network/network.ts'
import { environment } from '../../shared/environment.ts'
import { askProgram, type ProgramResult, runProgram } from '../../shared/run-program.ts'
import { closeAll } from '../customers.ts'
import { type AuditorAnswer, blocksAt, type Market, reconcile } from '../market.ts'
import type { Customer } from '../shop.ts'
import type { Purchase } from '../trace/trace.ts'
import { outcomesCsv } from './outcomes.ts'
import { genesisFileIn, hasGenesis, proofFileIn } from './outputs.ts'
import { openReplay, replay, trustOf } from './replay.ts'
import { type DecidedBlock, type ProofCheck, type ReplaySummary, summarize, verdictKinds } from './summary.ts'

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
  { auditor, files }: Market,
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

const decidedBlocks = async ({ auditor }: Market): Promise<DecidedBlock[]> =>
  (await blocksAt(auditor)).filter(block => block.state === 'decided')

/** Runs a trace through a network whose services answer. */
export async function runTrace(
  purchases: readonly Purchase[],
  network: Market,
  options: RunTraceOptions,
  progress: Progress,
  signal: AbortSignal,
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
    progress(`${customers.length} users have their tokens; replaying ${purchases.length} purchases`)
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
    const blocks = (await decidedBlocks(network)).filter(({ digest }) => !blocksBefore.has(digest))
    progress('checking one proof of each verdict kind offline, and the books of bank, auditor, vendors and ledger')
    const [checks, reconciled, { decided }, findings, trustStates] = await Promise.all([
      checkProofs(blocks, network, proofsDir, signal),
      reconcile(network, signal),
      network.auditor<AuditorAnswer<'books'>>('GET', '/books'),
      askProgram<EvidenceItem[]>(['evidence', 'list', '--dir', files.dir], 'the evidence could not be listed', signal),
      Promise.all(customers.map(async ({ shopper }) => [shopper.name, await trustOf(network, shopper)] as const)),
    ])
    const summary = {
      ...summarize(outcomes, blocks, new Map(trustStates), seconds),
      books: { holds: reconciled.holds, checks: reconciled.checks, decided },
      findings,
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
