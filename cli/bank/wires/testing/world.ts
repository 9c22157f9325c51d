// A stopped bank with a real account, and its operator's commands, for tests.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { expect, onTestFinished, vi } from 'vitest'
import { openAccount } from '../../../../node/bank/accounts/opening.ts'
import { openBankHome } from '../../../../node/bank/home.ts'
import { type FullContext, withStore } from '../../../../node/extensions/bank.ts'
import { readStatements } from '../../../../node/extensions/bank-files/formats/camt.ts'
import { importPart } from '../../../../node/extensions/bank-files/imports.ts'
import { currencyIn } from '../../../../node/party/currency-note.ts'
import * as dismissal from '../../../../node/party/members/dismissal.ts'
import { partyConfigFile } from '../../../../node/party/party-home.ts'
import { admit, identify } from '../../../../node/testing/parties/bank.ts'
import { foundBank } from '../../../../node/testing/parties/bank-world.ts'
import { userKey } from '../../../../node/testing/parties/homes.ts'
import { until } from '../../../../node/testing/waiting.ts'
import { toHex } from '../../../../proto/bytes.ts'
import { renewCertificate } from '../../../../proto/issuing.ts'
import { paymentReference } from '../../../../proto/joining/payment-reference.ts'
import { keyOf } from '../../../../proto/testing/fixtures.ts'
import { run } from '../../../testing/in-process.ts'
import { bankIban, camtOf, closingOf, type TestEntry, type TestStatement } from './statements.ts'

export const payeeIban = 'NL91ABNA0417164300'

/** Has the user alice and the vendors kiosk and shop. */
export async function bankWithRealAccount(decimals = 2) {
  const { net, bank } = await foundBank({ timing: { idleMs: 100 } }, { iban: bankIban, accountHolder: 'Tokens & Co' })
  onTestFinished(() => net.close())
  const { certificate, roots } = await identify(net, 'bank', 'bank', bank.home.key)
  const renewal = { ...certificate.facts, issuer: roots.all[0]!, issuerKey: keyOf('authority') }
  admit(net, await renewCertificate(certificate, { ...renewal, currency: { code: 'EUR', decimals } }), 1n)
  await until(() => currencyIn(net.dir))
  await bank.close()
  // Commands run with --offline, with which only a removed bank pays out.
  const removal = vi.spyOn(dismissal, 'isProvedRemoved').mockResolvedValue(true)
  onTestFinished(() => removal.mockRestore())

  const { dir, store, network } = bank.home
  const file = (name: string): string => path.join(net.dir, name)
  const inStore = <T>(work: (context: FullContext) => Promise<T>): Promise<T> => withStore(openBankHome(dir), work)
  const attempt = (...args: string[]) => run('bank', ...args, '--offline', '--dir', net.dir, '--quiet')
  async function cli(...args: string[]) {
    const { output, errors } = await attempt(...args)
    expect(errors).toBe('')
    return JSON.parse(output)
  }
  /** With a `keyName`, the account replaces that of the party's first key. */
  async function open(role: 'user' | 'vendor', name: string, keyName = name): Promise<void> {
    const replaced = keyName === name ? [] : [toHex(userKey(name).publicKey)]
    const party = await identify(net, role, name, userKey(keyName), replaced)
    await inStore(context => openAccount(context, party.certificate))
  }
  await open('user', 'alice')
  for (const vendor of ['kiosk', 'shop']) await open('vendor', vendor)

  const last = { day: 0, closing: 0, batch: '' }
  /** Writes the next day's statement. With `changes`, the one after it will not build on it. */
  function write(entries: readonly TestEntry[], changes?: Partial<TestStatement>): string {
    const day = last.day + 1
    const statement = { id: `day-${day}`, date: `2027-01-${10 + day}`, opening: last.closing, entries, ...changes }
    if (!changes) Object.assign(last, { day, closing: closingOf(statement) })
    const name = file(changes ? 'other.xml' : `day-${day}.xml`)
    fs.writeFileSync(name, camtOf([statement]))
    return name
  }
  /** Returns the books, which have to hold. */
  async function books() {
    const report = await cli('books')
    expect(report.check.faults).toEqual([])
    return report
  }
  return {
    net,
    file,
    inStore,
    attempt,
    cli,
    open,
    write,
    books,
    reference: (name: string): string => paymentReference(network, toHex(userKey(name).publicKey)),
    /** Sends a file's first statement to the bank, and stops once the bank has booked its first part. */
    interrupt: (name: string, changes = {}) =>
      inStore(async context => {
        const [{ head, wires }] = readStatements(name)
        await importPart(context, { id: 'one', order: { pages: [{ ...head, ...changes }] }, from: 0, wires })
      }),
    book: (...entries: TestEntry[]) => cli('import', write(entries)),
    decide: (...args: string[]) => cli(...args, '--decisions', file('decisions.json'), '--yes'),
    refusal: async (...args: string[]) => JSON.parse((await attempt(...args)).errors).error,
    async balances(): Promise<Record<string, number>> {
      const accounts: { name: string; balance: string }[] = await cli('accounts')
      return Object.fromEntries(accounts.map(({ name, balance }) => [name, Number(balance)]).filter(([, sum]) => sum))
    },
    /** Changes settings in the bank's config.json. */
    configure(changes: object): void {
      const config = partyConfigFile(net.dir, 'bank')
      fs.writeFileSync(config, JSON.stringify({ ...JSON.parse(fs.readFileSync(config, 'utf8')), ...changes }))
    },
    /** Makes the next batch. */
    async payOut(name: string) {
      const previous = last.batch ? ['--previous', last.batch] : []
      const result = await cli('payout', '--batch', name, '--out', file(`${name}.xml`), '--yes', ...previous)
      last.batch = result.file ?? last.batch
      return result
    },
    /** Copies the store, and returns a function that puts the copy in its place. */
    backUp(): () => void {
      const copy = fs.mkdtempSync(file('copy-'))
      fs.cpSync(store, copy, { recursive: true })
      return () => {
        fs.rmSync(store, { recursive: true })
        fs.cpSync(copy, store, { recursive: true })
      }
    },
  }
}
