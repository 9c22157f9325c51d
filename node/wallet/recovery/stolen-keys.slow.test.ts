// A thief answers in the place of a wallet's bank or auditor. After the revocation, the user gets everything back.

import * as path from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { run } from '../../../cli/testing/in-process.ts'
import { backUp, restoreWallet } from '../../../cli/wallet/operations.ts'
import { MupibError } from '../../../proto/errors.ts'
import { signStatement, statementToJson } from '../../../proto/statements.ts'
import type { Auditor } from '../../auditor/auditor.ts'
import type { Returned } from '../../bank/tokens/returns.ts'
import { MemberNews } from '../../party/members/member-news.ts'
import * as http from '../../platform/http/client.ts'
import { rekey } from '../../testing/parties/auditor.ts'
import { endMember, revoke } from '../../testing/parties/bank.ts'
import { PartyWorld } from '../../testing/parties/party-world.ts'
import { Stall } from '../../testing/stall.ts'
import { until } from '../../testing/waiting.ts'
import { Counterparties } from '../counterparties.ts'
import type { WalletCore } from '../wallet.ts'
import { backupText, readBackup } from './backup.ts'

let world: PartyWorld
let auditor: Auditor
let wallet: WalletCore

beforeEach(async () => {
  // a bank that recovers waits for the largest difference between clocks, and for two blocks
  world = await PartyWorld.start({ timing: { driftMs: 1, idleMs: 100 } })
  auditor = await world.auditor(20)
  wallet = await world.wallet('alice', 10)
  await wallet.withdraw(10)
})
afterEach(async () => {
  vi.restoreAllMocks()
  await world.close()
})

/** Like the next command, which asks for news at once. */
async function reopen(): Promise<void> {
  await wallet.close()
  wallet = await world.openWallet(wallet.home.dir)
}

const cutOffVendor = () =>
  vi.spyOn(Counterparties.prototype, 'vendor').mockRejectedValueOnce(new MupibError('unreachable', 'no way'))

/** Pledges all tokens to a payment that never reaches its vendor, and lets its deadline pass. */
async function losePayment() {
  const { till } = await world.till('kiosk')
  cutOffVendor()
  const { entry } = await wallet.pay({ vendor: 'kiosk', item: 'newspaper', price: 10n, deadlineMs: 1 })
  await pause(5)
  return { entry, till }
}

describe('with the key of the bank', () => {
  async function replaceKey(keyName?: string): Promise<void> {
    await world.replaceBankKey(keyName)
    await reopen()
  }

  async function removeAuditor(): Promise<void> {
    endMember(world.net, 'auditor')
    await until(() => world.bank.home.members.hasEnded('auditor', 'auditor'))
    await reopen()
  }

  const confirmReturns = (refunded: number) =>
    vi
      .spyOn(world.bank, 'returnTokens')
      .mockResolvedValue({ tokens: [], refunded, amount: BigInt(refunded), balance: 0n } as unknown as Returned)

  const callUsed = (count: number) =>
    vi
      .spyOn(world.bank, 'tokenStates')
      .mockImplementation(async (_, serials) =>
        Object.fromEntries(serials.map((serial, at) => [serial, at < count ? 'consumed' : 'unknown'])),
      )

  /** Leaves the wallet as a restore does, once payments from before have run out. */
  async function restoreLongAgo(): Promise<void> {
    // a new auditor is unsure at first
    vi.spyOn(auditor.context.salesWindow, 'end').mockReturnValue(0)
    await wallet.state.treatAsRestored(1)
  }

  it('gets no tokens once the key is revoked', async () => {
    await wallet.close()
    const { fingerprint } = world.bank.home
    revoke(world.net, fingerprint)
    await until(() => auditor.home.members.isRevoked(fingerprint))
    expect((await run('user', 'return', '--all', '--dir', wallet.home.dir)).errors).toContain('nothing was begun')
    expect((await world.openWallet(wallet.home.dir)).balance()).toMatchObject({ tokens: 10, open: 0 })
  })

  it('cannot have the store doubted by answering before the news of its revocation', async () => {
    const { fingerprint } = world.bank.home
    revoke(world.net, fingerprint)
    await until(() => auditor.home.members.isRevoked(fingerprint))
    await reopen()
    vi.spyOn(Counterparties.prototype, 'bank').mockImplementationOnce(async (_bank, [, , body]) => ({
      states: Object.fromEntries((body as { serials: string[] }).serials.map(serial => [serial, 'consumed'])),
    }))
    await wallet.returnTokens(1)
    expect(wallet.balance()).toMatchObject({ tokens: 9, unchecked: 0 })
  })

  it('cannot hide its revocation from a recovery unnoticed, by dropping the news of the auditor', async () => {
    const { signedCall } = http
    vi.spyOn(http, 'signedCall').mockImplementation(async (caller, peer, method, route, body) => {
      if (peer.role === 'auditor' && route.startsWith('/members')) throw new MupibError('timeout', 'dropped')
      return signedCall(caller, peer, method, route, body)
    })
    expect((await wallet.recover(true)).problem?.message).toContain('auditor has not told whether a key was revoked')
    await removeAuditor()
    const catchUp = vi.spyOn(MemberNews.prototype, 'catchUp')
    await wallet.recover(true)
    expect(catchUp).toHaveResolved()
  })

  it.each([10, 0])('answers a return with %i refunds: the same one is sent again', async refunded => {
    confirmReturns(refunded)
    const [first] = await wallet.returnTokens()
    await replaceKey()
    const [{ outcomes }] = await Promise.all([wallet.recover(), wallet.recover()])
    expect(outcomes).toMatchObject([{ entry: { digest: first!.entry.digest, refunded: 10 } }])
    expect(await wallet.account()).toMatchObject({ balance: '10' })
    expect((await wallet.recover()).outcomes).toEqual([])
  })

  it('also if that answer is still being written when the wallet hears of the revocation', async () => {
    const stall = Stall.after(wallet.state.store, confirmReturns(10))
    const returning = wallet.returnTokens()
    await stall.reached()
    await world.replaceBankKey()
    await wallet.account()
    await Promise.all([returning, stall.holdsUp(wallet.recover())])
    expect(await wallet.account()).toMatchObject({ balance: '10' })
  })

  it.each([10, 4])('refuses a return for %i used tokens: they go back, and never become free', async count => {
    vi.spyOn(world.bank, 'returnTokens').mockImplementationOnce(() => {
      callUsed(count)
      throw new MupibError('conflict', 'used')
    })
    await wallet.returnTokens()
    await replaceKey()
    expect((await wallet.recover()).outcomes).toMatchObject([{ entry: { refunded: count } }])
    expect([wallet.state.tokens.size, (await wallet.account()).balance]).toEqual([0, '10'])
  })

  it.each(['checkRestored', 'returnUnchecked'] as const)(
    'calls tokens used in %s: they are checked again',
    async ask => {
      await restoreLongAgo()
      callUsed(10)
      await wallet[ask]()
      expect(wallet.state.tokens.size).toBe(0)
      await replaceKey()
      expect((await wallet.recover()).problem).toBeUndefined()
      expect(wallet.balance()).toMatchObject({ tokens: 10 })
    },
  )

  it('confirms a return before a backup: the restored wallet sends it again', async () => {
    confirmReturns(10)
    await wallet.returnTokens()
    const [file, folder] = [path.join(world.net.dir, 'backup.json'), path.join(world.net.dir, 'restored')]
    await backUp(wallet, file, undefined)
    await restoreWallet(file, folder, world.net.dir, undefined)
    await replaceKey()
    await (await world.openWallet(folder)).recover()
    expect(world.moneyOf(wallet)).toBe(10n)
  })

  it('confirms the last return of a user who then changes the bank', async () => {
    confirmReturns(10)
    await wallet.returnTokens()
    await wallet.close()
    await world.addBank('other')
    await world.replaceBankKey()
    await (await world.wallet('alice', 0, { bank: 'other' })).recover()
    expect(world.moneyOf(wallet)).toBe(10n)
  })

  it('calls the tokens of a payment used whose auditor was removed: they go back', async () => {
    await losePayment()
    await removeAuditor()
    callUsed(10)
    expect((await wallet.recover()).outcomes).toMatchObject([{ entry: { state: 'claim' } }])
    await replaceKey()
    await wallet.recover()
    expect([world.moneyOf(wallet), wallet.state.openEntries]).toEqual([10n, []])
  })

  it('cannot make a backup forget that a removed auditor may have used tokens', async () => {
    const { entry } = await losePayment()
    await removeAuditor()
    await wallet.state.treatAsRestored(Date.now())
    await wallet.recover()
    callUsed(10)
    await wallet.returnUnchecked()
    const backup = readBackup(JSON.parse(await backupText(wallet)))
    expect(backup).toMatchObject({ tokens: [], entries: [{ digest: entry.digest, state: 'declined' }] })
  })

  it('cannot have an order placed by listing it as the rest of another', async () => {
    vi.spyOn(world.bank, 'ordersOf').mockResolvedValue([{ order: 'ab'.repeat(16), count: 11, publication: 1 }] as never)
    expect((await wallet.recover(true)).outcomes).toEqual([])
  })

  it('commands remind the user to recover, until that is done', async () => {
    await wallet.returnTokens()
    await wallet.close()
    const notesOf = async (command: string): Promise<string> => {
      const written = vi.spyOn(process.stderr, 'write').mockClear().mockReturnValue(true)
      await run('user', command, '--dir', wallet.home.dir)
      return written.mock.calls.join()
    }
    expect(await notesOf('balance')).not.toContain('revoked')
    await world.replaceBankKey()
    expect(await notesOf('balance')).toContain('a key of bank was revoked')
    expect(await notesOf('return'), 'also if they fail').toContain('a key of bank was revoked')
    expect((await run('user', 'return', '--all', '--dir', wallet.home.dir)).exitCode).toBe(1)
    expect(await notesOf('recover')).not.toContain('revoked')
  })

  it('steals the next key too: the bank is asked once after each revocation', async () => {
    await restoreLongAgo()
    callUsed(10)
    await wallet.checkRestored()
    await replaceKey()
    const asked = callUsed(10)
    await wallet.recover(false)
    await wallet.recover(false)
    expect(asked).toHaveBeenCalledOnce()
    await replaceKey('third key')
    await wallet.recover(false)
    expect(wallet.balance()).toMatchObject({ tokens: 10 })
  })

  it('cannot have tokens freed without the former auditor in whose queue they may wait', async () => {
    await restoreLongAgo()
    await wallet.state.store.write([wallet.state.alsoAsk(['former'])])
    callUsed(10)
    await wallet.returnUnchecked()
    // with nothing in doubt, this forgets former auditors
    await restoreLongAgo()
    await replaceKey()
    expect((await wallet.recover()).problem?.message).toContain('former')
    expect(wallet.balance()).toMatchObject({ tokens: 0, unchecked: 10 })
  })

  /** Has the bank fill an order of 10, and tells the wallet that it was refused. */
  async function interceptOrder() {
    await wallet.returnTokens()
    const issue = world.bank.issueFinal.bind(world.bank)
    const issuing = vi.spyOn(world.bank, 'issueFinal').mockRejectedValueOnce(new MupibError('insufficient_funds', 'no'))
    await expect(wallet.withdraw(10)).rejects.toThrow()
    return { issuing, handed: await issue(issuing.mock.calls[0]![0]) }
  }

  it('lists an order with too few tokens: the true one is found', async () => {
    const { handed } = await interceptOrder()
    vi.spyOn(world.bank, 'ordersOf').mockResolvedValueOnce([{ ...handed, count: 1 }] as never)
    expect((await wallet.recover(true)).outcomes).toMatchObject([{ problem: { code: 'conflict' } }])
    await wallet.recover(true)
    expect(wallet.balance()).toMatchObject({ tokens: 10, open: 0 })
  })

  it('passes on a part of the tokens: the rest arrives, and only the rest', async () => {
    const { issuing, handed } = await interceptOrder()
    issuing.mockResolvedValueOnce({ ...handed, tokens: handed.tokens.slice(3, 5) })
    await wallet.withdraw(2)
    await wallet.returnTokens(1)
    await wallet.recover(true)
    expect(wallet.balance()).toMatchObject({ tokens: 9, open: 0 })
    expect((await wallet.recover(true)).outcomes).toEqual([])
  })

  it('cannot hide an order of its own by passing on one of its tokens', async () => {
    await wallet.returnTokens()
    const handed = await world.bank.issueFinal({ holder: wallet.home.key.publicKey, count: 10 })
    vi.spyOn(world.bank, 'issueFinal').mockResolvedValueOnce({ ...handed, tokens: handed.tokens.slice(0, 1) })
    await wallet.withdraw(1)
    expect(await wallet.recover(true)).toMatchObject({ unordered: 9 })
    await wallet.adoptUnordered()
    await wallet.recover()
    expect(wallet.balance()).toMatchObject({ tokens: 0, unchecked: 10 })
  })

  it('answers an order that the wallet has not named with the tokens of another: both arrive', async () => {
    await wallet.returnTokens()
    const order = { holder: wallet.home.key.publicKey, count: 5 }
    const [first, second] = [await world.bank.issueFinal(order), await world.bank.issueFinal(order)]
    await restoreLongAgo()
    vi.spyOn(world.bank, 'ordersOf').mockResolvedValueOnce([{ ...first, count: 5 }] as never)
    vi.spyOn(world.bank, 'issueFinal').mockResolvedValueOnce(second)
    await wallet.recover()
    await wallet.recover()
    expect(wallet.balance()).toMatchObject({ tokens: 10, open: 0 })
  })

  it('a question that fails is reported and kept, and holds up no other', async () => {
    confirmReturns(5)
    await wallet.returnTokens(5)
    await wallet.returnTokens(5)
    await replaceKey()
    vi.spyOn(world.bank, 'tokenStates').mockRejectedValueOnce(new MupibError('not_found', 'no such token'))
    const outcomes = [{ entry: { refunded: 5 } }]
    expect(await wallet.recover()).toMatchObject({ outcomes, problem: { code: 'not_found' } })
    expect(await wallet.recover()).toMatchObject({ outcomes, problem: undefined })
  })
})

describe('with the key of the auditor', () => {
  const recovered = async () => (await wallet.recover()).outcomes.map(({ entry }) => entry)

  function forgeApproval(payload: string, block: number): void {
    const { network, fingerprint: signer, key } = auditor.home
    const heading = { kind: 'authorization', network, signer, payload, time: Date.now() } as const
    const authorization = statementToJson(signStatement({ ...heading, answer: 'approved', reason: '', block }, key))
    vi.spyOn(Counterparties.prototype, 'auditor').mockResolvedValueOnce({ authorization })
  }

  it('approves a payment that its vendor has refused: its tokens come back', async () => {
    const { entry, till } = await losePayment()
    const { network, fingerprint: signer, key } = till.home
    const heading = { kind: 'receipt', network, signer, payload: entry.digest, time: Date.now() } as const
    const receipt = statementToJson(signStatement({ ...heading, outcome: 'refused', item: 'newspaper' }, key))
    vi.spyOn(Counterparties.prototype, 'vendor').mockResolvedValue({ receipt })
    forgeApproval(entry.digest, 0)
    expect(await recovered()).toMatchObject([{ state: 'claim' }])
    await world.restartAuditor(() => rekey(world, auditor.home))
    await reopen()
    expect(await recovered()).toMatchObject([{ state: 'declined' }])
  })

  it('approves a payment before a recovery: the user is told when to ask again', async () => {
    forgeApproval((await losePayment()).entry.digest, 0)
    await recovered()
    await world.restartAuditor(() => rekey(world, auditor.home), true)
    await reopen()
    expect((await wallet.recover()).outcomes[0]!.problem?.hint).toContain('ask again after')
  })

  it.each([0, 7])('approves a payment that no vendor has, in block %i: its tokens come back', async block => {
    const { entry } = await losePayment()
    forgeApproval(entry.digest, block)
    await recovered()
    expect(await recovered(), 'before the revocation').toMatchObject([{ state: 'claim' }])
    await world.restartAuditor(() => rekey(world, auditor.home))
    await reopen()
    cutOffVendor()
    expect(await recovered(), "without the vendor's word").toMatchObject([{ state: 'claim' }])
    expect(await recovered()).toMatchObject([{ state: 'declined' }])
    expect(wallet.balance()).toMatchObject({ tokens: 10, open: 0 })
  })
})
