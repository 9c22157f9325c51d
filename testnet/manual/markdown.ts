// The few pieces of Markdown that the generated pages need.

/** Joins the blocks of a page, under a notice that tells editors where its text comes from. */
export const page = (source: string, blocks: readonly string[]): string =>
  `${[`<!-- Written by \`npm run docs\`. To change it, edit ${source}. -->`, ...blocks].join('\n\n')}\n`

export const code = (text: string): string => `\`${text}\``

/** Escapes the characters of plain text that Markdown would take for markup. Code spans stay as they are. */
export const escaped = (text: string): string =>
  text.replace(/`[^`]*`|[\\*<[]/g, found => (found.length > 1 ? found : `\\${found}`))

export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string => `| ${cells.map(cell => cell.replaceAll('|', '\\|')).join(' | ')} |`
  return [head, head.map(() => '---'), ...rows].map(line).join('\n')
}
