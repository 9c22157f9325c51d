// Runs the real till as a process, with a dishonest wrapper around its channel rules. Each of the wrapper's claims is
// submitted once, directly; the till's own claims stay honest.

import type { Output } from '../../../cli/terminal/output.ts'
import { serveVendor } from '../../../cli/till/serve.ts'
import { ChannelLedger } from '../../../node/extensions/channels/relays.ts'
import { stepVendor, type VendorContext } from '../../../node/extensions/channels/seller/vendor-rules.ts'
import { openVendorHome } from '../../../node/extensions/till.ts'
import { toMupibError } from '../../../node/platform/runtime/errors.ts'
import { createLog } from '../../../node/validator/monitoring/events.ts'
import type { ChannelClaim } from '../../../proto/channel/claims.ts'
import { pause } from '../../shared/waiting.ts'
import type { VendorRule } from './behaviour.ts'
import { dishonestVendors, lateVendors } from './index.ts'

export interface DishonestVendorOptions {
  readonly behaviour: keyof typeof dishonestVendors
}

/** Runs the till whose folder is given until SIGINT or SIGTERM. Throws what `serveVendor` throws. */
export async function runDishonestVendor(
  output: Output,
  behaviour: DishonestVendorOptions['behaviour'],
): Promise<void> {
  const home = openVendorHome(output.dir)
  const log = createLog('info', home.name)
  const ending = new AbortController()
  const ledger = new ChannelLedger(home, home.own.bank, home.own.auditors, ending.signal)
  const carry = async ({ channel, terms }: VendorContext, claim: ChannelClaim): Promise<void> => {
    if (lateVendors.has(behaviour)) await pause(terms.windowMs, ending.signal)
    try {
      await ledger.close(channel, terms, claim)
    } catch (error) {
      const { code, message } = toMupibError(error)
      log.info({ event: 'claim_failed', channel, form: claim.form, code, reason: message }, 'claim_failed')
    }
  }
  const rule: VendorRule = dishonestVendors[behaviour](stepVendor)
  const step: VendorRule = (context, state, event) => {
    const next = rule(context, state, event)
    const effects = next.effects.filter(effect => {
      if (effect.type === 'claim') void carry(context, effect.claim)
      return effect.type !== 'claim'
    })
    return { ...next, effects }
  }
  try {
    await serveVendor(output, undefined, step)
  } finally {
    ending.abort()
  }
}
