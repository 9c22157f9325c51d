// Reads from a local network's logs and its journal what became of the validators, and what was broken by hand.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { quorumOf } from '../../../proto/chain.ts'
import { type Note, spansIn } from '../../network/by-hand/journal.ts'
import type { NetworkFiles } from '../../network/folders.ts'
import { jsonLines } from '../../network/logs.ts'
import type { EventOf } from '../checkers/inquiry.ts'
import type { HistoryEvent } from '../history.ts'

export interface LogLine {
  /** Milliseconds since 1970, by the machine's clock. */
  readonly at: number
  readonly event: string
  readonly [field: string]: unknown
}

/** Reads a log without its truncated lines. A process with a wrong clock has logged by how much, which is taken off. */
function linesOf(logFile: string): LogLine[] {
  let offsetMs = 0
  return jsonLines(logFile).flatMap(line => {
    if (line.event === 'clock') offsetMs = Number(line.offsetMs)
    const at = Date.parse(String(line.time)) - offsetMs
    return typeof line.event === 'string' && !Number.isNaN(at) ? [{ ...line, at, event: line.event }] : []
  })
}

/** Returns the logs of all that ever were validators, by name. That of a removed one ends with the event `removed`. */
export function logsOf({ dir, validators }: NetworkFiles): Map<string, LogLine[]> {
  const retired = path.join(dir, 'retired')
  const removed = (fs.existsSync(retired) ? fs.readdirSync(retired) : []).flatMap(folder => {
    const lines = linesOf(path.join(retired, folder, 'log.jsonl'))
    const name = folder.replace(/-epoch-\d+$/, '')
    return lines.length === 0 ? [] : { name, lines: [...lines, { at: lines.at(-1)!.at, event: 'removed' }] }
  })
  const present = validators.map(({ name, logFile }) => ({ name, lines: linesOf(logFile) }))
  const logs = new Map<string, LogLine[]>()
  for (const { name, lines } of [...removed, ...present]) logs.set(name, [...(logs.get(name) ?? []), ...lines])
  return logs
}

export function sampleOf(at: number, node: string, state: string): EventOf<'sample'> {
  const unknown = { height: 0, view: 0, rssBytes: undefined, descriptors: undefined, pending: undefined }
  return { at, type: 'sample', node, state, ...unknown }
}

/** Returns a validator's log together with what the journal says of its process, as events `kill`, `pause` and `resume`. */
export function withJournal(node: string, log: readonly LogLine[], journal: readonly Note[]): LogLine[] {
  const noted = journal
    .filter(({ subject }) => subject === `process ${node}`)
    .map(({ at, faults: [fault] }) => ({ at, event: fault && fault.action !== 'restart' ? fault.action : 'resume' }))
  return [...log, ...noted].sort((one, other) => one.at - other.at)
}

const lives: Readonly<Record<string, EventOf<'life'>['state']>> = {
  may_vote: 'votes',
  suspended: 'suspended',
  stopped: 'ends',
  failed: 'refuses',
  outcome_differs: 'refuses',
  split: 'refuses',
  kill: 'ends',
  pause: 'paused',
  resume: 'resumed',
}

const endings = ['stopped', 'failed', 'kill', 'removed']

const signings: Readonly<Record<string, string>> = {
  may_vote: 'voting',
  suspended: 'suspended',
  outcome_differs: 'halted',
  split: 'halted',
}

/** Derives a validator's starts and stops. If a process died and nobody noted it, its last line counts as its end. */
export function lifeOf(node: string, lines: readonly LogLine[], isDead: boolean): HistoryEvent[] {
  const history: HistoryEvent[] = []
  const life = (at: number, state: EventOf<'life'>['state'], code?: string): void =>
    void history.push({ at, type: 'life', node, state, code })
  let [isUp, isPaused, lastAt] = [false, false, 0]
  for (const line of lines) {
    const { at, event } = line
    if (event === 'resume' && !isPaused) continue
    if (event === 'started') {
      if (isUp) life(lastAt, 'ends')
      life(at, 'starts')
      life(at, 'ready')
    } else if (event === 'removed') {
      life(at, 'ready')
      history.push(sampleOf(at, node, 'retired'))
    } else if (event === 'equivocation') history.push({ at, type: 'accused', node: String(line.validator), by: node })
    else if (event === 'bug')
      history.push({ at, type: 'bug', node, text: String((line.err as { message?: unknown })?.message ?? line.msg) })
    else if (lives[event]) life(at, lives[event], typeof line.code === 'string' ? line.code : undefined)
    if (['started', ...endings].includes(event)) isUp = event === 'started'
    if (['pause', 'resume', 'started', ...endings].includes(event)) isPaused = event === 'pause'
    lastAt = at
  }
  if (isUp && isDead) life(lastAt, 'ends')
  return history
}

/**
 * Returns a sample for each change of the state that a validator's `/status` had, as far as its log tells: its standing,
 * whether it may sign, and whether it is linked to a quorum.
 */
export function samplesOf(node: string, lines: readonly LogLine[], founders: readonly string[]): HistoryEvent[] {
  const linked = new Set<unknown>()
  let validators = founders
  let standing = founders.includes(node) ? 'validator' : 'newcomer'
  let [signing, said, isUp] = ['following', '', false]
  return lines.flatMap(line => {
    const { at, event } = line
    if (endings.includes(event) || (event === 'started' && isUp)) {
      linked.clear()
      signing = 'following'
    }
    if (endings.includes(event) || event === 'started') isUp = event === 'started'
    if (event === 'link') linked[line.up ? 'add' : 'delete'](line.peer)
    if (event === 'epoch') validators = line.validators as string[]
    if (event === 'epoch' || event === 'handed_over') standing = String(line.standing)
    signing = signings[event] ?? signing
    const isStalled = validators.filter(name => linked.has(name)).length + 1 < quorumOf(validators.length)
    const ofValidator = isStalled && ['following', 'voting'].includes(signing) ? 'stalled' : signing
    const ofOther = standing === 'newcomer' ? 'following' : standing
    const state = standing === 'validator' || signing === 'halted' ? ofValidator : ofOther
    if (!isUp || (state === said && event !== 'started' && !signings[event])) return []
    said = state
    return sampleOf(at, node, state)
  })
}

/** Returns the beginning and the end of each fault in the journal. */
export function faultsIn(journal: readonly Note[]): HistoryEvent[] {
  return spansIn(journal).flatMap(({ action, nodes, text, sinceMs, untilMs }, fault): HistoryEvent[] => {
    const begins = { at: sinceMs, type: 'fault', edge: 'begins', fault, action, nodes, text } as const
    return untilMs === undefined ? [begins] : [begins, { ...begins, at: untilMs, edge: 'ends' }]
  })
}
