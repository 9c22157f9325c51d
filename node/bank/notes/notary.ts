// A bank notes on the ledger whatever only its store would know, so that no old copy of that store can pay twice.
// A note is an encrypted list of items, in a publication without tokens (note.ts).
//
// BN1 Each deposit, debit, refund, account, change of a customer's key, freeze, closing, IBAN, batch, decision and import
//    stores its item in the same write as the booking. So a crash loses both or neither, and the next start notes what was left.
// BN2 The bank confirms a booking, and also its repeat, only once the ledger has decided notes of all items up to it.
//    While the ledger is away, the booking stays in the books, and the caller is told to repeat it.
// BN3 Notes are numbered with the publications. A copy that lacks one is therefore behind the ledger, and does not start
//    (N3). If validators that lag let it start, the ledger refuses its next note or withdrawal, and it stops.
// BN4 A recovery stores the items of each lost note as missing, in the write that stores the note. While anything is
//    missing, the store lets nobody spend, and refuses debits, payouts and decisions.
// BN5 An item stops being missing only when the books have it, or when the operator dismisses it, which is noted too.
//    Each kind has a name under which it is booked once, so an item may be noted twice (recovery/missing.ts).
// BN6 Money that has left an account is taken again at once. What the account lacks becomes a debt, which is paid
//    first when the auditors have resent its sales. So the order in which things come back does not matter.
// BN7 A note counts only under the present key, or under a former one up to its `upTo`. A later note of a revoked key is
//    a thief's, and is never read. Any other publication that the bank cannot read is missing.
// BN8 A store from before notes gets one at its first start, so that its older copies are behind too. No note says what
//    such a copy lacks, so after its recovery that is missing until the operator dismisses it.
// BN9 A copy that is behind may have booked on its own, with `--offline` or as a resumed snapshot. Such a booking may
//    take the same money, name or number as a confirmed one, and the books cannot undo every kind. So a recovery refuses
//    a copy with an item that no note has, and the operator recovers an earlier copy or an empty store.
// BN10 A recovery books items and withdrawals in the order of their publications, each with the date that it has there. All
//    that followed an import waits for its file. So credits wait, are charged back and are decided as they were in the lost store.
// BN11 After a start, the bank opens no channel until the ledger has accepted a publication that it has signed since, if
//    need be an empty note. A validator may hold an undecided publication of a lost store, and release it at any time
//    before that. The channel's client could then have both its tokens and a channel for the same money. `bank serve --recover`
//    waits for such a publication too, or the release could overtake the note of a new booking, and BN9 would refuse the store.
//
// Why nobody is paid twice: money leaves the bank only on a confirmed booking, whose note is final (BN2). A copy either
// has that booking, or is behind (BN3). If it is behind, it pays nobody until it has the booking again (BN4 to BN6),
// and what it has booked without knowing of it is never confirmed (BN9).
// A booking that was never confirmed may be lost, but then no money has left the bank for it, and a repeat books it once.
// Until that repeat, a customer who has spent a lost deposit, refund or import owes its amount.
//
// Why publications: validators keep, prove and number them already, so notes need no rule of their own on the ledger.
// A mark in the backup would miss snapshots of disks, `pg_dump`, and replicas that lag.
//
// Cost: Notes take numbers of publications and some of the bank's daily budget; a refund's note counts against its
// vendor's share. A note also publishes whatever `bank issue` has left unpublished.
//
// Limit: A copy that lacks only an undecided publication starts without a recovery. If a Byzantine validator releases that
// publication before the bank's first new one is decided, the bank stops. If it has booked something meanwhile, the operator
// restores the copy again, and repeats that unconfirmed booking.
//
// Limit: A booking with `--offline` is noted only at the bank's next start. A copy from before it goes unnoticed until then.
//
// Limit: Whoever has a bank's key can read the notes that it has signed, with their amounts, names, IBANs and reasons.
import { signatureBytes } from '../../../proto/crypto/keys.ts'
import { MupibError } from '../../../proto/errors.ts'
import { type Publication, type SequenceHead, signRecord } from '../../../proto/records.ts'
import type { LedgerClient } from '../../party/ledger-client/types.ts'
import { commandReachMs } from '../../party/reach-ledger.ts'
import { toMupibError } from '../../platform/runtime/errors.ts'
import { Mutex } from '../../platform/runtime/mutex.ts'
import { atMost } from '../../platform/runtime/timers.ts'
import type { BankContext } from '../context.ts'
import type { OwnRecords } from '../tokens/own-records.ts'
import type { Publisher } from '../tokens/publisher.ts'
import { type Item, sealNote } from './note.ts'

/** A note that was signed, with how many of the given items it holds. */
type Signed = SequenceHead & { readonly count: number }

/** The code says that the outcome is unknown, so no caller takes the booking for refused. */
const notNoted = (cause: string, isStoreBehind = false): MupibError =>
  new MupibError('unreachable', `this is booked but not confirmed, because ${cause}`, {
    hint: 'do not act on it until a repeat of the same booking succeeds',
    reason: 'not_noted',
    ...(isStoreBehind && { isStoreBehind }),
  })

export class Notary {
  readonly #context: BankContext
  readonly #client: LedgerClient
  readonly #records: OwnRecords
  readonly #publisher: Publisher
  /** Bookings that arrive while a note waits for the ledger share the next one. */
  readonly #turns = new Mutex()
  /** The note that waits for the ledger. It holds the oldest items. */
  #open: Signed | undefined
  /** Why the bank has stopped. */
  #failure: unknown

  constructor(context: BankContext, client: LedgerClient, records: OwnRecords, publisher: Publisher) {
    this.#context = context
    this.#client = client
    this.#records = records
    this.#publisher = publisher
    context.failed.catch(error => (this.#failure = error))
  }

  /**
   * Resolves once everything that was booked before is noted (BN2). Throws `unreachable` if that takes long or fails.
   * The caller holds no mutex.
   */
  async confirm(): Promise<void> {
    const upTo = this.#context.notes.lastItem
    const noting = this.#turns.run(() => this.#noteUpTo(upTo)).then(() => true)
    const isNoted = await atMost(commandReachMs, noting).catch(error => {
      const { code, message } = toMupibError(this.#failure ?? error)
      throw notNoted(`its note has failed: ${message}`, code === 'store_behind')
    })
    if (!isNoted) throw notNoted(`the ledger has not decided its note within ${commandReachMs / 1_000} s`)
  }

  /** Has the ledger decide an empty note. Returns its block's time, which no single clock sets, in milliseconds since 1970. */
  async ledgerTime(): Promise<number | undefined> {
    const { number, digest } = await this.#sign([])
    await this.#publisher.publish(number)
    return (await this.#client.lookUp(digest))?.time
  }

  /** Resolves once no lost store can get a publication decided (BN11). Throws the ledger's refusal, or `stopped`. */
  async fence(): Promise<void> {
    if (this.#records.hasPublished) return
    await this.#turns.run(async () => {
      await this.#noteUpTo(this.#context.notes.lastItem)
      while (!this.#records.hasPublished) await this.#publisher.publish((await this.#sign([])).number)
    })
  }

  async #noteUpTo(upTo: number): Promise<void> {
    const { notes, records } = this.#context
    for (let isFirst = true; ; isFirst = false) {
      const unnoted = await notes.unnoted()
      if (!unnoted[0] || unnoted[0].number > upTo) return
      const isOpen = this.#records.sequence('publication').open.some(({ digest }) => digest === this.#open?.digest)
      if (!isOpen) this.#open = await this.#sign(unnoted.map(({ item }) => item))
      const { number, digest, count } = this.#open!
      // A refusal voids all later publications, so the first note may fail for another's fault.
      await this.#publisher.publish(number).catch(error => (isFirst && !this.#failure) || Promise.reject(error))
      if (records.answer('publication', number)?.digest === digest)
        await this.#context.write(unnoted.slice(0, count).map(row => notes.dropUnnoted(row.number)))
    }
  }

  /** Stores a note with as many of the items as fit. */
  #sign(items: readonly Item[]): Promise<Signed> {
    const { home, tokens, sequences, shares, log } = this.#context
    return sequences.run(async () => {
      const { count, ...sealed } = sealNote(items, home.key)
      const issuedAt = Date.now()
      // Validators prune a note no sooner than the tokens of the same time.
      const payBy = issuedAt + home.own.lifetime.payByMs
      const terms = { issuedAt, payBy, expiry: payBy + home.own.lifetime.settlementMs }
      const { number, previous } = this.#records.next('publication')
      const heading = { network: home.network, signer: home.fingerprint, number, previous }
      const value = home.members.named('bank', home.name).tokenValue
      const record = signRecord<Publication>({ kind: 'publication', ...heading, value, ...terms, ...sealed }, home.key)
      // Vendors have paid for the notes of their refunds with their own shares.
      if (count === 0 || items.some(({ kind }) => kind !== 'vendor_refund'))
        shares.count('operator', record.bytes.length)
      const signatures = new Uint8Array(signatureBytes)
      await this.#context.write([tokens.putPublication({ record, shares: [], signatures })])
      log({ kind: 'publication_signed', number, digest: record.digest })
      this.#records.append('publication', record)
      return { number, digest: record.digest, count }
    })
  }

  /** Close the ledger's client first, which ends the wait of a note. */
  close(): Promise<void> {
    return this.#turns.close()
  }
}
