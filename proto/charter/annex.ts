// The annex of a charter: what else the governors change, besides the validators, themselves and the rules. It stands at
// the end of the charter's record, and the charter's digest covers it. It needs rules 4 in force already (CH2), so a
// program that cannot read an annex has stopped at an earlier charter.
import { Reader, Writer } from '../bytes.ts'
import { MupibError } from '../errors.ts'
import { limits } from '../limits.ts'

/** Names the authority from the seal on. roots.ts says what follows for certificates. */
export interface NamedAuthority {
  /** The root certificate in DER. Validators do not parse it. */
  readonly root: Uint8Array
  readonly publicKey: Uint8Array
  /** From this time on, certificates of earlier roots do not count. In milliseconds since 1970; 0 is a cut-off. */
  readonly formerUntil: number
}

/** It has at least one part. */
export interface Annex {
  readonly authority?: NamedAuthority
  /** Takes the place of `limits.clientBytesPerDay` in genesis. */
  readonly clientBytesPerDay?: number
}

/** Bits of the first byte, which says which parts follow. */
const parts = { authority: 1, clientBytesPerDay: 2 } as const

/** Writes an annex as counted bytes, or nothing if there is none. */
export function writeAnnex(writer: Writer, annex: Annex | undefined): Writer {
  if (!annex) return writer
  const { authority, clientBytesPerDay } = annex
  const hasBudget = clientBytesPerDay !== undefined
  const content = new Writer(1024).u8((authority ? parts.authority : 0) | (hasBudget ? parts.clientBytesPerDay : 0))
  if (authority) content.bytes(authority.root).fixed(authority.publicKey, 32).u64(authority.formerUntil)
  if (hasBudget) content.u64(clientBytesPerDay)
  return writer.bytes(content.finish())
}

/** Reads the annex, if anything is left to read. Throws `malformed`, `too_large`, `trailing_bytes`. */
export function readAnnex(outer: Reader): { readonly annex?: Annex } {
  if (outer.remaining === 0) return {}
  const reader = new Reader(outer.bytes(limits.annexBytes))
  const present = reader.u8()
  if (present === 0 || present > (parts.authority | parts.clientBytesPerDay))
    throw new MupibError('malformed', "a charter's annex has no part, or an unknown one")
  const annex = {
    ...((present & parts.authority) !== 0 && {
      authority: {
        root: reader.bytes(limits.certificateBytes),
        publicKey: reader.fixed(32),
        formerUntil: reader.u64(),
      },
    }),
    ...((present & parts.clientBytesPerDay) !== 0 && { clientBytesPerDay: reader.u64() }),
  }
  reader.end()
  return { annex }
}
