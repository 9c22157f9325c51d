// Makes the key and the root certificate of an authority that a charter will name.
import { join } from 'node:path'
import { encryptedKeyText } from '../../node/platform/runtime/encrypted-key.ts'
import { createKeyFile, writeAtomic } from '../../node/platform/runtime/files.ts'
import { makeFolder } from '../../node/platform/runtime/folders.ts'
import { toHex } from '../../proto/bytes.ts'
import { certificateToPem } from '../../proto/certificates.ts'
import { randomSeed, signingKeyFromSeed } from '../../proto/crypto/keys.ts'
import { createRootCertificate } from '../../proto/issuing.ts'
import { limits } from '../../proto/limits.ts'

const dayMs = 86_400_000

/** Writes key.json and certificate.pem into a folder. Throws `bad_input` if there already is a key. */
export async function createAuthority(name: string, out: string, passphrase?: string): Promise<Record<string, string>> {
  const seed = randomSeed()
  const key = signingKeyFromSeed(seed)
  const publicKey = toHex(key.publicKey)
  // Each root needs a name of its own (AU3).
  const suffix = `-${publicKey.slice(0, 8)}`
  const root = await createRootCertificate({
    name: name.slice(0, limits.nameBytes - suffix.length) + suffix,
    key,
    notBefore: Date.now() - dayMs,
    notAfter: Date.now() + 3_650 * dayMs,
  })
  const [keyFile, rootFile] = [join(out, 'key.json'), join(out, 'certificate.pem')]
  makeFolder(out)
  createKeyFile(keyFile, passphrase === undefined ? seed : encryptedKeyText(seed, passphrase), () =>
    writeAtomic(rootFile, certificateToPem(root)),
  )
  return { name: root.name, role: 'authority', publicKey, keep: keyFile, 'hand over': rootFile }
}
