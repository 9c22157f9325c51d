// The two files that travel between a bank and the authority: the batch of applications, and their certificates.
import { parseJsonFile, readBytes } from '../../node/platform/runtime/files.ts'
import type { Certificate } from '../../proto/certificates.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import { MupibError } from '../../proto/errors.ts'
import { FieldReader } from '../../proto/field-reader.ts'
import { toJson } from '../../proto/formatting.ts'
import { certificateToText } from '../../proto/payment/certificate-text.ts'
import { writePrivateOutput } from '../terminal/output-paths.ts'

const formats = { batch: 'mupib-applications/1', certificates: 'mupib-certificates/1' } as const
const writers = { batch: 'mupib bank applications', certificates: 'mupib authority certify' } as const

/** Enough for some 300,000 rows. */
const fileBytesMax = 256 * 1024 * 1024

/** A row that was left out, by its place in the file. */
export interface Skipped {
  readonly row: string
  readonly code: string
  readonly message: string
}

/** Its rows are not checked yet, so that a bad one can be skipped alone. */
interface BatchFile {
  readonly bank: string
  readonly applications: readonly unknown[]
  readonly renewals: readonly unknown[]
  readonly revoked?: readonly unknown[] | undefined
}

function open(file: string, kind: keyof typeof formats, network: Digest): FieldReader {
  const fields = new FieldReader(
    parseJsonFile(readBytes(file, 'bad_input', fileBytesMax), file, 'bad_input'),
    file,
    'bad_input',
  )
  if (fields.raw('format') !== formats[kind])
    throw new MupibError('bad_input', `${file} is not what "${writers[kind]}" writes`)
  if (fields.hex('network', 32) !== network) throw new MupibError('wrong_network', `${file} is of another network`)
  return fields
}

export const writeBatch = (file: string, network: Digest, { bank, applications, renewals, revoked }: BatchFile): void =>
  writePrivateOutput(file, `${toJson({ format: formats.batch, network, bank, applications, renewals, revoked }, 1)}\n`)

/** Throws `bad_input`, `wrong_network`. */
export function readBatch(file: string, network: Digest): BatchFile {
  const fields = open(file, 'batch', network)
  const rows = (name: string): readonly unknown[] => fields.array(name, Number.MAX_SAFE_INTEGER)
  const revoked = fields.has('revoked') ? rows('revoked') : undefined
  return { bank: fields.text('bank'), applications: rows('applications'), renewals: rows('renewals'), revoked }
}

export const writeCertificates = (file: string, network: Digest, certificates: readonly Certificate[]): void =>
  writePrivateOutput(
    file,
    `${toJson({ format: formats.certificates, network, certificates: certificates.map(certificateToText) }, 1)}\n`,
  )

/** Returns the certificates in base64, unchecked. Throws `bad_input`, `wrong_network`. */
export const readCertificates = (file: string, network: Digest): string[] =>
  open(file, 'certificates', network)
    .array('certificates', Number.MAX_SAFE_INTEGER)
    .map(row => (typeof row === 'string' ? row : ''))
