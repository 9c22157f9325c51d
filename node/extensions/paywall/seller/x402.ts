// The seller's side for servers that use the middleware of the x402 packages: a facilitator and a scheme, as plain objects.
// The scheme's hooks lead each call through calls.ts, so that it runs at most once there too.

import { MupibError } from '../../../../proto/errors.ts'
import { parseExactly } from '../../../../proto/json.ts'
import { parseAmount } from '../../../../proto/money.ts'
import {
  asset,
  isPayableIn,
  networkId,
  type PaymentResponse,
  type Requirements,
  scheme,
  x402Version,
} from '../../../../proto/x402/headers.ts'
import { itemOf } from '../../../../proto/x402/item.ts'
import { readPayload } from '../../../../proto/x402/payload.ts'
import { toMupibError } from '../../../platform/runtime/errors.ts'
import { fittedReport } from './answers.ts'
import { type Ask, type Call, type Outcome, type Produced, reasonOf } from './calls.ts'
import { keyIn } from './keys.ts'
import { bytesOfParsed } from './request-body.ts'
import { type Seller, sellerOf } from './seller.ts'
import type { Till } from './types.ts'
import type { Facilitator, HookContext, ServerScheme, X402Payment } from './x402-types.ts'

/** Reads a payment with the requirements that the server holds it to. Throws `malformed`, `wrong_network`, `bad_input`. */
function readCall(
  seller: Seller,
  { payload }: X402Payment,
  requirements: Requirements,
  key?: string,
): { call: Call; ask: Ask } {
  const { network, name } = seller.home
  const { amount, payTo, maxTimeoutSeconds, extra } = requirements
  if (!isPayableIn(network, requirements) || payTo !== name)
    throw new MupibError('wrong_network', `this till takes payments to ${name} in ${networkId(network)}`)
  const settlesFirst = extra?.paymentFlow === 'upfront'
  const ask = {
    item: String(extra?.item),
    price: parseAmount(amount),
    timeoutSeconds: Number(extra?.handlerSeconds ?? maxTimeoutSeconds),
    settlesFirst,
  }
  return { call: seller.calls.callOf(readPayload(payload, network), ask.item, key), ask }
}

/**
 * Returns a facilitator that checks and presents payments with this till. Always pass it, because without one an
 * `x402ResourceServer` calls a public address.
 * @example
 * const server = new x402ResourceServer(facilitator(till)).register(till.network, serverScheme(till))
 */
export function facilitator(till: Till): Facilitator {
  const seller = sellerOf(till)
  const check = async (payment: X402Payment, requirements: Requirements) => {
    try {
      const { call, ask } = readCall(seller, payment, requirements)
      return { call, reason: await seller.calls.refusalOf(call, ask) }
    } catch (error) {
      return { call: undefined, reason: reasonOf(error) }
    }
  }
  return {
    getSupported: async () => ({
      kinds: [{ x402Version, scheme, network: till.network }],
      extensions: [],
      signers: {},
    }),
    async verify(payment, requirements) {
      const { call, reason } = await check(payment, requirements)
      return reason ? { isValid: false, invalidReason: reason } : { isValid: true, payer: call!.user }
    },
    async settle(payment, requirements) {
      const { call, reason } = await check(payment, requirements)
      return seller.paymentResponseOf(call, reason ? { kind: 'refused', reason } : await seller.calls.present(call!))
    },
  }
}

/** A call that `Calls.serve` is working on. */
interface Serving {
  readonly call: Call
  readonly outcome: Promise<Outcome>
  /** Whether this request may run the handler. */
  readonly isAdmitted: boolean
  readonly produce: (produced: Produced) => void
}

/** Starts to serve a call, and returns once the handler may run or the outcome is known. */
async function begin(seller: Seller, context: HookContext): Promise<Serving> {
  const { paymentPayload, requirements } = context
  const key = keyIn(paymentPayload.extensions, name => transportOf(context)?.request?.adapter?.getHeader(name))
  const { call, ask } = readCall(seller, paymentPayload, requirements, key)
  const [admitted, produced] = [Promise.withResolvers<true>(), Promise.withResolvers<Produced>()]
  const handler = (): Promise<Produced> => {
    admitted.resolve(true)
    return produced.promise
  }
  // Their middleware would turn an error into a final refusal, although the till may charge at its next start.
  const outcome = seller.calls.serve(call, ask, handler).catch((): Outcome => ({ kind: 'pending' }))
  const isAdmitted = await Promise.race([admitted.promise, outcome.then(() => false)])
  return { call, outcome, isAdmitted, produce: produced.resolve }
}

/** What their middleware tells a hook about the request and, once the handler has run, about its response. */
interface Transport {
  readonly request: RequestContext
  readonly responseBody?: Buffer
  readonly responseHeaders?: Record<string, string>
}

const transportOf = ({ transportContext }: { readonly transportContext?: unknown }) => transportContext as Transport

const responseBytesMax = 1024 * 1024

/** Their middleware can repeat only HTML and one JSON document, and so not `application/x-ndjson`. */
const repeatableType = /^(text\/html|[^;]*[/+]json)\s*(;|$)/

/** A response that their middleware cannot repeat counts as a stream. */
function producedOf(context: HookContext): Produced {
  const { request, responseBody: body, responseHeaders } = transportOf(context)
  const type = responseHeaders?.['content-type'] ?? ''
  const canRepeat = body && body.length <= responseBytesMax && repeatableType.test(type)
  return canRepeat && !responseHeaders?.['content-encoding']
    ? { status: 200, response: { status: 200, headers: { 'content-type': type }, body } }
    : {
        status: 200,
        isAwaited: () => true,
        isDownload: request?.method === 'GET' && Number(body?.length) > responseBytesMax,
      }
}

/** Returns a stored response as their middleware takes it, or undefined if that would send something else. */
function repeatOf(outcome: Outcome): { readonly contentType: string; readonly body: unknown } | undefined {
  if (outcome.kind !== 'paid' || !outcome.response) return undefined
  const contentType = String(outcome.response.headers['content-type'])
  try {
    const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(outcome.response.body)
    const body = contentType.includes('text/html') ? text : parseExactly(text)
    // Their middleware sends `{}` in place of `null`.
    return body === null ? undefined : { contentType, body }
  } catch {
    return undefined
  }
}

/**
 * Returns the result of a call. A repeat that cannot get the stored response is a failure: after a success, their
 * middleware would send an empty 200 or, if it settles first, run the handler again.
 */
function resultOf(
  seller: Seller,
  { call, isAdmitted }: Serving,
  outcome: Outcome,
  settlesFirst: boolean,
): PaymentResponse {
  if (outcome.kind !== 'paid' || isAdmitted) return seller.paymentResponseOf(call, outcome)
  if (!settlesFirst && repeatOf(outcome)) return seller.paymentResponseOf(call, outcome)
  return { ...seller.paymentResponseOf(call, outcome, true), success: false, errorReason: 'response_gone' }
}

/** Their server only logs what a hook throws, and goes on. So every error has to become an abort. */
const aborting =
  <T>(hook: (context: HookContext) => Promise<T>) =>
  (context: HookContext) =>
    hook(context).catch(error => ({ abort: true as const, reason: toMupibError(error).code }))

function hooksOf(seller: Seller): ServerScheme['schemeHooks'] {
  /** By the payload, which is one object throughout a request. */
  const servings = new WeakMap<object, Serving>()
  return {
    onBeforeVerify: aborting(async context => {
      if (context.requirements.extra.paymentFlow === 'upfront') return undefined
      const serving = await begin(seller, context)
      servings.set(context.paymentPayload, serving)
      const outcome = serving.isAdmitted ? undefined : await serving.outcome
      if (outcome?.kind === 'refused') return { abort: true as const, reason: outcome.reason }
      return { skip: true as const, result: { isValid: true, payer: serving.call.user } }
    }),
    onAfterVerify: aborting(async ({ paymentPayload }) => {
      const serving = servings.get(paymentPayload)
      if (!serving || serving.isAdmitted) return undefined
      const response = repeatOf(await serving.outcome)
      return { skipHandler: true as const, ...(response && { response }) }
    }),
    onBeforeSettle: aborting(async context => {
      const serving = servings.get(context.paymentPayload) ?? (await begin(seller, context))
      const settlesFirst = context.phase === 'before-handler'
      const produced = settlesFirst ? { status: 200 } : producedOf(context)
      // The till can present only a whole payment, so it presents none if the handler has lowered the amount.
      const isLowered = serving.isAdmitted && BigInt(context.requirements.amount) !== serving.call.payment.details.price
      if (isLowered)
        seller.warnOnce('a handler has overridden the amount, which tokens cannot pay; use paywall with upTo')
      serving.produce(isLowered ? { ...produced, failure: 'amount_overridden' } : produced)
      const result = resultOf(seller, serving, await serving.outcome, settlesFirst)
      return { skip: true as const, result: fittedReport(result, transportOf(context).responseHeaders ?? {}) }
    }),
    async onVerifiedPaymentCanceled({ paymentPayload }) {
      const serving = servings.get(paymentPayload)
      serving?.produce({ status: 500 })
      await serving?.outcome
    },
  }
}

interface RequestContext {
  readonly method: string
  readonly path: string
  readonly adapter: { getUrl(): string; getHeader(name: string): unknown; getBody?(): unknown }
}

/**
 * Returns the scheme `exact` for this till's network, to register with an `x402ResourceServer` of `@x402/express` or
 * `@x402/hono`. `maxTimeoutSeconds` is the handler's time, and `extra: { paymentFlow: 'upfront' }` settles first. The
 * guarantees of `paywall` hold, but their middleware can do less:
 *
 * - Methods without a route are free, HEAD included. If your handler ignores the method, leave it out of the route.
 * - It charges every redirect, buffers streams to their end, and leaves headers for CDNs in place.
 * - It binds a payment only to a parsed body. In Express, a parser must come first. In Hono, the body must be JSON.
 * - If a handler lowers the amount with `setSettlementOverrides`, the buyer gets 402 with `amount_overridden` and pays
 *   nothing, unless the call has settled first. For such prices, use `upTo` with `paywall`.
 * - It can repeat only one JSON document or HTML in UTF-8, with status 200 and without the handler's other headers. For
 *   other content, and on a route that settles first, a repeat gets 402 with `response_gone`. It also refuses a repeat
 *   once the route's price or the vendor's certificate has changed.
 * @example
 * const server = new x402ResourceServer(facilitator(till)).register(till.network, serverScheme(till))
 * const accepts = { scheme: 'exact', network: till.network, payTo: till.name, price: 2 }
 * app.use(express.json(), paymentMiddleware({ 'POST /ask': { accepts } }, server))
 */
export function serverScheme(till: Till): ServerScheme {
  const seller = sellerOf(till)
  return {
    scheme,
    schemeHooks: hooksOf(seller),
    defaultAssetTransferMethod: 'default',
    paymentFlows: { default: { supported: ['authorization', 'upfront'], default: 'authorization' } },
    async parsePrice(price) {
      return { amount: String(seller.amountOf(typeof price === 'object' ? price.amount : price)), asset }
    },
    async enhancePaymentRequirements(requirements) {
      const { certificate, auditors, takesSealed } = seller.vendorTerms
      // The seller has named the handler's time, and a payment has to live longer. `readCall` gets both in these terms.
      const handlerSeconds = requirements.maxTimeoutSeconds
      return {
        ...requirements,
        maxTimeoutSeconds: seller.paymentSecondsOf(handlerSeconds),
        extra: { ...requirements.extra, certificate, auditors, takesSealed, handlerSeconds },
      }
    },
    // A client's scheme is never told the URL, so the server names the item, and does so again for the paid request.
    async enrichPaymentRequiredResponse(context) {
      const { method, path, adapter } = transportOf(context).request
      const item = itemOf({ method, url: adapter.getUrl(), path, body: bytesOfParsed(await adapter.getBody?.()) })
      const isOurs = (one: Requirements): boolean => one.scheme === scheme && one.network === till.network
      return context.requirements.map(one => (isOurs(one) ? { ...one, extra: { ...one.extra, item } } : one))
    },
  }
}
