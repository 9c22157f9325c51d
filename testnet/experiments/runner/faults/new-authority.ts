// The fault `replaceAuthority`, which follows the steps of docs/operating/membership.md.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { certify } from '../../../../cli/authority/certify.ts'
import { createAuthority } from '../../../../cli/authority/create.ts'
import { takeOver } from '../../../../cli/authority/take-over.ts'
import { readCertificates, writeBatch } from '../../../../cli/bank/round-files.ts'
import { renew } from '../../../../node/authority/authority.ts'
import type { Batch } from '../../../../node/extensions/joining/round.ts'
import { readCertificateFile } from '../../../../node/party/party-home.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { bankOperator } from '../../../network/accounts.ts'
import { charterAuthority } from '../../../network/ceremony.ts'
import type { Actor } from '../../../network/folders.ts'
import { type Begin, type FaultContext, nothingToEnd } from './fault.ts'
import { type Asking, certificateIn, decide, insist, patienceMs } from './operators.ts'

/** Longer than the time before its end at which a round renews a certificate. */
const days = 730

export const replaceAuthority: Begin<'replaceAuthority'> = async (context, { cutOff, lost }) => {
  const { supervisor, manifest } = context
  // Other decisions of the authority wait, because its folder changes hands.
  const others = new Set([
    ...supervisor.parties,
    'savers',
    ...manifest.faults.flatMap(fault => ('member' in fault ? [fault.member] : [])),
  ])
  decide(context, 'validators', 'new authority', asking =>
    [...others].reduce(
      (work, name) => () => supervisor.certifying.run(name, work),
      () => replace(context, asking, cutOff, lost),
    )(),
  )
  return { nodes: [], text: `the authority is replaced${cutOff ? ' and cut off' : ''}`, end: nothingToEnd }
}

async function replace(context: FaultContext, asking: Asking, cutOff: boolean, isLost: boolean): Promise<string> {
  const { supervisor, manifest, random, progress, signal } = context
  const { files } = supervisor
  const isActive = (name: string): boolean => !supervisor.revoked.has(name)
  const members = supervisor.parties
    .filter(isActive)
    .map(name => supervisor.actor(name))
    .filter(({ kind }) => kind === 'bank' || kind === 'auditor')
  const fresh = path.join(files.dir, `authority-${random.uint32()}`)
  await createAuthority('authority', fresh)
  const options = { limitMs: patienceMs(manifest), progress, signal }
  const edits = { authority: certificateIn(fresh), cutOff }
  await insist(() => charterAuthority(files, edits, members[0]!.folder, options), context)

  const earlier = `${fresh}-before`
  fs.renameSync(files.authorityFolder, earlier)
  fs.renameSync(fresh, files.authorityFolder)
  const taken = await takeOver(asking, isLost ? undefined : earlier)
  for (const { name, certificateFile } of members.filter(({ name }) => taken.renew.includes(name))) {
    await renew(asking, name, { days, out: certificateFile })
    // Nobody can pay until the member has its certificate, so its operator does not wait for it to look.
    if (cutOff) await supervisor.restart(name, () => {})
  }
  for (const bank of members.filter(({ kind }) => kind === 'bank'))
    await insist(() => round(context, asking, bank, isLost), context)
  if (cutOff)
    await insist(
      async () =>
        checkRenewed(
          files.vendors.filter(({ name }) => isActive(name)),
          taken.authority,
        ),
      context,
    )
  return `${taken.authority} is the authority`
}

async function round({ supervisor }: FaultContext, asking: Asking, bank: Actor, trustBatch: boolean): Promise<void> {
  const [batchFile, out] = [path.join(bank.folder, 'batch.json'), path.join(bank.folder, 'certificates.json')]
  const call = bankOperator(supervisor.files, bank)
  const batch = await call<Batch>('POST', '/applications', { approved: [] })
  writeBatch(batchFile, batch.network, batch)
  await certify(asking, batchFile, { out, days, trustBatch }, () => {})
  const certificates = readCertificates(out, batch.network)
  if (certificates.length > 0) await call('POST', '/admissions', { certificates })
}

/** Throws `too_early` until each till has fetched its certificate from its bank. */
function checkRenewed(vendors: readonly Actor[], root: string): void {
  const waiting = vendors.find(({ certificateFile }) => !readCertificateFile(certificateFile).issuer.includes(root))
  if (waiting) throw new MupibError('too_early', `${waiting.name} has no certificate of the new authority`)
}
