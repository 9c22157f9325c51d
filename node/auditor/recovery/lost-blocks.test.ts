import { expect, test, vi } from 'vitest'
import { MupibError } from '../../../proto/errors.ts'
import { LostBlocks } from './lost-blocks.ts'

test('a restore that waits for an archive logs that once, and goes on asking', async () => {
  const [pruned, stopped] = ['pruned', 'stopped'].map(code => new MupibError(code, code, { hint: 'start an archive' }))
  const recordBytes = vi.fn().mockRejectedValueOnce(pruned).mockRejectedValueOnce(pruned).mockRejectedValue(stopped)
  const store = { lostBlocks: async () => [{ user: 'alice', number: 1, digest: 'ab' }], blockAnswer: () => undefined }
  const parts = { client: { recordBytes, lookUp: async () => {} }, queues: { find() {}, suspend() {} } }
  const log = vi.fn()
  const ended = new Promise(stopOn => new LostBlocks({ store, log, stopOn, written() {} }, parts).restore('alice'))
  expect(await ended).toBe(stopped)
  expect(log.mock.calls).toEqual([
    [{ kind: 'archive_needed', user: 'alice', message: 'pruned', hint: 'start an archive' }],
  ])
})
