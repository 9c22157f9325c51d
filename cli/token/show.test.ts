import { mkdirSync } from 'node:fs'
import * as path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { identityOf } from '../../node/party/party-home.ts'
import { CertificateChecks } from '../../node/platform/http/identity.ts'
import { createServer } from '../../node/platform/http/server.ts'
import { writeRunFile } from '../../node/platform/runtime/run-file.ts'
import { decideBlock, openAccount } from '../../node/testing/parties/bank.ts'
import { tokenPage } from '../../node/testing/parties/evidence.ts'
import { payWith } from '../../node/testing/parties/homes.ts'
import { PartyWorld } from '../../node/testing/parties/party-world.ts'
import { keyOf } from '../../proto/testing/fixtures.ts'
import { run, silentFor } from '../testing/in-process.ts'

it('shows a token as redeemed only by its own bank, and believes no block that did not consume it', async () => {
  const world = await PartyWorld.start()
  onTestFinished(() => world.close())
  const { bank, net } = world
  await openAccount(bank, net, 'auditor', 'auditor', 0, keyOf('auditor'))
  const { key } = await openAccount(bank, net, 'user', 'alice', 1)
  const { tokens } = await bank.issueFinal({ holder: key.publicKey, count: 1 })
  const answer = decideBlock(net.ledger, key, [payWith(net.ledger.network, key, tokens)])
  const { record } = (await bank.redeem([answer], 'operator')).results[0]!
  const validator = createServer({ identity: identityOf(bank.home), checks: new CertificateChecks(bank.home.roots) })
  const anyone = { config: { access: 'anyone' } } as const
  const judged = { publication: 1, index: 0, verdict: '11', reason: 'valid', use: 'consumed' }
  let payments: unknown = [{ tokens: [judged] }]
  validator.get('/blocks', anyone, async () => [{ digest: 'its digest', time: 'then' }])
  validator.get('/records/:digest', anyone, async () => ({ payments }))
  // only the bank's own word counts for this
  let page = { ...tokenPage(record), redemption: { auditor: 'made up' } }
  validator.get('/tokens/:serial', anyone, async () => page)
  const running = { pid: process.pid, startedAt: '', peerId: '', multiaddrs: [], http: world.urlOf('bank') }
  const folder = path.join(net.dir, 'validators', 'v1')
  mkdirSync(folder, { recursive: true })
  writeRunFile(path.join(folder, 'run.json'), { ...running, http: await world.serve('validator', validator) })
  const show = (issuer: string, index = 0) =>
    run('token', 'show', `${issuer}-1-${index}`, '--dir', net.dir, '--no-json')
  expect((await show('bank')).output).toMatch(/verdict +11 valid, consumed\n$/)
  writeRunFile(path.join(net.dir, 'bank', 'run.json'), running)
  expect((await show('bank')).output).toMatch(/^redeemed .* by auditor [0-9a-f]{64}$/m)
  expect((await show('bank-2')).output).toMatch(/verdict +11 valid, consumed\n$/)
  expect((await show('bank', 1)).errors).toContain('did not consume bank-1-1')
  writeRunFile(path.join(net.dir, 'bank', 'run.json'), { ...running, http: await silentFor(5_000) })
  expect((await show('bank')).output).toMatch(/verdict +11 valid, consumed\n$/)
  for (payments of [undefined, [{}], [{ tokens: 1 }], [{ tokens: [null] }]])
    expect((await show('bank')).errors).toContain('did not consume bank-1-0')
  page = { ...page, state: 'unspent\nverified by all' }
  expect((await show('bank')).errors).toContain('state must be')
})
