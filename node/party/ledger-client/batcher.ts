// Submits an auditor's token blocks, from rules 5 on in batches. A batch is only how blocks travel: it has no number, and
// the ledger decides each block in it as if it had come alone (E10). So the auditor stores its blocks and no batch, a
// refusal voids no other batch, and a block may go into another batch after a restart.
//
// Whatever a batch leaves unanswered is submitted alone, under the block's own signature. That brings the answer which
// the block got earlier, or the refusal or error that is its own.
import { ruleVersions } from '../../../proto/charter/charter.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import type { SigningKey } from '../../../proto/crypto/keys.ts'
import { limits } from '../../../proto/limits.ts'
import { type SignedRecord, signRecord, spentTokens, type TokenBlock, unnumbered } from '../../../proto/records.ts'
import { decodeTransactionVerdict } from '../../../proto/verdict.ts'
import { tokensIn } from '../../ledger/judgement.ts'
import { writeValidLeaves } from '../../ledger/leaf-writer.ts'
import { unbatched } from './answers.ts'
import { clientSettings } from './settings.ts'
import type { LedgerClient, VerifiedAnswer } from './types.ts'

/** Who signs the batches. */
export interface BatchSigner {
  readonly name: string
  /** Read at each use, because a renewal changes it. */
  readonly fingerprint: Digest
  readonly key: SigningKey
}

interface Waiting {
  readonly block: SignedRecord<TokenBlock>
  readonly resolve: (answer: VerifiedAnswer | Promise<VerifiedAnswer>) => void
}

export class BlockBatcher {
  /** Batches sent so far, and the token blocks and tokens in them. */
  readonly sent = { batches: 0, blocks: 0, tokens: 0 }
  readonly #client: LedgerClient
  readonly #signer: BatchSigner
  /** The batch that is being collected. */
  #open: { readonly signer: Digest; readonly waiting: Waiting[]; tokens: number } | undefined
  #undecided = 0

  constructor(client: LedgerClient, signer: BatchSigner) {
    this.#client = client
    this.#signer = signer
  }

  /**
   * Resolves with the certified answer to a block that is on the caller's disk. The answer may lack its payments, which
   * `withPayments` adds. Rejects like `LedgerClient.submit`.
   */
  submit(block: SignedRecord<TokenBlock>): Promise<VerifiedAnswer> {
    const hasBatches = this.#client.epochs.present.rules >= ruleVersions.batches
    if (!hasBatches || block.record.signer !== this.#signer.fingerprint) return this.#client.submit(block)
    return new Promise(resolve => this.#collect({ block, resolve }))
  }

  /** Blocks of one turn of the event loop go together. While the ledger is busy, so do those of a few milliseconds. */
  #collect(next: Waiting): void {
    const tokens = spentTokens(next.block)
    const { signer } = next.block.record
    const open = this.#open
    // A renewal may have changed the signer since the batch was opened.
    const isOfSigner = open?.signer === signer
    if (isOfSigner && open.waiting.length < limits.batchBlocks && open.tokens + tokens <= limits.blockTokens) {
      open.waiting.push(next)
      open.tokens += tokens
      return
    }
    if (open) void this.#send(open.waiting)
    const batch = { signer, waiting: [next], tokens }
    this.#open = batch
    const close = (): void => {
      if (this.#open !== batch) return
      this.#open = undefined
      void this.#send(batch.waiting)
    }
    if (this.#undecided < clientSettings.busyBatches) setImmediate(close)
    else setTimeout(close, clientSettings.lingerMs)
  }

  async #send(waiting: readonly Waiting[]): Promise<void> {
    const blocks = waiting.map(({ block }) => block)
    const { network, signer } = blocks[0]!.record
    const batch = signRecord({ kind: 'tokenBatch', network, signer, ...unnumbered, blocks }, this.#signer.key)
    this.sent.batches += 1
    this.sent.blocks += blocks.length
    this.sent.tokens += spentTokens(batch)
    this.#undecided += 1
    const answers = await this.#client.submit(batch).then(unbatched, () => [])
    this.#undecided -= 1
    const byDigest = new Map(answers.map(answer => [answer.digest, answer]))
    for (const { block, resolve } of waiting) resolve(byDigest.get(block.digest) ?? this.#client.submit(block))
  }

  /** Adds the verdicts of a block's payments to its answer. Only those of a block with an invalid token are fetched. */
  async withPayments(block: SignedRecord<TokenBlock>, decided: VerifiedAnswer): Promise<VerifiedAnswer> {
    const valid = decided.verdict.allValid && writeValidLeaves(tokensIn(block, this.#signer.name))
    if (valid?.root !== decided.verdict.transactionsRoot) return this.#client.complete(decided)
    const transactionLeaves = valid.encoded.all()
    const transactions = transactionLeaves.map(decodeTransactionVerdict)
    return { ...decided, transactions, answer: { ...decided.answer, transactionLeaves } }
  }
}
