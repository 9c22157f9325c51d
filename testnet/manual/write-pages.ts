// `npm run docs`: writes the generated pages of the manual.
import { writeFileSync } from 'node:fs'
import { relative } from 'node:path'
import { generatedPages } from './pages.ts'

for (const [file, text] of await generatedPages()) {
  writeFileSync(file, text)
  process.stderr.write(`wrote ${relative('.', file)}\n`)
}
