// Where a validator answers HTTP, together with the secret that was given for it. Only this type makes a request with a
// validator's secret, so no secret can go to another address.
import { MupibError } from '../../../proto/errors.ts'

/** Validators show these pages to anybody, so a request for them carries no secret. */
const openPages = /^\/(status|charters)\b/

export class ValidatorAddress {
  /** Without a slash at its end. It has a path if a gateway shows the validator under one. */
  readonly url: string
  readonly #secret: string | undefined

  /** Takes `HOST:PORT` for plain HTTP. Throws `usage`. */
  constructor(text: string, secret?: string) {
    const url = URL.parse(text.includes('://') ? text : `http://${text}`)
    if (!url || !/^https?:$/.test(url.protocol) || url.href !== url.origin + url.pathname)
      throw new MupibError('usage', `"${text.replace(/[^/]*@/, '…@')}" is no address of a validator`, {
        hint: 'write it like http://127.0.0.1:4080 or https://HOST/PATH, without a user or a query',
      })
    this.url = url.href.replace(/\/+$/, '')
    this.#secret = secret?.trim()
    if (this.#secret && /[^ -~]/.test(this.#secret))
      throw new MupibError('usage', `the secret for ${this.url} is not one line of ASCII`)
  }

  /** Returns the URL and the headers of a request for a page such as `/blocks?from=1`. */
  requestFor(page: string): { url: URL; headers: Record<string, string> } {
    const headers = this.#secret && !openPages.test(page) ? { authorization: `Bearer ${this.#secret}` } : {}
    return { url: new URL(this.url + page), headers }
  }

  toString(): string {
    return this.url
  }
}
