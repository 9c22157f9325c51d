// The interfaces of `@x402/core` that the seller's side satisfies, as far as it uses them. They are written out here so
// that nobody needs that package for our declarations.

export interface X402Requirements {
  readonly scheme: string
  readonly network: `${string}:${string}`
  readonly asset: string
  readonly amount: string
  readonly payTo: string
  readonly maxTimeoutSeconds: number
  readonly extra: Record<string, unknown>
}

export interface X402Payment {
  readonly payload: unknown
  readonly extensions?: unknown
}

export interface VerifyResult {
  readonly isValid: boolean
  readonly invalidReason?: string
  readonly payer?: string
}

export interface SettleResult {
  readonly success: boolean
  readonly transaction: string
  readonly network: `${string}:${string}`
  readonly payer?: string
  readonly errorReason?: string
  readonly extra?: Record<string, unknown>
}

/**
 * A `FacilitatorClient`.
 * @example
 * const { kinds } = await facilitator(till).getSupported()
 */
export interface Facilitator {
  getSupported(): Promise<{
    kinds: { x402Version: number; scheme: string; network: `${string}:${string}` }[]
    extensions: string[]
    signers: Record<string, string[]>
  }>
  verify(payment: X402Payment, requirements: X402Requirements): Promise<VerifyResult>
  settle(payment: X402Payment, requirements: X402Requirements): Promise<SettleResult>
}

export interface HookContext {
  readonly paymentPayload: X402Payment
  readonly requirements: X402Requirements
  readonly transportContext?: unknown
  readonly phase?: string
}

type Hook<Directive> = (context: HookContext) => Promise<Directive | { abort: true; reason: string } | undefined>

/**
 * A `SchemeNetworkServer`.
 * @example
 * const scheme: ServerScheme = serverScheme(till)
 */
export interface ServerScheme {
  readonly scheme: string
  readonly defaultAssetTransferMethod: string
  readonly paymentFlows: Record<string, { supported: ('authorization' | 'upfront')[]; default: 'authorization' }>
  readonly schemeHooks: {
    readonly onBeforeVerify: Hook<{ skip: true; result: VerifyResult }>
    readonly onAfterVerify: Hook<{ skipHandler: true; response?: { contentType: string; body: unknown } }>
    readonly onBeforeSettle: Hook<{ skip: true; result: SettleResult }>
    readonly onVerifiedPaymentCanceled: (context: HookContext) => Promise<void>
  }
  parsePrice(price: string | number | { readonly amount: string }): Promise<{ amount: string; asset: string }>
  enhancePaymentRequirements(requirements: X402Requirements): Promise<X402Requirements>
  enrichPaymentRequiredResponse(context: {
    readonly requirements: readonly X402Requirements[]
    readonly transportContext?: unknown
  }): Promise<X402Requirements[]>
}
