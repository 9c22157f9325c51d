// L1: the spends of every token are linearizable: there is one order of all records, each placed between its being handed in and its being answered, in
// which every answer is what docs/reference/protocol.md gives. A token is consumed once at most, so no order has to be searched for: there is one exactly if a
// moment is left for the record that consumed it, after all that found the token free and before all that found it consumed. The orders of all
// tokens must also agree on the answered records. This is for what probes spend: genuine tokens, in signed payments that are in one record each.
import type { Checker, Run, TokenSpent } from '../history.ts'
import { brief, counted, eventsOf, Inquiry } from './inquiry.ts'

/** What one record did to one token. It took effect in this stretch; a record without an answer has no end, and need not have happened. */
export interface Spend extends Pick<TokenSpent, 'verdict' | 'reason' | 'use' | 'firstUse'> {
  readonly record: string
  readonly fromMs: number
  readonly toMs: number
}

/** Records that may have had an effect, each with all calls that handed it in, by the tokens that they spend. */
function spendsBySerial(run: Run): Map<string, Spend[]> {
  const returns = new Map([...eventsOf(run, 'return')].map(event => [event.call, event]))
  const records = new Map<string, { fromMs: number; toMs: number; tokens: readonly TokenSpent[] }>()
  for (const { at, call, record, tokens } of eventsOf(run, 'invoke')) {
    const returned = returns.get(call)
    // a refused call had no effect, so that it widens nothing
    if (returned?.result === 'refused') continue
    const known = records.get(record) ?? { fromMs: at, toMs: Infinity, tokens }
    records.set(record, known)
    known.fromMs = Math.min(known.fromMs, at)
    if (returned?.result !== 'ok') continue
    if (known.toMs === Infinity) known.tokens = returned.tokens
    known.toMs = Math.min(known.toMs, returned.at)
  }
  const bySerial = new Map<string, Spend[]>()
  for (const [record, { fromMs, toMs, tokens }] of records)
    for (const { serial, ...answer } of tokens)
      bySerial.set(serial, [...(bySerial.get(serial) ?? []), { ...answer, record, fromMs, toMs }])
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
  // if nobody was told that it consumed the token, one that got no answer did
  const consumers = told.length > 0 ? told : spends.filter(({ verdict }) => verdict === undefined)
  return consumers.some(({ record, fromMs, toMs }) => {
    const from = tooEarly.reduce((latest, spend) => Math.max(latest, spend.fromMs), fromMs)
    const to = tooLate.reduce((first, spend) => Math.min(first, spend.toMs), toMs)
    return from <= to && tooLate.every(({ firstUse }) => firstUse === undefined || firstUse === record)
  })
}

/** Returns how far in its life an answer has found a token: unpublished, free, consumed now or before, expired. NaN if it does not say. */
function stageOf(spend: Spend): number {
  if (spend.verdict === '11') return consumes(spend) ? 2 : 1
  if (spend.verdict === '10') return 3
  return spend.reason === 'unpublished' ? 0 : spend.reason === 'expired' ? 4 : Number.NaN
}

/** Returns the records that would have to take effect after themselves, or after their answer. */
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
      // what a cycle finds when it comes back here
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
  const inquiry = new Inquiry('L1', 'the spends of every token are linearizable')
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
