// How a record spread: asks all validators when they first had it, by which way and from whom. Nothing of this is
// certified, so each row is one validator's word, by its own clock.
import { readPage, replyBytes, silentMs } from '../../node/platform/http/client.ts'
import { toMupibError } from '../../node/platform/runtime/errors.ts'
import { type Way, ways } from '../../node/validator/mempool/arrivals.ts'
import type { MupibError } from '../../proto/errors.ts'
import { FieldReader } from '../../proto/field-reader.ts'
import type { WatchedValidator } from '../console/watch.ts'

interface Arrived {
  readonly validator: string
  readonly state: 'arrived'
  readonly record: string
  /** The batch in which a token block came. */
  readonly batch?: string
  readonly time: string
  /** Since the first validator had it. */
  readonly afterMs: number
  readonly way: Way
  readonly from: string
}

interface Untold {
  readonly validator: string
  /** The validator has the record but has `forgotten` its arrival, or the record is `absent`, or the answer is `unknown`. */
  readonly state: 'forgotten' | 'absent' | 'unknown'
  readonly reason: string
  /** The answer is unknown because the validator wants another secret. */
  readonly needsSecret?: true
}

/** What one validator says of a record. */
export type SpreadRow = Arrived | Untold

async function rowOf({ name: validator, http }: WatchedValidator, record: string): Promise<SpreadRow> {
  const base = http()
  if (base === undefined) return { validator, state: 'unknown', reason: 'does not run' }
  try {
    const path = `/records/${encodeURIComponent(record)}/arrival`
    const page = await readPage(base, path, { limitMs: silentMs, replyBytesMax: replyBytes.short })
    const fields = new FieldReader(page, `the answer of ${base}`, 'malformed')
    const digest = fields.hex('record', 32)
    if (!fields.has('arrival'))
      return { validator, state: 'forgotten', reason: 'has had it since before its start, or for too long to remember' }
    const arrival = fields.object('arrival')
    const at = new Date(arrival.text('time'))
    return {
      validator,
      state: 'arrived',
      record: digest,
      ...(arrival.has('batch') && { batch: arrival.hex('batch', 32) }),
      time: at.toJSON() ?? arrival.fail('time', 'a time'),
      afterMs: 0,
      way: arrival.oneOf('way', ways),
      from: arrival.text('from'),
    }
  } catch (error) {
    const { code, message, cause } = toMupibError(error)
    if (code === 'not_found') return { validator, state: 'absent', reason: 'does not have it' }
    const needsSecret = (cause as MupibError | undefined)?.code === 'permission'
    return { validator, state: 'unknown', reason: message, ...(needsSecret && { needsSecret }) }
  }
}

/** Returns a row for each validator, in order of arrival. `record` is a digest, or a publication as BANK-NUMBER. */
export async function spreadOf(validators: readonly WatchedValidator[], record: string): Promise<SpreadRow[]> {
  const rows = await Promise.all(validators.map(validator => rowOf(validator, record)))
  const arrived = rows.filter(row => row.state === 'arrived').sort((a, b) => Date.parse(a.time) - Date.parse(b.time))
  return [
    ...arrived.map(row => ({ ...row, afterMs: Date.parse(row.time) - Date.parse(arrived[0]!.time) })),
    ...rows.filter(row => row.state !== 'arrived'),
  ]
}
