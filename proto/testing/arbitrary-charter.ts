// Random charter records, for tests of their encoding.
import * as fc from 'fast-check'
import { toHex } from '../bytes.ts'
import { unnumbered } from '../records.ts'
import { arbitraryBytes, arbitraryDigest, safe } from './arbitrary.ts'

const u16 = fc.nat(0xffff)
const namedKeys = fc.array(fc.record({ name: fc.stringMatching(/^[a-z]{1,8}$/), publicKey: arbitraryBytes(32) }), {
  maxLength: 2,
})

export const arbitraryCharterRecord = fc.record({
  kind: fc.constant('charter' as const),
  network: arbitraryDigest,
  signer: arbitraryDigest,
  number: fc.constant(unnumbered.number),
  previous: fc.constant(unnumbered.previous),
  charter: fc.record({
    network: arbitraryDigest,
    epoch: u16,
    previous: arbitraryDigest,
    deadline: safe,
    rules: u16,
    validators: namedKeys,
    standbys: namedKeys,
    governors: namedKeys,
    threshold: u16,
  }),
  signatures: fc
    .uniqueArray(fc.record({ publicKey: arbitraryBytes(32), signature: arbitraryBytes(64) }), {
      maxLength: 2,
      selector: each => toHex(each.publicKey),
    })
    .map(list => list.sort((a, b) => Buffer.compare(a.publicKey, b.publicKey))),
})
