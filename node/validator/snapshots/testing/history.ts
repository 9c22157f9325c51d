// A validator's folder with a short history for tests of snapshots, in which some tokens have expired and others live.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { bytesOfHex, concatBytes } from '../../../../proto/bytes.ts'
import { signCharter, withSignatures } from '../../../../proto/charter/charter.ts'
import { type CharterChanges, charterRecord, nextCharter } from '../../../../proto/charter/draft.ts'
import { digestOf, zeroDigest } from '../../../../proto/crypto/hash.ts'
import { type Genesis, genesisHash, genesisToJson } from '../../../../proto/genesis.ts'
import {
  decodeRecord,
  type LedgerRecord,
  type SignedRecord,
  signRecord,
  type TokenBatch,
  unnumbered,
} from '../../../../proto/records.ts'
import { keyOf } from '../../../../proto/testing/fixtures.ts'
import {
  groupDigest,
  type LooseToken,
  payloadDigest,
  signPayload,
  signToken,
  TokenHasher,
} from '../../../../proto/token.ts'
import { OfflineLedger } from '../../../../testnet/bench/load/offline-ledger.ts'
import { layOutTokens } from '../../../ledger/form.ts'
import type { Database } from '../../../platform/storage/database.ts'
import { openLevelDatabase } from '../../../platform/storage/level-database.ts'

export const validatorKeys = Array.from({ length: 8 }, (_, i) => keyOf(`validator-${i}`))

export interface TestNode {
  readonly config: string
  readonly store: string
  /** Opens the store for `use`, and closes it afterwards. */
  open<T>(use: (ledger: OfflineLedger, database: Database) => T | Promise<T>): Promise<T>
}

/** Writes what the offline commands read of a validator's folder. */
export function createNode(folder: string, genesis: Genesis): TestNode {
  mkdirSync(folder, { recursive: true })
  const [config, store] = [join(folder, 'config.json'), join(folder, 'store')]
  const files = { genesis: 'genesis.json', key: 'key.json', store: 'store', peers: 'peers.json' }
  writeFileSync(
    config,
    JSON.stringify({ ...files, listen: ['/ip4/127.0.0.1/tcp/0'], http: { host: '127.0.0.1', port: 0 } }),
  )
  writeFileSync(join(folder, files.genesis), genesisToJson(genesis))
  return {
    config,
    store,
    async open(use) {
      const database = await openLevelDatabase(store, { genesisHash: bytesOfHex(genesisHash(genesis)) })
      try {
        return await use(await OfflineLedger.open(database, genesis, validatorKeys), database)
      } finally {
        await database.close()
      }
    },
  }
}

export type HeldToken = LooseToken & { readonly hash: Uint8Array }

/** Signs the records of the bank and the auditor of `testGenesis`, each as the next of its sequence. */
export class Signers {
  readonly #genesis: Genesis
  readonly #heads = new Map<string, { number: number; previous: string }>()

  constructor(genesis: Genesis) {
    this.#genesis = genesis
  }

  #fingerprint(name: string): string {
    return this.#genesis.members.find(member => member.name === name)!.certificate.fingerprint
  }

  #next(sequence: string): { number: number; previous: string } {
    return this.#heads.get(sequence) ?? { number: 1, previous: zeroDigest }
  }

  #sign(by: string, sequence: string, body: object): SignedRecord {
    const heading = { network: genesisHash(this.#genesis), signer: this.#fingerprint(by), ...this.#next(sequence) }
    const signed = decodeRecord(signRecord({ ...heading, ...body } as LedgerRecord, keyOf(by)).bytes)
    this.#heads.set(sequence, { number: heading.number + 1, previous: signed.digest })
    return signed
  }

  publish(holder: string, count: number, expiry: number): { signed: SignedRecord; tokens: HeldToken[] } {
    const { tokenValue: value } = this.#genesis.members.find(({ name }) => name === 'bank')!
    const terms = { value, issuedAt: this.#genesis.time, payBy: expiry - 1, expiry }
    const place = { bank: this.#fingerprint('bank'), publication: this.#next('bank').number }
    const group = { ...place, ...terms, holder: keyOf(holder).publicKey }
    const digest = groupDigest(bytesOfHex(genesisHash(this.#genesis)), group)
    const hasher = new TokenHasher()
    hasher.group(digest)
    const tokens = Array.from({ length: count }, (_, index) => {
      const signature = signToken(digest, index, keyOf('bank'))
      return { group, index, signature, hash: hasher.hash(index, signature) }
    })
    const hashes = concatBytes(...tokens.map(({ hash }) => hash))
    return { signed: this.#sign('bank', 'bank', { kind: 'publication', ...terms, hashes }), tokens }
  }

  /** Creates a token block with one payment for each token. */
  spend(user: string, tokens: readonly HeldToken[]): SignedRecord {
    const { number } = this.#next(user)
    const { time } = this.#genesis
    const information = digestOf('information', Buffer.from(`purchase ${number}`))
    const payments = tokens.map(token => {
      const signature = signPayload(payloadDigest('auditor', time, information, [token.hash]), keyOf(user))
      return { tokens: [token], time, information, signature }
    })
    const terms = number === 1 ? { w0: 100, model: 'neutral', rounding: 'floor' } : undefined
    const body = { kind: 'tokenBlock', user: keyOf(user).publicKey, pending: false, terms, ...layOutTokens(payments) }
    return this.#sign('auditor', user, body)
  }

  batch(...blocks: SignedRecord[]): SignedRecord {
    const heading = { network: genesisHash(this.#genesis), signer: this.#fingerprint('auditor'), ...unnumbered }
    const record: TokenBatch = { kind: 'tokenBatch', ...heading, blocks: blocks as TokenBatch['blocks'] }
    return decodeRecord(signRecord(record, keyOf('auditor')).bytes)
  }

  /** Creates the first charter, which the authority and all validators have signed. */
  charter({ epochs, time }: OfflineLedger, changes: CharterChanges): SignedRecord {
    const governors = [{ name: 'governor', publicKey: keyOf('governor').publicKey }]
    const charter = nextCharter(epochs.present, { governors, threshold: 1, ...changes }, time + 60_000)
    const listed = [...epochs.present.validators, ...charter.validators].map(({ name }) => keyOf(name))
    const signatures = [keyOf('authority'), ...listed].map(key => signCharter(charter, key))
    const signed = withSignatures({ charter, signatures: [] }, signatures)
    return decodeRecord(charterRecord(signed, this.#genesis.authority.fingerprint, keyOf('authority')).bytes)
  }
}

/** Decides a history at whose end Alice's tokens have been expired for a minute, and Bob's live for another hour. */
export async function decideHistory(ledger: OfflineLedger, signers: Signers) {
  const expiry = ledger.time + 1_000
  const old = signers.publish('alice', 300, expiry)
  const live = signers.publish('bob', 200, expiry + 3_660_000)
  const records = {
    oldPublication: old.signed,
    livePublication: live.signed,
    oldSpending: signers.spend('alice', old.tokens.slice(0, 150)),
    oldDuplicate: signers.spend('alice', old.tokens.slice(149, 151)),
    liveSpending: signers.spend('bob', live.tokens.slice(0, 70)),
    liveDuplicate: signers.spend('bob', live.tokens.slice(69, 71)),
  }
  await ledger.decide(Object.values(records).slice(0, 3))
  await ledger.decide(Object.values(records).slice(3))
  await ledger.idleUntil(expiry + 60_000)
  const recent = signers.spend('alice', old.tokens.slice(200, 201))
  await ledger.decide([recent])
  return { ...records, recent, oldTokens: old.tokens, liveTokens: live.tokens }
}
