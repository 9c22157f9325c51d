// Rules that follow from the numbers, expiries and trust of a run's records, beside those that every report holds a run against.

import { waitMsMax } from '../../cli/auditor/intake.ts'
import { pauses } from '../../cli/vendor/retries.ts'
import { recoveryOf } from '../experiments/checkers/healing.ts'
import { check } from '../experiments/checkers/index.ts'
import {
  brief,
  counted,
  eventsOf,
  firstFinals,
  honestFinals,
  honestOf,
  Inquiry,
  phaseAt,
  revokedIn,
} from '../experiments/checkers/inquiry.ts'
import type { Checker, Finding, Run } from '../experiments/history.ts'
import { floodClient } from '../load/flood-records.ts'
import { noReceipt, notInBackup } from '../load/shopper.ts'
import { thiefClient } from '../load/thief.ts'

/** I7 for banks and auditors: what is persisted before it is submitted is never signed under the same number again. */
const numbersOnce: Checker = run => {
  const inquiry = new Inquiry('I7', 'no bank or auditor signs two records under one number')
  const losses = harmsIn(run)
  const decidedAt = new Map<string, number>()
  for (const { at, signer, kind, number, refusal, digest } of eventsOf(run, 'record')) {
    inquiry.checked += 1
    const place = `${signer} ${kind} ${number}`
    if (refusal === undefined) decidedAt.set(place, at)
    if (refusal !== 'number_used' || signer === floodClient) continue
    // nobody can tell the successor of a lost store about a record that is undecided yet
    if (losses.some(loss => loss.nodes.includes(signer) && loss.at < decidedAt.get(place)!)) continue
    inquiry.broken(`${signer} signed ${kind} ${number} once more: ${brief(digest)} was refused for it`)
  }
  inquiry.restsOn(counted(inquiry.checked, 'record'))
  return inquiry.finding()
}

/** I6: what expired unspent is the bank's. */
const expiredStay: Checker = run => {
  const inquiry = new Inquiry('I6', 'no token is consumed after its expiry')
  const honest = new Set(honestOf(run))
  const times = new Map<number, number>()
  for (const { node, height, time } of eventsOf(run, 'final')) if (honest.has(node)) times.set(height, time)
  const expiries = new Map<string, number>()
  for (const event of eventsOf(run, 'record')) {
    if (event.expiry !== undefined && event.refusal === undefined)
      expiries.set(`${event.signer}-${event.number}`, event.expiry)
    const time = times.get(event.height) ?? 0
    for (const serial of event.consumed ?? []) {
      const expiry = expiries.get(serial.slice(0, serial.lastIndexOf('-')))
      if (expiry === undefined) continue
      inquiry.checked += 1
      if (time > expiry) inquiry.broken(`token ${serial} was consumed ${time - expiry} ms after its expiry`)
    }
  }
  inquiry.restsOn(counted(inquiry.checked, 'consumed token'))
  return inquiry.finding()
}

/** W after a block by eq. 7 with neutral trust, rounded down. */
function nextBlockSize(w0: number, blockSize: number, gammaBefore: number, gammaAfter: number): number {
  if (gammaAfter === gammaBefore) return blockSize
  if (blockSize === 0 || gammaAfter > w0) return 0
  return Number((BigInt(blockSize) * BigInt(w0 + 1 - gammaAfter)) / BigInt(w0 + 1 - gammaBefore))
}

/**
 * I6: what an auditor delivers without a verdict stays below the W that it knew. Payments are queued while a block is in flight, so that W from
 * before the auditor's last block counts. All auditors of a drawn experiment have the same neutral terms.
 */
const exposureBounded: Checker = run => {
  const inquiry = new Inquiry('I6', 'what an auditor delivers before the verdict stays below W')
  const statuses = new Map<string, { w0: number; blockSize: number }>()
  const known = new Map<string, number[]>()
  const harmed = harmedIn(run)
  for (const { block, signer, number, refusal } of eventsOf(run, 'record')) {
    if (!block || refusal !== undefined) continue
    const { user, tokens, pending, gammaBefore, gammaAfter, w0 } = block
    const status = statuses.get(user) ?? { w0: w0 ?? 0, blockSize: w0 ?? 0 }
    const ofAuditor = known.get(`${signer}/${user}`) ?? []
    // what a lost store had delivered comes on top
    const bound = (ofAuditor.at(-2) ?? status.w0) * (harmed.has(signer) ? 2 : 1)
    inquiry.checked += 1
    const delivered = tokens - pending
    if (delivered > 0 && delivered >= bound && signer !== thiefClient && signer !== floodClient)
      inquiry.broken(
        `block ${number} of ${signer} for ${brief(user)} holds ${delivered} delivered tokens, W was ${bound}`,
      )
    const blockSize = nextBlockSize(status.w0, status.blockSize, gammaBefore, gammaAfter)
    statuses.set(user, { w0: status.w0, blockSize })
    known.set(`${signer}/${user}`, [...ofAuditor, blockSize])
  }
  inquiry.restsOn(counted(inquiry.checked, 'token block'))
  return inquiry.finding()
}

/** I6: whoever has to wait for the verdict gets nothing for tokens that nobody can use. */
const waitingDecided: Checker = run => {
  const inquiry = new Inquiry('I6', 'a payment that waits for its verdict is delivered only if its tokens are valid')
  // after the loss of its store, an auditor names the block in every answer that it reads from the ledger
  const since = isAuditorHarmed(run) ? (phaseAt(run, 'healed') ?? 0) : Number.NEGATIVE_INFINITY
  for (const { at, latencyMs, user, payment, behaviour, outcome, waited } of eventsOf(run, 'payment')) {
    if (!waited || at - latencyMs <= since) continue
    inquiry.checked += 1
    if (outcome === 'delivered' && (behaviour === 'altered' || behaviour === 'forged'))
      inquiry.broken(`payment ${brief(payment ?? '')} of ${user} is delivered, although its tokens are ${behaviour}`)
  }
  inquiry.restsOn(counted(inquiry.checked, 'payment'))
  return inquiry.finding()
}

/** I6: nobody finds fault with honest payments: no verdict charges for them, no auditor suspects them or their vendors. */
const honestNeverBlamed: Checker = run => {
  const inquiry = new Inquiry('I6', 'nobody is blamed for an honest payment')
  const honest = new Map<string, string>()
  for (const { user, key, isHonest } of eventsOf(run, 'user')) if (isHonest) honest.set(key, user)
  for (const { block, signer, number, refusal } of eventsOf(run, 'record')) {
    const user = block && honest.get(block.user)
    if (!user || refusal !== undefined) continue
    inquiry.checked += 1
    const charged = block.gammaAfter - block.gammaBefore
    if (charged > 0) inquiry.broken(`block ${number} of ${signer} charges ${user} with ${charged} tokens`)
  }
  const names = new Set(honest.values())
  const payments = new Set<string>()
  for (const { user, behaviour, reason, payment = '' } of eventsOf(run, 'payment')) {
    if (!names.has(user) || behaviour !== 'honest') continue
    payments.add(payment)
    if (reason === 'store_behind') inquiry.broken(`the wallet of ${user} takes its store for an old copy`)
    if (['invalid_tokens', 'blocked', 'block_invalid'].includes(reason ?? ''))
      inquiry.broken(`payment ${brief(payment)} of ${user} is declined: ${reason}`)
  }
  // a stolen payment is evidence against the thief
  const isRobbed = [...eventsOf(run, 'record')].some(({ signer }) => signer === thiefClient)
  for (const { auditor, kind, payment, faults } of eventsOf(run, 'finding')) {
    // and tokens that expired in its queue are evidence against the auditor
    const isOwnFault = faults?.every(reason => reason === 'expired')
    if (payments.has(payment) && !isOwnFault && !(isRobbed && kind === 'invalid_tokens'))
      inquiry.broken(`${auditor} finds ${kind} in payment ${brief(payment)}, which is honest`)
  }
  inquiry.restsOn(counted(inquiry.checked, 'token block'))
  return inquiry.finding()
}

const harmsStores: readonly string[] = ['flipBit', 'tornTail', 'oldSnapshot', 'wipe']

/** Returns the beginnings of faults that damaged or replaced stores. */
const harmsIn = (run: Run) =>
  [...eventsOf(run, 'fault')].filter(({ action, edge }) => harmsStores.includes(action) && edge === 'begins')

/** Returns whose stores those were. */
const harmedIn = (run: Run): ReadonlySet<string> => new Set(harmsIn(run).flatMap(({ nodes }) => nodes))

const isAuditorHarmed = (run: Run): boolean => [...harmedIn(run)].some(name => name.startsWith('auditor'))

/** Milliseconds until a till asks an auditor again that was away for long. A user asks the till about as often. */
const askedAgainMs = 2 * pauses.capMs

/** I9: with everybody back, nothing stays open. A bank or an auditor that stays revoked may leave something. */
const allFinished: Checker = run => {
  const inquiry = new Inquiry('I9', 'what was begun comes to its end')
  if (revokedIn(run).some(name => /^(bank|auditor)/.test(name))) return inquiry.finding()
  inquiry.checked = 1
  for (const { what } of eventsOf(run, 'unfinished')) inquiry.broken(what)
  const honest = new Set([...eventsOf(run, 'user')].flatMap(({ user, isHonest }) => (isHonest ? [user] : [])))
  const harmed = harmedIn(run)
  // after the loss of its store an auditor answers for a payment that no till shows only when none can any more: ten minutes later
  const isLost = isAuditorHarmed(run)
  const healedAt = phaseAt(run, 'healed') ?? 0
  const isRemoved = [...eventsOf(run, 'fault')].some(({ action }) => action === 'remove')
  // what a revoked user has pledged, or a removed auditor has queued, never comes to the ledger
  let isAllTold = !isRemoved && ![...eventsOf(run, 'revoked')].some(({ party }) => party === 'user-1')
  let pledged = 0
  for (const { at, latencyMs, user, vendor, payment, outcome, reason = '', tokens } of eventsOf(run, 'payment')) {
    const mayBeLost = at - latencyMs <= healedAt
    if (isLost && mayBeLost && honest.has(user) && reason.startsWith('vendor:')) pledged += tokens
    if (outcome !== 'unknown' || reason === notInBackup) continue
    // a till cannot know whether its lost store had delivered; the user keeps the approval as a claim
    if (reason === noReceipt && mayBeLost && harmed.has(vendor)) continue
    isAllTold = false
    // nor does a revoked one give receipts
    if (reason === noReceipt && revokedIn(run).includes(vendor)) continue
    // A user of the load gives up some time after the deadline, even if everybody is still away or has just come back. A removed
    // auditor does not hear of that, and keeps a long poll open.
    const pollMs = isRemoved ? waitMsMax : 0
    if (honest.has(user) && !isLost && at > healedAt + askedAgainMs + pollMs)
      inquiry.broken(`nobody tells ${user} what became of payment ${brief(payment ?? '')}`)
  }
  for (const { money } of eventsOf(run, 'money'))
    if (isAllTold && money.queued > pledged)
      inquiry.broken(`${money.queued} tokens were spent or given back, and never came to the ledger`)
  return inquiry.finding()
}

/** I6: whoever alters tokens is charged for each. Every payment of a load is signed by its user. */
const alteredCharged: Checker = run => {
  const inquiry = new Inquiry('I6', 'altered tokens are charged to whoever spends them')
  for (const { block, signer, number, refusal } of eventsOf(run, 'record')) {
    if (!block || refusal !== undefined) continue
    inquiry.checked += block.altered
    const charged = block.gammaAfter - block.gammaBefore
    if (charged < block.altered)
      inquiry.broken(`block ${number} of ${signer} has ${block.altered} altered tokens and charges ${charged}`)
  }
  inquiry.restsOn(counted(inquiry.checked, 'altered token'))
  return inquiry.finding()
}

/** I2: a token is a duplicate of one that was consumed, and of nothing else. */
const duplicatesFounded: Checker = run => {
  const inquiry = new Inquiry('I2', 'a duplicate names the record that consumed the token')
  for (const { signer, number, unfounded = [] } of eventsOf(run, 'record')) {
    inquiry.checked += 1
    for (const serial of unfounded) inquiry.broken(`block ${number} of ${signer}: ${serial} was not consumed before`)
  }
  inquiry.restsOn(counted(inquiry.checked, 'record'))
  return inquiry.finding()
}

/** Milliseconds between two blocks that count as an outage as far as they are more: deadlines are extended by it. */
const quietMs = 20_000

/** F1: a till has the whole window for its answer to a close, and nobody more. */
const windowsKept: Checker = run => {
  const inquiry = new Inquiry('F1', 'a close can be answered during its window, and settled after it')
  const times = new Map<number, number>()
  for (const { height, time } of eventsOf(run, 'final')) times.set(height, time)
  const outages = (from: number, to: number): number => {
    let sum = 0
    for (let height = from + 1; height <= to; height++)
      sum += Math.max(0, (times.get(height) ?? 0) - (times.get(height - 1) ?? 0) - quietMs)
    return sum
  }
  const windows = new Map<string, number>()
  const closes = new Map<string, number>()
  for (const { channel: step, height, refusal } of eventsOf(run, 'record')) {
    if (!step || refusal !== undefined) continue
    const { channel, form, windowMs } = step
    if (windowMs !== undefined) windows.set(channel, windowMs)
    if (form === 'client') closes.set(channel, height)
    const closedAt = closes.get(channel)
    if (closedAt === undefined || (form !== 'vendor' && form !== 'settle')) continue
    inquiry.checked += 1
    const passed = (times.get(height) ?? 0) - (times.get(closedAt) ?? 0) - outages(closedAt, height)
    const isOver = passed > windows.get(channel)!
    if (isOver !== (form === 'settle'))
      inquiry.broken(`channel ${brief(channel)}: a claim by ${form} is taken ${passed} ms after the close`)
  }
  inquiry.restsOn(counted(inquiry.checked, 'answered close'))
  return inquiry.finding()
}

/** F1: the one unit at risk is for those who are cheated or cut off. No client of a load skips a payment. */
const nothingDropped: Checker = run => {
  const inquiry = new Inquiry('F1', 'an honest till drops no payment, and a joint close pays for all that it served')
  const honest = new Set([...eventsOf(run, 'channel')].flatMap(one => (one.tillIs === 'honest' ? [one.channel] : [])))
  for (const { channel, code } of eventsOf(run, 'denied'))
    if (honest.has(channel) && code === 'out_of_order') inquiry.broken(`channel ${brief(channel)} lacks a payment`)
  const served = new Map([...eventsOf(run, 'service')].map(({ channel, arrived }) => [channel, arrived]))
  for (const { channel, by, index } of eventsOf(run, 'channelStatus')) {
    if (!honest.has(channel) || by !== 'joint') continue
    inquiry.checked += 1
    if (index < (served.get(channel) ?? 0))
      inquiry.broken(`channel ${brief(channel)} is closed at ${index}, after ${served.get(channel)} units`)
  }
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
  for (const [record, since] of handedIn) {
    const at = decided.get(record)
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
 * I9: no validator can hold an answer back. Once all honest ones have decided a record, its client knows. A probe has only half of the validators,
 * so after a restart it may have to dial its only honest one again.
 */
const answeredSoon: Checker = run => {
  const inquiry = new Inquiry('I9', 'a client has its answer once the honest validators have decided')
  const decided = new Map<string, Map<string, number>>()
  for (const { node, at, records } of honestFinals(run))
    for (const record of records) decided.set(record, (decided.get(record) ?? new Map()).set(node, at))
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
    const waited = Math.round(at - Math.max(askedAt, ...times, ...dialled))
    if (waited > answerMs) inquiry.broken(`the answer to record ${brief(record)} took ${waited} ms more`)
  }
  inquiry.restsOn(counted(inquiry.checked, 'answer'))
  return inquiry.finding()
}

/** I9: whoever has nothing to decide does nothing: validators make an empty block only now and then. */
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
  for (const { block, signer, number, refusal } of answered.values())
    if (block && signer === floodClient && refusal === undefined) heads.set(block.user, number)
  return [...eventsOf(run, 'flooded')].filter(
    ({ record, user, number }) => !answered.has(record) && number > (heads.get(user) ?? 0) + 1,
  ).length
}

/** I12: at rest, all validators hold the same pending records, and only such as cannot be decided. */
const onlyOrphansWait: Checker = run => {
  const inquiry = new Inquiry('I12', 'at rest only records without a predecessor are pending, and at every validator')
  const orphans = orphansIn(run)
  const rests = [...eventsOf(run, 'rest')]
  const most = Math.max(...rests.map(({ pending }) => pending))
  for (const { node, pending } of rests) {
    inquiry.checked += 1
    if (pending > orphans) inquiry.broken(`${node} holds ${pending} records, where ${orphans} lack a predecessor`)
    else if (pending < most) inquiry.broken(`${node} holds ${pending} records, and another ${most}`)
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
  for (const [at, { view }] of finals.slice(1).entries())
    if (view > finals[at]!.view + 1) inquiry.broken(`view ${view - 1} timed out`)
  return inquiry.finding()
}

/** I12: whoever can have false claims submitted uses up what banks and auditors need for true ones. */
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

/** I6: auditors have their time to redeem spent tokens before the bank keeps what is left. */
const keptInTime: Checker = run => {
  const inquiry = new Inquiry('I6', 'the bank keeps the money of unspent tokens when auditors have had their time')
  const expiries = new Map<string, number>()
  for (const { kind, signer, number, expiry } of eventsOf(run, 'record'))
    if (kind === 'publication' && expiry !== undefined) expiries.set(`${signer}-${number}`, expiry)
  for (const { bank, publication, time, redemptionMs } of eventsOf(run, 'kept')) {
    inquiry.checked += 1
    const earlyMs = (expiries.get(`${bank}-${publication}`) ?? 0) + redemptionMs - time
    if (earlyMs > 0) inquiry.broken(`${bank} keeps what is left of publication ${publication} ${earlyMs} ms too early`)
  }
  inquiry.restsOn(counted(inquiry.checked, 'publication'))
  return inquiry.finding()
}

/** Why a process may refuse to start only if its store was damaged or replaced. */
const storeCodes: readonly (string | undefined)[] = ['store_behind', 'store_corrupt', 'conflict', 'bug']

/** I4: whoever ends or crashes with a store in good order starts again. */
const startsAgain: Checker = run => {
  const inquiry = new Inquiry('I4', 'a process starts again after whatever ended it')
  const harmed = harmedIn(run)
  for (const { node, state, code } of eventsOf(run, 'life')) {
    if (state === 'starts') inquiry.checked += 1
    if (state === 'suspended' && !harmed.has(node)) inquiry.broken(`${node} lacks a vote that it has sent`)
    const isEnd = state === 'refuses' || state === 'ends'
    if (isEnd && storeCodes.includes(code) && !harmed.has(node)) inquiry.broken(`${node} ${state}: ${code}`)
  }
  inquiry.restsOn(counted(inquiry.checked, 'start'))
  return inquiry.finding()
}

/** I7: a permission to rejoin that stayed in a store would also apply to an old copy of it. */
const rejoinsOnce: Checker = run => {
  const inquiry = new Inquiry('I7', 'a permission to rejoin is for one start')
  for (const { node, mayRejoin } of eventsOf(run, 'store')) {
    inquiry.checked += 1
    if (mayRejoin && !run.lost.includes(node)) inquiry.broken(`the store of ${node} may still rejoin`)
  }
  return inquiry.finding()
}

const checkers = [
  numbersOnce,
  expiredStay,
  exposureBounded,
  waitingDecided,
  honestNeverBlamed,
  alteredCharged,
  duplicatesFounded,
  windowsKept,
  nothingDropped,
  restsInTheEnd,
  onlyOrphansWait,
  claimsChecked,
  forgeriesDelayNobody,
  keptInTime,
  allFinished,
  startsAgain,
  rejoinsOnce,
  decidedSoon,
  answeredSoon,
]

/** Holds a run against every rule. */
export const checkWhole = (run: Run): Finding[] => [...check(run), ...checkers.map(checker => checker(run))]
