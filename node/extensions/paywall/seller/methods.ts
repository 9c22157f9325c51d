// Many servers ignore a request's method, so a path that has a price takes only the methods that have a route, and
// a GET or HEAD without a body.
// A route with a broader path, such as a price for `/*`, opens no method. Nor may a header name a method with another price.
import { type IncomingMessage, METHODS } from 'node:http'
import { methodAskedBy } from './cors.ts'
import type { Routes } from './routes.ts'

/** Returns the text of the headers from which some frameworks take a request's method. */
const overrideIn = ({ headers }: IncomingMessage): string =>
  `${headers['x-http-method-override'] ?? ''}${headers['x-http-method'] ?? ''}${headers['x-method-override'] ?? ''}`

/** With HTTP/2, a body needs neither of these headers. */
const hasBody = ({ headers, stream }: IncomingMessage & { readonly stream?: { endAfterHeaders: boolean } }): boolean =>
  !!headers['transfer-encoding'] || Number(headers['content-length']) > 0 || stream?.endAfterHeaders === false

/** A browser's preflight has no body. One with a body may be forged to get a priced handler's work for free. */
export const isBrowsersPreflight = (request: IncomingMessage): boolean =>
  methodAskedBy(request) !== undefined && !overrideIn(request) && !hasBody(request)

interface Match<T> {
  readonly routes: Routes<T>
  readonly paths: readonly string[]
  /** The route of the request's own method. */
  readonly route: T | undefined
  readonly hasPrice: (route: T | undefined) => route is T
}

/** Returns the methods that a path takes if the request has to be refused, and otherwise undefined. Throws `ambiguous_path`. */
export function methodsInstead<T>(
  request: IncomingMessage,
  { routes, paths, route, hasPrice }: Match<T>,
): string[] | undefined {
  const routeOf = (method: string): T | undefined => routes.find(method, ...paths)
  function isOpen(method: string, own: T | undefined): boolean {
    if ((method === 'GET' || method === 'HEAD') && !hasBody(request)) return true
    const others = routes.methods.filter(other => other !== method).map(routeOf)
    return others.filter(hasPrice).every(other => own !== undefined && !routes.isNarrower(other, own))
  }
  const named = overrideIn(request).toUpperCase()
  const overrides = named ? METHODS.filter(method => named.includes(method)).map(routeOf) : []
  if (isOpen(request.method ?? 'GET', route) && !overrides.some(other => other !== route && hasPrice(other)))
    return undefined
  return [
    ...new Set(['GET', 'HEAD', ...routes.methods.filter(method => routeOf(method) && isOpen(method, routeOf(method)))]),
  ]
}
