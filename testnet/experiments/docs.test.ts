// Checks the pages on experiments against the code: keys, faults by engine, rules, adversaries, and that the examples
// parse.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import * as z from 'zod'
import { adversaryNames } from '../../consensus/adversaries/index.ts'
import { dishonestClients, dishonestVendors } from '../load/dishonest/index.ts'
import { shippedRegions, shippedRoundTripMs } from '../network/relay/round-trips.ts'
import { runProgram } from '../shared/run-program.ts'
import { actionNames, invariantIds, manifestSchema } from './file/manifest.ts'
import { parseManifest } from './file/parse.ts'
import { shippedExperiments } from './library.ts'
import { engineNames, givesFault } from './support.ts'

const read = (page: string) => readFileSync(new URL(`../../docs/${page}.md`, import.meta.url), 'utf8')
const reference = read('reference/experiment-files')

/** Cells of all table rows that begin with a word in a given form. */
const rowsOf = (first: RegExp, page = reference): string[][] =>
  page
    .split('\n')
    .map(line => line.split('|').map(cell => cell.trim()))
    .filter(([, name]) => name !== undefined && first.test(name))

const sectionOf = (title: string) => reference.split(/^## /m).find(section => section.startsWith(`${title}\n`))!
const namesIn = (page: string) => rowsOf(/^`[a-z-]+`$/, page).map(([, name]) => name!.slice(1, -1))

/** Every key of every mapping in a JSON schema. */
function keysOf(schema: unknown): string[] {
  if (typeof schema !== 'object' || schema === null) return []
  const own = 'properties' in schema ? Object.keys(schema.properties as object) : []
  return [...own, ...Object.values(schema).flatMap(keysOf)]
}

test('the reference names every key of an experiment file', () => {
  const keys = keysOf(z.toJSONSchema(manifestSchema, { io: 'input' }))
  expect(keys).toEqual(expect.arrayContaining(['network', 'lingers', 'rateKept']))
  const named = new Set(reference.match(/`[^`\n]+`/g)!.flatMap(code => code.split(/\W+/)))
  expect(keys.filter(key => !named.has(key))).toEqual([])
})

test('the table of faults has every fault, and agrees on who gives it', () => {
  const faults = rowsOf(/^`[a-zA-Z]+`$/, sectionOf('Faults')).filter(cells => cells.length === 6)
  expect(faults.map(([, name]) => name)).toEqual(actionNames.map(action => `\`${action}\``))
  for (const [at, action] of actionNames.entries())
    expect(
      engineNames.map(engine => new RegExp(`^(both|${engine})`).test(faults[at]![4]!)),
      action,
    ).toEqual(engineNames.map(engine => givesFault(engine, action)))
})

test('every behaviour of clients and vendors in channels is explained', () => {
  for (const behaviours of [dishonestClients, dishonestVendors])
    expect(namesIn(reference).join(' ')).toContain(Object.keys(behaviours).join(' '))
})

test('the table of round trips is the one that ships', () => {
  expect(rowsOf(/^\d+\. `/).map(cells => cells.slice(1, -1))).toEqual(
    shippedRegions.map((from, at) => [
      `${at + 1}. \`${from}\``,
      ...shippedRegions.map(to => `${shippedRoundTripMs(from, to)}`),
    ]),
  )
})

test('every adversary is explained', () => {
  expect(namesIn(read('researching/adversaries'))).toEqual(adversaryNames)
})

test('every rule is explained', () => {
  expect(rowsOf(/^[ILF]\d+$/).map(([, id]) => id)).toEqual(
    invariantIds.toSpliced(invariantIds.indexOf('I15'), 0, 'I14'),
  )
})

test('the command that the pages name lists every experiment that ships with its title', async () => {
  const { output } = await runProgram(['experiment', 'list'])
  expect(JSON.parse(output)).toMatchObject(
    shippedExperiments().map(({ reference: name, manifest: { title } }) => ({ name, title })),
  )
})

test('the examples are experiments', () => {
  const pages = read('researching/experiments') + reference
  const examples = [...pages.matchAll(/```yaml\n(.*?)```/gs)].map(([, text]) => parseManifest(text!, 'example.yaml'))
  expect(examples.map(({ faults }) => faults.length)).toEqual([1, 3])
})
