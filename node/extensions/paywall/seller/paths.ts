// The ways in which servers read the path of a request. The paywall cannot know which of them the server behind it takes.
//
// Some paths are refused whatever their price: one that is encoded more than four times, and one that decodes to a
// backslash, a control character or overlong UTF-8. So is a dot segment in a path with an encoded slash, repeated
// encoding or bytes that are not UTF-8.

import { isUtf8 } from 'node:buffer'
import { MupibError } from '../../../../proto/errors.ts'

export const ambiguous = (why: string): MupibError =>
  new MupibError('ambiguous_path', `the path is ambiguous: ${why}`, { hint: 'write it in its plain form' })

/** Splits a request's target into path and query. A proxy's client may have put a scheme and a host before them. */
export function splitTarget(target: string): { readonly path: string; readonly query: string } {
  const [, path = '', query = ''] = /^(?:[a-z][a-z0-9+.-]*:\/\/[^/?#\\]+)?([^?]*)(.*)$/is.exec(target)!
  return { path: path === '' ? '/' : path, query }
}

/** Returns the UTF-8 of a text with one character for each byte, which is how Node gives a path. */
export const bytesOf = (text: string): string => Buffer.from(text).toString('latin1')

/** Stands for a decoded slash that stays within its segment. No path may have a control character of its own. */
const innerSlash = '\x01'
/** `%u0041` is a form that only Microsoft's servers decode. */
const escapes = /%([0-9a-f]{2})|%u([0-9a-f]{4})/gi
/** How often a path may be percent-encoded. Each time multiplies its spellings. */
const decodingsMax = 4

/** Matches a path that every server reads in the same way, as nearly all are. */
const plainPath = /^(?:\/[\w-][\w.-]*)+$/

function checked(text: string): string {
  if (/[\\\p{Cc}]/u.test(text)) throw ambiguous('it has a backslash or a control character')
  return text
}

const decodeOnce = (bytes: string): string =>
  bytes.replace(escapes, (_, byte?: string, unit?: string) => {
    const char = String.fromCharCode(Number.parseInt(byte ?? unit!, 16))
    if (char < '\x80') return char === '/' ? innerSlash : checked(char)
    return byte ? char : bytesOf(char)
  })

/** Returns the texts that servers make of these bytes. Those that are not UTF-8 get replaced, dropped or taken for Latin-1. */
function textsOf(bytes: string): string[] {
  const buffer = Buffer.from(bytes, 'latin1')
  const text = buffer.toString()
  checked(text.replaceAll(innerSlash, ''))
  if (isUtf8(buffer)) return [text]
  // Lax decoders take such a sequence for a shorter one, such as a dot or a slash.
  if (/[\xc0\xc1][\x80-\xbf]|\xe0[\x80-\x9f]|\xf0[\x80-\x8f]/.test(bytes)) throw ambiguous('it has overlong UTF-8')
  const utf8Segments = text.split('/')
  const mixed = bytes.split('/').map((latin1, at) => (utf8Segments[at]!.includes('\ufffd') ? latin1 : utf8Segments[at]))
  return [text, text.replaceAll('\ufffd', ''), mixed.join('/')]
}

/**
 * Returns what servers may decode a path to, in lower case. The normal spelling comes first: it is decoded once, and has
 * the path's own segments. Only an encoded slash, repeated encoding or bytes that are not UTF-8 give more. Throws
 * `ambiguous_path`.
 */
export function spellingsOf(path: string): string[] {
  if (plainPath.test(path)) return [path.toLowerCase()]
  if (path.includes('#')) throw ambiguous('it has a #')
  checked(path.replace(/[\x80-\xff]/g, ''))
  const texts = new Set<string>()
  let decoded = [path.replace(/[\u0100-\uffff]+/g, bytesOf)]
  for (let count = 0; count === 0 || decoded[0]!.search(escapes) >= 0; count++) {
    if (count === decodingsMax) throw ambiguous(`it is percent-encoded more than ${decodingsMax} times`)
    decoded = [...new Set(decoded.map(decodeOnce).flatMap(bytes => [bytes, bytes.replaceAll(innerSlash, '/')]))]
    for (const text of decoded.flatMap(textsOf)) texts.add(text)
  }
  const spellings = [...texts].map(text => text.normalize('NFC').toUpperCase().toLowerCase())
  // With either of these, a server could climb out of the folder in an upstream's address. Java's do so with the second.
  if (spellings.length > 1 && spellings.some(text => /\/\.\.?(?:[/;?#]|$)/.test(text)))
    throw ambiguous('it has a dot segment, and can be decoded in several ways')
  if (spellings[0]!.includes('/..;')) throw ambiguous('it has two dots before a semicolon')
  return spellings
}

type Segments = readonly string[]

const segmentsOf = (path: string): Segments => path.split('/').slice(1)

export const withoutEmpty = (segments: Segments): Segments => segments.filter(segment => segment !== '')

export const isDots = (segment: string): boolean => segment === '.' || segment === '..'

function withoutDots(segments: Segments): Segments {
  const kept: string[] = []
  for (const segment of segments)
    if (segment === '..') kept.pop()
    else if (segment !== '.') kept.push(segment)
  return kept
}

/** Returns a path with its dot segments resolved, and otherwise as it was written. Throws `ambiguous_path`. */
export function resolveDots(path: string): string {
  const plain = segmentsOf(spellingsOf(path)[0]!)
  if (!plain.some(isDots)) return path
  const written = segmentsOf(path).map((segment, at) => (isDots(plain[at]!) ? plain[at]! : segment))
  const kept = withoutDots(withoutEmpty(written))
  const isFolder = kept.length > 0 && ['', '.', '..'].includes(plain.at(-1)!)
  return `/${kept.join('/')}${isFolder ? '/' : ''}`
}

/** Returns the ways in which servers may cut a decoded path into segments, the normal one first. */
function cutsOf(path: string): Segments[] {
  const written = segmentsOf(path)
  const cuts = [written]
  // `new URL('//host/path', base)` takes the first segment for a host.
  if (path.startsWith('//')) cuts.push(written.slice(written.findIndex(segment => segment !== '') + 1))
  // Java's servers drop what follows a semicolon in each segment.
  if (path.includes(';')) cuts.push(...cuts.map(all => all.map(segment => segment.replace(/;.*/s, ''))))
  // Other servers drop all that follows the first semicolon.
  if (path.includes(';')) cuts.push(segmentsOf(path.slice(0, path.indexOf(';'))))
  // A proxy that passes on the decoded path turns these signs into its end.
  if (/[?#]/.test(path)) cuts.push(segmentsOf(path.replace(/[?#].*/s, '')))
  // Fastify takes the gap in `/users//ask` for the value of a parameter.
  if (path.includes('//')) cuts.push(written.map((segment, at) => segment || (at < written.length - 1 ? '\0' : '')))
  return cuts
}

/** Returns the ways in which servers may read a path, the normal one first. Throws `ambiguous_path`. */
export function readingsOf(path: string): string[] {
  if (plainPath.test(path)) return [path.toLowerCase()]
  if (!path.startsWith('/')) throw ambiguous('it does not begin with a slash')
  const readings = spellingsOf(path)
    .flatMap(cutsOf)
    .flatMap(all => (all.some(isDots) ? [withoutDots(withoutEmpty(all)), withoutDots(all), all] : [all]))
  return [...new Set(readings.map(segments => `/${withoutEmpty(segments).join('/')}`))]
}
