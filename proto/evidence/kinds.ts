// Kinds of accusation: the signed messages and certified verdicts on which each rests, and how they stand in a file.
// Bytes are lower-case hex. docs/specification/evidence.md says what each proves and what it cannot.
//
// Auditors make `double_selling`, `stolen_payload`, `forgery`, `bank_unpublished`, `expired_in_queue` (against
// themselves) and `double_spending`, which appears only once the auditor of the first use has submitted that payment.
// No command makes `bank_two_tokens`.

import { toHex } from '../bytes.ts'
import { decodePayment, encodePayment } from '../channel/payment.ts'
import { decodeTerms, encodeTerms } from '../channel/terms.ts'
import type { Digest } from '../crypto/hash.ts'
import { signatureBytes } from '../crypto/keys.ts'
import type { JsonField } from '../json.ts'
import { limits } from '../limits.ts'
import {
  groupFromJson,
  groupToJson,
  type HolderPayment,
  type PresentedPayment,
  presentedFromJson,
  presentedToJson,
  returnFromJson,
  returnToJson,
} from '../payment/payment.ts'
import { parseProof, proofToJson, proving, type VerdictProof } from '../proof.ts'
import {
  decodeStatement,
  type SignedStatement,
  type Statement,
  type StatementKind,
  statementToJson,
} from '../statements.ts'
import type { LooseToken } from '../token.ts'
import type { Guilty } from './verifier.ts'

/** How a part of an accusation stands in a file. */
interface Part<T> {
  write(value: T): unknown
  read(field: JsonField, network: Digest): T
}

const statementBytesMax = 512

const signed = <K extends StatementKind>(kind: K): Part<SignedStatement<Extract<Statement, { kind: K }>>> => ({
  write: statementToJson,
  read: field => {
    const { content, signature } = field.object(['content', 'signature'])
    const read = () => decodeStatement(kind, content.hex(statementBytesMax), signature.hex(signatureBytes, true))
    return proving(field.path, read)
  },
})

const two = <T>({ write, read }: Part<T>): Part<readonly [T, T]> => ({
  write: both => both.map(write),
  read: (field, network) => {
    const [first, second] = field.list(2, 2)
    return [read(first!, network), read(second!, network)]
  },
})

const encoded = <T>(encode: (value: T) => Uint8Array, decode: (bytes: Uint8Array) => T, bytesMax: number): Part<T> => ({
  write: value => toHex(encode(value)),
  read: field => proving(field.path, () => decode(field.hex(bytesMax))),
})

const presentation = signed('presentation')
const authorization = signed('authorization')
const terms = encoded(encodeTerms, decodeTerms, limits.channelTermsBytes)
const channelPayment = encoded(encodePayment, decodePayment, limits.paymentBytes)
/** A vote or a proposal in its canonical encoding. */
const message = encoded<Uint8Array>(
  bytes => bytes,
  bytes => bytes,
  limits.frameBytes,
)
const digest: Part<Digest> = { write: value => value, read: field => field.digest() }
const name: Part<string> = { write: value => value, read: field => field.text(limits.nameBytes) }
const number: Part<number> = { write: value => value, read: field => field.integer(1, Number.MAX_SAFE_INTEGER) }

const proof: Part<VerdictProof> = {
  write: value => JSON.parse(proofToJson(value)),
  read: field => parseProof(JSON.stringify(field.value)),
}

const payment: Part<HolderPayment> = {
  write: ({ auditor, information, ...given }) => ({ ...returnToJson(given), auditor, information }),
  read: field => {
    const { auditor, information, ...given } = field.object(['auditor', 'information', 'groups', 'payment'])
    const value = { groups: given.groups.value, payment: given.payment.value }
    return {
      ...proving(field.path, () => returnFromJson(value, field.path)),
      auditor: auditor.text(limits.nameBytes),
      information: information.digest(),
    }
  },
}

const presented: Part<PresentedPayment> = {
  write: presentedToJson,
  read: (field, network) => proving('payment', () => presentedFromJson(field.value, network, field.path, 'bad_proof')),
}

const token: Part<LooseToken> = {
  write: ({ group, index, signature }) => ({ group: groupToJson(group), index, signature: toHex(signature) }),
  read: field => {
    const { group, index, signature } = field.object(['group', 'index', 'signature'])
    return {
      group: groupFromJson(group.value, group.path, 'bad_proof'),
      index: index.integer(0, 0xffff_ffff),
      signature: signature.hex(signatureBytes, true),
    }
  },
}

type Parts = Readonly<Record<string, Part<unknown>>>

/** What each kind rests on, in the order of its file. If there are two ways, the one whose first part is there applies. */
const kinds = {
  /** A vendor presented one payment in two different ways. */
  double_selling: [{ presentations: two(presentation) }],
  /** A vendor presented a payment that was meant for another vendor. */
  stolen_payload: [{ presentation, payment: presented }],
  /** A user spent a token in two payments. The proof is about that token in the second, and names the first as its first use. */
  double_spending: [{ first: payment, second: payment, proof }],
  /** A vendor presented a payment, or an auditor put one into a block, that the holder had not signed (for this auditor). */
  forgery: [{ presentation, payment }, { proof }],
  /** A bank signed a token that it did not publish. The proof is about the token in the payment. */
  bank_unpublished: [{ payment, proof }],
  /** A bank signed two different tokens with one serial. */
  bank_two_tokens: [{ first: token, second: token }],
  /** An auditor accepted a token in time and let it expire. The proof is about the token in the payment. */
  expired_in_queue: [{ authorization, payment, proof }],
  /** An auditor gave a payment up, and approved it as well or put it into a block. */
  broken_authorization: [{ authorizations: two(authorization) }, { authorization, proof }],
  /** A validator's two votes or proposals in one view. */
  two_votes: [{ first: message, second: message }],
  two_proposals: [{ first: message, second: message }],
  /** Two records by one signer under one number; validators keep their digests. */
  number_reuse: [{ signer: digest, record: name, number, first: digest, second: digest }],
  /** A client's two payments in a channel: with one index and different content, or consecutive ones with a bad lock in the second. */
  conflicting_payments: [{ terms, first: channelPayment, second: channelPayment }],
  bad_lock: [{ terms, first: channelPayment, second: channelPayment }],
  /** A client closed a channel at an earlier payment than the vendor proved. The proof is about the vendor's close. */
  contested_close: [{ terms, proof }],
} as const satisfies Readonly<Record<string, readonly Parts[]>>

export type AccusationKind = keyof typeof kinds
type Values<P> = P extends unknown ? { readonly [Name in keyof P]: P[Name] extends Part<infer T> ? T : never } : never
export type AccusationOf<K extends AccusationKind> = {
  [Kind in K]: { readonly kind: Kind } & Values<(typeof kinds)[Kind][number]>
}[K]
export type Accusation = AccusationOf<AccusationKind>

export const accusationKinds = Object.keys(kinds) as readonly AccusationKind[]

/** The parts of an accusation, or of its file, by what is there. */
export function partsOf(kind: AccusationKind, given: object): Parts {
  const ways: readonly Parts[] = kinds[kind]
  return ways.find(parts => (given as Record<string, unknown>)[Object.keys(parts)[0]!] !== undefined) ?? ways[0]!
}

/** An accusation with everything needed to check it against a genesis file. */
export interface Evidence {
  /** Genesis hash. */
  readonly network: Digest
  /** DER of certificates that the accusation needs and genesis does not contain. */
  readonly certificates: readonly Uint8Array[]
  readonly accusation: Accusation
  /** The charters that name an accused validator or the root of a certificate, unless genesis does. A proof in the accusation carries its own. */
  readonly charters?: readonly Uint8Array[]
}

/** What a valid accusation proves. */
export interface VerifiedEvidence {
  readonly kind: AccusationKind
  readonly guilty: Guilty
  /** True if some of its tokens count in the user's γ. */
  readonly charged: boolean
  /** One sentence. */
  readonly statement: string
  /** The payment in question, if there is one. */
  readonly payload: Digest | undefined
  /** It brings a certificate of a root that was cut off, so a thief may have put the guilty name on a key. */
  readonly doubtful?: true
}
