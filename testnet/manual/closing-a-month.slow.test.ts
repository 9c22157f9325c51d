// Closes the books as docs/operating/bank.md says, after a run with every kind of business, and lets hledger judge.
import { execFile, spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { promisify } from 'node:util'
import { parse } from 'csv-parse/sync'
import { expect, it, onTestFinished } from 'vitest'
import { bankIban, camtOf, senderIban } from '../../cli/bank/wires/testing/statements.ts'
import { run } from '../../cli/testing/in-process.ts'
import { eventually } from '../../node/testing/waiting.ts'
import { killActor, restartActor } from '../network/control.ts'
import { editConfig } from '../network/folders.ts'
import { upNetwork } from '../network/network.ts'
import { programFile } from '../shared/run-program.ts'
import { commandsUnder } from './testing/sections.ts'

const commands = ['Close the books', 'Answer a customer'].flatMap(heading =>
  commandsUnder('docs/operating/bank.md', heading),
)
const hasHledger = spawnSync('hledger', ['--version']).status === 0
const hostile = '=1+1; date:2000-01-01 | "Müller"  %41'

const trace = `time,user,vendor,item,price,behaviour
2026-03-02T09:00:00Z,cheat,vendor-1,tea,5,honest
2026-03-02T09:01:00Z,cheat,vendor-1,cake,5,double-spend
`

it.skipIf(!hasHledger)(
  'hledger accepts the journals of two periods, alone and joined',
  { timeout: 300_000 },
  async () => {
    const cwd = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-month-'))
    onTestFinished(() => fs.rmSync(cwd, { recursive: true }))
    const [dir, file] = [path.join(cwd, '.mupib'), name => path.join(cwd, name)]
    const options = { validators: 1, vendors: 2, iban: bankIban, tokenLifeMs: 2_000, declineSpent: false }
    const network = await upNetwork(dir, options, () => {})
    onTestFinished(() => network.stop())
    const mupib = async (words: string, ...more: string[]) => {
      const { output, errors } = await run(...words.split(' '), ...more, '--dir', dir, '--quiet')
      expect(errors, words).toBe('')
      return JSON.parse(output)
    }
    const env = { ...process.env, LC_ALL: 'C.UTF-8' }
    const type = async (command: string) => {
      const script = command.replace(/^mupib/, `"${process.execPath}" "${programFile}"`)
      return (await promisify(execFile)('bash', ['-c', script], { cwd, env })).stdout
    }

    // Bob's tokens expire within seconds, and all later ones last.
    for (const user of ['alice', 'bob']) {
      await mupib(`user create ${user}`)
      await mupib(`bank open ${user}`)
      await mupib(`bank deposit ${user} 1000 --reference`, `${hostile} ${user}`)
    }
    await mupib('user withdraw --user bob --count 7')
    const { bank } = network.files
    editConfig(bank.configFile, () => ({ lifetime: {} }))
    await killActor(bank)
    await restartActor(bank)
    await mupib('user withdraw --user alice --count 100')
    await mupib('user pay --user alice --vendor vendor-2 --item early --price 10')
    await mupib('channel open --user alice --vendor vendor-1 --payments 50 --yes')
    const middle = new Date().toISOString()

    await mupib('user pay --user alice --vendor vendor-1 --price 50 --item', hostile)
    const [{ payment }] = await mupib('vendor sales --vendor vendor-1')
    await mupib(`vendor refund ${payment} --vendor vendor-1 --amount 9 --reference`, hostile)
    await mupib('channel pay --user alice --count 3')
    await mupib('channel close --user alice --wait')
    fs.writeFileSync(file('trace.csv'), trace)
    await mupib('testnet run', file('trace.csv'))
    fs.writeFileSync(file('1.xml'), camtOf([{ id: '1', date: '2027-01-04', opening: 0, entries: [{ amount: 500 }] }]))
    await mupib('bank import', file('1.xml'))
    await mupib(`bank iban vendor-1 ${senderIban} --holder Tea`)
    await mupib('bank payout --batch a --yes --out', file('a.xml'))
    await eventually(async () => expect((await mupib('bank statement bob')).closing).toBe('1000'), 120_000)

    Object.assign(env, {
      FROM: middle,
      TO: '2100-01-01',
      DAY: (await mupib('auditor payments --user alice'))[1].time.slice(0, 10),
    })
    const printed = new Map<string, string>()
    for (const command of commands) printed.set(command, await type(command))
    const answerTo = (start: string) =>
      printed.get(commands.find(command => command.startsWith(start) && !/>|--rec/.test(command)))
    const profit = JSON.parse(answerTo('mupib auditor books'))
    expect(profit).toMatchObject({ fees: '12', invalidTokens: '5', profit: '7' })
    expect(await mupib('auditor books --from 2020-01-01')).toMatchObject({ isShifted: false })
    expect(profit.vendors).toEqual([{ name: 'vendor-1', payments: 3, sales: '60', fees: '12', pay: '48' }])
    expect(answerTo('hledger -f auditor')).toMatch(/Net: +\|\| +0\.07 EUR/)
    expect(JSON.parse(answerTo('mupib auditor payments --user')).at(-1)).toMatchObject({
      item: hostile,
      verdict: 'valid',
    })

    const rows = parse(fs.readFileSync(file('bank.csv')), { columns: true })
    const kinds = 'issue transfer redeem vendor_refund settle wire payout'.split(' ')
    expect(rows.map(({ kind }) => kind)).toEqual(expect.arrayContaining(kinds))
    const balances = {}
    for (const party of ['bank', 'auditor']) {
      await type(`mupib ${party} books --to $FROM --journal hledger > earlier.journal`)
      await type(`cat earlier.journal ${party}.journal > ${party}-joined.journal`)
      await type(`mupib ${party} books --journal hledger > whole.journal`)
      const closing = parse(fs.readFileSync(file(`${party}.csv`)), { columns: true }).filter(
        row => row.kind === 'closing',
      )
      const held = closing.filter(row => row.balance !== '0').map(row => [row.account, Number(row.balance)])
      balances[party] = Object.fromEntries(held)
      for (const journal of [party, `${party}-joined`, 'whole']) {
        const summed = parse(await type(`hledger -f ${journal}.journal balance not:period-end --no-total -O csv`), {
          from: 2,
        })
        const cents = summed.map(([account, sum]) => [account, Math.round(100 * Number.parseFloat(sum))])
        // The longer journals have the earlier profit as income.
        const compared = pairs =>
          pairs.filter(([account]) => journal === party || /^(assets|liabilities)/.test(account)).sort()
        expect(compared(cents), journal).toEqual(compared(held))
      }
    }
    expect(await type('hledger -f auditor-joined.journal incomestatement')).toMatch(/Net: +\|\| +0\.09 EUR/)
    const { own } = await mupib('bank books')
    expect(balances.bank).toMatchObject({
      'assets:cash': -own.cash,
      'liabilities:tokens': -own.tokens,
      'liabilities:unmatched': -500,
    })
    const { rows: moved } = await mupib('bank statement auditor')
    const earned = moved.filter(({ kind }) => kind !== 'deposit').reduce((sum, { amount }) => sum + Number(amount), 0)
    expect(balances.auditor['assets:banks']).toBe(earned)

    const read = parse(await type('hledger -f bank-joined.journal print -O csv'), { columns: true })
    const descriptions = read.map(({ description }) => decodeURIComponent(description))
    expect(descriptions).toEqual(
      expect.arrayContaining([`deposit ${hostile} alice`, `vendor_refund ${payment}/${hostile}`]),
    )
    expect(descriptions.some(text => text.startsWith('expiry_credit'))).toBe(true)
    expect(read.filter(({ comment }) => comment !== '')).toEqual([])
    // hledger does judge: a journal without one of its entries misses its closing balances.
    const text = fs.readFileSync(file('bank.journal'), 'utf8')
    fs.writeFileSync(file('short.journal'), text.replace(/^.* wire .*\n( .*\n)+/m, ''))
    await expect(type('hledger -f short.journal check')).rejects.toThrow('balance assertion')
  },
)
