// Orders for banks: transfers to vendors (message 4) and redemptions (message 10). Each is stored with the decision
// that causes it, and sent until the bank's signed reply confirms it, in order, by one worker for each kind and bank.
//
// A bank restored from a copy of its store lacks what it confirmed since. So recent orders are sent again whenever
// either side has started, and all since the copy if the bank says that its books ended earlier. Repeating an order
// changes nothing.
import { setTimeout as pause } from 'node:timers/promises'
import { toHex } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Digest } from '../../proto/hash.ts'
import { type StatementJson, statementToJson } from '../../proto/statements.ts'
import { encodeRecordAnswer } from '../../proto/wire/codec.ts'
import { identityOf } from '../shared/actor-home.ts'
import { FieldReader } from '../shared/config.ts'
import { type CallerIdentity, type Peer, signedCall } from '../shared/http.ts'
import type { CertificateChecks } from '../shared/identity.ts'
import { partsOf, sendParts } from '../shared/parts.ts'
import { serviceNamed } from '../shared/services.ts'
import type { Context } from './context.ts'
import type { BankExposure } from './exposure.ts'
import type { OpenRedemption, Settlement } from './money-store.ts'
import type { Sender } from './settling.ts'
import { type Done, Workers } from './worker.ts'

/** Transfers in one request. */
const transfersMax = 256
/** Characters of answers in one request; less than a server accepts as a body. */
const answersCharsMax = 6 * 1024 * 1024

/** How far the clocks of an auditor and a bank may differ, in milliseconds. */
const clocksDifferMs = 60_000

/** How many recently confirmed orders of each kind are kept, to be repeated. */
const repeatedMax = 256

/** After a bank's history was read, it waits so many times as long before it can have that done again. */
const rest = { factor: 20, msMost: 120_000 } as const

interface TransferReply {
  readonly startedAt: number
  readonly results: readonly { readonly payload: Digest; readonly state: string }[]
}
interface RedemptionReply {
  readonly startedAt: number
  readonly results: readonly { readonly record: Digest; readonly amount: string; readonly state: string }[]
}

/** Reads milliseconds since 1970 from a bank's reply. Throws `malformed`. */
const timeIn = (reply: unknown, name: string): number =>
  new FieldReader(reply, "the bank's reply", 'malformed').integer(name, 0, Number.MAX_SAFE_INTEGER)

export class Outbox implements Sender {
  readonly #context: Context
  readonly #caller: CallerIdentity
  readonly #banks: BankExposure
  readonly #closing = new AbortController()
  readonly #transfers: Workers<Settlement>
  readonly #redemptions: Workers<OpenRedemption>
  /** When each bank last said that it started. */
  readonly #startedAt = new Map<string, number>()
  /** When each bank's history may be read again, by the monotonic clock. */
  readonly #restsUntil = new Map<string, number>()
  /** The last numbers given out. */
  readonly #last: Record<'transfer' | 'redemption', number>

  private constructor(
    context: Context,
    checks: CertificateChecks,
    banks: BankExposure,
    transfers: Map<number, Settlement>,
    redemptions: Map<number, OpenRedemption>,
  ) {
    this.#context = context
    this.#banks = banks
    const { signal } = this.#closing
    this.#caller = { identity: identityOf(context.home), checks, signal }
    const failed = (kind: string) => (error: MupibError) =>
      context.log({ kind, code: error.code, message: error.message })
    this.#transfers = new Workers({
      open: transfers,
      signal,
      bankOf: ({ transfer }) => transfer!.statement.bank,
      send: (bank, items, done) => sendParts(partsOf([...items], transfersMax), part => this.#pay(bank, part, done)),
      onFailure: failed('transfers_failed'),
    })
    this.#redemptions = new Workers({
      open: redemptions,
      signal,
      bankOf: ({ bank }) => bank,
      send: (bank, items, done) => sendParts(this.#partsOf(items), part => this.#redeem(bank, part, done)),
      onFailure: failed('redemptions_failed'),
    })
    this.#last = { transfer: this.#transfers.newest, redemption: this.#redemptions.newest }
  }

  next(kind: 'transfer' | 'redemption'): number {
    this.#last[kind] += 1
    return this.#last[kind]
  }

  /** Opens the outbox with what is unconfirmed; sends nothing before `start`. */
  static async open(context: Context, checks: CertificateChecks, banks: BankExposure): Promise<Outbox> {
    const transfers = new Map<number, Settlement>()
    for (const [number, payload] of await context.money.openTransfers())
      transfers.set(number, context.money.settlement(payload)!)
    const redemptions = await context.money.openRedemptions()
    for (const { bank, amount, isRepeat } of redemptions.values()) if (!isRepeat) banks.add(bank, amount)
    return new Outbox(context, checks, banks, transfers, redemptions)
  }

  start(): void {
    this.#redemptions.start()
    this.#transfers.start()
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

  status(): Record<string, unknown> {
    return { transfers: this.#transfers.status(), redemptions: this.#redemptions.status() }
  }

  /**
   * Contacts the own bank and all whose tokens are accepted, so that one that was restored from a copy gets what the
   * copy lacks even if nobody pays now.
   */
  async askBanks(): Promise<void> {
    const { bank, bankLimits } = this.#context.home.own
    const accepted = [...bankLimits.keys()].filter(name => this.#banks.of(name).limit > 0n)
    await Promise.all([...new Set([bank, ...accepted])].map(name => this.#askBank(name)))
  }

  async #askBank(name: string): Promise<void> {
    try {
      await this.#transfer(serviceNamed(this.#context.home.servicesFile, name, 'bank'), [])
    } catch (error) {
      if (!(error instanceof MupibError)) throw error
    }
  }

  /** Resolves once the banks have accepted everything that they will accept. */
  async settled(): Promise<void> {
    await this.#redemptions.settled()
    await this.#transfers.settled()
  }

  /** Orders transfers. */
  async #pay(bank: string, part: readonly OpenTransfer[], done: Done): Promise<void> {
    const transfers = part.map(([, { transfer }]) => statementToJson(transfer!))
    const peer = serviceNamed(this.#context.home.servicesFile, bank, 'bank')
    const results = await this.#transfer(peer, transfers).catch((error: unknown) => {
      if (part.length > 1 || !(error instanceof MupibError) || error.code !== 'conflict') throw error
      // a store that is now lost already had it paid, perhaps with different rounding
      return [{ payload: part[0]![1].payload, state: 'repeated' }]
    })
    const states = new Map(results.map(({ payload, state }) => [payload, state]))
    const isPaid = ([, { payload }]: OpenTransfer): boolean => ['paid', 'repeated'].includes(states.get(payload) ?? '')
    const paid = part.filter(isPaid)
    const failed = part.find(transfer => !isPaid(transfer))
    if (failed) this.#transfers.of(bank).lastFailure = states.get(failed[1].payload)
    const { money } = this.#context
    const time = Date.now()
    const operations = paid.flatMap(([number, settlement]) => [
      ...forgettable(this.#transfers, number).map(n => money.dropOpenTransfer(n)),
      // an order that waited this long cannot be in a copy that was made in the meantime
      ...(time > settlement.time + clocksDifferMs ? [money.putPaidLate(settlement.payload, time)] : []),
    ])
    await this.#context.write([{ operations }])
    for (const [number] of paid) done(number)
  }

  async #transfer(peer: Peer, transfers: readonly StatementJson[]): Promise<TransferReply['results']> {
    const reply = await signedCall<TransferReply>(this.#caller, peer, 'POST', '/transfers', { transfers })
    await this.#heard(peer, timeIn(reply, 'startedAt'))
    return reply.results
  }

  /** Yields as many redemptions at a time as fit into a request. */
  *#partsOf(items: ReadonlyMap<number, OpenRedemption>): Generator<Answered[]> {
    let part: Answered[] = []
    let chars = 0
    for (const [number, redemption] of items) {
      const { user, number: block } = redemption
      const answer = toHex(encodeRecordAnswer(this.#context.store.blockAnswer(user, block)!.answer))
      if (chars + answer.length > answersCharsMax) {
        yield part
        part = []
        chars = 0
      }
      chars += answer.length
      part.push({ number, redemption, answer })
    }
    yield part
  }

  async #redeem(bank: string, part: readonly Answered[], done: Done): Promise<void> {
    const peer = serviceNamed(this.#context.home.servicesFile, bank, 'bank')
    const answers = part.map(({ answer }) => answer)
    const reply = await signedCall<RedemptionReply>(this.#caller, peer, 'POST', '/redemptions', { answers })
    await this.#heard(peer, timeIn(reply, 'startedAt'))
    const { results } = reply
    const time = Date.now()
    const { money, log } = this.#context
    const redeemed: Answered[] = []
    const operations = part.flatMap(({ number, redemption }, at) => {
      const { state, amount } = results[at] ?? {}
      if ((state !== 'redeemed' && state !== 'repeated') || amount === undefined) return []
      if (amount !== String(redemption.amount)) {
        // the claim stays open, because what is certified is due
        const { user, number: block, amount: due } = redemption
        log({ kind: 'redemption_differs', user, block, amount, due })
        this.#redemptions.of(bank).lastFailure = 'redemption_differs'
        return []
      }
      redeemed.push(part[at]!)
      return [
        ...forgettable(this.#redemptions, number).map(n => money.dropOpenRedemption(n)),
        money.putRedeemed(redemption, { bank, amount: redemption.amount, time }),
      ]
    })
    await this.#context.write([{ operations }])
    for (const { number, redemption } of redeemed) {
      if (!redemption.isRepeat) this.#banks.add(bank, -redemption.amount)
      done(number)
    }
    if (redeemed.length > 0) this.#transfers.retry()
  }

  /**
   * A bank that has started since may have been restored from a copy, so repeat what it confirmed last, or everything
   * that the copy lacks.
   */
  async #heard(peer: Peer, startedAt: number): Promise<void> {
    const { money } = this.#context
    const bank = peer.name
    const known = this.#startedAt.get(bank) ?? money.bankStart(bank)
    this.#startedAt.set(bank, startedAt)
    if (known === startedAt) return
    if (known !== undefined) {
      // the bank may have been started several times since it was restored
      const asked = signedCall(this.#caller, peer, 'GET', `/starts?after=${known}`)
      const booksUpTo = await asked
        .then(reply => timeIn(reply, 'booksUpTo'))
        .catch(error => {
          this.#startedAt.set(bank, known)
          throw error
        })
      let newest = 0
      for (const [number, payload] of await money.openTransfers()) {
        const settlement = money.settlement(payload)!
        newest = Math.max(newest, money.paidAt(settlement))
        const isTheirs = settlement.transfer!.statement.bank === bank
        if (isTheirs && !this.#transfers.has(number)) this.#transfers.add(number, settlement)
      }
      for (const [number, redemption] of await money.openRedemptions()) {
        if (redemption.bank !== bank) continue
        newest = Math.max(newest, money.redeemedAt(redemption) ?? 0)
        if (!this.#redemptions.has(number)) this.#redemptions.add(number, redemption)
      }
      if (newest > booksUpTo + clocksDifferMs) await this.#repeatSince(bank, booksUpTo - clocksDifferMs)
    }
    await this.#context.write([{ operations: [money.putBankStart(bank, startedAt)] }])
  }

  /**
   * Sends everything again that a bank had to do since a time, unless it is still open. A bank may claim a loss with
   * every reply, so it has to wait between two.
   */
  async #repeatSince(bank: string, time: number): Promise<void> {
    const { money, log } = this.#context
    const restMs = (this.#restsUntil.get(bank) ?? 0) - performance.now()
    if (restMs > 0) await pause(restMs, undefined, { signal: this.#closing.signal })
    const begun = performance.now()
    const nameOf = ({ user, number }: OpenRedemption): string => `${user}/${number}`
    const open = new Set([
      ...[...this.#transfers.of(bank).open.values()].map(({ payload }) => payload),
      ...[...this.#redemptions.of(bank).open.values()].map(nameOf),
    ])
    const transfers: (readonly [number, Settlement])[] = []
    for await (const settlement of money.settlements())
      if (
        money.paidAt(settlement) >= time &&
        settlement.transfer?.statement.bank === bank &&
        !open.has(settlement.payload)
      )
        transfers.push([this.next('transfer'), settlement])
    const redemptions: (readonly [number, OpenRedemption])[] = []
    for await (const redemption of money.redeemedSince(bank, time))
      if (!open.has(nameOf(redemption))) redemptions.push([this.next('redemption'), redemption])
    const operations = [
      ...transfers.map(([number, { payload }]) => money.putOpenTransfer(number, payload)),
      ...redemptions.map(([number, redemption]) => money.putOpenRedemption(number, redemption)),
    ]
    await this.#context.write([{ operations }])
    this.#restsUntil.set(bank, performance.now() + Math.min(rest.factor * (performance.now() - begun), rest.msMost))
    log({ kind: 'bank_behind', bank, transfers: transfers.length, redemptions: redemptions.length })
    for (const [number, redemption] of redemptions) this.#redemptions.add(number, redemption)
    for (const [number, settlement] of transfers) this.#transfers.add(number, settlement)
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await Promise.all([this.#transfers.close(), this.#redemptions.close()])
  }
}

/**
 * Returns the numbers that need not be kept once this one is confirmed: itself, if it is old, or the one that it
 * displaces among those to repeat.
 */
function forgettable(workers: Pick<Workers<unknown>, 'has' | 'newest'>, number: number): number[] {
  if (number <= workers.newest - repeatedMax) return [number]
  const pushed = number - repeatedMax
  return pushed < 1 || workers.has(pushed) ? [] : [pushed]
}

type OpenTransfer = readonly [number, Settlement]

interface Answered {
  readonly number: number
  readonly redemption: OpenRedemption
  /** The ledger's certified answer to the block, in hex. */
  readonly answer: string
}
