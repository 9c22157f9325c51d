// Asks the bank again about tokens that ended on its word, once one of its keys is revoked: a thief may have answered (U9).
import { bytesEqual } from '../../proto/bytes.ts'
import { sendParts } from '../shared/parts.ts'
import { statesAt } from './restored.ts'
import { signReturn } from './returns.ts'
import type { WriteOff } from './store.ts'
import type { WalletContext } from './wallet.ts'

/** Puts back the tokens that the wallet's bank does not know as used. Throws what asking it throws. */
export async function reviewWriteOffs(context: WalletContext): Promise<void> {
  const { home, book } = context
  const { bank } = home.own
  const revoked = home.members.revokedCount('bank', bank)
  if (revoked === 0 || home.members.hasEnded('bank', bank)) return
  const due = (await book.store.writeOffs(bank, revoked)).map(writeOff => [writeOff])
  await sendParts(due, ([writeOff]) => review(context, writeOff!, revoked))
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
  // The same bytes, because the ledger may have this return: in a second one, a duplicate would be charged again.
  const entry = signReturn(home, book.nextNumber(), tokens, returnedAt)
  const arrival = { type: 'receive', tokens, as: 'unchecked' } as const
  await book.note(entry, [arrival, { type: 'return', to: entry.digest, tokens }], [dropped])
}
