// A payment is good only for the URL that has asked for it, and a redirect may lead to another URL each time, as signed
// links do. So the wallet stores the target for a repeat. A query may hold a secret, so the target is encrypted with a
// key that follows from the request's own URL, which the repeat brings and the store lacks.
import { createCipheriv, hkdfSync, randomBytes } from 'node:crypto'

const saltBytes = 16

/** Encrypts or decrypts. The salt gives each target a key of its own, so the counter can start at zero. */
function masked(bytes: Uint8Array, requestUrl: string, salt: Uint8Array): Buffer {
  const key = new Uint8Array(hkdfSync('sha256', requestUrl, salt, 'mupib redirect target', 32))
  return createCipheriv('aes-256-ctr', key, new Uint8Array(16)).update(bytes)
}

export function sealTarget(target: string, requestUrl: string): string {
  const salt = randomBytes(saltBytes)
  return Buffer.concat([salt, masked(Buffer.from(target), requestUrl, salt)]).toString('base64')
}

export function unsealTarget(sealed: string, requestUrl: string): string {
  const bytes = Buffer.from(sealed, 'base64')
  return masked(bytes.subarray(saltBytes), requestUrl, bytes.subarray(0, saltBytes)).toString()
}
