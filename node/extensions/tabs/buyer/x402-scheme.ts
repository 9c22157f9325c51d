// Lets x402's own clients pay fixed prices through a tab. They show a scheme no body, so it cannot follow a stream.
//
// Limit: `tabScheme` cannot see which server has sent a 402. Any server that its client calls can therefore get
// vouchers for the listed sellers.
import { MupibError } from '../../../../proto/errors.ts'
import { formatPrice } from '../../../../proto/tabs/price.ts'
import {
  isTabIn,
  readReportHeader,
  tabScheme as scheme,
  type TabRefusal,
  tabLimits,
  tabTermsOf,
} from '../../../../proto/tabs/wire.ts'
import { encodeHeader, type PaymentResponse } from '../../../../proto/x402/headers.ts'
import { currencyOf } from '../../../party/currency.ts'
import { coreOf, readFetchLimits } from '../../paywall/buyer/open-wallet.ts'
import type { TabOptions, TabScheme, TabSchemeOptions, Wallet } from '../../paywall/buyer/public-types.ts'
import type { BuyerCall } from './tab-call.ts'

/** How long after the seller's own deadline a response may still come, in milliseconds. */
const lateMs = 10_000

/** A till gives these refusals only for the very request that a voucher was signed for. */
const ownRefusals: readonly string[] = ['new_run', 'closed', 'wrong_price', 'no_credit'] satisfies TabRefusal[]

/** Throws `usage`. */
function originsOf(sellers: TabSchemeOptions['sellers'] | undefined): string[] {
  const urls = [sellers ?? []].flat()
  if (urls.length > 0 && urls.every(url => URL.canParse(url))) return urls.map(url => new URL(url).origin)
  throw new MupibError('usage', 'say with sellers which servers get tabs', {
    hint: "sellers: 'https://api.example.com'",
  })
}

/**
 * Returns the scheme with which an x402 client pays fixed prices through a tab. That client asks for a 402 before each
 * call, and cannot pay `upTo`, `perEvent` or `perMiB`. Throws `usage`, `bad_input`.
 *
 * Call only the servers in `sellers` with such a client. It does not tell a scheme which server has answered, so any
 * other server could pass a listed seller's 402 on, and use the voucher itself. The client also follows a redirect with
 * the same voucher. If that leads to another priced path, the first is paid at most once, and you get the 402 of the second.
 * @example
 * const scheme = tabScheme(wallet, { sellers: 'https://api.example.com', maxPrice: 5, tab: { deposit: '5EUR' } })
 * const client = x402Client.fromConfig({
 *   schemes: [{ network: wallet.network, client: scheme }],
 *   spendControls: { allowedAssets: [{ network: wallet.network, asset: 'micro' }] },
 * })
 */
export function tabScheme(wallet: Wallet, options: TabSchemeOptions): TabScheme {
  const core = coreOf(wallet, 'tabScheme')
  const origins = originsOf(options?.sellers)
  const { sellers: _, ...others } = options
  const limits = readFetchLimits(core, { ...others, tab: others.tab ?? ({} as TabOptions) }).tab!
  /** The URL that a seller has named for its terms. The client never tells a scheme which URL it has called. */
  const urls = new WeakMap<object, string>()
  /** The calls that wait for their response, by their voucher. */
  const open = new Map<unknown, { readonly call: BuyerCall; readonly timer: NodeJS.Timeout }>()

  async function voucherFor(requirements: object): Promise<string> {
    if (!isTabIn(core.home.network, requirements))
      throw new MupibError('wrong_network', `this wallet pays only in ${wallet.network}`)
    const [terms, url = ''] = [tabTermsOf(requirements), urls.get(requirements)]
    if (!URL.canParse(url) || !origins.includes(new URL(url).origin))
      throw new MupibError('refused', `a tab is asked for ${JSON.stringify(url)}, which is not among the sellers`)
    if (terms.price.kind !== 'fixed')
      throw new MupibError('refused', `only wallet.fetch pays ${formatPrice(terms.price, currencyOf(core.home))}`)
    const tabs = await core.tabs()
    const call = await tabs.begin(await tabs.quote(terms, url), limits)
    const voucher = await call.voucher(terms.item)
    // The client says nothing of a lost response, whose call would hold credit for the rest of the tab.
    const giveUp = (): unknown => open.delete(voucher) && call.inquire()
    const timer = setTimeout(giveUp, Math.min(1_000 * terms.timeoutSeconds + lateMs, tabLimits.lifeMs)).unref()
    open.set(voucher, { call, timer })
    return voucher
  }

  return {
    scheme,
    createPaymentPayload: async (x402Version, terms) => ({
      x402Version,
      payload: { voucher: await voucherFor(terms) },
    }),
    schemeHooks: {
      async onBeforePaymentCreation({ paymentRequired, selectedRequirements }) {
        urls.set(selectedRequirements, String(paymentRequired.resource?.url))
      },
      async onPaymentResponse({ paymentPayload: { payload }, settleResponse }) {
        const { call, timer } = open.get(payload.voucher) ?? {}
        if (!call) return undefined
        open.delete(payload.voucher)
        clearTimeout(timer)
        const report = readReportHeader(encodeHeader((settleResponse ?? {}) as PaymentResponse), call.name)
        if (report?.refusal && !ownRefusals.includes(report.refusal)) {
          // The client follows a redirect with the same voucher, and shows only the last response. The first may be charged.
          const { refusal } = (await call.inquire()) ?? {}
          return refusal === 'unknown_tab' ? { recovered: true } : undefined
        }
        if (!call.hear(report, settleResponse?.success ? 200 : 400)) return void call.inquire()
        // The handler has not run after a refusal, such as that of a till which has restarted. The client tries once more.
        return report?.refusal ? { recovered: true } : undefined
      },
    },
  }
}
