// Brings a process back after any fault: resumes it, starts it, and, if its store is damaged or lacks votes, has it
// recover or rejoin.

import { join } from 'node:path'
import { readConfig } from '../../../node/platform/runtime/files.ts'
import { againMs } from '../../load/shopper.ts'
import { pause } from '../../shared/waiting.ts'
import { banksLeftOut, lastStatementIn } from '../file/manifest.ts'
import { damageCodes } from './damage.ts'
import type { FaultContext } from './faults/fault.ts'

/** Milliseconds that a validator gets to find out from the others whether it may vote. */
export const votingLimitMs = 15_000

/**
 * Gets a process running again. A validator with a damaged store gets an empty one, and one that lacks votes rejoins.
 * If the process cannot be repaired, the run reports that and still checks the rules for it.
 */
export async function bringBack(context: FaultContext, name: string): Promise<void> {
  const { supervisor, lost, progress, recorder } = context
  await supervisor.resume(name)
  // Do not retry a store that the process has already refused as damaged.
  const known = supervisor.problem(name)
  const refusal = known !== undefined && damageCodes.has(known) ? known : (await supervisor.start(name))?.code
  if (!supervisor.validators.includes(name)) {
    const last = refusal === 'store_behind' ? await recover(context, name) : refusal
    if (last) progress(`${name} does not start: ${last}`)
    return
  }
  if (refusal) {
    if (!damageCodes.has(refusal)) {
      progress(`${name} does not start: ${refusal}`)
      return
    }
    progress(`${name} refuses its store: it gets an empty one`)
    await supervisor.restart(name, () => {
      supervisor.wipe(name)
      return markLoss(context, name)
    })
  }
  if (lost.has(name)) return
  const state = await supervisor.untilState(name, ['voting', 'standby', 'suspended', 'halted'], votingLimitMs)
  if (state !== 'suspended') return
  // Record the suspension here, because it may end before the observer has reconnected.
  recorder.see({ type: 'life', node: name, state, code: 'needs_rejoin' })
  progress(`${name} lacks votes: it rejoins`)
  await rejoin(context, name)
}

/** Waits for pending changes of certificates, and then repairs the parties that got an old store meanwhile. */
export async function finishCertifying(context: FaultContext): Promise<void> {
  const { supervisor } = context
  await supervisor.whenCertified()
  // an auditor cannot recover while its bank's certificate has expired
  for (const name of supervisor.parties)
    if (['store_behind', 'unreachable'].includes(supervisor.problem(name) ?? '')) await bringBack(context, name)
}

/**
 * Waits until auditors with a replaced store have checked it. One that started while its bank was down notices an old
 * store late, and exits.
 */
export async function finishStoreChecks(context: FaultContext): Promise<void> {
  const { supervisor, lost, recorder } = context
  const endsAt = performance.now() + votingLimitMs
  for (const { name } of supervisor.files.auditors) {
    if (!supervisor.replaced.has(name) || lost.has(name) || supervisor.revoked.has(name)) continue
    const status = () => supervisor.get<{ readonly isStoreChecked: boolean }>(name, '/status')
    let told = await status()
    for (; told?.isStoreChecked === false && performance.now() < endsAt; told = await status()) await pause(againMs)
    // An auditor trusts nothing signed with its revoked key, so it may never notice the old store. Its operator must
    // start the recovery (docs/operating/stolen-keys.md).
    const isBlind =
      supervisor.unrecovered.has(name) &&
      recorder.history.some(event => event.type === 'revoked' && event.party === name)
    if (told && !isBlind) continue
    await supervisor.stop(name)
    if (told) await recover(context, name)
    await bringBack(context, name)
  }
}

/** Has auditors recover again if a bank that their first recovery left out is now available. */
export async function recoverWithAllBanks(context: FaultContext): Promise<void> {
  const { supervisor, manifest, recorder } = context
  for (const { name } of supervisor.files.auditors) {
    const wasWithout = lastStatementIn(manifest) === 'late' || banksLeftOut(manifest, name).length > 0
    if (!wasWithout || !supervisor.replaced.has(name) || !supervisor.isRunning(name)) continue
    await supervisor.stop(name)
    const refusal = await recover(context, name, [])
    if (refusal) recorder.see({ type: 'unfinished', what: `${name} does not recover with all banks: ${refusal}` })
  }
}

/**
 * Restarts a bank or an auditor with `--recover`, to rebuild its lost store from other parties. Returns the reason if
 * that fails.
 */
async function recover(
  { supervisor, manifest, progress }: FaultContext,
  name: string,
  without = banksLeftOut(manifest, name),
): Promise<string | undefined> {
  if (supervisor.robbed.has(name)) return 'its key is stolen'
  progress(`${name} has an old store: it recovers`)
  // Never leave out the auditor's own bank: the auditor may have switched back to it.
  const own = readConfig(join(supervisor.actor(name).folder, 'config.json')).raw('bank')
  const others = without.filter(bank => bank !== own)
  supervisor.launchAs(name, { options: ['--recover', ...others.flatMap(bank => ['--without', bank])] })
  let refusal = await supervisor.start(name)
  // A bank's copy may have a booking that was lost, unconfirmed, with an earlier store. Its operator then does without a copy.
  if (refusal?.message.includes('cannot be recovered')) {
    supervisor.wipe(name)
    refusal = await supervisor.start(name)
  }
  supervisor.launchAs(name, undefined)
  if (!refusal) supervisor.unrecovered.delete(name)
  return refusal?.code
}

/** Runs `node rejoin` for a stopped validator. Returns false for a standby or another party, which have lost no votes. */
export async function markLoss({ supervisor, recorder }: FaultContext, name: string): Promise<boolean> {
  // The command refuses the only node of a network, which has nobody to ask.
  if (!supervisor.validators.includes(name) || supervisor.validators.length === 1) return false
  if ((await supervisor.farthest())?.validators.includes(name) === false) return false
  const problem = await supervisor.allowRejoin(name)
  if (problem !== undefined) recorder.see({ type: 'unfinished', what: `${name} had failed to rejoin: ${problem}` })
  return problem === undefined
}

async function rejoin(context: FaultContext, name: string): Promise<void> {
  const { supervisor, recorder } = context
  // A validator that is marked already only waits for the others, and needs no restart.
  const isMarked = (await supervisor.status(name))?.mayRejoin !== false
  const refusal = isMarked ? undefined : await supervisor.restart(name, () => markLoss(context, name))
  if (refusal) recorder.see({ type: 'unfinished', what: `${name} had failed to rejoin: ${refusal.message}` })
  // Only once it votes again may the run destroy another store.
  else await supervisor.untilState(name, ['voting', 'halted'], votingLimitMs)
}
