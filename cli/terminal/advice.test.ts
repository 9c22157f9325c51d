import { mkdirSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, it } from 'vitest'
import { withTempFolder } from '../../node/testing/storage/temp-folder.ts'
import { completeAdvice } from './advice.ts'

it.for([
  ['mupib user recover asks again', "mupib user recover --user alice --dir 'my wallet' asks again"],
  ['mupib channel close --alone', "mupib channel close --user alice --dir 'my wallet' --alone"],
  ['mupib user two-words ID', "mupib user two-words --user alice --dir 'my wallet' ID"],
  ['mupib user create NAME', "mupib user create --dir 'my wallet' NAME"],
  ['mupib user renew FILE --user bob --dir bob', 'mupib user renew FILE --user bob --dir bob'],
  ['"mupib user balance", or give --dir', `"mupib user balance --user alice --dir 'my wallet'", or give --dir`],
] as const)('completes: %s', ([text, completed]) => {
  expect(completeAdvice(text, { group: 'user', dir: 'my wallet', user: 'alice' })).toBe(
    completed.replace('my wallet', resolve('my wallet')),
  )
  expect(completeAdvice(text, { group: 'user' })).toBe(text)
})

it.for(['key.json', 'auditor-2'])("gives another party's command the folder of a network, but none with %s", name =>
  withTempFolder(async dir => {
    const completed = (): string => completeAdvice('mupib auditor frozen list', { group: 'user', dir, user: 'alice' })
    writeFileSync(join(dir, 'genesis.json'), '')
    expect(completed()).toBe('mupib auditor frozen list')
    mkdirSync(join(dir, 'auditor'))
    expect(completed()).toBe(`mupib auditor frozen list --dir ${dir}`)
    writeFileSync(join(dir, name), '')
    expect(completed()).toBe('mupib auditor frozen list')
  }),
)
