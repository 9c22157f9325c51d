// Gives the store of a release before 0.5.0 its journal, and the list of each vendor's payments. The auditor does this
// once, before it books anything. If it is interrupted, the next start continues.

import { decodeHeader } from '../../../proto/chain.ts'
import { codec, column, table } from '../../party/table.ts'
import { type Database, readInPages, type WriteOp, writeInParts } from '../../platform/storage/database.ts'
import type { AuditorContext } from '../context.ts'
import { type AuditorEntry, entryCodec, saleBooking, verdictBooking } from './journal.ts'

/** time, reference → an entry that has no number yet. The store sorts them, because millions would not fit into memory. */
const unnumbered = table(0x6a, [column.number, column.hex(32)], entryCodec)
/** Present once all earlier money is in `unnumbered` or in the journal. */
const isCollected = table(0x6b, [], codec.flag)

async function* collect({ store, money }: AuditorContext): AsyncGenerator<WriteOp[]> {
  const put = (entry: AuditorEntry): WriteOp[] => [unnumbered.put([entry.time, entry.reference], entry)]
  for await (const settlement of money.settlements()) yield put({ ...saleBooking(settlement), time: settlement.time })
  for await (const { user, number, books } of money.blockBooks())
    yield put({ ...verdictBooking(books), time: decodeHeader(store.blockAnswer(user, number)!.answer.header).time })
  yield* store.payments.listAllByVendor()
  yield [isCollected.put([], true)]
}

async function* numberAll({ journal }: AuditorContext, database: Database): AsyncGenerator<WriteOp[]> {
  for await (const row of readInPages(database, unnumbered.range())) {
    const { key, value } = unnumbered.decodeRow(...row)
    yield [unnumbered.delete(key), ...journal.append(value)]
  }
}

export async function openJournal(context: AuditorContext): Promise<void> {
  const { database } = context.store
  await context.journal.load()
  if (!isCollected.has(database, [])) await writeInParts(database, collect(context))
  await writeInParts(database, numberAll(context, database))
}
