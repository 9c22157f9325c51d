// What a validator reports in its log and on /events: a line for each final block and each fault, so that a stalled
// network explains itself.
import pino from 'pino'
import type { Effect } from '../../../consensus/types.ts'
import { printableJson } from '../../../proto/json.ts'
import { isoTime } from '../../../proto/time.ts'
import { logOutput } from '../../platform/runtime/log-output.ts'
import type { LogLevel } from '../config.ts'
import type { CountedBlock } from '../replica/executor.ts'
import type { Roster } from '../roster.ts'
import type { NodeEvent } from './http.ts'

export type Log = pino.Logger
export type Level = 'debug' | 'info' | 'warn' | 'error' | 'fatal'

/** An event with its log message. */
export interface LogEvent {
  readonly level: Level
  readonly message: string
  readonly event: NodeEvent
}

/** Creates a log that writes JSON lines to stdout, or drops them if that would make the process wait. */
export function createLog(level: LogLevel, name: string): Log {
  const options = { level, base: { node: name }, timestamp: pino.stdTimeFunctions.isoTime }
  // A till logs the price of each sale. Without this, pino would throw and catch an error for each such bigint.
  const serializers = { price: (value: unknown) => (typeof value === 'bigint' ? JSON.rawJSON(String(value)) : value) }
  return pino({ ...options, serializers, hooks: { streamWrite: printableJson } }, logOutput(process.stdout, name))
}

/** Sends events to the log and to subscribers of /events. */
export class Events {
  readonly #log: Log
  readonly #listeners = new Set<(event: NodeEvent) => void>()

  constructor(log: Log) {
    this.#log = log
  }

  emit({ level, message, event }: LogEvent): void {
    this.#log[level]({ event: event.type, ...event, type: undefined }, message)
    for (const listener of this.#listeners) listener(event)
  }

  /** Returns a function that ends the subscription. */
  subscribe(listener: (event: NodeEvent) => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }
}

const logEvent = (level: Level, message: string, event: NodeEvent): LogEvent => ({ level, message, event })

export const linkEvent = (peer: string, up: boolean): LogEvent =>
  logEvent('info', up ? 'link up' : 'link down', { type: 'link', peer, up })

/** Describes the beginning of a handover. */
export function epochEvent({ epoch, standing }: Roster): LogEvent {
  const { number, rules } = epoch
  const [validators, standbys] = [epoch.validators, epoch.standbys].map(nodes => nodes.map(({ name }) => name))
  return logEvent('info', `epoch ${number} begins`, {
    type: 'epoch',
    epoch: number,
    rules,
    validators,
    standbys,
    standing,
  })
}

/** Describes the end of a handover, which began `tookMs` ago with the seal's commit or this node's start. */
export function handoverEvent({ epoch, standing }: Roster, tookMs: number): LogEvent {
  const event = { type: 'handed_over', epoch: epoch.number, tookMs: Math.round(tookMs), standing }
  return standing === 'retired'
    ? logEvent('warn', `epoch ${epoch.number} goes on without this key: stop the node and destroy the key`, event)
    : logEvent('info', `epoch ${epoch.number} has a final block`, event)
}

export function finalBlockEvent({ stored, verdicts }: CountedBlock): LogEvent {
  const { block, stateRoot } = stored
  const { height, view, time } = block.header
  const event = {
    type: 'block',
    height,
    view,
    digest: block.digest,
    stateRoot,
    blockTime: isoTime(time),
    records: block.records.length,
    verdicts,
  }
  // Heartbeats of an idle network are not worth a line.
  return logEvent(block.records.length > 0 ? 'info' : 'debug', 'final', event)
}

/** Describes an effect of the consensus core; undefined if it is not worth reporting. */
export function eventOf(effect: Effect, nameOf: (validator: number) => string): LogEvent | undefined {
  if (effect.type === 'evidence') {
    const { validator, type } = effect.evidence
    const event = { type: 'equivocation', validator: nameOf(validator), evidence: type }
    return logEvent(
      'warn',
      'a validator signed two things of which it may sign one: it lies, or two nodes run with its key',
      event,
    )
  }
  if (effect.type !== 'report') return undefined
  const { event } = effect
  switch (event.type) {
    case 'timedOut': {
      // Nobody else is to blame if this node held the proposal back itself.
      const cause = event.held ? { held: event.held, silent: [] } : { silent: event.silent.map(nameOf) }
      const fields = { type: 'view_timed_out', view: event.view, leader: nameOf(event.leader), ...cause }
      return logEvent('info', 'view timed out', fields)
    }
    case 'timeoutChanged':
      return logEvent('info', 'view timeout changed', { type: 'view_timeout_changed', timeoutMs: event.timeoutMs })
    case 'skipped':
      return logEvent('info', `${event.reason} leader skipped`, {
        type: 'leader_skipped',
        view: event.view,
        leader: nameOf(event.leader),
        reason: event.reason,
      })
    case 'penalised':
      return logEvent('warn', `${event.offence} leader loses its next ${event.turns} turns`, {
        type: 'leader_penalised',
        view: event.view,
        leader: nameOf(event.leader),
        reason: event.offence,
        tookMs: Math.round(event.tookMs),
        turns: event.turns,
      })
    case 'rejected':
      return logEvent('warn', 'proposal rejected', {
        type: 'proposal_rejected',
        view: event.view,
        leader: nameOf(event.leader),
        reason: event.reason,
      })
    case 'maySign':
      return logEvent('info', 'votes from here on', { type: 'may_vote', fromView: event.fromView })
    case 'suspended': {
      const fields = { type: 'suspended', view: event.view }
      if (event.mayRejoin) return logEvent('warn', 'follows without voting until it has rejoined', fields)
      return logEvent(
        'error',
        'others hold votes of this key that the store lacks: another node runs with this key, or the store was wiped or is an old copy; follows without voting until `mupib node rejoin --config FILE`, which is safe only if no other node has the key',
        fields,
      )
    }
    case 'outcomeDiffers': {
      const { digest: block, own, certified } = event
      const fields = { type: 'outcome_differs', block, own, certified }
      return logEvent('fatal', 'a certified block has another outcome here: votes no more', fields)
    }
    case 'split':
      return logEvent(
        'fatal',
        'a finalization contradicts the final chain here: more than f validators lie or were set back; votes no more',
        {
          type: 'split',
          view: event.certificate.view,
        },
      )
    default: {
      const { type, ...fields } = event
      return logEvent('debug', type, { type, ...fields })
    }
  }
}
