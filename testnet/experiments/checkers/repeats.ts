// I11: repeating a call that timed out is safe. A record has one effect and one answer, however often it is submitted.
// A record with an unknown result may be decided later, but a decided record is never refused afterwards.

import { groupBy } from '../../../node/platform/runtime/lists.ts'
import { counted } from '../../../proto/formatting.ts'
import type { Checker, TokenSpent } from '../history.ts'
import { brief, type EventOf, eventsOf, honestFinals, Inquiry } from './inquiry.ts'

const answerOf = (height: number | undefined, tokens: readonly TokenSpent[]): string =>
  `${height ?? ''} ${tokens.map(({ serial, payload, verdict, use }) => `${serial}/${payload}=${verdict}${use ?? ''}`).join(' ')}`

interface Attempt {
  readonly invoked: EventOf<'invoke'>
  readonly returned: EventOf<'return'> | undefined
}

function checkAttempts(inquiry: Inquiry, record: string, attempts: readonly Attempt[]): void {
  const decided = attempts.filter(({ returned }) => returned?.result === 'ok').map(({ returned }) => returned!)
  const [first] = decided
  if (!first) return
  for (const other of decided.slice(1))
    if (answerOf(other.height, other.tokens) !== answerOf(first.height, first.tokens))
      inquiry.broken(`record ${brief(record)}: call ${other.call} got another answer than call ${first.call}`)
  const firstAt = Math.min(...decided.map(({ at }) => at))
  for (const { invoked, returned } of attempts)
    if (returned?.result === 'refused' && invoked.at > firstAt)
      inquiry.broken(
        `record ${brief(record)}: decided at ${Math.round(firstAt)} ms, refused (${returned.code}) when it was repeated`,
      )
}

export const repeatedOnce: Checker = run => {
  const inquiry = new Inquiry('I11')
  const returns = new Map([...eventsOf(run, 'return')].map(event => [event.call, event]))
  const calls = [...eventsOf(run, 'invoke')].map(invoked => ({ invoked, returned: returns.get(invoked.call) }))
  const attempts = groupBy(calls, ({ invoked }) => invoked.record)
  let unknown = 0
  for (const [record, all] of attempts) {
    if (all.length < 2) continue
    inquiry.checked += 1
    if (all[0].returned?.result !== 'ok') unknown += 1
    checkAttempts(inquiry, record, all)
  }
  const heights = new Map<string, number>()
  for (const { height, records } of honestFinals(run))
    for (const record of records) {
      const before = heights.get(record)
      if (before !== undefined && before !== height)
        inquiry.broken(`record ${brief(record)} is final at height ${before} and again at ${height}`)
      heights.set(record, height)
    }
  inquiry.restsOn(
    `${counted(inquiry.checked, 'record')} handed in again, ${unknown} of them after an answer that did not come`,
  )
  return inquiry.finding()
}
