import * as fs from 'node:fs'
import * as path from 'node:path'
import { pathToFileURL } from 'node:url'
import { Option } from 'commander'
import { describe, expect, it, onTestFinished } from 'vitest'
import { Command } from '../../cli/terminal/program.ts'
import { openScratch } from '../network/scratch.ts'
import { addTo, commandEntries, missingFrom, packageEntries } from './interfaces.ts'

async function fileWith(name: string, text: string) {
  const { folder, remove } = await openScratch('interfaces')
  onTestFinished(remove)
  fs.writeFileSync(path.join(folder, name), text)
  return path.join(folder, name)
}

function offeredWith(flag: string) {
  const program = new Command('shop')
  program.command('pay <item>', { hidden: true }).alias('buy').addOption(new Option(flag).hideHelp())
  return new Set(commandEntries(program))
}

describe('a list of interfaces', () => {
  it('names what is missing after a hidden flag was renamed, also once the new name is recorded', async () => {
    const list = await fileWith('list.txt', '')
    addTo(list, offeredWith('--old'))
    expect(missingFrom(list, offeredWith('--old'))).toEqual([])

    const missing = ['command shop buy --old', 'command shop pay --old']
    expect(missingFrom(list, offeredWith('--new'))).toEqual(missing)
    expect(addTo(list, offeredWith('--new'))).toEqual(['command shop buy --new', 'command shop pay --new'])
    expect(missingFrom(list, offeredWith('--new'))).toEqual(missing)
  })

  it('takes the names that a package exports from its modules and declarations', async () => {
    const exports = {
      '.': { types: './entry.d.ts', import: './entry.js' },
      './data/*': './data/*.json',
      './private': null,
    }
    const file = await fileWith('package.json', JSON.stringify({ type: 'module', scripts: { start: 'x' }, exports }))
    fs.writeFileSync(path.join(file, '../entry.js'), 'export const pay = 1')
    fs.writeFileSync(
      path.join(file, '../entry.d.ts'),
      "export { type A as Sale, pay };\nexport type * from './more.js';",
    )
    fs.writeFileSync(path.join(file, '../more.d.ts'), 'interface Hidden {}\nexport interface Till {}')
    expect(await packageEntries(pathToFileURL(file))).toEqual([
      'script start',
      'export .',
      'export . pay',
      'declared . Sale',
      'declared . pay',
      'declared . Till',
      'export ./data/*',
    ])
  })
})
