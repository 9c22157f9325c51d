import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { withTempFolder } from '../../node/testing/storage/temp-folder.ts'
import { completeAdvice } from './advice.ts'

it.for([
  ['mupib user recover asks again', "mupib user recover --user alice --dir 'my wallet' asks again"],
  ['mupib channel close --alone', "mupib channel close --user alice --dir 'my wallet' --alone"],
  ['mupib user create NAME', "mupib user create --dir 'my wallet' NAME"],
  ['mupib user renew FILE --user bob --dir bob', 'mupib user renew FILE --user bob --dir bob'],
  ['"mupib user balance", or give --dir', `"mupib user balance --user alice --dir 'my wallet'", or give --dir`],
] as const)('completes: %s', ([text, completed]) => {
  expect(completeAdvice(text, { group: 'user', dir: 'my wallet', user: 'alice' })).toBe(completed)
  expect(completeAdvice(text, { group: 'user' })).toBe(text)
})

it("gives another party's command the folder of a network, but not that of a party", () =>
  withTempFolder(async dir => {
    const completed = (): string => completeAdvice('mupib auditor frozen list', { group: 'user', dir, user: 'alice' })
    writeFileSync(join(dir, 'genesis.json'), '')
    expect(completed()).toBe(`mupib auditor frozen list --dir ${dir}`)
    writeFileSync(join(dir, 'key.json'), '')
    expect(completed()).toBe('mupib auditor frozen list')
  }))
