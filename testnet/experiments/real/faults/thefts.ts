// A thief has the key of a bank or an auditor. Then operators and users follow docs/operators.md.
import type { FrozenTransfer } from '../../../../cli/auditor/frozen-transfers.ts'
import { readCertificateFile } from '../../../../cli/shared/actor-home.ts'
import { atMost } from '../../../../cli/shared/timers.ts'
import { following } from '../../../../node/deadline.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { Accomplice } from '../../../load/accomplice.ts'
import { Baiter } from '../../../load/baiter.ts'
import { type Imposture, impersonate } from '../../../load/impostor.ts'
import { useStolenKey } from '../../../load/key-thief.ts'
import { pause } from '../../../shared/waiting.ts'
import { clientsOf } from '../channel-load.ts'
import { bringBack } from '../healing.ts'
import { revoke } from './certificates.ts'
import { type Begin, type FaultContext, Skipped } from './fault.ts'
import { decide, patienceMs, replaceKey } from './operators.ts'

/** The accomplice tries to collect, and the auditor's operator cancels whatever the theft has frozen. */
async function cancelFrozen({ market, recorder }: FaultContext, name: string, accomplice: Accomplice): Promise<void> {
  const paid = await accomplice.collect(market, name)
  const auditor = market.auditors.get(name)!
  const listed = await auditor<Omit<FrozenTransfer, 'amount' | 'received'>[]>('GET', '/frozen')
  // the others are paid once the books show that their vendors have delivered
  const frozen = listed.filter(({ isBooked, vendor }) => isBooked || vendor === Accomplice.vendor)
  for (const { payment } of frozen) await auditor('POST', `/frozen/${payment}/cancel`, {})
  recorder.see({ type: 'accomplice', user: accomplice.user, paid: String(paid), frozen: frozen.length })
}

/** Lies to honest users, to services and to the clients of channels. Cheats and probes would not ask again, so their tokens could not be counted. */
function lie(context: FaultContext, theft: Pick<Imposture, 'owner' | 'lies' | 'random' | 'signal'>): Promise<void> {
  const { field, purchases, recorder, manifest } = context
  const { banks, auditors, vendors } = field.files
  const others = [...banks, ...auditors, ...vendors, ...clientsOf(field)].filter(
    ({ name }) => name !== theft.owner.name,
  )
  const victims = new Map([
    ...purchases.honest.map(({ home, name }) => [home.fingerprint, name] as const),
    ...others.map(one => [readCertificateFile(one.certificateFile).facts.fingerprint, one.name] as const),
  ])
  field.lastSteps.push(async () => {
    const recovered = Promise.all(purchases.honest.map(user => user.recoverFromTheft()))
    if (!(await atMost(patienceMs(manifest), recovered)))
      throw new MupibError('timeout', 'wallets still wait for the tokens that a thief has held up; lower paymentTime')
  })
  return impersonate({ ...theft, victims, see: seen => recorder.see(seen) })
}

export const stealKey: Begin<'stealKey'> = async (context, fault) => {
  const { member, tricks, accomplice: hasAccomplice, bait, lies, lingers } = fault
  const { field, purchases, random, recorder, signal } = context
  if (field.robbed.has(member)) throw new Skipped(`the stolen key of ${member} is not replaced yet`)
  const [revoked, left] = [following(signal), following(signal)]
  const onRecord = (record: string): void => recorder.see({ type: 'stolen', record })
  const owner = field.actor(member)
  const accomplice = hasAccomplice && owner.kind === 'auditor' ? await Accomplice.create(field.files) : undefined
  if (accomplice) field.lastSteps.push(() => cancelFrozen(context, member, accomplice))
  const openUser = () => purchases.addCheat('baiter', member)
  const baiter = bait && owner.kind === 'auditor' ? new Baiter(context.market, openUser) : undefined
  if (baiter) field.lastSteps.push(async () => recorder.see({ type: 'bait', ...(await baiter.spend()) }))
  const theft = { owner, users: purchases.honest, tricks, accomplice, baiter, random, onRecord }
  field.robbed.add(member)
  const noteBug = (error: unknown): void => recorder.see({ type: 'bug', node: 'thief', text: String(error) })
  const using = useStolenKey(field.files, { ...theft, signal: revoked.signal }).catch(noteBug)
  const lying = lies.length > 0 ? lie(context, { owner, lies, random, signal: left.signal }).catch(noteBug) : undefined
  // an auditor may not notice a thief's transfers or answers by itself
  const mustRecover = baiter !== undefined || lying !== undefined
  const end = async (): Promise<void> => {
    await revoke(context, { action: 'revoke', member })
    decide(context, member, 'admission', async asking => {
      revoked.abort()
      field.giveUpStart(member)
      if (lingers === undefined) left.abort()
      await using
      if (mustRecover) field.launchAs(member, { options: ['--recover'] })
      await replaceKey(context, asking, member)
      if (lingers !== undefined) await pause(lingers, signal)
      left.abort()
      await lying
      field.robbed.delete(member)
      await bringBack(context, member)
      if (mustRecover && field.pid(member) !== undefined) field.launchAs(member, undefined)
      return `${member} has another key`
    })
  }
  return { nodes: [member], text: `a thief uses the key of ${member}`, end }
}
