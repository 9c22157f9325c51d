// A bank that is restored from any old copy, its notes and its kept files equals the lost one. The store is in memory, and
// the notes go to the recovery without a ledger; restores.slow.test.ts has one. EQUAL_SEEDS=1-1000 tries more histories.
import * as fs from 'node:fs'
import { parse } from 'csv-parse/sync'
import { expect, it, onTestFinished, vi } from 'vitest'
import { Random } from '../../../consensus/random.ts'
import { openAccount } from '../../../node/bank/accounts/opening.ts'
import { Enrolments } from '../../../node/extensions/joining/enrolments.ts'
import { identify } from '../../../node/testing/parties/bank.ts'
import { userKey } from '../../../node/testing/parties/homes.ts'
import { isThorough } from '../../../node/testing/thorough.ts'
import { toHex } from '../../../proto/bytes.ts'
import { nameOfKey } from '../../../proto/joining/payment-reference.ts'
import { Downloads } from './testing/downloads.ts'
import { seedsIn } from './testing/histories.ts'
import { inMemory, recoverFrom } from './testing/in-memory.ts'
import { bankWithRealAccount, payeeIban } from './testing/world.ts'

const seeds = seedsIn(process.env.EQUAL_SEEDS ?? `${isThorough ? '1-10' : '1-2'},175,179,208,1975`)
const [dayMs, days] = [86_400_000, 6]
const customers = ['alice', 'kiosk', 'shop']

/** A bank with three customers, and two users who may apply. Each history gets a copy in memory. */
async function template() {
  const world = await bankWithRealAccount()
  await world.cli('iban', 'kiosk', payeeIban, '--holder', 'kiosk')
  const { context, backUp } = await inMemory(world.net.dir)
  const applicants = []
  for (const label of ['ann', 'ben']) {
    const key = toHex(userKey(label).publicKey)
    const name = nameOfKey(context().home.network, 'user', key)
    applicants.push({ key, name, certificate: (await identify(world.net, 'user', name, userKey(label))).certificate })
  }
  const references = [...customers, 'ann', 'ben'].map(world.reference)
  return { world, applicants, references, context, backUp, reset: await backUp() }
}

/** An operator who imports late and in any order, accepts gaps, and decides at random. The bank refuses some of it. */
class Operator {
  log = []
  kept = []
  delayed = []
  previous = []

  constructor(bank, random) {
    Object.assign(this, bank, { random })
  }

  async attempt(...args) {
    vi.setSystemTime(Date.now() + 60_000)
    const { output, errors } = await this.world.attempt(...args)
    const error = errors && JSON.parse(errors).error
    expect(error?.code, errors).not.toBe('bug')
    this.log.push(`${args.join(' ').replaceAll(`${this.world.net.dir}/`, '')} ${error?.message ?? ''}`)
    return error ? { error } : JSON.parse(output)
  }

  decide(...args) {
    // Nobody reads the file of decisions again.
    fs.rmSync(this.world.file('decisions.json'), { force: true })
    return this.attempt(...args, '--decisions', this.world.file('decisions.json'))
  }

  async import(texts) {
    const files = texts.map(text => {
      this.kept.push(this.world.file(`kept-${this.kept.length}.xml`))
      fs.writeFileSync(this.kept.at(-1), text)
      return this.kept.at(-1)
    })
    const { error } = await this.attempt('import', ...files)
    if (error?.reason !== 'gap') return
    if (this.random.chance(0.2)) return void this.delayed.push(...texts)
    await this.decide('import', ...files, '--accept-gap')
    if (this.random.chance(0.5)) await this.byHand('deposit')
  }

  byHand(kind) {
    const { random } = this
    return this.attempt(kind, random.pick(customers), random.pick(['500', '1000']), '--reference', `${this.log.length}`)
  }

  async decideAnything() {
    const { random } = this
    const corrects = random.chance(0.25) ? ['--correct'] : []
    const [all, payouts] = [await this.world.cli('unmatched', '--all'), await this.world.cli('payouts')]
    const wires = all.filter(({ reason }) => reason || corrects.length > 0)
    const choices = wires.flatMap(({ id, amount }) => [
      ['assign', id, random.pick([...customers, ...this.references]), ...corrects],
      ['assign', id, '--own', ...corrects],
      ...(amount > 0 ? [['send-back', id, ...corrects]] : []),
      ...[...all, ...payouts]
        .filter(other => other.amount === String(-amount) && amount < 0)
        .slice(-2)
        .map(other => ['assign', id, '--against', other.id, ...corrects]),
    ])
    choices.push(...payouts.map(({ id }) => ['cancel-payout', id]))
    for (const { id } of payouts.length > 0 ? (this.context().wires.position().gaps ?? []) : [])
      choices.push(['assign', id, '--against', payouts[0].id])
    if (choices.length > 0) await this.decide(...random.pick(choices), '--yes')
  }

  async payOut() {
    const out = this.world.file(`batch-${this.log.length}.xml`)
    fs.rmSync(out, { force: true })
    const { file } = await this.attempt(
      'payout',
      '--batch',
      `b${this.log.length}`,
      '--out',
      out,
      '--yes',
      ...this.previous,
    )
    if (file) this.previous = ['--previous', file]
  }

  async apply({ key, name }) {
    this.log.push(`${name} applies`)
    await new Enrolments(this.context()).answer({ purpose: 'join', role: 'user', name, key, signature: '' }, '')
  }

  async admit({ name, certificate }) {
    vi.setSystemTime(Date.now() + 60_000)
    this.log.push(`${name} is admitted`)
    await openAccount(this.context(), certificate)
  }

  act() {
    const { random } = this
    return random.pick([
      () => this.decideAnything(),
      () => this.decideAnything(),
      () => this.decideAnything(),
      () => this.byHand(random.pick(['deposit', 'debit'])),
      () => this.payOut(),
      () => this.apply(random.pick(this.applicants)),
      () => random.chance(0.5) && this.admit(random.pick(this.applicants)),
      () => this.delayed.length > 0 && this.import(this.delayed.splice(random.below(this.delayed.length), 2)),
    ])()
  }
}

/** Returns the sums of a period's journal by kind and account, its balances and its marks. */
async function sumsOf(world, from, to) {
  const period = ['--from', new Date(from).toISOString(), '--to', new Date(to).toISOString()]
  const { output, errors } = await world.attempt('books', '--journal', 'csv', ...period)
  expect(errors).toBe('')
  const sums = {}
  for (const { entry, kind, account, amount, balance } of parse(output, { columns: true }))
    sums[`${kind} ${account}`] = (sums[`${kind} ${account}`] ?? 0) + Number(entry ? amount : balance)
  return sums
}

async function stateOf({ world, context, applicants }, start) {
  const { applications, wires } = context()
  const periods = []
  for (let day = 0; day < days; day += 2)
    periods.push(await sumsOf(world, start + day * dayMs, start + (day + 2) * dayMs))
  const { check, realAccount } = await world.cli('books')
  // An application is not noted, so its credit waits as one of nobody until the applicant repeats `join`.
  const causeOf = reason => (reason === 'applicant' ? 'unknown_reference' : reason)
  const admitted = applicants.filter(({ key }) => applications.isOpened(key))
  return {
    faults: check.faults,
    balances: await world.balances(),
    waiting: (await wires.waiting(0, 1_000)).map(({ id, amount, reason }) => [id, amount, causeOf(reason)]),
    confirmedIbans: admitted.map(({ name }) => [name, applications.admittingIban(name)]),
    pending: await world.cli('payouts'),
    realAccount,
    periods,
  }
}

async function play(bank, operator, start) {
  const { random } = operator
  const { world, context, backUp, reset, references } = bank
  await reset()
  const downloads = new Downloads(random, references)
  const copies = [reset]
  for (let day = 0; day < days; day++) {
    vi.setSystemTime(start + day * dayMs)
    for (const text of downloads.day(Date.now(), await world.cli('payouts'))) {
      if (day > 0 && random.chance(0.3)) operator.delayed.push(text)
      else await operator.import([text])
      while (random.chance(0.7)) await operator.act()
      if (random.chance(0.1)) copies.push(await backUp())
    }
  }
  while (operator.delayed.length > 0)
    await operator.import(operator.delayed.splice(random.below(operator.delayed.length), 3))
  vi.setSystemTime(start + days * dayMs)
  const lost = await stateOf(bank, start)
  expect(lost.faults).toEqual([])
  const items = await context().notes.unnoted()

  const copy = random.below(copies.length)
  await copies[copy]()
  operator.log.push(`copy ${copy} is put back`)
  await recoverFrom(context(), items)
  const files = new Set((await world.cli('missing')).missing.flatMap(({ file }) => file ?? []))
  if (files.size > 0) expect((await operator.attempt('import', ...random.shuffle([...files]))).error).toBeUndefined()
  expect((await world.cli('missing')).missing).toEqual([])
  expect(await stateOf(bank, start)).toEqual(lost)
}

it('a restored bank equals the lost one', { timeout: 6 * 3_600_000 }, async () => {
  const bank = await template()
  const start = (Math.floor(Date.now() / dayMs) + 1) * dayMs
  vi.useFakeTimers({ toFake: ['Date'] })
  onTestFinished(() => void vi.useRealTimers())
  const failures = []
  for (const seed of seeds) {
    const operator = new Operator(bank, new Random(seed))
    await play(bank, operator, start).catch(error => {
      console.log(`seed ${seed} fails after\n${operator.log.join('\n')}`)
      failures.push(error)
    })
    if (seed % 25 === 0) console.log(`${failures.length} histories up to seed ${seed} have failed`)
    vi.clearAllMocks()
  }
  if (failures.length > 0) throw new AggregateError(failures)
})
