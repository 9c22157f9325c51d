// The bank's answer to an application. Replies to a caller without a certificate are not signed as others are, so
// anybody on the way could name another IBAN. The bank therefore signs this answer itself, and its refusals too.
import { bytesOfHex, toHex } from '../bytes.ts'
import type { Digest } from '../crypto/hash.ts'
import { type SigningKey, sign, signatureBytes, verify } from '../crypto/keys.ts'
import { type ErrorCode, MupibError } from '../errors.ts'
import { FieldReader } from '../field-reader.ts'
import { parseStrictJson } from '../json.ts'
import type { Wish } from './application.ts'
import type { RealAccount } from './iban.ts'

export const nonceBytes = 16

/** Where an application stands. */
export type ApplicationStanding =
  | { readonly state: 'unpaid' | 'paid'; readonly wish: Wish }
  /** The certificate is the key's newest, in base64. */
  | { readonly state: 'admitted'; readonly certificate: string }
  | {
      readonly state: 'refused'
      readonly code: ErrorCode
      readonly message: string
      readonly hint?: string | undefined
    }

/** What ties an answer to its question. The applicant draws the nonce, so that no old answer can be played back. */
export interface EnrolmentQuestion {
  readonly network: Digest
  readonly key: string
  readonly nonce: string
}

/** What the bank tells every applicant. */
export interface JoiningTerms {
  readonly account?: RealAccount | undefined
  /** The code of the currency, such as `EUR`. */
  readonly currency?: string | undefined
  /** The auditors that have not ended. */
  readonly auditors: readonly string[]
  /** The content of the bank's services.json. */
  readonly services: Readonly<Record<string, unknown>>
}

export type Enrolment = EnrolmentQuestion & JoiningTerms & ApplicationStanding

/** `content` is an `Enrolment` as JSON, and stays text so that its bytes are the signed ones. */
export interface SignedEnrolment {
  readonly content: string
  readonly signature: string
}

export function signEnrolment(enrolment: Enrolment, bankKey: SigningKey): SignedEnrolment {
  const content = JSON.stringify(enrolment)
  return { content, signature: toHex(sign('enrolment', new TextEncoder().encode(content), bankKey)) }
}

/** Returns the answer to a question if the bank's key has signed it. Throws `malformed`, `bad_signature`. */
export function verifyEnrolment(reply: unknown, question: EnrolmentQuestion, bankKey: Uint8Array): Enrolment {
  const fields = new FieldReader(reply, "the bank's answer", 'malformed')
  const [content, signature] = [fields.text('content'), bytesOfHex(fields.hex('signature', signatureBytes))]
  if (verify('enrolment', new TextEncoder().encode(content), bankKey, signature)) {
    const enrolment: Enrolment = JSON.parse(content)
    if ((['network', 'key', 'nonce'] as const).every(name => enrolment[name] === question[name])) return enrolment
  }
  throw new MupibError('bad_signature', 'the answer is not what the bank has signed for this application', {
    hint: "transfer nothing: somebody may stand between you and the bank. Check the bank's address",
  })
}

/** Returns the certificate in an answer, whoever has signed the answer. Throws `malformed`. */
export function certificateIn(reply: unknown): string | undefined {
  const content = new FieldReader(reply, "the bank's answer", 'malformed').text('content')
  const fields = new FieldReader(
    parseStrictJson(content, content.length, 'malformed').value,
    'its content',
    'malformed',
  )
  return fields.has('certificate') ? fields.text('certificate') : undefined
}
