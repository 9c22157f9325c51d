// Turns a network that a user runs by hand into a run for checkers and reports. It reads the validators' logs, and
// their HTTP API if they still answer. Blocks without records appear only if a validator still runs.

import * as path from 'node:path'
import * as z from 'zod'
import { readPage } from '../../../node/platform/http/client.ts'
import { networkLimits } from '../../../node/platform/p2p/limits.ts'
import { readGenesis } from '../../../node/platform/runtime/network-files.ts'
import type { ListedBlock } from '../../../node/validator/monitoring/http.ts'
import { MupibError } from '../../../proto/errors.ts'
import { isDigest } from '../../../proto/payment/payment.ts'
import type { Verdict } from '../../../proto/verdict.ts'
import { epochOfView } from '../../../proto/views.ts'
import { readJournal } from '../../network/by-hand/journal.ts'
import type { NetworkFiles } from '../../network/folders.ts'
import { type ActorStatus, networkStatus } from '../../network/status.ts'
import type { EngineRun } from '../engine.ts'
import { type Manifest, manifestSchema } from '../file/manifest.ts'
import type { HistoryEvent } from '../history.ts'
import { faultsIn, type LogLine, lifeOf, logsOf, sampleOf, samplesOf, withJournal } from './by-hand.ts'

/** Milliseconds that a validator gets for all pages of blocks. */
const answersLimitMs = 20_000
/** Blocks on a page, and pages that are read of each validator: the newest blocks. */
const pageBlocks = 100
const pagesMax = 200

const hex = z.string().refine(isDigest)
const roots = { digest: hex, parent: hex, outcome: hex, verdictRoot: hex, stateRoot: hex }
const pageSchema = z
  .array(z.object({ height: z.int(), view: z.int(), time: z.iso.datetime(), records: z.array(hex), ...roots }))
  .max(pageBlocks)

/** Returns a validator's newest blocks, lowest first. Stops at the time limit, or at the first invalid answer. */
export async function blocksOf({ http, height }: ActorStatus): Promise<ListedBlock[]> {
  if (http === undefined || typeof height !== 'number') return []
  const blocks: ListedBlock[] = []
  const first = Math.max(1, height - pageBlocks * pagesMax + 1)
  const endsAt = performance.now() + answersLimitMs
  try {
    for (let read = 0; read < pagesMax && blocks.length === read * pageBlocks; read++) {
      const limitMs = endsAt - performance.now()
      if (limitMs <= 0) break
      const page = await readPage(http, `/blocks?from=${first + blocks.length}&limit=${pageBlocks}`, { limitMs })
      blocks.push(...pageSchema.parse(page))
    }
  } catch {
    // Keep the blocks read so far. The validator's log supplies the rest.
  }
  return blocks
}

const noVerdicts: Readonly<Record<Verdict, number>> = { '11': 0, '01': 0, '10': 0, '00': 0 }

/**
 * Estimates when a node got a block that it did not log: at the block's time or, if the node was down then or did not
 * exist, when it had caught up.
 */
function untoldAt(time: number, life: readonly HistoryEvent[], lines: readonly LogLine[]): number {
  const last = life.findLast(({ type, at }) => type === 'life' && at <= time)
  if (last?.type === 'life' && last.state !== 'ends') return time
  const up = life.find(event => event.type === 'life' && event.state === 'starts' && event.at > time)
  return up ? (lines.find(({ event, at }) => event === 'caught_up' && at >= up.at)?.at ?? up.at) : time
}

/** What all validators together show of blocks. */
interface Known {
  readonly listed: ReadonlyMap<string, ListedBlock>
  /** Tokens by verdict, by digest. */
  readonly verdicts: ReadonlyMap<string, Readonly<Record<Verdict, number>>>
  /** Digests by height. */
  readonly chain: ReadonlyMap<number, string>
}

const blockLines = (lines: readonly LogLine[]): LogLine[] =>
  lines.filter(({ event, digest }) => event === 'block' && typeof digest === 'string')

function knownOf(logs: readonly (readonly LogLine[])[], pages: readonly ListedBlock[]): Known {
  const verdicts = new Map<string, Record<Verdict, number>>()
  const chain = new Map<number, string>()
  for (const lines of logs) {
    // Up to 0.6.0, a node that caught up logged the verdicts of many blocks in the line of the last one, so ignore those counts.
    const stretches = new Set(lines.filter(({ event }) => event === 'caught_up').map(({ height }) => height))
    for (const { height, digest, verdicts: counts } of blockLines(lines)) {
      if (!chain.has(Number(height))) chain.set(Number(height), String(digest))
      if (!stretches.has(height)) verdicts.set(String(digest), counts as Record<Verdict, number>)
    }
  }
  return { listed: new Map(pages.map(block => [block.digest, block])), verdicts, chain }
}

/** Returns a validator's final blocks, from its log and from its HTTP API. */
function finalsOf(
  node: string,
  lines: readonly LogLine[],
  life: readonly HistoryEvent[],
  page: readonly ListedBlock[],
  { listed, verdicts, chain }: Known,
): HistoryEvent[] {
  const told = new Map(blockLines(lines).map(line => [String(line.digest), line]))
  const finals: HistoryEvent[] = page.map(block => {
    const time = Date.parse(block.time)
    const at = told.get(block.digest)?.at ?? untoldAt(time, life, lines)
    return { ...block, at, time, type: 'final', node, verdicts: verdicts.get(block.digest) ?? noVerdicts }
  })
  const onPage = new Set(page.map(({ digest }) => digest))
  for (const [digest, line] of told) {
    if (onPage.has(digest)) continue
    const height = Number(line.height)
    const block = listed.get(digest)
    const counted = verdicts.get(digest)
    finals.push({
      at: line.at,
      type: 'final',
      node,
      height,
      view: Number(line.view),
      digest,
      // If no validator's API lists the block, its parent is unknown, so assume the logged block below it.
      parent: block?.parent ?? chain.get(height - 1) ?? '',
      stateRoot: String(line.stateRoot),
      verdictRoot: block?.verdictRoot ?? '',
      time: line.at,
      records:
        block?.records ?? (counted ? Array.from({ length: Number(line.records) }, (_, at) => `${digest}/${at}`) : []),
      verdicts: counted ?? noVerdicts,
    })
  }
  return finals
}

/** Returns what a validator's status says at this moment. */
function presentOf({ name: node, state, height, view, pendingRecords }: ActorStatus, at: number): HistoryEvent[] {
  if (state === 'paused') return [{ at, type: 'life', node, state, code: undefined }]
  if (typeof height !== 'number') return []
  const pending = typeof pendingRecords === 'number' ? pendingRecords : undefined
  return [{ ...sampleOf(at, node, state), height, view: Number(view), pending }]
}

/** Returns who validated in each epoch, up to the first epoch whose beginning no log has. */
function epochsIn(
  lines: readonly LogLine[],
  seen: readonly HistoryEvent[],
  founders: readonly string[],
): HistoryEvent[] {
  const begun = lines.filter(({ event }) => event === 'epoch').sort((one, other) => one.at - other.at)
  const epochs: HistoryEvent[] = [{ at: 0, type: 'epoch', epoch: 0, height: 0, validators: founders }]
  for (const { at, epoch, validators } of begun) {
    if (epoch !== epochs.length) continue
    const height = seen.reduce(
      (top, one) => (one.type === 'final' && epochOfView(one.view) < epoch ? Math.max(top, one.height) : top),
      0,
    )
    epochs.push({ at, type: 'epoch', epoch, height, validators: validators as string[] })
  }
  return epochs
}

function manifestOf(network: NetworkFiles, timeoutMs: number): Manifest {
  return manifestSchema.parse({
    name: 'running-network',
    title: `The network in ${path.basename(network.dir)} so far`.slice(0, 120),
    about: 'What its validators logged, what they answer now, and what commands and the console have broken.',
    network: {
      validators: network.validators.length,
      auditors: Math.min(4, Math.max(1, network.auditors.length)),
      timeout: `${timeoutMs}ms`,
    },
  })
}

/** What was seen of a network until now. Throws `not_found` if it never ran. */
export async function runningNetwork(network: NetworkFiles): Promise<{ manifest: Manifest; run: EngineRun }> {
  const { timing, validators: keys } = readGenesis(network.genesisFile)
  const founders = keys.map(({ name }) => name)
  const now = Date.now()
  const statuses = (await networkStatus(network)).validators
  const journal = readJournal(network.dir)
  const logs = logsOf(network)
  const names = [...new Set([...founders.filter(name => logs.has(name)), ...logs.keys()])]
  const pages = new Map(await Promise.all(statuses.map(async one => [one.name, await blocksOf(one)] as const)))
  const known = knownOf([...logs.values()], [...pages.values()].flat())
  const ofNodes = names.flatMap((node): HistoryEvent[] => {
    const status = statuses.find(({ name }) => name === node)
    const lines = withJournal(node, logs.get(node)!, journal)
    const life = lifeOf(node, lines, status?.state === 'dead')
    const finals = finalsOf(node, lines, life, pages.get(node) ?? [], known)
    return [...life, ...samplesOf(node, lines, founders), ...finals, ...(status ? presentOf(status, now) : [])]
  })
  const allLines = [...logs.values()].flat()
  const events = [...ofNodes, ...epochsIn(allLines, ofNodes, founders), ...faultsIn(journal)]
  const startedAt = allLines.reduce((first, { at }) => Math.min(first, at), Infinity)
  if (!Number.isFinite(startedAt))
    throw new MupibError('not_found', `no validator of ${network.dir} has logged anything`, {
      hint: 'start the network with "mupib testnet up"',
    })
  const history = events
    .map(event => ({ ...event, at: Math.max(0, Math.min(event.at, now) - startedAt) }))
    .sort((one, other) => one.at - other.at)
  const run: EngineRun = {
    engine: 'real',
    validators: names,
    adversaries: [],
    lost: names.filter(name => !network.names.validators.includes(name)),
    timeoutMs: timing.timeoutMs,
    redialCapMs: networkLimits.redialCapMs,
    linkMs: 0,
    zeroTime: startedAt,
    history,
    seed: 0,
    traceHash: undefined,
    startedAt: new Date(startedAt).toISOString(),
    durationMs: now - startedAt,
  }
  return { manifest: manifestOf(network, timing.timeoutMs), run }
}
