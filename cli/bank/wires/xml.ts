// Reads large XML files piece by piece, and writes XML. The reader takes no document type, and so expands no entities.
import { closeSync, openSync, readSync } from 'node:fs'
import { join } from 'node:path'
import { SaxesParser } from 'saxes'
import { toMupibError } from '../../../node/common/runtime/errors.ts'
import { statOf } from '../../../node/common/runtime/files.ts'
import { toLatin1 } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import { textPieces } from '../../../proto/text.ts'

const xmlLimits = {
  /** Enough for 100,000 entries with indentation. */
  fileBytes: 256 * 1024 * 1024,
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

/** Yields the text of a file in pieces. Throws `bad_input`, `too_large`, `permission`. */
export function* piecesOf(file: string): Generator<string> {
  const stats = statOf(file)
  const refusal = (message: string, hint?: string): MupibError =>
    new MupibError('bad_input', message, { ...(hint && { hint }), reason: 'unreadable', file })
  if (stats?.isDirectory()) throw refusal(`${file} is a folder`, `name its files, such as ${join(file, '*.xml')}`)
  if (!stats?.isFile()) throw refusal(`no file at ${file}`)
  if (stats.size > xmlLimits.fileBytes)
    throw new MupibError(
      'too_large',
      `${file} has ${stats.size} bytes where at most ${xmlLimits.fileBytes} are allowed`,
      {
        hint: 'ask your real bank for statements of shorter periods',
      },
    )
  let handle: number | undefined
  const read = (position: number, length: number): Uint8Array => {
    const buffer = Buffer.allocUnsafe(length)
    handle ??= openSync(file, 'r')
    return buffer.subarray(0, readSync(handle, buffer, 0, length, position))
  }
  try {
    const start = toLatin1(read(0, 200))
    if (start.startsWith('PK')) throw refusal(`${file} is a ZIP archive`, 'unpack it, and name the files in it')
    const codePage = /^<\?xml[^>]*encoding\s*=\s*["'](iso-8859-15?|windows-1252)["']/i.exec(start)?.[1]
    if (!codePage) return yield* textPieces(read, file, 'bad_input')
    for (let at = 0; at < stats.size; at += 65_536) yield new TextDecoder(codePage).decode(read(at, 65_536))
  } catch (error) {
    // The decoder's hint is for spreadsheets.
    if (error instanceof MupibError && error.fields.line)
      throw refusal(error.message, 'get the file again, as XML in UTF-8')
    throw toMupibError(error)
  } finally {
    if (handle !== undefined) closeSync(handle)
  }
}

const sizeOf = ({ children }: Element): number => children.reduce((sum, child) => sum + sizeOf(child), 1)

/**
 * Yields the root element as soon as it begins, with its namespace as the attribute `xmlns`. Then yields each element with
 * one of these names once it is complete, and removes it from its parent. Throws `bad_input`, and like `piecesOf`.
 */
export function* elementsOf(file: string, names: readonly string[]): Generator<Element> {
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
  for (const piece of piecesOf(file)) {
    charsSinceTag += piece.length
    if (charsSinceTag > xmlLimits.textChars) refuse('too much text without a tag')
    parser.write(piece)
    yield* ready.splice(0)
  }
  parser.close()
}

/** Returns the kind of ISO 20022 message in a file, such as `camt.053.001.08`; '' for other XML. Throws like `elementsOf`. */
export function messageKindOf(file: string): string {
  const [root] = elementsOf(file, [])
  return /^urn:iso:std:iso:20022:tech:xsd:([a-z]{4}[\d.]{11})$/.exec(root?.attributes.xmlns ?? '')?.[1] ?? ''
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
