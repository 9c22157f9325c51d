// The bank's operator books by hand while other faults last. It repeats a booking until the bank confirms it, and never
// afterwards: it keeps no list for a restore. At the end, the bank must have each confirmed booking once.
import * as path from 'node:path'
import * as authority from '../../../../node/authority/authority.ts'
import type { AccountJson, BooksJson } from '../../../../node/bank/api/json.ts'
import { readCertificateFile } from '../../../../node/party/party-home.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { certificateToText } from '../../../../proto/payment/certificate-text.ts'
import { type Operator, statementAt } from '../../../load/network-client.ts'
import { unlessBug } from '../../../load/shopper.ts'
import { pause } from '../../../shared/waiting.ts'
import { flushAll } from '../books.ts'
import type { Begin, FaultContext } from './fault.ts'
import { certificateIn, insist, month, patienceMs } from './operators.ts'

/** The longest pause between two bookings, in milliseconds. */
const betweenMsMax = 300

class Clerk {
  readonly #context: FaultContext
  readonly #bank: Operator
  /** A user who neither buys nor sells, so only these bookings change its balance. */
  readonly #name: string
  #account = ''
  #balance = 0n
  /** Confirmed debits of parties whose money also comes and goes by purchases. */
  readonly #paidOut: { account: string; reference: string }[] = []

  constructor(context: FaultContext) {
    this.#context = context
    this.#bank = context.networkClient.banks.get('bank')!
    this.#name = `saver-${context.random.uint32()}`
  }

  async bookOne(): Promise<void> {
    const { random } = this.#context
    const step = this.#account ? random.pick(['deposit', 'debit', 'payOut', 'payOut', 'key'] as const) : 'key'
    // A certificate must reach the bank before its authority is cut off.
    if (step === 'key') await this.#context.supervisor.certifying.run('savers', () => this.#openForNewKey())
    else if (step === 'payOut') await this.#payOut(random.pick(['vendor-1', 'vendor-1', 'auditor']))
    else if (step === 'deposit' || this.#balance === 0n) await this.#book(BigInt(random.between(1, 100)))
    else await this.#book(-BigInt(random.between(1, Number(this.#balance))))
  }

  async #openForNewKey(): Promise<void> {
    const { supervisor, manifest, random } = this.#context
    const out = path.join(supervisor.files.dir, `${this.#name}-${random.uint32()}`)
    const asking = { dir: supervisor.files.dir, limitMs: patienceMs(manifest), progress: () => {} }
    await insist(
      async () => void (await authority.issue(asking, this.#name, { role: 'user', out, ...month })),
      this.#context,
    )
    const certificate = certificateToText(readCertificateFile(certificateIn(out)))
    await insist(async () => {
      this.#account = (await this.#bank<{ account: AccountJson }>('POST', '/accounts', { certificate })).account.key
    }, this.#context)
  }

  /** A negative amount is a debit. */
  async #book(amount: bigint): Promise<void> {
    const reference = `by hand ${this.#context.random.uint32()}`
    const cash = { account: this.#account, amount: amount < 0n ? -amount : amount, reference }
    await insist(
      async () => void (await this.#bank('POST', amount < 0n ? '/debits' : '/deposits', cash)),
      this.#context,
    )
    this.#balance += amount
  }

  /** Debits half of a party's money, if the bank answers at once. */
  async #payOut(name: string): Promise<void> {
    const reference = `paid out ${this.#context.random.uint32()}`
    try {
      const [found] = (await this.#bank<{ accounts: AccountJson[] }>('GET', `/accounts?name=${name}`)).accounts
      if (!found) return
      // The auditor needs its float to the end.
      const amount = name === 'auditor' ? 1n : BigInt(found.balance) / 2n
      await this.#bank('POST', '/debits', { account: found.key, amount, reference })
      this.#paidOut.push({ account: found.key, reference })
    } catch (error) {
      unlessBug(error)
    }
  }

  /** Reports what the bank has lost or doubled. Throws if it does not come to rest. */
  async check(): Promise<void> {
    const { networkClient, recorder } = this.#context
    await insist(async () => {
      await flushAll(networkClient)
      const { check } = await this.#bank<BooksJson>('GET', '/books')
      const { state } = await this.#bank<{ state: string }>('GET', '/status')
      if (!check.holds || state !== 'running') throw new MupibError('refused', `the bank is ${state}: ${check.faults}`)
    }, this.#context)
    const see = (party: string, gain: bigint): void =>
      recorder.see({ type: 'bystander', party, gain: String(gain), isThiefs: false, findings: 0 })
    see(this.#name, BigInt((await statementAt(this.#bank, this.#account)).account.balance) - this.#balance)
    for (const { account, reference } of this.#paidOut) {
      const { rows } = await statementAt(this.#bank, account)
      see(`the payee of "${reference}"`, BigInt(1 - rows.filter(row => row.reference === reference).length))
    }
  }
}

export const bookByHand: Begin<'bookByHand'> = async context => {
  const { supervisor, random, signal } = context
  const clerk = new Clerk(context)
  let isOver = false
  // The last booking may outlast the fault, because the bank may be away until all faults end.
  const booking = (async () => {
    do {
      await clerk.bookOne()
      await pause(random.between(1, betweenMsMax), signal)
    } while (!isOver && !signal.aborted)
  })()
  booking.catch(() => {})
  supervisor.lastSteps.push(() => booking.then(() => clerk.check()))
  const end = async (): Promise<void> => {
    isOver = true
  }
  return { nodes: [], text: "the bank's operator books by hand", end }
}
