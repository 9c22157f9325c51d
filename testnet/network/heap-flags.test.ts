import { execFileSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { heapFlags } from './heap-flags.ts'

it('are known to this Node, and give young objects their room from the start', () => {
  const script = `
    let kept
    for (let i = 0; i < 20_000; i++) kept = new Array(1_000)
    const { space_used_size, space_available_size } = v8.getHeapSpaceStatistics().find(of => of.space_name === 'new_space')
    Math.round((space_used_size + space_available_size) / 2 ** 20)`
  const mebibytes = Number(execFileSync(process.execPath, [...heapFlags, '--print', script], { encoding: 'utf8' }))
  // the headers of its pages take a little
  expect([15, 16]).toContain(mebibytes)
})
