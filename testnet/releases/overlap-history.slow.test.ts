// Today's program on what overlap-history.ts has stored, which also explains the amounts.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { camtOf } from '../../cli/bank/wires/testing/statements.ts'
import { write } from './history-parts.ts'
import { missingStatement, overlapFolder } from './overlap-history.ts'
import { lastingFields } from './testing/lasting-fields.ts'
import { startPastNetwork } from './testing/past-network.ts'
import { releasesAfter } from './testing/tested-releases.ts'

const releases = releasesAfter('7235c2e', 'ebb2ebd', 'df65430')

describe.each(releases)('the overlaps, the gap and the correction of %s', release => {
  let past
  const run = command => past.mupib.run(command)
  const balances = async () =>
    Object.fromEntries((await run('bank accounts')).map(({ name, balance }) => [name, balance]))

  beforeAll(async () => {
    past = await startPastNetwork(release, overlapFolder)
  }, 120_000)

  afterAll(() => past?.close())

  it('has every account and wire that the release reported', async () => {
    for (const { command, output } of past.stock.answers)
      expect(await run(command), command).toMatchObject(lastingFields(output))
    expect(await run('bank books')).toMatchObject({ realAccount: { gaps: [{ amount: '700' }], corrections: [{}] } })
  })

  it('takes the kept files for repeats', async () => {
    const kept = fs.readdirSync(path.join(past.mupib.folder, 'kept'))
    await run(`bank import ${kept.map(file => `kept/${file}`).join(' ')}`)
    expect(await balances()).toMatchObject({ eve: '2700', max: '1000' })
    expect(await run('bank unmatched')).toEqual([])
  })

  it('closes the gap without crediting again what was deposited by hand', async () => {
    await run(`bank import ${missingStatement}`)
    expect(await run('bank unmatched')).toMatchObject([{ amount: '700', reason: 'late' }])
    expect(await balances()).toMatchObject({ eve: '2700' })
  })

  it('books the next day', async () => {
    const entries = [{ amount: -50, bankReference: 'R6' }]
    write(past.mupib, 'next.xml', camtOf([{ id: 'friday', date: '2027-01-08', opening: 3_700, entries }]))
    await run('bank import next.xml')
    expect(await run('bank books')).toMatchObject({
      check: { holds: true },
      realAccount: { closingBalance: '3650', gaps: [] },
    })
  })
})
