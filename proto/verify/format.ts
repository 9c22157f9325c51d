// What all formats of verifiable files share.
import type { Epochs } from '../charter/epochs.ts'
import { MupibError } from '../errors.ts'

/** What a file proves; each format adds its own fields. */
export interface VerifiedFile {
  readonly holds: true
  /** One sentence. */
  readonly statement: string
  readonly network: string
  /** The earliest epoch on whose validators' keys the file rests; absent if it rests on none. */
  readonly epoch?: number
  /** Whether that epoch has ended; absent unless the caller has given the charters. */
  readonly hasEnded?: boolean
}

/** The same, with the text for people. */
export interface Verified<T extends VerifiedFile = VerifiedFile> {
  readonly result: T
  readonly lines: readonly (readonly [string, unknown])[]
}

/** Checks the text of a file. Throws `bad_proof` if it is not valid, `bad_input` if its form is wrong. */
export type FileCheck = (text: string, file: string, known: Epochs) => Verified

/** Parses a file. A wrong form is bad input; anything else wrong with it is a bad proof. */
export function readForm<T>(parse: (text: string) => T, text: string, file: string): T {
  try {
    return parse(text)
  } catch (cause) {
    if (!(cause instanceof MupibError) || cause.code !== 'bad_proof') throw cause
    throw new MupibError('bad_input', `${file} cannot be read: ${cause.message}`, { ...cause.fields, cause })
  }
}
