// The package `mupib/x402`: what the unmodified x402 packages need to take and make mupib payments.

export { clientScheme } from './node/extensions/paywall/buyer/open-wallet.ts'
export type { ClientScheme, TabScheme, TabSchemeOptions } from './node/extensions/paywall/buyer/public-types.ts'
export { facilitator, serverScheme } from './node/extensions/paywall/seller/x402.ts'
export type { Facilitator, ServerScheme } from './node/extensions/paywall/seller/x402-types.ts'
export { tabScheme } from './node/extensions/tabs/buyer/x402-scheme.ts'
