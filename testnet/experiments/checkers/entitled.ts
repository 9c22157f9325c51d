// I8: every final record that was not refused has a signer whose role allows that kind of record, and who was still a
// member at that height. Memberships and revocations take effect at the height after their own (R6).

import { counted } from '../../../proto/formatting.ts'
import type { Checker, Run } from '../history.ts'
import { brief, eventsOf, honestFinals, Inquiry, phaseAt, revokedIn } from './inquiry.ts'

const roles: Readonly<Record<string, readonly string[]>> = {
  membership: ['authority'],
  revocation: ['authority'],
  publication: ['bank'],
  return: ['bank'],
  tokenBlock: ['auditor'],
  tokenBatch: ['auditor'],
  // These are authorized by the signatures inside them, so any member may submit them.
  channelOpen: ['bank', 'auditor'],
  channelClose: ['bank', 'auditor'],
  charter: ['authority', 'bank', 'auditor'],
}

/**
 * Checks that no sale to a revoked user, or by a revoked vendor, is delivered once the auditor has had time to learn of
 * the revocation.
 */
function checkRevokedPeople(inquiry: Inquiry, run: Run): void {
  const healedAt = phaseAt(run, 'healed') ?? 0
  const hearsWithinMs = run.redialCapMs + run.timeoutMs + 4 * run.linkMs
  for (const { party, at: revokedAt } of eventsOf(run, 'revoked')) {
    const knownAt = Math.max(revokedAt, healedAt) + hearsWithinMs
    // A re-admitted user gets a new name in the history. A vendor keeps its name, so it counts only if it stays
    // revoked.
    const isDeadVendor = revokedIn(run).includes(party)
    for (const { user, vendor, payment = '', outcome, at, latencyMs } of eventsOf(run, 'payment')) {
      if (at - latencyMs <= knownAt || (user !== party && !(vendor === party && isDeadVendor))) continue
      inquiry.checked += 1
      if (outcome === 'delivered')
        inquiry.broken(
          `payment ${brief(payment)} is delivered ${Math.round(at - revokedAt)} ms after ${party} was revoked`,
        )
    }
  }
}

export const signersEntitled: Checker = run => {
  const inquiry = new Inquiry('I8')
  const heights = new Map(honestFinals(run).flatMap(({ height, records }) => records.map(record => [record, height])))
  let refused = 0
  const seen = new Set<string>()
  for (const { digest, kind, signer, role, number, height, refusal } of eventsOf(run, 'record')) {
    const name = `${kind} ${number} of ${signer} (${brief(digest)}) at height ${height}`
    const at = heights.get(digest)
    if (at !== undefined && at !== height) inquiry.broken(`${name}: in the chain it stands at height ${at}`)
    if (seen.has(digest)) continue
    seen.add(digest)
    inquiry.checked += 1
    if (refusal !== undefined) {
      refused += 1
      continue
    }
    if (roles[kind] === undefined) inquiry.broken(`${name}: no such kind of record`)
    else if (!roles[kind].includes(role))
      inquiry.broken(`${name}: signed as ${role || 'nobody'}, where it takes ${roles[kind].join(' or ')}`)
  }
  inquiry.restsOn(`${counted(inquiry.checked, 'record')}, ${refused} of them refused`)
  checkRevokedPeople(inquiry, run)
  return inquiry.finding()
}
