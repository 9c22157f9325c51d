// Key files that need a passphrase, for keys that people use and no service does: the authority's and the governors'.
// The seed is encrypted with AES-256-GCM, under a key that scrypt (RFC 7914) derives from the passphrase.
import { createCipheriv, createDecipheriv, randomBytes, scryptSync } from 'node:crypto'
import { bytesOfHex, toHex } from '../../../proto/bytes.ts'
import { publicKeyBytes, seedBytes, signingKeyFromSeed } from '../../../proto/crypto/keys.ts'
import { MupibError } from '../../../proto/errors.ts'
import { FieldReader } from '../../../proto/field-reader.ts'
import { toJson } from '../../../proto/formatting.ts'
import { writeAtomic, writeKeyFile } from './files.ts'
import { type Fields, parseJson, readIdentity, readTextFile, type SeededKey } from './network-files.ts'

/** Each guess at a passphrase costs 128 MiB and some tenths of a second. */
const scrypt = { N: 2 ** 17, r: 8, p: 1 } as const
const [saltBytes, ivBytes, tagBytes] = [16, 12, 16]

/** Keyboards and editors compose accented letters differently, so the passphrase is normalized. */
const cipherKey = (passphrase: string, salt: Uint8Array): Uint8Array =>
  scryptSync(passphrase.normalize('NFC'), salt, 32, { ...scrypt, maxmem: 256 * 1024 * 1024 })

/** Returns the text of a key file that only the passphrase opens. The public key stays readable. */
export function encryptedKeyText(seed: Uint8Array, passphrase: string): string {
  const { publicKey } = signingKeyFromSeed(seed)
  const [salt, iv] = [randomBytes(saltBytes), randomBytes(ivBytes)]
  const cipher = createCipheriv('aes-256-gcm', cipherKey(passphrase, salt), iv).setAAD(publicKey)
  const content = Buffer.concat([cipher.update(seed), cipher.final()])
  const encrypted = {
    ...scrypt,
    salt: toHex(salt),
    iv: toHex(iv),
    tag: toHex(cipher.getAuthTag()),
    seed: toHex(content),
  }
  return `${toJson({ algorithm: 'ed25519', publicKey: toHex(publicKey), encrypted })}\n`
}

/** Writes a key file for its owner only, encrypted if there is a passphrase. */
export function writeKey(file: string, seed: Uint8Array, passphrase: string | undefined): void {
  if (passphrase === undefined) writeKeyFile(file, seed)
  else writeAtomic(file, encryptedKeyText(seed, passphrase), 0o600)
}

/** Returns the fields of an encrypted key file; undefined for any other. */
function encryptedFields(file: string): FieldReader | undefined {
  const content = parseJson(readTextFile(file, 'the key file', 'bad_key'), file, 'bad_key') as Fields | null
  return content?.encrypted === undefined ? undefined : new FieldReader(content, file, 'bad_key')
}

export const isEncryptedKey = (file: string): boolean => encryptedFields(file) !== undefined

/** Returns the public key of a key file, encrypted or not. Throws as `readIdentity` does. */
export function publicKeyIn(file: string): Uint8Array {
  const fields = encryptedFields(file)
  return fields ? bytesOfHex(fields.hex('publicKey', publicKeyBytes)) : readIdentity(file).key.publicKey
}

/** Reads a key file, encrypted or not. Throws `bad_passphrase`, and what `readIdentity` throws. */
export function openKey(file: string, passphrase: string | undefined): SeededKey {
  const fields = encryptedFields(file)
  if (!fields) return readIdentity(file)
  if (passphrase === undefined)
    throw new MupibError('bad_passphrase', `${file} is encrypted, and this command has no passphrase`, {
      hint: 'the commands of "mupib authority" and "mupib charter" ask for it on a terminal, or take --passphrase-file',
    })
  const encrypted = fields.object('encrypted')
  for (const [name, value] of Object.entries(scrypt))
    if (encrypted.raw(name) !== value) encrypted.fail(name, `${value}`)
  const bytes = (name: string, length: number): Uint8Array => bytesOfHex(encrypted.hex(name, length))
  const content = bytes('seed', seedBytes)
  const decipher = createDecipheriv(
    'aes-256-gcm',
    cipherKey(passphrase, bytes('salt', saltBytes)),
    bytes('iv', ivBytes),
  )
  decipher.setAAD(bytesOfHex(fields.hex('publicKey', publicKeyBytes))).setAuthTag(bytes('tag', tagBytes))
  try {
    const seed = new Uint8Array(Buffer.concat([decipher.update(content), decipher.final()]))
    return { seed, key: signingKeyFromSeed(seed) }
  } catch (cause) {
    throw new MupibError('bad_passphrase', `${file} does not open: the passphrase is wrong, or the file is damaged`, {
      cause,
    })
  }
}
