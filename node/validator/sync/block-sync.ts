// Catches up with the ledger: fetches runs of final blocks, each with a proof that its last block is final, then
// verifies, executes and stores them in order. Runs may have any length, because a certificate proves all blocks
// before it. A run lies in one epoch and is proved by that epoch's validators, so a node goes from seal to seal.
//
// A node learns each list of validators from the seal before it, so it could not check a later certificate. It refuses
// a run that goes on after a seal: closing blocks have valid certificates, but the next epoch puts other blocks at
// their heights. Clients get the opposite. Once the present epoch has a final block, it proves every answer except a
// charter (../replica/seal.ts), because a bank must not move money on the word of retired keys.
import type { FinalBlock, Input } from '../../../consensus/types.ts'
import { type Block, decodeBlock, type QuorumCertificate } from '../../../proto/chain.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { checkFinality, decodeFinality, type Finality } from '../../../proto/finality.ts'
import { limits } from '../../../proto/limits.ts'
import { decodeRecord, type SignedRecord, verifyRecord } from '../../../proto/records.ts'
import { epochOfView } from '../../../proto/views.ts'
import type { FetchResponse } from '../../../proto/wire/validator-messages.ts'
import { epochIn } from '../../ledger/charters.ts'
import { checkForm } from '../../ledger/form.ts'
import { createSignatureCheck } from '../../platform/runtime/checked-signatures.ts'
import { codeOf, isSendersFault } from '../../platform/runtime/faults.ts'
import type { WriteOp } from '../../platform/storage/database.ts'
import { recordKey } from '../../platform/storage/keys.ts'
import type { Commit, Executor } from '../replica/executor.ts'
import type { SignatureVerifier } from '../replica/signatures.ts'
import type { Fetcher } from './fetcher.ts'

export interface BlockSyncPorts {
  readonly network: string
  /** The epoch whose blocks to fetch, and whose keys `signatures` has. */
  readonly epoch: number
  readonly executor: Executor
  readonly fetcher: Fetcher
  readonly signatures: SignatureVerifier
  write(operations: WriteOp[]): Promise<void>
  /**
   * What follows a commit: prunes the WAL, empties the mempool, informs clients. Returns operations for the same
   * batch.
   */
  committing(commit: Commit): WriteOp[]
  committed(commit: Commit): void
  /** Runs a task between two turns of the consensus loop and hands the loop its inputs. */
  exclusive(task: () => Promise<readonly Input[]>): void
  /** A run has brought a record that was not held here. */
  fetched(record: Digest, peer: number): void
  blame(peer: number, reason: string): void
  progress(height: number, target: number): void
}

interface Run {
  readonly blocks: readonly { readonly block: Block; readonly records: readonly SignedRecord[] }[]
  /** Outcome of the last block. */
  readonly outcome: Digest
  readonly finality: Finality
}

/** Bytes requested at once over a fast link. Each run ends with a synced write; longer ones take memory and gain little. */
const runBytes = 4 * 1024 * 1024
/**
 * Bytes requested first; twice as many after each run that arrives. An answer that is too large for its link is given up, but
 * still has to cross it before any other.
 */
const runBytesFirst = 16 * 1024
/** An answer waits while a run is executed, and its sender must not pass for silent. */
const quickRunMs = 1_000

const bytesIn = (response: FetchResponse): number =>
  response.type === 'range'
    ? response.blocks.flatMap(({ block, records }) => [block, ...records]).reduce((sum, { length }) => sum + length, 0)
    : 0

export class BlockSync {
  readonly #ports: BlockSyncPorts
  readonly #check = createSignatureCheck()
  #target = 0

  constructor(ports: BlockSyncPorts) {
    this.#ports = ports
  }

  /**
   * Fetches blocks until the one that this certificate finalizes is final here. Each run comes from the next peer, so
   * that none carries the whole load or can hold this node back.
   */
  to(certificate: QuorumCertificate): void {
    this.#target = Math.max(this.#target, certificate.view)
    const { executor, fetcher } = this.#ports
    let bytes = runBytesFirst
    let asked = { fromHeight: 0, bytes }
    /** The run that is executed while the next one is on its way. */
    let current: { readonly height: number; readonly hasMoved: Promise<boolean> } | undefined
    /** Ends with the first run that fails or is slow. Otherwise a liar could spoil every answer that follows one of its own. */
    let asksAhead = true
    fetcher.pursue(
      'catch-up',
      undefined,
      () => executor.tip.block.header.view < this.#target,
      slowness => {
        const fromHeight = Math.max(executor.tip.block.header.height, current?.height ?? 0) + 1
        asked = { fromHeight, bytes: Math.min(bytes, runBytes / 2 ** slowness) }
        return { type: 'range', ...asked }
      },
      // Never `done`: the target may have moved by the time the fetcher hears of it.
      async (peer, response) => {
        const run = this.#verifyOrBlame(peer, response, asked.bytes)
        const before = current
        current = undefined
        // Without the one before, this run would leave a gap, which is not its sender's fault.
        if ((before && !(await before.hasMoved)) || !run) return 'next'
        const begun = performance.now()
        const hasMoved = this.#take(peer, run).then(moved => {
          asksAhead &&= moved && performance.now() - begun < quickRunMs
          return moved
        })
        const isAsAsked = run.blocks[0]!.block.header.height === asked.fromHeight
        const { height, view } = run.blocks.at(-1)!.block.header
        if (asksAhead && isAsAsked && view < this.#target) current = { height, hasMoved }
        else if (!(await hasMoved)) return 'next'
        bytes = 2 * Math.max(bytes, bytesIn(response))
        return 'progress'
      },
    )
  }

  #verifyOrBlame(peer: number, response: FetchResponse, askedBytes: number): Run | undefined {
    try {
      return this.#verify(response, askedBytes)
    } catch (error) {
      if (!(error instanceof MupibError)) throw error
      this.#ports.blame(peer, `catch-up: ${error.message}`)
      return undefined
    }
  }

  /** Executes and stores a run, and returns whether it moved the tip. An error that is not the peer's stops the loop. */
  #take(peer: number, run: Run): Promise<boolean> {
    return new Promise(resolve => {
      this.#ports.exclusive(async () => {
        let inputs: Input[] = []
        try {
          inputs = await this.#apply(peer, run)
        } catch (error) {
          if (!isSendersFault(codeOf(error))) throw error
          this.#ports.blame(peer, `catch-up: ${(error as Error).message}`)
        } finally {
          this.#ports.executor.forgetFollowed()
          resolve(inputs.length > 0)
        }
        return inputs
      })
    })
  }

  /** Checks the run by itself: blocks linked by digest up to one that is proved final, each with its records. */
  #verify(response: FetchResponse, askedBytes: number): Run | undefined {
    if (response.type !== 'range') throw new MupibError('bad_proof', 'another answer than asked for')
    // A false signature at the end of a run wastes the execution of all blocks before it.
    if (response.blocks.length > 1 && bytesIn(response) > askedBytes)
      throw new MupibError('too_large', 'a longer run than asked for')
    if (!response.proof) return undefined
    const { outcome } = response.proof
    const finality = decodeFinality(response.proof.finality)
    // This node may have asked beyond a seal that it did not know yet.
    if (epochOfView(finality.certificate.view) > this.#ports.epoch) return undefined
    // This node adds one more step to prove the blocks before the last.
    if (finality.steps.length === limits.finalitySteps) throw new MupibError('bad_proof', 'a proof of too many steps')
    // Check the proof first, before working on what may be megabytes of lies.
    const { digest, header } = decodeBlock(response.blocks[response.blocks.length - 1]!.block)
    checkFinality({ height: header.height, digest, outcome }, finality)
    // The keys of an earlier epoch may be the same, and their certificate may be for a discarded closing block.
    if (epochOfView(finality.certificate.view) < this.#ports.epoch)
      throw new MupibError('bad_proof', 'a certificate of an epoch that has ended')
    if (!this.#ports.signatures.certificate(finality.certificate))
      throw new MupibError('bad_proof', 'the last block is not final by its certificate')
    const blocks = response.blocks.map(({ block: bytes, records }) => {
      const block = decodeBlock(bytes)
      const signed = records.map(decodeRecord)
      if (signed.length !== block.records.length || signed.some(({ digest }, i) => digest !== block.records[i]))
        throw new MupibError('bad_proof', `not the records of block ${block.header.height}`)
      return { block, records: signed }
    })
    blocks.forEach(({ block }, i) => {
      const before = blocks[i - 1]?.block
      if (before && block.header.parent !== before.digest)
        throw new MupibError('bad_proof', 'blocks that do not follow each other')
    })
    return { blocks, outcome, finality }
  }

  async #apply(peer: number, { blocks, outcome, finality }: Run): Promise<Input[]> {
    const { executor } = this.#ports
    // The seal may have come since the request was sent.
    if (epochIn(executor.state).epoch !== this.#ports.epoch) return []
    const tip = executor.tip.block
    // The tip may have advanced since the request was sent.
    const fresh = blocks.filter(({ block }) => block.header.height > tip.header.height)
    if (fresh.length === 0) return []
    const { height, parent } = fresh[0]!.block.header
    if (height === tip.header.height + 1 && parent !== tip.digest) {
      // The run is proved, so two chains are final, and no peer can help.
      this.#target = 0
      return [{ type: 'split', certificate: finality.certificate }]
    }
    // The parent must be final, not just known; otherwise a run could omit a notarized block and still be executed.
    if (fresh[0]!.block.header.parent !== tip.digest)
      throw new MupibError('bad_proof', 'a run that does not start after the tip')
    const unstored = new Map<Digest, Uint8Array>()
    const final: FinalBlock[] = []
    for (const [i, { block, records }] of fresh.entries()) {
      const certified = fresh[i + 1]?.block.header.parentOutcome ?? outcome
      const verified = records.map(fetched => {
        const held = executor.held(fetched.digest)
        if (!held) this.#checkRecord(fetched, block)
        if (!held) this.#ports.fetched(fetched.digest, peer)
        const signed = held ?? fetched
        // Records that the mempool holds may not be on disk yet, and a final block must not be stored
        // without its records.
        if (!held || !executor.isStored(signed.digest)) unstored.set(signed.digest, signed.bytes)
        return signed
      })
      final.push(executor.follow(block, verified, certified))
      // Closing blocks have valid certificates too, but the next epoch puts other blocks at their heights.
      if (executor.isSeal(block.digest) && i < fresh.length - 1)
        throw new MupibError('bad_proof', 'a run that goes on after a seal')
      // A run may take seconds to execute, and the network has to be served meanwhile.
      await new Promise(resolve => setImmediate(resolve))
    }
    const commit = executor.commit(final, finality)
    for (const { digest, isStored } of commit.records) if (isStored) unstored.delete(digest)
    const operations = [...unstored].map(
      ([digest, value]): WriteOp => ({ type: 'put', key: recordKey(digest), value, isLasting: true }),
    )
    await this.#ports.write([...operations, ...commit.operations, ...this.#ports.committing(commit)])
    commit.written()
    this.#ports.committed(commit)
    const { certificate } = finality
    // The block that this certificate finalizes may be far ahead of the run.
    this.#target = Math.max(this.#target, certificate.view)
    this.#ports.progress(commit.tip.block.header.height, this.#target)
    return [{ type: 'advanced', tip: final[final.length - 1]!, certificate }]
  }

  // A quorum voted for the block and so verified its records. But digests do not cover signatures, and a node that
  // stored a false one would pass it on and be blamed. The block's parent was executed just before, so it knows every
  // signer.
  #checkRecord(signed: SignedRecord, block: Block): void {
    checkForm(signed, this.#ports.network)
    const key = this.#ports.executor.signerKeyAt(block, signed.record.signer)
    if (!key) throw new MupibError('bad_proof', 'a block that does not follow the final chain')
    if (!verifyRecord(signed, key, this.#check))
      throw new MupibError('bad_signature', 'a record whose signature does not hold')
  }
}
