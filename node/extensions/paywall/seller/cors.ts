// Lets pages of other origins call priced routes. The paywall answers before the application does, so the application's
// own CORS headers would be missing from a 402.

import type { IncomingMessage } from 'node:http'
import { MupibError } from '../../../../proto/errors.ts'
import { headerNames } from '../../../../proto/x402/headers.ts'
import type { StoredResponse } from './call-store.ts'

/** How long a browser may keep the answer to a preflight. */
const preflightSeconds = 600

function isOrigin(text: string): boolean {
  const url = URL.parse(text)
  return text === `${url?.protocol}//${url?.host}` && !text.includes('*')
}

/** Returns a header's list with more names. */
const extended = (list: unknown, more: readonly string[]): string => [list ?? [], more].flat().join(', ')

/** Returns the method that a preflight asks about, or undefined for any other request. */
export const methodAskedBy = ({ method, headers }: IncomingMessage): string | undefined =>
  method === 'OPTIONS' && headers.origin ? headers['access-control-request-method'] : undefined

export class Cors {
  readonly #origins: readonly string[]
  readonly #exposed: readonly string[]

  /** The pages may read the headers of x402, and those in `more`. Throws `bad_input`. */
  constructor(origins: string | readonly string[], more: readonly string[] = []) {
    this.#exposed = [headerNames.required, headerNames.response, 'retry-after', ...more]
    this.#origins = [origins].flat()
    for (const origin of this.#origins)
      if (origin !== '*' && !isOrigin(origin))
        throw new MupibError('bad_input', `"${origin}" is not an origin`, {
          hint: 'such as https://app.example.com, without a slash at its end; or * for all',
        })
  }

  /** Returns the answer to a preflight. The browser heeds it only if `headersFor` adds the page's origin. */
  preflightAnswer(request: IncomingMessage): StoredResponse {
    const headers = {
      'access-control-allow-methods': methodAskedBy(request) ?? '',
      'access-control-allow-headers': request.headers['access-control-request-headers'] ?? '',
      'access-control-max-age': String(preflightSeconds),
      'cache-control': 'no-store',
    }
    return { status: 204, headers, body: Buffer.alloc(0) }
  }

  /** Returns the headers to set on a response that has these so far. */
  headersFor(request: IncomingMessage, soFar: Readonly<Record<string, unknown>>): Record<string, string> {
    const allowed = this.#origins.find(origin => origin === '*' || origin === request.headers.origin)
    const vary = extended(soFar.vary, ['Origin'])
    if (allowed === undefined) return { vary }
    return {
      vary,
      'access-control-allow-origin': allowed,
      'access-control-expose-headers': extended(soFar['access-control-expose-headers'], this.#exposed),
    }
  }
}
