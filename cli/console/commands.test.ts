// Validators that are given by address name themselves, and none may answer in the place of another.
import { afterEach, expect, it, vi } from 'vitest'
import * as status from '../node/status.ts'
import { validatorsOf } from './commands.ts'

afterEach(() => vi.restoreAllMocks())

it.each([
  ['v1 v2', 'v1 v2'],
  ['v1 v2 v1', 'v1-1 v2 v1-3'],
  ['v1 v1 v1-2 v1-2-2', 'v1-1 v1-2-2-2 v1-2 v1-2-2'],
])('validators that call themselves %s are shown as %s', async (claimed, shown) => {
  vi.spyOn(status, 'readStatus').mockImplementation(async http => ({ name: new URL(http).host }))
  const validators = await validatorsOf('', claimed.split(' '))
  expect(validators.map(({ name }) => name).join(' ')).toBe(shown)
})
