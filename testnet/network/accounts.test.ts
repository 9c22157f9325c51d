import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { runProgram } from '../shared/run-program.ts'
import { inScratch } from '../shared/scratch.ts'
import { failureLimitMs } from '../testing/networks.ts'
import { openAccounts } from './accounts.ts'
import { upNetwork } from './network.ts'

test('the accounts of a network open again after its auditor got a new key', { timeout: failureLimitMs }, () =>
  inScratch('accounts', async folder => {
    const { files, stop } = await upNetwork(join(folder, 'net'), { validators: 1, vendors: ['kiosk'] }, () => {})
    const authority = async (...args: string[]) =>
      expect(await runProgram(['authority', ...args, '--dir', files.dir])).toMatchObject({ exitCode: 0 })
    try {
      const out = join(folder, 'new')
      await authority('revoke', 'auditor', '--reason', 'stolen')
      await authority('issue', 'auditor', '--role', 'auditor', '--out', out)
      await authority('admit', join(out, 'certificate.pem'))
      cpSync(out, files.auditor.folder, { recursive: true })
      await openAccounts(files, files.auditors)
    } finally {
      await stop()
    }
  }),
)
