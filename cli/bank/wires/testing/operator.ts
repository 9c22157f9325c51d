// An operator who knows only what the commands print, and asks the real bank where they say so.
import * as fs from 'node:fs'
import { expect, vi } from 'vitest'
import type { Movement, RealBank } from './real-bank.ts'
import { zipOf } from './statements.ts'
import type { bankWithRealAccount } from './world.ts'

type World = Awaited<ReturnType<typeof bankWithRealAccount>>

export class Operator {
  readonly kept: string[] = []
  /** The commands so far, for the message of a failed test. */
  readonly log: string[] = []
  /** Days of which the real bank can give nothing for now. */
  readonly lostDays = new Set<string>()
  /** The days that an error has asked for, and that the real bank could not give then. */
  readonly unfetched: { from: string; to: string }[] = []
  readonly #world: World
  readonly #bank: RealBank
  /** The real bank's answers that a wire or a deposit by hand stands for. */
  readonly #deposited = new Map<Movement, string>()
  readonly #settled = new Set<Movement>()
  readonly #doubtedDays = new Set<string>()
  /** The wires that have to wait until an early credit is confirmed. */
  readonly #blocked: string[] = []

  constructor(world: World, bank: RealBank) {
    this.#world = world
    this.#bank = bank
  }

  async #run(...args: string[]) {
    vi.setSystemTime(Date.now() + 1_000)
    const { output, errors } = await this.#world.attempt(...args)
    const error = errors ? JSON.parse(errors).error : undefined
    this.log.push(`${this.#bank.today} ${args.join(' ').replaceAll(this.#world.net.dir, '')} ${error?.message ?? ''}`)
    return { result: output && JSON.parse(output), error }
  }

  async #must(...args: string[]) {
    const { result, error } = await this.#run(...args)
    expect(error).toBeUndefined()
    return result
  }

  get #decisions(): string[] {
    return ['--decisions', this.#world.file('decisions.json')]
  }

  #keep(content: string | Buffer): string {
    const file = this.#world.file(`kept-${this.kept.length}`)
    fs.writeFileSync(file, content)
    this.kept.push(file)
    return file
  }

  async import(texts: readonly string[], isZipped = false): Promise<void> {
    if (texts.length === 0) return
    const files = isZipped
      ? [this.#keep(zipOf(Object.fromEntries(texts.map((text, at) => [`${at}.xml`, text]))))]
      : texts.map(text => this.#keep(text))
    const { error } = await this.#run('import', ...files)
    if (!error) return
    if (error.reason === 'gap_in_numbers') await this.#must('import', ...files, '--ignore-numbers')
    else if (error.reason === 'older') await this.#importWithMonth(files)
    else {
      expect(error).toMatchObject({ reason: 'gap' })
      const [, from, to] = /fetch the whole days from (\S+) to (\S+),/.exec(error.hint)!
      if ([...this.lostDays].some(day => day >= from && day <= to)) {
        await this.#must('import', ...files, '--accept-gap', ...this.#decisions)
        this.unfetched.push({ from, to })
      } else {
        const all = [...files, ...this.#bank.export(from, to).map(text => this.#keep(text))]
        if ((await this.#run('import', ...all)).error) await this.#importWithMonth(all)
      }
    }
  }

  async #importWithMonth(files: readonly string[]): Promise<void> {
    const month = this.#bank.export(this.#bank.firstDay, this.#bank.today)
    await this.#must('import', ...files, ...month.map(text => this.#keep(text)))
  }

  /** A customer has complained about a credit that lies in a gap. */
  async depositByHand(credit: Movement): Promise<void> {
    this.#deposited.set(credit, `by hand ${this.#deposited.size}`)
    await this.#must('deposit', credit.owner!, String(credit.amount), '--reference', this.#deposited.get(credit)!)
  }

  /** After a restore. */
  async repeatDeposits(): Promise<void> {
    for (const [{ owner, amount }, reference] of this.#deposited)
      await this.#must('deposit', owner!, String(amount), '--reference', reference)
  }

  /** Decides about all that waits, and cancels what the real bank has rejected. */
  async tidyUp(): Promise<void> {
    const passed = new Set<string>()
    for (;;) {
      const waiting = (await this.#must('unmatched')).filter(
        row => !row.advice.startsWith('nothing') && !passed.has(row.id),
      )
      // Wires with a text can be told apart, so they come first.
      const row = waiting.find(({ text }) => text) ?? waiting[0]
      if (!row) break
      passed.add(row.id)
      if (row.reason === 'sum') await this.import(this.#bank.notification(row.date))
      else if (await this.#decide(row)) for (const id of this.#blocked.splice(0)) passed.delete(id)
    }
    for (const payout of [...this.#bank.rejected]) {
      const cancel = ['cancel-payout', payout.id, ...this.#decisions]
      let { error } = await this.#run(...cancel)
      while (error?.reason === 'maybe_paid') {
        const debit = (await this.#must('unmatched', '--all')).find(({ id }) => id === error.debit)
        if (!(await this.#decide(debit, error.hint.includes('--correct') ? ['--correct'] : []))) return
        error = (await this.#run(...cancel)).error
      }
      // The statement of the report's day has to come first.
      if (error?.reason === 'reported') continue
      if (error?.reason === 'paid') {
        await this.#must(.../"mupib bank (.*)"/.exec(error.hint)![1]!.split(' '), ...this.#decisions)
        error = (await this.#run(...cancel)).error
      }
      if (error?.reason === 'gap') await this.#must(...cancel, '--yes')
      else expect(error).toBeUndefined()
      this.#bank.rejected.splice(this.#bank.rejected.indexOf(payout), 1)
    }
  }

  /** Returns what the real bank says that a wire is, leaving out what the other wires of its day are booked as. */
  #ask(row, all): readonly Movement[] | undefined {
    const answers = this.#bank.ask(row.date, Number(row.amount))
    const others = all.filter(other => other.id !== row.id && other.date === row.date && other.amount === row.amount)
    // To assign an entry that a report has credited early moves no money again.
    for (const other of others.filter(({ why }) => !why.startsWith('early'))) {
      const { bookedAs, to, reason, why } = other
      const ranked = this.#ranked(other, answers)
      const isIt = ({ movements: [{ kind, owner, payouts, undoes }], movements }): boolean =>
        ({
          credited: owner === to[0] && movements.length === 1,
          payout_return: payouts?.[0].id === to[1] && kind === 'return',
          paid: kind === 'payouts' && to.includes(payouts[0].id),
          own: kind === 'fee' || (why.startsWith('decision') && this.#settled.has(movements[0])),
          reversal: undoes !== undefined,
          reversed: this.#bank.movements.some(of => of.undoes?.owner === owner && of.amount === -movements[0].amount),
          split: movements.length > 1,
          sent_back: owner === 'stranger',
          waiting: owner === 'stranger' && other.text === 'rent' && ['sending_back', 'returned'].includes(reason),
        })[bookedAs]
      const at = answers.indexOf(ranked.find(isIt))
      if (at >= 0) answers.splice(at, 1)
    }
    // The real bank also names the parts of a debit, which another wire may have booked as a whole.
    const paid = all.flatMap(({ id, bookedAs, to }) => (id !== row.id && bookedAs === 'paid' ? to : []))
    const isOpen = ({ movements: [{ kind, payouts }] }): boolean => kind !== 'payouts' || !paid.includes(payouts[0].id)
    return this.#ranked(row, answers.filter(isOpen))[0]?.movements
  }

  /** Sorts the real bank's answers by how well they fit what a wire shows. */
  #ranked(row, answers) {
    const isSum = row.advice?.includes('camt.054') || row.bookedAs === 'split'
    const score = ({ bankReference, isPart, movements: [{ detail }], movements }): number =>
      32 * Number(movements.length === 1 || !row.id.includes('.')) +
      16 * Number(!isPart || row.id.includes('.')) +
      8 * Number(bankReference === row.bankReference) +
      4 * Number(isSum && movements.length > 1) +
      2 * Number((detail.text ?? '') === row.text) +
      Number(detail.iban === row.iban)
    return answers.toSorted((a, b) => score(b) - score(a))
  }

  /** Returns false if the wire has to wait for another statement. */
  async #decide(row, flags: readonly string[] = []): Promise<boolean> {
    const all = await this.#must('unmatched', '--all')
    const movements = this.#ask(row, all)
    if (row.reason === 'maybe_repeat') this.#doubtedDays.add(row.date)
    let isDecided = true
    const decide = async (...args: string[]): Promise<void> => {
      const { error } = await this.#run(...args, ...this.#decisions)
      if (error?.reason === 'maybe_early') this.#blocked.push(row.id)
      else expect(error).toBeUndefined()
      isDecided = !error
    }
    const assign = (...how: string[]) => decide('assign', row.id, ...how, ...flags)
    if (!movements) {
      // Of two wires that may be the same, the operator decides first about the one with a text.
      if (!this.#doubtedDays.has(row.date)) expect(row.reason).toBe('maybe_repeat')
      await assign('--own')
      return isDecided
    }
    const [first] = movements
    const { kind, owner, undoes } = first
    if (kind === 'credit' && movements.length > 1) await this.import(this.#bank.notification(row.date))
    else if (kind === 'fee' || this.#deposited.has(first)) {
      this.#settled.add(first)
      await assign('--own')
    } else if (kind === 'payouts') {
      const paid = movements.flatMap(({ payouts }) => payouts!)
      const { batch } = paid[0]
      const listed = await this.#must('payouts', batch)
      const others = listed.filter(({ id, state }) => state !== 'paid' && !paid.some(of => of.id === id))
      if (row.reason === 'maybe_repeat' && listed.some(({ id, state }) => id === paid[0].id && state === 'paid'))
        await assign('--own')
      else
        await assign(
          '--against',
          ...(paid.length === 1 ? [paid[0].id] : [batch, ...others.flatMap(({ id }) => ['--except', id])]),
        )
    } else if (undoes) {
      const credit = all.find(
        ({ amount, bookedAs, to }) =>
          Number(amount) === undoes.amount && bookedAs === 'credited' && to[0] === undoes.owner,
      )
      if (!credit) return false
      await assign('--against', credit.id)
    } else if (owner !== 'stranger') await assign(owner!)
    // Without the sender's IBAN, it has to wait for the day's statement.
    else if (row.iban && row.name === 'stranger') await decide('send-back', row.id)
    else return false
    return isDecided
  }

  /** Returns the file of the next batch, if anything is to be paid. */
  async payOut(): Promise<string | undefined> {
    vi.setSystemTime(Date.now() + 1_000)
    const { file } = await this.#world.payOut(this.#bank.today)
    this.log.push(`${this.#bank.today} payout ${file ? 'made' : 'empty'}`)
    if (file) this.kept.push(file)
    return file && fs.readFileSync(file, 'utf8')
  }
}
