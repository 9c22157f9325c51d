import * as path from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { allBlocks, auditorOperations } from '../../node/auditor/operations.ts'
import { NoteStore } from '../../node/bank/notes/store.ts'
import { localCalls } from '../../node/platform/http/operation.ts'
import { partsOf } from '../../node/platform/runtime/parts.ts'
import { writeRunFile } from '../../node/platform/runtime/run-file.ts'
import { AuditorWorld } from '../../node/testing/parties/auditor.ts'
import { wipe } from '../../node/testing/parties/homes.ts'
import { PartyWorld } from '../../node/testing/parties/party-world.ts'
import { run } from '../testing/in-process.ts'
import { mupib } from '../testing/programs.ts'

it('flush and status say what the bank has not paid, and why; the lists show the payment', async () => {
  const world = await PartyWorld.start()
  onTestFinished(() => world.close())
  const { dir } = (await world.auditor(10)).home
  const running = { pid: process.pid, startedAt: '', peerId: '', multiaddrs: [], http: world.urlOf('auditor') }
  writeRunFile(path.join(dir, 'run.json'), running)
  await world.till('kiosk')
  const wallet = await world.wallet('alice', 5)
  await wallet.withdraw(5)
  await wallet.pay({ vendor: 'kiosk', item: 'newspaper', price: 5n })
  for (const command of ['flush', 'status']) {
    const { output } = await mupib('auditor', command, '--no-json', '--dir', dir)
    expect(output).toMatch(/^open transfers +1 \(no_account\)\nopen redemptions +0$/m)
    expect(output).not.toContain('nothing is open')
  }
  for (const [command, line] of [
    ['queue', /^alice .* 10 +0 +0 +0 +- +1$/m],
    ['blocks', / 1 +decided +1 +5 +11:5 01:0 10:0 00:0 /],
    ['books', /^kiosk +1 +5 +4 +4 +4$/m],
    ['trust', /^alice .* 10 +neutral +1$/m],
    ['trust alice --explain', /^ +1 +auditor +\d+ +0 +0 /m],
    ['risk', /^bank +0 +none$/m],
    ['risk alice', /^ +1 +1 of 1 +5 +0 +4 +1 +5 +0 +-1 +0 +-1$/m],
  ] as const) {
    const { output } = await run('auditor', ...command.split(' '), '--no-json', '--dir', dir)
    expect(output).toMatch(line)
    expect(output).not.toMatch(/undefined|NaN|object/)
  }
})

it('lists blocks in pages, each block once', async () => {
  const world = await AuditorWorld.start()
  onTestFinished(() => world.close())
  const auditor = await world.auditor({})
  world.onClose(() => auditor.close())
  const users = [await world.user(1_500), await world.user(1_500)]
  for (const user of users)
    for (const tokens of partsOf(user.tokens, 500)) {
      await world.buy(auditor, user, tokens)
      await auditor.queues.flush()
    }
  const { blocks } = localCalls(auditorOperations, auditor)
  expect(await blocks()).toHaveLength(4)
  const keys = users.map(({ key }) => key).sort()
  expect(await allBlocks(after => blocks({ after }))).toMatchObject(
    keys.flatMap(user => [1, 2, 3].map(number => ({ user, number }))),
  )
  await expect(blocks({ after: 'alice' })).rejects.toMatchObject({ code: 'bad_input' })
})

it.for([
  ['the ledger refuses a block', /^refused blocks +1$/m],
  ['the bank has lost its account', /^bank +has lost the auditor's account/m],
] as const)('flush fails if %s, although no order is open', async ([what, line]) => {
  // A recovery brings noted accounts back, so only a bank that opened the account before its notes can lose it.
  const noting = vi.spyOn(NoteStore.prototype, 'put').mockReturnValue([])
  onTestFinished(() => noting.mockRestore())
  const world = await AuditorWorld.start()
  onTestFinished(() => world.close())
  const auditor = await world.auditor({ trust: { w0: 10 } })
  world.onClose(() => auditor.close())
  const user = await world.user(4)
  await world.buy(auditor, user, user.tokens)
  await auditor.outbox.settled()
  const { dir, certificate } = auditor.home
  if (what === 'the ledger refuses a block') world.net.ledger.passTo(certificate.facts.notAfter + 1)
  else {
    await auditor.flush()
    await world.restartBank(wipe, true)
  }
  const http = await world.serveAuditor(auditor)
  writeRunFile(path.join(dir, 'run.json'), { pid: process.pid, startedAt: '', peerId: '', multiaddrs: [], http })
  const flushed = await run('auditor', 'flush', '--no-json', '--dir', dir)
  expect(flushed).toMatchObject({ exitCode: 1, output: expect.stringMatching(line) })
})
