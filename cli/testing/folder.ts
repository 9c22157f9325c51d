// A folder with given files, which is removed after the test.
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { onTestFinished } from 'vitest'

/** Makes a folder with these files, and returns a function that gives paths in it. */
export function folderWith(files: Record<string, string | Buffer>): (name: string) => string {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-outputs-'))
  onTestFinished(() => fs.rmSync(folder, { recursive: true, force: true }))
  for (const [name, content] of Object.entries(files)) {
    fs.mkdirSync(path.dirname(path.join(folder, name)), { recursive: true })
    fs.writeFileSync(path.join(folder, name), content)
  }
  return name => path.join(folder, name)
}
