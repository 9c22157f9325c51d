// Replays scenarios/*.txt on real validators and compares what happens with what the file says.
// `UPDATE_SCENARIOS=1 npx vitest run testnet/search/consensus/scenarios.slow.test.ts` rewrites them, for review as a diff.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { expect, test } from 'vitest'
import { loadSimulated } from '../../simulated/build.ts'

const folder = path.join(import.meta.dirname, 'scenarios')

test.for(fs.readdirSync(folder))('%s', async name => {
  const { replay } = await loadSimulated<typeof import('../../testing/consensus-scenarios.ts')>(
    'testnet/testing/consensus-scenarios.ts',
  )
  const file = path.join(folder, name)
  const text = fs.readFileSync(file, 'utf8')
  const actual = await replay(text)
  if (process.env.UPDATE_SCENARIOS === '1') fs.writeFileSync(file, actual)
  else expect(actual).toBe(text)
})
