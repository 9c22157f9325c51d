// The page of the library's functions and types. It is read from the declarations and doc comments of the package's
// entries, so it says what an editor shows. The patterns rely on the layout that the formatter gives a declaration.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { root } from '../../cli/built.js'
import { code, page, table } from './markdown.ts'

interface Declaration {
  /** The text of its doc comment, tags included; empty if it has none. */
  readonly comment: string
  /** The lines between the braces of an interface. */
  readonly body: string | undefined
}

const docComment = String.raw`(/\*\*(?:(?!\*/).)*\*/\n)?`
const declaration = new RegExp(
  String.raw`${docComment}^export (?:interface (\w+)[^\n]*\n(.*?)^\}|(?:async )?(?:type|function\*?|class|const) (\w+))`,
  'gms',
)
const member = /^ {2}(?:(\/\*\*(?:(?!\*\/).)*\*\/\n) {2})?(?:readonly )?(\w+\??)(?:: |(?=\())([^\n]*)/gms
const reexport = /^export (?:type )?(\*|\{[^}]*\}) from '(.*)'/gm

const read = (file: string): string => fs.readFileSync(path.join(root, file), 'utf8')
const textOf = (comment = ''): string => comment.replace(/^\/\*\*|\*\/\n$|^ +\*(?!\/) ?/gm, '').trim()

/** Returns the declaration of each name that a source file exports. */
export function declarationsOf(file: string): Map<string, Declaration> {
  const text = read(file)
  const found = new Map<string, Declaration>()
  for (const [, comment, name, body, other] of text.matchAll(declaration))
    found.set(name ?? other!, { comment: textOf(comment), body })
  for (const [, names, from] of text.matchAll(reexport)) {
    const theirs = declarationsOf(path.join(path.dirname(file), from!))
    if (names === '*') for (const [name, one] of theirs) found.set(name, one)
    else
      for (const [, name, alias] of names!.matchAll(/(?:type )?(\w+)(?: as (\w+))?/g))
        found.set(alias ?? name!, theirs.get(name!) ?? { comment: '', body: undefined })
  }
  return found
}

/** Returns the name under which applications import each entry of the package, and the entry's source file. */
export function packageEntries(): [name: string, file: string][] {
  const { exports } = JSON.parse(read('package.json')) as { exports: Record<string, { types?: string }> }
  return Object.entries(exports).flatMap(([name, { types }]) =>
    types ? [[path.posix.join('mupib', name), types.replace('./dist/types/', '').replace('.d.ts', '.ts')]] : [],
  )
}

function sectionOf([name, { comment, body = '' }]: [string, Declaration]): string[] {
  const [meaning, example] = comment.split('\n@example\n')
  const rows = [...body.matchAll(member)].map(([, about, key, type]) => [
    code(key!),
    code(type!.replace(/ \| undefined$/, '').replace(/[{(<]$/, '$&…')),
    textOf(about).replaceAll('\n', ' '),
  ])
  const members = rows.some(([, , about]) => about !== '') ? [table(['member', 'type', 'meaning'], rows)] : []
  return [
    `### ${name}`,
    meaning!.replace(/^@param (\w+) (.*)/gm, '`$1` is $2.'),
    `\`\`\`ts\n${example}\n\`\`\``,
    ...members,
  ]
}

const introduction = `[Buying](../building/buying.md) and [selling](../building/selling.md) show how they work together. A member with \`?\` is optional.
Amounts in results are in minor units. Errors are of the class \`MupibError\`, with a stable \`code\`, a \`message\`, often a \`hint\`, and details in \`fields\`.

- The package is an ES module with type declarations, which CommonJS can \`require\` too.
- **TypeScript** needs \`@types/node\` in your project, because mupib's declarations use Node's types.
- **A bundler must leave mupib external,** because mupib loads native modules and its own files at run time. With esbuild, give
  \`--external:mupib\`. In Next.js, put \`serverExternalPackages: ['mupib']\` into \`next.config.js\`.`

export function libraryPage(): string {
  const isValue = ([name]: [string, Declaration]): number => Number(/^[a-z]/.test(name))
  return page('the doc comments of the exports', [
    '# Functions and types of the library',
    introduction,
    ...packageEntries().flatMap(([name, file]) => [
      `## ${name}`,
      ...[...declarationsOf(file)].sort((a, b) => isValue(b) - isValue(a)).flatMap(sectionOf),
    ]),
  ])
}
