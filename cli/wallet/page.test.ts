import { gzipSync } from 'node:zlib'
import { describe, expect, it } from 'vitest'
import { bytesOfHex } from '../../proto/bytes.ts'
import { agreedSecret, randomSeed, signingKeyFromSeed, signUntagged } from '../../proto/crypto/keys.ts'
import { genesisToJson } from '../../proto/genesis.ts'
import { testGenesis } from '../../proto/testing/fixtures.ts'
import { folderWith } from '../testing/folder.ts'
import { agreedOrigin } from './page/clock.ts'
import { requireSodium } from './page/replaced/sodium.ts'
import { pageFiles, pageSettings } from './page-files.ts'

// If this fails, the wallet has got an import that needs Node. Move it out of the wallet's way, or see `replaced`.
it("builds the wallet's page without Node, in at most 155 kB with gzip", async () => {
  const files = await pageFiles({ genesis: '', services: {}, bank: 'bank', auditor: 'auditor' })
  expect(gzipSync(Object.values(files).join('')).length).toBeLessThan(155_000)
  expect(files['wallet.js']).not.toMatch(/\bDate\.now\b|new Date(?![\w(])(?!\)?\.getTime)/)
})

it('makes no page for a bank whose address has a path', async () => {
  const services = JSON.stringify({ bank: 'https://example.org/bank', auditor: 'https://auditor.example.org' })
  const at = folderWith({ 'genesis.json': genesisToJson(await testGenesis()), 'services.json': services })
  expect(() => pageSettings(at('.'))).toThrow('has no address of bank')
})

describe("the page's stand-in for libsodium", () => {
  const portable = requireSodium()
  const out = (length, write) => {
    const bytes = new Uint8Array(length)
    write(bytes)
    return bytes
  }

  it('gives the same keys, signatures and shared secrets', () => {
    for (let round = 0; round < 10; round++) {
      const seed = randomSeed()
      const [key, other] = [seed, randomSeed()].map(signingKeyFromSeed)
      const message = crypto.getRandomValues(new Uint8Array(37 * round))
      const secret = out(64, bytes => portable.crypto_sign_seed_keypair(new Uint8Array(32), bytes, seed))
      expect(secret).toEqual(key.secret())
      expect(out(64, bytes => portable.crypto_sign_detached(bytes, message, secret))).toEqual(
        signUntagged(message, key),
      )
      const scalar = out(32, bytes => portable.crypto_sign_ed25519_sk_to_curve25519(bytes, secret))
      const point = out(32, bytes => portable.crypto_sign_ed25519_pk_to_curve25519(bytes, other.publicKey))
      expect(out(32, bytes => portable.crypto_scalarmult(bytes, scalar, point))).toEqual(
        agreedSecret(key, other.publicKey),
      )
    }
  })

  it('refuses a key of small order', () => {
    const convert = () => portable.crypto_sign_ed25519_pk_to_curve25519(new Uint8Array(32), bytesOfHex('00'.repeat(32)))
    expect(convert).toThrow('subgroup')
  })
})

const at = earliest => ({ earliest, latest: earliest + 100 })

it.for([
  ['both services against the device', at(600_000), at(600_500), 600_000],
  ['the device and the auditor against the bank', at(600_000), at(-50), 0],
  ['the device and the bank without the auditor', at(-1_500), undefined, -1_400],
  ['nothing if one service is alone', undefined, at(600_000), undefined],
  ['nothing if all differ', at(300_000), at(600_000), undefined],
])("the page's clock follows %s", ([, bank, auditor, origin]) => {
  expect(agreedOrigin([bank, auditor], 0, 2_000)).toBe(origin)
})
