import * as fs from 'node:fs'
import { expect, it, onTestFinished } from 'vitest'
import { writeLastStatement } from './last-statement.ts'
import { writeBatch, writeCertificates } from './round-files.ts'
import { bankWithRealAccount, payeeIban } from './wires/testing/world.ts'

it("only their owner can read the bank's files with customers' names, IBANs and amounts", async () => {
  const umask = process.umask(0o022)
  onTestFinished(() => void process.umask(umask))
  const { net, cli, file, book, reference, decide, payOut } = await bankWithRealAccount()
  await book({ amount: 500, text: reference('kiosk') }, { amount: 7, text: 'for nobody' })
  await cli('iban', 'kiosk', payeeIban, '--holder', 'Kiosk')
  const [stray] = await cli('unmatched')
  await decide('assign', stray.id, 'alice')
  await payOut('monday')
  fs.writeFileSync(file('applications.json'), 'of the day before', { mode: 0o644 })
  writeBatch(file('applications.json'), 'network', { bank: 'bank', applications: [], renewals: [] })
  writeCertificates(file('certificates.json'), 'network', [])
  const statement = await writeLastStatement(net.dir, 'auditor', net.dir)

  for (const written of [
    ...['decisions.json', 'monday.xml', 'applications.json', 'certificates.json'].map(file),
    statement.file,
  ])
    expect(fs.statSync(written).mode & 0o777, written).toBe(0o600)
})
