// Today's program on what business-history.ts has stored, which also explains the amounts. All clocks are set back to the
// time at which it was stored, so that its tab is still open.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { camtOf } from '../../cli/bank/wires/testing/statements.ts'
import { eventually } from '../../node/testing/waiting.ts'
import { businessFolder, buyQuote, quotePaywall } from './business-history.ts'
import { read, withUpstream, write } from './history-parts.ts'
import { lastingFields } from './testing/lasting-fields.ts'
import { startPastNetwork } from './testing/past-network.ts'
import { releasesAfter } from './testing/tested-releases.ts'

const releases = releasesAfter('7235c2e', 'ebb2ebd')

describe.each(releases)('the members, statements and tabs of %s', release => {
  let [mupib, stock, close] = []
  const run = command => mupib.run(command)
  const balances = async () =>
    Object.fromEntries((await run('bank accounts')).map(({ role, balance }) => [role, balance]))

  beforeAll(async () => {
    ;({ mupib, stock, close } = await startPastNetwork(release, businessFolder))
    // The services may have other ports now.
    for (const member of ['ann', 'shop', 'unpaid'])
      fs.copyFileSync(path.join(mupib.folder, '.mupib/services.json'), path.join(mupib.folder, member, 'services.json'))
  }, 120_000)

  afterAll(() => close?.())

  it('has every account, wire, payout and tab that the release reported', async () => {
    for (const { command, output } of stock.answers)
      expect(await run(command), command).toMatchObject(lastingFields(output))
    expect(await run('bank payouts')).toMatchObject([{ name: 'shop', amount: '2', state: 'pending' }])
    expect(await run('bank applications --out applications.json')).toMatchObject({ unpaid: 1 })
  })

  it('finds the account of a payer whose credit the release has booked', async () => {
    expect(await run('bank accounts sender')).toContainEqual(expect.objectContaining({ role: 'user' }))
  })

  it('takes the kept statements, batches and decisions for repeats', async () => {
    const before = await balances()
    const kept = fs.readdirSync(path.join(mupib.folder, 'kept')).filter(file => file !== 'certificates.json')
    await run(`bank import ${kept.map(file => `kept/${file}`).join(' ')}`)
    expect(await balances()).toEqual(before)
    expect(await run('bank payout --batch second --out kept/payout-second.xml --yes')).toMatchObject({ repeated: true })
  })

  it('sees the pending payout paid, and assigns the credit that waits', async () => {
    const [[payout], [credit]] = [await run('bank payouts'), await run('bank unmatched')]
    const entries = [{ amount: -2, endToEndId: payout.id }]
    write(mupib, 'next.xml', camtOf([{ id: '2027-01-03', date: '2027-01-03', opening: 2_750, entries }]))
    await run('bank import next.xml')
    await run(`bank assign ${credit.id} shop --decisions kept/decisions.json`)
    expect(await run('bank payouts second')).toMatchObject([{ state: 'paid' }])
    expect(await balances()).toMatchObject({ vendor: '500' })
  })

  it('goes on in the open tab, and settles the calls of both versions', async () => {
    const { port } = new URL(read(mupib, 'seller.json').origin)
    const { channel } = (await run('channel show --dir ann')).find(({ state }) => state === 'open')
    await withUpstream('{"quote":2}', upstream =>
      mupib.whileServing(`${quotePaywall} --upstream ${upstream} --port ${port}`, async origin => {
        for (let call = 0; call < 4; call++) await run(buyQuote(origin))
        expect(await run(`channel close ${channel} --dir ann`)).toMatchObject({ paid: '3' })
      }),
    )
    expect(await run('channel show --dir ann')).toMatchObject([{ spent: '1.2' }, { spent: '2.4', state: 'settled' }])
    await eventually(async () => expect(await balances()).toMatchObject({ user: '2295', vendor: '503' }), 30_000)
    expect(await run('bank books')).toMatchObject({ check: { holds: true }, own: { escrow: '0', unmatched: '0' } })
  })
})
