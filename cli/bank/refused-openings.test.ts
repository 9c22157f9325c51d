import { expect, it } from 'vitest'
import { MupibError } from '../../proto/errors.ts'
import { RefusedOpenings } from './refused-openings.ts'

it("keeps a client's refusal however many another one causes, who is stopped", async () => {
  const openings = new RefusedOpenings()
  const refuse = () => Promise.reject(new MupibError('insufficient_funds', 'no money'))
  const codeOf = (client: string, channel: string, open: () => Promise<string> = refuse) =>
    openings.attempt(client, channel, open).catch((error: MupibError) => error.code)
  await codeOf('alice', 'first')
  for (let channel = 0; channel < 1_000; channel++) await codeOf('mallory', String(channel))
  expect(await codeOf('mallory', 'more')).toBe('rate_limited')
  expect(await codeOf('alice', 'first', async () => 'opened')).toBe('insufficient_funds')
  expect(await codeOf('alice', 'second', async () => 'opened')).toBe('opened')
})
