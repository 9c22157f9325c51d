// What the parties of a channel sign, and what a claim proves. Each has one encoding, pinned by hash.
import { describe, expect, it } from 'vitest'
import { toHex } from '../bytes.ts'
import { sha256Hex } from '../crypto/hash.ts'
import { limits } from '../limits.ts'
import { createTestChannel, settleClaim } from '../testing/channel.ts'
import { digestOfName, expectCanonical, expectNoPrefix, keyOf, start } from '../testing/fixtures.ts'
import { decodeClaim, encodeClaim, signClose, verifyClaim, verifyClose } from './claims.ts'
import { anchorCount, checkClaim, paywordAnchor, paywordStep } from './payword.ts'
import {
  type ChannelTerms,
  channelDigest,
  channelEscrow,
  channelKeyBytes,
  decodeTerms,
  encodeTerms,
  signChannel,
  termsFault,
  verifyChannel,
} from './terms.ts'

const parties = { client: keyOf('client'), vendor: keyOf('vendor'), bank: keyOf('bank') }
const parts = { network: digestOfName('network'), bank: digestOfName('bank certificate'), openBy: start }
const nonce = new Uint8Array(32).fill(7)
const create = (more: Partial<ChannelTerms> = {}) => createTestChannel(parties, { ...parts, nonce, ...more })

describe('terms', () => {
  it('have one encoding for each suite', () => {
    for (const suite of ['xor', 'schnorr', 'bls'] as const) {
      const { terms } = create({ suite, channelKey: new Uint8Array(channelKeyBytes[suite]).fill(9) })
      const bytes = encodeTerms(terms)
      expect(decodeTerms(bytes)).toEqual(terms)
      expectCanonical(decodeTerms, encodeTerms, bytes)
      expectNoPrefix(decodeTerms, bytes)
    }
  })

  it('are pinned, and so are the signatures and the chain', () => {
    const { terms, channel, signatures, chain, ...claims } = create({ paymentsMax: 2_000 })
    expect({
      terms: sha256Hex(encodeTerms(terms)),
      channel,
      client: sha256Hex(signatures.client),
      vendor: sha256Hex(signatures.vendor),
      bank: sha256Hex(signatures.bank),
      step: toHex(paywordStep(nonce, 1, chain[1]!)),
      anchors: terms.anchors.map(toHex),
      claims: [claims.joint(4), claims.byVendor(1_025), claims.byClient(0), settleClaim].map(claim =>
        sha256Hex(encodeClaim(claim)),
      ),
    }).toMatchInlineSnapshot(`
      {
        "anchors": [
          "00e9a84e5c6042ac204fc9f93247716527545d7da90db4000c457fabfba77b5b",
          "479733f4c199795e1ce5dacec99c6475b4465fe0d8bd5c756be06075b7e35e9f",
        ],
        "bank": "176ac87cf0fc67ffa85405e35a27c64b2a9edafb0b133ed3d254f0eb18401f0b",
        "channel": "b2c99b7a5f0ff8538fdc3fd43c31fd9e440460f93a414b795048b8fceb2b9ccf",
        "claims": [
          "aa24ce75941fd9d6f2ca3d7aee5d39fea911d0942fe00812b81dc94e5b50d29b",
          "f530ee8c4dc608f85a3b810be89b5cb8305c4eb3ce191be5fa4681eb95bef8c0",
          "50c9d3a16a13f5e5cb0c90b47e185195f9aa40c24f8addf9c7dbff04419e5cf8",
          "e52d9c508c502347344d8c07ad91cbd6068afc75ff6292f062a09ca381c89e71",
        ],
        "client": "da1ffe90a373eb14a6a5ea65846a60f4ff363d917c8da599e1d55bd283900f5c",
        "step": "a58696cfdc2338a927ea037539c4a9487b099728c43f35924cb667a320468000",
        "terms": "517831d16310685d7d760c833f8f7f34041dfac511e1f0acff8647e5293fc061",
        "vendor": "70157ca4a2979045b5771348e86a2d914ecf7ac552b38a41a5446b5a5df8d869",
      }
    `)
  })

  it.each<[keyof ChannelTerms, Partial<ChannelTerms>]>([
    ['vendor', { vendor: parties.client.publicKey }],
    ['unit', { unit: 0n }],
    ['unit', { unit: limits.amount / 10n + 1n }],
    ['paymentsMax', { paymentsMax: 0 }],
    ['paymentsMax', { paymentsMax: limits.channelPayments + 1 }],
    ['anchors', { anchors: [] }],
    ['anchors', { paymentsMax: 1_024 }],
    ['expiry', { expiry: start }],
    ['windowMs', { windowMs: limits.channelWindowMsMin - 1 }],
    ['windowMs', { windowMs: limits.channelWindowMsMax + 1 }],
    ['expiry', { expiry: Number.MAX_SAFE_INTEGER - 5 }],
  ])('nobody signs a wrong %s: %o', (field, change) => {
    const { terms } = create()
    expect(termsFault(terms)).toBeUndefined()
    expect(termsFault({ ...terms, ...change })?.field).toBe(field)
  })

  it('are signed by each party in a domain of its own', () => {
    const { channel, signatures, terms } = create()
    const { client } = parties
    expect(verifyChannel(channel, 'client', client.publicKey, signatures.client)).toBe(true)
    expect(verifyChannel(channel, 'vendor', client.publicKey, signChannel(channel, 'client', client))).toBe(false)
    const other = channelDigest({ ...terms, unit: terms.unit + 1n })
    expect(verifyChannel(other, 'client', client.publicKey, signatures.client)).toBe(false)
    expect(channelEscrow(terms)).toBe(30n)
  })
})

describe('a chain', () => {
  const { terms, chain } = create({ paymentsMax: 2_048 })

  it('proves every payment by the value that it reveals, across anchors, and none by another value', () => {
    expect(terms.anchors).toHaveLength(anchorCount(2_048))
    for (const index of [1, 2, 1_023, 1_024, 1_025, 2_047, 2_048]) {
      expect(checkClaim(terms, index, chain[index]!), `${index}`).toBe(true)
      expect(checkClaim(terms, index, chain[index - 1]!)).toBe(false)
      expect(checkClaim(terms, index + 1, chain[index]!)).toBe(false)
    }
    expect(checkClaim(terms, 0, chain[0]!)).toBe(false)
    expect(checkClaim(terms, 2_049, chain[2_048]!)).toBe(false)
    expect(checkClaim(terms, 1.5, chain[1]!)).toBe(false)
    expect(checkClaim({ ...terms, anchors: [] }, 1, chain[1]!)).toBe(false)
    expect(checkClaim(terms, 1, chain[1]!.subarray(1))).toBe(false)
  })

  it('proves no payment beyond the terms, even if the client has made it longer', () => {
    expect(checkClaim({ ...terms, paymentsMax: 10 }, 11, chain[11]!)).toBe(false)
  })

  it('is worth nothing in another channel, and its anchors are no values of it', () => {
    expect(checkClaim({ ...terms, nonce: new Uint8Array(32) }, 5, chain[5]!)).toBe(false)
    // if the terms contained w_1024 itself, it would be worth 1,024 payments
    expect(checkClaim(terms, 1_024, terms.anchors[1]!)).toBe(false)
    expect(toHex(paywordAnchor(nonce, 1_024, chain[1_024]!))).toBe(toHex(terms.anchors[1]!))
  })
})

describe('claims', () => {
  const channel = create()
  const all = [channel.joint(3), channel.byVendor(4), channel.byClient(0), settleClaim]

  it('have one encoding', () => {
    for (const claim of all) {
      const bytes = encodeClaim(claim)
      expect(decodeClaim(bytes)).toEqual(claim)
      expectCanonical(decodeClaim, encodeClaim, bytes)
      expectNoPrefix(decodeClaim, bytes)
    }
    expect(() => decodeClaim(Uint8Array.of(5))).toThrow(expect.objectContaining({ code: 'malformed' }))
    expect(() => decodeClaim(Uint8Array.of(0))).toThrow(expect.objectContaining({ code: 'malformed' }))
  })

  it('hold by every signature in them, for this channel, form and index', () => {
    for (const claim of all) expect(verifyClaim(channel.channel, channel.terms, claim)).toBe(true)
    for (const claim of all.slice(0, 3)) {
      expect(verifyClaim(create({ unit: 4n }).channel, channel.terms, claim)).toBe(false)
      expect(verifyClaim(channel.channel, channel.terms, { ...claim, index: 9 } as typeof claim)).toBe(false)
    }
    const forged = { ...channel.joint(3), vendor: signClose(channel.channel, 'joint', 3, parties.client) }
    expect(verifyClaim(channel.channel, channel.terms, forged as typeof settleClaim)).toBe(false)
    const { client } = parties
    const alone = signClose(channel.channel, 'client', 3, client)
    expect(verifyClose(channel.channel, 'joint', 3, client.publicKey, alone)).toBe(false)
  })
})
