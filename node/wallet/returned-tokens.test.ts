// A wallet that is an old copy, and lacks a return.
import { afterEach, expect, it, onTestFinished, vi } from 'vitest'
import { toHex } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import { keepCopy, restoreCopy } from '../testing/parties/homes.ts'
import { PartyWorld } from '../testing/parties/party-world.ts'
import { Counterparties } from './counterparties.ts'

afterEach(() => vi.restoreAllMocks())

/** Returns a wallet with ten tokens, and a function that replaces it by a copy from now. */
async function setUp() {
  const world = await PartyWorld.start()
  onTestFinished(() => world.close())
  const auditor = await world.auditor(100)
  await world.till('kiosk')
  const first = await world.wallet('alice', 10)
  await first.withdraw(10)
  await first.close()
  const { dir, store } = first.home
  keepCopy(store)
  const wallet = await world.openWallet(dir)
  async function restore() {
    await wallet.close()
    restoreCopy(store)
    return world.openWallet(dir)
  }
  return { world, auditor, wallet, restore }
}

const silenceBank = () =>
  vi.spyOn(Counterparties.prototype, 'bank').mockRejectedValue(new MupibError('unreachable', 'no answer'))
const buy = async wallet => (await wallet.pay({ vendor: 'kiosk', item: 'lamp', price: 6n })).entry

it('is not charged for returned tokens while its bank is silent, because the auditor declines them', async () => {
  const { auditor, wallet, restore } = await setUp()
  await wallet.returnTokens()
  const copy = await restore()
  silenceBank()
  expect(await buy(copy)).toMatchObject({ state: 'declined', authorization: { statement: { reason: 'token_spent' } } })
  await auditor.flush()
  expect(auditor.trustTracker.trustState(toHex(copy.home.key.publicKey)).gamma).toBe(0)
  expect(copy.balance()).toMatchObject({ tokens: 0, unchecked: 10 })
})

it('can pay with the tokens of a return that never reached the bank', async () => {
  const { wallet, restore } = await setUp()
  silenceBank()
  expect(await wallet.returnTokens()).toMatchObject([{ problem: { code: 'unreachable' } }])
  expect((await buy(await restore())).state).toBe('delivered')
})

it('gets its money back although the auditor never answers the report of the return', async () => {
  const { world, wallet } = await setUp()
  const ask = Counterparties.prototype.auditor
  vi.spyOn(Counterparties.prototype, 'auditor').mockImplementation(function (name, call) {
    return call[1] === '/returns' ? new Promise(() => {}) : ask.call(this, name, call)
  })
  expect(await wallet.returnTokens()).toMatchObject([{ entry: { refunded: 10 }, problem: undefined }])
  expect(world.moneyOf(wallet)).toBe(10n)
})
