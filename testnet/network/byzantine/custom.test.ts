// Adversaries in files of their own: built, made with their settings, and honest until they begin.
import * as path from 'node:path'
import { expect, test } from 'vitest'
import type { WrapContext } from '../../../consensus/adversaries/wrap.ts'
import type { Machine } from '../../../consensus/machine.ts'
import type { Effect } from '../../../consensus/types.ts'
import { withOwnCode } from '../../experiments/file/own-code.ts'
import { findExperiment } from '../../experiments/library.ts'
import { beginningLater, customAdversary } from './custom.ts'

const vote = { type: 'broadcast', message: { type: 'vote' } } as Effect
/** Votes on every input, and wants to be woken at 1000. */
const voter = { step: () => [vote, { type: 'timer', at: 1_000 }] } as unknown as Machine
const context = {} as WrapContext

test('one that ships sends its votes late, once it has begun', async () => {
  const { manifest, file } = findExperiment('late-voter')
  const { manifest: named, code } = await withOwnCode(manifest, path.dirname(file))
  expect(named.network.byzantine.v4).toMatchObject({ file: 'late-voter.js', delay: 300 })
  let hasBegun = false
  const late = beginningLater(customAdversary(code['late-voter.js']!, { delay: 300 }), () => hasBegun)(voter, context)
  const at = (now: number, type: 'work' | 'timer' = 'work') =>
    late.step({ type } as Parameters<Machine['step']>[0], now, undefined)
  expect(at(0)).toEqual([vote, { type: 'timer', at: 1_000 }])
  hasBegun = true
  expect(at(500)).toEqual([vote, { type: 'timer', at: 800 }])
  expect(at(800, 'timer')).toEqual([vote, { type: 'timer', at: 1_000 }])
})

test('a file without an adversary is told', async () => {
  expect(() => customAdversary('var adversary = {}', {})).toThrow(/no function as its default export/)
  const { manifest } = findExperiment('late-voter')
  await expect(withOwnCode(manifest, '/nowhere')).rejects.toMatchObject({ code: 'bad_input' })
})
