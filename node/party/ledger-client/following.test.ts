// What one validator can make a follower keep. client.slow.test.ts follows over real connections.
import { expect, it, vi } from 'vitest'
import type { ClientFrame } from '../../../proto/wire/client-messages.ts'
import { Following } from './following.ts'
import type { RequestContext } from './requests.ts'
import { clientSettings } from './settings.ts'
import type { FollowedBatch } from './types.ts'
import type { ValidatorLink } from './validator-link.ts'

/** Returns a client's side of a request, which believes every answer. */
const contextWith = (links: ValidatorLink[]) =>
  ({
    faults: 1,
    links: () => links,
    settle: vi.fn(),
    verified: (_: unknown, answer: unknown) => answer,
  }) as unknown as RequestContext

function answerAt(height: number, kind = 'publication', bytes = 0): ClientFrame {
  const answer = { finality: new Uint8Array(bytes), transactionLeaves: [] }
  return {
    type: 'answer',
    answer: { height, digest: `${height}`, verdict: { kind }, answer },
  } as unknown as ClientFrame
}

it('keeps no further block of a validator that was stopped, however often that connects again', async () => {
  const [liar, honest] = [0, 1].map(index => ({ index, send: vi.fn() })) as unknown as ValidatorLink[]
  const following = new Following(1, 1, ['publication'], contextWith([]))
  const batch = following.batches(new AbortController().signal).next()
  for (let height = 1; height <= 5; height++)
    for (let attempt = 0; attempt < 2; attempt++) {
      following.begin(liar!)
      following.receive(liar!, answerAt(height, 'publication', clientSettings.followedBytes))
      following.down(liar!)
    }
  for (const link of [liar!, honest!]) {
    following.begin(link)
    following.receive(link, { id: 1, type: 'followed', height: 5 })
  }
  const { value } = await batch
  expect((value as FollowedBatch).answers.map(({ height }) => height)).toEqual([1])
})

it('delivers no answer of another kind, none that a validator sends late, and none of a validator that is not followed', async () => {
  const [liar, honest, stranger] = [0, 1, 2].map(index => ({ index, send: vi.fn() })) as unknown as ValidatorLink[]
  const following = new Following(1, 1, ['publication'], contextWith([]))
  const batch = following.batches(new AbortController().signal).next()
  for (const link of [liar!, honest!]) following.begin(link)
  following.receive(stranger!, answerAt(1))
  following.receive(liar!, answerAt(2, 'tokenBlock'))
  following.receive(liar!, { id: 1, type: 'followed', height: 3 })
  following.receive(liar!, answerAt(3))
  following.receive(honest!, { id: 1, type: 'followed', height: 3 })
  expect((await batch).value).toEqual({ height: 3, answers: [] })
})

it.for(['answers with an error', 'goes away'])('follows another validator in place of one that %s', what => {
  const links = [0, 1, 2, 3].map(index => ({ index, send: vi.fn() })) as unknown as ValidatorLink[]
  const following = new Following(1, 1, ['publication'], contextWith(links))
  for (const link of links) following.begin(link)
  expect(links[3]!.send).not.toHaveBeenCalled()
  if (what === 'goes away') following.down(links[0]!)
  else following.receive(links[0]!, { id: 1, type: 'error', code: 'stopped', message: 'no', hint: undefined })
  expect(links[3]!.send).toHaveBeenCalledOnce()
})

it('asks a validator that has refused again only at the next tick', () => {
  const links = [0, 1].map(index => ({ index, send: vi.fn() })) as unknown as ValidatorLink[]
  const following = new Following(1, 1, ['publication'], contextWith(links))
  for (const ticks of [1, 2]) {
    following.tick(ticks)
    for (const link of links)
      following.receive(link, { id: 1, type: 'error', code: 'stopped', message: 'no', hint: undefined })
    for (const link of links) expect(link.send).toHaveBeenCalledTimes(ticks)
  }
})
