// `bank serve --recover`: restores publications and returns that only a lost store knew from the ledger, oldest
// first, each in one write.

import { MupibError } from '../../../proto/errors.ts'
import { createAmount } from '../../../proto/money.ts'
import type { Publication, Return, SequenceHead, SignedRecord } from '../../../proto/records.ts'
import type { LedgerClient } from '../../common/ledger-client/types.ts'
import { lostRecords } from '../../common/party/decided-records.ts'
import { lostIssueEvent } from '../accounts/accounts.ts'
import type { Context } from '../context.ts'
import type { KeptAnswer, SequenceKind } from '../tokens/own-record-store.ts'
import { payloadOfReturn, type Returns } from '../tokens/returns.ts'
import { createTokenUse } from '../tokens/token-use.ts'
import { claimLostTokens } from './lost-tokens.ts'

interface LostRecord<T extends Publication | Return> {
  readonly signed: SignedRecord<T>
  readonly kept: KeptAnswer
}

/** Goes back from the newest record of a kind to the first one that the store has. */
async function missingRecords<T extends Publication | Return>(
  { records }: Context,
  client: LedgerClient,
  kind: T['kind'],
  newest: SequenceHead,
): Promise<LostRecord<T>[]> {
  const lost: LostRecord<T>[] = []
  for await (const { signed, decided } of lostRecords<T>(client, kind, newest, number => !records.record(kind, number)))
    lost.push({ signed, kept: decided })
  return lost.reverse()
}

/**
 * Restores lost publications and returns, and finds out who holds the tokens. `heads` are those from which the sequences
 * go on. A record that was decided later must stay unknown, or the next one would take its number and its answer.
 */
export async function recoverIssued(
  context: Context,
  client: LedgerClient,
  returns: Returns,
  heads: Readonly<Record<SequenceKind, SequenceHead>>,
): Promise<void> {
  const publications = await missingRecords<Publication>(context, client, 'publication', heads.publication)
  for (const lost of publications) await restorePublication(context, lost)
  const given = await missingRecords<Return>(context, client, 'return', heads.return)
  for (const lost of given) await restoreReturn(context, returns, lost)
  await claimLostTokens(context)
  if (publications.length + given.length > 0)
    context.log({ kind: 'recovered', publications: publications.length, returns: given.length })
}

function restorePublication(context: Context, { signed, kept }: LostRecord<Publication>): Promise<void> {
  return context.books.run(() => {
    const { tokens, records } = context
    const { signer: bank, number, value, expiry, hashes } = signed.record
    const count = hashes.length / 32
    const draft = context.draft()
    const amount = createAmount(value * BigInt(count))
    draft.mustPost(lostIssueEvent({ reference: `publication ${number}`, time: Date.now(), amount }))
    draft.add(
      tokens.putPublication({ record: signed, shares: [], signatures: new Uint8Array(count * 64) }),
      tokens.putTokenUse(number, createTokenUse(count, { bank, value, expiry })),
      tokens.putExpiring(expiry, number),
      tokens.putUnclaimed(number),
      records.putAnswer('publication', number, kept),
    )
    return context.write(draft.operations)
  })
}

/** Stores a lost return, and books its refund, which the old copy lacks. */
function restoreReturn(
  { home, tokens, records }: Context,
  returns: Returns,
  { signed, kept }: LostRecord<Return>,
): Promise<void> {
  const { number } = signed.record
  const payload = payloadOfReturn(home, signed.record)
  return returns.refund(signed.record, kept, [
    records.putReturn(signed),
    records.putAnswer('return', number, kept),
    // A thief of the bank's key may have submitted the same payment again. The first return with it counts.
    tokens.putReturnOf(payload, tokens.returnOf(payload) ?? number),
  ])
}

/**
 * Notes that a recovery begins. Without one, throws `store_behind` if the last one was interrupted, because what it had
 * not restored would be lost once more records follow.
 */
export async function beginStart(context: Context, recover: boolean): Promise<void> {
  if (recover) await context.write([context.tokens.putRecovering(true)])
  else if (context.tokens.isRecovering())
    throw new MupibError('store_behind', 'the recovery of this store did not finish', {
      hint: 'mupib bank serve --recover --no-spending',
    })
}
