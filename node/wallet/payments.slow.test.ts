// Payments between a wallet, a till, the real auditor and the real bank.

import * as fs from 'node:fs'
import { type IncomingMessage, Server } from 'node:http'
import * as path from 'node:path'
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { backUp, createWallet, restoreWallet, withWallet } from '../../cli/wallet/operations.ts'
import { toHex } from '../../proto/bytes.ts'
import { sodium } from '../../proto/crypto/sodium.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Auditor } from '../auditor/auditor.ts'
import { SpentTokens } from '../auditor/authorization/spent-tokens.ts'
import { CertificateChecks } from '../platform/http/identity.ts'
import { atMost } from '../platform/runtime/timers.ts'
import { copyStore, type LevelDatabase } from '../platform/storage/level-database.ts'
import { createMemoryDatabase, type MemoryDatabase } from '../platform/storage/memory-database.ts'
import { openAccount } from '../testing/parties/bank.ts'
import { restoreCopy, userKey, wipe } from '../testing/parties/homes.ts'
import { loseReplies } from '../testing/parties/lost-replies.ts'
import { PartyWorld } from '../testing/parties/party-world.ts'
import { dyingAt, kept } from '../testing/parties/stores.ts'
import { atOneMoment, eventually } from '../testing/waiting.ts'
import { Counterparties } from './counterparties.ts'
import type { Withdrawal } from './entries.ts'
import { beginReturns } from './returns.ts'
import { WalletState } from './state.ts'
import { WalletStore } from './store.ts'
import type { WalletCore } from './wallet.ts'

const worlds: PartyWorld[] = []

afterEach(async () => {
  for (const world of worlds.splice(0)) {
    world.net.ledger.isHolding = false
    world.net.ledger.release()
    await world.close()
  }
})

async function setUp(w0: number, timing = {}, settings = {}): Promise<{ world: PartyWorld; auditor: Auditor }> {
  const world = await PartyWorld.start({ timing })
  worlds.push(world)
  const auditor = await world.auditor(w0, 10_000, 'auditor', settings)
  await openAccount(world.bank, world.net, 'vendor', 'kiosk')
  await openAccount(world.bank, world.net, 'vendor', 'cafe')
  return { world, auditor }
}

const newspaper = (vendor: string, price: bigint) => ({ vendor, item: 'newspaper', price })
const tokensOf = (wallet: WalletCore): unknown => wallet.balance().tokens

/** What a wallet can begin, by the route that it calls. */
const calls: Record<string, (wallet: WalletCore) => Promise<unknown>> = {
  payments: wallet => wallet.pay(newspaper('kiosk', 1n)),
  withdrawals: wallet => wallet.withdraw(1),
  returns: wallet => wallet.returnTokens(1),
}

it('a wallet sends no payment, order or return that is not on its disk', async () => {
  const { world } = await setUp(20)
  await world.till('kiosk')
  const asked = [vi.spyOn(Counterparties.prototype, 'vendor'), vi.spyOn(Counterparties.prototype, 'bank')]
  onTestFinished(() => void vi.restoreAllMocks())
  for (const [route, call] of Object.entries(calls)) {
    const wallet = await world.wallet(route, 2)
    await wallet.withdraw(1)
    vi.spyOn(wallet.state.store, 'write').mockRejectedValue(new MupibError('disk_full', 'no space'))
    for (const spy of asked) spy.mockClear()
    await expect(call(wallet)).rejects.toMatchObject({ code: 'disk_full' })
    expect(asked.flatMap(({ mock }) => mock.calls.map(([, [, path]]) => path.split('?')[0]))).not.toContain(`/${route}`)
  }
})

it('nor does a recovery send what another call is still writing', async () => {
  const { world } = await setUp(20)
  const wallet = await world.wallet('alice', 2)
  let recovering: Promise<unknown> | undefined
  vi.spyOn(wallet.state.store, 'write').mockImplementation(async () => {
    recovering ??= wallet.recover().catch(() => {})
    await atMost(300, recovering)
    throw new MupibError('disk_full', 'no space')
  })
  await expect(wallet.withdraw(1)).rejects.toMatchObject({ code: 'disk_full' })
  await recovering
  expect(world.moneyOf(wallet)).toBe(2n)
})

it('a wallet reports no outcome that is not on its disk', async () => {
  const { world } = await setUp(20)
  await world.till('kiosk')
  for (const [name, call] of Object.entries(calls)) {
    // a withdrawal has two writes, and so has each of these
    const wallet = await world.wallet(name, 2, {}, dyingAt(createMemoryDatabase(), 4, false))
    await wallet.withdraw(1)
    const outcome = await call(wallet).catch(problem => ({ problem }))
    expect([outcome].flat(), name).toMatchObject([{ problem: { code: 'stopped' } }])
  }
})

describe('a payment at the real auditor', () => {
  it('gets its receipt from a vendor that has a new key since its offer', async () => {
    const { world } = await setUp(20)
    const kiosk = await world.till('kiosk')
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(10)
    await wallet.pay(newspaper('kiosk', 1n))
    await kiosk.stop()
    expect((await wallet.pay(newspaper('kiosk', 1n))).entry.state).toBe('open')
    const { till } = await world.withNewKey(kiosk)
    expect((await wallet.recover()).outcomes).toMatchObject([
      { problem: undefined, entry: { state: 'delivered', vendor: { publicKey: till.home.key.publicKey } } },
    ])
  })

  it('is delivered at once, or after the verdict that it waits for, and the vendor is paid', async () => {
    const { world } = await setUp(4)
    const kiosk = await world.till('kiosk')
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(10)
    expect(await wallet.pay(newspaper('kiosk', 3n))).toMatchObject({
      entry: { state: 'delivered', authorization: { statement: { answer: 'approved', block: 0 } } },
    })
    world.net.ledger.isHolding = true
    const paying = wallet.pay(newspaper('kiosk', 2n))
    await eventually(() => expect(kiosk.till.status()).toMatchObject({ waiting: 1 }))
    expect(wallet.balance()).toMatchObject({ tokens: 5, pledged: 2 })
    world.net.ledger.release()
    expect((await paying).entry).toMatchObject({ state: 'delivered', authorization: { statement: { block: 1 } } })
    const account = toHex(kiosk.till.home.key.publicKey)
    // 5 tokens settled, a fifth withheld
    await eventually(() => expect(world.bank.account(account).balance).toBe(4n), 10_000)
  })

  it('costs no more calls, signatures, checks and synced writes than it has to', async () => {
    const { world, auditor } = await setUp(100)
    const disks = [createMemoryDatabase(), createMemoryDatabase()] as const
    await world.till('kiosk', {}, kept(disks[0]))
    const wallet = await world.wallet('alice', 20, {}, kept(disks[1]))
    await wallet.withdraw(20)
    // the parties get to know each other
    await wallet.pay(newspaper('kiosk', 5n))
    await auditor.outbox.settled()
    const store = auditor.context.store.database as LevelDatabase
    const before = store.batchNumber
    const [signed, verified] = [
      vi.spyOn(sodium!, 'crypto_sign_detached'),
      vi.spyOn(sodium!, 'crypto_sign_verify_detached'),
    ]
    const emitted = vi.spyOn(Server.prototype, 'emit')
    const written = disks.map(disk => vi.spyOn(disk, 'write'))
    await wallet.pay(newspaper('kiosk', 5n))
    await auditor.outbox.settled()
    // news of members are asked for all the time, whether anybody buys or not
    const calls = (emitted.mock.calls as unknown[][])
      .flatMap(([event, request]) => (event === 'request' ? [(request as IncomingMessage).url!] : []))
      .filter(url => !url.startsWith('/members'))
    // payment, presentation, authorization, transfer, receipt
    expect(signed).toHaveBeenCalledTimes(5)
    // each of them by whom it is for, the payment by the auditor as well, the authorization by the user; and five tokens
    expect(verified).toHaveBeenCalledTimes(12)
    expect(calls).toEqual(['/payments?wait=1', expect.stringMatching(/^\/payments\?newest=[0-9a-f]+$/), '/transfers'])
    // what each party signs, and what it is told
    expect(written.map(write => write.mock.calls.length)).toEqual([2, 2])
    expect(store.batchNumber - before).toBe(2)
    vi.restoreAllMocks()
  })

  it('is refused once if the price has changed, and the next one is for the new price', async () => {
    const { world } = await setUp(100)
    const { till } = await world.till('kiosk', { prices: { coffee: '3' } })
    const wallet = await world.wallet('alice', 20)
    await wallet.withdraw(20)
    const coffee = { vendor: 'kiosk', item: 'coffee' }
    expect((await wallet.pay(coffee)).entry.state).toBe('delivered')
    const prices = till.home.own.prices as Map<string, bigint>
    prices.set('coffee', 4n)
    expect(await wallet.pay(coffee)).toMatchObject({ entry: { state: 'open' }, problem: { code: 'refused' } })
    expect((await wallet.pay(coffee)).entry).toMatchObject({ state: 'delivered', payment: { details: { price: 4n } } })
  })

  it('waits for other commands that pay from the same wallet', async () => {
    const { world } = await setUp(10)
    await world.till('kiosk')
    const wallet = await world.wallet('alice', 3)
    await wallet.withdraw(3)
    await wallet.close()
    const states: string[] = []
    const pay = () =>
      withWallet(wallet.home.dir, undefined, async again => {
        states.push((await again.pay(newspaper('kiosk', 1n))).entry.state)
      })
    await Promise.all([pay(), pay(), pay()])
    expect(states).toEqual(['delivered', 'delivered', 'delivered'])
  })

  it('takes a thousand tokens in one', async () => {
    const { world } = await setUp(50)
    await world.till('kiosk')
    const wallet = await world.wallet('alice', 1_000)
    await wallet.withdraw(1_000)
    expect((await wallet.pay(newspaper('kiosk', 1_000n))).entry.state).toBe('delivered')
    expect(wallet.balance()).toMatchObject({ tokens: 0, pledged: 0, totals: { spent: 1_000 } })
  })

  it('that is rejected gives its tokens back, and the valid ones buy elsewhere', async () => {
    const { world } = await setUp(4, {}, { declineSpent: false })
    await world.till('kiosk')
    await world.till('cafe')
    const disk = createMemoryDatabase()
    const first = await world.wallet('alice', 4, {}, kept(disk))
    await first.withdraw(4)
    // somebody uses a second copy of the wallet beside the first, which is the fraud that holders in tokens reveal
    const copy = await world.openWallet(first.home.dir, kept((disk as MemoryDatabase).snapshot()))
    // the copy asks only once whether its store is old, and at that time it was not
    await expect(copy.pay(newspaper('cafe', 9n))).rejects.toMatchObject({ code: 'insufficient_tokens' })
    expect((await first.pay(newspaper('kiosk', 2n))).entry.state).toBe('delivered')
    const { entry } = await copy.pay(newspaper('cafe', 4n))
    expect(entry).toMatchObject({ state: 'declined', authorization: { statement: { answer: 'declined', block: 1 } } })
    expect(entry.authorization?.statement.reason).not.toBe('')
    expect(tokensOf(copy)).toBe(4)
    // the rejection released them, so the first copy still has the two valid ones
    expect((await first.pay(newspaper('cafe', 2n))).entry.state).toBe('delivered')
  })

  it('is not queued any more once its holder was told so, whatever the vendor presents', async () => {
    const { world } = await setUp(10)
    const kiosk = await world.till('kiosk', { services: 'own-services.json' })
    await world.till('cafe')
    const wallet = await world.wallet('alice', 3)
    await wallet.withdraw(3)
    // a later deadline would keep the tokens from the wallet for longer than the network allows
    for (const deadlineMs of [0, 86_400_000])
      await expect(wallet.pay({ ...newspaper('kiosk', 3n), deadlineMs })).rejects.toMatchObject({ code: 'usage' })
    // the vendor accepts it, but has no address of the auditor
    const { entry } = await atOneMoment(() => wallet.pay({ ...newspaper('kiosk', 3n), deadlineMs: 600 }))
    expect(entry.state).toBe('open')
    await eventually(async () => {
      const { outcomes } = await wallet.recover()
      expect(outcomes[0]?.entry).toMatchObject({
        state: 'declined',
        authorization: { statement: { answer: 'not_queued' } },
      })
    }, 10_000)
    expect((await wallet.pay(newspaper('cafe', 3n))).entry.state).toBe('delivered')
    fs.copyFileSync(wallet.home.servicesFile, kiosk.till.home.servicesFile)
    await eventually(async () => expect(await kiosk.till.sales()).toMatchObject([{ state: 'refused' }]), 10_000)
  })

  it('gives its tokens back if only the wallet has its approval, and the auditor loses its store', async () => {
    const world = await PartyWorld.start({ timing: { driftMs: 1, idleMs: 100 } })
    worlds.push(world)
    // without money, so that no transfer shows the approval
    await world.auditor(20, 0)
    await openAccount(world.bank, world.net, 'vendor', 'kiosk')
    const kiosk = await world.till('kiosk')
    const wallet = await world.wallet('alice', 5)
    await wallet.withdraw(5)
    const losing = loseReplies()
    const { digest } = (await wallet.pay({ ...newspaper('kiosk', 5n), deadlineMs: 1_000 })).entry
    await kiosk.stop()
    losing.mockRestore()
    // the second time, the auditor repeats its approval
    for (const _ of [1, 2]) expect((await wallet.recover()).outcomes).toMatchObject([{ entry: { state: 'claim' } }])
    await world.restartAuditor(wipe, true)
    const { till } = await world.till('kiosk')
    await eventually(() => expect(till.sale(digest).reason).toBe('store_lost'), 10_000)
    expect((await wallet.recover()).outcomes).toMatchObject([{ entry: { state: 'declined' } }])
    await wallet.close()
    const again = await world.openWallet(wallet.home.dir)
    expect(again.balance()).toMatchObject({ tokens: 5, open: 0 })
    expect((await again.pay(newspaper('kiosk', 5n))).entry.state).toBe('delivered')
  })
})

describe('killed anywhere', () => {
  it('a till delivers once, and a wallet spends once', async () => {
    const { world, auditor } = await setUp(3)
    const places = [1, 2, 3].flatMap(write => [false, true].map(reaches => ({ write, reaches })))
    for (const [i, { write, reaches }] of places.entries()) {
      const where = JSON.stringify({ write, reaches })
      const name = `shop-${i}`
      await openAccount(world.bank, world.net, 'vendor', name)
      const [till, purse] = [createMemoryDatabase(), createMemoryDatabase()]
      const dying = await world.till(name, {}, dyingAt(till, write, reaches))
      void dying.till.failed.catch(() => dying.stop())
      // all writes after the two of the withdrawal: the pledge and the outcome
      const user = `user-${i}`
      const before = await world.wallet(user, 3, {}, dyingAt(purse, Math.min(write + 2, 4), reaches))
      await before.withdraw(3)
      await Promise.race([before.pay(newspaper(name, 3n)), dying.till.failed]).catch(() => {})
      await before.close()
      await dying.stop()
      await world.till(name, {}, kept(till))
      const wallet = await world.wallet(user, 0, {}, kept(purse))
      await eventually(async () => {
        await wallet.recover()
        expect(wallet.state.openEntries, where).toEqual([])
      }, 10_000)
      if (tokensOf(wallet) === 3) expect((await wallet.pay(newspaper(name, 3n))).entry.state, where).toBe('delivered')
      expect(wallet.balance(), where).toMatchObject({ tokens: 0, pledged: 0, totals: { received: 3, spent: 3 } })
    }
    expect(await auditor.accusations.all()).toEqual([])
  })
})

describe('a wallet whose folder is an old copy', () => {
  /** Returns a wallet with ten tokens that lacks what it did `since`. */
  async function oldCopy(since: (wallet: WalletCore) => Promise<unknown>): Promise<WalletCore> {
    const { world } = await setUp(8)
    await world.till('kiosk')
    const wallet = await world.wallet('alice', 20)
    await wallet.withdraw(10)
    const { dir, store, network } = wallet.home
    await copyStore(store, `${store}.old`, Buffer.from(network, 'hex'))
    await since(wallet)
    await wallet.close()
    restoreCopy(store)
    return world.openWallet(dir)
  }

  it('does not pay with tokens that were given back since, also if older ones were pledged then', async () => {
    const old = await oldCopy(async wallet => {
      await wallet.state.apply({
        type: 'pledge',
        to: 'ab'.repeat(32),
        tokens: wallet.state.tokensIn('free').slice(0, 1),
      })
      await wallet.returnTokens(1)
    })
    await expect(old.pay(newspaper('kiosk', 3n))).rejects.toMatchObject({ code: 'store_behind' })
  })

  it('does not offer used tokens again after they were declined', async () => {
    // The auditor misses the return, so only the ledger's verdict shows that the tokens are used.
    const missed = vi.spyOn(SpentTokens.prototype, 'noteReturned').mockReturnValue({ operations: [] })
    const old = await oldCopy(wallet => wallet.returnTokens(3)).finally(() => missed.mockRestore())
    vi.spyOn(worlds[0]!.bank, 'tokenStates').mockRejectedValueOnce(new MupibError('timeout', 'too slow'))
    expect(await old.pay(newspaper('kiosk', 8n))).toMatchObject({ entry: { state: 'declined' } })
    await expect(old.pay(newspaper('kiosk', 8n))).rejects.toMatchObject({ code: 'store_behind' })
  })

  it('does not give back tokens that were spent since', async () => {
    const old = await oldCopy(wallet => wallet.pay(newspaper('kiosk', 3n)))
    await expect(old.returnTokens()).rejects.toMatchObject({ code: 'store_behind' })
    await expect(old.returnTokens()).rejects.toThrow('10 are unchecked')
  })

  it('is not opened with another key, whose payments could not spend its tokens', async () => {
    const { home, state } = await oldCopy(async () => {})
    const opening = WalletState.open({ ...home, key: userKey('another') }, state.store)
    await expect(opening).rejects.toMatchObject({ code: 'bad_key' })
  })

  it('finds out when it recovers', async () => {
    const old = await oldCopy(wallet => wallet.pay(newspaper('kiosk', 3n)))
    expect((await old.recover(true)).problem).toMatchObject({ code: 'too_early' })
    expect(old.balance()).toMatchObject({ tokens: 0, unchecked: 10 })
  })

  it('gets the tokens of a withdrawal that it lacks, and doubts them all', async () => {
    const old = await oldCopy(wallet => wallet.withdraw(10))
    expect((await old.recover(true)).problem).toMatchObject({ code: 'too_early' })
    expect(old.balance()).toMatchObject({ tokens: 0, unchecked: 20 })
  })

  it('doubts them also if it was restored once before', async () => {
    const old = await oldCopy(wallet => wallet.withdraw(10))
    await old.state.treatAsRestored(2)
    await old.state.apply({ type: 'check', free: old.state.tokensIn('unchecked'), used: [] })
    await old.recover()
    expect(old.balance()).toMatchObject({ tokens: 0, unchecked: 20 })
  })

  it('is not what an order of the bank’s operator shows', async () => {
    const wallet = await oldCopy(({ home }) => worlds[0]!.bank.issueFinal({ holder: home.key.publicKey, count: 1 }))
    expect((await wallet.recover(true)).problem).toBeUndefined()
    expect(wallet.balance()).toMatchObject({ tokens: 10, unchecked: 0 })
  })

  it('hears its bank although its auditor is away', async () => {
    const old = await oldCopy(wallet => {
      worlds[0]!.address('auditor', 'http://127.0.0.1:9')
      return wallet.returnTokens(3, true)
    })
    await expect(old.returnTokens()).rejects.toMatchObject({ code: 'store_behind' })
  })

  it('is refunded for the unused tokens of a return that it signed unawares', async () => {
    const old = await oldCopy(wallet => wallet.returnTokens(3))
    await beginReturns(old, undefined)
    await old.recover()
    expect(old.balance()).toMatchObject({ returning: 0, open: 0, totals: { returned: 7, lost: 3 } })
  })

  it('pays no more once its bank has refused a return for a used token (U5)', async () => {
    const old = await oldCopy(wallet => wallet.returnTokens(3))
    vi.spyOn(worlds[0]!.bank, 'tokenStates').mockRejectedValueOnce(new MupibError('timeout', 'too slow'))
    expect(await old.returnTokens(1)).toMatchObject([{ entry: { refunded: 0 } }])
    await expect(old.pay(newspaper('kiosk', 8n))).rejects.toMatchObject({ fields: { unchecked: 9 } })
  })

  it('leaves tokens in the auditor’s queue out of such a return', async () => {
    const old = await oldCopy(async wallet => {
      await wallet.returnTokens(1)
      await wallet.pay(newspaper('kiosk', 3n))
    })
    await beginReturns(old, undefined)
    await old.recover()
    expect(old.balance()).toMatchObject({ unchecked: 3, open: 0, totals: { returned: 6, lost: 1 } })
  })

  it.each(['consumed', 'queued'])('gets its money back although its auditor calls every token %s', async lie => {
    const old = await oldCopy(wallet => wallet.returnTokens(3))
    const auditor = await worlds[0]!.scriptedAuditor()
    auditor.tokenState = () => lie
    await old.state.treatAsRestored(2)
    await old.checkRestored()
    await old.returnUnchecked()
    expect(worlds[0]!.moneyOf(old)).toBe(20n)
  })

  it('frees no token while its auditor may still hear of lost payments', async () => {
    const old = await oldCopy(async () => {})
    const auditor = await worlds[0]!.scriptedAuditor()
    auditor.tokenState = () => 'unsure'
    await old.state.treatAsRestored(2)
    await expect(old.checkRestored()).rejects.toMatchObject({ code: 'too_early' })
    expect(old.balance()).toMatchObject({ tokens: 0, unchecked: 10 })
  })

  it('frees no token on answers from before it was found old again', async () => {
    const old = await oldCopy(async () => {})
    const auditor = await worlds[0]!.scriptedAuditor()
    auditor.tokenState = () => 'unknown'
    await old.state.treatAsRestored(2)
    vi.spyOn(old.state, 'strandedPayments').mockImplementationOnce(() =>
      old.state.treatAsRestored(Date.now()).then(() => []),
    )
    await expect(old.checkRestored()).rejects.toMatchObject({ code: 'too_early' })
    expect(old.balance()).toMatchObject({ tokens: 0, unchecked: 10 })
  })

  it('is not what a refused order shows that somebody sent again', async () => {
    const wallet = await oldCopy(async () => {})
    const { bank } = worlds[0]!
    const issued = vi.spyOn(bank, 'issueFinal')
    await expect(wallet.withdraw(11)).rejects.toMatchObject({ code: 'insufficient_funds' })
    await wallet.returnTokens(1)
    await bank.issueFinal(issued.mock.calls[0]![0])
    await wallet.recover(true)
    expect(wallet.balance()).toMatchObject({ tokens: 20, unchecked: 0 })
  })

  it('asks its bank again once an open order has brought tokens', async () => {
    let order: Withdrawal
    const old = await oldCopy(async wallet => {
      await wallet.state.apply({ type: 'pledge', to: 'ab'.repeat(32), tokens: wallet.state.tokensIn('free') })
      order = await wallet.withdraw(10)
      await wallet.returnTokens()
    })
    await old.state.record({ ...order!, number: old.state.nextNumber(), publication: undefined })
    await expect(old.pay(newspaper('kiosk', 11n))).rejects.toMatchObject({ code: 'insufficient_tokens' })
    await old.recover()
    await expect(old.pay(newspaper('kiosk', 11n))).rejects.toMatchObject({ code: 'store_behind' })
  })

  it('signs nothing, finds out what it has left, and is charged with nothing', async () => {
    const { world, auditor } = await setUp(3, { paymentMs: 2_000 })
    await world.till('kiosk')
    const wallet = await world.wallet('alice', 20)
    const { dir } = wallet.home
    const copy = path.join(world.net.dir, 'copy')
    await wallet.withdraw(10)
    expect((await wallet.pay(newspaper('kiosk', 1n))).entry.state).toBe('delivered')
    await wallet.close()
    fs.cpSync(dir, copy, { recursive: true })
    const later = await world.openWallet(dir)
    expect((await later.pay(newspaper('kiosk', 3n))).entry.state).toBe('delivered')
    await later.withdraw(5)
    await later.close()
    fs.rmSync(dir, { recursive: true })
    fs.cpSync(copy, dir, { recursive: true })
    const old = await world.openWallet(dir)
    await expect(old.pay(newspaper('kiosk', 2n))).rejects.toMatchObject({ code: 'store_behind', hint: /recover/ })
    await eventually(async () => expect((await old.recover()).problem).toBeUndefined(), 10_000)
    expect((await old.pay(newspaper('kiosk', 2n))).entry.state).toBe('delivered')
    expect(old.balance()).toMatchObject({ tokens: 9 })
    expect(await auditor.accusations.all()).toEqual([])
  })
})

describe('a restored wallet', () => {
  it('takes over no store that was left in its folder', async () => {
    const { world } = await setUp(3)
    const wallet = await world.wallet('alice')
    const file = path.join(world.net.dir, 'alice.json')
    await backUp(wallet, file, undefined)
    await wallet.close()
    const { dir } = wallet.home
    for (const name of ['config.json', 'key.json']) fs.rmSync(path.join(dir, name))
    await expect(restoreWallet(file, dir, world.net.dir, undefined)).rejects.toThrow(/holds a wallet/)
    await expect(createWallet(world.net.dir, 'alice')).rejects.toThrow(/holds a wallet/)
    // nor does it leave one behind
    fs.rmSync(dir, { recursive: true })
    vi.spyOn(WalletStore.prototype, 'write').mockRejectedValueOnce(new Error('disk full'))
    await expect(restoreWallet(file, dir, world.net.dir, undefined)).rejects.toThrow('disk full')
    await restoreWallet(file, dir, world.net.dir, undefined)
  })

  it('learns from auditor and bank what was spent and given back since its backup', async () => {
    const { world } = await setUp(3, { paymentMs: 3_000 })
    await world.till('kiosk')
    // a payment for which the till has no time remains open, but this test is about payments that succeeded
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(10)
    const file = path.join(world.net.dir, 'alice.json')
    await backUp(wallet, file, undefined)
    // three tokens consumed by a decided block, two in the queue, one returned
    for (const price of [3n, 2n]) expect((await wallet.pay(newspaper('kiosk', price))).entry.state).toBe('delivered')
    await wallet.returnTokens(1)
    await wallet.close()
    const folder = path.join(world.net.dir, 'users', 'alice-2')
    await restoreWallet(file, folder, world.net.dir, undefined)
    const restored = await world.openWallet(folder)
    await eventually(async () => expect((await restored.recover()).problem).toBeUndefined(), 10_000)
    expect(restored.balance()).toMatchObject({ tokens: 4, unchecked: 2, totals: { lost: 4 } })
    expect((await restored.pay(newspaper('kiosk', 4n))).entry.state).toBe('delivered')
  })
})

it('a wallet asks for an offer again if the certificate of the one that it remembers has ended', async () => {
  const { world } = await setUp(10)
  await world.till('kiosk')
  const wallet = await world.wallet('alice', 2)
  await wallet.withdraw(2)
  await wallet.pay(newspaper('kiosk', 1n))
  const { check } = CertificateChecks.prototype
  const ended = vi.spyOn(CertificateChecks.prototype, 'check')
  onTestFinished(() => ended.mockRestore())
  ended.mockImplementation(function (this: CertificateChecks, der, roles, now) {
    if (String(roles) !== 'vendor') return check.call(this, der, roles, now)
    ended.mockRestore()
    throw new MupibError('certificate_dead', 'it has expired')
  })
  expect((await wallet.pay(newspaper('kiosk', 1n))).entry.state).toBe('delivered')
})
