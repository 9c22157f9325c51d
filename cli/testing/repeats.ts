// The table of all commands that move money, and how a test interrupts them.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, onTestFinished, vi } from 'vitest'
import { wireOperations } from '../../node/extensions/bank-files/operations.ts'
import { currencyIn } from '../../node/party/currency-note.ts'
import { writeRunFile } from '../../node/platform/runtime/run-file.ts'
import { admit, identify, openAccount } from '../../node/testing/parties/bank.ts'
import { channelsAt } from '../../node/testing/parties/bank-world.ts'
import { PartyWorld } from '../../node/testing/parties/party-world.ts'
import { until } from '../../node/testing/waiting.ts'
import { MupibError } from '../../proto/errors.ts'
import { renewCertificate } from '../../proto/issuing.ts'
import { keyOf } from '../../proto/testing/fixtures.ts'
import { bankIban, camtOf, senderIban } from '../bank/wires/testing/statements.ts'
import { run } from './in-process.ts'

const program = fileURLToPath(new URL('../mupib.js', import.meta.url))

/** Starts a bank with a real account, an auditor, the till of kiosk, and alice with money and 30 tokens. */
export async function start(bankSettings = {}) {
  const world = await PartyWorld.start({}, { iban: bankIban, accountHolder: 'Tokens & Co', ...bankSettings })
  onTestFinished(() => world.close())
  const { net, bank } = world
  const { certificate, roots } = await identify(net, 'bank', 'bank', bank.home.key)
  const renewal = { ...certificate.facts, issuer: roots.all[0], issuerKey: keyOf('authority') }
  admit(net, await renewCertificate(certificate, { ...renewal, currency: { code: 'EUR', decimals: 2 } }), 1n)
  await until(() => currencyIn(net.dir))
  await world.auditor(100)
  await openAccount(bank, net, 'vendor', 'kiosk', 100)
  const { till } = await world.till('kiosk', { channels: { unit: '2', windowMs: 1_000 } })
  const wallet = await world.wallet('alice', 1_000)
  await wallet.withdraw(30)
  await wallet.close()
  for (const { name, dir } of [bank.home, till.home]) {
    const running = { pid: process.pid, startedAt: '', peerId: '', multiaddrs: [], http: world.urlOf(name) }
    writeRunFile(join(dir, 'run.json'), running)
  }

  const file = name => join(net.dir, name)
  const argsOf = line => [...line.split(' '), '--dir', net.dir, '--quiet']
  async function cli(line) {
    const { output, errors, exitCode } = await run(...argsOf(line))
    expect([line, exitCode, errors], output).toEqual([line, 0, ''])
    return JSON.parse(output)
  }
  let days = 0
  /** Writes the next day's statement, with a credit of 5 that names no account. */
  function statement() {
    const opening = 5 * days++
    const day = { id: `day-${days}`, date: `2027-01-0${days}`, opening, entries: [{ amount: 5, text: `no ${days}` }] }
    fs.writeFileSync(file(day.id), camtOf([day]))
    return file(day.id)
  }
  let batches = 0
  /** Gives kiosk 5 to be paid out, and returns the command of the next batch. */
  async function payout() {
    await cli(`bank iban kiosk ${senderIban} --holder Kiosk --reserve ${world.bank.accountsNamed('kiosk')[0].balance}`)
    await cli('bank deposit kiosk 5')
    const previous = batches++ > 0 ? ` --previous ${file(`batch-${batches - 1}`)}` : ''
    return `bank payout --batch b${batches} --out ${file(`batch-${batches}`)} --yes${previous}`
  }
  return {
    ...{ world, till, cli, argsOf, statement, payout },
    get bank() {
      return world.bank
    },
    decisions: `--decisions ${file('decisions.json')} --yes`,
    credit: async () => {
      await run(...argsOf(`bank import ${statement()}`))
      return JSON.parse((await run(...argsOf('bank unmatched'))).output).at(-1).id
    },
    sale: async () => (await cli('user pay --user alice --vendor kiosk --item tea --price 5')).payment,
  }
}

const balanceOf =
  name =>
  ({ bank }) =>
    Number(bank.accountsNamed(name)[0].balance)
const unmatched = async ({ cli }) => Number((await cli('bank books')).own.unmatched)
const sales = async ({ till }) => (await till.sales()).length
const atBank =
  method =>
  ({ bank }) => [bank, method]
const atWires = operation => () => [wireOperations[operation], 'run']
export const alice = balanceOf('alice')

/**
 * The command, or a function that prepares and returns it; the call that has its effect; what it changes, and by how
 * much; and whether it needs an attempt. Those that do not name what they move, so that a repeat finds it done.
 */
export const commands = [
  ['bank deposit alice 5', undefined, atBank('deposit'), alice, 5, true],
  ['bank debit alice 5', undefined, atBank('debit'), alice, -5, true],
  ['bank issue alice --count 5', undefined, atBank('issue'), alice, -5, true],
  ['user withdraw --user alice --count 5', undefined, atBank('issueFinal'), alice, -5, true],
  ['user withdraw --user alice --amount 5', undefined, atBank('issueFinal'), alice, -5, true],
  ['user return --user alice --count 5', undefined, atBank('returnTokens'), alice, 5, true],
  [
    'user pay --user alice --vendor kiosk --item tea --price 5',
    undefined,
    ({ till }) => [till, 'take'],
    sales,
    1,
    true,
  ],
  [
    'channel open --user alice --vendor kiosk --payments 5 --unit 2',
    undefined,
    ({ bank }) => [channelsAt(bank), 'open'],
    alice,
    -10,
    true,
  ],
  [
    'vendor refund --amount',
    async ({ sale }) => `vendor refund ${await sale()} --vendor kiosk --amount 2`,
    atBank('refund'),
    alice,
    2,
    true,
  ],
  ['vendor refund', async ({ sale }) => `vendor refund ${await sale()} --vendor kiosk`, atBank('refund'), alice, 5],
  ['bank import', ({ statement }) => `bank import ${statement()}`, atWires('importPart'), unmatched, 5],
  [
    'bank assign',
    async ({ credit, decisions }) => `bank assign ${await credit()} alice ${decisions}`,
    atWires('decide'),
    alice,
    5,
  ],
  [
    'bank send-back',
    async ({ credit, decisions }) => `bank send-back ${await credit()} ${decisions}`,
    atWires('decide'),
    async ({ bank }) => (await bank.context.wires.decisionsAfter(0)).length,
    1,
  ],
  ['bank payout', ({ payout }) => payout(), atWires('bookBatch'), balanceOf('kiosk'), -5],
  [
    'bank cancel-payout',
    async ({ cli, payout, decisions }) => `bank cancel-payout ${(await cli(await payout())).id} ${decisions}`,
    atWires('decide'),
    balanceOf('kiosk'),
    5,
  ],
  [
    'user return --all',
    async ({ cli }) => {
      await cli('user return --user alice --all')
      await cli('user withdraw --user alice --count 5')
      return 'user return --user alice --all'
    },
    atBank('returnTokens'),
    alice,
    5,
  ],
]

/** Runs a command until the call is made. Then the call fails, or the command gets Ctrl-C. */
export async function interrupt(args, [party, method], when, how) {
  const child = how === 'Ctrl-C' ? spawn(process.execPath, [program, ...args], { stdio: 'ignore' }) : undefined
  onTestFinished(() => void child?.kill('SIGKILL'))
  const ended = child && once(child, 'exit')
  const real = party[method].bind(party)
  const call = vi.spyOn(party, method).mockImplementation(async (...given) => {
    if (when === 'after') await real(...given)
    child?.kill('SIGINT')
    await ended
    throw new MupibError('stopped', 'the answer is lost')
  })
  try {
    expect(ended ? (await ended)[0] : (await run(...args)).exitCode).not.toBe(0)
    expect(call).toHaveBeenCalled()
  } finally {
    call.mockRestore()
  }
}
