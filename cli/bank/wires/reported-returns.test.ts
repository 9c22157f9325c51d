// A returned transfer may quote a customer's payment reference, and is still no payment of that customer.
import { expect, it } from 'vitest'
import { withFiles } from './testing/files.ts'
import { asReport } from './testing/statements.ts'

it('BW19: a report leaves a return with a payment reference for the statement, where it waits once', async () => {
  const { cli, day, keep, text, to, balances, reasons, books } = await withFiles()
  const entries = [to('alice', 5, { isReturn: true }), to('kiosk', 2)]
  await cli('import', day(10, 0, []), keep(asReport(text(11, 0, entries))))
  expect([await balances(), await reasons()]).toEqual([{ kiosk: 2 }, []])
  await cli('import', day(11, 0, entries))
  expect([await balances(), await reasons()]).toEqual([{ kiosk: 2 }, ['5 returned']])
  expect((await books()).realAccount).toMatchObject({ closingBalance: '7', surplus: '0', unconfirmed: [] })
})
