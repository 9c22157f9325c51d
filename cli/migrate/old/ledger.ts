// The ledger in a validator's store of 4c72fac.
import { bytesOfHex, Reader, toHex } from '../../../proto/bytes.ts'
import { decodeBlock } from '../../../proto/chain.ts'
import { MupibError } from '../../../proto/errors.ts'
import { numberIn, type OldStore } from './store.ts'
import {
  amountMax,
  decodePaymentVerdict,
  decodeRecordVerdict,
  type PaymentVerdict,
  type RecordVerdict,
  recordBody,
} from './verdict.ts'

const prefixes = { meta: 0x01, block: 0x20, record: 0x40, answer: 0x42 } as const

export const heightOf = async (store: OldStore): Promise<number> =>
  numberIn(store.get(prefixes.meta, Buffer.from('tip')) ?? new Uint8Array(8))

/** A record that the ledger has accepted or refused. */
export interface Decided extends RecordVerdict {
  readonly height: number
  readonly time: number
  readonly payments: readonly PaymentVerdict[]
  readonly membership: ReturnType<typeof readMembership> | undefined
  readonly revocation: { readonly certificate: string; readonly reason: string } | undefined
}

function readMembership(body: Reader) {
  const [ends, name, role] = [body.u8() === 2, body.text(32), body.u8() === 2 ? 'bank' : 'auditor'] as const
  const certificate = {
    fingerprint: body.digest(),
    publicKey: toHex(body.fixed(32)),
    notBefore: body.u64(),
    notAfter: body.u64(),
  }
  return { ends, name, role, certificate: certificate.fingerprint, tokenValue: body.amount(amountMax) }
}

const readRevocation = (body: Reader) => ({ certificate: body.digest(), reason: body.text(256) })

/** Yields every record of the ledger, in order. */
export async function* decidedRecords(store: OldStore): AsyncIterable<Decided> {
  const rowOf = (prefix: number, digest: string): Uint8Array => {
    const row = store.get(prefix, bytesOfHex(digest))
    if (!row) throw new MupibError('store_corrupt', `the store lacks the record ${digest}`)
    return row
  }
  for await (const [, row] of store.rows(prefixes.block)) {
    const { header, records } = decodeBlock(new Reader(row).bytes(row.length))
    for (const digest of records) {
      const answer = new Reader(rowOf(prefixes.answer, digest))
      // height, and place in the block
      answer.skip(12)
      const verdict = decodeRecordVerdict(answer.bytes(answer.remaining))
      const payments = Array.from({ length: answer.u32() }, () => decodePaymentVerdict(answer.bytes(answer.remaining)))
      const body = (): Reader => recordBody(rowOf(prefixes.record, digest))
      const membership = verdict.kind === 'membership' ? readMembership(body()) : undefined
      const revocation = verdict.kind === 'revocation' ? readRevocation(body()) : undefined
      yield { height: header.height, time: header.time, ...verdict, membership, revocation, payments }
    }
  }
}
