// What parties sign besides records; each statement is a message in figure 1 of the first paper: a vendor's
// presentation (3), an auditor's authorization (5, 8) and transfer (4), a vendor's receipt (9). Each names the
// payment by its digest and the signer by its certificate's fingerprint.
//
// An honest vendor signs one presentation for a payment (eq. 2), so two prove double selling. Every field follows from
// the payment, so even a till that has lost its store signs the same one again. The presentation covers the holder's
// signature, so that an auditor cannot swap that and accuse the vendor of forgery.
//
// Limit: No command checks a user's complaint about a vendor, or a vendor's about an auditor. `user history --json` and
// `vendor sales` print the signed statements, and a program can check them with `verifyStatement`.
import { bytesOfHex, Reader, toHex, Writer } from './bytes.ts'
import { type Digest, digestOf } from './crypto/hash.ts'
import { type SigningKey, sign, signatureBytes, verify } from './crypto/keys.ts'
import { MupibError } from './errors.ts'
import { limits } from './limits.ts'

interface Heading {
  /** Genesis hash. */
  readonly network: Digest
  /** Fingerprint of the signer's certificate. */
  readonly signer: Digest
  /** Digest of the payment. */
  readonly payload: Digest
  /** When it was signed, in milliseconds since 1970. */
  readonly time: number
}

/**
 * A vendor presents a payment to an auditor (the second signature of eq. 2). It contains the holder's signature, so
 * an auditor cannot swap in a bad one and blame the vendor. Its time is that of the payment, so an honest vendor
 * signs only one presentation of it, even after losing its store.
 */
export interface Presentation extends Heading {
  readonly kind: 'presentation'
  /** Name of the auditor. */
  readonly auditor: string
  readonly holderSignature: Uint8Array
}

/**
 * Returns whether a vendor's second presentation of a payment merely repeats the first. If not, the vendor sold the
 * payment twice. The certificate and the holder's signature are ignored: the vendor may have renewed the former, and
 * the holder can make any number of valid signatures.
 */
export const isRepeat = (first: Presentation, second: Presentation): boolean =>
  first.auditor === second.auditor && first.time === second.time

export const answers = { approved: 1, pending: 2, declined: 3, not_queued: 4 } as const
export type AnswerName = keyof typeof answers

/**
 * Reason of a `declined` by an auditor that has lost its store: it gives up the payment's tokens, which no longer go
 * to the ledger through it. The lost store may have approved the payment; then the vendor is paid all the same.
 */
export const storeLost = 'store_lost'

/**
 * An auditor's answer to a payment. `declined` and `not_queued` are final: the holder may spend the tokens elsewhere.
 */
export interface Authorization extends Heading {
  readonly kind: 'authorization'
  readonly answer: AnswerName
  /** Why it was declined; empty otherwise. */
  readonly reason: string
  /** Number of the user's token block that decides or decided it; 0 for none. */
  readonly block: number
}

/** Returns whether the holder may spend the tokens elsewhere. */
export const isGivenUp = (answer: AnswerName): boolean => answer === 'declined' || answer === 'not_queued'

/** A vendor tells the user that the item was delivered, or never will be. */
export interface Receipt extends Heading {
  readonly kind: 'receipt'
  readonly outcome: 'delivered' | 'refused'
  readonly item: string
}

/** An auditor has its bank pay a vendor for a settled payment. The payment's digest makes it count once. */
export interface Transfer extends Heading {
  readonly kind: 'transfer'
  /** Name of the bank. */
  readonly bank: string
  /** The vendor's public key. */
  readonly payee: Uint8Array
  /** In minor units. */
  readonly amount: bigint
}

export type Statement = Presentation | Authorization | Receipt | Transfer
export type StatementKind = Statement['kind']

/** A statement with its canonical content and the signature over it. */
export interface SignedStatement<T extends Statement = Statement> {
  readonly statement: T
  readonly content: Uint8Array
  readonly signature: Uint8Array
}

/** A statement in JSON: hex of content and signature. */
export interface StatementJson {
  readonly content: string
  readonly signature: string
}

const kinds = { presentation: 1, authorization: 2, receipt: 3, transfer: 4 } as const satisfies Record<
  StatementKind,
  number
>

/** Longest text in a statement (name, reason, item), and longest statement, in bytes. */
const textBytesMax = 128
const contentBytesMax = 512

function contentOf(statement: Statement): Uint8Array {
  const { kind, network, signer, payload, time } = statement
  const writer = new Writer(256).u8(kinds[kind]).digest(network).digest(signer).digest(payload).u64(time)
  switch (statement.kind) {
    case 'presentation':
      return writer.text(statement.auditor).fixed(statement.holderSignature, signatureBytes).finish()
    case 'authorization':
      return writer.u8(answers[statement.answer]).text(statement.reason).u64(statement.block).finish()
    case 'receipt':
      return writer
        .boolean(statement.outcome === 'delivered')
        .text(statement.item)
        .finish()
    case 'transfer':
      return writer.text(statement.bank).fixed(statement.payee, 32).u64(statement.amount).finish()
  }
}

const answerOf = (number: number): AnswerName => {
  for (const [name, tag] of Object.entries(answers)) if (tag === number) return name as AnswerName
  throw new MupibError('malformed', `no answer has the number ${number}`)
}

function readStatement(content: Uint8Array): Statement {
  if (content.length > contentBytesMax) throw new MupibError('too_large', `a statement of ${content.length} bytes`)
  const reader = new Reader(content)
  const tag = reader.u8()
  const heading = { network: reader.digest(), signer: reader.digest(), payload: reader.digest(), time: reader.u64() }
  const statement = readBody(tag, heading, reader)
  reader.end()
  return statement
}

/** Names the heading's fields one by one, because V8 is slow to spread an object after another field. */
function readBody(tag: number, { network, signer, payload, time }: Heading, reader: Reader): Statement {
  switch (tag) {
    case kinds.presentation: {
      const auditor = reader.text(textBytesMax)
      return {
        kind: 'presentation',
        network,
        signer,
        payload,
        time,
        auditor,
        holderSignature: reader.fixed(signatureBytes),
      }
    }
    case kinds.authorization:
      return {
        kind: 'authorization',
        network,
        signer,
        payload,
        time,
        answer: answerOf(reader.u8()),
        reason: reader.text(textBytesMax),
        block: reader.u64(),
      }
    case kinds.receipt: {
      const outcome = reader.boolean() ? 'delivered' : 'refused'
      return { kind: 'receipt', network, signer, payload, time, outcome, item: reader.text(textBytesMax) }
    }
    case kinds.transfer:
      return {
        kind: 'transfer',
        network,
        signer,
        payload,
        time,
        bank: reader.text(textBytesMax),
        payee: reader.fixed(32),
        amount: reader.amount(limits.amount),
      }
    default:
      throw new MupibError('unknown_kind', 'no such kind of statement')
  }
}

const messageOf = (content: Uint8Array): Uint8Array => bytesOfHex(digestOf('statement', content))

/** Signs a statement. */
export function signStatement<T extends Statement>(statement: T, key: SigningKey): SignedStatement<T> {
  const content = contentOf(statement)
  return { statement, content, signature: sign('statementSignature', messageOf(content), key) }
}

/** Returns whether the signature holds under the signer's public key. */
export function verifyStatement({ content, signature }: SignedStatement, publicKey: Uint8Array): boolean {
  return verify('statementSignature', messageOf(content), publicKey, signature)
}

/**
 * Decodes a statement of the given kind without checking its signature. Throws `malformed`, `too_large`,
 * `unknown_kind`, `trailing_bytes`.
 */
export function decodeStatement<K extends StatementKind>(
  kind: K,
  content: Uint8Array,
  signature: Uint8Array,
): SignedStatement<Extract<Statement, { kind: K }>> {
  const statement = readStatement(content)
  if (statement.kind !== kind) throw new MupibError('malformed', `a ${statement.kind} where a ${kind} belongs`)
  if (signature.length !== signatureBytes) throw new MupibError('malformed', 'a signature of another length')
  return { statement: statement as Extract<Statement, { kind: K }>, content, signature }
}

export const statementToJson = ({ content, signature }: SignedStatement): StatementJson => ({
  content: toHex(content),
  signature: toHex(signature),
})
