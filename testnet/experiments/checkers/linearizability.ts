// L1: the spends of every token are linearizable. That is, all records can be put in one order, each between its
// submission and its answer, in which every answer is the one that docs/specification/protocol.md prescribes.
//
// A token is consumed at most once, so the checker need not search for that order. It exists exactly if the consuming
// record fits after all records that found the token free, and before all that found it consumed. The orders of
// different tokens must also agree on the answered records.
//
// The check covers what probes spend: genuine tokens, in signed payments that each appear in one record.

import { counted } from '../../../proto/formatting.ts'
import type { Checker, Run, TokenSpent } from '../history.ts'
import { brief, eventsOf, Inquiry } from './inquiry.ts'

/**
 * What one record did to one token, at some time from `fromMs` to `toMs`. For an unanswered record, `toMs` is infinite,
 * and the record may have had no effect.
 */
export interface Spend extends Pick<TokenSpent, 'verdict' | 'reason' | 'use' | 'firstUse'> {
  readonly record: string
  readonly fromMs: number
  readonly toMs: number
}

/** Groups by token the records that may have had an effect. Repeated submissions of one record are merged. */
function spendsBySerial(run: Run): Map<string, Spend[]> {
  const returns = new Map([...eventsOf(run, 'return')].map(event => [event.call, event]))
  const records = new Map<string, { fromMs: number; toMs: number; tokens: readonly TokenSpent[] }>()
  for (const { at, call, record, tokens } of eventsOf(run, 'invoke')) {
    const returned = returns.get(call)
    // A refused call had no effect, so it does not widen the record's interval.
    if (returned?.result === 'refused') continue
    const known = records.getOrInsertComputed(record, () => ({ fromMs: at, toMs: Infinity, tokens }))
    known.fromMs = Math.min(known.fromMs, at)
    if (returned?.result !== 'ok') continue
    if (known.toMs === Infinity) known.tokens = returned.tokens
    known.toMs = Math.min(known.toMs, returned.at)
  }
  const bySerial = new Map<string, Spend[]>()
  for (const [record, { fromMs, toMs, tokens }] of records)
    for (const { serial, ...answer } of tokens)
      bySerial.getOrInsert(serial, []).push({ ...answer, record, fromMs, toMs })
  return bySerial
}

const consumes = ({ verdict, use }: Spend): boolean => verdict === '11' && use !== 'released'

/** True if one order of the spends explains all answers about a token. */
export function isLinearizable(spends: readonly Spend[]): boolean {
  if (spends.some(({ verdict, toMs }) => verdict === undefined && toMs !== Infinity)) return false
  const told = spends.filter(consumes)
  const tooLate = spends.filter(({ verdict }) => verdict === '10')
  // an expired token gets 00 whether it was consumed or not (V3)
  const isUnknown = ({ verdict, reason }: Spend): boolean => verdict === '00' && reason !== 'expired'
  const tooEarly = spends.filter(spend => isUnknown(spend) || (spend.verdict === '11' && !consumes(spend)))
  if (told.length === 0 && tooLate.length === 0) return true
  if (told.length > 1) return false
  // If no answer says that its record consumed the token, an unanswered record must have.
  const consumers = told.length > 0 ? told : spends.filter(({ verdict }) => verdict === undefined)
  return consumers.some(({ record, fromMs, toMs }) => {
    const from = tooEarly.reduce((latest, spend) => Math.max(latest, spend.fromMs), fromMs)
    const to = tooLate.reduce((first, spend) => Math.min(first, spend.toMs), toMs)
    return from <= to && tooLate.every(({ firstUse }) => firstUse === undefined || firstUse === record)
  })
}

/**
 * Returns the stage in which an answer found a token: 0 unpublished, 1 free, 2 consumed now, 3 consumed before, 4
 * expired. NaN if the answer does not tell.
 */
function stageOf(spend: Spend): number {
  if (spend.verdict === '11') return consumes(spend) ? 2 : 1
  if (spend.verdict === '10') return 3
  return spend.reason === 'unpublished' ? 0 : spend.reason === 'expired' ? 4 : Number.NaN
}

/** Returns the records that fit in no order: they are part of a cycle, or would take effect after their answer. */
function unplaceable(ofTokens: readonly (readonly Spend[])[]): Set<string> {
  const before = new Map<string, Spend[]>()
  for (const spends of ofTokens)
    for (const spend of spends) {
      const earlier = spends.filter(other => other.record !== spend.record && stageOf(other) < stageOf(spend))
      before.set(spend.record, earlier.concat(before.get(spend.record) ?? []))
    }
  const earliest = new Map<string, number>()
  const earliestMs = ({ record, fromMs }: Spend): number => {
    if (!earliest.has(record)) {
      // If a cycle leads back to this record, it reads Infinity and counts as unplaceable.
      earliest.set(record, Infinity)
      earliest.set(record, Math.max(fromMs, ...before.get(record)!.map(earliestMs)))
    }
    return earliest.get(record)!
  }
  return new Set(ofTokens.flat().flatMap(spend => (earliestMs(spend) > spend.toMs ? [spend.record] : [])))
}

const spendText = ({ record, verdict, fromMs, toMs }: Spend): string =>
  `${verdict ?? 'no answer'} by ${brief(record)} in ${Math.round(fromMs)}–${toMs === Infinity ? '…' : Math.round(toMs)} ms`

export const spendsLinearizable: Checker = run => {
  const inquiry = new Inquiry('L1')
  let concurrent = 0
  const bySerial = spendsBySerial(run)
  for (const [serial, spends] of bySerial) {
    if (spends.some(({ verdict }) => verdict !== undefined)) inquiry.checked += 1
    if (spends.length > 1) concurrent += 1
    if (!isLinearizable(spends))
      inquiry.broken(`token ${serial}: no order explains ${spends.map(spendText).join('; ')}`)
  }
  for (const record of unplaceable([...bySerial.values()]))
    inquiry.broken(`record ${brief(record)} has no place in an order of all records`)
  inquiry.restsOn(`${counted(inquiry.checked, 'spent token')}, ${concurrent} of them spent more than once`)
  return inquiry.finding()
}
