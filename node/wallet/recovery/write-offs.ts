// After one of a bank's keys is revoked, asks the bank again about the tokens that were written off on its word,
// because a thief of that key may have given the answer (U9).

import { bytesEqual } from '../../../proto/bytes.ts'
import type { LooseToken } from '../../../proto/token.ts'
import { partsOf, sendParts } from '../../platform/runtime/parts.ts'
import type { WalletContext } from '../context.ts'
import type { KeyEpoch, PaymentEntry, WriteOff } from '../entries.ts'
import { signReturn } from '../returns.ts'
import { tokenName } from '../rules.ts'
import { statesAt } from './restored.ts'

/**
 * Returns the present epoch of every bank that has had a key revoked. Former banks are included, because a user returns
 * tokens to a bank just before leaving it.
 */
const robbedBanks = ({ home, state }: Pick<WalletContext, 'home' | 'state'>): KeyEpoch[] =>
  home.members
    .all('bank')
    .filter(({ hasEnded }) => !hasEnded)
    .map(({ name }) => state.keyEpochOf(name))
    .filter(({ revoked }) => revoked > 0)

/** Returns the name of a bank that has yet to be asked again, if there is one. */
export async function bankToAskAgain(context: Pick<WalletContext, 'home' | 'state'>): Promise<string | undefined> {
  for (const epoch of robbedBanks(context))
    if ((await context.state.store.writeOffs(epoch, 1)).length > 0) return epoch.bank
  return undefined
}

/** Puts back the tokens that their banks do not call used. If a bank fails, throws that after all banks were asked. */
export async function reviewWriteOffs(context: WalletContext): Promise<void> {
  for (const ended of await Promise.allSettled(robbedBanks(context).map(epoch => reviewAt(context, epoch))))
    if (ended.status === 'rejected') throw ended.reason
}

async function reviewAt(context: WalletContext, { bank, revoked }: KeyEpoch): Promise<void> {
  await context.state.written()
  const due = await context.state.store.writeOffs({ bank, revoked })
  await sendParts(partsOf(due, 1), ([writeOff]) => review(context, writeOff!, revoked))
}

async function review(context: WalletContext, writeOff: WriteOff, revoked: number): Promise<void> {
  const { home, state } = context
  const { store } = state
  const { tokens, returnedAt, auditors = [] } = writeOff
  const dropped = store.dropWriteOff(writeOff)
  const hasValue = tokens.some(({ group }) => group.expiry > Date.now() && bytesEqual(group.holder, home.key.publicKey))
  if (!hasValue) return store.write([dropped])
  const states = await statesAt(context, 'bank', tokens)
  const used = tokens.filter((_, at) => states[at] === 'consumed')
  const unused = tokens.filter((_, at) => states[at] !== 'consumed')
  // Tokens that are still called used get a write-off in the new epoch, because the next key can be stolen too.
  const renewed = [dropped, ...store.putWriteOff({ ...writeOff, revoked, tokens: used })]
  if (unused.length === 0) return store.write(renewed)
  const voided = paymentsWith(context, unused[0]!).map(paid => ({ ...paid, state: 'declined' }) as const)
  const arrival = { type: 'receive', as: 'unchecked' } as const
  if (returnedAt === undefined)
    return state.record(voided, { ...arrival, tokens: unused }, [state.alsoAsk(auditors), ...renewed])
  // Sign the return with its original time, so that the bank recognizes it if it did receive it.
  const entry = signReturn(home, state.nextNumber(), tokens, returnedAt)
  await state.record(
    [...voided, entry],
    [
      { ...arrival, tokens },
      { type: 'return', to: entry.digest, tokens },
    ],
    [dropped],
  )
}

/** Returns the payments that count as paid because the bank called this token used (`endStrandedPayment`). */
const paymentsWith = ({ state }: WalletContext, token: LooseToken): PaymentEntry[] =>
  state.openEntries
    .filter(entry => entry.kind === 'payment')
    .filter(({ payment }) => payment.tokens.some(each => tokenName(each) === tokenName(token)))
