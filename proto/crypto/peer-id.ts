// The libp2p peer id of an Ed25519 key: base58btc of an identity multihash over the protobuf public key (libp2p
// specs, peer-ids.md).
import { base58 } from '@scure/base'
import { MupibError } from '../errors.ts'
import { publicKeyBytes } from './keys.ts'

// identity multihash of 36 bytes; within it field 1 (key type) = Ed25519 and field 2 = 32 bytes of key
const header = Uint8Array.of(0x00, 0x24, 0x08, 0x01, 0x12, 0x20)

/** Returns the peer id ('12D3KooW…') of a 32-byte Ed25519 public key. Throws `bad_key` for any other length. */
export function peerIdOf(publicKey: Uint8Array): string {
  if (publicKey.length !== publicKeyBytes) throw new MupibError('bad_key', 'an Ed25519 public key is 32 bytes')
  const bytes = new Uint8Array(header.length + publicKeyBytes)
  bytes.set(header)
  bytes.set(publicKey, header.length)
  return base58.encode(bytes)
}
