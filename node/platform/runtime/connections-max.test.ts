import { expect, it } from 'vitest'
import { callsMax } from './connections-max.ts'

it.runIf(process.platform === 'linux')(
  'shares calls among services, but leaves each one a wait and another call',
  () => {
    expect(callsMax(1)).toBeGreaterThan(2)
    expect(callsMax(2 ** 40)).toBe(2)
  },
)
