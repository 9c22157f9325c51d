// Reads what one validator says of a token.
import { type CallLimits, readPage, replyBytes } from '../../node/platform/http/client.ts'
import type { ValidatorAddress } from '../../node/platform/http/validator-address.ts'
import { FieldReader } from '../../proto/field-reader.ts'
import { parseSerial } from '../../proto/serial.ts'

interface Consumed {
  readonly record: string
  readonly kind: string
  readonly by: string
  readonly user: string
  readonly number: number
  readonly height: number
  readonly transaction: number
  readonly payload: string
}

export interface Published {
  readonly serial: string
  readonly state: string
  readonly bank: string
  readonly value: string
  readonly issuedAt: string
  readonly payBy: string
  readonly expiry: string
  readonly hash: string
  readonly consumed?: Consumed
  /** The final block up to which the token was not used. Validators of 0.5.0 do not say it. */
  readonly height?: number
}

/** Returns what one validator says of a token, and nothing that it adds. Throws `malformed`, and like `readPage`. */
export async function publishedAt(http: ValidatorAddress, serial: string, limits: CallLimits): Promise<Published> {
  const path = `/tokens/${encodeURIComponent(serial)}`
  const page = await readPage(http, path, { ...limits, replyBytesMax: replyBytes.short })
  const fields = new FieldReader(page, `the answer of ${http}`, 'malformed')
  return {
    serial,
    state: fields.oneOf('state', ['unspent', 'consumed', 'expired']),
    bank: parseSerial(serial).bank,
    value: fields.text('value'),
    issuedAt: fields.text('issuedAt'),
    payBy: fields.text('payBy'),
    expiry: fields.text('expiry'),
    hash: fields.hex('hash', 32),
    ...(fields.has('consumed') && { consumed: readConsumed(fields.object('consumed')) }),
    ...(fields.has('height') && { height: fields.integer('height', 0, Number.MAX_SAFE_INTEGER) }),
  }
}

const readConsumed = (fields: FieldReader): Consumed => ({
  record: fields.hex('record', 32),
  kind: fields.text('kind'),
  by: fields.text('by'),
  user: fields.hex('user', 32),
  number: fields.integer('number', 1, Number.MAX_SAFE_INTEGER),
  height: fields.integer('height', 1, Number.MAX_SAFE_INTEGER),
  transaction: fields.integer('transaction', 0, Number.MAX_SAFE_INTEGER),
  payload: fields.hex('payload', 32),
})
