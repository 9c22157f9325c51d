import { expect, it, vi } from 'vitest'
import type { ChannelClaim } from '../../../../proto/channel/claims.ts'
import type { Misconduct } from '../../../../proto/channel/misconduct.ts'
import type { ChannelTerms } from '../../../../proto/channel/terms.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { testChannel } from '../../../testing/parties/channel.ts'
import { ChannelWatcher, type WatcherOptions } from './channel-watch.ts'

const misconduct = { kind: 'bad_lock' } as Misconduct
const windowMs = () => 60_000
const admitted = { bankOf: () => ({ name: 'bank' }), hasEnded: () => false }

it.each([
  ['bad_proof', 1],
  ['wrong_role', 1],
  ['unreachable', 2],
] as const)('evidence that a bank answers with %s is reported %i times', async (code, times) => {
  const report = vi.fn().mockRejectedValueOnce(new MupibError(code, 'no'))
  const options = { ledger: { ...admitted, report }, ending: new AbortController().signal, log: () => {} }
  const watcher = new ChannelWatcher(options as unknown as WatcherOptions)
  const { channel, terms } = testChannel().vendor
  watcher.report({ channel, terms, misconduct })
  await watcher.stopped()
  expect(report).toHaveBeenCalledTimes(times)
})

it('evidence is reported four at once and then a second apart, and claims do not wait for it', async () => {
  const ending = new AbortController()
  const begun = performance.now()
  let reported = 0
  const report = () => ++reported === 5 && ending.abort()
  const close = vi.fn().mockResolvedValue('settled')
  const isSettled = () => close.mock.calls.length > 0
  const options = {
    ledger: { ...admitted, report, close },
    ending: ending.signal,
    learn: () => {},
    isSettled,
    log: () => {},
  }
  const watcher = new ChannelWatcher(options as unknown as WatcherOptions)
  const { terms } = testChannel().vendor
  for (const channel of 'abcdefg') watcher.report({ channel, terms, misconduct })
  watcher.submitClaim('z', terms, { form: 'joint' } as ChannelClaim)
  expect(close).toHaveBeenCalledOnce()
  await new Promise(setImmediate)
  expect(reported).toBeGreaterThanOrEqual(4)
  await watcher.stopped()
  expect(reported).toBe(5)
  expect(performance.now() - begun).toBeGreaterThan(900)
})

it('new evidence does not wait for all the old, which goes newest first', async () => {
  const ending = new AbortController()
  const reported: number[] = []
  const report = ({ openBy }: ChannelTerms) => reported.push(openBy) === 4 && ending.abort()
  const options = { ledger: { ...admitted, report }, ending: ending.signal, log: () => {} }
  const watcher = new ChannelWatcher(options as unknown as WatcherOptions)
  const { terms } = testChannel().vendor
  const evidence = (openBy: number) => ({ channel: String(openBy), terms: { ...terms, openBy }, misconduct })
  watcher.reportAgain([1, 2, 3, 4, 5, 6].map(evidence))
  watcher.report(evidence(7))
  await watcher.stopped()
  expect(reported).toEqual([6, 7, 5, 4])
})

it('a bank that is removed gets no more evidence, and is asked for no more news', async () => {
  const [report, news] = [vi.fn(), vi.fn()].map(call => call.mockRejectedValue(new MupibError('unreachable', 'no')))
  const hasEnded = () => report!.mock.calls.length > 0
  const ledger = { ...admitted, hasEnded, report, news, relaysOf: () => [{ name: 'bank' }] }
  const store = { reportedHeight: () => 0 }
  const options = { ledger, store, windowMs, ending: new AbortController().signal, learn: () => {}, log: () => {} }
  const watcher = new ChannelWatcher(options as unknown as WatcherOptions)
  const { channel, terms } = testChannel().vendor
  watcher.follow(terms)
  watcher.report({ channel, terms, misconduct })
  await watcher.stopped()
  expect([report!.mock.calls.length, news!.mock.calls.length]).toEqual([1, 1])
})

it('a claim is repeated after a failure, and after an answer that settles nothing', async () => {
  const close = vi
    .fn()
    .mockRejectedValueOnce(new MupibError('unreachable', 'no'))
    .mockResolvedValueOnce('closing')
    .mockResolvedValueOnce('settled')
  const learned: string[] = []
  const watcher = new ChannelWatcher({
    ledger: { close },
    ending: new AbortController().signal,
    learn: (state: string) => learned.push(state),
    isSettled: () => learned.includes('settled'),
    log: () => {},
  } as unknown as WatcherOptions)
  const { channel, terms } = testChannel().vendor
  watcher.submitClaim(channel, terms, { form: 'joint' } as ChannelClaim)
  await watcher.stopped()
  expect(learned).toEqual(['closing', 'settled'])
})

it('no relay can have a till skip heights that the ledger has not reached', async () => {
  const ending = new AbortController()
  const news = vi
    .fn(async (_relay: unknown, _after: number): Promise<unknown> => ending.abort())
    .mockResolvedValueOnce({ height: 6, statuses: [{ height: 6 }, { height: 9 }] })
    .mockResolvedValueOnce({ height: 1e15, statuses: [{ height: 7 }] })
    .mockResolvedValueOnce({ height: 1e15, statuses: [] })
  const store = { reportedHeight: () => 5, putReportedHeight: vi.fn() }
  const ledger = { ...admitted, news, relaysOf: () => [{ name: 'bank' }] }
  const options = { ledger, store, key: 'key', windowMs, ending: ending.signal, learn: () => {} }
  const watcher = new ChannelWatcher(options as unknown as WatcherOptions)
  watcher.follow(testChannel().vendor.terms)
  await watcher.stopped()
  expect(news.mock.calls.map(([, after]) => after)).toEqual([5, 6, 7, 7])
  expect(store.putReportedHeight).toHaveBeenLastCalledWith('bank', 'key', 7)
})
