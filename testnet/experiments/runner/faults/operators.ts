// Steps of operators and of the authority that several faults need. They go on while other faults last.
import * as fs from 'node:fs'
import * as path from 'node:path'
import * as authority from '../../../../node/authority/authority.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { againMs, unlessBug } from '../../../load/shopper.ts'
import { openAccounts } from '../../../network/accounts.ts'
import { type Actor, editConfig } from '../../../network/folders.ts'
import { jsonLines } from '../../../network/logs.ts'
import { pause } from '../../../shared/waiting.ts'
import type { Manifest } from '../../file/manifest.ts'
import type { FaultContext } from './fault.ts'

/** An operator waits until the faults are over, and a minute more. */
export const patienceMs = ({ phases }: Manifest): number => phases.faults + 60_000

export type Asking = Parameters<typeof authority.revoke>[0]

/**
 * Queues a decision of the authority about a member, behind earlier ones about that member. It runs in the background,
 * because without a quorum it waits until the faults end.
 */
export function decide(
  { manifest, supervisor, progress, recorder, signal }: FaultContext,
  member: string,
  what: string,
  work: (asking: Asking) => Promise<string>,
): void {
  const asking = { dir: supervisor.files.dir, limitMs: patienceMs(manifest), progress: () => {} }
  // If another command of the authority got in first, this one fails with `already_running` and must be repeated.
  const ask = (): Promise<string> =>
    work(asking).catch(async (error: unknown) => {
      if (unlessBug(error).code !== 'already_running' || signal.aborted) throw error
      await pause(againMs, signal)
      return ask()
    })
  supervisor.certifying.run(member, ask).then(progress, (error: unknown) => {
    if (signal.aborted) return
    const isBug = !(error instanceof MupibError) || error.code === 'bug'
    if (isBug) recorder.see({ type: 'bug', node: 'authority', text: String(error) })
    const failure = `the ${what} of ${member} failed: ${(error as Error).message}`
    recorder.see({ type: 'unfinished', what: failure })
    progress(failure)
  })
}

export const month = { days: 30 }

/** Banks and auditors are members of the ledger. Of vendors and users it knows only that they were revoked. */
export const isMember = (name: string): boolean => !/^(vendor|till|client|user)/.test(name)

export const certificateIn = (folder: string): string => path.join(folder, 'certificate.pem')

/** Keeps a bank's old key in `formerKeys`. A recovery needs it for the tokens that it signed. */
function keepFormerKey({ folder, keyFile, configFile, logFile }: Actor, file: string, isStolen: boolean): void {
  const published = jsonLines<{ event: string; publication: number }>(logFile).filter(
    ({ event }) => event === 'published',
  )
  const upTo = isStolen
    ? published.reduce((most, { publication }) => Math.max(most, publication), 0)
    : Number.MAX_SAFE_INTEGER
  fs.renameSync(keyFile, path.join(folder, file))
  editConfig<{ formerKeys?: object[] }>(configFile, ({ formerKeys = [] }) => ({
    formerKeys: [...formerKeys, { key: file, upTo }],
  }))
}

/** A bank, an auditor or a vendor goes on with a new key, and with its store. */
export async function replaceKey(context: FaultContext, asking: Asking, name: string): Promise<void> {
  const { supervisor, random } = context
  const { kind, folder } = supervisor.actor(name)
  const out = path.join(folder, `new-${random.uint32()}`)
  await authority.issue(asking, name, { role: kind === 'bank' || kind === 'vendor' ? kind : 'auditor', out, ...month })
  if (isMember(name)) await authority.admit(asking, certificateIn(out), {})
  else await insist(() => openAccounts(supervisor.files, [{ kind, certificateFile: certificateIn(out) }]), context)
  await supervisor.restart(name, () => {
    // Clear the mark only now. Until here another fault may start the party with its old key, and that start must fail
    // fast.
    supervisor.revoked.delete(name)
    if (kind === 'bank')
      keepFormerKey(supervisor.actor(name), `${path.basename(out)}.json`, supervisor.robbed.has(name))
    for (const file of ['key.json', 'certificate.pem']) fs.renameSync(path.join(out, file), path.join(folder, file))
  })
}

/**
 * Retries an operator's step until it succeeds, since a party that it needs may be down. Gives up after `patienceMs`.
 */
export async function insist(step: () => Promise<void>, { manifest, signal }: FaultContext): Promise<void> {
  const endsAt = performance.now() + patienceMs(manifest)
  for (let failure = await step().catch(unlessBug); failure; failure = await step().catch(unlessBug)) {
    if (signal.aborted || performance.now() > endsAt) throw failure
    await pause(againMs, signal)
  }
}
