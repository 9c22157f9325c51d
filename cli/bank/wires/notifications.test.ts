// What the details of many sums cost.
import { expect, it, onTestFinished, vi } from 'vitest'
import { WireStore } from '../../../node/extensions/bank-files/store.ts'
import { withFiles } from './testing/files.ts'
import { asNotification } from './testing/statements.ts'

it.for(['before', 'after'])('BW15: a notification %s its statement has the day read once, for all sums', async when => {
  const { cli, day, keep, text, to, balances, reasons } = await withFiles()
  const sums = [2, 3, 3, 4].map(amount => ({ amount, details: [to('alice', 1), to('kiosk', amount - 1)] }))
  const bare = sums.map(({ amount }) => ({ amount, details: [], batch: { id: 'b', count: 2 } }))
  const files = [keep(asNotification(text(11, 0, sums))), day(11, 0, bare)]
  const read = vi.spyOn(WireStore.prototype, 'wiresAround')
  onTestFinished(() => read.mockRestore())
  for (const file of when === 'before' ? files : files.toReversed()) await cli('import', file)
  expect([await balances(), await reasons()]).toEqual([{ alice: 4, kiosk: 8 }, []])
  expect(read).toHaveBeenCalledTimes(1)
})
