// A month around New Year at a model of a real bank, for each seed with other habits. MONTH_SEEDS=1-500 tries more.
import * as fs from 'node:fs'
import { expect, it, onTestFinished, vi } from 'vitest'
import { Random } from '../../../consensus/random.ts'
import { isThorough } from '../../../node/testing/thorough.ts'
import { seedsIn } from './testing/histories.ts'
import { inMemory } from './testing/in-memory.ts'
import { Operator } from './testing/operator.ts'
import { RealBank } from './testing/real-bank.ts'
import { bankWithRealAccount } from './testing/world.ts'

const seeds = seedsIn(process.env.MONTH_SEEDS ?? (isThorough ? '1-5,17,29,48,1026' : '3,17,29'))

const ibans = {
  alice: 'DE02120300000000202051',
  bob: 'DE02500105170137075030',
  kiosk: 'NL91ABNA0417164300',
  shop: 'AT611904300234573201',
  cafe: 'BE68539007547034',
  stranger: 'FR1420041010050500013M02606',
}
const payees = ['kiosk', 'shop', 'cafe']

/** The weekdays from the middle of December on. The last five are calm, so that everything can settle. */
const year = new Date().getUTCFullYear()
const days = Array.from({ length: 38 }, (_, at) => new Date(Date.UTC(year, 11, 14 + at)))
  .filter(day => day.getUTCDay() % 6 !== 0)
  .map(day => day.toISOString().slice(0, 10))

function diceOf(seed: number) {
  const random = new Random(seed)
  const chance = (probability: number) => random.chance(probability)
  const pick = choices => choices[random.below(choices.length)]
  const shuffled = rows =>
    rows
      .map(row => [random.below(1e9), row])
      .sort(([a], [b]) => a - b)
      .map(([, row]) => row)
  return { chance, pick, shuffled }
}

it.for(seeds)(
  'an operator gets through a month, and through a restore, with seed %i',
  { timeout: 600_000 },
  async (seed, { onTestFailed }) => {
    const world = await bankWithRealAccount()
    await world.open('user', 'bob')
    await world.open('vendor', 'cafe')
    const setIbans = async () => {
      for (const name of payees) await world.cli('iban', name, ibans[name], '--holder', name)
    }
    await setIbans()
    const { backUp } = await inMemory(world.net.dir)
    const copies = [await backUp()]
    vi.useFakeTimers({ toFake: ['Date'] })
    onTestFinished(() => void vi.useRealTimers())
    const dice = diceOf(seed)
    const { chance, pick, shuffled } = dice
    const bank = new RealBank(dice)
    const operator = new Operator(world, bank)
    onTestFailed(() => console.log(bank.habits, operator.log.filter(line => !line.includes(' unmatched')).join('\n')))

    /** Few amounts, so that equal credits are common. */
    function customersAct() {
      const transfers = Array.from({ length: pick([0, 1, 2, 3]) }, () => {
        const owner = pick([...Object.keys(ibans), 'alice'])
        const reference = owner === 'stranger' ? 'rent' : world.reference(owner)
        return {
          owner,
          amount: pick([500, 500, 1_000]),
          text: chance(0.1) ? reference.slice(0, -2) : reference,
          iban: ibans[owner],
        }
      })
      bank.receive(transfers)
      const undone = bank.movements.map(({ undoes }) => undoes)
      const credit = bank.movements.findLast(of => of.kind === 'credit' && of.owner === 'alice' && !undone.includes(of))
      if (credit && chance(0.1)) bank.reverse(credit)
    }

    async function fetchStatements(at: number, isCalm: boolean) {
      const day = days[at]
      if (at > 0 && !isCalm && chance(0.1)) return
      const files = [
        chance(0.2) ? bank.export(days[Math.max(0, at - pick([1, 2, 4]))], day) : bank.statement(day),
        bank.habits.reportsBesideStatements ? bank.report(day) : [],
        chance(0.7) ? bank.notification(day) : [],
      ]
      if (chance(0.5)) await operator.import(shuffled(files.flat()), chance(0.3))
      else for (const pages of shuffled(files)) await operator.import(shuffled(pages))
    }

    let file: string | undefined
    for (const [at, day] of days.entries()) {
      const isCalm = at >= days.length - 5
      const isLost = at > 0 && !isCalm && chance(0.08)
      vi.setSystemTime(new Date(`${day}T12:00:00Z`))
      bank.beginDay(day)
      if (file) bank.upload(file)
      if (isLost) operator.lostDays.add(day)
      for (const isAfternoon of [false, false, true]) {
        if (!isCalm) customersAct()
        if (isAfternoon || chance(0.5)) bank.pay(isCalm)
        if (isAfternoon || isLost || !chance(0.4)) continue
        await operator.import(bank.noon())
        if (chance(0.5)) await operator.tidyUp()
      }
      if (!isLost) await fetchStatements(at, isCalm)
      for (const lost of operator.lostDays) {
        if (lost === day || !(isCalm || chance(0.3))) continue
        const [gap] = (await world.cli('books')).realAccount.gaps.filter(({ from, to }) => from < lost && lost < to)
        const credit = bank.movements.find(of => of.day === lost && of.kind === 'credit' && of.owner === 'bob')
        if (
          gap &&
          credit &&
          !bank.habits.collectsCredits &&
          gap.amount !== '0' &&
          chance(0.5) &&
          !(await world.cli('unmatched', '--all')).some(({ date }) => date === lost)
        )
          await operator.depositByHand(credit)
        operator.lostDays.delete(lost)
        await operator.import(bank.statement(lost))
      }
      // The real bank can give all days again, so the operator fetches those that a gap has taken in too.
      if (operator.lostDays.size === 0)
        for (const { from, to } of [...(await world.cli('books')).realAccount.gaps, ...operator.unfetched.splice(0)])
          await operator.import(bank.export(from, to))
      // The manual has the operator import each whole month once more, for days that were skipped or exported too early.
      if (at === days.length - 5) await operator.import(bank.export(days[0], day))
      await operator.tidyUp()
      vi.setSystemTime(new Date(`${day}T${pick(['18:00', '23:30'])}:00Z`))
      file = at < days.length - 2 && (isCalm || chance(0.6)) ? await operator.payOut() : undefined
      if (chance(0.1)) copies.push(await backUp())
    }

    async function expectBooksAsModel() {
      const balances = await world.balances()
      const sent = owner =>
        bank.movements
          .filter(of => (of.undoes ?? of).owner === owner && of.kind !== 'return')
          .reduce((sum, of) => sum + of.amount, 0)
      const has = Object.keys(ibans).map(owner => [owner, balances[owner] ?? 0, bank.received.get(ibans[owner]) ?? 0])
      expect(await world.cli('unmatched')).toEqual([])
      expect(has).toEqual(
        Object.keys(ibans).map(owner =>
          ['alice', 'bob'].includes(owner) ? [owner, sent(owner), 0] : [owner, 0, sent(owner)],
        ),
      )
      expect((await world.books()).realAccount).toMatchObject({
        closingBalance: String(bank.balance),
        surplus: String(bank.opening - bank.fees),
        steps: { pendingPayouts: '0', waitingDebits: '0' },
        arrears: [],
      })
    }
    await expectBooksAsModel()

    const booked = await world.cli('unmatched', '--all')
    await pick(copies)()
    await operator.repeatDeposits()
    const decisions = [world.file('decisions.json')].filter(fs.existsSync)
    await world.cli('import', ...shuffled([...operator.kept, ...decisions]))
    // The files come in another order, so a wire that was booked at once may now wait, and so may a second copy of a
    // decided one. No decision may be lost.
    const nameOf = ({ date, amount, text }) => `${date} ${amount} ${text}`
    const isDecided = ({ why }) => why.startsWith('decision')
    const restored = await world.cli('unmatched', '--all')
    const mayWait = [...booked.filter(wire => !isDecided(wire)), ...restored.filter(isDecided)].map(nameOf)
    for (const wire of await world.cli('unmatched')) {
      expect(['maybe_repeat', 'maybe_payout']).toContain(wire.reason)
      expect(mayWait).toContain(nameOf(wire))
    }
    await operator.tidyUp()
    await expectBooksAsModel()
  },
)
