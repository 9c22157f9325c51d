// Rules of progress: nothing stays open, nobody waits for long, and in the end all are at rest.
import { waitMsMax } from '../../../node/auditor/authorization/intake.ts'
import { clientSettings } from '../../../node/party/ledger-client/settings.ts'
import { pauses } from '../../../node/till/retries.ts'
import { leaderOf } from '../../../proto/chain.ts'
import { counted } from '../../../proto/formatting.ts'
import { firstViewOf } from '../../../proto/views.ts'
import { recoveryOf, verdictBoundMs } from '../../experiments/checkers/healing.ts'
import {
  brief,
  doubtedIn,
  epochAt,
  eventsOf,
  firstFinals,
  honestFinals,
  honestOf,
  Inquiry,
  lacksMember,
  phaseAt,
  revokedIn,
  unexcusedIn,
} from '../../experiments/checkers/inquiry.ts'
import type { Checker, Run } from '../../experiments/history.ts'
import { floodClient } from '../../load/flood-records.ts'
import { noReceipt, notInBackup } from '../../load/shopper.ts'
import { harmedIn, isAuditorHarmed } from './stores.ts'

/** Milliseconds until a till has asked again after a long absence of its auditor, and the user has asked the till. */
const askedAgainMs = 2 * pauses.capMs

/** I9: with everybody back, nothing stays open. A bank or an auditor that stays revoked may leave something. */
const allFinished: Checker = run => {
  const inquiry = new Inquiry('I9', 'what was begun comes to its end')
  for (const what of unexcusedIn(run)) inquiry.broken(what)
  if (lacksMember(run)) return inquiry.finding()
  inquiry.checked = 1
  const honest = new Set([...eventsOf(run, 'user')].flatMap(({ user, isHonest }) => (isHonest ? [user] : [])))
  const harmed = harmedIn(run)
  // An auditor that has lost its store answers for an unknown payment only once no till can present it any more, which
  // takes ten minutes.
  const isLost = isAuditorHarmed(run)
  const healedAt = phaseAt(run, 'healed') ?? 0
  const isRemoved = [...eventsOf(run, 'fault')].some(
    ({ action, nodes }) => action === 'remove' && nodes[0] !== 'bank-2',
  )
  // what a revoked user has pledged, or a removed auditor has queued, never comes to the ledger
  const isAllTold = !isRemoved && ![...eventsOf(run, 'revoked')].some(({ party }) => party === 'user-1')
  const doubted = doubtedIn(run)
  // If an operator has paid for a thief's approval, its tokens go into no block. Such a payment may begin after the
  // other faults have stopped, because tills believe the thief until they hear of the revocation.
  const paidByHand = new Set([...eventsOf(run, 'doubted')].map(({ payment }) => payment))
  let pledged = 0
  for (const { at, latencyMs, user, vendor, payment, outcome, reason = '', tokens } of eventsOf(run, 'payment')) {
    const mayBeLost = at - latencyMs <= healedAt
    const isGivenUp = reason.startsWith('vendor:') || doubted.has(payment ?? '')
    // A till cannot know whether its lost store had delivered. The user keeps the approval as proof of payment.
    const isClaim = reason === noReceipt && mayBeLost && harmed.has(vendor)
    const isOpen = outcome === 'unknown' && reason !== notInBackup && !isClaim
    const isUnsent = (mayBeLost && isGivenUp) || paidByHand.has(payment ?? '')
    if (isOpen || (isLost && honest.has(user) && isUnsent)) pledged += tokens
    if (!isOpen) continue
    // a revoked till gives no receipts
    if (reason === noReceipt && revokedIn(run).includes(vendor)) continue
    // A user of the load gives up some time after the deadline, even if the other parties are still down or have just
    // come back. A removed auditor does not learn of that, and keeps a long poll open.
    const pollMs = isRemoved ? waitMsMax : 0
    if (honest.has(user) && !isLost && at > healedAt + askedAgainMs + pollMs)
      inquiry.broken(`nobody tells ${user} what became of payment ${brief(payment ?? '')}`)
  }
  for (const { money } of eventsOf(run, 'money'))
    if (isAllTold && money.queued > pledged)
      inquiry.broken(`${money.queued} tokens were spent or given back, and never came to the ledger`)
  return inquiry.finding()
}

/**
 * I9 for each record: with everybody back, nobody waits for a verdict much longer than for the first one after the faults. Latencies of auditors
 * begin when they hand a block in, or start again with it. A record that the leader lacks takes four more messages: to a validator, its
 * announcement, a request and the answer.
 */
const decidedSoon: Checker = run => {
  const inquiry = new Inquiry('I9', 'after healing every record is decided as soon as the first one has to be')
  const healedAt = phaseAt(run, 'healed')
  const recovery = recoveryOf(run)
  if (healedAt === undefined || !recovery) return inquiry.finding()
  const boundMs = recovery.boundMs + 4 * run.linkMs
  const decided = new Map<string, number>()
  for (const { at, records } of eventsOf(run, 'final'))
    for (const record of records) if (!decided.has(record)) decided.set(record, at)
  const handedIn = new Map<string, number>()
  for (const { at, record } of eventsOf(run, 'invoke')) if (!handedIn.has(record)) handedIn.set(record, at)
  for (const { record, latencyMs } of eventsOf(run, 'verdict'))
    handedIn.set(record, (decided.get(record) ?? 0) - latencyMs)
  const faultsMs = healedAt - (phaseAt(run, 'faults') ?? 0)
  for (const { record, latencyMs } of eventsOf(run, 'verdict'))
    if (latencyMs > faultsMs + boundMs)
      inquiry.broken(
        `the verdict on ${brief(record)} took ${Math.round(latencyMs)} ms, the faults ${Math.round(faultsMs)} ms`,
      )
  // A record that is never decided has waited at least until its probe last asked for it.
  const lastAsked = new Map([...eventsOf(run, 'invoke')].map(({ record, at }) => [record, at]))
  for (const [record, since] of handedIn) {
    const at = decided.get(record) ?? lastAsked.get(record)
    if (at === undefined || at <= healedAt) continue
    inquiry.checked += 1
    const waited = Math.round(at - Math.max(since, healedAt))
    if (waited > boundMs) inquiry.broken(`record ${brief(record)} waited ${waited} ms, where ${boundMs} ms are allowed`)
  }
  inquiry.restsOn(counted(inquiry.checked, 'record'))
  return inquiry.finding()
}

/** Time for an answer's way to its client, and for asking another validator if one goes away; in milliseconds. */
const answerMs = 500

/**
 * Returns when a client may first have its answer if an epoch ended between the record's decision and `answeredAt`;
 * otherwise 0. A client that knows the charter believes only the new validators, and asks them after pauses that
 * double.
 */
function provedAnewAt(run: Run, record: string, answeredAt: number): number {
  const seal = [...eventsOf(run, 'epoch')].findLast(({ at }) => at <= answeredAt)
  if (!seal) return 0
  const finals = honestFinals(run)
  if (!finals.some(({ height, records }) => height <= seal.height && records.includes(record))) return 0
  const resumedAt = Math.max(seal.at, ...finals.filter(({ height }) => height === seal.height + 1).map(({ at }) => at))
  return resumedAt + Math.min(2 * (resumedAt - seal.at), clientSettings.retryCapMs)
}

/**
 * I9: no validator can hold an answer back. Once all honest ones have decided a record, its client knows. A probe has only half of the validators,
 * so after a restart it may have to dial its only honest one again.
 */
const answeredSoon: Checker = run => {
  const inquiry = new Inquiry('I9', 'a client has its answer once the honest validators have decided')
  const decided = new Map<string, Map<string, number>>()
  for (const { node, at, records } of honestFinals(run))
    for (const record of records) decided.getOrInsertComputed(record, () => new Map()).set(node, at)
  const restarts = [...eventsOf(run, 'life')].filter(
    ({ node, state }) => state === 'ready' && run.validators.includes(node),
  )
  const calls = new Map([...eventsOf(run, 'invoke')].map(event => [event.call, event]))
  for (const { call, at } of eventsOf(run, 'return')) {
    const { record, at: askedAt } = calls.get(call)!
    const times = [...(decided.get(record)?.values() ?? [])]
    if (times.length < honestOf(run).length) continue
    inquiry.checked += 1
    const dialled = restarts.flatMap(restart => (restart.at < at ? [restart.at + run.redialCapMs] : []))
    const waited = Math.round(at - Math.max(askedAt, ...times, ...dialled, provedAnewAt(run, record, at)))
    if (waited > answerMs) inquiry.broken(`the answer to record ${brief(record)} took ${waited} ms more`)
  }
  inquiry.restsOn(counted(inquiry.checked, 'answer'))
  return inquiry.finding()
}

/**
 * I9 for schedules whose only faults are bad links of clients, which spare one honest validator. A client may first
 * wait for the other validators.
 */
const oneLinkSuffices: Checker = run => {
  const inquiry = new Inquiry('I9', 'an auditor that reaches one honest validator gets its verdicts')
  const faults = [...eventsOf(run, 'fault')]
  const isOnlyLinks = faults.length > 0 && faults.every(({ text }) => text.startsWith('packets between'))
  const isOneSpared = honestOf(run).some(name => faults.every(({ nodes }) => !nodes.includes(name)))
  if (!isOnlyLinks || !isOneSpared) return inquiry.finding()
  for (const { at, auditor, record, latencyMs } of eventsOf(run, 'verdict')) {
    inquiry.checked += 1
    const boundMs = verdictBoundMs(run, at, run.adversaries.length) + clientSettings.answerMs
    if (latencyMs > boundMs)
      inquiry.broken(
        `${auditor} waited ${Math.round(latencyMs)} ms for ${brief(record)}, where ${boundMs} ms are allowed`,
      )
  }
  inquiry.restsOn(counted(inquiry.checked, 'verdict'))
  return inquiry.finding()
}

/** I9: validators without work come to rest, and make an empty block only now and then. */
const restsInTheEnd: Checker = run => {
  const inquiry = new Inquiry('I9', 'with nothing left to decide the network is at rest')
  for (const { node, views, ms } of eventsOf(run, 'rest')) {
    inquiry.checked += 1
    if (views > 2) inquiry.broken(`${node} goes through ${views} views in ${ms} ms, with nothing to decide`)
  }
  inquiry.restsOn(counted(inquiry.checked, 'node'))
  return inquiry.finding()
}

/** Counts the blocks of floods that lack a predecessor in the end. A dead certificate gets refusals even for those. */
function orphansIn(run: Run): number {
  const asked = [...eventsOf(run, 'fault')].filter(({ action, edge }) => action === 'revoke' && edge === 'begins')
  const revoked = [...eventsOf(run, 'record')].filter(({ kind, refusal }) => kind === 'revocation' && !refusal)
  if (revoked.length === asked.length && asked.some(({ nodes }) => nodes.includes(floodClient))) return 0
  const answered = new Map([...eventsOf(run, 'record')].map(event => [event.digest, event]))
  const heads = new Map<string, number>()
  for (const { user, signer, number, refusal } of answered.values())
    if (user && signer === floodClient && refusal === undefined) heads.set(user, number)
  return [...eventsOf(run, 'flooded')].filter(
    ({ record, user, number }) => !answered.has(record) && number > (heads.get(user) ?? 0) + 1,
  ).length
}

/**
 * Counts the views that adversaries have led since the last final block. Each may have brought a record of its own,
 * which stays until a later view is final (P7).
 */
function undecidedOfAdversaries(run: Run, upTo: number): number {
  const { epoch, validators } = epochAt(run, Number.POSITIVE_INFINITY)
  let count = 0
  for (let view = Math.max((firstFinals(run).at(-1)?.view ?? 0) + 1, firstViewOf(epoch)); view <= upTo; view++)
    if (run.adversaries.includes(validators[leaderOf(view, validators.length)]!)) count++
  return count
}

/** I12: at rest, all validators hold the same pending records, and only such as cannot be decided. */
const onlyOrphansWait: Checker = run => {
  const inquiry = new Inquiry('I12', 'at rest only records without a predecessor are pending, and at every validator')
  const orphans = orphansIn(run)
  const rests = [...eventsOf(run, 'rest')]
  const most = Math.max(...rests.map(({ pending }) => pending))
  const proposed = undecidedOfAdversaries(run, Math.max(...rests.map(({ view }) => view)))
  for (const { node, pending } of rests) {
    inquiry.checked += 1
    if (pending > orphans + proposed)
      inquiry.broken(`${node} holds ${pending} records, where ${orphans} lack a predecessor`)
    else if (pending + proposed < most) inquiry.broken(`${node} holds ${pending} records, and another ${most}`)
  }
  return inquiry.finding()
}

/** I9: schedules with expensive records have no other faults. A record then waits for the view that runs and for its own. */
const forgeriesDelayNobody: Checker = run => {
  const inquiry = new Inquiry('I9', "one client's expensive records do not cost others a view timeout")
  const isFlooded = [...eventsOf(run, 'fault')].some(({ text }) => text.includes('forgeries'))
  if (!isFlooded || run.adversaries.length > 0) return inquiry.finding()
  for (const { record, latencyMs } of eventsOf(run, 'verdict')) {
    inquiry.checked += 1
    if (latencyMs > 2 * run.timeoutMs)
      inquiry.broken(`the verdict on ${brief(record)} took ${Math.round(latencyMs)} ms`)
  }
  const finals = firstFinals(run).filter(({ at }) => at > (phaseAt(run, 'faults') ?? 0))
  // Such records can make a leader look slow (rule 5d). Its views then have no block, but they end without a timeout.
  const skipped = new Set(
    [...eventsOf(run, 'skipped')].filter(({ reason }) => reason === 'slow').map(({ view }) => view),
  )
  for (const [index, next] of finals.slice(1).entries()) {
    const last = finals[index]!
    for (let view = last.view + 1; view < next.view; view++)
      if (!skipped.has(view) || next.at - last.at >= run.timeoutMs) inquiry.broken(`view ${view} timed out`)
  }
  return inquiry.finding()
}

/**
 * I12: banks and auditors submit no false claims. Otherwise anybody could use up the budget that they need for true
 * ones.
 */
const claimsChecked: Checker = run => {
  const inquiry = new Inquiry('I12', 'no bank or auditor submits a claim that proves nothing')
  for (const { kind, signer, refusal = '' } of eventsOf(run, 'record')) {
    if (kind !== 'channelClose') continue
    inquiry.checked += 1
    if (['bad_signature', 'bad_proof', 'too_many'].includes(refusal))
      inquiry.broken(`${signer} submits a claim: ${refusal}`)
  }
  return inquiry.finding()
}

export const progressCheckers = [
  allFinished,
  decidedSoon,
  answeredSoon,
  oneLinkSuffices,
  restsInTheEnd,
  onlyOrphansWait,
  forgeriesDelayNobody,
  claimsChecked,
]
