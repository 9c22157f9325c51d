// The responses that a paywall gives in its own name: JSON for programs, and a page for browsers.

import type { IncomingMessage } from 'node:http'
import { MupibError } from '../../../../proto/errors.ts'
import { toJson } from '../../../../proto/formatting.ts'
import { formatPrice, isMetered } from '../../../../proto/tabs/price.ts'
import { type TabTerms, tabRequirementsOf } from '../../../../proto/tabs/wire.ts'
import {
  encodeHeader,
  headerNames,
  type PaymentRequired,
  type PaymentResponse,
  x402Version,
} from '../../../../proto/x402/headers.ts'
import { identifierOffer } from '../../../../proto/x402/identifier.ts'
import { currencyOf } from '../../../party/currency.ts'
import type { StoredResponse } from './call-store.ts'
import type { Ask, Call, Outcome } from './calls.ts'
import { failurePage, pagePolicy, paymentPage } from './page.ts'
import type { Seller } from './seller.ts'

/** A request that has a price. */
export interface Demand extends Ask {
  /** The route, as the seller has written it. */
  readonly name: string
  readonly method: string
  readonly url: string
  readonly isBrowser: boolean
  /** Where a person can pay for it in the browser. */
  readonly payLink?: string | undefined
  readonly takesTokens: boolean
  /** Undefined if no tab is offered. */
  readonly tab: Pick<TabTerms, 'price' | 'address' | 'coversSiblings'> | undefined
}

function answer(status: number, type: string, text: string, more: StoredResponse['headers']): StoredResponse {
  const body = Buffer.from(text)
  const headers = { 'content-type': `${type}; charset=utf-8`, 'content-length': String(body.length) }
  return { status, headers: { ...headers, 'cache-control': 'no-store', ...more }, body }
}

export const jsonAnswer = (status: number, content: object, headers: StoredResponse['headers'] = {}) =>
  answer(status, 'application/json', `${toJson(content)}\n`, headers)

export const errorAnswer = (status: number, error: MupibError, headers: StoredResponse['headers'] = {}) =>
  jsonAnswer(status, { error: error.toJSON() }, headers)

export function methodAnswer(allowed: readonly string[]): StoredResponse {
  const hint =
    'use a method in Allow, name no other in a header, and send no body with GET; the seller can open a method with a price of 0'
  const error = new MupibError('method_not_allowed', 'this path has a price for another method', { hint })
  return errorAnswer(405, error, { allow: allowed.join(', ') })
}

/** Returns the answer to a request that the site has failed. A person gets a page, but a wallet gets JSON. */
export function failureAnswer(
  { headers: asked }: IncomingMessage,
  status: number,
  error: MupibError,
  headers: StoredResponse['headers'] = {},
): StoredResponse {
  if (!asked.accept?.includes('text/html') || asked[headerNames.signature]) return errorAnswer(status, error, headers)
  const page = failurePage(headers.refresh ? 'This site is slow. Still trying…' : 'This site is down', error.message)
  return answer(status, 'text/html', page, { ...headers, 'content-security-policy': pagePolicy })
}

/** A front proxy has a few kB for all headers of a response, and the item binds the whole URL anyway. */
const resourceCharsMax = 256

/** Returns the header PAYMENT-REQUIRED. Tokens come first, because some clients take the first way to pay. */
export function termsHeader(seller: Seller, demand: Demand, error?: string): Record<string, string> {
  const { takesTokens, tab, item, timeoutSeconds } = demand
  const { vendor, certificate } = seller.vendorTerms
  const onTab = tab && { vendor, certificate, bank: seller.home.own.bank, item, timeoutSeconds, ...tab }
  const accepts = takesTokens ? [seller.requirementsOf(demand)] : []
  if (onTab) accepts.push(tabRequirementsOf(seller.home.network, onTab))
  const resource = { url: demand.url.replace(/\?.*/s, '').slice(0, resourceCharsMax) }
  const required: PaymentRequired = {
    x402Version,
    ...(error ? { error } : {}),
    resource,
    accepts,
    extensions: identifierOffer,
  }
  return { [headerNames.required]: encodeHeader(required) }
}

/** Returns the answer to a request without a payment. */
export function unpaidAnswer(seller: Seller, demand: Demand): StoredResponse {
  const { price, url, method, isBrowser, payLink, takesTokens, tab } = demand
  const priceText = tab ? formatPrice(tab.price, currencyOf(seller.home)) : seller.format(price)
  const vendor = seller.home.name
  const terms = termsHeader(seller, demand)
  // A stream costs many times its rate, so its buyer has to choose the limit.
  const most = tab && isMetered(tab.price) ? 'AMOUNT' : price
  const flags = `--max-price ${most}${takesTokens ? '' : ' --tab DEPOSIT'}`
  if (isBrowser) {
    const page = paymentPage({ vendor, method, url, flags, priceText, payLink })
    return answer(402, 'text/html', page, { ...terms, 'content-security-policy': pagePolicy })
  }
  const hint = `mupib fetch URL ${flags}`
  const message = `${vendor} asks ${priceText} for this call`
  // Every paid call begins with this answer, and a MupibError would take the time to record a stack.
  return jsonAnswer(402, { error: { code: 'payment_required', message, hint, price, vendor } }, terms)
}

/** Returns the header PAYMENT-RESPONSE. */
export const outcomeHeader = (seller: Seller, ...of: Parameters<Seller['paymentResponseOf']>) => ({
  [headerNames.response]: encodeHeader(seller.paymentResponseOf(...of)),
})

/** Returns a response's `Cache-Control`, marked private. A shared cache would otherwise give it to those who have not paid. */
export function privateHeader(cacheControl: unknown): Record<string, string> {
  const directives = String(cacheControl ?? '').match(/(?:[^\s,"]|"[^"]*")+/g) ?? []
  const kept = directives.filter(directive => !/^(public|private|s-maxage)(=|$)/i.test(directive))
  return { 'cache-control': ['private', ...kept].join(', ') }
}

type OwnHeaders = Readonly<Record<string, unknown>>

/** Gateways such as nginx take 4 kB of headers. The rest is room for the status line, and for what Node and CORS add. */
const headerCharsMax = 3_600

/**
 * Returns a report that fits through a gateway together with a response's own headers. The authorization goes first,
 * and then the receipt. Without both, the buyer's wallet asks the auditor after the payment's deadline.
 */
export function fittedReport(report: PaymentResponse, own: OwnHeaders): PaymentResponse {
  const room = headerCharsMax - JSON.stringify(own).length
  const { authorization, receipt, ...rest } = report.extra ?? {}
  const fits = (each: PaymentResponse): boolean => (JSON.stringify(each).length * 4) / 3 <= room
  return (
    [report, { ...report, extra: { ...rest, ...(receipt && { receipt }) } }].find(fits) ?? { ...report, extra: rest }
  )
}

/** Returns the headers to add to a paid response. */
export const paidHeaders = (seller: Seller, call: Call, outcome: Outcome, own: OwnHeaders): Record<string, string> => ({
  [headerNames.response]: encodeHeader(fittedReport(seller.paymentResponseOf(call, outcome), own)),
  ...privateHeader(own['cache-control']),
})

export function goneAnswer(headers: StoredResponse['headers']): StoredResponse {
  const message = 'this call is paid, but its response was a stream, was interrupted or is no longer stored'
  return errorAnswer(410, new MupibError('response_gone', message), headers)
}

/** Returns the answer to a request with a payment, if the handler has not run for this request or its response stays back. */
export function outcomeAnswer(
  seller: Seller,
  demand: Demand,
  call: Call | undefined,
  outcome: Outcome,
): StoredResponse {
  const headers = outcomeHeader(seller, call, outcome, outcome.kind === 'paid')
  switch (outcome.kind) {
    case 'paid': {
      const { response } = outcome
      if (!response) return goneAnswer(headers)
      const paid = paidHeaders(seller, call!, outcome, response.headers)
      return { ...response, headers: { ...response.headers, ...paid } }
    }
    case 'pending': {
      const hint = 'send the same request with the same payment again'
      const error = new MupibError('payment_pending', 'the payment is not decided yet', { hint })
      return errorAnswer(402, error, { ...headers, 'retry-after': '1' })
    }
    case 'declined': {
      const { reason } = outcome.answer
      return errorAnswer(
        402,
        new MupibError('payment_declined', `the payment was declined: ${reason}`, { reason }),
        headers,
      )
    }
    case 'refused':
    case 'not_charged': {
      const { kind, reason } = outcome
      const message = `the payment ${kind === 'refused' ? 'is not taken' : 'was not charged, and is used up'}: ${reason}`
      const hint = reason === 'auditor_down' ? 'try again when your auditor is back' : 'make a new payment'
      const error = new MupibError('payment_required', message, { hint, reason })
      return errorAnswer(402, error, { ...headers, ...termsHeader(seller, demand, reason) })
    }
  }
}
