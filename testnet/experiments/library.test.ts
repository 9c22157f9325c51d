// Tests the shipped experiments: each parses, describes itself and fits both engines' time, and together they cover
// every fault.
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { describe, expect, it, onTestFinished, test } from 'vitest'
import { dishonestClients, dishonestVendors } from '../load/dishonest/index.ts'
import { formatManifest } from './file/format.ts'
import { actionNames } from './file/manifest.ts'
import { withOwnCode } from './file/own-code.ts'
import { parseManifest } from './file/parse.ts'
import { findExperiment, portableText, shippedExperiments, shippedNames } from './library.ts'
import { enginesFor } from './support.ts'

const shipped = shippedExperiments()

describe.each(shipped)('$reference', ({ reference, manifest }) => {
  it('is named like its file and says what is tried', () => {
    expect(manifest.name).toBe(reference)
    expect(manifest.about.length).toBeGreaterThan(200)
    expect(manifest.about.length).toBeLessThan(900)
  })

  it('is short enough for real processes', () => {
    const { warmUp, faults, settle } = manifest.phases
    expect(warmUp + faults + settle).toBeLessThanOrEqual(30_000)
  })

  it('settles longer than the next verdict may take', () => {
    const { network, phases } = manifest
    expect(phases.settle).toBeGreaterThanOrEqual((Object.keys(network.byzantine).length + 2) * network.timeout)
  })

  it('can fail', () => {
    const { broken, verdicts, stalls, delivered, channels } = manifest.expect
    expect([
      broken.length > 0,
      Object.keys(verdicts).length > 0,
      stalls !== undefined,
      delivered !== undefined,
      channels !== undefined,
    ]).toContain(true)
  })

  it('is the same when it is written and read again', () => {
    expect(parseManifest(formatManifest(manifest), 'again.yaml')).toEqual(manifest)
  })
})

test('the attacks and properties of the paper are there, and every fault is tried', () => {
  const names = shippedNames()
  expect(names).toEqual(expect.arrayContaining(['attack-51', 'attack-ddos', 'attack-sybil', 'attack-eclipse']))
  expect(names.filter(name => name.startsWith('resilience-'))).toHaveLength(6)
  const tried = new Set(shipped.flatMap(({ manifest }) => manifest.faults.map(({ action }) => action)))
  expect(actionNames.filter(name => !tried.has(name))).toEqual([])
  expect(new Set(shipped.map(({ manifest }) => manifest.title)).size).toBe(shipped.length)
})

test('every dishonest client and vendor of channels is tried', () => {
  const channels = shipped.flatMap(({ manifest }) => manifest.load.channels ?? [])
  const clients = new Set(channels.map(({ client }) => client))
  const vendors = new Set(channels.map(({ vendor }) => vendor))
  expect([...clients].sort()).toEqual(['honest', ...Object.keys(dishonestClients)].sort())
  expect([...vendors].sort()).toEqual(['honest', ...Object.keys(dishonestVendors)].sort())
})

test('most experiments run as they are on both engines', () => {
  const partly = shipped.filter(({ manifest }) => enginesFor(manifest).length < 2).map(({ reference }) => reference)
  expect(partly).toEqual([
    'bad-calls',
    'bad-leader',
    'kill-at-boundary',
    'many-validators',
    'scarce-machine',
    'takeovers',
    'watchful-cheat',
  ])
})

test.for(['attack-51', 'late-voter', 'watchful-cheat'])(
  '%s has the same files of code in a copy in another folder',
  async name => {
    const experiment = findExperiment(name)
    const copy = parseManifest(portableText(experiment), 'my.yaml')
    expect(await withOwnCode(copy, '/nowhere')).toEqual(
      await withOwnCode(experiment.manifest, path.dirname(experiment.file)),
    )
  },
)

test('an experiment reads the same in UTF-16, with lines that end with CR, and with the spaces of a web page', () => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-experiment-'))
  onTestFinished(() => fs.rmSync(folder, { recursive: true }))
  const { text, manifest } = findExperiment('calm')
  const file = path.join(folder, 'saved.yaml')
  fs.writeFileSync(file, `\ufeff${text.replaceAll('\n', '\r')}`, 'utf16le')
  expect(findExperiment(file).manifest).toEqual(manifest)
  for (const space of ['\u00a0', '\u202f', '\u200b ']) {
    fs.writeFileSync(file, text.replaceAll(' ', space))
    expect(findExperiment(file).manifest).toEqual(manifest)
  }
})

test('an experiment is found by name or path, and a mistyped one gets a hint', () => {
  expect(findExperiment('calm').manifest.title).toBe('Nothing is broken')
  const file = shipped[0]!.file
  expect(findExperiment(file).manifest).toEqual(shipped[0]!.manifest)
  expect(() => findExperiment('leader-crush')).toThrow(
    expect.objectContaining({ code: 'bad_input', hint: 'did you mean leader-crash?' }),
  )
  expect(() => findExperiment('./nowhere.yaml')).toThrow(
    expect.objectContaining({ code: 'bad_input', message: 'no file at ./nowhere.yaml' }),
  )
})
