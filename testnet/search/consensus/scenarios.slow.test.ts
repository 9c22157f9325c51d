// Replays scenarios/*.txt on real validators and compares what happens with what the file says.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { expect, test } from 'vitest'
import { replayScenario, scenarioFiles } from './recorded.ts'

test.for(scenarioFiles().map(file => [path.basename(file), file] as const))('%s', async ([, file]) => {
  const text = fs.readFileSync(file, 'utf8')
  expect(await replayScenario(text), 'if the change is intended, run: npm run renew').toBe(text)
})
