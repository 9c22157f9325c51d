// I15: each epoch has one charter, and every final block belongs to the epoch that the last charter below it began.
// I16: pruned and restored nodes hold the same blocks and verdicts as archives.

import { counted } from '../../../proto/formatting.ts'
import { epochOfView } from '../../../proto/views.ts'
import type { Checker, Place } from '../history.ts'
import { brief, eventsOf, honestFinals, Inquiry, soundOf } from './inquiry.ts'

export const epochsFollow: Checker = run => {
  const inquiry = new Inquiry('I15')
  const charters = [...eventsOf(run, 'epoch')].filter(({ epoch }) => epoch > 0).sort((a, b) => a.height - b.height)
  if (charters.length === 0) return inquiry.finding()
  const placeOf = (height: number): Place => {
    const finals = honestFinals(run).filter(final => final.height === height)
    return { nodes: [], views: finals.map(({ view }) => view) }
  }
  for (const [at, { epoch, height, validators }] of charters.entries()) {
    if (epoch !== at + 1)
      inquiry.broken(`height ${height} begins epoch ${epoch}, where ${at + 1} is the next`, placeOf(height))
    inquiry.restsOn(`epoch ${epoch} after height ${height}: ${validators.join(', ')}`)
  }
  for (const { kind, height, refusal } of eventsOf(run, 'record'))
    if (kind === 'charter' && refusal !== undefined)
      inquiry.broken(`height ${height} holds a refused charter`, placeOf(height))
  for (const { node, height, view } of honestFinals(run)) {
    inquiry.checked += 1
    const epoch = charters.filter(charter => charter.height < height).length
    if (epochOfView(view) !== epoch)
      inquiry.broken(
        `height ${height} is in epoch ${epoch}, but ${node} has a block of epoch ${epochOfView(view)} there`,
        { nodes: [node], views: [view] },
      )
  }
  return inquiry.finding()
}

/**
 * Each block's verdict root covers its verdicts, so a node with a different verdict would differ here, or would have
 * stopped.
 */
export const prunedEqualArchives: Checker = run => {
  const inquiry = new Inquiry('I16')
  const sound = soundOf(run)
  const stores = [...eventsOf(run, 'store')].filter(({ node }) => sound.includes(node))
  const archives = stores.filter(({ pruned, check }) => pruned === undefined && check === 'sound')
  for (const { node, height, stateRoot, chain, pruned } of stores) {
    const archive = archives.find(other => other.height === height)
    if (pruned === undefined || !archive) continue
    inquiry.checked += 1
    if (chain !== archive.chain || stateRoot !== archive.stateRoot)
      inquiry.broken(
        `height ${height}: ${node} holds ${brief(chain ?? '')}, ${archive.node} ${brief(archive.chain ?? '')}`,
      )
    inquiry.restsOn(`${node} has pruned ${counted(pruned, 'record')}, and equals ${archive.node} at height ${height}`)
  }
  return inquiry.finding()
}
