// The package `mupib`. docs/building/buying.md describes it.
import type { CallInfo } from './node/extensions/paywall/seller/types.ts'

export { followBlocks } from './cli/node/library.ts'
export { openWallet } from './node/extensions/paywall/buyer/open-wallet.ts'
export type * from './node/extensions/paywall/buyer/public-types.ts'
export { openTill } from './node/extensions/paywall/seller/open-till.ts'
export { paywall } from './node/extensions/paywall/seller/paywall.ts'
export type * from './node/extensions/paywall/seller/types.ts'
export { type ErrorCode, MupibError } from './proto/errors.ts'
export type * from './proto/feed-types.ts'
export { type Verification, type VerificationOptions, verify } from './proto/verify/library.ts'
export { startTestnet, type Testnet, type TestnetOptions } from './testnet/start-testnet.ts'

declare global {
  namespace Express {
    interface Request {
      /** Set by the paywall if the request is paid. */
      payment?: CallInfo
    }
  }
}
