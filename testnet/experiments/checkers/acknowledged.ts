// I3: at the end, every sound node returns, unchanged, each verdict that a client was given. When a till or an auditor
// crashes, its store holds every answer that it gave a user. When a bank crashes, its store holds every transfer and
// redemption that it confirmed; this is checked only for auditors that can be asked.

import { groupBy } from '../../../node/platform/runtime/lists.ts'
import { counted } from '../../../proto/formatting.ts'
import type { Checker } from '../history.ts'
import { brief, eventsOf, Inquiry, soundOf } from './inquiry.ts'

export const acknowledgedSurvive: Checker = run => {
  const inquiry = new Inquiry('I3')
  const answers = new Map<string, { readonly answer: string; readonly client: string }>()
  for (const { client, record, answer } of eventsOf(run, 'acknowledged')) {
    const before = answers.get(record)
    if (!before) answers.set(record, { answer, client })
    else if (before.answer !== answer)
      inquiry.broken(`record ${brief(record)}: ${before.client} and ${client} were given different answers`)
  }
  for (const { node, payments, lacking } of eventsOf(run, 'promised')) {
    inquiry.checked += payments
    for (const what of lacking) inquiry.broken(`${node} died and lacks ${what}`)
  }
  const reads = groupBy(eventsOf(run, 'read'), ({ node }) => node)
  const sound = soundOf(run)
  // a run that was broken off before the last reads has nothing to compare
  if (reads.size === 0) return inquiry.finding()
  for (const node of sound) {
    const ofNode = new Map(reads.get(node)?.map(({ record, answer }) => [record, answer]))
    if (ofNode.size === 0) {
      if (answers.size > 0) inquiry.broken(`${node} was not read at the end`)
      continue
    }
    const pruned = new Set(reads.get(node)?.flatMap(({ record, isPruned }) => (isPruned ? [record] : [])))
    for (const [record, { answer, client }] of answers) {
      inquiry.checked += 1
      const read = ofNode.get(record)
      if (read === answer || pruned.has(record)) continue
      const what = read === undefined ? 'does not have it' : `answers ${brief(read)}`
      inquiry.broken(`record ${brief(record)}, acknowledged to ${client} as ${brief(answer)}: ${node} ${what}`)
    }
  }
  inquiry.restsOn(`${counted(answers.size, 'record')} read from ${counted(sound.length, 'node')}`)
  return inquiry.finding()
}
