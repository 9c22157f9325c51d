import { expect, it } from 'vitest'
import { type ErrorCode, MupibError } from '../../../proto/errors.ts'
import { partsOf, sendParts } from './parts.ts'

/** Sends 1 to 6 in threes. A request fails with the code of its first item that has one. */
async function sent(codes: Readonly<Record<number, ErrorCode>>, ending: ErrorCode[] = []) {
  const requests: string[] = []
  const failure = await sendParts(
    partsOf([1, 2, 3, 4, 5, 6], 3),
    async part => {
      requests.push(part.join(''))
      const code = part.map(item => codes[item]).find(found => found !== undefined)
      if (code) throw new MupibError(code, 'no')
    },
    ending,
  ).catch((error: MupibError) => error.code)
  return [...requests, failure]
}

it('sends the items of a refused part one by one, and goes on', async () => {
  expect(await sent({})).toEqual(['123', '456', undefined])
  expect(await sent({ 2: 'bad_signature' })).toEqual(['123', '1', '2', '3', '456', 'bad_signature'])
})

it('ends at a refusal that all others would get too', async () => {
  expect(await sent({ 2: 'no_account' }, ['no_account'])).toEqual(['123', 'no_account'])
})

it('waits for one timeout only', async () => {
  expect(await sent({ 1: 'conflict', 2: 'timeout', 3: 'timeout' })).toEqual(['123', '1', '2', 'timeout'])
})
