// Who takes part in a consensus simulation: keys, genesis, and the records that banks and an auditor sign to give validators work.

import { LRUCache } from 'lru-cache'
import type { Timing } from '../../../consensus/types.ts'
import { layOutTokens } from '../../../node/ledger/form.ts'
import { bytesEqual } from '../../../proto/bytes.ts'
import { type Governance, type NamedKey, newestRules } from '../../../proto/charter/charter.ts'
import { type Digest, sha256, sha256Hex, zeroDigest } from '../../../proto/crypto/hash.ts'
import { type SigningKey, signatureBytes, signingKeyFromSeed } from '../../../proto/crypto/keys.ts'
import { createGenesis, type Genesis } from '../../../proto/genesis.ts'
import { type PaymentHeading, paymentDigest, returnTo } from '../../../proto/payment/payment.ts'
import {
  type Publication,
  type Revocation,
  type SignedRecord,
  signRecord,
  type TokenBlock,
  unnumbered,
} from '../../../proto/records.ts'
import { signPayload } from '../../../proto/token.ts'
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
const times = { issuedAt: epochMs, payBy: epochMs + dayMs, expiry: epochMs + 2 * dayMs }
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

/** A network of validators, the banks and an auditor. */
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
    // People see `nameAt`. These names count from 0, and other ones would change the hash of genesis and so every schedule.
    validators: Array.from({ length: validators }, (_, index) => ({
      name: `v${index}`,
      publicKey: keyOf(`v${index}`).publicKey,
    })),
    members: Array.from({ length: banks + 2 }, (_, index) => {
      const name = index > banks ? 'auditor' : `bank-${index}`
      const { publicKey } = keyOf(name)
      const certificateDer = certificateOf(name)
      const end = index === 0 && expiresAt !== undefined ? { notAfter: epochMs + expiresAt } : {}
      const certificate = { fingerprint: sha256Hex(certificateDer), publicKey, ...validity, ...end }
      const role =
        name === 'auditor' ? { role: 'auditor' as const, tokenValue: 0n } : { role: 'bank' as const, tokenValue: 1n }
      return { name, ...role, certificate, certificateDer }
    }),
  })
}

/** The authority's first record, which revokes the first bank. */
export function revocationOf(network: Digest): SignedRecord {
  const links = { network, signer: authorityFingerprint, number: 1, previous: zeroDigest }
  const certificate = sha256Hex(certificateOf('bank-0'))
  return signRecord<Revocation>({ kind: 'revocation', ...links, certificate, reason: 'search' }, keyOf('authority'))
}

/** Lays out a holder's payment with one token of an unknown bank. It costs validators one check of a signature. */
function paymentOf(network: Digest, holder: SigningKey, heading: PaymentHeading): ReturnType<typeof layOutTokens> {
  const group = { bank: zeroDigest, publication: 1, value: 1n, ...times, holder: holder.publicKey }
  const payment = { ...heading, tokens: [{ group, index: 0, signature: new Uint8Array(signatureBytes) }] }
  return layOutTokens([{ ...payment, signature: signPayload(paymentDigest(network, payment), holder) }])
}

/** Names one of the auditor's token blocks. A rival has the number and the predecessor of the block with `isRival` unset. */
export interface BlockName {
  readonly user: number
  readonly number: number
  readonly isRival: boolean
}

/** Signs a token block of the auditor. The same name always gives the same block. */
export function tokenBlockOf(network: Digest, { user, number, isRival }: BlockName): SignedRecord<TokenBlock> {
  const holder = keyOf(`user-${user}`)
  const previous =
    number === 1 ? zeroDigest : tokenBlockOf(network, { user, number: number - 1, isRival: false }).digest
  const links = { network, signer: sha256Hex(certificateOf('auditor')), number, previous, user: holder.publicKey }
  const terms = number === 1 ? ({ w0: 10, model: 'neutral', rounding: 'floor' } as const) : undefined
  const content = paymentOf(network, holder, { auditor: 'auditor', time: epochMs + number, information: zeroDigest })
  return signRecord<TokenBlock>({ kind: 'tokenBlock', ...links, ...content, terms, pending: isRival }, keyOf('auditor'))
}

export function batchOf(network: Digest, names: readonly BlockName[]): SignedRecord {
  const blocks = names.map(name => tokenBlockOf(network, name))
  const { signer } = blocks[0]!.record
  return signRecord({ kind: 'tokenBatch', network, signer, ...unnumbered, blocks }, keyOf('auditor'))
}

/** Signs the publications and the returns of a bank, one after the other. */
export class Bank {
  readonly #network: Digest
  readonly #index: number
  #last = { number: 0, digest: zeroDigest }
  #lastReturn = this.#last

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

  /** A commit stores a publication again, which hides that it was not on disk before the vote. A return shows that. */
  takeBack(): SignedRecord {
    const name = `bank-${this.#index}`
    const number = this.#lastReturn.number + 1
    const links = {
      network: this.#network,
      signer: sha256Hex(certificateOf(name)),
      number,
      previous: this.#lastReturn.digest,
    }
    const holder = keyOf('user-0')
    const { groups, transactions } = paymentOf(this.#network, holder, returnTo(name, epochMs + number))
    const signed = signRecord(
      { kind: 'return', ...links, user: holder.publicKey, groups, payment: transactions[0]! },
      keyOf(name),
    )
    this.#lastReturn = { number, digest: signed.digest }
    return signed
  }

  /** Signs a publication for any place in its sequence. The ledger refuses any value but 1. */
  sign(number: number, previous: Digest, content: string, value = 1n): SignedRecord {
    const name = `bank-${this.#index}`
    const links = { network: this.#network, signer: sha256Hex(certificateOf(name)), number, previous }
    const hashes = sha256(Buffer.from(`${name} ${content}`))
    return signRecord<Publication>({ kind: 'publication', value, ...links, ...times, hashes }, keyOf(name))
  }
}
