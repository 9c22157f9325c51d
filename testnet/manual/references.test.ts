// Whatever sends a reader to the manual must lead to a page and a heading that exist: links between pages, the
// `runbook_url` of alerts, the hints of errors, and comments.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { expect, it } from 'vitest'

const read = file => fs.readFileSync(file, 'utf8')
const withoutCode = markdown => markdown.replace(/^ *```.*?^ *```/gms, '')
const headingsOf = page => [...withoutCode(read(page)).matchAll(/^#+ (.+)$/gm)].map(([, heading]) => heading)
/** An index such as docs/operating/troubleshooting.md names each runbook in a link, which is checked in its turn. */
const titlesOf = page => [...headingsOf(page), ...(read(page).match(/(?<=\[)[^\]]+(?=\]\()/g) ?? [])]

const anchorOf = heading =>
  heading
    .toLowerCase()
    .replace(/[^\p{L}\d_ -]/gu, '')
    .replaceAll(' ', '-')

/** Returns the pages that a text names, each with the anchor or the quoted titles that it gives. */
function referencesIn(file, text) {
  const joined = text.replace(/\n\s*(\/\/|\*|#) /g, ' ').replaceAll("\\'", "'")
  const fromRoot = joined.matchAll(
    /((?:"[^"\n]+"(?:, | and | or | in ))*)(?<![\w/])(docs\/[\w/-]+\.md)(?:#([\w-]+))?(?:, ("[^"\n]+"))?/g,
  )
  const references = [...fromRoot].map(([, before, page, anchor, after = '']) => {
    const quoted = (before.endsWith(' in ') ? before : '') + after
    return { page, anchor, titles: [...quoted.matchAll(/"([^"]+)"/g)].map(([, title]) => title) }
  })
  if (!file.endsWith('.md')) return references
  const links = [...withoutCode(text).matchAll(/\]\(([\w./-]+\.md)?(?:#([^)]+))?\)/g)].map(([, to, anchor]) => ({
    page: to ? path.join(path.dirname(file), to) : file,
    anchor,
    titles: [],
  }))
  return [...references, ...links]
}

const deadEndsIn = (file, text) =>
  referencesIn(file, text).flatMap(({ page, anchor, titles }) => {
    if (!fs.existsSync(page)) return [page]
    if (anchor && !headingsOf(page).map(anchorOf).includes(anchor)) return [`${page}#${anchor}`]
    return titles.filter(title => !titlesOf(page).includes(title)).map(title => `"${title}" in ${page}`)
  })

it('has every page and heading that a link, an alert, a hint or a comment names', () => {
  const files = ['proto', 'consensus', 'node', 'cli', 'testnet', 'docs']
    .flatMap(folder => fs.readdirSync(folder, { recursive: true }).map(file => path.join(folder, file)))
    .concat(fs.readdirSync('.'))
    .filter(file => /\.(md|tsx?|js|json|ya?ml|html|service)$|^Containerfile$/.test(file))
  expect(files).toContain('docs/operating/monitoring/alerts.yml')
  expect(files.flatMap(file => deadEndsIn(file, read(file)).map(to => `${file}: ${to}`))).toEqual([])
})

// The paths are put together, so that the test above does not find them in this file.
const [page, gone] = ['operating/troubleshooting.md', 'gone.md'].map(name => `docs/${name}`)

it.each([
  ['a.yml', `runbook_url: ${page}#a-disk-fills-up`, []],
  ['a.yml', `runbook_url: ${page}#gone`, [`${page}#gone`]],
  ['a.json', `{"url": "${gone}"}`, [gone]],
  ['a.ts', `hint: 'see "Gone" and "A disk fills up" in ${page}'`, [`"Gone" in ${page}`]],
  ['a.ts', `hint: 'free some space: ${page}, "Gone"'`, [`"Gone" in ${page}`]],
  ['a.ts', `// See "Gone for\n// good" in ${page}.`, [`"Gone for good" in ${page}`]],
  [page, '[a](#a-disk-fills-up), [b](#gone), [c](../gone.md)', [`${page}#gone`, gone]],
])('finds the dead ends in %s with %j', (file, text, deadEnds) => {
  expect(deadEndsIn(file, text)).toEqual(deadEnds)
})
