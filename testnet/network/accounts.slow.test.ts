import { cpSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { runProgram } from '../shared/run-program.ts'
import { failureLimitMs } from '../testing/networks.ts'
import { openAccounts } from './accounts.ts'
import { upNetwork } from './network.ts'
import { inScratch } from './scratch.ts'

test('an auditor with a new key keeps its account, and can reconcile it', { timeout: failureLimitMs }, () =>
  inScratch('accounts', async folder => {
    const { files, stop } = await upNetwork(join(folder, 'net'), { validators: 1, vendors: ['kiosk'] }, () => {})
    const mupib = async (...args: string[]) => {
      const { exitCode, errors } = await runProgram([...args, '--dir', files.dir])
      expect(exitCode, errors).toBe(0)
    }
    try {
      const out = join(folder, 'new')
      await mupib('authority', 'revoke', 'auditor', '--reason', 'stolen')
      await mupib('authority', 'issue', 'auditor', '--role', 'auditor', '--out', out)
      await mupib('authority', 'admit', join(out, 'certificate.pem'))
      cpSync(out, files.auditor.folder, { recursive: true })
      await openAccounts(files, files.auditors)
      await mupib('testnet', 'restart', 'auditor')
      const trace = join(folder, 'trace.csv')
      writeFileSync(trace, 'time,user,vendor,item,price\n2026-03-02T08:00:00Z,alice,kiosk,tea,5\n')
      await mupib('testnet', 'run', trace)
      // from its own folder, it asks the bank over HTTP
      const reconciled = await runProgram(['auditor', 'books', '--reconcile', '--dir', files.auditor.folder])
      expect(reconciled, reconciled.output + reconciled.errors).toMatchObject({ exitCode: 0 })
    } finally {
      await stop()
    }
  }),
)
