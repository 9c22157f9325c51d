// Releases up to 0.6.0 have stored the whole URL of a call, whose query may hold a secret. This file cuts it to its origin.
//
// Limit: The store lacks the request's own URL, with which a redirect's target would be encrypted. So the repeat of such
// an old call gets its response only if the redirect still leads to the same URL.
import type { Digest } from '../../../../proto/crypto/hash.ts'
import type { Database } from '../../../platform/storage/database.ts'
import { callTables, type KeyedCall, keyedCallsRange } from './stored-calls.ts'

const hasPath = ({ url }: KeyedCall): boolean => url !== new URL(url).origin
const withoutPath = (call: KeyedCall): KeyedCall => ({ ...call, url: new URL(call.url).origin })

/** The last row changes last, so after a crash the next opening goes through all rows again. */
export async function dropStoredUrls(database: Database): Promise<void> {
  const { keyedCalls, unansweredCalls } = callTables
  const [last] = await keyedCalls.list(database, { reverse: true, limit: 1 })
  const unanswered = (await unansweredCalls.list(database)).filter(({ value }) => hasPath(value.call))
  if (unanswered.length === 0 && !(last && hasPath(last.value))) return
  await database.write(
    unanswered.map(({ key, value }) => unansweredCalls.put(key, { ...value, call: withoutPath(value.call) })),
  )
  const rowsAfter = (after?: readonly [Digest]) => keyedCalls.list(database, { after, limit: 1_024 })
  for (let rows = await rowsAfter(); rows.length > 0; rows = await rowsAfter(rows.at(-1)!.key))
    await database.write(rows.map(({ key, value }) => keyedCalls.put(key, withoutPath(value))))
  // Otherwise the old values would stay in the store's files.
  await database.compact({ gte: keyedCallsRange.gte, lt: unansweredCalls.range().lt })
}
