// Today's program on what office-history.ts has stored, which also explains the amounts.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { eventually } from '../../node/testing/waiting.ts'
import { read } from './history-parts.ts'
import { bankBackup, keptStatement, officeFolder } from './office-history.ts'
import { lastingFields } from './testing/lasting-fields.ts'
import { startPastNetwork } from './testing/past-network.ts'
import { releasesAfter } from './testing/tested-releases.ts'

const releases = releasesAfter('7235c2e', 'ebb2ebd', 'df65430', 'e5f6165')

describe.each(releases)('the notes, the acts of office and the block in flight of %s', release => {
  let past
  const run = command => past.mupib.run(command)
  const at = file => path.join(past.mupib.folder, file)
  const balances = async () =>
    Object.fromEntries((await run('bank accounts')).map(({ name, balance }) => [name, balance]))
  const expectFrozen = async () =>
    expect(await past.mupib.fail('bank debit gus 1')).toMatchObject({ error: { code: 'account_frozen' } })

  beforeAll(async () => {
    past = await startPastNetwork(release, officeFolder)
  }, 120_000)

  afterAll(() => past?.close())

  it('has the accounts, the pardon and the charter that the release reported', async () => {
    for (const { command, output } of past.stock.answers)
      expect(await run(command), command).toMatchObject(lastingFields(output))
    expect(await balances()).toMatchObject({ fay: '570', gus: '100' })
    expect(await run('auditor trust mallory')).toMatchObject({ pardons: [{ reason: 'case-2' }] })
    await expectFrozen()
  })

  it('decides the block that was in flight, and delivers the payment that waited for it', async () => {
    const [{ digest, state }] = read(past.mupib, 'in-flight.json')
    expect(state).toBe('awaited')
    await run('auditor flush')
    const [block, ...others] = await run('auditor blocks ida')
    expect([block.digest, block.tokens.map(({ verdict }) => verdict), others]).toEqual([
      digest,
      Array(10).fill('11'),
      [],
    ])
    await run('user recover --user ida')
    expect(await run('user balance --user ida')).toMatchObject({ tokens: 10, open: 0, totals: { spent: 10 } })
  })

  it('admits a user of the new authority, who pays a vendor', async () => {
    for (const command of [
      'user create joe',
      'bank open joe',
      'bank deposit joe 9',
      'user withdraw --user joe --count 9',
    ])
      await run(command)
    expect(await run('user pay --user joe --vendor vendor-1 --item tea --price 2')).toMatchObject({
      state: 'delivered',
    })
    await run('auditor flush')
    expect(await run('auditor books --reconcile')).toMatchObject({ holds: true })
  })

  it("restores the release's backup of the bank from the notes of both versions", async () => {
    const before = await balances()
    await run('testnet kill bank')
    fs.rmSync(at('.mupib/bank/store'), { recursive: true })
    fs.cpSync(at(`${bankBackup}/store`), at('.mupib/bank/store'), { recursive: true })
    await past.mupib.whileServing('bank serve --recover', async () => {
      await run(`bank import ${keptStatement}`)
      await eventually(() => run('auditor flush'), 60_000, 1_000)
      expect(await balances()).toEqual(before)
      await expectFrozen()
      expect(await run('bank books')).toMatchObject({ check: { holds: true } })
    })
  }, 180_000)
})
