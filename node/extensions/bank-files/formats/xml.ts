// Reads large XML files piece by piece, and writes XML. The reader takes no document type, and so expands no entities.
//
// A statement of 100,000 entries has up to some hundred megabytes, and a parser that builds its whole tree needs a
// multiple of that. `saxes` reads a stream and refuses XML that is not well-formed. It has had no
// release since 6.0.0 and sets no limits itself, so this file limits size, depth and texts.
import { closeSync, openSync, readFileSync, readSync } from 'node:fs'
import { join } from 'node:path'
import { SaxesParser } from 'saxes'
import { toLatin1 } from '../../../../proto/bytes.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { textPieces } from '../../../../proto/text.ts'
import { toMupibError } from '../../../platform/runtime/errors.ts'
import { statOf } from '../../../platform/runtime/files.ts'
import { isArchive, type Member, membersOf } from './zip.ts'

const xmlLimits = {
  /** Enough for 100,000 entries with indentation. */
  fileBytes: 256 * 1024 * 1024,
  /** Files and folders in an archive, together with those of the archives in it. */
  archiveFiles: 20_000,
  /** Characters from one tag to the next. */
  textChars: 1024 * 1024,
  depth: 64,
  /** Elements in memory at once. */
  elements: 100_000,
} as const

export interface Element {
  /** Without the prefix of its namespace. */
  readonly name: string
  readonly attributes: Readonly<Record<string, string>>
  readonly parent: Element | undefined
  readonly children: Element[]
  text: string
}

/** Returns the elements at a path such as `RmtInf/Ustrd`. */
export function all(element: Element | undefined, path: string): Element[] {
  let found = element ? [element] : []
  for (const step of path.split('/')) {
    const parents = found
    found = []
    for (const { children } of parents) for (const child of children) if (child.name === step) found.push(child)
  }
  return found
}

export const first = (element: Element | undefined, path: string): Element | undefined => all(element, path)[0]

/** Returns the text at the first of these paths that has one, or ''. */
export function textAt(element: Element | undefined, ...paths: readonly string[]): string {
  for (const path of paths) {
    const text = first(element, path)?.text.trim()
    if (text) return text
  }
  return ''
}

/** A file, or one from an archive. */
export type Source = string | Member

export const nameOf = (source: Source): string => (typeof source === 'string' ? source : source.name)

const unreadable = (file: string, message: string, hint?: string): MupibError =>
  new MupibError('bad_input', message, { ...(hint && { hint }), reason: 'unreadable', file })

/** Throws `bad_input`, `too_large`. */
function checkFile(file: string): void {
  const stats = statOf(file)
  if (stats?.isDirectory())
    throw unreadable(file, `${file} is a folder`, `name its files, such as ${join(file, '*.xml')}`)
  if (!stats?.isFile()) throw unreadable(file, `no file at ${file}`)
  if (stats.size > xmlLimits.fileBytes)
    throw new MupibError(
      'too_large',
      `${file} has ${stats.size} bytes where at most ${xmlLimits.fileBytes} are allowed`,
      {
        hint: 'ask your real bank for statements of shorter periods',
      },
    )
}

/** Returns up to `length` bytes from a position. Throws `permission`. */
function bytesAt(source: Source, position: number, length: number): Buffer {
  if (typeof source !== 'string') return source.bytes.subarray(position, position + length)
  const buffer = Buffer.allocUnsafe(length)
  let handle: number | undefined
  try {
    handle = openSync(source, 'r')
    return buffer.subarray(0, readSync(handle, buffer, 0, length, position))
  } catch (error) {
    throw toMupibError(error)
  } finally {
    if (handle !== undefined) closeSync(handle)
  }
}

/** Returns the first characters, well enough to tell the kind of a file in any encoding. Throws like `checkFile`. */
export function startOf(source: Source): string {
  if (typeof source === 'string') checkFile(source)
  return toLatin1(bytesAt(source, 0, 2_000))
    .replaceAll('\0', '')
    .replace(/^(\s|\xef\xbb\xbf|\xff\xfe|\xfe\xff)+/, '')
}

/** Returns the files in an archive; undefined if the file is none. Throws like `checkFile` and `membersOf`. */
export const archiveIn = (file: string): Iterable<Member> | undefined =>
  isArchive(startOf(file))
    ? membersOf(
        { name: file, bytes: readFileSync(file) },
        { bytes: xmlLimits.fileBytes, files: xmlLimits.archiveFiles },
      )
    : undefined

/** Yields the text of a file in pieces. Throws `bad_input`, `too_large`, `permission`. */
export function* piecesOf(source: Source): Generator<string> {
  const file = nameOf(source)
  if (typeof source === 'string') checkFile(source)
  const read = (position: number, length: number): Buffer => bytesAt(source, position, length)
  const declared = /^<\?xml[^>]*encoding\s*=\s*["']([\w.-]+)["']/.exec(toLatin1(read(0, 200)))?.[1]
  try {
    // A declaration that can be read byte by byte is not in UTF-16, although some programs write that there.
    yield* textPieces(read, file, 'bad_input', /^utf/i.test(declared ?? '') ? undefined : declared)
  } catch (error) {
    // The decoder's hint is for spreadsheets.
    if (error instanceof MupibError && error.code === 'bad_input')
      throw unreadable(
        file,
        error.message,
        'if its first line declares the wrong encoding, correct that, such as to encoding="ISO-8859-15"; or get the file again, as XML in UTF-8',
      )
    throw error
  }
}

const sizeOf = ({ children }: Element): number => children.reduce((sum, child) => sum + sizeOf(child), 1)

/**
 * Yields the root element as soon as it begins, with its namespace as the attribute `xmlns`. Then yields each element with
 * one of these names once it is complete, and removes it from its parent. Throws `bad_input`, and like `piecesOf`.
 */
export function* elementsOf(source: Source, names: readonly string[]): Generator<Element> {
  const file = nameOf(source)
  const parser = new SaxesParser()
  const refuse = (cause: string): never => {
    throw new MupibError('bad_input', `${file}: line ${parser.line}: ${cause}`, {
      reason: 'unreadable',
      file,
      line: parser.line,
    })
  }
  const ready: Element[] = []
  let current: Element | undefined
  let [depth, held, charsSinceTag] = [0, 0, 0]
  parser.on('error', ({ message }) => refuse(`this is not well-formed XML: ${message.replace(/^[\d:]+ /, '')}`))
  parser.on('doctype', () => refuse('a DOCTYPE, which may declare entities, is not allowed'))
  parser.on('opentag', tag => {
    if (++depth > xmlLimits.depth || ++held > xmlLimits.elements) refuse('too many elements within one another')
    const colon = tag.name.indexOf(':')
    const attributes = tag.attributes as Record<string, string>
    const element: Element = { name: tag.name.slice(colon + 1), attributes, parent: current, children: [], text: '' }
    if (!current && colon > 0) attributes.xmlns = attributes[`xmlns:${tag.name.slice(0, colon)}`] ?? ''
    ;(current?.children ?? ready).push(element)
    current = element
    charsSinceTag = 0
  })
  const addText = (text: string): void => {
    if (current?.children.length === 0) current.text += text
  }
  parser.on('text', addText)
  parser.on('cdata', addText)
  parser.on('closetag', () => {
    const element = current!
    current = element.parent
    depth -= 1
    if (!current || !names.includes(element.name)) return
    held -= sizeOf(element)
    ready.push(current.children.pop()!)
  })
  for (const piece of piecesOf(source)) {
    charsSinceTag += piece.length
    if (charsSinceTag > xmlLimits.textChars) refuse('too much text without a tag')
    parser.write(piece)
    yield* ready.splice(0)
  }
  parser.close()
}

/** Returns the kind of ISO 20022 message in a file, such as `camt.053.001.08`; '' for other XML. Throws like `elementsOf`. */
export function messageKindOf(source: Source): string {
  const [root] = elementsOf(source, [])
  // Austrian and Swiss banks have namespaces of their own for the same messages.
  return /(?:^|[:/])([a-z]{4}\.\d{3}\.\d{3}\.\d\d)(?:$|[:.])/.exec(root?.attributes.xmlns ?? '')?.[1] ?? ''
}

/** An element to write: its name with any attributes, and its text or its children. */
export type Tag = readonly [head: string, content: string | readonly Tag[]]

const escaped = (text: string): string => text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;')

export function xmlOf([head, content]: Tag, indent = ''): string {
  const inner =
    typeof content === 'string'
      ? escaped(content)
      : `\n${content.map(tag => xmlOf(tag, `${indent}  `)).join('')}${indent}`
  return `${indent}<${head}>${inner}</${head.split(' ')[0]}>\n`
}
