// Random channels between honest and dishonest parties, by the real rules of ledger and bank, with crashes of the
// bank. Escrow is conserved to the unit, and an honest party never loses more than one payment. There are no
// signatures and hashes here: a vendor's claim always proves exactly what it was paid (proto/channel/channel.test.ts
// and node/ledger/channels.test.ts show that it cannot prove more).
import { describe, expect, it } from 'vitest'
import { bytesOfHex, toHex } from '../../../../proto/bytes.ts'
import type { ChannelClaim } from '../../../../proto/channel/claims.ts'
import { type ChannelTerms, channelEscrow } from '../../../../proto/channel/terms.ts'
import { type Digest, sha256Hex } from '../../../../proto/crypto/hash.ts'
import { assert } from '../../../../proto/errors.ts'
import { createAmount } from '../../../../proto/money.ts'
import type { ChannelStatus, Refusal } from '../../../../proto/verdict.ts'
import {
  type AccountId,
  type BankEntry,
  type BookedEvent,
  type BooksView,
  depositEvent,
  escrowAccount,
  escrowEvent,
  JournalDraft,
  settleEvent,
} from '../../../bank/accounts/accounts.ts'
import { claimRefusal, closedBy, type KnownChannel, openedChannel } from '../../../ledger/channels.ts'
import {
  type ChannelStep,
  type EscrowChannel,
  isPaidOut,
  learn,
  openingRefused,
  signedChannel,
} from '../escrow/rules.ts'
import { askAgainAt } from './channel-rules.ts'

/** Random numbers from a seed (xorshift32). */
class Dice {
  #state: number

  constructor(seed: number) {
    this.#state = seed | 1
  }

  below(bound: number): number {
    this.#state ^= this.#state << 13
    this.#state ^= this.#state >>> 17
    this.#state ^= this.#state << 5
    return (this.#state >>> 0) % bound
  }

  chance(oneIn: number): boolean {
    return this.below(oneIn) === 0
  }
}

/** Books in memory, as a bank's store has them between two writes. */
class MemoryBooks implements BooksView {
  readonly balances = new Map<AccountId, bigint>()
  readonly #entries = new Map<string, BankEntry>()

  lastEntry = (): number => this.#entries.size
  balanceOf = (account: AccountId): bigint | undefined => this.balances.get(account)
  entryOf = (kind: string, scope: string, reference: string): BankEntry | undefined =>
    this.#entries.get(`${kind}/${scope}/${reference}`)

  keep(draft: JournalDraft): void {
    for (const [account, balance] of draft.balances) this.balances.set(account, balance)
    for (const entry of draft.entries) this.#entries.set(`${entry.kind}/${entry.scope}/${entry.reference}`, entry)
  }

  get sum(): bigint {
    return [...this.balances.values()].reduce((a, b) => a + b, 0n)
  }
}

/** What the ledger certified about channels, in order. */
type Certified = { readonly channel: Digest } & ({ readonly status: ChannelStatus } | { readonly refusal: Refusal })

class Ledger {
  readonly channels = new Map<Digest, KnownChannel>()
  readonly history: Certified[] = []
  time = 1_000

  open(channel: Digest, terms: ChannelTerms): void {
    const refusal = this.channels.has(channel) ? 'already_known' : this.time > terms.openBy ? 'too_late' : undefined
    if (refusal) this.history.push({ channel, refusal })
    else this.#take({ terms, status: openedChannel(channel, terms) })
  }

  /** `provable` is the last payment for which the vendor has a value. */
  close(channel: Digest, claim: ChannelClaim, provable: number): Refusal | undefined {
    const known = this.channels.get(channel)
    if (!known) return 'not_found'
    const refusal = claimRefusal(known, claim, this.time)
    if (refusal) return refusal
    if (claim.form === 'vendor' && (claim.index > provable || claim.index < 1)) return 'bad_proof'
    this.#take({ ...known, status: closedBy(known, claim, this.time) })
    return undefined
  }

  #take(known: KnownChannel): void {
    this.channels.set(known.status.channel, known)
    this.history.push({ channel: known.status.channel, status: known.status })
  }
}

/** The bank: what it has written, and what it loses in a crash. */
class Bank {
  readonly books = new MemoryBooks()
  readonly files = new Map<Digest, EscrowChannel>()
  height = 0
  readonly #dice: Dice

  constructor(dice: Dice) {
    this.#dice = dice
  }

  book(event: BookedEvent): string {
    const draft = new JournalDraft(this.books)
    const { outcome } = draft.post(event)
    if (outcome === 'booked') this.books.keep(draft)
    return outcome
  }

  /** Escrow and file are a single write, so a crash leaves both or neither. */
  sign(channel: Digest, terms: ChannelTerms): boolean {
    if (this.files.has(channel)) return true
    const draft = new JournalDraft(this.books)
    const amount = createAmount(channelEscrow(terms))
    const { outcome } = draft.post(escrowEvent({ reference: channel, time: 0, amount }, toHex(terms.client)))
    if (outcome !== 'booked' || this.#dice.chance(10)) return false
    this.books.keep(draft)
    const nothing = new Uint8Array(64)
    this.files.set(
      channel,
      signedChannel(channel, terms, { client: nothing, vendor: nothing, bank: nothing }, terms.openBy),
    )
    return true
  }

  /** Follows the ledger. A crash loses what was not written, and perhaps the height, so that answers come again. */
  follow(history: readonly Certified[]): void {
    while (this.height < history.length) {
      const certified = history[this.height]!
      const file = this.files.get(certified.channel)
      const step =
        file && ('status' in certified ? learn(file, certified.status) : openingRefused(file, certified.refusal))
      assert(step !== 'contradiction', 'the ledger never contradicts itself')
      if (this.#dice.chance(40)) return
      if (step) this.#write(step)
      this.height = this.#dice.chance(20) ? Math.max(0, this.height - this.#dice.below(9)) : this.height + 1
    }
  }

  #write({ file, payout }: ChannelStep): void {
    const draft = new JournalDraft(this.books)
    if (payout) {
      const { outcome } = draft.post(settleEvent({ reference: file.channel, time: 0 }, payout))
      assert(outcome === 'booked', 'an escrow leaves once')
    }
    this.books.keep(draft)
    this.files.set(file.channel, file)
  }

  get escrow(): bigint {
    return [...this.files.keys()].reduce(
      (sum, channel) => sum + (this.books.balanceOf(escrowAccount(channel)) ?? 0n),
      0n,
    )
  }
}

interface Play {
  readonly channel: Digest
  readonly terms: ChannelTerms
  readonly clientIsHonest: boolean
  readonly vendorIsHonest: boolean
  /** Payments that the vendor received, and units that it delivered. */
  paid: number
  served: number
}

const key = (name: string): Uint8Array => bytesOfHex(sha256Hex(Buffer.from(name)))
const signature = new Uint8Array(64)
const signatures = { client: signature, vendor: signature, bank: signature }
const byClient = (index: number): ChannelClaim => ({ form: 'client', index, client: signature })
const byVendor = (index: number): ChannelClaim => ({ form: 'vendor', index, value: signature, vendor: signature })
const joint = (index: number): ChannelClaim => ({ form: 'joint', index, client: signature, vendor: signature })

function createPlay(dice: Dice, name: string, ledger: Ledger): Play {
  const openBy = ledger.time + 20 + dice.below(60)
  const terms: ChannelTerms = {
    network: '',
    bank: '',
    client: key(`client ${name}`),
    vendor: key(`vendor ${name}`),
    nonce: key(name),
    suite: 'schnorr',
    channelKey: signature,
    unit: BigInt(1 + dice.below(5)),
    paymentsMax: 1 + dice.below(8),
    anchors: [],
    openBy,
    expiry: openBy + 20 + dice.below(100),
    windowMs: 30 + dice.below(40),
  }
  const honest = { clientIsHonest: !dice.chance(2), vendorIsHonest: !dice.chance(2) }
  return { channel: sha256Hex(key(name)), terms, ...honest, paid: 0, served: 0 }
}

/**
 * Plays one turn of a channel's parties. The client pays first, then the vendor delivers, and each waits for the
 * other.
 */
function act(play: Play, ledger: Ledger, dice: Dice): void {
  const [clientCloses, vendorCloses] = [dice.chance(12), dice.chance(12)]
  const { channel, terms, clientIsHonest, vendorIsHonest } = play
  const known = ledger.channels.get(channel)
  if (!known || known.status.state === 'settled') return
  const { state, windowEnd } = known.status
  const close = (claim: ChannelClaim): unknown => ledger.close(channel, claim, play.paid)
  // an honest vendor returns before a window ends, and claims in time whatever the client does
  if (vendorIsHonest && windowEnd - ledger.time <= 25 && play.paid > 0) close(byVendor(play.paid))
  else if (state === 'closing' && vendorIsHonest && dice.chance(3)) close(byVendor(play.paid))
  else if (clientCloses) {
    if (clientIsHonest) close(byClient(play.paid))
    else close(byClient(dice.below(terms.paymentsMax + 2)))
  } else if (vendorCloses) {
    if (!vendorIsHonest) close(byVendor(dice.below(terms.paymentsMax + 2)))
    else if (clientIsHonest) close(joint(play.paid))
  } else if (state === 'open' && ledger.time < terms.expiry) {
    const pays = play.paid < terms.paymentsMax && play.paid === play.served
    if (pays && (clientIsHonest || !dice.chance(4))) play.paid += 1
    else if (play.served < play.paid && (vendorIsHonest || !dice.chance(4))) play.served += 1
  }
  if (dice.chance(5)) close({ form: 'settle' })
}

/** Checks how many of a channel's payments were really paid, from what the parties have at the bank. */
function checkOutcome(play: Play, bank: Bank, deposit: bigint): void {
  const { terms, paid, served } = play
  const shop = bank.books.balanceOf(toHex(terms.vendor))!
  const user = bank.books.balanceOf(toHex(terms.client))!
  expect(user + shop).toBe(deposit)
  expect(shop % terms.unit).toBe(0n)
  const settled = Number(shop / terms.unit)
  if (play.vendorIsHonest) expect(served - settled, 'units that the vendor served for nothing').toBeLessThanOrEqual(0)
  if (play.clientIsHonest) expect(settled - served, 'units that the client paid for nothing').toBeLessThanOrEqual(1)
  if (play.clientIsHonest) expect(settled).toBeLessThanOrEqual(paid)
}

function playWorld(seed: number, count: number): { settled: number; refused: number; contested: number } {
  const dice = new Dice(seed)
  const ledger = new Ledger()
  const bank = new Bank(dice)
  const plays = Array.from({ length: count }, (_, i) => createPlay(dice, `${seed}/${i}`, ledger))
  const deposit = 1_000n
  for (const { terms, channel } of plays) {
    for (const party of [terms.client, terms.vendor]) bank.books.balances.set(toHex(party), 0n)
    bank.book(depositEvent({ reference: channel, time: 0, amount: createAmount(deposit) }, toHex(terms.client)))
  }
  const isOver = (): boolean =>
    plays.every(({ channel }) => bank.files.has(channel) && isPaidOut(bank.files.get(channel)!))
  for (let turn = 0; !isOver(); turn++) {
    assert(turn < 500, 'every channel comes to an end')
    ledger.time += 1 + dice.below(6)
    for (const play of plays) {
      const { channel, terms } = play
      const file = bank.files.get(channel)
      if (!file) bank.sign(channel, terms)
      // whoever has the bank's signature can submit the opening, again and again
      else if (!ledger.channels.has(channel) ? dice.chance(8) || ledger.time > terms.openBy : dice.chance(50))
        ledger.open(channel, terms)
      act(play, ledger, dice)
      // the bank asks once its clock says that the channel is due
      if (file?.due !== undefined && ledger.time > file.due && file.status) ledger.close(channel, { form: 'settle' }, 0)
    }
    bank.follow(ledger.history)
    assert(bank.books.sum === 0n, 'all balances sum to 0')
    const held = [...bank.files.values()].reduce((sum, of) => (isPaidOut(of) ? sum : sum + channelEscrow(of.terms)), 0n)
    assert(bank.escrow === held, 'the escrow accounts hold what is due')
  }
  for (const play of plays) checkOutcome(play, bank, deposit)
  const files = [...bank.files.values()]
  return {
    settled: files.filter(({ status }) => status?.state === 'settled').length,
    refused: files.filter(({ refusal }) => refusal !== undefined).length,
    contested: files.filter(({ status }) => status?.contestedAt !== undefined).length,
  }
}

describe('10,000 random channels', () => {
  it('conserve the escrow, and cost an honest party no more than one payment', () => {
    const sum = { settled: 0, refused: 0, contested: 0 }
    for (let seed = 1; seed <= 500; seed++) {
      try {
        const came = playWorld(seed, 20)
        for (const of of ['settled', 'refused', 'contested'] as const) sum[of] += came[of]
      } catch (error) {
        throw new Error(`seed ${seed}: ${String(error)}`, { cause: error })
      }
    }
    expect(sum.settled + sum.refused).toBe(10_000)
    // all of this happened at random
    expect(sum.refused).toBeGreaterThan(100)
    expect(sum.contested).toBeGreaterThan(500)
  })
})

describe('the bank', () => {
  it('asks again when the ledger’s time will have come, and later if another answer is on its way', () => {
    const { terms, channel } = createPlay(new Dice(1), 'asked', new Ledger())
    const file = signedChannel(channel, terms, signatures, terms.openBy)
    expect(askAgainAt(file, terms.openBy - 5, 7_000)).toBe(7_006)
    expect(askAgainAt(file, terms.openBy + 1, 7_000)).toBe(67_000)
    const open = { ...file, status: openedChannel(channel, terms) }
    expect(askAgainAt(open, terms.expiry + terms.windowMs, 7_000)).toBe(7_001)
    const afterOutage = (minutes: number) =>
      askAgainAt(open, terms.expiry + terms.windowMs + minutes * 60_000, 0) / 60_000
    expect([1, 10, 1_440].map(afterOutage)).toEqual([1, 5, 60])
  })

  it('gives money back only if the opening can never be decided any more (BE3)', () => {
    const { terms, channel } = createPlay(new Dice(1), 'refused', new Ledger())
    const file = signedChannel(channel, terms, signatures, terms.openBy)
    for (const passing of ['certificate_dead', 'already_known', 'wrong_role', 'number_used'] as const)
      expect(openingRefused(file, passing)).toBeUndefined()
    const opened = { ...file, status: openedChannel(channel, terms) }
    expect(openingRefused(opened, 'too_late')).toBeUndefined()
    const back = openingRefused(file, 'too_late')!
    expect(back.payout).toMatchObject({ paid: 0n, returned: channelEscrow(terms) })
    expect(openingRefused(back.file, 'too_late')).toBeUndefined()
    expect(learn(back.file, openedChannel(channel, terms))).toBe('contradiction')
  })

  it('pays out no more and no less than it holds (BE2)', () => {
    const { terms, channel } = createPlay(new Dice(1), 'paid', new Ledger())
    const file = signedChannel(channel, terms, signatures, terms.openBy)
    const status: ChannelStatus = { ...openedChannel(channel, terms), state: 'settled', by: 'joint', windowEnd: 0 }
    const escrow = channelEscrow(terms)
    expect(learn(file, { ...status, paid: escrow + 1n })).toBe('contradiction')
    expect(learn(file, { ...status, returned: escrow - 1n })).toBe('contradiction')
    expect(learn(file, { ...status, paid: 1n, returned: escrow - 1n })).toMatchObject({ payout: { paid: 1n } })
  })
})
