// Shared signatures: each record is checked by itself, and none of them says anything about other records.
import { describe, expect, it } from 'vitest'
import { concatBytes } from './bytes.ts'
import { verify } from './crypto/keys.ts'
import { limits } from './limits.ts'
import { countedBytes, decodeRecord, digestOfRecordBytes, signRecord, verifyRecord } from './records.ts'
import { decoded, digestOfName, keyOf } from './testing/fixtures.ts'
import { shareSignature } from './testing/shared-signature.ts'

const key = keyOf('signer')

const records = (count: number) =>
  Array.from({ length: count }, (_, i) => {
    const heading = {
      network: digestOfName('n'),
      signer: digestOfName('s'),
      number: i + 1,
      previous: digestOfName('p'),
    }
    return signRecord({ kind: 'revocation', ...heading, certificate: digestOfName(`${i}`), reason: '' }, key)
  })

describe('a shared signature', () => {
  it.each([2, 3, 5, limits.sharedSignature])('holds for each of %i records alone, and for their signer', count => {
    const alone = records(count)
    for (const [i, shared] of shareSignature(alone, key).entries()) {
      const read = decodeRecord(shared.bytes)
      expect(read).toEqual(shared)
      expect(read.record).toEqual(alone[i]!.record)
      expect(read.digest).toBe(alone[i]!.digest)
      expect(digestOfRecordBytes(shared.bytes)).toBe(read.digest)
      expect(countedBytes(read)).toBe(countedBytes(alone[i]!))
      expect(verifyRecord(read, key.publicKey)).toBe(true)
      expect(verifyRecord(read, keyOf('another').publicKey)).toBe(false)
    }
  })

  it('is verified once by whoever remembers it', () => {
    const checked = new Set<string>()
    for (const shared of shareSignature(records(20), key))
      verifyRecord(shared, key.publicKey, (domain, message, publicKey, signature) => {
        checked.add(`${domain} ${message}`)
        return verify(domain, message, publicKey, signature)
      })
    expect(checked.size).toBe(1)
  })

  it('does not hold for another record, nor with any byte changed', () => {
    const [first, second] = shareSignature(records(3), key)
    expect(verifyRecord({ ...first!, signature: second!.signature }, key.publicKey)).toBe(false)
    expect(verifyRecord({ ...records(4)[3]!, signature: first!.signature }, key.publicKey)).toBe(false)
    for (let at = 0; at < first!.signature.length; at++) {
      const bytes = first!.bytes.slice()
      bytes[bytes.length - 1 - at]! ^= 1
      const read = decoded(decodeRecord, bytes)
      if ('value' in read) expect(verifyRecord(read.value, key.publicKey)).toBe(false)
    }
  })

  it('has no room for a place outside the tree, or for more records than allowed', () => {
    const { bytes, signature } = shareSignature(records(2), key)[0]!
    const content = bytes.subarray(0, bytes.length - signature.length)
    const ending = (place: number, count: number) =>
      decoded(decodeRecord, concatBytes(content, new Uint8Array(400), Uint8Array.of(place, 128 + count)))
    for (const [place, count] of [
      [0, 0],
      [0, 1],
      [2, 2],
      [0, limits.sharedSignature + 1],
    ])
      expect(ending(place!, count!)).toEqual({ code: 'malformed' })
  })
})
