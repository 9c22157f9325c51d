// The users' trust according to the ledger: γ and W, computed over each user's blocks at all auditors, in ledger
// order and without gaps (eqs 3 to 7). The answer to an own block may arrive before earlier ones, and waits for them.
//
// Limit: At its start, an auditor checks the last block of every user, at about 1 ms each. `testnet restart` waits only
// 30 s for that.

import { toBase64, toHex } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { createProof, type VerdictProof } from '../../../proto/proof.ts'
import type { TrustTerms } from '../../../proto/records.ts'
import { signPardon } from '../../../proto/trust/pardon.ts'
import { applyBlock, initialTrust, sameTerms } from '../../../proto/trust/trust.ts'
import { decodeRecordVerdict, type GammaStep } from '../../../proto/verdict.ts'
import type { FollowedBatch, LedgerClient, VerifiedAnswer } from '../../party/ledger-client/types.ts'
import type { WriteOp } from '../../platform/storage/database.ts'
import type { AuditorContext, Change } from '../context.ts'
import { People } from './people.ts'
import type { StoredPardon, StoredTrust } from './trust-store.ts'

/** Bounds the cache of trust states: any auditor can put blocks for invented keys on the ledger, millions a day. */
const usersInMemory = 100_000

/** Returns the trust after more charges. Those that were pardoned do not count for W. */
function charge(trust: StoredTrust, charged: number): StoredTrust {
  const { terms, gamma, pardoned } = trust
  const { blockSize } = applyBlock(terms, { ...trust, gamma: gamma - pardoned }, charged)
  return { ...trust, gamma: gamma + charged, blockSize }
}

/** Returns the trust after a pardon of all blocks so far (AP1). */
const startAnew = (trust: StoredTrust): StoredTrust => ({
  ...trust,
  blockSize: trust.terms.w0,
  pardonedUpTo: trust.sequence,
  pardoned: trust.gamma,
})

/** A block in a user's history, with its proof. */
export interface TrustStepProof {
  readonly sequence: number
  /** Fingerprint of the auditor's certificate. */
  readonly auditor: Digest
  readonly record: Digest
  readonly charged: number
  readonly proof: VerdictProof
}

export class TrustTracker {
  readonly #context: AuditorContext
  readonly #client: LedgerClient
  readonly people: People
  /** A cache of trust states. Some may not be on disk yet. */
  readonly #trustStates = new Map<string, StoredTrust>()
  /** All pardons, void ones too, by user. Some may not be on disk yet. */
  #pardons = new Map<string, readonly StoredPardon[]>()
  /** Certified answers that arrived before earlier ones, by user and number. */
  readonly #ahead = new Map<string, Map<number, VerifiedAnswer>>()
  readonly #closing = new AbortController()
  #following: Promise<void> = Promise.resolve()
  /**
   * Called with a user whose γ or W may have changed, once that is on disk. `isLost` tells that the ledger has a block
   * of this auditor that the store lacks.
   */
  #onChange: (user: string, isLost: boolean) => void = () => {}

  private constructor(context: AuditorContext, client: LedgerClient, people: People) {
    this.#context = context
    this.#client = client
    this.people = people
  }

  static async open(context: AuditorContext, client: LedgerClient): Promise<TrustTracker> {
    const tracker = new TrustTracker(context, client, await People.open(context.trust, context.home.roots))
    tracker.#pardons = await context.trust.pardons()
    return tracker
  }

  /** Returns the auditor's terms for a user, as they were at the user's first payment, or at a pardon before it. */
  #termsOf(user: string): TrustTerms {
    const { store, home } = this.#context
    const { terms = home.own.terms } = store.user(user) ?? this.#unrevoked(user).at(-1) ?? {}
    if (terms.w0 <= home.own.terms.w0 || home.members.revokedCount(home.name) === 0) return terms
    // A thief's first block can name any terms, and may have been restored as a lost block before the key was revoked.
    // So a higher W0 does not count if that block is under a revoked key.
    const signer = store.block(user, 1)?.record.record.signer
    return signer !== undefined && home.members.isRevoked(signer) ? home.own.terms : terms
  }

  /** AP3. */
  #unrevoked(user: string): StoredPardon[] {
    return this.#pardons.get(user)?.filter(({ signer }) => !this.#context.home.members.isRevoked(signer)) ?? []
  }

  /** Returns the pardons of a key that hold, oldest first. */
  pardonsOf(user: string): StoredPardon[] {
    return this.#unrevoked(user).filter(({ terms }) => sameTerms(terms, this.#termsOf(user)))
  }

  /** Pardons all known blocks of one key. The caller must write the change without an await in between. */
  pardon(user: string, reason: string): Change {
    const { home, trust } = this.#context
    const anew = startAnew(this.#folded(user))
    const pardon = { signer: home.fingerprint, user, sequence: anew.sequence, terms: anew.terms, time: Date.now() }
    const stored = {
      ...signPardon(home.network, pardon, home.key),
      reason,
      certificate: toBase64(home.certificate.der),
    }
    const all = [...(this.#pardons.get(user) ?? []), stored]
    this.#pardons.set(user, all)
    if (anew.sequence === 0) return { operations: [trust.putPardons(user, all)] }
    this.#trustStates.set(user, anew)
    return { operations: [trust.putPardons(user, all), trust.putTrustState(user, anew)] }
  }

  /** Computes a user's trust again from the first `blocks` stored steps. */
  #foldAgain(user: string, blocks: number, pardonedUpTo: number): StoredTrust {
    let trustState = this.#newTrustState(user)
    for (let sequence = 1; sequence <= blocks; sequence++) {
      const { recordLeaf } = this.#context.trust.step(user, sequence)
      trustState = this.#next(trustState, decodeRecordVerdict(recordLeaf).user!)
      if (sequence === pardonedUpTo) trustState = startAnew(trustState)
    }
    return trustState
  }

  #newTrustState(user: string): StoredTrust {
    const terms = this.#termsOf(user)
    return { sequence: 0, ...initialTrust(terms), terms, pardonedUpTo: 0, pardoned: 0 }
  }

  #next(trustState: StoredTrust, { sequence, gammaBefore, gammaAfter }: GammaStep): StoredTrust {
    if (sequence !== trustState.sequence + 1 || gammaBefore !== trustState.gamma)
      throw new MupibError('store_corrupt', 'the ledger certifies a history that does not follow from the one before')
    return { ...charge(trustState, gammaAfter - gammaBefore), sequence }
  }

  /** Returns the trust that follows from the blocks of this key alone. */
  #folded(user: string): StoredTrust {
    const known = this.#trustStates.get(user)
    // The terms change with the config for users without an own block, and when a recovery finds the first one.
    const terms = this.#termsOf(user)
    const pardonedUpTo = this.pardonsOf(user).at(-1)?.sequence ?? 0
    const isCurrent = (trust: StoredTrust): boolean =>
      sameTerms(trust.terms, terms) && trust.pardonedUpTo === pardonedUpTo
    if (known && isCurrent(known)) return known
    const stored = this.#context.trust.trustState(user)
    // Trust can be computed again only from steps that are on disk, so the cached state stands until they are.
    if (known && known.sequence !== stored?.sequence) return known
    if (!stored) return this.#newTrustState(user)
    const trustState = isCurrent(stored) ? stored : this.#foldAgain(user, stored.sequence, pardonedUpTo)
    this.#trustStates.set(user, trustState)
    return trustState
  }

  /** When the cache is too large, evicts the states that are on disk. */
  async #forget(): Promise<void> {
    if (this.#trustStates.size <= usersInMemory) return
    const known = [...this.#trustStates]
    await this.#context.written()
    for (const [user, trustState] of known)
      if (this.#trustStates.get(user) === trustState) this.#trustStates.delete(user)
  }

  /**
   * Returns how far a user is trusted. A key inherits the charges of the keys that it replaced, and its W is at most
   * theirs. A key that was replaced has W = 0.
   */
  trustState(user: string): StoredTrust {
    const own = this.#folded(user)
    if (this.people.successorOf(user) !== undefined) return { ...own, blockSize: 0 }
    const replaced = this.people.replacedBy(user).map(key => this.#folded(key))
    if (replaced.length === 0) return own
    const total = (field: 'gamma' | 'pardoned'): number => replaced.reduce((sum, before) => sum + before[field], 0)
    const { blockSize } = charge(own, total('gamma') - total('pardoned'))
    return {
      ...own,
      gamma: own.gamma + total('gamma'),
      pardoned: own.pardoned + total('pardoned'),
      blockSize: Math.min(blockSize, ...replaced.map(before => before.blockSize)),
    }
  }

  /** Returns users with a decided block: all of them, unless there are more than memory holds. */
  async users(): Promise<string[]> {
    await this.#context.written()
    return this.#context.trust.users(usersInMemory)
  }

  /**
   * Applies a block's certified answer, and any later answers that waited for it. Idempotent. The caller must write the
   * change without an await in between, so that rows reach the store in the order in which trust was computed.
   */
  take(answer: VerifiedAnswer): Change {
    const { user } = answer.verdict
    if (!user || answer.verdict.refusal !== undefined) return { operations: [] }
    const name = toHex(user.key)
    let trustState = this.#folded(name)
    if (user.sequence <= trustState.sequence) return { operations: [] }
    const ahead = this.#ahead.get(name) ?? new Map<number, VerifiedAnswer>()
    ahead.set(user.sequence, answer)
    const operations = []
    for (let next = ahead.get(trustState.sequence + 1); next; next = ahead.get(trustState.sequence + 1)) {
      ahead.delete(trustState.sequence + 1)
      trustState = this.#next(trustState, next.verdict.user!)
      operations.push(this.#context.trust.putStep(name, trustState.sequence, next.answer))
    }
    if (ahead.size > 0) this.#ahead.set(name, ahead)
    else this.#ahead.delete(name)
    if (operations.length === 0) return { operations }
    this.#trustStates.set(name, trustState)
    return { operations: [...operations, this.#context.trust.putTrustState(name, trustState)] }
  }

  /** Follows the ledger. Resolves once trust is up to date with the height that f+1 validators have reached. */
  async catchUp(): Promise<void> {
    const height = await this.#client.height()
    await new Promise<void>((resolve, reject) => {
      if (this.#context.trust.height() >= height) resolve()
      this.#following = this.#follow(reached => {
        if (reached >= height) resolve()
      }).catch(error => {
        reject(error)
        // Without new verdicts the auditor no longer knows any user's W, so it must stop.
        if (!this.#closing.signal.aborted) this.#context.stopOn(error)
      })
    })
  }

  /** From now on, calls `listener` with users whose trust the ledger has changed. */
  onChange(listener: (user: string, isLost: boolean) => void): void {
    this.#onChange = listener
  }

  async #follow(onReached: (height: number) => void): Promise<void> {
    const { signal } = this.#closing
    const from = this.#context.trust.height() + 1
    for await (const batch of this.#client.follow(from, ['tokenBlock'], signal, { payments: false })) {
      await this.#context.write([this.#takeBatch(batch)])
      onReached(batch.height)
      await this.#forget()
    }
  }

  #takeBatch({ height, answers }: FollowedBatch): Change {
    const changed = new Map<string, boolean>()
    const operations = answers.flatMap(answer => {
      const taken = this.take(answer).operations
      const lost = this.#putIfLost(answer)
      const user = answer.verdict.user && toHex(answer.verdict.user.key)
      if (user !== undefined && taken.length + lost.length > 0)
        changed.set(user, lost.length > 0 || changed.get(user) === true)
      return [...taken, ...lost]
    })
    return {
      operations: [...operations, this.#context.trust.putHeight(height)],
      done: () => {
        for (const [user, isLost] of changed) this.#onChange(user, isLost)
      },
    }
  }

  /**
   * The auditor stores each block before it submits it. So if the store lacks one of its blocks, a lost store signed
   * it.
   */
  #putIfLost({ digest, verdict: { signer, user, number, refusal } }: VerifiedAnswer): WriteOp[] {
    const { store, home } = this.#context
    if (!user || refusal !== undefined || home.members.ofCertificate(signer)?.name !== home.name) return []
    const name = toHex(user.key)
    // Compare digests: an old copy may hold another block with this number, which the ledger refused later.
    const isKnown =
      (store.user(name)?.last.number ?? 0) >= number || store.block(name, number)?.record.digest === digest
    return isKnown ? [] : [store.putLostBlock(name, number, digest)]
  }

  /** Returns a user's history, each block with its proof. */
  async history(user: string): Promise<TrustStepProof[]> {
    // Trust changes in memory before its steps can be read from disk.
    await this.#context.written()
    return (await this.#context.trust.steps(user)).map(answer => {
      const { record, signer, user: trustState } = decodeRecordVerdict(answer.recordLeaf)
      const { sequence, gammaBefore, gammaAfter } = trustState!
      const proof = createProof(answer, this.#context.home.epochs, {})
      return { sequence, auditor: signer, record, charged: gammaAfter - gammaBefore, proof }
    })
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await this.#following
  }
}
