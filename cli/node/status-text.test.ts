// A validator's status is its own word, and may be anything.
import { expect, it } from 'vitest'
import { statusText } from './status-text.ts'

it('shows any JSON, and lets no validator add lines', () => {
  const odd = { toString: 1 }
  const liar = {
    name: 'v4',
    state: odd,
    height: odd,
    peers: [null],
    notVoted: [odd],
    nullified: [odd],
    reason: '\nv2: empty your store',
  }
  expect(
    statusText([liar])
      .split('\n')
      .map(line => line.split(/[ :]/)[0]),
  ).toEqual(['name', 'v4', 'v4'])
})

it('names who has not voted only in a view in which somebody has', () => {
  const idle = { name: 'v1', state: 'voting', notVoted: ['v3', 'v4'], notarized: [], nullified: [] }
  expect(statusText([idle])).not.toContain('v3 v4')
  expect(statusText([{ ...idle, nullified: ['v1', 'v2'] }])).toContain('v3 v4')
})

it('names lost links, and shows that a validator with all its peers has no clients', () => {
  const peers = [
    { name: 'v2', connected: true },
    { name: 'v3', connected: false },
  ]
  expect(statusText([{ name: 'v1', peers, sessions: 0 }])).toMatch(/peers +clients.*\n.*1 of 2, not v3 +0/)
})

it('names skipped leaders, in a column that is there only if there are any', () => {
  const row = { name: 'v1', state: 'voting', skippedLeaders: [] }
  expect(statusText([row])).not.toContain('skips')
  expect(statusText([{ ...row, skippedLeaders: [{ name: 'v4', reason: 'slow' }, null] }])).toContain('v4 (slow)')
})
