// Which certified answers a member may act on. Whoever collects the keys of an ended epoch can certify anything in its
// name, so only a certificate of the present validators counts.
//
// A verdict of the old validators that arrives after the charter is therefore asked for again, after pauses of up to 5
// s. A till that a channel's client shows such a certificate asks the bank instead.
import { provedBlock, provedRecord, recordOf, verifyAnswer } from '../../../proto/answer.ts'
import { bytesEqual } from '../../../proto/bytes.ts'
import type { Epochs } from '../../../proto/charter/epochs.ts'
import type { SignatureCheck } from '../../../proto/crypto/keys.ts'
import { epochOfAnswer } from '../../../proto/proof.ts'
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

/** Verifies a validator's answer, which lacks the payments if that validator has pruned them. Throws `bad_proof`. */
export function verifyAsSent(answer: RecordAnswer, epochs: Epochs, check: SignatureCheck): VerifiedAnswer {
  if (answer.transactionLeaves.length > 0) return verifyWhole(answer, epochs, check)
  const verdict = provedRecord(recordOf(answer), answer.verdictRoot)
  const { height, time } = provedBlock(answer, epochs.network, epochs, check)
  return { digest: verdict.record, verdict, transactions: [], height, time, answer }
}

/** Returns whether an answer proves that its record is decided, but lacks the verdicts of its payments. */
export const isPruned = ({ verdict, transactions }: VerifiedAnswer): boolean =>
  transactions.length < verdict.transactions
