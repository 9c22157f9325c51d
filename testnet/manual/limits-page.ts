// docs/reference/limits.md: every comment in the sources that begins with `Limit:`, by area.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { escaped, page } from './markdown.ts'

/** The headings of the page, in order. A file belongs to the first area that matches its path. */
const areas: readonly (readonly [heading: string, paths: RegExp])[] = [
  ['Consensus', /^consensus\//],
  ['Ledger, charters and proofs', /^(proto|node\/ledger|node\/party\/ledger-client)\//],
  ['Validators', /^node\/validator\//],
  ['Connections and requests', /^node\/platform\/(p2p|http)\//],
  ['Stores', /^node\/(platform\/storage|extensions\/postgres)\//],
  ['Banks', /^(node|cli)\/bank\//],
  ['Auditors', /^(node|cli)\/auditor\//],
  ['Tills', /^(node|cli)\/till\//],
  ['Wallets', /^(node|cli)\/wallet\//],
  ['Bank files and joining', /^node\/extensions\/(bank-files|joining)\//],
  ['Channels, tabs and paywalls', /^node\/extensions\/(channels|tabs|paywall)\//],
  ['Shared code and tools', /^/],
]

/** Returns the text of each limit in a source. It ends at an empty `//` line, at code, or at the next limit. */
const limitsIn = (source: string): string[] =>
  [...source.matchAll(/^ *\/\/ Limit: (.+(?:\n *\/\/ (?!Limit: ).+)*)/gm)].map(([, text]) =>
    text!.replace(/\n *\/\/ +/g, ' '),
  )

/** Returns the page for the tree in the folder `root`. It names no line numbers, which every edit would change. */
export function limitsPage(root: string): string {
  const items = ['proto', 'consensus', 'node', 'cli', 'testnet']
    .flatMap(top => readdirSync(join(root, top), { recursive: true, encoding: 'utf8' }).map(file => `${top}/${file}`))
    .filter(file => /(?<!\.test)\.(js|tsx?)$/.test(file))
    .sort()
    .flatMap(file =>
      limitsIn(readFileSync(join(root, file), 'utf8')).map(text => ({
        area: areas.find(([, paths]) => paths.test(file)),
        line: `- ${escaped(text)} ([${file}](../../${file}))`,
      })),
    )
  return page('the `Limit:` comment in the linked file', [
    '# Limits in the code',
    'This list is for security auditors. Each limit stands as a comment at the rule that it concerns, in the linked file.\n' +
      '[Security](../security.md) has the fault model and the worst limits, and links to those on which a user can act.',
    ...areas.flatMap(area => {
      const lines = items.filter(item => item.area === area).map(({ line }) => line)
      return lines.length === 0 ? [] : [`## ${area[0]}`, lines.join('\n')]
    }),
  ])
}
