// Checks the pages on experiments against the code: the adversaries, and that the examples parse.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { adversaryNames } from '../../consensus/adversaries/index.ts'
import { historyPage } from '../manual/history-page.ts'
import { runProgram } from '../shared/run-program.ts'
import { jsonSchemaText } from './file/json-schema.ts'
import { parseManifest } from './file/parse.ts'
import { shippedExperiments } from './library.ts'

const read = (page: string) => readFileSync(new URL(`../../docs/${page}.md`, import.meta.url), 'utf8')
const reference = read('reference/experiment-files')

/** Cells of all table rows that begin with a word in a given form. */
const rowsOf = (first: RegExp, page: string): string[][] =>
  page
    .split('\n')
    .map(line => line.split('|').map(cell => cell.trim()))
    .filter(([, name]) => name !== undefined && first.test(name))

const namesIn = (page: string) => rowsOf(/^`[a-z-]+`$/, page).map(([, name]) => name!.slice(1, -1))

/** Every key of every mapping in a JSON schema. */
function keysOf(schema: unknown): string[] {
  if (typeof schema !== 'object' || schema === null) return []
  const own = 'properties' in schema ? Object.keys(schema.properties as object) : []
  return [...own, ...Object.values(schema).flatMap(keysOf)]
}

test('the reference names every key of an experiment file', () => {
  const keys = keysOf(JSON.parse(jsonSchemaText()))
  expect(keys).toEqual(expect.arrayContaining(['network', 'lingers', 'rateKept']))
  const named = new Set(reference.match(/`[^`\n]+`/g)!.flatMap(code => code.split(/\W+/)))
  expect(keys.filter(key => !named.has(key))).toEqual([])
})

test('every adversary is explained', () => {
  const [, section] = reference.split(/^### (?:Adversaries|Topology)$/m)
  expect(namesIn(section!)).toEqual(adversaryNames)
})

test('the command that the pages name lists every experiment that ships with its title', async () => {
  const { output } = await runProgram(['experiment', 'list'])
  expect(JSON.parse(output)).toMatchObject(
    shippedExperiments().map(({ reference: name, manifest: { title } }) => ({ name, title })),
  )
})

test('the examples are experiments', () => {
  const pages = read('research/experiments') + reference
  const examples = [...pages.matchAll(/```yaml\n(.*?)```/gs)].map(([, text]) => parseManifest(text!, 'example.yaml'))
  expect(examples.map(({ faults }) => faults.length)).toEqual([1, 3])
})

test('the reference lists every event of a history, and every field', () => {
  const source = readFileSync(new URL('./history.ts', import.meta.url), 'utf8')
  const declared = source.slice(source.indexOf('export type Seen ='), source.indexOf('export type HistoryEvent'))
  const names = [...declared.matchAll(/readonly (?:type: ')?(\w+)['?:]/g)].map(([, name]) => name)
  const listed = historyPage()
    .split('\n## ')[1]!
    .matchAll(/^ *- \**`(\w+)`/gm)
  expect([...listed].map(([, name]) => name)).toEqual(names)
})
