// Who takes part in a consensus simulation: keys, genesis, and the records that banks publish to give validators work.

import { LRUCache } from 'lru-cache'
import type { Timing } from '../../../consensus/types.ts'
import { bytesEqual } from '../../../proto/bytes.ts'
import { type Governance, type NamedKey, newestRules } from '../../../proto/charter/charter.ts'
import { type Digest, sha256, sha256Hex, zeroDigest } from '../../../proto/crypto/hash.ts'
import { type SigningKey, signingKeyFromSeed } from '../../../proto/crypto/keys.ts'
import { createGenesis, type Genesis } from '../../../proto/genesis.ts'
import { type Publication, type Revocation, type SignedRecord, signRecord } from '../../../proto/records.ts'
import { epochMs } from '../../simulated/scheduler.ts'

const keys = new Map<string, SigningKey>()

/** The key of a name, the same in every run. */
export function keyOf(name: string): SigningKey {
  const key = keys.get(name) ?? signingKeyFromSeed(sha256(Buffer.from(name)))
  keys.set(name, key)
  return key
}

/** A node's first key, or the one that replaces it. */
export const nodeKeyOf = (node: number, isRekeyed: boolean): SigningKey =>
  keyOf(isRekeyed ? `v${node} again` : `v${node}`)

/** Returns the key that `keyOf` has made with this public key. */
export const privateKeyOf = (publicKey: Uint8Array): SigningKey =>
  [...keys.values()].find(key => bytesEqual(key.publicKey, publicKey))!

export const governorsNamed = (word: string): NamedKey[] =>
  [0, 1, 2].map(index => ({ name: `${word}-${index}`, publicKey: keyOf(`${word}-${index}`).publicKey }))

export const governance: Governance = { rules: newestRules, governors: governorsNamed('governor'), threshold: 2 }

const dayMs = 86_400_000
const validity = { notBefore: epochMs - dayMs, notAfter: epochMs + 365 * dayMs }
/** Banks whose records keep validators busy; one more is there for the record that shows whether they have recovered. */
export const banks = 3

/** Nobody checks certificates here, so that any bytes will do. */
const certificateOf = (name: string): Uint8Array => Buffer.from(`certificate of ${name}`)

export const authorityFingerprint = sha256Hex(certificateOf('authority'))

const geneses = new LRUCache<string, Genesis>({ max: 256 })

interface Settings {
  readonly proposalRecords?: number | undefined
  readonly clientRecords?: number
  /** The virtual millisecond at which the first bank's certificate ends. */
  readonly expiresAt?: number
  readonly bytesPerDay?: number
  /** Genesis names governors and the newest rules. */
  readonly isGoverned?: boolean | undefined
}

/** A network of validators and three banks. */
export function genesisOf(validators: number, timing: Timing, settings: Settings = {}): Genesis {
  const name = JSON.stringify([validators, timing, settings])
  const genesis = geneses.get(name) ?? newGenesis(validators, timing, settings)
  geneses.set(name, genesis)
  return genesis
}

function newGenesis(validators: number, timing: Timing, settings: Settings): Genesis {
  const { proposalRecords = 32, expiresAt, bytesPerDay = 64_000_000_000, isGoverned } = settings
  const { clientRecords = Math.min(8, proposalRecords) } = settings
  const root = certificateOf('authority')
  return createGenesis({
    name: 'simulated',
    time: epochMs - 10_000,
    timing: { ...timing, settlementMs: 1, paymentMs: 600_000 },
    limits: { proposalRecords, clientRecords, clientBytesPerDay: bytesPerDay },
    authority: { publicKey: keyOf('authority').publicKey, fingerprint: sha256Hex(root) },
    roots: [root],
    ...(isGoverned && { governance }),
    validators: Array.from({ length: validators }, (_, index) => ({
      name: `v${index}`,
      publicKey: keyOf(`v${index}`).publicKey,
    })),
    members: Array.from({ length: banks + 1 }, (_, index) => {
      const { publicKey } = keyOf(`bank-${index}`)
      const certificateDer = certificateOf(`bank-${index}`)
      const end = index === 0 && expiresAt !== undefined ? { notAfter: epochMs + expiresAt } : {}
      const certificate = { fingerprint: sha256Hex(certificateDer), publicKey, ...validity, ...end }
      return { name: `bank-${index}`, role: 'bank' as const, certificate, certificateDer, tokenValue: 1n }
    }),
  })
}

/** The authority's first record, which revokes the first bank. */
export function revocationOf(network: Digest): SignedRecord {
  const links = { network, signer: authorityFingerprint, number: 1, previous: zeroDigest }
  const certificate = sha256Hex(certificateOf('bank-0'))
  return signRecord<Revocation>({ kind: 'revocation', ...links, certificate, reason: 'search' }, keyOf('authority'))
}

/** Signs the publications of a bank, one after the other. */
export class Bank {
  readonly #network: Digest
  readonly #index: number
  #last = { number: 0, digest: zeroDigest }

  constructor(network: Digest, index: number) {
    this.#network = network
    this.#index = index
  }

  publish(): SignedRecord {
    const { number, digest } = this.#last
    const signed = this.sign(number + 1, digest, `${number}`)
    this.#last = { number: number + 1, digest: signed.digest }
    return signed
  }

  /** Signs a publication for any place in its sequence. The ledger refuses any value but 1. */
  sign(number: number, previous: Digest, content: string, value = 1n): SignedRecord {
    const name = `bank-${this.#index}`
    const times = { issuedAt: epochMs, payBy: epochMs + dayMs, expiry: epochMs + 2 * dayMs }
    const links = { network: this.#network, signer: sha256Hex(certificateOf(name)), number, previous }
    // Only one token. With more, a commit would store the record again, and hide that it was not on disk.
    const hashes = sha256(Buffer.from(`${name} ${content}`))
    return signRecord<Publication>({ kind: 'publication', value, ...links, ...times, hashes }, keyOf(name))
  }
}
