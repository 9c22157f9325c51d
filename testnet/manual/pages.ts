// The pages of the manual that are generated from the code.
import { fileURLToPath } from 'node:url'
import { createProgram } from '../../cli/main.ts'
import { jsonSchemaText } from '../experiments/file/json-schema.ts'
import { commandsPage } from './commands-page.ts'
import { errorsPage } from './errors-page.ts'
import { experimentPage } from './experiment-page.ts'
import { historyPage } from './history-page.ts'
import { libraryPage } from './library-page.ts'
import { metricsPage } from './metrics-page.ts'
import { settingsPage } from './settings-page.ts'

const referenceFile = (name: string): string => fileURLToPath(new URL(`../../docs/reference/${name}`, import.meta.url))

/** Returns what each generated page should hold, by its file. */
export async function generatedPages(): Promise<ReadonlyMap<string, string>> {
  return new Map([
    [referenceFile('commands.md'), commandsPage(await createProgram('all'))],
    [referenceFile('settings.md'), settingsPage()],
    [referenceFile('errors.md'), errorsPage()],
    [referenceFile('metrics.md'), metricsPage()],
    [referenceFile('library-types.md'), libraryPage()],
    [referenceFile('experiment-files.md'), experimentPage()],
    [referenceFile('history.md'), historyPage()],
    [referenceFile('experiment.schema.json'), jsonSchemaText()],
  ])
}
