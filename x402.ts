// The package `mupib/x402`: what the unmodified x402 packages need to take and make mupib payments.
export { facilitator, serverScheme } from './node/paywall/x402.ts'
export type { Facilitator, ServerScheme } from './node/paywall/x402-types.ts'
export { clientScheme } from './node/wallet/http/open-wallet.ts'
export type { ClientScheme, TabScheme, TabSchemeOptions } from './node/wallet/http/public-types.ts'
export { tabScheme } from './node/wallet/tabs/x402-scheme.ts'
