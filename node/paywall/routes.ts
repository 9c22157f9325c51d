// Finds the route of a request. Servers differ in how they read a path, and the paywall cannot know how the one behind it
// does. So it reads each path in all usual ways, and refuses one that could reach a route with another price.

import { METHODS } from 'node:http'
import { MupibError } from '../../proto/errors.ts'

const ambiguous = (why: string): MupibError =>
  new MupibError('ambiguous_path', `the path is ambiguous: ${why}`, { hint: 'write it in its plain form' })

/** Splits a request's target into path and query. A proxy's client may have put a scheme and a host before them. */
export function splitTarget(target: string): { readonly path: string; readonly query: string } {
  const [, path = '', query = ''] = /^(?:[a-z][a-z0-9+.-]*:\/\/[^/?#\\]+)?([^?]*)(.*)$/is.exec(target)!
  return { path: path === '' ? '/' : path, query }
}

/** Decodes a segment and folds its case. Throws `ambiguous_path`. */
function plainSegment(segment: string): string {
  let text: string
  try {
    // Node gives each raw byte as one character.
    text = decodeURIComponent(segment.replace(/[\x80-\xff]/g, byte => `%${byte.charCodeAt(0).toString(16)}`))
  } catch {
    throw ambiguous('its percent-encoding is not that of UTF-8')
  }
  if (/[/\\\p{Cc}]/u.test(text) || segment.includes('#'))
    throw ambiguous('it has an encoded slash, a backslash, a # or a control character')
  if (/%[0-9a-f]{2}/i.test(text)) throw ambiguous('it is percent-encoded twice')
  // Java's servers would climb with it, even out of the folder in an upstream's address.
  if (text.startsWith('..;')) throw ambiguous('it has two dots before a semicolon')
  return text.normalize('NFC').toUpperCase().toLowerCase()
}

type Segments = readonly string[]

const withoutEmpty = (segments: Segments): Segments => segments.filter(segment => segment !== '')

function withoutDots(segments: Segments, plainOf = (segment: string): string => segment): Segments {
  const kept: string[] = []
  for (const segment of segments)
    if (plainOf(segment) === '..') kept.pop()
    else if (plainOf(segment) !== '.') kept.push(segment)
  return kept
}

/** Returns a path with its dot segments resolved, and otherwise as it was written. Throws `ambiguous_path`. */
export function resolveDots(path: string): string {
  const segments = path.split('/').slice(1)
  if (withoutDots(segments, plainSegment).length === segments.length) return path
  const kept = withoutDots(withoutEmpty(segments), plainSegment)
  const isFolder = kept.length > 0 && ['', '.', '..'].includes(plainSegment(segments.at(-1)!))
  return `/${kept.join('/')}${isFolder ? '/' : ''}`
}

/** Returns the ways in which servers may read a path, the normal one first. Throws `ambiguous_path`. */
function readingsOf(path: string): string[] {
  if (!path.startsWith('/')) throw ambiguous('it does not begin with a slash')
  const written = path.split('/').slice(1).map(plainSegment)
  const spellings: Segments[] = [written]
  // `new URL('//host/path', base)` takes the first segment for a host.
  if (path.startsWith('//')) spellings.push(written.slice(written.findIndex(segment => segment !== '') + 1))
  // Java's servers drop what follows a semicolon in each segment.
  if (path.includes(';')) spellings.push(...spellings.map(all => all.map(segment => segment.split(';')[0]!)))
  // Other servers drop all that follows the first semicolon.
  if (path.includes(';')) spellings.push(path.split(';')[0]!.split('/').slice(1).map(plainSegment))
  // Fastify takes the gap in `/users//ask` for the value of a parameter.
  if (path.includes('//'))
    spellings.push(written.map((segment, at) => segment || (at < written.length - 1 ? '\0' : '')))
  const readings = spellings.flatMap(all => [withoutDots(withoutEmpty(all)), withoutDots(all), all])
  return [...new Set(readings.map(segments => `/${withoutEmpty(segments).join('/')}`))]
}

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
  const segments = withoutEmpty(Buffer.from(pattern).toString('latin1').split('/').map(plainSegment))
  if (segments.some(segment => /\*.*\*|^\.\.?$/.test(segment)))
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

  /** Throws `bad_input`. */
  constructor(entries: readonly (readonly [name: string, value: T])[]) {
    this.#routes = entries.map(([name, value]) => routeOf(name, value)).sort((a, b) => b.rank - a.rank)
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
