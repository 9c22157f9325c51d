// The tab's address, at which buyers open, raise and close tabs. It is on the application's own port. Every message there
// proves itself by a signature, and none reaches the till's own HTTP service.
//
// Limit: A paywall does not limit the rate of messages to a tab's address, and each costs it a few signature checks.
import type { IncomingMessage } from 'node:http'
import { fromHex, toHex } from '../../../../proto/bytes.ts'
import { channelDigest, decodeTerms } from '../../../../proto/channel/terms.ts'
import { signatureBytes } from '../../../../proto/crypto/keys.ts'
import { MupibError, transientCodes } from '../../../../proto/errors.ts'
import { FieldReader } from '../../../../proto/field-reader.ts'
import { certificateBytes } from '../../../../proto/payment/certificate-text.ts'
import type { TabPrice } from '../../../../proto/tabs/price.ts'
import { readVoucher } from '../../../../proto/tabs/voucher.ts'
import { parseBounded } from '../../../platform/runtime/bounded-json.ts'
import { ownFaults } from '../../../platform/runtime/errors.ts'
import { type Demand, errorAnswer, jsonAnswer } from '../../paywall/seller/answers.ts'
import type { StoredResponse } from '../../paywall/seller/call-store.ts'
import { splitTarget } from '../../paywall/seller/paths.ts'
import { peekBody } from '../../paywall/seller/request-body.ts'
import type { Seller } from '../../paywall/seller/seller.ts'
import type { TillTabs } from '../seller/tabs.ts'

type Mounted = IncomingMessage & { readonly originalUrl?: string; readonly baseUrl?: string }

/** The longest message is the ledger's answer that a tab is open, with the signatures of a quorum. */
const bodyBytesMax = 256 * 1024
const bodyValuesMax = 16

/** It names the vendor, because an application may have paywalls of several tills. */
const pathOf = ({ home }: Seller): string => `/.well-known/mupib/tabs/${home.name}`

export const isTabAddress = (seller: Seller, { url = '' }: IncomingMessage): boolean => url.endsWith(pathOf(seller))

/** Returns a route's offer of a tab. The address is relative, so that it holds behind a proxy that changes a prefix. */
export function tabOfferOf(seller: Seller, request: Mounted, route: string, price: TabPrice): Demand['tab'] {
  const { url = '/', originalUrl = url, baseUrl = '' } = request
  const depth = splitTarget(originalUrl).path.split('/').length - 2
  const address = `.${'/..'.repeat(Math.max(0, depth))}${baseUrl}${pathOf(seller)}`
  return { price, address, coversSiblings: /\/(\*|:[^/]*)\s*$/.test(route) }
}

async function replyTo(tabs: TillTabs, body: Buffer): Promise<object> {
  const message = new FieldReader(parseBounded(body, bodyValuesMax), 'the message', 'bad_input')
  const joint = message.has('joint') ? fromHex(message.hex('joint', signatureBytes)) : undefined
  switch (message.oneOf('type', ['offer', 'opening', 'voucher'])) {
    case 'offer': {
      const certificate = certificateBytes(message.text('certificate'))
      const [terms, signature] = [decodeTerms(fromHex(message.text('terms'))), fromHex(message.text('client'))]
      const vendor = await tabs.accept(certificate, terms, signature)
      if (joint) await tabs.takeConsent(channelDigest(terms), joint)
      return { vendor: toHex(vendor) }
    }
    case 'opening':
      await tabs.opened(message.hex('channel', 32), message.text('answer'))
      return {}
    case 'voucher': {
      const voucher = readVoucher(message.text('voucher'))
      const tab = tabs.find(voucher.channel)
      if (typeof tab === 'string') return { refusal: tab }
      if (joint) await tabs.takeConsent(voucher.channel, joint)
      return tab.hear(voucher)
    }
  }
}

/** Answers a request to the tab's address. Throws for faults of the seller, and for a body that is too long. */
export async function answerAtTabAddress(seller: Seller, request: IncomingMessage): Promise<StoredResponse> {
  if (request.method !== 'POST')
    return errorAnswer(404, new MupibError('not_found', 'wallets send messages about their tabs here, with POST'))
  const body = await peekBody(request, bodyBytesMax)
  try {
    return jsonAnswer(200, await replyTo(seller.tabs, body))
  } catch (error) {
    if (error instanceof SyntaxError) return errorAnswer(400, new MupibError('bad_input', 'the message is not JSON'))
    const isRefusal = error instanceof MupibError && ![...transientCodes, ...ownFaults].includes(error.code)
    if (isRefusal && !error.code.startsWith('store_')) return errorAnswer(400, error)
    throw error
  }
}
