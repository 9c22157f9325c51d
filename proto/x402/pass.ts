// Passes, with which a browser opens a page that its wallet has paid for. The terms of such a page have
// `extra.passSeconds`, and their item names the page. The pass is the digest and the secret of the payment.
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

/** Returns the address at which the paywall takes a pass, and then sends the browser on to `url`. */
export const urlWithPass = (url: string, pass: Pass): string =>
  `${url}${url.includes('?') ? '&' : '?'}mupib-pass=${passText(pass)}`

/** Takes apart what `urlWithPass` has joined. */
export function splitOffPass(url: string): { readonly url: string; readonly brought: string | undefined } {
  const found = /[?&]mupib-pass=([^&]*)$/.exec(url)
  return { url: found ? url.slice(0, found.index) : url, brought: found?.[1] }
}

export const withPassSeconds = (requirements: Requirements, passSeconds: number): Requirements => ({
  ...requirements,
  extra: { ...requirements.extra, passSeconds },
})

/** Returns for how long a payment opens the page; 0 if it brings no pass. Throws `malformed`. */
export const passSecondsOf = ({ extra }: Requirements): number =>
  new FieldReader(extra, 'the terms of payment', 'malformed').integer('passSeconds', 0, 2 ** 32, 0)

const noBody = new Uint8Array()

/** Returns the item for a path and all that is below it. No request's path has a #, so no single URL has this item. */
export const folderItem = (origin: string, path: string, body: Uint8Array = noBody): string =>
  itemOf({ method: 'GET', url: `${origin}${path}#`, path, body })

/** Returns whether an item is that of a GET of this URL, or of a folder in which the URL lies. */
export function isItemFor(item: string, { href, origin, pathname }: URL): boolean {
  if (item === itemOf({ method: 'GET', url: href, path: pathname, body: noBody })) return true
  const segments = pathname.split('/')
  return segments.some((_, at) => item === folderItem(origin, segments.slice(0, at + 1).join('/')))
}
