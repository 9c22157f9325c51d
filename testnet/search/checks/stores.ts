// Rules for what a store keeps across the death of its process.

import { counted } from '../../../proto/formatting.ts'
import { brief, eventsOf, Inquiry } from '../../experiments/checkers/inquiry.ts'
import type { Checker, Run } from '../../experiments/history.ts'
import { damageCodes } from '../../experiments/runner/damage.ts'
import { floodClient } from '../../load/flood-records.ts'

const harmsStores: readonly string[] = ['flipBit', 'tornTail', 'oldSnapshot', 'wipe', 'stealKey']

/** Returns the beginnings of faults that damaged or replaced stores, or put the ledger ahead of them. */
const harmsIn = (run: Run) =>
  [...eventsOf(run, 'fault')].filter(({ action, edge }) => harmsStores.includes(action) && edge === 'begins')

/** Returns whose stores those were. */
export const harmedIn = (run: Run): ReadonlySet<string> => new Set(harmsIn(run).flatMap(({ nodes }) => nodes))

export const isAuditorHarmed = (run: Run): boolean => [...harmedIn(run)].some(name => name.startsWith('auditor'))

/** I7 for banks and auditors: what is persisted before it is submitted is never signed under the same number again. */
const numbersOnce: Checker = run => {
  const inquiry = new Inquiry('I7', 'no bank or auditor signs two records under one number')
  const losses = harmsIn(run)
  const decidedAt = new Map<string, number>()
  for (const { at, signer, kind, user = '', number, refusal, digest } of eventsOf(run, 'record')) {
    inquiry.checked += 1
    const place = `${signer} ${kind} ${user} ${number}`
    if (refusal === undefined) decidedAt.set(place, at)
    if (refusal !== 'number_used' || signer === floodClient) continue
    // A party that has lost its store cannot learn of its own records that were still undecided.
    if (losses.some(loss => loss.nodes.includes(signer) && loss.at < decidedAt.get(place)!)) continue
    inquiry.broken(`${signer} signed ${kind} ${number} once more: ${brief(digest)} was refused for it`)
  }
  inquiry.restsOn(counted(inquiry.checked, 'record'))
  return inquiry.finding()
}

/** Error codes with which a process may refuse to start, but only if its store was damaged or replaced. */
const storeCodes: readonly (string | undefined)[] = ['store_behind', 'conflict', 'bug', ...damageCodes]

const dismisses: readonly string[] = ['revoke', 'remove', 'stealKey']

/** I4: a process that stops or crashes with an intact store starts again. */
const startsAgain: Checker = run => {
  const inquiry = new Inquiry('I4', 'a process starts again after whatever ended it')
  const harmed = harmedIn(run)
  const dismissed = [...eventsOf(run, 'fault')].flatMap(({ action, nodes }) =>
    dismisses.includes(action) ? nodes : [],
  )
  for (const { node, state, code } of eventsOf(run, 'life')) {
    if (state === 'starts') inquiry.checked += 1
    if (state === 'suspended' && !harmed.has(node)) inquiry.broken(`${node} lacks a vote that it has sent`)
    const isEnd = state === 'refuses' || state === 'ends'
    const isUnfounded =
      code === 'bad_certificate' ? !dismissed.includes(node) : storeCodes.includes(code) && !harmed.has(node)
    if (isEnd && isUnfounded) inquiry.broken(`${node} ${state}: ${code}`)
  }
  inquiry.restsOn(counted(inquiry.checked, 'start'))
  return inquiry.finding()
}

/** I7: a validator that votes with a permission to rejoin in its store has passed over its suspension, or would pass over its next. */
const rejoinsOnce: Checker = run => {
  const inquiry = new Inquiry('I7', 'a permission to rejoin ends with the rejoin')
  const lives = [...eventsOf(run, 'life')].filter(({ state }) => state === 'starts' || state === 'votes')
  for (const { node, mayRejoin } of eventsOf(run, 'store')) {
    inquiry.checked += 1
    if (mayRejoin && lives.findLast(life => life.node === node)?.state === 'votes')
      inquiry.broken(`the store of ${node} may still rejoin`)
  }
  return inquiry.finding()
}

export const storeCheckers = [numbersOnce, startsAgain, rejoinsOnce]
