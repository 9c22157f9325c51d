// Trust functions in files: one that restates a model gives that model's rows, and one that is no trust function is refused.
import { expect, test } from 'vitest'
import type { TrustModel } from '../../proto/records.ts'
import { applyBlock, explain } from '../../proto/trust/trust.ts'
import { ownFileOf } from './load.ts'
import { termsOf } from './trust-function.ts'

const restated: Record<TrustModel, string> = {
  neutral: '(w0 + 1 - gamma) / (w0 + 2)',
  optimistic: '1 - (1 + w0) ** (gamma / w0) / (w0 + 2)',
  pessimistic: '(1 + w0) ** (1 - gamma / w0) / (w0 + 2)',
}
const codeOf = (formula: string) => ({ 'mine.ts': `var adversary = { default: () => (gamma, w0) => ${formula} }` })
const file = { file: 'mine.ts' }

// With W0 = 8, 24 and 80, some powers of r are whole numbers, so x often is one.
test.for(Object.keys(restated) as TrustModel[])('the %s model, restated, gives the same in every step', model => {
  for (const rounding of ['floor', 'carry'] as const)
    for (const w0 of [1, 8, 24, 80, 638]) {
      const own = termsOf(file, codeOf(restated[model]), w0, rounding)
      const shipped = { w0, model, rounding }
      const charges = Array.from({ length: Math.min(w0 + 2, 300) }, (_, at) => at % 4)
      expect(explain(own, charges)).toEqual(explain(shipped, charges))
      if (w0 > 80) continue
      const upToW0 = Array.from({ length: w0 + 1 }, (_, at) => at)
      const differing = upToW0.flatMap(gamma =>
        upToW0.flatMap(blockSize =>
          upToW0.filter(charged => {
            const state = { gamma, blockSize }
            return applyBlock(own, state, charged).blockSize !== applyBlock(shipped, state, charged).blockSize
          }),
        ),
      )
      expect(differing).toEqual([])
    }
})

test.for([
  ['1.5', 'T(0) is 1.5 for W0 = 10, and must lie in [0, 1]'],
  ['1 - gamma / 8', 'T(9) is -0.125 for W0 = 10, and must lie in [0, 1]'],
  ['0 / 0', 'T(0) is NaN'],
  ['"1"', "T(0) is '1'"],
  ['0', 'a new user needs some trust'],
  ['gamma === 10 ? 0.6 : 0.5', 'T(10) is 0.6 for W0 = 10, and must not rise above the 0.5 before it'],
  ['{ throw new Error("not today") }', 'the trust function in mine.ts fails: not today'],
] as const)('%s is refused', ([formula, message]) => {
  expect(() => termsOf(file, codeOf(formula), 10, 'floor')).toThrow(
    expect.objectContaining({ code: 'bad_input', message: expect.stringContaining(message) }),
  )
})

test("an option holds a file's settings", () => {
  expect(ownFileOf('./a,b.ts,k=0.5,on=true,word=x=y')).toEqual({ file: './a,b.ts', k: 0.5, on: true, word: 'x=y' })
})

test('a mistyped setting is refused, but not one that is read by a computed name or only in some cases', () => {
  const code = { 'mine.ts': "var adversary = { default: given => () => given['t' + 0] ?? given.middle }" }
  expect(termsOf({ ...file, t0: 0.5, middle: 0.2 }, code, 1, 'floor').curve).toEqual([0.5, 0.5])
  expect(() => termsOf({ ...file, t0: 0.5, midle: 0.2 }, code, 1, 'floor')).toThrow('it has no setting "midle"')
})
