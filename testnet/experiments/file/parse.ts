// Parses experiment files, which are YAML 1.2 with the schema of manifest.ts. Problems are reported together, each with
// its line, its column and a hint.
import {
  type Document,
  isAlias,
  isCollection,
  isMap,
  isNode,
  isPair,
  isScalar,
  isSeq,
  Lexer,
  LineCounter,
  type Node,
  Parser,
  parseDocument,
  visit,
} from 'yaml'
import { sum } from '../../../node/platform/runtime/lists.ts'
import { MupibError } from '../../../proto/errors.ts'
import { translate } from './aliases.ts'
import { type Flaw, flawsOf } from './explain.ts'
import { type Manifest, manifestSchema } from './manifest.ts'
import { type Path, pathText } from './schema.ts'
import { checkManifest } from './semantics.ts'

/** Something wrong in a file; lines and columns count from 1. */
export interface Problem {
  readonly line: number
  readonly column: number
  /** Where in the experiment; empty for the file as a whole. */
  readonly path: string
  readonly message: string
  readonly hint: string
}

/** Places a problem at an offset of the text. */
type ProblemAt = (offset: number, rest: Omit<Problem, 'line' | 'column'>) => Problem

/** Guards against YAML bombs, whose aliases expand exponentially. Real experiments need only a few aliases. */
const aliasesMax = 100

/** How many values the aliases of a file may stand for. The library's own limit does not count empty lists and maps. */
const repeatedMax = 100_000

/** Several times as deep as any experiment. The YAML library recurses, and runs out of stack at some thousand levels. */
const depthMax = 32

/** Reads an experiment file. Throws `bad_input` with the first problem as its message, and all of them in the field `problems`. */
export function parseManifest(text: string, file: string): Manifest {
  checkDepth(text, file)
  const lines = new LineCounter()
  const document = parseDocument(text, { lineCounter: lines, prettyErrors: false, merge: true })
  const problemAt: ProblemAt = (offset, rest) => {
    const { line, col } = lines.linePos(offset)
    return { line: Math.max(1, line), column: Math.max(1, col), ...rest }
  }
  const faults = [...document.errors, ...document.warnings]
  if (faults.length > 0)
    fail(
      file,
      faults.map(({ pos, code, message }) =>
        problemAt(pos[0], code === 'MULTIPLE_DOCS' ? secondDocument : { path: '', message, hint: yamlHint }),
      ),
    )
  const problemOf = ({ path, isKey, message, hint }: Flaw): Problem =>
    problemAt(offsetOf(document, path, isKey ?? false), { path: pathText(path), message, hint })
  const { content, gone, asWritten } = translate(contentOf(document, file, problemAt))
  if (gone.length > 0) fail(file, gone.map(problemOf))
  const inFile = (flaw: Flaw): Problem => problemOf({ ...flaw, path: asWritten(flaw.path) })
  const parsed = manifestSchema.safeParse(content, { reportInput: true })
  if (!parsed.success) fail(file, flawsOf(parsed.error.issues).map(inFile))
  const flaws = checkManifest(parsed.data)
  if (flaws.length > 0) fail(file, flaws.map(inFile))
  return parsed.data
}

const yamlHint = 'YAML: keys and values as "key: value", inner ones indented with two spaces, lists with "- "'

const secondDocument = {
  path: '',
  message: 'a second document begins here, and a file holds one experiment',
  hint: 'put each experiment into a file of its own, or remove the "---"',
} as const

/** Refuses deep nesting with the library's parser alone, which keeps its own stack and does not recurse. */
function checkDepth(text: string, file: string): void {
  const lines = new LineCounter()
  lines.addNewLine(0)
  const parser = new Parser(lines.addNewLine)
  for (const lexeme of new Lexer().lex(text)) {
    Array.from(parser.next(lexeme))
    if (parser.stack.length <= depthMax) continue
    const { line, col: column } = lines.linePos(parser.offset)
    const hint = 'look for brackets that are never closed'
    fail(file, [{ line, column, path: '', message: `nested more than ${depthMax} deep`, hint }])
  }
}

function fail(file: string, unordered: readonly Problem[]): never {
  const problems = unordered.toSorted((a, b) => a.line - b.line || a.column - b.column)
  const [first] = problems
  throw new MupibError('bad_input', problemText(file, first!), { hint: first!.hint, file, problems })
}

/** Formats a problem as `file:line:column: message`, which editors can follow. */
export const problemText = (file: string, { line, column, path, message }: Problem): string =>
  `${file}:${line}:${column}: ${path === '' ? '' : `${path}: `}${message}`

/** Counts the values that a document's aliases stand for, without expanding them. */
function repeatedIn(document: Document.Parsed): number {
  const sizes = new Map<string, number>()
  let repeated = 0
  const sizeOf = (node: unknown): number => {
    if (isPair(node)) return sizeOf(node.key) + sizeOf(node.value)
    const size = isAlias(node)
      ? (sizes.get(node.source) ?? 1)
      : 1 + sum(isCollection(node) ? node.items.map(sizeOf) : [])
    if (isAlias(node)) repeated += size
    else if (isNode(node) && node.anchor) sizes.set(node.anchor, size)
    return size
  }
  sizeOf(document.contents)
  return repeated
}

function contentOf(document: Document.Parsed, file: string, problemAt: ProblemAt): unknown {
  visit(document, {
    // Keep keys as they are written: the verdict 01 must not become the number 1.
    Pair: (_, { key }) => {
      if (isScalar(key) && !['string', 'symbol'].includes(typeof key.value) && key.source !== undefined)
        key.value = key.source
    },
    // An alias inside its own anchor would expand for ever.
    Alias: (_, alias, around) => {
      if (!around.some(node => isNode(node) && node.anchor === alias.source && node === alias.resolve(document))) return
      const message = `*${alias.source} stands inside what it repeats`
      fail(file, [problemAt(startOf(alias) ?? 0, { path: '', message, hint: 'write out what is repeated' })])
    },
  })
  try {
    if (repeatedIn(document) > repeatedMax) throw new Error(`its aliases stand for more than ${repeatedMax} values`)
    return document.toJS({ maxAliasCount: aliasesMax })
  } catch (error) {
    const hint = `write out what is repeated; at most ${aliasesMax} aliases are resolved`
    return fail(file, [{ line: 1, column: 1, path: '', message: (error as Error).message, hint }])
  }
}

const startOf = (node: unknown): number | undefined => (isNode(node) ? node.range?.[0] : undefined)

/**
 * Returns the offset of a path's value, or of its key. If the path is missing, returns that of its nearest ancestor.
 */
function offsetOf(document: Document.Parsed, path: Path, isKey: boolean): number {
  let node: Node | null = document.contents
  let offset = startOf(node) ?? 0
  for (const [at, part] of path.entries()) {
    if (isAlias(node)) node = node.resolve(document) ?? null
    if (isMap(node)) {
      const pair = node.items.find(({ key }) => String(isScalar(key) ? key.value : key) === String(part))
      if (!pair) return offset
      const value = pair.value as Node | null
      offset = (isKey && at === path.length - 1 ? startOf(pair.key) : undefined) ?? startOf(value) ?? offset
      // An empty value has no position, so point at its key.
      if (isScalar(value) && value.source === '') offset = startOf(pair.key) ?? offset
      node = value
    } else if (isSeq(node)) {
      const item = node.items[part as number] as Node | undefined
      if (!item) return offset
      offset = startOf(item) ?? offset
      node = item
    } else return offset
  }
  return offset
}
