// Bringing a process back whatever was done to it: continued, started, and where its store is damaged or lacks votes, emptied and let rejoin.

import { join } from 'node:path'
import { readConfig } from '../../../node/common/runtime/files.ts'
import { againMs, unlessBug } from '../../load/shopper.ts'
import { openAccounts } from '../../network/accounts.ts'
import { pause } from '../../shared/waiting.ts'
import { banksLeftOut, lastStatementIn } from '../file/manifest.ts'
import { damageCodes } from './damage.ts'
import type { FaultContext } from './faults/fault.ts'

/** Milliseconds that a validator gets to find out from the others whether it may vote. */
export const votingLimitMs = 15_000

/**
 * Makes a process run in good order. A validator whose store is damaged, or that says it lacks votes, gets an empty store and the operator's
 * word that it may vote again. What cannot be put right is told, and the rules still hold for it.
 */
export async function bringBack(context: FaultContext, name: string): Promise<void> {
  const { field, lost, progress, recorder } = context
  await field.resume(name)
  // a store that was refused is refused again
  const known = field.problem(name)
  const refusal = known !== undefined && damageCodes.has(known) ? known : (await field.start(name))?.code
  if (!field.validators.includes(name)) {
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
    await field.restart(name, () => field.wipe(name))
  }
  if (lost.has(name)) return
  const state = await field.untilState(name, ['voting', 'standby', 'suspended', 'halted'], votingLimitMs)
  if (state !== 'suspended') return
  // it may be over before the observer has connected again
  recorder.see({ type: 'life', node: name, state, code: 'needs_rejoin' })
  progress(`${name} lacks votes: it rejoins`)
  await rejoin(context, name)
}

/** Waits for new certificates, and does what their parties need if an old store came in between. */
export async function finishCertifying(context: FaultContext): Promise<void> {
  const { field, purchases } = context
  await field.whenCertified()
  // an auditor cannot recover while its bank's certificate has expired
  for (const name of field.parties)
    if (['store_behind', 'unreachable'].includes(field.problem(name) ?? '')) await bringBack(context, name)
  // an old copy of a bank lacks the accounts that were opened since
  if (!field.files.banks.some(({ name }) => field.replaced.has(name))) return
  await openAccounts(field.files, [...field.newAccounts]).catch(unlessBug)
  await purchases.reopenAccounts().catch(unlessBug)
}

/** An auditor that was started while its bank was away finds out later that its store is old, and ends. */
export async function finishStoreChecks(context: FaultContext): Promise<void> {
  const { field, lost, recorder } = context
  const endsAt = performance.now() + votingLimitMs
  for (const { name } of field.files.auditors) {
    if (!field.replaced.has(name) || lost.has(name) || field.revoked.has(name)) continue
    const status = () => field.get<{ readonly isStoreChecked: boolean }>(name, '/status')
    let told = await status()
    for (; told?.isStoreChecked === false && performance.now() < endsAt; told = await status()) await pause(againMs)
    // it believes nothing under a revoked key, so it may never find out; its operator knows (docs/operators.md)
    const isBlind =
      field.unrecovered.has(name) && recorder.history.some(event => event.type === 'revoked' && event.party === name)
    if (told && !isBlind) continue
    await field.stop(name)
    if (told) await recover(context, name)
    await bringBack(context, name)
  }
}

/** Has auditors recover once more if they can now hear from a bank that they had to do without. */
export async function recoverWithAllBanks(context: FaultContext): Promise<void> {
  const { field, manifest, recorder } = context
  for (const { name } of field.files.auditors) {
    const wasWithout = lastStatementIn(manifest) === 'late' || banksLeftOut(manifest, name).length > 0
    if (!wasWithout || !field.replaced.has(name) || !field.isRunning(name)) continue
    await field.stop(name)
    const refusal = await recover(context, name, [])
    if (refusal) recorder.see({ type: 'unfinished', what: `${name} does not recover with all banks: ${refusal}` })
  }
}

/** Has a bank or an auditor take up what others hold of its lost store. Returns why it refuses, if it does. */
async function recover(
  { field, manifest, progress }: FaultContext,
  name: string,
  without = banksLeftOut(manifest, name),
): Promise<string | undefined> {
  if (field.robbed.has(name)) return 'its key is stolen'
  progress(`${name} has an old store: it recovers`)
  // an auditor may be back at the bank that it had left
  const own = readConfig(join(field.actor(name).folder, 'config.json')).raw('bank')
  const others = without.filter(bank => bank !== own)
  field.launchAs(name, { options: ['--recover', ...others.flatMap(bank => ['--without', bank])] })
  const refusal = await field.start(name)
  field.launchAs(name, undefined)
  if (!refusal) field.unrecovered.delete(name)
  return refusal?.code
}

async function rejoin({ field, recorder }: FaultContext, name: string): Promise<void> {
  let problem: string | undefined
  const refusal = await field.restart(name, async () => {
    problem = await field.allowRejoin(name)
  })
  problem ??= refusal?.message
  if (problem === undefined) {
    // with a quorum up it votes once a block is final beyond its old votes: only then the next store may be lost
    await field.untilState(name, ['voting', 'halted'], votingLimitMs)
    return
  }
  recorder.see({ type: 'unfinished', what: `${name} had failed to rejoin: ${problem}` })
}
