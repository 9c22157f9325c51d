// Which certified answers a member may act on. Whoever collects the keys of an ended epoch can certify anything in its
// name, so only a certificate of the present validators counts.
//
// A verdict of the old validators that arrives after the charter is therefore asked for again, after pauses of up to 5
// s. A till that a channel's client shows such a certificate asks the bank instead.
import {
  answersInBatch,
  type ProvedBlock,
  provedBlock,
  provedRecord,
  provedTransactions,
  recordOf,
  verifyAnswer,
} from '../../../proto/answer.ts'
import { bytesEqual } from '../../../proto/bytes.ts'
import type { Epoch } from '../../../proto/charter/approval.ts'
import type { Epochs } from '../../../proto/charter/epochs.ts'
import type { SignatureCheck } from '../../../proto/crypto/keys.ts'
import { epochOfAnswer } from '../../../proto/proof.ts'
import { decodeRecordVerdict } from '../../../proto/verdict.ts'
import type { RecordAnswer } from '../../../proto/wire/client-messages.ts'
import type { VerifiedAnswer } from './types.ts'

/** Returns whether the epoch that an answer names has the present validators. Throws `bad_proof`. */
export function isOfPresentValidators(answer: RecordAnswer, epochs: Epochs): boolean {
  const { keys } = epochs.present
  const signing = epochs.at(epochOfAnswer(answer))?.keys
  return signing === keys || (signing?.length === keys.length && signing.every((key, i) => bytesEqual(key, keys[i]!)))
}

/** Verifies an answer with its payments. Throws `bad_proof`. */
export function verifyWhole(answer: RecordAnswer, epochs: Epochs, check: SignatureCheck): VerifiedAnswer {
  const { digest, verdict, transactions, height, time } = verifyAnswer(answer, epochs.network, epochs, check)
  return { digest, verdict, transactions, height, time, answer }
}

/** Returns whether two answers agree in all that `provedBlock` reads. */
const isSameBlock = (a: RecordAnswer, b: RecordAnswer): boolean =>
  a.verdictRoot === b.verdictRoot &&
  a.stateRoot === b.stateRoot &&
  a.historyRoot === b.historyRoot &&
  bytesEqual(a.header, b.header) &&
  bytesEqual(a.finality, b.finality)

/**
 * Verifies validators' answers. They come block by block, so the verifier remembers the last block that each sender has
 * proved. A record's path and payments are checked for every answer.
 */
export class AnswerVerifier {
  readonly #epochs: Epochs
  readonly #check: SignatureCheck
  readonly #last = new WeakMap<object, { answer: RecordAnswer; present: Epoch; block: ProvedBlock }>()

  constructor(epochs: Epochs, check: SignatureCheck) {
    this.#epochs = epochs
    this.#check = check
  }

  /**
   * Verifies an answer, which lacks the payments if its sender has pruned them. Returns undefined if it is not of the
   * present validators. Throws `bad_proof`.
   */
  verify(sender: object, answer: RecordAnswer): VerifiedAnswer | undefined {
    const block = this.#blockOf(sender, answer)
    if (!block) return undefined
    const verdict = provedRecord(recordOf(answer), answer.verdictRoot, answer.batch)
    const { transactionLeaves: leaves } = answer
    // No validator prunes the leaves of a batch's token blocks.
    const transactions = leaves.length > 0 || verdict.kind === 'tokenBatch' ? provedTransactions(leaves, verdict) : []
    return { digest: verdict.record, verdict, transactions, height: block.height, time: block.time, answer }
  }

  #blockOf(sender: object, answer: RecordAnswer): ProvedBlock | undefined {
    const { present, network } = this.#epochs
    const last = this.#last.get(sender)
    if (last?.present === present && isSameBlock(last.answer, answer)) return last.block
    if (!isOfPresentValidators(answer, this.#epochs)) return undefined
    const block = provedBlock(answer, network, this.#epochs, this.#check)
    this.#last.set(sender, { answer, present, block })
    return block
  }
}

/** Returns whether an answer proves that its record is decided, but lacks the verdicts of its payments. */
export const isPruned = ({ verdict, transactions }: VerifiedAnswer): boolean =>
  verdict.kind !== 'tokenBatch' && transactions.length < verdict.transactions

/** Returns the answers to the token blocks of a batch, without their payments; or else the answer itself. */
export function unbatched(whole: VerifiedAnswer): VerifiedAnswer[] {
  if (whole.verdict.kind !== 'tokenBatch') return [whole]
  const { height, time } = whole
  return answersInBatch(whole.answer).map(answer => {
    const verdict = decodeRecordVerdict(answer.recordLeaf)
    return { digest: verdict.record, verdict, transactions: [], height, time, answer }
  })
}
