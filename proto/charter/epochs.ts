// The chain of charters from genesis to the present, which tells a verifier whose keys certify which blocks. Each
// charter comes with the ledger's answer to it, certified by the validators whose epoch it ends.
//
// Genesis is all that a verifier needs. Each charter travels with the proof that the previous validators accepted it. A
// verifier checks this chain from genesis on, and the governors' signatures too. Once the
// validators are no longer those of genesis, every proof file carries the chain.
//
// Why: A verifier then needs no newer file and no connection, and a quorum of old validators' keys cannot forge a
// charter.
//
// Cost: A proof grows by some 3 kB for each charter of four validators. A quorum of retired keys can still forge a
// verdict for whoever knows no later charter, so operators destroy retired keys.
//
// Limit: A quorum of the keys of a past epoch can certify anything for whoever knows no later charter. That includes a
// node that is behind, a party that reaches only retired validators, and `mupib verify` without `--charters`.
//
// Limit: A proof file carries every charter up to its epoch, and may have 4 MiB. That is room for an estimated thousand
// charters.
import { type Certifiers, fail, proving, verifyAnswer } from '../answer.ts'
import { bytesEqual, Reader, Writer } from '../bytes.ts'
import { decodeHeader, headerBytes, outcomeOf } from '../chain.ts'
import type { Digest } from '../crypto/hash.ts'
import { type SignatureCheck, verify } from '../crypto/keys.ts'
import { MupibError } from '../errors.ts'
import { decodeFinality, type Finality, type OutcomeAt } from '../finality.ts'
import type { Genesis } from '../genesis.ts'
import { limits } from '../limits.ts'
import { type CharterRecord, decodeRecord, type SignedRecord } from '../records.ts'
import { epochOfView } from '../views.ts'
import type { RecordAnswer } from '../wire/client-messages.ts'
import { approvalFault, type Epoch, epochOfCharter, foundingEpoch } from './approval.ts'
import { charterDigest } from './charter.ts'
import { Roots } from './roots.ts'

/** Encodes a charter's record with the answer that the validators of the epoch before it certified. */
export function encodeCertifiedCharter(record: Uint8Array, answer: RecordAnswer): Uint8Array {
  const writer = new Writer(4096).bytes(record).fixed(answer.header, headerBytes)
  writer.digest(answer.verdictRoot).digest(answer.stateRoot).digest(answer.historyRoot)
  writer.bytes(answer.recordLeaf).u16(answer.leafIndex).u16(answer.leafCount).u8(answer.path.length)
  for (const sibling of answer.path) writer.digest(sibling)
  return writer.bytes(answer.finality).finish()
}

/** Reads the form of a certified charter; `Epochs.add` says whether it holds. Throws `bad_proof`. */
function decodeCertifiedCharter(bytes: Uint8Array): {
  signed: SignedRecord<CharterRecord>
  answer: RecordAnswer
} {
  return proving('charter', () => {
    const reader = new Reader(bytes)
    const signed = decodeRecord(reader.bytes(limits.certifiedCharterBytes))
    if (signed.record.kind !== 'charter') fail('a record of another kind stands in place of a charter')
    const answer = {
      header: reader.fixed(headerBytes),
      verdictRoot: reader.digest(),
      stateRoot: reader.digest(),
      historyRoot: reader.digest(),
      recordLeaf: reader.bytes(limits.certifiedCharterBytes),
      leafIndex: reader.u16(),
      leafCount: reader.u16(),
      path: Array.from({ length: reader.u8() }, () => reader.digest()),
      transactionLeaves: [],
      finality: reader.bytes(limits.certifiedCharterBytes),
    }
    reader.end()
    return { signed: signed as SignedRecord<CharterRecord>, answer }
  })
}

/** The last block of an epoch: the one that accepted the next charter. */
export interface Seal extends OutcomeAt {
  readonly view: number
  readonly time: number
  /** Its proof, by the validators of the epoch that it ends. */
  readonly finality: Finality
}

export class Epochs implements Certifiers {
  readonly genesis: Genesis
  /** The genesis hash. */
  readonly network: Digest
  #epochs: Epoch[]
  #seals: Seal[] = []
  #charters: Uint8Array[] = []
  #roots: Roots
  #clientBytesPerDay: number

  /** Takes certified charters from epoch 1 on, as `add` does. */
  constructor(genesis: Genesis, charters: Iterable<Uint8Array> = []) {
    const founding = foundingEpoch(genesis)
    this.genesis = genesis
    this.network = founding.network
    this.#epochs = [founding]
    this.#roots = new Roots(genesis)
    this.#clientBytesPerDay = genesis.limits.clientBytesPerDay
    for (const charter of charters) this.add(charter)
  }

  /** The newest epoch that is known here. */
  get present(): Epoch {
    return this.#epochs.at(-1)!
  }

  /** The certified charters in order: the first begins epoch 1. */
  get charters(): readonly Uint8Array[] {
    return this.#charters
  }

  /** The authorities so far. This object stays the same, and changes with each charter that is added. */
  get roots(): Roots {
    return this.#roots
  }

  /** What one member may add to the ledger in a day, in the present epoch. */
  get clientBytesPerDay(): number {
    return this.#clientBytesPerDay
  }

  /** Returns an epoch by its number; undefined if it is not known yet. */
  at(epoch: number): Epoch | undefined {
    return this.#epochs[epoch]
  }

  /** Returns the epoch that owns a view; undefined if it is not known yet. */
  ofView(view: number): Epoch | undefined {
    return this.#epochs[epochOfView(view)]
  }

  /** Returns the last block of an epoch; undefined unless the epoch is known to have ended. */
  sealOf(epoch: number): Seal | undefined {
    return this.#seals[epoch]
  }

  /** Returns whether a later charter is known. Nobody may move money on a certificate of such an epoch. */
  hasEnded(epoch: number): boolean {
    return epoch < this.present.number
  }

  /**
   * Checks the next certified charter and makes its epoch the present one. Returns false for a charter that is known
   * already. Throws `bad_proof` and changes nothing if it does not hold or skips an epoch.
   */
  add(certified: Uint8Array, check: SignatureCheck = verify): boolean {
    // The epoch keeps views of these bytes, which must outlive the caller's buffer.
    const bytes = Uint8Array.from(certified)
    const { signed, answer } = decodeCertifiedCharter(bytes)
    const { charter } = signed.record
    const { present } = this
    if (charter.epoch <= present.number) {
      if (this.#epochs[charter.epoch]!.digest === charterDigest(charter)) return false
      fail(`another charter is known for epoch ${charter.epoch}`)
    }
    const proved = verifyAnswer(answer, this.network, this, check)
    const { view } = decodeHeader(answer.header)
    if (proved.digest !== signed.digest || proved.verdict.refusal) fail('the answer does not accept this charter')
    if (epochOfView(view) !== present.number) fail(`the charter was not accepted in epoch ${present.number}`)
    // Whoever signs the certificate also chooses the header's view, so retired keys would pass the check above.
    if (proved.epoch !== present.number) fail(`the charter was not certified in epoch ${present.number}`)
    const fault = approvalFault(signed.record, present, proved.time, check)
    if (fault) fail(`charter ${charter.epoch} is not valid: ${fault}`)
    const outcome = outcomeOf(answer.verdictRoot, answer.stateRoot, answer.historyRoot)
    const { height, block: digest, time } = proved
    this.#seals = [...this.#seals, { height, digest, outcome, view, time, finality: decodeFinality(answer.finality) }]
    this.#epochs = [...this.#epochs, epochOfCharter(charter)]
    this.#charters = [...this.#charters, bytes]
    if (charter.annex?.authority) this.#roots.add(charter.annex.authority, charter.epoch, this.present.digest)
    this.#clientBytesPerDay = charter.annex?.clientBytesPerDay ?? this.#clientBytesPerDay
    return true
  }

  /** Returns a copy that also knows these charters, and leaves this one as it is. Throws as `add` does. */
  extendedBy(charters: Iterable<Uint8Array>, check: SignatureCheck = verify): Epochs {
    const copy = new Epochs(this.genesis)
    copy.#epochs = this.#epochs
    copy.#seals = this.#seals
    copy.#charters = this.#charters
    copy.#roots = new Roots(this.genesis, this.#roots)
    copy.#clientBytesPerDay = this.#clientBytesPerDay
    for (const charter of charters) copy.add(charter, check)
    return copy
  }

  /**
   * Returns the keys that check a certificate of this view when it proves the block at this height. Throws
   * `bad_proof` for a block above the epoch's seal, because validators finalize such blocks only to discard them, and
   * for an epoch that is not known yet (see `unknownEpochOf`).
   */
  keysFor(view: number, height: number): readonly Uint8Array[] {
    const number = epochOfView(view)
    const epoch = this.#epochs[number]
    if (!epoch)
      throw new MupibError('bad_proof', `the certificate is of epoch ${number}, whose charter is not known here`, {
        unknownEpoch: number,
      })
    const seal = this.#seals[number]
    if (seal && height > seal.height) fail(`epoch ${number} ended at height ${seal.height}, below this block`)
    return epoch.keys
  }

  /**
   * Returns the charters that a file must carry so that genesis alone checks certificates up to this epoch. There are
   * none as long as the validators have been those of genesis.
   */
  chartersFor(epoch: number): readonly Uint8Array[] {
    const { keys: first } = this.#epochs[0]!
    const isUnchanged = ({ keys }: Epoch): boolean =>
      keys.length === first.length && keys.every((key, i) => bytesEqual(key, first[i]!))
    return this.#epochs.slice(1, epoch + 1).every(isUnchanged) ? [] : this.#charters.slice(0, epoch)
  }
}

/** Returns the epoch whose charter a check lacked, if that is why it threw. Fetch the charters, and check again. */
export function unknownEpochOf(error: unknown): number | undefined {
  const epoch = error instanceof MupibError ? error.fields.unknownEpoch : undefined
  return typeof epoch === 'number' ? epoch : undefined
}

/** Takes a genesis as a chain without charters. */
export const epochsOf = (known: Genesis | Epochs): Epochs => (known instanceof Epochs ? known : new Epochs(known))
