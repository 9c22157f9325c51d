// Refuses to recover an old copy that has booked on its own (BN9 in notes/notary.ts).
import { MupibError } from '../../../proto/errors.ts'
import type { Publication } from '../../../proto/records.ts'
import type { Context } from '../context.ts'
import { type Item, isNote, unsealNote } from '../notes/note.ts'
import { keyOf } from './lost-tokens.ts'

/** The repeat of a booking in another store has another time. */
const contentOf = (item: Item): string => JSON.stringify({ ...item, time: undefined })

function itemsOf(context: Context, publication: Publication | undefined): Item[] {
  const key = publication && isNote(publication) && keyOf(context, publication)
  return (key && unsealNote(publication, key)) || []
}

/** The store takes its items for unnoted until just after their note is decided, so its newest note may have them. */
function lastNoted(context: Context, before: number): Item[] {
  for (let number = before - 1; number > 0; number--) {
    const items = itemsOf(context, context.tokens.publication(number)?.record.record)
    if (items.length > 0) return items
  }
  return []
}

/**
 * Throws `store_behind` if the store has a booking that the ledger lacks, although the bank has made the `lost`
 * publications. These are oldest first, and not stored yet.
 */
export async function checkUnconfirmed(context: Context, lost: readonly Publication[]): Promise<void> {
  const { notes } = context
  // What a thief has published is never booked, so it conflicts with nothing (BN7).
  if (!lost.some(publication => keyOf(context, publication))) return
  const unnoted = (await notes.unnoted(Number.POSITIVE_INFINITY)).filter(({ item }) => item.kind !== 'upgrade')
  if (unnoted.length === 0) return
  const noted = new Set(lastNoted(context, lost[0]!.number).map(contentOf))
  for (const publication of lost) for (const item of itemsOf(context, publication)) noted.add(contentOf(item))
  const own = unnoted.filter(({ item }) => !noted.has(contentOf(item)))
  if (own.length > 0) {
    const kinds = [...new Set(own.map(({ item }) => item.kind))].join(', ')
    throw new MupibError(
      'store_behind',
      `this old copy cannot be recovered, because it has bookings that were never confirmed and may conflict with confirmed ones: ${kinds}`,
      {
        hint: 'move it away, and recover a copy from before these bookings, or an empty store. Send no money and upload no file for them. If no store was lost, the key is stolen: revoke and replace it first',
        reason: 'unconfirmed_bookings',
      },
    )
  }
  // A recovery that is cut off and repeated sees only some of these publications.
  await context.write(unnoted.map(({ number }) => notes.dropUnnoted(number)))
}
