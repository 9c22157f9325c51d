// Writes the messages of a run in the Trace Event format, which Perfetto and chrome://tracing open: a track for each
// validator, and an arrow from the sending of each message of consensus to its arrival.
//
// The file's clock starts with the network, because viewers take no negative times. The diagram and the history count
// from the first payment, which is the event `phase warmUp` here. Each event's argument `at` has its time on that
// clock.
import { brief } from '../checkers/inquiry.ts'
import type { HistoryEvent, Run } from '../history.ts'
import { type Delivery, kindText } from './messages.ts'

/** Something that happens on one track. An arrow joins the two moments that have the same `flow`. */
interface Moment {
  readonly at: number
  readonly track: string
  readonly name: string
  readonly cat: string
  readonly args: object
  readonly flow?: { readonly ph: 's' | 'f'; readonly id: number }
}

/** The track of phases and faults. */
const runTrack = 'experiment'

function momentsOfMessage(delivery: Delivery, id: number): Moment[] {
  const { from, to, kind, bytes, content, sentAt, arrivedAt } = delivery
  const name = kindText(delivery)
  const args = { from, to, bytes, view: content?.view, block: content?.digest || undefined }
  const sent = { at: sentAt, track: from, name: `${name} to ${to}`, cat: kind, args }
  if (arrivedAt === undefined) return [content ? { ...sent, args: { ...args, lost: true } } : sent]
  return [
    { ...sent, flow: { ph: 's', id } },
    { at: arrivedAt, track: to, name: `${name} from ${from}`, cat: kind, args, flow: { ph: 'f', id } },
  ]
}

function momentsOfEvent({ at, ...event }: HistoryEvent): Moment[] {
  const on = (track: string, name: string): Moment[] => [{ at, track, name, cat: event.type, args: event }]
  if (event.type === 'phase') return on(runTrack, `phase ${event.phase}`)
  if (event.type === 'fault') return on(runTrack, `${event.action} ${event.edge}`)
  if (event.type === 'final') return on(event.node, `height ${event.height} is final: ${brief(event.digest)}`)
  if (event.type === 'accused') return on(event.by, `holds evidence against ${event.node}`)
  return event.type === 'life' ? on(event.node, event.state) : []
}

function* traceEvents(run: Run, moments: readonly Moment[]): Generator<object> {
  const tracks = [...new Set([runTrack, ...run.validators, ...moments.map(({ track }) => track)])]
  const pid = 1
  yield { ph: 'M', pid, name: 'process_name', args: { name: 'mupib' } }
  for (const [index, track] of tracks.entries()) {
    const name = run.adversaries.includes(track) ? `${track} (adversary)` : track
    yield { ph: 'M', pid, tid: index + 2, name: 'thread_name', args: { name } }
    yield { ph: 'M', pid, tid: index + 2, name: 'thread_sort_index', args: { sort_index: index } }
  }
  // Viewers take no negative times, and arrows need slices that do not overlap. So the trace begins at its first moment,
  // and each moment gets two microseconds of its own.
  const start = moments[0]?.at ?? 0
  let ts = 0
  for (const { at, track, name, cat, args, flow } of moments) {
    ts = Math.max(ts + 2, Math.round((at - start) * 1_000))
    const place = { pid, tid: tracks.indexOf(track) + 2, ts }
    yield { ph: 'X', ...place, dur: 1, name, cat, args: { ...args, at: Math.round(at * 10) / 10 } }
    if (flow) yield { ...flow, ...place, name: 'message', cat: 'message', bp: 'e' }
  }
}

/** Returns the file's bytes, because the trace of a large network is too long for a string. */
export function traceFile(run: Run, messages: readonly Delivery[]): Uint8Array {
  const moments = [...messages.flatMap(momentsOfMessage), ...run.history.flatMap(momentsOfEvent)]
  moments.sort((a, b) => a.at - b.at)
  const lines = Array.from(traceEvents(run, moments), (event, index) =>
    Buffer.from(`${index === 0 ? '' : ','}\n${JSON.stringify(event)}`),
  )
  return Buffer.concat([Buffer.from('{"displayTimeUnit":"ms","traceEvents":['), ...lines, Buffer.from('\n]}\n')])
}
