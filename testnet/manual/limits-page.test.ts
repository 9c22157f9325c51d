import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { limitsPage } from './limits-page.ts'

it('lists each limit whole and once, under the area of its file', () => {
  const root = fs.mkdtempSync(path.join(os.tmpdir(), 'limits-'))
  onTestFinished(() => fs.rmSync(root, { recursive: true }))
  const files = {
    'proto/plain.ts': ['// No limit here.'],
    'consensus/core.ts': ['// Head.', '// Limit: One', '// goes on.', '// Limit: Two <b>.', '//', '// No part of it.'],
    'node/bank/books.ts': ['{', '  // Limit: Three', '  // is indented.', '  code()', '  // No part of it.', '}'],
    'cli/other.js': ['// Limit: Four.', '/** No part of it. */'],
    'testnet/some.test.ts': ['// Limit: Tests have none.'],
  }
  for (const [file, lines] of Object.entries(files)) {
    fs.mkdirSync(path.dirname(path.join(root, file)), { recursive: true })
    fs.writeFileSync(path.join(root, file), lines.join('\n'))
  }
  expect(limitsPage(root).match(/^(##|-) .*/gm)).toEqual([
    '## Consensus',
    '- One goes on. ([consensus/core.ts](../../consensus/core.ts))',
    '- Two \\<b>. ([consensus/core.ts](../../consensus/core.ts))',
    '## Banks',
    '- Three is indented. ([node/bank/books.ts](../../node/bank/books.ts))',
    '## Shared code and tools',
    '- Four. ([cli/other.js](../../cli/other.js))',
  ])
})
