import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { run } from '../../../cli/testing/in-process.ts'
import { toHex } from '../../../proto/bytes.ts'
import { certificateToText } from '../../../proto/payment/certificate-text.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { identityOf } from '../../party/party-home.ts'
import { ownService } from '../../platform/http/client.ts'
import { decideBlock, endMember, openAccount } from '../../testing/parties/bank.ts'
import { payWith, wipe } from '../../testing/parties/homes.ts'
import { PartyWorld } from '../../testing/parties/party-world.ts'
import { eventually } from '../../testing/waiting.ts'
import { Bank } from '../bank.ts'

let world: PartyWorld
beforeEach(async () => {
  world = await PartyWorld.start({ moreAuditors: ['auditor-2'], timing: { idleMs: 100 } })
})
afterEach(() => world.close().finally(() => vi.restoreAllMocks()))

const post = (route: string, body: object) =>
  ownService(identityOf(world.bank.home), world.urlOf('bank'))('POST', route, body)

const redeem = () => post('/redemptions/ended', { auditor: 'auditor', after: 0 })

it('a bank without its store pays an ended auditor and its vendors again, once', async () => {
  const auditor = await world.auditor(100)
  const { key: kiosk } = await openAccount(world.bank, world.net, 'vendor', 'kiosk')
  await world.till('kiosk')
  const wallet = await world.wallet('alice', 10)
  await wallet.withdraw(10)
  const serial = `bank-${(await world.bank.publications()).at(-1)!.publication}-0`
  await wallet.pay({ vendor: 'kiosk', item: 'newspaper', price: 10n })
  await auditor.flush()
  await expect(redeem()).rejects.toMatchObject({ code: 'bad_input' })
  endMember(world.net, 'auditor')
  await world.restartBank(wipe, true)

  await post('/accounts', { certificate: certificateToText(auditor.home.certificate) })
  expect([await redeem(), await redeem()]).toMatchObject([{ blocks: 1, amount: '10' }, { blocks: 0 }])
  expect(await world.bank.tokenStates(wallet.home.key.publicKey, [serial])).toEqual({ [serial]: 'consumed' })
  await eventually(() => expect(world.bank.account(toHex(kiosk.publicKey)).balance).toBe(8n), 15_000)
})

it('the command reads the ledger to its end, and passes over unsigned payments and other auditors', async () => {
  const { bank, net } = world
  await openAccount(bank, net, 'auditor', 'auditor', 0, keyOf('auditor'))
  const { key } = await openAccount(bank, net, 'user', 'alice', 3)
  const { tokens } = await bank.issueFinal({ holder: key.publicKey, count: 3 })
  const pay = (index: number) => payWith(net.ledger.network, key, [tokens[index]!])
  decideBlock(net.ledger, key, [{ ...pay(0), signature: new Uint8Array(64) }])
  decideBlock(
    net.ledger,
    key,
    [pay(1)],
    false,
    bank.home.members.current('auditor', 'auditor-2', Date.now()).fingerprint,
  )
  decideBlock(net.ledger, key, [pay(2)])
  endMember(net, 'auditor')
  await bank.close()
  vi.spyOn(Bank.prototype, 'redeemEnded').mockResolvedValueOnce({ reached: 1, height: 2, blocks: 1, amount: 100n })
  const { output } = await run('bank', 'redeem-ended', 'auditor', '--dir', bank.home.dir, '--quiet')
  expect(JSON.parse(output)).toEqual({ blocks: 2, amount: '101' })
})
