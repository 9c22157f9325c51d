// docs/reference/history.md: the events of a run with their fields, read from the declarations and doc comments of
// testnet/experiments/history.ts. The patterns rely on the layout that the formatter gives a declaration.
import { readFileSync } from 'node:fs'
import { code, page } from './markdown.ts'

const source = readFileSync(new URL('../experiments/history.ts', import.meta.url), 'utf8')
const comment = String.raw`(?:/\*\*((?:(?!\*/)[^])*)\*/\s*)?`
const field = new RegExp(String.raw`${comment}readonly (\w+)(\??):\s+(?:\| )?((?:[^;\n]|\n +\| )+)`, 'g')
const event = new RegExp(String.raw`${comment}\| \{\s+readonly type: '(\w+)'([^}]*)\}`, 'g')

const textOf = (words = ''): string => words.replace(/\s*\n\s*\*?\s*/g, ' ').trim()

/** Returns a list item for each field in the body of a declaration. */
const fieldsOf = (body: string, indent = ''): string[] =>
  [...body.matchAll(field)].map(([, words, name, mark, type]) => {
    const plain = textOf(type).replace(/readonly | \| undefined/g, '')
    const isOptional = mark !== '' || type!.includes('| undefined')
    return `${indent}- ${code(name!)} (${code(plain)}${isOptional ? ', may be absent' : ''})${words ? `: ${textOf(words)}` : ''}`
  })

function eventItems(): string[] {
  const union = source.match(/^export type Seen =.*?\n\n/ms)![0]
  return [...union.matchAll(event)].flatMap(([, words, type, body]) => {
    if (!words) throw new Error(`the event ${type} needs a doc comment`)
    return [`- **${code(type!)}**: ${textOf(words)}`, ...fieldsOf(body!, '  ')]
  })
}

const interfaceItems = (name: string): string =>
  fieldsOf(source.match(new RegExp(`interface ${name} \\{[^]*?^}`, 'm'))![0]).join('\n')

export const historyPage = (): string =>
  page('the declarations in testnet/experiments/history.ts', [
    '# The history of a run',
    'A [check of your own](../research/experiments.md#checks-of-your-own) gets one object with these fields:',
    interfaceItems('Run'),
    '## Events',
    'A run stores its events in `history.jsonl`, one on each line and in the order of time. Each has a `type`, and `at`: the milliseconds since the first payment, negative for what came before. A `Verdict` is one of [`11`, `01`, `10` and `00`](../specification/protocol.md).',
    eventItems().join('\n'),
    ...['BlockSeen', 'TokenSpent', 'ChannelStep', 'MoneySeen', 'AccountSeen'].flatMap(name => [
      `## ${name}`,
      interfaceItems(name),
    ]),
  ])
