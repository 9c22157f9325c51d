// Asks the bank again about tokens that ended on its word, once one of its keys is revoked: a thief may have answered (U9).
import { bytesEqual } from '../../proto/bytes.ts'
import { partsOf, sendParts } from '../shared/parts.ts'
import type { WriteOff } from './entries.ts'
import { statesAt } from './restored.ts'
import { signReturn } from './returns.ts'
import type { WalletContext } from './wallet.ts'

/** Puts back the tokens that their banks do not know as used. Throws what asking one throws, after all were asked. */
export async function reviewWriteOffs(context: WalletContext): Promise<void> {
  // also former ones: a return is the last thing that a user does at a bank
  const banks = context.home.members.all('bank').filter(({ hasEnded }) => !hasEnded)
  for (const ended of await Promise.allSettled(banks.map(({ name }) => reviewAt(context, name))))
    if (ended.status === 'rejected') throw ended.reason
}

async function reviewAt(context: WalletContext, bank: string): Promise<void> {
  const { revoked } = context.book.wordOf(bank)
  if (revoked === 0) return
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
  if (returnedAt === undefined) return book.recheck(unused, auditors, renewed)
  // the same bytes, in case the bank has this return after all
  const entry = signReturn(home, book.nextNumber(), tokens, returnedAt)
  const arrival = { type: 'receive', tokens, as: 'unchecked' } as const
  await book.note(entry, [arrival, { type: 'return', to: entry.digest, tokens }], [dropped])
}
