// Pre-execution: runs records on a scratch copy of the state, to predict how many signature checks a block will need
// (E2). It makes none of them. Published, unspent tokens need none, so the answer is nearly always 0.
import {
  channelChecks,
  type Publication,
  type Return,
  type SignedRecord,
  spendingIn,
  type TokenBlock,
} from '../../proto/records.ts'
import { examine } from './admission.ts'
import { checkAhead } from './channels.ts'
import { countOutage, presentedIn } from './execute.ts'
import type { Moment } from './members.ts'
import { applyPublication, Publications } from './publications.ts'
import { getRow, ledgerRow, putDecision } from './rows.ts'
import { putRecord } from './sequences.ts'
import { ExpectedChecks, type ExpectedCost } from './signature-memo.ts'
import type { StateDraft } from './state.ts'
import { Judge } from './verdicts.ts'

/**
 * Goes through records as a block would run them on a state. Token blocks and returns need not be admissible; refused
 * ones cost less. The prediction must never be too low, or every leader would keep proposing the same invalid block.
 */
export class PreExecution {
  readonly #draft: StateDraft
  readonly #publications: Publications
  readonly #judge: Judge
  readonly #checks = new ExpectedChecks()
  readonly #at: Moment
  #decisions: number
  #records = 0

  /**
   * @param draft used only here; its content is meaningless afterwards
   * @param outageMs length of all outages before the block (E7)
   */
  constructor(draft: StateDraft, at: Moment, outageMs: number) {
    countOutage(draft, outageMs)
    this.#draft = draft
    this.#at = at
    this.#decisions = getRow(draft, ledgerRow)!.decisions
    this.#publications = new Publications(draft)
    this.#judge = new Judge(draft, this.#publications, at)
  }

  /**
   * Estimates how many buffers of slabs the pre-execution keeps alive: one for what each record has written, and two
   * for the rows of each segment.
   */
  get buffersMost(): number {
    return this.#records + 2 * this.#publications.segmentsRead
  }

  costOf(signed: SignedRecord): ExpectedCost {
    const { record } = signed
    this.#records += record.kind === 'tokenBatch' ? record.blocks.length : 1
    if (record.kind === 'channelOpen' || record.kind === 'channelClose') {
      const check = checkAhead(this.#draft, record, this.#at.height)
      return { checks: channelChecks(record), open: check ? [check] : [] }
    }
    if (record.kind === 'publication') this.#publish(signed as SignedRecord<Publication>)
    for (const spending of spendingIn(signed)) this.#present(spending)
    return this.#checks.take()
  }

  /** A refused publication must not make tokens look published or unspent again. */
  #publish(signed: SignedRecord<Publication>): void {
    const { found } = examine(this.#draft, signed, this.#at)
    if (!found) return
    applyPublication(this.#draft, signed)
    const { height } = this.#at
    putRecord(this.#draft, found.sequence, signed.record.number, {
      digest: signed.digest,
      height,
      place: 0,
      decision: 0,
    })
  }

  #present(signed: SignedRecord<Return | TokenBlock>): void {
    const { record, digest } = signed
    // nobody's payments: such a record waits until its signer is known
    const signer = this.#judge.signerOf(record.signer)
    if (!signer) return
    this.#decisions += 1
    const presented = presentedIn(
      signed,
      signer.member.name,
      { decision: this.#decisions, transaction: 0 },
      this.#checks.of(record),
    )
    const judged = this.#judge.compare(presented)
    if (!judged) return
    judged.askForChecks()
    // a later record may use the same tokens
    putDecision(this.#draft, this.#decisions, digest, judged.judgement.hashes.signed)
  }
}
