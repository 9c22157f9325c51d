// The scenarios in words, scenarios/*.txt. Each file has commands, and what the validators did when it was recorded.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { loadSimulated } from '../../simulated/build.ts'

const folder = path.join(import.meta.dirname, 'scenarios')

export const scenarioFiles = (): string[] => fs.readdirSync(folder).map(name => path.join(folder, name))

/** Runs the commands in a scenario's text, and returns the text with what the validators do now. */
export async function replayScenario(text: string): Promise<string> {
  const { replay } = await loadSimulated<typeof import('./testing/scenarios.ts')>(
    'testnet/search/consensus/testing/scenarios.ts',
  )
  return replay(text)
}
