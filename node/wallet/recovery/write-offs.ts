// Asks the bank again about tokens that ended on its word, once one of its keys is revoked: a thief may have answered (U9).

import { bytesEqual } from '../../../proto/bytes.ts'
import type { LooseToken } from '../../../proto/token.ts'
import { partsOf, sendParts } from '../../common/runtime/parts.ts'
import type { BanksWord, PaymentEntry, WriteOff } from '../entries.ts'
import { signReturn } from '../returns.ts'
import { tokenName } from '../rules.ts'
import type { WalletContext } from '../wallet.ts'
import { statesAt } from './restored.ts'

/** Includes former banks: a return is the last thing that a user does there. */
const robbedBanks = ({ home, book }: Pick<WalletContext, 'home' | 'book'>): BanksWord[] =>
  home.members
    .all('bank')
    .filter(({ hasEnded }) => !hasEnded)
    .map(({ name }) => book.wordOf(name))
    .filter(({ revoked }) => revoked > 0)

/** Returns the name of a bank that has yet to be asked again, if there is one. */
export async function bankToAskAgain(context: Pick<WalletContext, 'home' | 'book'>): Promise<string | undefined> {
  for (const word of robbedBanks(context))
    if ((await context.book.store.writeOffs(word, 1)).length > 0) return word.bank
  return undefined
}

/** Puts back the tokens that their banks do not know as used. Throws what asking one throws, after all were asked. */
export async function reviewWriteOffs(context: WalletContext): Promise<void> {
  for (const ended of await Promise.allSettled(robbedBanks(context).map(word => reviewAt(context, word))))
    if (ended.status === 'rejected') throw ended.reason
}

async function reviewAt(context: WalletContext, { bank, revoked }: BanksWord): Promise<void> {
  await context.book.written()
  const due = await context.book.store.writeOffs({ bank, revoked })
  await sendParts(partsOf(due, 1), ([writeOff]) => review(context, writeOff!, revoked))
}

async function review(context: WalletContext, writeOff: WriteOff, revoked: number): Promise<void> {
  const { home, book } = context
  const { store } = book
  const { tokens, returnedAt, auditors = [] } = writeOff
  const dropped = store.dropWriteOff(writeOff)
  const hasValue = tokens.some(({ group }) => group.expiry > Date.now() && bytesEqual(group.holder, home.key.publicKey))
  if (!hasValue) return store.write([dropped])
  const states = await statesAt(context, 'bank', tokens)
  const used = tokens.filter((_, at) => states[at] === 'consumed')
  const unused = tokens.filter((_, at) => states[at] !== 'consumed')
  // the next key can be stolen too
  const renewed = [dropped, ...store.putWriteOff({ ...writeOff, revoked, tokens: used })]
  if (unused.length === 0) return store.write(renewed)
  const voided = claimsOn(context, unused[0]!).map(claim => ({ ...claim, state: 'declined' }) as const)
  const arrival = { type: 'receive', as: 'unchecked' } as const
  if (returnedAt === undefined)
    return book.note(voided, { ...arrival, tokens: unused }, [book.alsoAsk(auditors), ...renewed])
  // the same bytes, in case the bank has this return after all
  const entry = signReturn(home, book.nextNumber(), tokens, returnedAt)
  await book.note(
    [...voided, entry],
    [
      { ...arrival, tokens },
      { type: 'return', to: entry.digest, tokens },
    ],
    [dropped],
  )
}

/** Returns the payments that became claims because the bank called this token used (`endPayment`). */
const claimsOn = ({ book }: WalletContext, token: LooseToken): PaymentEntry[] =>
  book.openEntries
    .filter(entry => entry.kind === 'payment')
    .filter(({ payment }) => payment.tokens.some(each => tokenName(each) === tokenName(token)))
