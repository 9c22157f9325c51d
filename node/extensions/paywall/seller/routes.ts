// Finds the route of a request. It tries every reading of the path, and refuses one that could reach a route with another
// price.
//
// So `/api;v=1`, `/api%2Fa`, `/%2561pi`, `/users//ask` and `*` get `ambiguous_path` if another reading has a price, and
// `/packages/@acme%2Fwidget` passes if none has.

import { METHODS } from 'node:http'
import { MupibError } from '../../../../proto/errors.ts'
import { ambiguous, bytesOf, isDots, readingsOf, spellingsOf, withoutEmpty } from './paths.ts'

interface Route<T> {
  readonly method: string | undefined
  readonly path: RegExp
  /** The route with the highest rank wins. */
  readonly rank: number
  readonly value: T
}

/** Parses `METHOD /path`. Throws `bad_input`. */
function routeOf<T>(name: string, value: T): Route<T> {
  const [, given = '*', pattern] = /^(?:(\S+)\s+)?(\/[^?#]*)$/.exec(name.trim()) ?? []
  const method = given === '*' ? undefined : given.toUpperCase()
  const hint = 'a route looks like "GET /articles/*"; without a method, it holds for all'
  if (pattern === undefined || (method && !METHODS.includes(method)))
    throw new MupibError('bad_input', `"${name}" is not a route`, { hint })
  const [plain, ...others] = spellingsOf(bytesOf(pattern))
  if (others.length > 0) throw ambiguous('a route cannot have an encoded slash, repeated encoding or broken UTF-8')
  const segments = withoutEmpty(plain!.split('/'))
  if (segments.some(segment => isDots(segment) || /\*.*\*/.test(segment)))
    throw new MupibError('bad_input', `the route "${name}" has dots or two stars as a segment`, { hint })
  const literal = (text: string): string => text.replace(/[^\w]/g, char => (char < '\x80' ? `\\${char}` : char))
  const parts = segments.map((segment, at) => {
    const isLast = at === segments.length - 1
    if (segment === '*' && isLast) return '(?:/.*)?'
    if (segment === '*' || segment.startsWith(':')) return '/[^/]+'
    return `/${segment
      .split('*')
      .map(literal)
      .join(isLast ? '.*' : '[^/]*')}`
  })
  const fixedChars = segments.join('/').replace(/(^|\/):[^/]*|\/?\*/g, '').length
  const rank = 4 * fixedChars + (segments.at(-1)?.includes('*') ? 0 : 2) + (method ? 1 : 0)
  return { method, path: new RegExp(`^${parts.join('') || '/'}$`, 's'), rank, value }
}

export class Routes<T> {
  readonly #routes: readonly Route<T>[]
  /** The methods that routes name. */
  readonly methods: readonly string[]

  /** Throws `bad_input`. */
  constructor(entries: readonly (readonly [name: string, value: T])[]) {
    this.#routes = entries.map(([name, value]) => routeOf(name, value)).sort((a, b) => b.rank - a.rank)
    this.methods = [...new Set(this.#routes.flatMap(({ method }) => method ?? []))]
  }

  /** Returns whether the route of `value` has a more specific path than that of `other`, whatever their methods. */
  isNarrower(value: T, other: T): boolean {
    const pathRank = (of: T): number => this.#routes.find(route => route.value === of)!.rank >> 1
    return pathRank(value) > pathRank(other)
  }

  /** Returns the value of the most specific route that one of the paths matches, or undefined. Throws `ambiguous_path`. */
  find(method: string, ...paths: readonly string[]): T | undefined {
    // Servers answer HEAD with the handler for GET.
    const methods = [undefined, method, method === 'HEAD' ? 'GET' : method]
    const routes = this.#routes.filter(route => methods.includes(route.method))
    if (routes.length === 0) return undefined
    const matched = paths.map(path => {
      const [normal, ...others] = readingsOf(path).map(reading => routes.find(route => route.path.test(reading)))
      if (others.some(other => other && other !== normal)) throw ambiguous('some servers would take it for another one')
      return normal
    })
    return routes.find(route => matched.includes(route))?.value
  }
}
