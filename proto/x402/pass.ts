// Passes, with which a browser opens a page that its wallet has paid for. The terms of such a page have
// `extra.pass.seconds`, and their item names the page. The pass is the digest and the secret of the payment.
//
// Servers log URLs, so no URL holds a pass. The wallet shows its pass in a header and gets a ticket, which works once. The
// browser brings the ticket in the page's query, and gets the pass as a cookie.
//
// A pass is useless if the browser blocks the site's cookies, and only the site can find that out. It tells the wallet in
// its link, as `#pay=URL&cookies=kept` or `blocked`. If the link says neither and the terms have `extra.pass.checksCookies`,
// the wallet sends the browser to the page with `cookieCheckTicket` before it pays.
import { bytesOfHex, toHex } from '../bytes.ts'
import type { Digest } from '../crypto/hash.ts'
import { FieldReader } from '../field-reader.ts'
import type { Requirements } from './headers.ts'
import { itemOf } from './item.ts'

export interface Pass {
  readonly payment: Digest
  readonly secret: Uint8Array
}

export const passText = ({ payment, secret }: Pass): string => `${payment}.${toHex(secret)}`

/** Returns undefined for a text that is no pass. */
export function readPass(text: string): Pass | undefined {
  const [, payment, secret] = /^([0-9a-f]{64})\.([0-9a-f]{32})$/.exec(text) ?? []
  return payment && secret ? { payment, secret: bytesOfHex(secret) } : undefined
}

export const passHeaders = {
  /** In the wallet's request. */
  pass: 'mupib-pass',
  /** In the answer to that request. */
  ticket: 'mupib-ticket',
  /** In the answer to a payment that is not charged because the page redirects to this one. */
  movedTo: 'mupib-moved-to',
} as const

export const cookieCheckTicket = 'check-cookies'

/** Returns the address at which the paywall takes a ticket, and then sends the browser on to `url`. */
export const urlWithTicket = (url: string, ticket: string): string =>
  `${url}${url.includes('?') ? '&' : '?'}mupib-ticket=${encodeURIComponent(ticket)}`

/** Takes apart what `urlWithTicket` has joined. */
export function splitOffTicket(url: string): { readonly url: string; readonly ticket: string | undefined } {
  const found = /[?&]mupib-ticket=([^&]*)$/.exec(url)
  return { url: found ? url.slice(0, found.index) : url, ticket: found?.[1] }
}

export const withPassSeconds = (requirements: Requirements, seconds: number): Requirements => ({
  ...requirements,
  extra: { ...requirements.extra, pass: { seconds, checksCookies: true } },
})

/** Returns for how long a payment opens the page; 0 if it brings no pass. Throws `malformed`. */
export function passSecondsOf({ extra }: Requirements): number {
  const terms = new FieldReader(extra, 'the terms of payment', 'malformed')
  return terms.has('pass') ? terms.object('pass').integer('seconds', 0, 2 ** 32) : 0
}

/** Returns whether the site takes `cookieCheckTicket`. Throws `malformed`. */
export const checksCookies = ({ extra }: Requirements): boolean =>
  new FieldReader(extra, 'the terms of payment', 'malformed').object('pass').boolean('checksCookies', false)

const noBody = new Uint8Array()

/** Returns the item for a path and all that is below it. No request's path has a #, so no single URL has this item. */
export const folderItem = (origin: string, path: string, body: Uint8Array = noBody): string =>
  itemOf({ method: 'GET', url: `${origin}${path}#`, path, body })

/** Servers redirect between a path with and without a slash at its end, so the two are one page. */
export const withoutEndSlash = (path: string): string => path.replace(/(?<=[^/])\/$/, '')

/** Returns the item for one URL. `query` is empty, or begins with a question mark. */
export function urlItem(origin: string, given: string, query: string, body: Uint8Array = noBody): string {
  const path = withoutEndSlash(given)
  return itemOf({ method: 'GET', url: origin + path + query, path, body })
}

/** Returns whether an item is that of a GET of this URL, or of a folder in which the URL lies. */
export function isItemFor(item: string, { href, origin, pathname }: URL): boolean {
  if (item === urlItem(origin, pathname, href.slice((origin + pathname).length).replace(/#.*/s, ''))) return true
  const segments = pathname.split('/')
  return segments.some((_, at) => item === folderItem(origin, segments.slice(0, at + 1).join('/')))
}
