// The package `mupib`. docs/reference/library.md describes it.
export { openTill } from './node/paywall/open-till.ts'
export { paywall } from './node/paywall/paywall.ts'
export type * from './node/paywall/types.ts'
export { openWallet } from './node/wallet/http/open-wallet.ts'
export type * from './node/wallet/http/public-types.ts'
export { type Verification, type VerificationOptions, verify } from './proto/verify/library.ts'
export { startTestnet, type Testnet, type TestnetOptions } from './testnet/start-testnet.ts'
