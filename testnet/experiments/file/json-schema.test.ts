// The JSON Schema that ships, as an editor uses it: with a validator and a YAML parser that know nothing of mupib.
import { readFileSync } from 'node:fs'
import ajvCompiler from '@fastify/ajv-compiler'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { run } from '../../../cli/testing/in-process.ts'
import { shippedExperiments } from '../library.ts'
import { formatManifest } from './format.ts'

const shipped = readFileSync(new URL('../../../docs/reference/experiment.schema.json', import.meta.url), 'utf8')
const customOptions = { coerceTypes: false, removeAdditional: false, useDefaults: false, strictTuples: false }
const validate = ajvCompiler()({}, { customOptions })({ schema: JSON.parse(shipped) })
const errorsOf = (text: string) => (validate(parse(text, { merge: true })) ? [] : validate.errors)

test('the command prints the schema that ships', async () => {
  expect((await run('experiment', 'schema')).output, 'npm run docs').toBe(shipped)
})

test('every experiment that ships satisfies it, also as a report stores it', () => {
  for (const { text, manifest, reference } of shippedExperiments())
    expect.soft([errorsOf(text), errorsOf(formatManifest(manifest))], reference).toEqual([[], []])
})

test.for([
  'network: {validatros: 4}',
  'network: {delay: 20}',
  'faults: [{at: 1s}]',
  'faults: [{kill: {nodes: v1}, pause: {nodes: v2}}]',
  'faults: [{kill: {nodes: nobody}}]',
])('it refuses %s', line => {
  expect(errorsOf('name: a\ntitle: A\nx-common: {rate: 1}')).toEqual([])
  expect(errorsOf(`name: a\ntitle: A\n${line}`)).not.toEqual([])
})
