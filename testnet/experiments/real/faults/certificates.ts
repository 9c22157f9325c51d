// Certificates that change in mid-load, by the steps of docs/operators.md.

import * as fs from 'node:fs'
import * as path from 'node:path'
import * as authority from '../../../../cli/authority/authority.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { againMs, unlessBug } from '../../../load/shopper.ts'
import { openAccounts } from '../../../network/accounts.ts'
import type { Actor } from '../../../network/folders.ts'
import { acceptAuditor } from '../../../network/vendors.ts'
import { pause } from '../../../shared/waiting.ts'
import { type Begin, type FaultContext, nothingToEnd } from './fault.ts'

const authorityLimitMs = 60_000

type Asking = Parameters<typeof authority.revoke>[0]

/** Has the authority decide about a member, after what was asked before. Without a quorum it takes until there is one again: no fault waits for that. */
function decide(
  { field, progress, recorder, signal }: FaultContext,
  member: string,
  what: string,
  work: (asking: Asking) => Promise<string>,
): void {
  const asking = { dir: field.files.dir, limitMs: authorityLimitMs, progress: () => {} }
  // a command that another one overtook says to repeat it
  const ask = (): Promise<string> =>
    work(asking).catch(async (error: unknown) => {
      if (unlessBug(error).code !== 'already_running' || signal.aborted) throw error
      await pause(againMs, signal)
      return ask()
    })
  field.certifying.run(member, ask).then(progress, (error: unknown) => {
    if (signal.aborted) return
    const isBug = !(error instanceof MupibError) || error.code === 'bug'
    if (isBug) recorder.see({ type: 'bug', node: 'authority', text: String(error) })
    progress(`the ${what} of ${member} failed: ${(error as Error).message}`)
  })
}

export const revoke: Begin<'revoke'> = async (context, { member }) => {
  decide(context, member, 'revocation', async asking => {
    const { height } = await authority.revoke(asking, member, 'experiment')
    context.field.revoked.add(member)
    return `the certificate of ${member} is revoked at height ${height}`
  })
  return { nodes: [member], text: `certificate of ${member} revoked`, end: nothingToEnd }
}

export const renew: Begin<'renew'> = async (context, { member }) => {
  const { field } = context
  decide(context, member, 'renewal', async asking => {
    const { file, height } = await authority.renew(asking, member, { days: 30 })
    await field.restart(member, () => fs.copyFileSync(file, field.actor(member).certificateFile))
    return `${member} has had another certificate since height ${height}`
  })
  return { nodes: [member], text: `certificate of ${member} renewed`, end: nothingToEnd }
}

export const admit: Begin<'admit'> = async (context, { member }) => {
  const { field, random } = context
  decide(context, member, 'admission', async asking => {
    const { kind, folder } = field.actor(member)
    const out = path.join(folder, `new-${random.word()}`)
    await authority.issue(asking, member, { role: kind === 'bank' ? kind : 'auditor', out, days: 30 })
    const { height } = await authority.admit(asking, path.join(out, 'certificate.pem'), {})
    field.revoked.delete(member)
    await field.restart(member, () => {
      for (const file of ['key.json', 'certificate.pem']) fs.renameSync(path.join(out, file), path.join(folder, file))
    })
    return `${member} has had another key since height ${height}`
  })
  return { nodes: [member], text: `${member} admitted with a new key`, end: nothingToEnd }
}

/** Repeats a step of an operator while somebody whom it needs is away. */
async function insist(step: () => Promise<void>, signal: AbortSignal): Promise<void> {
  const endsAt = performance.now() + authorityLimitMs
  for (let failure = await step().catch(unlessBug); failure; failure = await step().catch(unlessBug)) {
    if (signal.aborted || performance.now() > endsAt) throw failure
    await pause(againMs, signal)
  }
}

/** The steps of docs/operators.md, and then a new user. */
export const join: Begin<'join'> = async (context, { member }) => {
  const { field, purchases, signal } = context
  decide(context, member, 'admission', async asking => {
    const actor = field.actor(member)
    const { height } = await authority.admit(asking, actor.certificateFile, {})
    await insist(() => openAccounts(field.files, [actor]), signal)
    await insist(() => field.join(member), signal)
    const accept = async (vendor: Actor): Promise<void> => {
      const refusal = await field.restart(vendor.name, () => acceptAuditor(vendor, member))
      if (refusal) throw refusal
    }
    await Promise.all(field.files.vendors.map(vendor => insist(() => accept(vendor), signal)))
    await insist(() => purchases.addUserOf(member), signal)
    return `${member} has been a member since height ${height}`
  })
  return { nodes: [member], text: `${member} joins`, end: nothingToEnd }
}
