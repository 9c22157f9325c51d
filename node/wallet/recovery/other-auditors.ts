// Finds the auditors to which a lost wallet has moved after its backup, so that the restored wallet asks them too (U6).
//
// Limit: An auditor that stays silent keeps all restored wallets waiting, until their users return the tokens unchecked
// or the authority removes it.
import { MupibError, transientCodes } from '../../../proto/errors.ts'
import { silentMs } from '../../platform/http/client.ts'
import { toMupibError } from '../../platform/runtime/errors.ts'
import type { WalletContext } from '../context.ts'

/** Asks each other auditor for a payment that this wallet has signed, and tells it of no token. Throws if one does not answer. */
export async function findAuditorsUsed({ state, parties }: WalletContext): Promise<void> {
  const others = parties.reachable('auditor').filter(name => !state.auditorsToAsk.includes(name))
  const asking = others.map(name =>
    parties.newestPaymentAt(name, { limitMs: silentMs }).catch(cause => {
      const { code, message } = toMupibError(cause)
      const what = `${name} does not tell whether the lost wallet has paid through it: ${message}`
      throw new MupibError(transientCodes.includes(code) ? code : 'refused', what, {
        hint: `repeat mupib user recover later; if you have never used ${name}: mupib user return --unchecked`,
        cause,
      })
    }),
  )
  const payments = await Promise.all(asking)
  const used = others.filter((_, at) => payments[at])
  if (used.length > 0) await state.store.write([state.alsoAsk(used)])
}
