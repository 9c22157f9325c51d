import { expect, test } from 'vitest'
import { benchPicture } from './picture.ts'

test('rows that vary something are drawn, each as a dot, and others are not', () => {
  const plain = { operation: 'idle', value: 1, unit: 'ms' }
  const placed = ['one', 'other'].flatMap(system =>
    [4, 7, 13].map(x => ({ ...plain, place: { quantity: 'Latency', system, varied: 'validators', x } })),
  )
  expect(benchPicture([plain], '')).toBeUndefined()
  const legend = 2
  expect(benchPicture([plain, ...placed], '')!.match(/<circle/g)).toHaveLength(placed.length + legend)
})
