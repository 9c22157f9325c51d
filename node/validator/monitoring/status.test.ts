// When a validator that does not hear a quorum calls itself stalled.
import { expect, test } from 'vitest'
import { createCore } from '../../../consensus/restart.ts'
import { genesisBlock } from '../../../proto/chain.ts'
import { zeroDigest } from '../../../proto/crypto/hash.ts'
import { Status } from './status.ts'

test('a validator at the end of a line is not stalled while its blocks become final', () => {
  const timeoutMs = 500
  let [now, links] = [0, [1]]
  const genesis = genesisBlock(zeroDigest, zeroDigest, 0)
  const config = { network: zeroDigest, validators: 4, self: 0, timing: { timeoutMs }, genesis }
  const core = { ...createCore(config, { tip: genesis, journal: [] }), signing: 'may' }
  const status = new Status({
    genesis: { timing: { timeoutMs } },
    roster: { standing: 'validator', epoch: { validators: Array(4).fill({}) }, peersAt: index => [index] },
    executor: {},
    core: () => core,
    now: () => now,
    writingMs: () => 0,
    linked: () => links,
    isDistant: () => false,
  })
  expect(status.state).toBe('stalled')
  status.progress({})
  now += 4 * timeoutMs
  expect(status.state).toBe('voting')
  now += 1
  expect(status.state).toBe('stalled')
  status.progress({})
  links = []
  expect(status.state).toBe('stalled')
})
