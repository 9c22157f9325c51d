// The wallet of the library: `openWallet`, and `clientScheme` for x402's own clients. Checks what applications pass in.
import { MupibError } from '../../../../proto/errors.ts'
import { parseAmount } from '../../../../proto/money.ts'
import { micro } from '../../../../proto/tabs/price.ts'
import { isPayableIn, networkId, scheme } from '../../../../proto/x402/headers.ts'
import { currencyOf } from '../../../party/currency.ts'
import { keepRenewing, renewIfDue } from '../../../party/renewal.ts'
import { itemOfEntry } from '../../../wallet/entries.ts'
import { openWalletHome } from '../../../wallet/home.ts'
import { worthOf } from '../../../wallet/rules.ts'
import { readTabLimits } from '../../tabs/buyer/limits.ts'
import type { BuyerTabShown } from '../../tabs/buyer/views.ts'
import { FullWallet } from '../../wallet.ts'
import type { CallLimits } from './call-payments.ts'
import { type FetchLimits, PayingClient } from './paying-client.ts'
import type { ClientScheme, ClosedTab, FetchOptions, SpendingLimits, Wallet, WalletPayment } from './public-types.ts'
import { periodMinutes } from './spending.ts'

const cores = new WeakMap<Wallet, FullWallet>()

/**
 * Opens a wallet. Only one program can have it open, and commands wait for that program. Throws `bad_config`, `store_locked`.
 * @param dir the wallet's folder, or a network's if `user` names the wallet in it
 * @example
 * const wallet = await openWallet('.mupib/users/alice')
 * const response = await wallet.fetch({ maxPrice: 5, topUp: 200 })(url)
 */
export async function openWallet(dir: string, { user }: { readonly user?: string } = {}): Promise<Wallet> {
  if (typeof dir !== 'string') throw new MupibError('usage', 'openWallet needs the folder of a wallet')
  const home = openWalletHome(dir, user)
  await renewIfDue(home)
  const core = await FullWallet.open({ home })
  await Promise.all([core.calls.freeOverdueTokens(), core.learnCurrency()])
  return publicWallet(core, keepRenewing(home))
}

/** Throws `usage` in the name of the caller. @internal */
export function coreOf(wallet: Wallet, caller: string): FullWallet {
  const core = cores.get(wallet)
  if (!core) throw new MupibError('usage', `${caller} needs a wallet from openWallet`)
  return core
}

/** Returns the library's view of a wallet. @internal */
export function publicWallet(core: FullWallet, onClose = (): void => {}): Wallet {
  const { home, state } = core
  const client = new PayingClient(core)
  const wallet: Wallet = {
    name: home.name,
    network: networkId(home.network),
    fetch(options) {
      const limits = readFetchLimits(core, options)
      return async (input, init) => (await client.fetch(limits, input, init)).response
    },
    balance: () => ({
      available: Number(worthOf(state.runsIn('free').filter(({ group }) => group.payBy > Date.now()))),
      pledged: Number(worthOf(state.runsIn('pledged'))),
    }),
    async withdraw(amount) {
      await core.withdrawAmount(readAmount(core, 'the amount', amount))
    },
    payments: (limit = 100) => newestPayments(core, limit),
    closeTabs: async () => (await (await core.tabs()).closeAll()).map(closedTabOf),
    close() {
      onClose()
      return core.close()
    },
  }
  cores.set(wallet, core)
  return wallet
}

const closedTabOf = ({ channel, vendor, deposit, paid = 0n }: BuyerTabShown): ClosedTab => ({
  channel,
  vendor,
  paid: Number(paid),
  returned: Number(deposit - paid),
})

async function newestPayments({ state }: FullWallet, limit: number): Promise<WalletPayment[]> {
  const payments: WalletPayment[] = []
  for await (const entry of state.store.newest(Number.POSITIVE_INFINITY)) {
    if (payments.length >= limit) break
    if (entry.kind !== 'payment') continue
    const { vendor, price } = entry.payment.details
    payments.push({
      payment: entry.digest,
      time: new Date(entry.time),
      vendor,
      item: itemOfEntry(entry),
      price: Number(price),
      state: entry.state,
    })
  }
  return payments
}

/** Throws `bad_input` with the amount's name. */
function readAmount({ home }: FullWallet, name: string, value: unknown): bigint {
  const isExact = typeof value === 'bigint' || typeof value === 'string' || Number.isSafeInteger(value)
  try {
    return parseAmount(isExact ? String(value) : '', currencyOf(home))
  } catch (cause) {
    const { message, hint } = cause as MupibError
    throw new MupibError('bad_input', `${name} is ${String(value)}: ${message}`, { ...(hint && { hint }), cause })
  }
}

/** Throws `usage`, `bad_input`. A misspelt limit is refused, because the wallet would otherwise pay without it. */
function readLimits(core: FullWallet, limits: SpendingLimits | undefined): CallLimits {
  const { maxPrice, budget, topUp, ...rest } = limits ?? {}
  const unknown = Object.keys(rest).find(name => name !== 'allowPlainHttp')
  if (unknown !== undefined)
    throw new MupibError('usage', `there is no limit "${unknown}"`, {
      hint: 'the limits are maxPrice, budget and topUp',
    })
  if (maxPrice === undefined) throw new MupibError('usage', 'say with maxPrice what one call may cost at most')
  if (budget !== undefined && !Object.hasOwn(periodMinutes, budget?.per))
    throw new MupibError('usage', `a budget is { amount, per }, per one of: ${Object.keys(periodMinutes).join(', ')}`)
  return {
    maxPrice: readAmount(core, 'maxPrice', maxPrice),
    budget: budget && { amount: readAmount(core, 'the budget', budget.amount), per: budget.per },
    topUp: topUp === undefined ? 0n : readAmount(core, 'topUp', topUp),
  }
}

/**
 * Reads all options of `wallet.fetch`. Throws like `readLimits`.
 * @internal
 */
export function readFetchLimits(core: FullWallet, options: FetchOptions | undefined): FetchLimits {
  const { tab: given, ...others } = options ?? ({} as FetchOptions)
  const allowsPlainHttp = others.allowPlainHttp === true
  if (given === undefined) return { ...readLimits(core, others), allowsPlainHttp }
  const tab = readTabLimits(given, others.maxPrice, currencyOf(core.home))
  // With a tab, the highest price may have a part of a minor unit, which tokens cannot use.
  const limits = readLimits(core, { ...others, maxPrice: tab.maxPrice / micro })
  return { ...limits, allowsPlainHttp, tab: { ...tab, budget: limits.budget } }
}

/**
 * Returns the scheme with which an unmodified x402 client pays from this wallet, within `SpendingLimits`. Such a client
 * decides itself where it sends a payment, and does not insist on TLS. A paywall honours its header `Idempotency-Key`.
 * The tokens of a failed call come back as with `wallet.fetch`.
 *
 * mupib speaks x402 version 2, and does not depend on its packages. `wallet.fetch` pays their servers, and `paywall`
 * takes payments from their clients.
 * @example
 * const client = x402Client.fromConfig({
 *   schemes: [{ network: wallet.network, client: clientScheme(wallet, { maxPrice: 5 }) }],
 *   spendControls: { allowedAssets: [{ network: wallet.network, asset: 'minor' }] },
 * })
 * const pay = wrapFetchWithPayment(fetch, client)
 */
export function clientScheme(wallet: Wallet, limits: SpendingLimits): ClientScheme {
  const core = coreOf(wallet, 'clientScheme')
  const { calls, home } = core
  const checked = readLimits(core, limits)
  return {
    scheme,
    async createPaymentPayload(x402Version, requirements) {
      if (!isPayableIn(home.network, requirements))
        throw new MupibError('wrong_network', `this wallet pays only in ${wallet.network}`)
      return { x402Version, payload: (await calls.sign({ accepted: requirements }, checked)).payload }
    },
    schemeHooks: {
      async onPaymentResponse({ paymentPayload, settleResponse }) {
        const sent = calls.openWith(paymentPayload.payload)
        const entry = sent && settleResponse?.extra ? await calls.storeReply(sent, settleResponse.extra) : sent
        if (entry?.state === 'open') core.state.noteUnspent(entry.payment.tokens)
      },
    },
  }
}
