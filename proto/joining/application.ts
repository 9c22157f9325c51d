// An application: a key asks a bank for a certificate and an account. The applicant signs it, so that neither a stranger
// nor the bank can have somebody's key certified, or change what it has asked for. It has no date, because a copy of it
// only asks for the same again.
import { bytesOfHex, toHex, Writer } from '../bytes.ts'
import type { Digest } from '../crypto/hash.ts'
import { publicKeyBytes, type SigningKey, sign, signatureBytes, verify } from '../crypto/keys.ts'
import { publicKeyFault } from '../crypto/public-key.ts'
import { MupibError } from '../errors.ts'
import type { FieldReader } from '../field-reader.ts'
import { isName } from '../records.ts'
import { nameOfKey } from './payment-reference.ts'

export const customerRoles = ['user', 'vendor'] as const
export type CustomerRole = (typeof customerRoles)[number]

/**
 * `join` asks for a new name. `replace` asks for the account of an existing name, which only the operator grants. `renew`
 * only asks for the newest certificate of a key that has an account.
 */
export const purposes = ['join', 'replace', 'renew'] as const

/** A certificate is renewed once it ends within this time, in milliseconds. */
export const renewalMs = 90 * 86_400_000

/** What an applicant asks for. */
export interface Wish {
  readonly purpose: (typeof purposes)[number]
  readonly role: CustomerRole
  readonly name: string
}

/** Key and signature are in hex. */
export interface Application extends Wish {
  readonly key: string
  readonly signature: string
}

/** The bank that an application is for. */
export interface BankOfNetwork {
  readonly network: Digest
  readonly bank: string
}

const contentOf = ({ network, bank }: BankOfNetwork, { purpose, role, name }: Wish, key: string): Uint8Array =>
  new Writer(160).digest(network).text(bank).text(purpose).text(role).text(name).digest(key).finish()

export function signApplication(to: BankOfNetwork, { purpose, role, name }: Wish, own: SigningKey): Application {
  const key = toHex(own.publicKey)
  return {
    purpose,
    role,
    name,
    key,
    signature: toHex(sign('application', contentOf(to, { purpose, role, name }, key), own)),
  }
}

/** Reads an application, and checks its signature and its name. Throws the reader's code, `bad_signature`, `bad_key`. */
export function readApplication(fields: FieldReader, to: BankOfNetwork): Application {
  const wish = {
    purpose: fields.oneOf('purpose', purposes),
    role: fields.oneOf('role', customerRoles),
    name: fields.text('name'),
  }
  const [key, signature] = [fields.hex('key', publicKeyBytes), fields.hex('signature', signatureBytes)]
  if (!isName(wish.name)) fields.fail('name', 'at most 32 lower-case letters, digits, dots and dashes')
  if (!verify('application', contentOf(to, wish, key), bytesOfHex(key), bytesOfHex(signature)))
    throw new MupibError('bad_signature', 'the application is not signed by its key')
  const fault = publicKeyFault(bytesOfHex(key))
  if (fault !== undefined) throw new MupibError('bad_key', `the applicant's key is not ${fault}`)
  // A vendor may choose its name, but not one that belongs to another key.
  const isChosen = wish.role === 'vendor' && !/^vendor-[0-9a-z]{16}$/.test(wish.name)
  if (wish.purpose === 'join' && !isChosen && wish.name !== nameOfKey(to.network, wish.role, key))
    fields.fail('name', 'the name that follows from the key')
  return { ...wish, key, signature }
}
