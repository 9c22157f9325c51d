// Rules of money that follow from the expiries, trust and dispute windows of a run's records.

import { counted } from '../../../proto/formatting.ts'
import { limits } from '../../../proto/limits.ts'
import {
  brief,
  eventsOf,
  honestOf,
  Inquiry,
  liedAboutIn,
  phaseAt,
  stolenIn,
} from '../../experiments/checkers/inquiry.ts'
import type { Checker, Run } from '../../experiments/history.ts'
import { thiefClient } from '../../experiments/load/thief.ts'
import { floodClient } from '../../load/flood-records.ts'
import { localTokenValue } from '../../network/create.ts'
import { harmedIn, isAuditorHarmed } from './stores.ts'

/** I6: a token that has expired cannot be consumed, because its money now belongs to the bank. */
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
 * before the auditor's last block counts, unless a payment waited in that block: then none is queued until the W after it is known (Q2, Q4).
 * All auditors of a drawn experiment have the same neutral terms.
 */
const exposureBounded: Checker = run => {
  const inquiry = new Inquiry('I6', 'what an auditor delivers before the verdict stays below W')
  const statuses = new Map<string, { w0: number; blockSize: number }>()
  const known = new Map<string, number[]>()
  const harmed = harmedIn(run)
  const stolen = stolenIn(run)
  // W does not bind a thief.
  const thieves = new Set([...eventsOf(run, 'accomplice')].map(({ user }) => user))
  // An auditor uses its own W0, whatever a thief's first block names.
  const own = [...eventsOf(run, 'record')].filter(({ block, digest }) => block?.w0 !== undefined && !stolen.has(digest))
  const ownW0 = new Map(own.map(({ signer, block }) => [signer, block!.w0]))
  for (const { user = '', block, signer, number, refusal, digest } of eventsOf(run, 'record')) {
    if (!block || refusal !== undefined || thieves.has(user)) continue
    const { tokens, pending, gammaBefore, gammaAfter } = block
    const w0 = stolen.has(digest) ? (ownW0.get(signer) ?? limits.blockTokens) : (block.w0 ?? 0)
    const status = statuses.get(user) ?? { w0, blockSize: w0 }
    const ofAuditor = known.get(`${signer}/${user}`) ?? []
    // An auditor that has lost its store may have delivered up to W0 more, of which it knows nothing.
    const bound = (ofAuditor.at(-2) ?? status.w0) + (harmed.has(signer) ? status.w0 : 0)
    inquiry.checked += 1
    const delivered = tokens - pending
    if (delivered > 0 && delivered >= bound && signer !== thiefClient && signer !== floodClient && !stolen.has(digest))
      inquiry.broken(
        `block ${number} of ${signer} for ${brief(user)} holds ${delivered} delivered tokens, W was ${bound}`,
      )
    const blockSize = nextBlockSize(status.w0, status.blockSize, gammaBefore, gammaAfter)
    statuses.set(user, { w0: status.w0, blockSize })
    // an auditor does not wait for the blocks of a thief or a lost store
    const hasWaited = pending > 0 && !harmed.has(signer) && stolen.size === 0
    known.set(`${signer}/${user}`, hasWaited ? [blockSize, blockSize] : [...ofAuditor, blockSize])
  }
  inquiry.restsOn(counted(inquiry.checked, 'token block'))
  return inquiry.finding()
}

/**
 * I6: once an auditor knows that a user was charged, it delivers for no token above the base value before the verdict (Q14). It knows γ when
 * it knows W: see `exposureBounded`.
 */
const largeTokensWait: Checker = run => {
  const inquiry = new Inquiry('I6', 'a user who was charged gets no credit for large tokens')
  const known = new Map<string, number[]>()
  const [harmed, stolen] = [harmedIn(run), stolenIn(run)]
  for (const { user = '', block, signer, number, refusal } of eventsOf(run, 'record')) {
    // a lost store or a thief may have approved a payment long before its block
    if (!block || refusal !== undefined || harmed.has(signer) || stolen.size > 0) continue
    if (signer === thiefClient || signer === floodClient) continue
    const { largest = '0', pending, gammaAfter } = block
    const ofAuditor = known.get(`${signer}/${user}`) ?? []
    const gamma = ofAuditor.at(-2) ?? 0
    inquiry.checked += gamma > 0 ? 1 : 0
    if (gamma > 0 && BigInt(largest) > localTokenValue)
      inquiry.broken(
        `block ${number} of ${signer} for ${brief(user)} has a token of ${largest} on credit, γ was ${gamma}`,
      )
    known.set(`${signer}/${user}`, pending > 0 ? [gammaAfter, gammaAfter] : [...ofAuditor, gammaAfter])
  }
  inquiry.restsOn(counted(inquiry.checked, 'token block'))
  return inquiry.finding()
}

/** I6: a payment that has to wait for its verdict is not delivered if its tokens are altered or forged. */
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

/**
 * Returns the most tokens of a user that were consumed although their payment was declined: by a thief's block, or after a
 * thief's lie. No ledger knows of a decline, so the user is charged or declined for spending those again (node/auditor/recovery/lost-blocks.ts).
 */
function takenFrom(run: Run, user: string, key: string): number {
  const stolen = stolenIn(run)
  const liedAbout = liedAboutIn(run)
  let [consumed, declined] = [0, 0]
  for (const record of eventsOf(run, 'record'))
    if (record.user === key && stolen.has(record.digest)) consumed += record.consumed?.length ?? 0
  for (const payment of eventsOf(run, 'payment')) {
    if (payment.user !== user || payment.outcome !== 'declined' || payment.reason === 'invalid_tokens') continue
    declined += payment.tokens
    if (liedAbout.has(payment.payment ?? '')) consumed += payment.tokens
  }
  return Math.min(consumed, declined)
}

/** I6: nobody finds fault with honest payments: no verdict charges for them, no auditor suspects them or their vendors. */
const honestNeverBlamed: Checker = run => {
  const inquiry = new Inquiry('I6', 'nobody is blamed for an honest payment')
  const honest = new Map<string, string>()
  for (const { user, key, isHonest } of eventsOf(run, 'user')) if (isHonest) honest.set(key, user)
  for (const { user: key = '', block, signer, number, refusal } of eventsOf(run, 'record')) {
    const user = honest.get(key)
    if (!user || !block || refusal !== undefined) continue
    inquiry.checked += 1
    const charged = block.gammaAfter - block.gammaBefore
    if (charged > 0 && block.gammaAfter > takenFrom(run, user, key))
      inquiry.broken(`block ${number} of ${signer} charges ${user} with ${charged} tokens`)
  }
  const keys = new Map([...honest].map(([key, user]) => [user, key]))
  const payments = new Set<string>()
  const lies = [...eventsOf(run, 'lie')]
  const isLiedAbout = liedAboutIn(run).size > 0
  for (const { user, behaviour, reason, payment = '' } of eventsOf(run, 'payment')) {
    if (!keys.has(user) || behaviour !== 'honest') continue
    payments.add(payment)
    // a wallet cannot tell tokens that a thief has had consumed from those that a newer copy has spent
    const mayBeTaken =
      ['invalid_tokens', 'token_spent', 'store_behind'].includes(reason ?? '') || (reason !== undefined && isLiedAbout)
    if (mayBeTaken && takenFrom(run, user, keys.get(user)!) > 0) continue
    const isMisled = lies.some(({ to, route }) => to === user && /tokens|returns/.test(route))
    if (reason === 'store_behind' && !isMisled) inquiry.broken(`the wallet of ${user} takes its store for an old copy`)
    if (['invalid_tokens', 'token_spent', 'blocked', 'block_invalid'].includes(reason ?? ''))
      inquiry.broken(`payment ${brief(payment)} of ${user} is declined: ${reason}`)
  }
  // a stolen payment is evidence against the thief
  const stolen = stolenIn(run)
  const isRobbed =
    isLiedAbout ||
    [...eventsOf(run, 'record')].some(
      ({ signer, digest, block }) => signer === thiefClient || (block && stolen.has(digest)),
    )
  for (const { auditor, kind, payment, faults } of eventsOf(run, 'finding')) {
    // Tokens that expired in an auditor's queue are evidence against that auditor.
    const isOwnFault = faults?.every(reason => reason === 'expired')
    if (payments.has(payment) && !isOwnFault && !(isRobbed && kind === 'invalid_tokens'))
      inquiry.broken(`${auditor} finds ${kind} in payment ${brief(payment)}, which is honest`)
  }
  inquiry.restsOn(counted(inquiry.checked, 'token block'))
  return inquiry.finding()
}

/** I6: what was signed with a stolen key brings no money once the key is revoked. */
const thievesUnpaid: Checker = run => {
  const inquiry = new Inquiry('I6', 'a thief gets neither money nor goods after the revocation')
  for (const { paid, frozen } of eventsOf(run, 'accomplice')) {
    inquiry.checked += frozen
    if (paid !== '0') inquiry.broken(`the thief's vendor is paid ${paid}`)
  }
  for (const { offered, delivered } of eventsOf(run, 'bait')) {
    inquiry.checked += offered
    // a thief's block may have consumed the tokens for one of them
    if (delivered > 1) inquiry.broken(`a till delivers ${delivered} times for the same tokens, and is paid nothing`)
  }
  inquiry.restsOn(counted(inquiry.checked, 'transfer'))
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

/** Any time beyond this between two blocks counts as an outage, and extends deadlines; in milliseconds. */
const quietMs = 20_000

/** F1: the ledger takes a till's answer to a close during the whole window, and settles the channel only after it. */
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

/**
 * F1: a party may lose one unit only if it is cheated or cut off. No client of a load skips a payment, so a gap is the
 * till's fault.
 */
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
 * F1: honest parties use a channel up to its last payment. A client that gave up early would lose no money, so no other
 * check would notice.
 */
const paidToTheEnd: Checker = run => {
  const inquiry = new Inquiry('F1', 'honest parties agree on a close only after the last payment')
  const isCutShort = [...eventsOf(run, 'fault')].some(({ action }) =>
    ['revoke', 'stealKey', 'renew', 'replaceAuthority'].includes(action),
  )
  const ends = new Map([...eventsOf(run, 'channelStatus')].map(status => [status.channel, status]))
  for (const { channel, clientIs, tillIs, paymentsMax, isCrowded } of eventsOf(run, 'channel')) {
    const end = ends.get(channel)
    if (isCutShort || isCrowded || clientIs !== 'honest' || tillIs !== 'honest' || end?.by !== 'joint') continue
    inquiry.checked += 1
    if (end.index !== paymentsMax)
      inquiry.broken(`channel ${brief(channel)} is closed at ${end.index} of ${paymentsMax}`)
  }
  return inquiry.finding()
}

/** I6: auditors have their time to redeem spent tokens before the bank keeps what is left. */
const keptInTime: Checker = run => {
  const inquiry = new Inquiry('I6', 'the bank keeps the money of unspent tokens when auditors have had their time')
  const expiries = new Map<string, number>()
  for (const { refusal, signer, number, expiry } of eventsOf(run, 'record'))
    if (refusal === undefined && expiry !== undefined) expiries.set(`${signer}-${number}`, expiry)
  for (const { bank, publication, time, redemptionMs } of eventsOf(run, 'kept')) {
    inquiry.checked += 1
    const earlyMs = (expiries.get(`${bank}-${publication}`) ?? 0) + redemptionMs - time
    if (earlyMs > 0) inquiry.broken(`${bank} keeps what is left of publication ${publication} ${earlyMs} ms too early`)
  }
  inquiry.restsOn(counted(inquiry.checked, 'publication'))
  return inquiry.finding()
}

export const moneyCheckers = [
  expiredStay,
  exposureBounded,
  largeTokensWait,
  waitingDecided,
  honestNeverBlamed,
  thievesUnpaid,
  alteredCharged,
  duplicatesFounded,
  windowsKept,
  nothingDropped,
  paidToTheEnd,
  keptInTime,
]
