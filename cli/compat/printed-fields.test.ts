import { expect, it } from 'vitest'
import { folderWith } from '../testing/folder.ts'
import { run } from '../testing/in-process.ts'

it('testnet generate lists hosts, bank and auditor as the first release did', async () => {
  const at = folderWith({})
  const { output } = await run('testnet', 'generate', '--hosts', '127.0.0.1,127.0.0.2', '--out', at('net'))
  expect(JSON.parse(output)).toMatchObject({
    hosts: [
      { host: '127.0.0.1', validator: 'v1', folder: at('net/v1') },
      { host: '127.0.0.2', validator: 'v2', folder: at('net/v2') },
    ],
    bank: at('net/bank'),
    auditor: at('net/auditor'),
  })
})
