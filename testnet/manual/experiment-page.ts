// docs/reference/experiment-files.md. Each {{part}} of experiment-page.template is filled in from the code: keys and faults
// from their schema, and the fields of reports from their doc comments.
import { readFileSync } from 'node:fs'
import * as z from 'zod'
import { invariants } from '../experiments/file/invariants.ts'
import { actionNames, manifestSchema } from '../experiments/file/manifest.ts'
import { consensusActions, partiesKeys } from '../experiments/file/scope.ts'
import { engineNames, givesFault } from '../experiments/support.ts'
import { shippedRegions, shippedRoundTripMs } from '../network/fault-proxy/round-trips.ts'
import { code, page, table } from './markdown.ts'

type Schema = z.core.JSONSchema.JSONSchema

const read = (file: string): string => readFileSync(new URL(file, import.meta.url), 'utf8')
const listed = (words: readonly unknown[], by = ', '): string => words.map(word => code(String(word))).join(by)
const keysOf = ({ properties = {} }: Schema) => properties as Record<string, Schema>

function valueText(schema: Schema): string {
  const { title, type, anyOf, minimum, exclusiveMinimum, maximum = Number.MAX_SAFE_INTEGER } = schema
  if (title !== undefined) return title
  if (schema.enum) return listed(schema.enum)
  if (anyOf) return anyOf.map(valueText).join(' or ')
  if (type !== 'integer' && type !== 'number')
    return { boolean: 'true or false', string: 'text', array: 'list' }[String(type)] ?? 'map'
  const range = maximum < Number.MAX_SAFE_INTEGER ? ` to ${maximum}` : ' up'
  const least = minimum === undefined ? `above ${exclusiveMinimum}` : `from ${minimum}`
  return `${type === 'integer' ? 'whole number' : 'number'} ${least}${range}`
}

/** Returns each key of a map with its value, default and meaning. */
const rowsOf = (map: Schema, prefix = ''): string[][] =>
  Object.entries(keysOf(map)).map(([key, schema]) => {
    if (!schema.description) throw new Error(`the key ${key} of an experiment needs a description`)
    const [meaning, otherwise] = schema.description.split(/ Default: (.*)\.$/)
    const value = code(JSON.stringify(schema.default ?? '').replace(/^"(.+)"$/, '$1'))
    const fallback = map.required?.includes(key) ? 'required' : (otherwise ?? value)
    return [code(prefix + key), valueText(schema), fallback, meaning!]
  })

const keyTable = (rows: readonly string[][]): string => table(['key', 'value', 'default', 'meaning'], rows)

function faultItems(fault: Schema): string[] {
  return actionNames.flatMap(name => {
    const schema = keysOf(fault)[name]!
    const engines = engineNames.filter(engine => givesFault(engine, name))
    const only = engines.length === 1 ? ` (only in ${engines[0]} runs)` : ''
    const keys = rowsOf(schema).map(
      ([key, value, fallback, meaning]) =>
        `  - ${key} (${value}; ${fallback === 'required' ? fallback : `default: ${fallback}`}): ${meaning}`,
    )
    return [`- **${code(name)}**${only}: ${schema.description}`, ...keys]
  })
}

/** Returns a table of the members of a declaration in a source file, each with its doc comment. */
function members(head: string, file: string, name: string): string {
  const body = read(file).match(new RegExp(`^(?:export )?\\w+ ${name} [^]*?^}`, 'm'))![0]
  const indent = body.match(/^ +(?=\/\*\*)/m)![0]
  const member = new RegExp(`^(?:${indent}/\\*\\*([^]*?)\\*/\\n)?${indent}(?:readonly )?'?([\\w-]+)'?\\??:`, 'gm')
  const rows = [...body.matchAll(member)].map(([, comment, key]) => {
    if (!comment) throw new Error(`${file}: ${key} of ${name} needs a doc comment`)
    return [code(key!), comment.replace(/\s*\n\s*\*?\s*/g, ' ').trim()]
  })
  return table([head, 'meaning'], rows)
}

export function experimentPage(): string {
  const file = z.toJSONSchema(manifestSchema, { io: 'input' })
  const { network, load, phases, faults, expect } = keysOf(file)
  const fault = faults!.items as Schema
  const inner = (map: Schema, key: string): string[][] => rowsOf(keysOf(map)[key]!, `${key}.`)
  const adversary = (keysOf(network!).byzantine!.additionalProperties as Schema).anyOf![1]!
  const [report, tables, dishonest] = ['experiments/report', 'experiments/series/tables', 'load/dishonest/index'].map(
    name => `../${name}.ts`,
  )
  const parts: Record<string, string> = {
    file: keyTable(rowsOf(file)),
    network: keyTable([...rowsOf(network!), ...rowsOf(adversary, 'byzantine.NAME.')]),
    roundTrips: table(
      ['from', ...shippedRegions.map((_, at) => `${at + 1}`)],
      shippedRegions.map((from, at) => [
        `${at + 1}. ${code(from)}`,
        ...shippedRegions.map(to => `${shippedRoundTripMs(from, to)}`),
      ]),
    ),
    consensusFaults: listed(consensusActions),
    partiesKeys: listed(Object.entries(partiesKeys).flatMap(([map, keys]) => keys.map(key => `${map}.${key}`))),
    load: keyTable([...rowsOf(load!), ...inner(load!, 'cheats')]),
    channels: keyTable(rowsOf(keysOf(load!).channels!)),
    clients: members('client', dishonest!, 'dishonestClients'),
    vendors: members('vendor', dishonest!, 'dishonestVendors'),
    phases: keyTable(rowsOf(phases!)),
    expect: keyTable([...rowsOf(expect!), ...inner(expect!, 'channels')]),
    times: keyTable(rowsOf(fault).slice(0, -actionNames.length)),
    faults: faultItems(fault).join('\n'),
    rules: table(
      ['rule', 'what must hold', 'what the checker compares'],
      Object.entries(invariants).map(([id, cells]) => [id, ...cells]),
    ),
    report: members('field of `report.json`', report!, 'ExperimentReport'),
    consensus: members('field of `consensus`', report!, 'ConsensusFigures'),
    trust: members('field of `trust`', report!, 'TrustFigures'),
    runs: members('column of `runs.csv`', tables!, 'runColumns'),
    series: members('column of `series.csv`', tables!, 'seriesColumns'),
  }
  const text = read('experiment-page.template').replace(/\{\{(\w+)\}\}/g, (_, name) => parts[name]!)
  return page('testnet/manual/experiment-page.template, or the declaration of the key or field', [text.trimEnd()])
}
