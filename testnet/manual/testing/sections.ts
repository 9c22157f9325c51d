// Reads the commands of one section, for tests that share a page.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { root } from '../../../cli/built.js'

/** Returns the lines that begin with `mupib` or `hledger` under exactly this heading. Throws if there are none. */
export function commandsUnder(page: string, heading: string): string[] {
  const sections = fs.readFileSync(path.join(root, page), 'utf8').split(/^## /m)
  const commands = sections.find(text => text.startsWith(`${heading}\n`))?.match(/(?<=^ *)(?:mupib|hledger) .*$/gm)
  if (!commands) throw new Error(`${page} has no commands under "${heading}"`)
  return commands
}
