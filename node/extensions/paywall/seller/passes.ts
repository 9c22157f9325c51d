// Lets people pay in a browser. The 402 page links to a wallet's page, which pays and exchanges its pass for a ticket.
// PW6 A pass opens only the page that its payment names, only to GET and HEAD, only for the route's `passSeconds`, and only
//    until the sale is refunded in full.
//
// The reader comes back to `URL?mupib-ticket=…`. The paywall sets the pass as a cookie, and redirects to the URL. If the
// browser blocks cookies, the 402 page says so, and shows no link to pay. A pass that has cost less than the page's price
// opens it only where it was bought, and only if that price is fixed. An item covers neither the headers from which a
// price may be computed, nor which of a program's paywalls has answered, because the buyer chooses the `Host`.

import { randomUUID } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { parseCookie } from 'cookie'
import { sha256Hex } from '../../../../proto/crypto/hash.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { itemOf } from '../../../../proto/x402/item.ts'
import {
  cookieCheckTicket,
  folderItem,
  passHeaders,
  readPass,
  urlItem,
  urlWithTicket,
  withoutEndSlash,
} from '../../../../proto/x402/pass.ts'
import { createLru } from '../../../platform/runtime/lru.ts'
import { isRefunded, itemOfSale, type Sale } from '../../../till/store.ts'
import type { StoredResponse } from './call-store.ts'
import { Cors, methodAskedBy } from './cors.ts'
import { readingsOf, resolveDots, withoutEmpty } from './paths.ts'
import type { Seller } from './seller.ts'

/** What one payment opens: one URL, or a path with all that is below it. */
export interface Page {
  readonly item: string
  /** A stored sale may have this item instead, which names the URL with the slash at its end. */
  readonly slashedItem?: string | undefined
  readonly path: string
  readonly passSeconds: number
  readonly price: bigint
  /** Names the paywall and the route, if the price is fixed. A pass that was bought there stays good when the price rises. */
  readonly place: string | undefined
}

/** A request to a route with passes. */
interface PageRequest {
  readonly origin: string
  readonly path: string
  /** With its query, but without a ticket. */
  readonly url: string
  readonly body: Uint8Array
}

/** Returns how many segments name a page on a route such as `/articles/:id/*`; undefined for any other kind of route. */
export const pageDepthOf = (route: string): number | undefined =>
  /\/:[^/]+\/\*\/?$/.test(route.trim()) ? withoutEmpty(route.split('/').slice(1)).length - 1 : undefined

/** Returns item and path of a request's page. A path that servers could read in several ways is a page of its own. */
export function pageOf(
  { origin, path, url, body }: PageRequest,
  depth: number | undefined,
): Pick<Page, 'item' | 'slashedItem' | 'path'> {
  const isPlain = !/;|\/\//.test(path) && resolveDots(path) === path && readingsOf(path).length === 1
  if (depth === undefined || !isPlain) {
    const item = urlItem(origin, path, url.slice((origin + path).length), body)
    const slashedItem = path.endsWith('/') ? itemOf({ method: 'GET', url, path, body }) : undefined
    return { item, slashedItem, path: withoutEndSlash(path) }
  }
  const folder = path.split('/', depth + 1).join('/')
  return { item: folderItem(origin, folder, body), path: folder }
}

/** Returns where the response to a request for `url` redirects to; undefined if it is no redirect. */
export function redirectTarget(response: ServerResponse, url: string): URL | undefined {
  const location = response.statusCode >= 300 && response.statusCode < 400 && response.getHeader('location')
  return (location && URL.parse(String(location), url)) || undefined
}

/** Pages that differ only in their query share a cookie's path, so each has a name of its own. */
export const cookiePrefix = 'mupib-pass-'
const cookieName = ({ item }: Page): string => cookiePrefix + item.slice(-12)

/** A browser keeps so many passes for one path, because servers refuse long headers. Its wallet has the older ones. */
const cookiesMax = 16

/** Returns a request's cookies in their order. Browsers send those of one path oldest first. */
const cookiesOf = ({ headers }: IncomingMessage): Record<string, string | undefined> =>
  parseCookie(headers.cookie ?? '')

/** How long an unused ticket is good, in milliseconds. A gateway may have logged one that has never arrived. */
const ticketMs = 30_000

/** Stands in a ticket's place in the second request of a check of cookies. */
const cookieSetTicket = 'cookie-is-set'

/** How long a person waits for a paid page before the paywall says that the site is slow, in milliseconds. */
const slowMs = 8_000

/**
 * Returns how long to wait for a paid page, and the headers of the answer if it is late. A person gets that answer early.
 * The browser then asks again with a cookie, and keeps showing the answer while the paywall waits the whole time.
 */
export function waitFor(
  request: IncomingMessage,
  wholeMs: number,
): { limitMs: number; headers: StoredResponse['headers'] } {
  const isFirstLoad = request.headers['sec-fetch-dest'] === 'document' && !cookiesOf(request)['mupib-waiting']
  if (!isFirstLoad || wholeMs <= slowMs) return { limitMs: wholeMs, headers: {} }
  return { limitMs: slowMs, headers: { refresh: '1', 'set-cookie': 'mupib-waiting=1; Max-Age=5; SameSite=Lax' } }
}

/** Returns a header `Cookie` without passes, for a server that might log it. */
export const withoutPasses = (cookies: string): string =>
  cookies
    .split(/;\s*/)
    .filter(cookie => !cookie.startsWith(cookiePrefix))
    .join('; ')

export class Passes {
  /** The passes for which unused tickets stand. */
  readonly #tickets = createLru<string, { readonly text: string; readonly endsAt: number }>(10_000)
  readonly #seller: Seller
  readonly #wallet: URL
  /** Lets the wallet's page read terms and receipts. */
  readonly cors: Cors

  /** Throws `bad_input`. */
  constructor(seller: Seller, wallet: string) {
    const url = URL.parse(wallet)
    if (!url || !/^https?:$/.test(url.protocol) || url.href.includes('#'))
      throw new MupibError('bad_input', `"${wallet}" is no address of a wallet's page`, {
        hint: 'such as https://wallet.example.com/',
      })
    this.#seller = seller
    this.#wallet = url
    this.cors = new Cors(url.origin, [passHeaders.ticket, passHeaders.movedTo])
  }

  /** Throws `bad_input` unless passes can last so long. They end with their payment's marker. */
  checkSeconds(passSeconds: number): void {
    const most = this.#seller.home.own.responses.keepSeconds
    if (!Number.isInteger(passSeconds) || passSeconds < 1 || passSeconds > most)
      throw new MupibError('bad_input', `passSeconds is a whole number from 1 to ${most}`, {
        hint: "for longer passes, raise responses.keepSeconds in the vendor's config.json",
      })
  }

  /** Returns whether the wallet's page sends a GET, or asks whether it may. */
  isFromWallet(request: IncomingMessage): boolean {
    const method = methodAskedBy(request) ?? request.method
    return method === 'GET' && request.headers.origin === this.#wallet.origin
  }

  /** The URL is in the fragment, so the server of the wallet's page does not learn what people read. */
  linkToPay(url: string): string {
    return `${this.#wallet.href}#pay=${encodeURIComponent(url)}`
  }

  /** Returns the sale whose pass the request has in a cookie, if that opens the page. */
  saleInCookies(request: IncomingMessage, page: Page): Sale | undefined {
    const text = cookiesOf(request)[cookieName(page)]
    const sale = text === undefined ? undefined : this.#saleOf(text, page)
    if (sale || !page.slashedItem) return sale
    return this.saleInCookies(request, { ...page, item: page.slashedItem, slashedItem: undefined })
  }

  /** Returns an answer with a ticket, if the request has a pass in its header that opens the page. */
  ticketAnswer(request: IncomingMessage, page: Page): StoredResponse | undefined {
    const text = String(request.headers[passHeaders.pass])
    if (!this.#saleOf(text, page)) return undefined
    const ticket = randomUUID()
    this.#tickets.set(ticket, { text, endsAt: Date.now() + ticketMs })
    return emptyAnswer(204, { [passHeaders.ticket]: ticket })
  }

  /** Uses up a ticket, and returns the redirect to the page. It sets the cookie if the ticket was good. */
  admit(request: IncomingMessage, ticket: string, page: Page, url: string): StoredResponse {
    if (ticket === cookieCheckTicket || ticket === cookieSetTicket) return this.#checkCookies(request, ticket, url)
    const { text = '', endsAt = 0 } = this.#tickets.get(ticket) ?? {}
    this.#tickets.delete(ticket)
    const sale = Date.now() < endsAt && this.#saleOf(text, page)
    if (!sale) return emptyAnswer(303, { location: url })
    // A semicolon would end the cookie's path, so such a page gets that of the folder above it.
    const path = page.path.replace(/[^/]*;.*/s, '')
    const attributes = `Path=${path}; HttpOnly; SameSite=Lax${url.startsWith('https:') ? '; Secure' : ''}`
    const others = Object.keys(cookiesOf(request)).filter(
      name => name.startsWith(cookiePrefix) && name !== cookieName(page),
    )
    const cookies = [
      `${cookieName(page)}=${text}; Max-Age=${Math.ceil(msLeft(sale, page) / 1_000)}; ${attributes}`,
      ...others.slice(0, 1 - cookiesMax).map(name => `${name}=; Max-Age=0; ${attributes}`),
    ]
    return emptyAnswer(303, { location: url, 'set-cookie': cookies })
  }

  /** Sets a cookie, redirects to see whether the browser has kept it, and then sends the browser back to the wallet. */
  #checkCookies(request: IncomingMessage, ticket: string, url: string): StoredResponse {
    // After a redirect without a fragment, a browser keeps the earlier one. The wallet has put its link there.
    if (cookiesOf(request)['mupib-check']) return emptyAnswer(303, { location: this.#wallet.href })
    if (ticket === cookieSetTicket) return emptyAnswer(303, { location: `${this.linkToPay(url)}&cookies=blocked` })
    const cookie = 'mupib-check=1; Max-Age=30; HttpOnly; SameSite=Lax'
    return emptyAnswer(303, { location: urlWithTicket(url, cookieSetTicket), 'set-cookie': cookie })
  }

  #saleOf(text: string, page: Page): Sale | undefined {
    const pass = readPass(text)
    const sale = pass && this.#seller.calls.deliveredWith(pass.payment, sha256Hex(pass.secret))
    if (!sale || isRefunded(sale)) return undefined
    const { price } = sale.given.payment.details
    const isBoughtHere = page.place !== undefined && this.#seller.calls.store.marker(sale.digest)?.place === page.place
    return itemOfSale(sale) === page.item && (price >= page.price || isBoughtHere) && msLeft(sale, page) > 0
      ? sale
      : undefined
  }
}

const emptyAnswer = (status: number, headers: StoredResponse['headers']): StoredResponse => ({
  status,
  headers: { ...headers, 'cache-control': 'no-store' },
  body: new Uint8Array(),
})

const msLeft = ({ takenAt }: Sale, { passSeconds }: Page): number => takenAt + 1_000 * passSeconds - Date.now()
