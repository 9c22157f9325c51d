// I12: memory, file descriptors and queues stay bounded during a flood. The growth allowed after the flood begins is
// derived from the node's own limits, each of which bounds one resource that a client or a stranger can tie up.
import { networkLimits } from '../../../node/platform/p2p/limits.ts'
import { counted } from '../../../proto/formatting.ts'
import { limits } from '../../../proto/limits.ts'
import type { Checker } from '../history.ts'
import { type EventOf, Inquiry } from './inquiry.ts'

const MiB = 1024 * 1024

/** One client's quota of the mempool for the flooder, and the same again for all other clients together. */
const pendingMax = 2 * limits.poolRecordsPerClient

/**
 * The sum of one client's records, the messages under validation, and the queues of its sessions and of one gossip
 * stream. It is doubled because freed memory is not released at once, and doubled again for what any busy node needs
 * (state pages, LevelDB's caches).
 */
const rssGrowthBytesMax =
  4 *
  (limits.poolBytesPerClient +
    networkLimits.gossipValidatingBytes +
    networkLimits.sessionsPerPeer * networkLimits.sessionQueueBytes +
    networkLimits.gossipCutBytes)

/**
 * Unauthenticated connections plus one client's sessions, doubled for links that reconnect and for the store's table
 * files.
 */
const descriptorGrowthMax = 2 * (networkLimits.pendingConnections + networkLimits.sessionsPerPeer)

type Sample = EventOf<'sample'>

function excessOf(sample: Sample, before: Sample | undefined): string | undefined {
  const { rssBytes, descriptors, pending } = sample
  if (pending !== undefined && pending > pendingMax) return `${pending} records pend, where ${pendingMax} may`
  const rssMax = (before?.rssBytes ?? 0) + rssGrowthBytesMax
  if (rssBytes !== undefined && rssBytes > rssMax)
    return `${Math.round(rssBytes / MiB)} MiB resident, where ${Math.round(rssMax / MiB)} MiB are allowed`
  const descriptorsMax = (before?.descriptors ?? 0) + descriptorGrowthMax
  if (descriptors !== undefined && descriptors > descriptorsMax)
    return `${descriptors} descriptors open, where ${descriptorsMax} may be`
  return undefined
}

/** Checks every sample from the start of the first flood to the end of the run, so growth after a flood counts too. */
export const boundedUnderFlood: Checker = run => {
  const inquiry = new Inquiry('I12')
  const before = new Map<string, Sample>()
  const peaks = { rssBytes: 0, descriptors: 0, pending: 0 }
  let isFlooded = false
  for (const event of run.history) {
    if (event.type === 'fault' && event.action === 'flood' && event.edge === 'begins') isFlooded = true
    if (event.type !== 'sample' || run.adversaries.includes(event.node)) continue
    if (!isFlooded) {
      before.set(event.node, event)
      continue
    }
    const { rssBytes, descriptors, pending } = event
    if (rssBytes === undefined && descriptors === undefined && pending === undefined) continue
    inquiry.checked += 1
    peaks.rssBytes = Math.max(peaks.rssBytes, rssBytes ?? 0)
    peaks.descriptors = Math.max(peaks.descriptors, descriptors ?? 0)
    peaks.pending = Math.max(peaks.pending, pending ?? 0)
    const excess = excessOf(event, before.get(event.node))
    if (excess) inquiry.broken(`${event.node} at ${Math.round(event.at)} ms: ${excess}`)
  }
  inquiry.restsOn(`${counted(inquiry.checked, 'sample')} from the beginning of the flood on`)
  if (peaks.rssBytes > 0) inquiry.restsOn(`at most ${Math.round(peaks.rssBytes / MiB)} MiB resident`)
  if (peaks.descriptors > 0) inquiry.restsOn(`at most ${peaks.descriptors} descriptors`)
  inquiry.restsOn(`at most ${peaks.pending} records pending`)
  return inquiry.finding()
}
