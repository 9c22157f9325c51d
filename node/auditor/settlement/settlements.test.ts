import { expect, it, onTestFinished, vi } from 'vitest'
import { AuditorWorld } from '../../testing/parties/auditor.ts'
import { until } from '../../testing/waiting.ts'

it('shows a settlement only once it is on disk, and then without reading it back', async () => {
  const world = await AuditorWorld.start()
  onTestFinished(() => world.close().finally(() => vi.restoreAllMocks()))
  const auditor = await world.auditor({ trust: { w0: 100 } })
  world.onClose(() => auditor.close())
  const user = await world.user(5)
  const { store, money } = auditor.context
  const disk = Promise.withResolvers()
  const write = store.write.bind(store)
  vi.spyOn(store, 'write').mockImplementation(rows => disk.promise.then(() => write(rows)))
  const put = vi.spyOn(money, 'putSettlement')
  const bought = world.buy(auditor, user, user.tokens)
  await until(() => put.mock.calls.length > 0)
  const [{ payload }] = put.mock.calls[0]
  const early = auditor.settlement(payload)
  disk.resolve()
  await bought
  expect(early).toBeUndefined()
  const { transfer } = money.settlement(payload)
  const read = vi.spyOn(money, 'settlement')
  expect(auditor.settlement(payload).transfer.statement).toEqual(transfer.statement)
  expect(read).not.toHaveBeenCalled()
})
