// Payments and signed statements in the rows of a wallet, a till and an auditor. They are stored as bytes: as hex in JSON
// they would be twice as long, and only the slower deflate would win that room back (packing.ts).
import { bytesOfHex, Reader, toHex, Writer } from '../../proto/bytes.ts'
import { signatureBytes } from '../../proto/crypto/keys.ts'
import { limits } from '../../proto/limits.ts'
import { informationLimits } from '../../proto/payment/information.ts'
import type { PresentedPayment } from '../../proto/payment/payment.ts'
import { decodeStatement, type SignedStatement, type Statement, type StatementKind } from '../../proto/statements.ts'
import { readGroup, type TokenGroup, writeGroup } from '../../proto/token.ts'
import type { Codec } from './table.ts'

type Signed<K extends StatementKind> = SignedStatement<Extract<Statement, { kind: K }>>

const statementBytesMax = 1_024

export const writeStatement = (writer: Writer, { content, signature }: SignedStatement): Writer =>
  writer.bytes(content).fixed(signature, signatureBytes)

export const readStatement = <K extends StatementKind>(reader: Reader, kind: K): Signed<K> =>
  decodeStatement(kind, reader.bytes(statementBytesMax), reader.fixed(signatureBytes))

/** How a field of a row is written as bytes. */
interface Part<T> {
  write(writer: Writer, value: T): unknown
  read(reader: Reader): T
}

export const part = {
  payment: { write: writePayment, read: readPayment } satisfies Part<PresentedPayment>,
  statement: <K extends StatementKind>(kind: K): Part<Signed<K>> => ({
    write: writeStatement,
    read: reader => readStatement(reader, kind),
  }),
  /** A digest or a key. As bytes, it takes no room if a statement of the row has it too. */
  hex: {
    write: (writer, hex) => writer.bytes(bytesOfHex(hex)),
    read: reader => toHex(reader.bytes(32)),
  } satisfies Part<string>,
}

/** The first byte of a row of `signedRow`. No JSON begins with it. */
const tag = 1

/**
 * Returns the codec of rows with signed parts. A row has the tag, its `other` fields, and then each of the `parts` that
 * is present. The order of the parts belongs to the stored format. Rows from before format 10 are JSON throughout, and
 * `json` reads those.
 */
export function signedRow<Row, Name extends string & keyof Row>(
  parts: { readonly [Field in Name]: Part<NonNullable<Row[Field]>> },
  other: Codec<Omit<Row, Name>>,
  json: Pick<Codec<Row>, 'decode'>,
): Codec<Row> {
  const inOrder = Object.entries(parts) as [Name, Part<unknown>][]
  return {
    encode(row) {
      const writer = new Writer().u8(tag).bytes(other.encode(row))
      for (const [name, { write }] of inOrder) {
        writer.boolean(row[name] !== undefined)
        if (row[name] !== undefined) write(writer, row[name])
      }
      return writer.finish()
    },
    decode(bytes) {
      const reader = new Reader(bytes)
      if (reader.u8() !== tag) return json.decode(bytes)
      const row: Record<string, unknown> = other.decode(reader.bytes(bytes.length))
      for (const [name, { read }] of inOrder) row[name] = reader.boolean() ? read(reader) : undefined
      reader.end()
      return row as Row
    },
  }
}

export function writePayment(writer: Writer, payment: PresentedPayment): void {
  const groups = [...new Set(payment.tokens.map(({ group }) => group))]
  const { vendor, item, price, nonce, deadline } = payment.details
  writer
    .fixed(payment.holder, 32)
    .text(payment.auditor)
    .u64(payment.time)
    .digest(payment.information)
    .fixed(payment.signature, signatureBytes)
    .text(vendor)
    .text(item)
    .u64(price)
    .digest(nonce.padEnd(64, '0'))
    .u64(deadline)
    .u32(groups.length)
  for (const group of groups) writeGroup(writer, group)
  writer.u32(payment.tokens.length)
  const places = new Map(groups.map((group, place) => [group, place]))
  for (const { group, index, signature } of payment.tokens)
    writer.u16(places.get(group)!).u32(index).fixed(signature, signatureBytes)
}

export function readPayment(reader: Reader): PresentedPayment {
  const holder = reader.fixed(32)
  const auditor = reader.text(limits.nameBytes)
  const time = reader.u64()
  const information = reader.digest()
  const signature = reader.fixed(signatureBytes)
  const details = {
    vendor: reader.text(informationLimits.textBytes),
    item: reader.text(informationLimits.textBytes),
    price: reader.amount(limits.amount),
    nonce: reader.digest().slice(0, 2 * informationLimits.nonceBytes),
    deadline: reader.u64(),
  }
  const groups: TokenGroup[] = []
  for (let count = reader.count(limits.blockGroups); count > 0; count--) groups.push(readGroup(reader))
  const tokens: PresentedPayment['tokens'][number][] = []
  for (let count = reader.count(limits.blockTokens); count > 0; count--)
    tokens.push({ group: groups[reader.u16()]!, index: reader.u32(), signature: reader.fixed(signatureBytes) })
  return { holder, auditor, time, information, signature, details, tokens }
}
