// What a note says, and its form on the ledger. No I/O. notary.ts has the rules.
//
// A note is a publication whose sealed part is a random salt and the encrypted items, each as deflated JSON. Its only
// hash is that of the sealed part, in a domain of its own. So no token fits it, and a bank knows a note for one even if it
// lacks the key.
import { createCipheriv, randomBytes } from 'node:crypto'
import { deflateRawSync, inflateRawSync } from 'node:zlib'
import { Reader, Writer } from '../../../proto/bytes.ts'
import { hashParts } from '../../../proto/crypto/hash.ts'
import type { SigningKey } from '../../../proto/crypto/keys.ts'
import { limits } from '../../../proto/limits.ts'
import type { Publication } from '../../../proto/records.ts'
import type { AccountId } from '../accounts/accounts.ts'
import type { Act, Party } from '../accounts/act-store.ts'

export interface EntryItem {
  readonly kind: 'deposit' | 'debit' | 'vendor_refund'
  readonly reference: string
  /** In minor units. */
  readonly amount: string
  readonly from: AccountId
  readonly to: AccountId
  /** When it was booked, in milliseconds since 1970. */
  readonly time: number
}

/** A statement or a notification that was booked. Its entries come back only from a file. */
export interface Imported {
  /** A hash of its content. */
  readonly mark: string
  readonly title: string
  /** As the operator has named it. */
  readonly file?: string | undefined
}

/** The operator's word that the books do without a missing item. */
export interface Dismissal {
  readonly id: string
  readonly what: string
  readonly reason: string
  /** In milliseconds since 1970. */
  readonly time: number
}

/**
 * One booking, with its `time` in milliseconds since 1970. 0.5.0 has noted a time only for the kinds that require one.
 * Later releases read these, so a field never changes its meaning.
 */
export type Item = Booking & { readonly time?: number }

/** The certificate, in base64, has opened an account, renewed it, or replaced its key. Extensions may add fields. */
export interface AccountItem {
  readonly kind: 'account'
  readonly certificate: string
}

/** An item whose other fields only its extension knows. Every kind that a release has ever noted keeps its name here. */
export interface ExtensionItem {
  readonly kind: 'payee' | 'batch' | 'decision'
}

type Booking =
  | EntryItem
  | AccountItem
  | ExtensionItem
  | ({ readonly kind: 'act' } & Party & Act)
  | ({ readonly kind: 'import' } & Imported)
  | ({ readonly kind: 'dismissal' } & Dismissal)
  /** The bank has booked things before its first note (BN8). */
  | { readonly kind: 'upgrade' }

type Sealed = Pick<Publication, 'hashes' | 'sealedOrders'>

const saltBytes = 32
const itemsBytesMax = limits.sealedOrdersBytes - saltBytes
/** Far more than the JSON of the largest batch. */
const inflatedBytesMax = 16 * 1024 * 1024

/** The salt makes each key new, so the counter can start at zero. The record's signature protects the result. */
const masked = (bytes: Uint8Array, salt: Uint8Array, key: SigningKey): Uint8Array =>
  createCipheriv('aes-256-ctr', hashParts('noteKey', key.secret(), salt), new Uint8Array(16)).update(bytes)

/** Each item is deflated alone, so that the size of one with a customer's text tells nothing about the others. */
const encodeItem = (item: Item): Uint8Array => new Writer(256).bytes(deflateRawSync(JSON.stringify(item))).finish()

export const fitsNote = (item: Item): boolean => encodeItem(item).length <= itemsBytesMax

/** Seals the first `count` items, which are as many as fit. */
export function sealNote(items: readonly Item[], key: SigningKey): Required<Sealed> & { readonly count: number } {
  const encoded: Uint8Array[] = []
  let room = itemsBytesMax
  for (const item of items) {
    const bytes = encodeItem(item)
    room -= bytes.length
    if (room < 0) break
    encoded.push(bytes)
  }
  const salt = randomBytes(saltBytes)
  const sealedOrders = Buffer.concat([salt, masked(Buffer.concat(encoded), salt, key)])
  return { hashes: hashParts('note', sealedOrders), sealedOrders, count: encoded.length }
}

/** Returns the items of a note; undefined if it has anything else, as a thief's may. */
export function unsealNote({ sealedOrders = new Uint8Array(0) }: Sealed, key: SigningKey): Item[] | undefined {
  const reader = new Reader(masked(sealedOrders.subarray(saltBytes), sealedOrders.subarray(0, saltBytes), key))
  const items: Item[] = []
  try {
    while (reader.remaining > 0) {
      const json = inflateRawSync(reader.bytes(itemsBytesMax), { maxOutputLength: inflatedBytesMax })
      items.push({ ...JSON.parse(json.toString()) })
    }
    return items
  } catch {
    return undefined
  }
}
