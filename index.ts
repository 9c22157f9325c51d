// The package `mupib`. docs/reference/library.md describes it.
import type { CallInfo } from './node/paywall/types.ts'

export { openTill } from './node/paywall/open-till.ts'
export { paywall } from './node/paywall/paywall.ts'
export type * from './node/paywall/types.ts'
export { openWallet } from './node/wallet/http/open-wallet.ts'
export type * from './node/wallet/http/public-types.ts'
export { type ErrorCode, MupibError } from './proto/errors.ts'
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
