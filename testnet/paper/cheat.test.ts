// Cheats and trust functions in files, in the paper's simulation.
import { expect, test } from 'vitest'
import { codeOf } from '../../cli/own-code/bundle.ts'
import { runSetting } from './model.ts'
import { defaultSetting } from './setting.ts'

const setting = { ...defaultSetting, users: 2 }
const file = { file: 'mine.ts' }
const codeWith = (made: string) => ({ 'mine.ts': `var adversary = { default: () => ${made} }` })
const runWith = (cheat: string, seed = 1) => runSetting({ ...setting, cheat: file }, 300, seed, codeWith(cheat))

test("a file that restates a model or the paper's cheater gives their figures", () => {
  const pessimistic = codeWith('(gamma, w0) => (1 + w0) ** (1 - gamma / w0) / (w0 + 2)')
  expect(runSetting({ ...setting, model: file }, 300, 1, pessimistic)).toEqual(
    runSetting({ ...setting, model: 'pessimistic' }, 300, 1),
  )
  expect(runWith('({ doubleSpends, random }) => (random(), { doubleSpends })')).toEqual(runSetting(setting, 300, 1))
})

test('the cheat that ships stops before it is blocked', async () => {
  const cheat = { file: 'mupib/testnet/experiments/library/watchful.ts', keeps: 0.7 }
  expect(runSetting(setting, 600, 1).blocked).toBeGreaterThan(0)
  const watchful = runSetting({ ...setting, cheat }, 600, 1, await codeOf('cheat', cheat))
  expect(watchful.blocked).toBe(0)
  expect(watchful.grossLoss).toBeGreaterThan(0)
})

test('a cheat sees its outcomes, and its chance follows from the seed', () => {
  // Each user forges until its first block of 20 purchases ends with a refusal.
  const untilDeclined = runWith(`({ outcomes }) => (outcomes.every(one => one.isDelivered) ? 'forged' : 'honest')`)
  expect(untilDeclined).toMatchObject({ rejected: 2, grossLoss: (2 * 19 * 8) / 10 })
  const random = `({ random }) => (random() < 0.1 ? 'altered' : 'honest')`
  expect(runWith(random)).toEqual(runWith(random))
  expect(runWith(random).grossLoss).not.toBe(runWith(random, 2).grossLoss)
})

test.for([
  ['() => "steal"', "it chose 'steal'"],
  ['() => {}', 'it chose undefined'],
  ['() => ({ doubleSpends: 6 })', '{ doubleSpends: 0 to 5 }'],
  ['() => { throw "no" }', 'the cheat in mine.ts fails: no'],
] as const)('%s is refused', ([cheat, message]) => {
  expect(() => runWith(cheat)).toThrow(
    expect.objectContaining({ code: 'bad_input', message: expect.stringContaining(message) }),
  )
})
