// Orders for banks: transfers to vendors (message 4) and redemptions (message 10). Each order is stored with the
// decision that causes it. One worker for each kind and bank sends the orders in sequence, until the bank's signed
// reply confirms them. If a bank later loses orders that it has confirmed, recovery/redelivery.ts opens them again.
//
// Limit: Transfers to a vendor who has no account stay open, and the auditor walks through all of them after every
// redemption. Many such transfers slow it down.

import { toHex } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { errorCodes, MupibError } from '../../../proto/errors.ts'
import { statementToJson } from '../../../proto/statements.ts'
import { decodeRecordVerdict } from '../../../proto/verdict.ts'
import { encodeRecordAnswer } from '../../../proto/wire/client-messages.ts'
import { identityOf } from '../../party/party-home.ts'
import { bankRequests } from '../../party/requests/bank.ts'
import { serviceNamed } from '../../party/services.ts'
import { type CallerIdentity, replyBytes } from '../../platform/http/client.ts'
import type { CertificateChecks } from '../../platform/http/identity.ts'
import { partsOf, sendParts } from '../../platform/runtime/parts.ts'
import { retryUntil } from '../../platform/runtime/retry.ts'
import { atMost } from '../../platform/runtime/timers.ts'
import type { WriteOp } from '../../platform/storage/database.ts'
import type { BankExposure } from '../authorization/exposure.ts'
import type { AuditorContext, Change } from '../context.ts'
import type { AuditorRecoveryHooks, BankLink } from '../recovery-hooks.ts'
import type { StoredBlockAnswer } from '../store.ts'
import type { OpenRedemption, Settlement } from './money-tables.ts'
import type { Sender } from './settlements.ts'
import { type Done, retry, Workers } from './worker.ts'

/** Transfers or redemptions in one request. */
const ordersMax = 256
/** The most characters of ledger answers in one request. It is below the body size that a bank accepts. */
const answersCharsMax = 6 * 1024 * 1024

/** How long an operator's command waits for banks, in milliseconds. */
const bankLimitMs = 15_000

interface Transferred {
  readonly payload: Digest
  readonly state: string
}
interface Redeemed {
  readonly amount: string
  readonly state: string
}

interface OutboxParts {
  readonly checks: CertificateChecks
  readonly banks: BankExposure
  /** A function, because recovery works on the outbox and so is created after it. */
  readonly recovery: () => AuditorRecoveryHooks
}

export class Outbox implements Sender {
  /** Calls banks in the auditor's name, until the outbox closes. */
  readonly caller: CallerIdentity
  readonly #context: AuditorContext
  readonly #banks: BankExposure
  readonly #recovery: () => AuditorRecoveryHooks
  readonly #closing = new AbortController()
  readonly #transfers: Workers<Settlement>
  readonly #redemptions: Workers<OpenRedemption>
  /** How often orders were opened again. */
  #reopenings = 0
  /** Vendors whose last transfer failed because they have no account, as `payeeOf` names them. */
  readonly #withoutAccount = new Set<string>()
  /**
   * Banks that have lost the auditor's account. Until it is opened again, they cannot say which orders they have lost.
   */
  readonly #forgottenBy = new Set<string>()
  /** By bank: how many of its certificates were revoked when it was last contacted without an order. */
  readonly #asking = new Map<string, { readonly revoked: number; readonly done: Promise<unknown> }>()
  /** The last numbers given out. */
  readonly #last: Record<'transfer' | 'redemption', number>

  private constructor(
    context: AuditorContext,
    { checks, banks, recovery }: OutboxParts,
    transfers: Map<number, Settlement>,
    redemptions: Map<number, OpenRedemption>,
  ) {
    this.#context = context
    this.#banks = banks
    this.#recovery = recovery
    const { signal } = this.#closing
    this.caller = { identity: identityOf(context.home), checks, signal, replyBytesMax: replyBytes.short }
    const failed = (kind: string) => (error: MupibError) =>
      context.log({ kind, code: error.code, message: error.message })
    this.#transfers = new Workers({
      open: transfers,
      signal,
      bankOf: ({ transfer }) => transfer!.statement.bank,
      send: (bank, items, done) => this.#send(bank, this.#payable(items), part => this.#pay(bank, part, done)),
      onFailure: failed('transfers_failed'),
    })
    this.#redemptions = new Workers({
      open: redemptions,
      signal,
      bankOf: ({ bank }) => bank,
      send: (bank, items, done) => this.#send(bank, this.#partsOf(items), part => this.#redeem(bank, part, done)),
      onFailure: failed('redemptions_failed'),
    })
    this.#last = { transfer: this.#transfers.newest, redemption: this.#redemptions.newest }
  }

  /** Sends every order, and notices a bank that has lost its store (recovery/redelivery.ts). */
  get #redelivery(): BankLink {
    return this.#recovery().bankLink
  }

  next(kind: 'transfer' | 'redemption'): number {
    this.#last[kind] += 1
    return this.#last[kind]
  }

  /** Opens the outbox with what is unconfirmed; sends nothing before `start`. */
  static async open(context: AuditorContext, parts: OutboxParts): Promise<Outbox> {
    const transfers = new Map<number, Settlement>()
    for (const [number, payload] of await context.money.openTransfers())
      transfers.set(number, context.money.settlement(payload)!)
    const redemptions = await context.money.openRedemptions()
    for (const { bank, amount, wasPaid } of redemptions.values()) if (!wasPaid) parts.banks.add(bank, amount)
    return new Outbox(context, parts, transfers, redemptions)
  }

  start(): void {
    this.#redemptions.start()
    this.#transfers.start()
    this.noteMembers()
  }

  /**
   * Contacts each bank at the start, and again after one of its keys is revoked. Otherwise the auditor would redeliver
   * the orders that a thief has confirmed only with its next order to that bank, which may never come.
   */
  noteMembers(): void {
    for (const bank of this.#knownBanks()) {
      const revoked = this.#context.home.members.revokedCount(bank)
      const before = this.#asking.get(bank)
      if (before?.revoked === revoked) continue
      const asking = retryUntil(() => this.#askBank(bank), { ...retry, signal: this.#closing.signal })
      const asked = asking.catch(error => this.#context.stopOn(error))
      this.#asking.set(bank, { revoked, done: Promise.all([before?.done, asked]) })
    }
  }

  addTransfer(number: number, settlement: Settlement): void {
    this.#transfers.add(number, settlement)
  }

  addRedemption(number: number, redemption: OpenRedemption): void {
    this.#redemptions.add(number, redemption)
  }

  openTransfers(): readonly Settlement[] {
    return this.#transfers.open()
  }

  openRedemptions(): readonly OpenRedemption[] {
    return this.#redemptions.open()
  }

  /** Returns the open redemptions whose bank was removed. */
  strandedRedemptions(): OpenRedemption[] {
    return this.openRedemptions().filter(order => this.#isStranded(order))
  }

  /** Returns the open transfers that wait for the operator's ruling (recovery/frozen-transfers.ts). */
  frozen(): Settlement[] {
    return this.openTransfers().filter(settlement => this.#context.guards.isFrozen(settlement))
  }

  /** Returns whether an order is for a bank that was removed. */
  #isStranded({ bank }: { readonly bank: string }): boolean {
    return this.#context.home.members.hasEnded('bank', bank)
  }

  /** Resolves once the transfers that are on their way to a bank have been tried. */
  whenSentTo(bank: string): Promise<void> {
    return this.#transfers.of(bank).settled()
  }

  /** Resolves once the redemptions that are on their way to a bank have been tried. */
  whenRedeemedAt(bank: string): Promise<void> {
    return this.#redemptions.of(bank).settled()
  }

  /** Ends a transfer without sending it. Returns undefined if it is no longer open. */
  removeTransfer(settlement: Settlement): Change | undefined {
    const worker = this.#transfers.of(settlement.transfer!.statement.bank)
    const number = worker.remove(settlement)
    // The transfer may have held up others, so try those now.
    if (!this.#context.guards.isFrozen(settlement)) worker.retry()
    return number === undefined ? undefined : { operations: [this.#context.money.dropOpenTransfer(number)] }
  }

  /** Ends an open redemption without sending it, and returns the rows that book it as paid. */
  markRedeemed(redemption: OpenRedemption): WriteOp[] {
    const { money } = this.#context
    const { bank, amount, wasPaid } = redemption
    if (!wasPaid) this.#banks.add(bank, -amount)
    const number = this.#redemptions.of(bank).remove(redemption)!
    return [money.dropOpenRedemption(number), ...money.putRedeemed(redemption, Date.now())]
  }

  /** Sends orders again that a bank had confirmed. They must be stored as open already. */
  addRepeats(transfers: readonly OpenTransfer[], redemptions: readonly (readonly [number, OpenRedemption])[]): void {
    this.#reopenings += 1
    for (const [number, redemption] of redemptions) this.#redemptions.add(number, redemption, true)
    for (const [number, settlement] of transfers) this.#transfers.add(number, settlement, true)
  }

  /** Counts the orders from `addRepeats` that are still open at a bank. */
  repeatsAt(bank: string): Record<'transfers' | 'redemptions', number> {
    return { transfers: this.#transfers.of(bank).repeats.size, redemptions: this.#redemptions.of(bank).repeats.size }
  }

  status() {
    const { open, ...failure } = this.#transfers.status()
    const frozen = this.frozen().length
    const transfers = { open, frozen, ...(open > frozen && failure) }
    const repeating = this.#knownBanks().filter(bank => this.#context.money.unrepeated(bank))
    const stranded = this.strandedRedemptions().length
    const redemptions = { ...this.#redemptions.status(), ...(stranded > 0 && { stranded }) }
    return { transfers, redemptions, ...(repeating.length > 0 && { repeating }) }
  }

  /**
   * Contacts the auditor's own bank and every bank that has ever answered. A bank that was restored from a copy then
   * gets the orders that it lacks, even if nobody is paying at the moment.
   */
  async askBanks(): Promise<void> {
    await Promise.all(this.#knownBanks().map(name => this.#askBank(name)))
  }

  /** Returns the banks that lacked the auditor's account when they were last asked, although they once had it. */
  forgottenBy(): string[] {
    const { members, own } = this.#context.home
    // Report only banks that the auditor uses. An operator silences another one by setting its limit to 0.
    const isUsed = (name: string): boolean => name === own.bank || (own.limits.banks.get(name) ?? 0n) > 0n
    return [...this.#forgottenBy].filter(name => isUsed(name) && !members.hasEnded('bank', name))
  }

  #knownBanks(): string[] {
    const { home, money } = this.#context
    const names = home.members.all('bank').map(({ name }) => name)
    return names.filter(name => name === home.own.bank || money.bankStart(name) !== undefined)
  }

  /** Returns whether the bank has answered, or never will. */
  async #askBank(name: string): Promise<boolean> {
    const { members, servicesFile } = this.#context.home
    if (members.hasEnded('bank', name)) return true
    try {
      const peer = serviceNamed(servicesFile, name, 'bank')
      await this.#redelivery.confirm(
        peer,
        await this.#redelivery.order(peer, bankRequests.transfer({ body: { transfers: [] } })),
        [],
      )
      this.#forgottenBy.delete(name)
      return true
    } catch (error) {
      if (!(error instanceof MupibError)) throw error
      if (error.code === 'no_account' && this.#context.money.bankStart(name) !== undefined) this.#forgottenBy.add(name)
      return false
    }
  }

  /**
   * Waits for `first`, then tries all open orders once more, including those that banks turn out to have lost. It does
   * not wait for new orders. It gives up after `bankLimitMs`, because a dishonest bank can report a loss in every reply.
   */
  async settled(first?: Promise<void>): Promise<void> {
    let isAwaited = true
    const settle = async (): Promise<void> => {
      await first
      for (let known = -1; isAwaited && known !== this.#reopenings;) {
        known = this.#reopenings
        await this.#redemptions.settled()
        await this.#transfers.settled()
      }
    }
    await atMost(bankLimitMs, settle())
    isAwaited = false
  }

  /**
   * Contacts the banks and tries all open orders. Returns how many remain open. It does not count orders that were
   * added meanwhile, nor orders at a removed bank unless they wait for a ruling.
   */
  async flush(): Promise<number> {
    const open = (): object[] => [
      ...this.openTransfers().filter(
        order => this.#context.guards.isFrozen(order) || !this.#isStranded(order.transfer!.statement),
      ),
      ...this.openRedemptions().filter(order => !this.#isStranded(order)),
    ]
    const before = open()
    await this.settled(this.askBanks())
    const due = new Set([...before, ...this.#transfers.repeats(), ...this.#redemptions.repeats()])
    return open().filter(order => due.has(order)).length
  }

  /**
   * Yields as many transfers at a time as fit into a request. For a vendor that had no account, it yields one transfer,
   * and the rest only if the bank has paid that one. Such transfers never expire, and sending all of them in every
   * attempt would keep other vendors waiting.
   */
  *#payable(items: ReadonlyMap<number, Settlement>): Generator<OpenTransfer[]> {
    const tried = new Set<string>()
    const [first, later]: [OpenTransfer[], OpenTransfer[]] = [[], []]
    for (const item of items) {
      if (this.#context.guards.isFrozen(item[1])) continue
      const payee = payeeOf(item)
      if (tried.has(payee)) later.push(item)
      else first.push(item)
      if (this.#withoutAccount.delete(payee)) tried.add(payee)
    }
    for (const part of [...partsOf(first, ordersMax), ...partsOf(later, ordersMax)]) {
      // By now, the bank has answered the earlier parts.
      const payable = part.filter(item => !this.#withoutAccount.has(payeeOf(item)))
      if (payable.length > 0) yield payable
    }
  }

  /** Sends nothing to a bank that was removed, because none of its replies would be believed. */
  async #send<T>(bank: string, parts: Iterable<T[]>, send: (part: readonly T[]) => Promise<void>): Promise<void> {
    if (this.#context.home.members.hasEnded('bank', bank))
      throw new MupibError('certificate_dead', `${bank} was removed`)
    await sendParts(parts, send)
  }

  /** Orders transfers. */
  async #pay(bank: string, part: readonly OpenTransfer[], done: Done): Promise<void> {
    const transfers = part.map(([, { transfer }]) => statementToJson(transfer!))
    const peer = serviceNamed(this.#context.home.servicesFile, bank, 'bank')
    const mark = this.#redelivery.markOf(bank)
    const reply = await this.#redelivery
      .order<Transferred>(peer, bankRequests.transfer({ body: { transfers } }))
      .catch(async (error: unknown) => {
        // A `conflict` that names no payment means something else: the bank has the auditor's key under somebody else's
        // account.
        const isAboutIt = error instanceof MupibError && error.code === 'conflict' && error.fields.payload !== undefined
        if (part.length > 1 || !isAboutIt) throw error
        const [number, settlement] = part[0]!
        // If the conflict cannot be ended, throw the bank's own error. It counts against this transfer alone, and does
        // not hold up the others.
        if (!(await this.#recovery().endConflict(bank, settlement, mark, () => this.#putPaid(bank, part)))) throw error
        done(number)
      })
    if (!reply) return
    const states = new Map(reply.results.map(({ payload, state }) => [payload, state]))
    const isPaid = ([, { payload }]: OpenTransfer): boolean => ['paid', 'repeated'].includes(states.get(payload) ?? '')
    const paid = part.filter(isPaid)
    const failed = part.find(transfer => !isPaid(transfer))
    for (const transfer of part)
      if (states.get(transfer[1].payload) === 'no_account') this.#withoutAccount.add(payeeOf(transfer))
    // Anybody may read the status, so show only known error codes there, never a bank's free text.
    if (failed)
      this.#transfers.of(bank).lastFailure =
        errorCodes.find(code => code === states.get(failed[1].payload)) ?? 'malformed'
    await this.#redelivery.confirm(peer, reply, this.#putPaid(bank, paid), () => {
      for (const [number] of paid) done(number)
    })
  }

  #putPaid(bank: string, paid: readonly OpenTransfer[]): WriteOp[] {
    const { money } = this.#context
    const time = this.#redelivery.confirmedAt(bank)
    return paid.flatMap(([number, { payload }]) => [
      money.dropOpenTransfer(number),
      money.putTransferred(payload, bank, time),
    ])
  }

  /** Yields as many redemptions at a time as fit into a request. */
  *#partsOf(items: ReadonlyMap<number, OpenRedemption>): Generator<Answered[]> {
    let part: Answered[] = []
    let chars = 0
    for (const [number, redemption] of items) {
      const { user, number: block } = redemption
      const stored = this.#context.store.blockAnswer(user, block)!
      const answer = toHex(encodeRecordAnswer(stored.answer))
      if (part.length === ordersMax || chars + answer.length > answersCharsMax) {
        yield part
        part = []
        chars = 0
      }
      chars += answer.length
      part.push({ number, redemption, answer, stored })
    }
    yield part
  }

  async #redeem(bank: string, part: readonly Answered[], done: Done): Promise<void> {
    const peer = serviceNamed(this.#context.home.servicesFile, bank, 'bank')
    const answers = part.map(({ answer }) => answer)
    const owing = part.flatMap(({ stored: { answer, givenUp } }) =>
      givenUp?.length ? [[decodeRecordVerdict(answer.recordLeaf).record, givenUp]] : [],
    )
    const body = { answers, ...(owing.length > 0 && { givenUp: Object.fromEntries(owing) }) }
    const reply = await this.#redelivery.order<Redeemed>(peer, bankRequests.redeem({ body }))
    const { results } = reply
    const time = this.#redelivery.confirmedAt(bank)
    const { money, log } = this.#context
    const redeemed: Answered[] = []
    const operations = part.flatMap(({ number, redemption }, at) => {
      const { state, amount } = results[at] ?? {}
      if ((state !== 'redeemed' && state !== 'repeated') || amount === undefined) return []
      if (amount !== String(redemption.amount)) {
        // The redemption stays open, because the bank owes the amount that the ledger certified.
        const { user, number: block, amount: due } = redemption
        // Cut the bank's text short: no real amount is longer, and this is logged at every attempt.
        log({ kind: 'redemption_differs', user, block, amount: String(amount).slice(0, 20), due })
        this.#redemptions.of(bank).lastFailure = 'redemption_differs'
        return []
      }
      redeemed.push(part[at]!)
      return [money.dropOpenRedemption(number), ...money.putRedeemed(redemption, time)]
    })
    await this.#redelivery.confirm(peer, reply, operations, () => {
      for (const { number, redemption } of redeemed) {
        if (!redemption.wasPaid) this.#banks.add(bank, -redemption.amount)
        done(number)
      }
    })
    if (redeemed.length > 0) this.#transfers.retry()
  }

  async close(): Promise<void> {
    this.#closing.abort()
    const asking = [...this.#asking.values()].map(({ done }) => done)
    await Promise.all([this.#transfers.close(), this.#redemptions.close(), ...asking])
  }
}

export type OpenTransfer = readonly [number, Settlement]

/** A cancellation pays nobody, so it must not wait for its vendor's account. */
function payeeOf([, { transfer }]: OpenTransfer): string {
  const { amount, payee, bank } = transfer!.statement
  return `${amount > 0n ? toHex(payee) : 'nobody'} at ${bank}`
}

interface Answered {
  readonly number: number
  readonly redemption: OpenRedemption
  /** The ledger's certified answer to the block, in hex. */
  readonly answer: string
  readonly stored: StoredBlockAnswer
}
