// What one validator can make a follower keep. client.test.ts follows over real connections.
import { expect, it, vi } from 'vitest'
import type { ClientFrame } from '../../proto/wire/codec.ts'
import { Following } from './following.ts'
import type { RequestContext } from './requests.ts'
import { clientSettings } from './settings.ts'
import type { FollowedBatch } from './types.ts'
import type { ValidatorLink } from './validator-link.ts'

it('keeps no further block of a validator that was stopped, however often that connects again', async () => {
  const [liar, honest] = [0, 1].map(index => ({ index, send: vi.fn() })) as unknown as ValidatorLink[]
  const context = { faults: 1, links: () => [], settle: vi.fn(), verified: (_: unknown, answer: unknown) => answer }
  const following = new Following(1, 1, ['publication'], context as unknown as RequestContext)
  const batch = following.batches(new AbortController().signal).next()
  const large = { finality: new Uint8Array(clientSettings.followedBytes), transactionLeaves: [] }
  for (let height = 1; height <= 5; height++)
    for (let attempt = 0; attempt < 2; attempt++) {
      const answer = { height, digest: `${height}`, verdict: { kind: 'publication' }, answer: large }
      following.begin(liar!)
      following.receive(liar!, { type: 'answer', answer } as unknown as ClientFrame)
      following.down(liar!)
    }
  for (const link of [liar!, honest!]) {
    following.begin(link)
    following.receive(link, { id: 1, type: 'followed', height: 5 })
  }
  const { value } = await batch
  expect((value as FollowedBatch).answers.map(({ height }) => height)).toEqual([1])
})
