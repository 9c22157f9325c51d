// Networks with two banks, between which parties move while something is still open.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import type { Auditor } from '../node/auditor/auditor.ts'
import type { Bank } from '../node/bank/bank.ts'
import { MemberNews } from '../node/party/members/member-news.ts'
import { identityOf, type PartyHome } from '../node/party/party-home.ts'
import { CertificateChecks } from '../node/platform/http/identity.ts'
import { createServer } from '../node/platform/http/server.ts'
import { writeKeyFile } from '../node/platform/runtime/files.ts'
import { seedOfName } from '../node/testing/client.ts'
import { auditBooks, reconcileBooks } from '../node/testing/parties/audit.ts'
import { endMember, identify, openAccount } from '../node/testing/parties/bank.ts'
import { keepCopy, restoreCopy, userKey, writeHome } from '../node/testing/parties/homes.ts'
import { PartyWorld, writePartyHome } from '../node/testing/parties/party-world.ts'
import { eventually } from '../node/testing/waiting.ts'
import { beginReturns } from '../node/wallet/returns.ts'
import type { WalletCore } from '../node/wallet/wallet.ts'
import { toHex } from '../proto/bytes.ts'
import { certificateToPem } from '../proto/certificates.ts'
import { MupibError } from '../proto/errors.ts'
import { keyOf } from '../proto/testing/fixtures.ts'
import { closeChannel } from './channel/operations.ts'
import { openChannel, payChannel } from './testing/channels.ts'
import { run } from './testing/in-process.ts'
import { backUp, restoreWallet } from './wallet/operations.ts'

let world: PartyWorld
let second: Bank

beforeEach(async () => {
  world = await PartyWorld.start({ timing: { idleMs: 100 } })
  second = await world.addBank('bank-2')
  for (const bank of [world.bank, second]) {
    await openAccount(bank, world.net, 'user', 'alice', 1_000)
    await openAccount(bank, world.net, 'vendor', 'kiosk')
  }
})
afterEach(() => world.close())

const item = (price: bigint) => ({ vendor: 'kiosk', item: 'newspaper', price })

const money = (bank: Bank, name: string): bigint =>
  bank.account(toHex((name === 'auditor' ? keyOf(name) : userKey(name)).publicKey)).balance

async function moved(wallet: WalletCore, bank: string): Promise<WalletCore> {
  await wallet.close()
  return world.wallet('alice', 0, { bank })
}

async function ended(role: 'bank' | 'auditor', ...hearers: readonly { readonly home: PartyHome }[]): Promise<void> {
  endMember(world.net, role)
  for (const { home } of hearers)
    await eventually(() => expect(home.members.named(role, role).hasEnded).toBe(true), 10_000)
}

/** Starts an auditor that accepts the tokens of both banks, and pays its vendors at one. */
async function auditorAt(bank: string): Promise<Auditor> {
  await world.auditor(100)
  await openAccount(second, world.net, 'auditor', 'auditor', 1_000, keyOf('auditor'))
  const own = { bank, services: '../services.json', trust: { w0: 100 }, limits: { banks: { 'bank-2': '100000' } } }
  return world.restartAuditor(() => writeHome(world.net, 'auditor', own))
}

/** Returns a server without routes that signs as this bank. */
const impostorOf = ({ home }: Bank) =>
  createServer({ identity: identityOf(home), checks: new CertificateChecks(home.roots) })

/** Returns a wallet whose four tokens are in a payment that nobody answers. */
async function withOpenPayment(): Promise<WalletCore> {
  const auditor = await world.scriptedAuditor()
  const till = await world.till('kiosk')
  const wallet = await world.wallet('alice')
  await wallet.withdraw(4)
  auditor.script = () => 'silent'
  expect((await wallet.pay({ ...item(4n), deadlineMs: 300 })).entry.state).toBe('open')
  await till.stop()
  return wallet
}

function letTimePass(): void {
  const idle = setInterval(() => world.net.ledger.passTo(Date.now()), 50)
  onTestFinished(() => clearInterval(idle))
}

describe('a wallet that names another bank (U8)', () => {
  it('finishes an open order at the former one, and keeps those tokens apart', async () => {
    await world.scriptedAuditor()
    let wallet = await world.wallet('alice')
    vi.spyOn(wallet.state.store, 'putGroup').mockImplementation(() => {
      throw new Error('killed')
    })
    await expect(wallet.withdraw(6)).rejects.toThrow('killed')
    wallet = await moved(wallet, 'bank-2')
    await wallet.recover()
    expect(wallet.balance()).toMatchObject({ open: 0, tokens: 0, ofOtherBanks: 6 })
    await wallet.close()
    for (const command of [['return', '--all'], ['return', '--unchecked'], ['recover']]) {
      const ran = await run('user', ...command, '--no-json', '--dir', wallet.home.dir)
      expect(ran).toMatchObject({ exitCode: 1, output: expect.stringContaining('left in tokens of bank:') })
    }
    wallet = await moved(wallet, 'bank')
    expect([money(world.bank, 'alice'), money(second, 'alice'), wallet.balance().tokens]).toEqual([994n, 1_000n, 6])
  })

  it('goes on paying whatever orders the former one lists', async () => {
    await world.scriptedAuditor()
    let wallet = await world.wallet('alice')
    const server = impostorOf(world.bank)
    const orders = [{ order: '0'.repeat(32), count: 1, publication: 9, recovered: true }]
    server.get('/withdrawals', { config: { access: ['user'] } }, async () => ({ orders }))
    server.post('/withdrawals', { config: { access: ['user'] } }, async () => ({}))
    await world.serve('bank', server)
    await expect(wallet.withdraw(6)).rejects.toMatchObject({ code: 'refused' })
    wallet = await moved(wallet, 'bank-2')
    await wallet.withdraw(4)
    await wallet.recover()
    expect(wallet.balance()).toMatchObject({ open: 1, tokens: 4 })
  })

  it('reports tokens that somebody has ordered at the former one, and that it is away, until it has ended', async () => {
    await world.scriptedAuditor()
    let wallet = await world.wallet('alice')
    await wallet.withdraw(2)
    await wallet.returnTokens()
    wallet = await moved(wallet, 'bank-2')
    // these have the same numbers
    for (const count of [4, 4]) await wallet.withdraw(count)
    await wallet.close()
    const recover = async () => {
      const { exitCode, output } = await run('user', 'recover', '--dir', wallet.home.dir)
      const { formerBanks, balance } = JSON.parse(output)
      expect(balance).toMatchObject({ tokens: 8, open: 0 })
      return [exitCode, ...formerBanks]
    }
    expect(await recover()).toEqual([0])
    await world.bank.issueFinal({ holder: wallet.home.key.publicKey, count: 3 })
    expect(await recover()).toEqual([1, { bank: 'bank', tokens: 3 }])
    world.address('bank', 'http://127.0.0.1:1')
    expect(await recover()).toMatchObject([0, { bank: 'bank', problem: { code: 'unreachable' } }])
    await ended('bank', second)
    expect(await recover()).toEqual([0])
  })

  it('restored from a backup from before the move, finds its own orders at the second, and no bait', async () => {
    await world.scriptedAuditor()
    const wallet = await world.wallet('alice')
    const { dir, key } = wallet.home
    const file = path.join(world.net.dir, 'alice.json')
    await backUp(wallet, file, undefined)
    const lost = await moved(wallet, 'bank-2')
    await lost.withdraw(4)
    await lost.close()
    await second.issueFinal({ holder: key.publicKey, count: 3 })
    fs.rmSync(dir, { recursive: true })
    await restoreWallet(file, dir, world.net.dir, undefined)
    const { exitCode, output } = await run('user', 'recover', '--dir', dir)
    expect([exitCode, JSON.parse(output).formerBanks]).toEqual([1, [{ bank: 'bank-2', tokens: 4 }]])
  })

  it('sends few returns at a time to a former one that calls one more token used in each', async () => {
    await world.scriptedAuditor()
    const wallet = await world.wallet('alice')
    await wallet.withdraw(20)
    const server = impostorOf(world.bank)
    const refuse = vi.fn(() => Promise.reject(new MupibError('conflict', 'used')))
    server.post('/returns', { config: { access: ['user'] } }, refuse)
    server.post<{ Body: { serials: string[] } }>(
      '/tokens/state',
      { config: { access: ['user'] } },
      async ({ body }) => ({
        states: Object.fromEntries(body.serials.map((serial, at) => [serial, at === 0 ? 'consumed' : 'unknown'])),
      }),
    )
    await world.serve('bank', server)
    await beginReturns(wallet, undefined)
    await (await moved(wallet, 'bank-2')).recover()
    expect(refuse).toHaveBeenCalledTimes(3)
  })

  it('gives up a payment whose auditor and bank have both ended', async () => {
    const wallet = await withOpenPayment()
    await ended('auditor', second)
    await ended('bank', second)
    const next = await moved(wallet, 'bank-2')
    await next.recover()
    expect(next.balance()).toMatchObject({ open: 0, totals: { lost: 4 } })
  })

  it('recovers without a problem if its own has ended', async () => {
    const auditor = await auditorAt('bank-2')
    const wallet = await world.wallet('alice')
    await ended('bank', auditor)
    expect(await wallet.recover(true)).toEqual({ outcomes: [], unordered: 0, problem: undefined })
  })

  it('gives up open orders and returns if the former one has ended', async () => {
    await world.scriptedAuditor()
    const wallet = await world.wallet('alice')
    await wallet.withdraw(2)
    world.address('bank', 'http://127.0.0.1:1')
    await expect(wallet.withdraw(6)).rejects.toMatchObject({ code: 'unreachable' })
    await wallet.returnTokens()
    await ended('bank', second)
    const next = await moved(wallet, 'bank-2')
    await next.recover()
    expect(next.balance()).toMatchObject({ open: 0, totals: { lost: 2 } })
  })

  it('gives the tokens of a payment whose auditor has ended back to the former one', async () => {
    let wallet = await withOpenPayment()
    await ended('auditor', world.bank, second)
    wallet = await moved(wallet, 'bank-2')
    // these have the same numbers
    await wallet.withdraw(4)
    await expect(second.tokenStates(wallet.home.key.publicKey, ['bank-1-0'])).rejects.toMatchObject({
      code: 'not_found',
    })
    await wallet.recover()
    expect(money(world.bank, 'alice')).toBe(1_000n)
  })
})

describe('a restored wallet', () => {
  async function restored(wallet: WalletCore): Promise<WalletCore> {
    const [file, folder] = [path.join(world.net.dir, 'alice.json'), path.join(world.net.dir, 'restored')]
    await backUp(wallet, file, undefined)
    await wallet.close()
    await restoreWallet(file, folder, world.net.dir, undefined)
    return world.openWallet(folder)
  }

  it('does not take the tokens of a bank that it has not heard of for its own', async () => {
    await world.scriptedAuditor()
    let wallet = await world.wallet('alice', 0, { bank: 'bank-2' })
    await wallet.withdraw(4)
    wallet = await moved(wallet, 'bank')
    await wallet.withdraw(10)
    await (await restored(wallet)).returnUnchecked()
    expect(money(world.bank, 'alice')).toBe(1_000n)
  })

  it('says what to do if its bank has ended', async () => {
    const auditor = await auditorAt('bank-2')
    const original = await world.wallet('alice')
    await original.withdraw(4)
    await ended('bank', auditor)
    const wallet = await restored(original)
    const problem = { code: 'certificate_dead', hint: expect.stringContaining('your present bank') }
    expect(await wallet.recover()).toMatchObject({ problem })
    await expect(wallet.returnUnchecked()).rejects.toMatchObject(problem)
  })

  it('doubts the tokens of a payment whose auditor has ended (U6)', async () => {
    const original = await withOpenPayment()
    await ended('auditor', world.bank)
    const wallet = await restored(original)
    await wallet.recover()
    expect([wallet.balance(), money(world.bank, 'alice')]).toMatchObject([{ unchecked: 4, open: 0 }, 996n])
  })
})

describe('an auditor that accepts both banks', () => {
  it('flushes whatever the other one answers', async () => {
    const auditor = await auditorAt('bank')
    const server = impostorOf(second)
    server.post('/transfers', { config: { access: ['auditor'] } }, async () => ({ startedAt: -1 }))
    await world.serve('bank-2', server)
    await expect(auditor.flush()).resolves.toMatchObject({ flushed: 0 })
  })

  it('has books that agree with theirs', async () => {
    const auditor = await auditorAt('bank')
    const till = await world.till('kiosk')
    let wallet = await world.wallet('alice')
    for (const bank of ['bank', 'bank-2']) {
      wallet = await moved(wallet, bank)
      await wallet.withdraw(10)
      await wallet.pay(item(10n))
    }
    await auditor.flush()
    await till.stop()
    const { holds, checks } = await reconcileBooks(auditor)
    expect([holds, checks.filter(check => !check.holds)]).toEqual([true, []])
  })

  it('takes no payment once its own has ended, because it could not pay the vendor', async () => {
    const auditor = await auditorAt('bank')
    await world.till('kiosk', { bank: 'bank-2' })
    const wallet = await world.wallet('alice', 0, { bank: 'bank-2' })
    await wallet.withdraw(5)
    await ended('bank', auditor)
    expect((await wallet.pay(item(5n))).entry.authorization?.statement.reason).toBe('bank_limit')
  })

  it('repeats its redemptions at the other one, if that has an old store', async () => {
    const auditor = await auditorAt('bank-2')
    await world.till('kiosk', { bank: 'bank-2' })
    const wallet = await world.wallet('alice')
    await wallet.withdraw(50)
    await world.restartBank(keepCopy)
    await wallet.pay(item(50n))
    await auditor.flush()
    letTimePass()
    await world.restartBank(restoreCopy, true)
    await auditor.flush()
    expect(money(world.bank, 'auditor')).toBe(10_050n)
  })
})

it('a till brings lost transfers to the bank of its auditor, which is not its own', async () => {
  const goBack = (store: string): void => {
    restoreCopy(store)
    keepCopy(store)
  }
  const auditor = await auditorAt('bank')
  const till = await world.till('kiosk', { bank: 'bank-2' })
  const wallet = await world.wallet('alice')
  await wallet.withdraw(20)
  await world.restartBank(keepCopy)
  await wallet.pay(item(10n))
  await auditor.outbox.settled()
  await auditor.outbox.close()
  await world.restartBank(goBack)
  await eventually(() => expect(money(world.bank, 'kiosk')).toBe(8n), 30_000)
  await till.stop()
  await world.restartBank(goBack)
  expect(money(world.bank, 'kiosk')).toBe(0n)
  await world.till('kiosk', { bank: 'bank-2' })
  await eventually(() => expect(money(world.bank, 'kiosk')).toBe(8n), 30_000)
})

it('a till does not follow a former bank that has never paid it', async () => {
  await world.scriptedAuditor()
  const { till, stop } = await world.till('kiosk')
  await eventually(() => expect(till.store.lossOf('bank')).toBeGreaterThan(0), 10_000)
  await stop()
  const followed = vi.spyOn(MemberNews.prototype, 'followBank')
  onTestFinished(() => followed.mockRestore())
  await world.till('kiosk', { bank: 'bank-2' })
  expect(followed).not.toHaveBeenCalled()
})

describe('a channel', () => {
  const channels = { unit: '2', windowMs: 1_000 }
  const terms = { vendor: 'kiosk', payments: 100, suite: 'schnorr', expiresInMs: 3_600_000 } as const
  const units = { count: 10, rate: undefined, seconds: undefined, ahead: 1, out: undefined }

  async function paidChannel() {
    await auditorAt('bank')
    const till = await world.till('kiosk', { channels })
    const whose = { dir: await writePartyHome(world.net, 'user', 'alice', { auditor: 'auditor' }), user: undefined }
    const { channel } = await openChannel(whose, terms)
    const pay = () => payChannel(whose, channel, units, () => {})
    await pay()
    return { till, whose, channel, pay }
  }

  it('is ended by its till when its bank has ended', async () => {
    const { till, channel } = await paidChannel()
    await ended('bank', till.till)
    await eventually(async () => expect((await till.channels!.show(channel)).state).toBe('settled'), 10_000)
  })

  it('is closed at its own bank by a client that has moved', async () => {
    const { whose, channel } = await paidChannel()
    await writePartyHome(world.net, 'user', 'alice', { auditor: 'auditor', bank: 'bank-2' })
    letTimePass()
    expect(await closeChannel(whose, channel, { alone: true, wait: true })).toMatchObject({ state: 'settled' })
  })

  it('is claimed at its own bank by a till that has moved, while the auditor is down', async () => {
    const { till, channel } = await paidChannel()
    await till.stop()
    world.address('auditor', 'http://127.0.0.1:1')
    await (await world.till('kiosk', { channels, bank: 'bank-2' })).channels!.end(channel)
    await eventually(() => expect(money(world.bank, 'kiosk')).toBe(20n), 10_000)
  })

  it('is not ended by the word of a former bank', async () => {
    const { till, whose, channel: former } = await paidChannel()
    await till.stop()
    for (const name of ['auditor', 'bank']) world.address(name, 'http://127.0.0.1:1')
    const { channels: served } = await world.till('kiosk', { channels, bank: 'bank-2' })
    await writePartyHome(world.net, 'user', 'alice', { auditor: 'auditor', bank: 'bank-2' })
    const { channel } = await openChannel(whose, terms)
    const server = impostorOf(world.bank)
    server.get('/channels', { config: { access: ['vendor'] } }, async () => {
      throw new MupibError('certificate_dead', 'you were revoked')
    })
    await world.serve('bank', server)
    const phaseOf = async (of: string) => (await served!.show(of)).here.phase
    await eventually(async () => expect(await phaseOf(former)).not.toBe('open'), 10_000)
    expect(await phaseOf(channel)).toBe('open')
  })

  it('is refused at once by a till with a new key', async () => {
    const { till, pay } = await paidChannel()
    await world.withNewKey(till)
    await expect(pay()).rejects.toMatchObject({ code: 'refused' })
  })

  it('is not spoiled by a client with a new key', async () => {
    const { whose, channel } = await paidChannel()
    const { certificate } = await identify(world.net, 'user', 'alice', keyOf('new'), [
      toHex(userKey('alice').publicKey),
    ])
    writeKeyFile(path.join(whose.dir, 'key.json'), seedOfName('new'))
    fs.writeFileSync(path.join(whose.dir, 'certificate.pem'), certificateToPem(certificate))
    const close = () => closeChannel(whose, channel, { alone: true, wait: false })
    await expect(close()).rejects.toMatchObject({ code: 'bad_key' })
    await writePartyHome(world.net, 'user', 'alice', { auditor: 'auditor' })
    expect((await close()).state).not.toBe('open')
  })
})

it('each bank pays for its own tokens in a block, whatever numbers the other’s publications have', async () => {
  const auditor = await auditorAt('bank')
  await world.till('kiosk')
  let wallet = await world.wallet('alice')
  await wallet.withdraw(3)
  await wallet.pay(item(3n))
  wallet = await moved(wallet, 'bank-2')
  for (const count of [1, 1]) await wallet.withdraw(count)
  await wallet.pay(item(2n))
  await auditor.flush()
  const { redemptions } = await auditBooks(auditor)
  expect(redemptions).toMatchObject([
    { bank: 'bank', amount: '3', state: 'redeemed' },
    { bank: 'bank-2', amount: '2', state: 'redeemed', record: redemptions[0]!.record },
  ])
})

it('a former bank that refuses a return casts no doubt on the tokens of the present one', async () => {
  const before = await world.wallet('alice', 0)
  const { publication } = await before.withdraw(2)
  await beginReturns(before, undefined)
  const wallet = await moved(before, 'bank-2')
  await wallet.withdraw(5)
  vi.spyOn(world.bank, 'returnTokens').mockRejectedValue(new MupibError('conflict', 'used'))
  vi.spyOn(world.bank, 'tokenStates').mockResolvedValue({
    [`bank-${publication}-0`]: 'consumed',
    [`bank-${publication}-1`]: 'consumed',
  })
  await wallet.recover()
  expect(wallet.balance()).toMatchObject({ tokens: 5, open: 0 })
})

it('an order for more than any account can hold is refused for lack of funds', async () => {
  const gold = await world.addBank('gold', 2n ** 62n)
  const { key } = await openAccount(gold, world.net, 'user', 'alice', 5)
  await expect(gold.issueFinal({ holder: key.publicKey, count: 2 })).rejects.toThrow(`${2n ** 63n} are needed`)
})
