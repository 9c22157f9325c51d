// Users whose wallet is interrupted or cannot write, who go back to a backup or an old copy of it, or run out of money.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { restoreWallet } from '../../../../cli/wallet/operations.ts'
import { FullWallet } from '../../../../node/extensions/wallet.ts'
import { unlessAborted } from '../../../../node/platform/runtime/interrupt.ts'
import { atMost } from '../../../../node/platform/runtime/timers.ts'
import { copyStore } from '../../../../node/platform/storage/level-database.ts'
import { byAge } from '../../../../node/wallet/rules.ts'
import type { WalletStore } from '../../../../node/wallet/store.ts'
import { bytesOfHex } from '../../../../proto/bytes.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { statementAt } from '../../../load/network-client.ts'
import { unlessBug } from '../../../load/shopper.ts'
import type { WalletShopper } from '../../../load/wallet-shopper.ts'
import type { SeededRandom } from '../../../shared/random.ts'
import { pause, repeating } from '../../../shared/waiting.ts'
import { type Begin, nothingToEnd } from './fault.ts'

export const restartWallets: Begin<'restartWallets'> = async ({ purchases: { honest } }) => {
  await Promise.all(honest.map(user => user.restart()))
  return { nodes: honest.map(({ name }) => name), text: 'wallets are closed and opened again', end: nothingToEnd }
}

/** The most writes that succeed between two failures. A purchase takes two writes. */
const goodWritesMax = 7
/**
 * How long a failing write takes, in milliseconds. A wallet that wrongly sends before its write completes has time to
 * do so.
 */
const failingMs = 50

/**
 * Makes one of the next writes fail, and all after it. As in a power loss, the failed write may still have reached the
 * disk. Resolves at the failure.
 */
function failSoon(store: WalletStore, random: SeededRandom): Promise<void> {
  const write = store.write.bind(store)
  const isKept = random.fraction() < 0.5
  const failed = Promise.withResolvers<void>()
  let left = random.between(0, goodWritesMax)
  let failing: Promise<void> | undefined
  const fail: typeof write = async operations => {
    await Promise.all([isKept && write(operations), pause(failingMs)])
    failed.resolve()
    throw new MupibError('store_write_failed', 'the disk of the wallet has failed')
  }
  store.write = operations => {
    if (left-- > 0) return write(operations)
    failing ??= fail(operations)
    return failing
  }
  return failed.promise
}

/** The wallets of honest users lose their disk in the middle of a write and are opened anew, again and again. */
export const failWallets: Begin<'failWallets'> = async ({ purchases: { honest }, random, signal }) => {
  const ends = honest.map(user =>
    repeating(signal, async ended => {
      await unlessAborted(ended, failSoon(user.wallet.state.store, random)).catch(() => {})
      await user.restart()
    }),
  )
  const end = async (): Promise<void> => void (await Promise.all(ends.map(endOne => endOne())))
  return { nodes: honest.map(({ name }) => name), text: 'writes of wallets fail', end }
}

/** Honest users make backups. When the fault ends they lose their wallets, and go on from those. */
export const restoreWallets: Begin<'restoreWallets'> = async ({
  purchases: { honest },
  supervisor,
  recorder,
  random,
}) => {
  const ending = `-${random.uint32()}.json`
  const fileOf = ({ name }: WalletShopper): string => path.join(supervisor.files.dir, name + ending)
  await Promise.all(honest.map(user => user.backUp(fileOf(user))))
  const restore = async (user: WalletShopper): Promise<void> => {
    await user.restart(folder => {
      fs.rmSync(folder, { recursive: true })
      return restoreWallet(fileOf(user), folder, supervisor.files.dir, undefined)
    })
    user.checkRestored().catch(error => recorder.see({ type: 'bug', node: user.name, text: String(error) }))
  }
  const end = async (): Promise<void> => void (await Promise.all(honest.map(restore)))
  return { nodes: honest.map(({ name }) => name), text: 'wallets go back to a backup', end }
}

/**
 * Copies the wallets of honest users. When the fault ends, each copy whose next token has been used meanwhile is asked
 * to pay, and must refuse. The run continues with the originals, because a copy can pay again only after ten minutes.
 */
export const oldWallet: Begin<'oldWallet'> = async ({ purchases, supervisor, recorder, random }) => {
  const honestUsers = purchases.honest
  const wallets = honestUsers.map(({ wallet }) => wallet)
  const ending = `.copy-${random.uint32()}`
  for (const { home } of wallets) await copyStore(home.store, home.store + ending, bytesOfHex(home.network))
  // Sometimes return a token now. The load returns tokens only after payments, so no copy would otherwise miss only a
  // return.
  const returning = honestUsers.length > 0 && random.fraction() < 0.3 && random.pick(honestUsers).giveBack()
  const tryCopy = async ({ home, state, tokenValue }: FullWallet): Promise<void> => {
    const copy = await FullWallet.open({ home: { ...home, store: home.store + ending } })
    try {
      const [next] = copy.state.runsIn('free').sort(byAge)
      if (!next || state.tokens.has(next)) return
      await copy.pay({
        vendor: supervisor.files.vendors[0]!.name,
        item: 'product',
        price: tokenValue,
        deadlineMs: 1_000,
      })
      recorder.see({ type: 'bug', node: home.name, text: 'an old copy of its wallet pays with a token that is gone' })
    } finally {
      await copy.close()
      fs.rmSync(copy.home.store, { recursive: true })
    }
  }
  return {
    nodes: wallets.map(({ home }) => home.name),
    text: 'wallets are copied, to be used later',
    async end() {
      await atMost(1_000, Promise.resolve(returning))
      await Promise.all(wallets.map(wallet => tryCopy(wallet).catch(unlessBug)))
    },
  }
}

/**
 * The operator debits what honest users have at their banks, so that their orders are refused, and deposits it again when
 * the fault ends. A call that fails is not repeated: the rules have to hold with any balance.
 */
export const emptyAccounts: Begin<'emptyAccounts'> = async ({
  supervisor,
  purchases: { honest },
  networkClient,
  random,
}) => {
  const empty = async ({ key: account, wallet }: WalletShopper) => {
    const bank = networkClient.banks.get(wallet.home.own.bank)!
    const { balance } = (await statementAt(bank, account)).account
    const cash = { account, amount: balance, reference: `emptied ${random.uint32()}` }
    const refill = async (): Promise<void> => void (await bank('POST', '/deposits', cash).catch(unlessBug))
    // Deposit again at the end of the run, in case the bank is down when the fault ends. It books each reference only
    // once.
    supervisor.lastSteps.push(refill)
    await bank('POST', '/debits', cash)
    return refill
  }
  const emptied = honest.map(user => empty(user).catch(error => void unlessBug(error)))
  const refills = (await Promise.all(emptied)).filter(refill => refill !== undefined)
  const end = async (): Promise<void> => void (await Promise.all(refills.map(refill => refill())))
  return {
    nodes: honest.map(({ name }) => name),
    text: `accounts of users are emptied: ${refills.length} of ${honest.length}`,
    end,
  }
}
