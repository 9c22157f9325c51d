// Channels at the bank: it holds a client's escrow, and pays out what the ledger certifies, whoever submitted the
// claim. The rules are in channel-rules.ts and node/extensions/channels/escrow/rules.ts.
//
// Limit: A thief of a bank's key can pass a channel's opening on to the bank, and tell the wallet that it was refused.
// The money then stays in escrow until the channel expires, or until the user finds it with `channel show` and closes
// it.

import { bytesEqual, toHex } from '../../../../proto/bytes.ts'
import type { ChannelClaim } from '../../../../proto/channel/claims.ts'
import { channelDigest, channelEscrow, encodeTerms, signChannel } from '../../../../proto/channel/terms.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import { MupibError } from '../../../../proto/errors.ts'
import type { AccountId } from '../../../bank/accounts/accounts.ts'
import type { BooksDraft } from '../../../bank/accounts/books-draft.ts'
import { isFormerKey } from '../../../bank/accounts/opening.ts'
import { fundsError, noAccountError } from '../../../bank/errors.ts'
import type { LedgerClient } from '../../../party/ledger-client/types.ts'
import { KeyedMutex } from '../../../platform/runtime/mutex.ts'
import { Alarm } from '../../../platform/runtime/timers.ts'
import type { WriteOp } from '../../../platform/storage/database.ts'
import { type EscrowChannel, isPaidOut, openingRefused, type SignedOpening, signedChannel } from '../escrow/rules.ts'
import {
  type ChannelChange,
  type ChannelOwner,
  type ChannelShown,
  ChannelTracker,
  type OpeningRefused,
  openingError,
  refusedError,
} from '../escrow/tracker.ts'
import { askAgainAt, checkOpening, type OpeningRequest } from './channel-rules.ts'
import type { EscrowContext } from './context.ts'
import { postEscrow, postPayout } from './escrow.ts'
import { bookLostChannel, collectFromPayouts, restoreChannel } from './lost-channels.ts'
import { checkReputation } from './reputation-store.ts'

const settle: ChannelClaim = { form: 'settle' }

/**
 * Most due channels about which the bank asks the ledger at once. Each takes the `books` mutex, which delays claims.
 */
const askedAtOnce = 16

export class Channels implements ChannelOwner {
  readonly book: ChannelTracker
  readonly #context: EscrowContext
  readonly #client: LedgerClient
  readonly #fence: () => Promise<void>
  /** Channels about which the ledger is being asked, or is about to be. */
  readonly #asking = new Set<Digest>()
  readonly #asks = new KeyedMutex<'due'>(askedAtOnce)
  /**
   * Limits a client's concurrent openings, because each counts against its share of the ledger only once it is
   * submitted.
   */
  readonly #openings = new KeyedMutex<AccountId>(32)
  readonly #alarm = new Alarm({
    next: () => this.#nextDue(),
    ring: () => this.#askDue(),
    onFailure: error => this.#context.stopOn(error),
  })
  #isStopped = false

  constructor(context: EscrowContext, client: LedgerClient, fence: () => Promise<void>) {
    this.#fence = fence
    this.#context = context
    this.#client = client
    this.book = new ChannelTracker(context, client, this)
  }

  /** Starts to follow the ledger, and resolves once its present height is reached. Throws `store_behind`. */
  async catchUp(): Promise<void> {
    await this.book.resume(await this.#client.height())
  }

  /** Submits the openings that the ledger has not decided, and settles the channels that are due. Call `catchUp` first. */
  async resume(): Promise<void> {
    const { channels } = this.#context
    for await (const { channel } of channels.due()) {
      const file = channels.file(channel)!
      // Ask at once: the ledger may now accept what it refused before the start, for example under a renewed
      // certificate.
      if ((file.status?.windowEnd ?? 0) < Date.now()) void this.#ask(channel)
    }
    await this.#alarm.set()
  }

  /**
   * Puts the client's money into escrow, signs the terms, and submits the opening. Resolves once the ledger has opened
   * the channel. Idempotent. Throws `bad_input`, `channel_terms`, `bad_signature`, `too_late`, `no_account`,
   * `wrong_role`, `blocked` (reputation), `insufficient_funds`, `rate_limited`, and the ledger's refusal.
   */
  open(request: OpeningRequest): Promise<ChannelShown> {
    return this.#openings.run(toHex(request.terms.client), () => this.#escrowAndOpen(request))
  }

  async #escrowAndOpen(request: OpeningRequest): Promise<ChannelShown> {
    const channel = channelDigest(request.terms)
    const isNew = !this.#context.channels.file(channel)
    // BN11 in node/bank/notes/notary.ts
    if (isNew) {
      this.#context.checkSpending()
      await this.#fence()
    }
    const file = await this.#context.books.run(() => this.#escrow(channel, request))
    if (file.refusal !== undefined)
      throw new MupibError(file.refusal, `channel ${channel} never opened: ${file.refusal}`, {
        hint: 'the money went back: agree on another channel',
      })
    const client = toHex(file.terms.client)
    // Charge the client's share for one more record, whatever the outcome: the bank may later have to submit the
    // opening again, or a settlement, in its own name.
    const countOwn = (): void => {
      if (isNew) this.#context.shares.count(client, encodeTerms(file.terms).length)
    }
    if (!file.status) await this.#submitOpening(file, client).finally(countOwn)
    return this.book.show(channel)
  }

  async #escrow(channel: Digest, request: OpeningRequest): Promise<EscrowChannel> {
    const { channels, home } = this.#context
    const known = channels.file(channel)
    // a repeat gets its old answer, however late it comes, even after the bank's certificate was renewed
    if (known) return known
    const { terms } = request
    const now = Date.now()
    // any valid certificate of the bank will do; the ledger checks the bank's signature against its key
    const own = home.members.validOf(home.members.named('bank', home.name), now)
    const usable = own.filter(({ publicKey }) => bytesEqual(publicKey, home.key.publicKey))
    const certificates = usable.map(({ fingerprint }) => fingerprint)
    checkOpening(request, { network: home.network, certificates }, now)
    await this.#checkParty(terms.client, 'client')
    await this.#checkParty(terms.vendor, 'vendor')
    await this.#context.checkSpendable(toHex(terms.client), channelEscrow(terms))
    this.#context.shares.check(toHex(terms.client))
    const signatures = { ...request.signatures, bank: signChannel(channel, 'bank', home.key) }
    const file = signedChannel(channel, terms, signatures, terms.openBy)
    const draft = this.#context.draft()
    const escrow = channelEscrow(terms)
    const posted = postEscrow(draft, channel, toHex(terms.client), escrow)
    if (!('entry' in posted)) throw fundsError(this.#context.home, posted.balance, escrow)
    draft.add(...channels.putFile(file, undefined))
    // BE1: the signature is in the file, and nobody sees it before this is on disk
    await this.#context.write(draft.operations)
    this.#context.log({ kind: 'channel_signed', channel, escrow })
    await this.#alarm.set()
    return file
  }

  async #checkParty(key: Uint8Array, party: 'client' | 'vendor'): Promise<void> {
    const { accounts, reputations } = this.#context
    const account = accounts.account(toHex(key))
    if (!account) throw noAccountError(toHex(key))
    const role = party === 'client' ? 'user' : 'vendor'
    if (account.role !== role)
      throw new MupibError('wrong_role', `the ${party} of a channel is a ${role}, not a ${account.role}`, {
        field: party,
      })
    this.#context.acts.checkNot('closed', account)
    // Misconduct under a former key does not lower a reputation, so such a key gets no channel.
    if (isFormerKey(this.#context, account.key))
      throw new MupibError('blocked', `this key of the ${party} was revoked or replaced`, { field: party })
    await checkReputation(reputations, account.key, party)
  }

  /** Called for a channel on the ledger that this store does not know. Usually it is another bank's, and is ignored. */
  adopt(channel: Digest, opening: SignedOpening): EscrowChannel | undefined {
    return restoreChannel(this.#context, channel, opening)
  }

  /** Has the ledger open a channel. If it refuses, updates the books and throws the refusal. */
  async #submitOpening(file: EscrowChannel, caller?: string): Promise<void> {
    const refused = await this.book.open(file, caller)
    if (!refused) return
    await this.#onRefusal(file.channel, refused)
    throw openingError(file.channel, refused, file.terms)
  }

  /** Has the ledger settle a channel whose time is over. If it refuses, updates the books and throws the refusal. */
  async #submitSettlement(channel: Digest): Promise<void> {
    const { verdict, time } = await this.book.submit({ channel, content: settle })
    if (verdict.refusal === undefined) return
    await this.#onRefusal(channel, { refusal: verdict.refusal, time })
    throw refusedError(channel, verdict.refusal)
  }

  /**
   * Handles the ledger's refusal: refunds the escrow if the channel can never open, and otherwise schedules another
   * attempt.
   */
  #onRefusal(channel: Digest, { refusal, time }: OpeningRefused): Promise<void> {
    return this.#context.books.run(async () => {
      const before = this.#context.channels.file(channel)!
      const step = openingRefused(before, refusal)
      if (step) this.#context.log({ kind: 'channel_void', channel, refusal })
      else if (before.due === undefined) return
      const change = step ?? { file: { ...before, due: askAgainAt(before, time, Date.now()) }, payout: undefined }
      await this.write([{ ...change, before }], this.#context.channels.putFile(change.file, before))
    })
  }

  /** Stores changes of channels, and in the same write pays out those that are settled, each once (BE2). */
  async write(changes: readonly ChannelChange[], operations: readonly WriteOp[]): Promise<void> {
    const draft = this.#context.draft()
    // Add them one by one, because a batch of the ledger may have more operations than a call can take as arguments.
    for (const operation of operations) draft.add(operation)
    for (const change of changes) {
      const { file, payout } = change
      const isOfLostStore = bookLostChannel(this.#context, draft, change)
      if (payout && !isOfLostStore) postPayout(this.#context, draft, file, payout)
      if (file.status?.contestedAt !== undefined) this.#recordContestedClose(draft, file)
    }
    await this.#context.write(draft.operations)
    await collectFromPayouts(this.#context, changes)
    if (changes.length > 0) await this.#alarm.set()
  }

  #recordContestedClose(draft: BooksDraft, { channel, terms }: EscrowChannel): void {
    // During a recovery the bank does not know yet whose keys were replaced, and would blame a client for a thief's
    // close.
    if (this.#context.tokens.isRecovering() || isFormerKey(this.#context, toHex(terms.client))) return
    const finding = { kind: 'contested_close', channel, time: Date.now() } as const
    draft.add(this.#context.reputations.put(toHex(terms.client), finding))
    this.#context.log({ kind: 'misconduct', account: toHex(terms.client), what: finding.kind, channel })
  }

  /** Returns when to ask the ledger about the next channel. */
  async #nextDue(): Promise<number | undefined> {
    // No alarm is needed while all slots are taken, because each answer sets it again.
    if (this.#asking.size >= askedAtOnce) return undefined
    for await (const { due, channel } of this.#context.channels.due(askedAtOnce))
      if (!this.#asking.has(channel)) return due + 1
    return undefined
  }

  async #askDue(): Promise<void> {
    const now = Date.now()
    for await (const { due, channel } of this.#context.channels.due()) {
      if (due >= now) break
      if (!this.#asking.has(channel)) void this.#ask(channel)
    }
  }

  /** Asks the ledger about a channel: settles it because its time is over, or proves that it never opened. */
  async #ask(channel: Digest): Promise<void> {
    this.#asking.add(channel)
    await this.#asks.run('due', () => this.#askNow(channel))
  }

  async #askNow(channel: Digest): Promise<void> {
    if (this.#isStopped) return
    let file: EscrowChannel | undefined
    try {
      file = this.#context.channels.file(channel)!
      // Check again, because the channel may have been paid out or opened since the bank listed it as due.
      if (isPaidOut(file)) await this.#postpone(file)
      else if (Math.min(file.due ?? 0, file.status?.windowEnd ?? 0) < Date.now())
        await (file.status ? this.#submitSettlement(channel) : this.#submitOpening(file))
    } catch (error) {
      const code = error instanceof MupibError ? error.code : 'bug'
      if (this.#isStopped) return
      this.#context.log({ kind: 'channel_unsettled', channel, code })
      if (file) await this.#postpone(file).catch(() => {})
    } finally {
      this.#asking.delete(channel)
      if (!this.#isStopped) await this.#alarm.set().catch(error => this.#isStopped || this.#context.stopOn(error))
    }
  }

  /**
   * Makes a channel due later. Validators can reject a record without a certified refusal, and the bank would
   * then ask again at once.
   */
  #postpone({ channel, due }: EscrowChannel): Promise<void> {
    return this.#context.books.run(async () => {
      const before = this.#context.channels.file(channel)!
      if (before.due !== due) return
      // Stores of earlier versions may list a channel as due although it is paid out.
      const file = { ...before, due: isPaidOut(before) ? undefined : askAgainAt(before, 0, Date.now()) }
      await this.#context.write(this.#context.channels.putFile(file, before))
    })
  }

  /** Stops following the ledger. Resolves once nothing is being written any more. */
  async stop(): Promise<void> {
    this.#isStopped = true
    this.#alarm.stop()
    await this.book.stop()
  }
}
