// Remembers verified signatures, because many things share one: the answers to a block have its certificate, whoever
// sends them, and records submitted together have one signature.

import { toLatin1 } from '../../../proto/bytes.ts'
import { type SignatureCheck, verify } from '../../../proto/crypto/keys.ts'
import { createLru } from './lru.ts'

const remembered = 8_192

/** Creates a check that verifies each signature once and remembers the good ones. */
export function createSignatureCheck(): SignatureCheck {
  const good = createLru<string, true>(remembered)
  return (domain, message, publicKey, signature) => {
    const name = `${domain}/${toLatin1(publicKey)}/${toLatin1(signature)}/${toLatin1(message)}`
    if (good.get(name)) return true
    const holds = verify(domain, message, publicKey, signature)
    if (holds) good.set(name, true)
    return holds
  }
}
