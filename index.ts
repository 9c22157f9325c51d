// The package `mupib`. docs/reference/library.md describes it.
export { openTill } from './node/paywall/open-till.ts'
export { paywall } from './node/paywall/paywall.ts'
export type * from './node/paywall/types.ts'
export { openWallet } from './node/wallet/http/open-wallet.ts'
export type * from './node/wallet/http/public-types.ts'
