// Experiment files of the first release keep working.
import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { parse, stringify } from 'yaml'
import { shippedNames } from '../library.ts'
import { parseManifest } from './parse.ts'
import { keysAt } from './schema.ts'
import { readSetting, withSettings } from './settings.ts'

const shipped: Record<string, object> = parse(readFileSync(new URL('./aliases.fixture.yaml', import.meta.url), 'utf8'))

const textOf = (name: string): string => stringify({ name, title: name, ...shipped[name] })
const manifestOf = (name: string) => parseManifest(textOf(name), name)
const own = (text: string) => () => parseManifest(`name: a\ntitle: a\n${text}`, 'a.yaml')

it('reads all 47 files', () => {
  const names = Object.keys(shipped)
  expect(names).toHaveLength(47)
  for (const name of names) {
    expect(manifestOf(name).name).toBe(name)
  }
})

it('takes sessions for channels, also when a setting changes them', () => {
  const name = 'session-replayed'
  const manifest = manifestOf(name)
  expect(manifest.load.channels).toMatchObject({ count: 3, each: 2, client: 'replays-channel' })
  expect(manifest.expect.channels?.refused).toEqual({ wrong_channel: 3, bad_signature: 3 })
  const settings = ['load.channels.count=5', 'load.channels.rate=7'].map(readSetting)
  const experiment = { manifest, text: textOf(name), file: name, reference: name }
  expect(withSettings(experiment, settings).manifest.load.channels).toMatchObject({ count: 5, rate: 7, each: 2 })
})

it("gives a sender its usual flood for a kind that it lacks, and refuses a validator's by name", () => {
  expect(manifestOf('attack-ddos').faults).toMatchObject([{ what: 'requests' }, { what: 'requests', perSecond: 200 }])
  expect(own('faults: [{flood: {by: validator}}]')).toThrow('floods by a validator are no longer a fault')
})

it('leaves out the faults that TCP hides, and says so', () => {
  const { faults, about } = manifestOf('lossy-network')
  expect(faults.map(({ action }) => action)).toEqual(['loss'])
  expect(about).toMatch(/^Left out .*: duplicate and reorder\.$/)
})

it('points to a mistake where the file has it', () => {
  expect(own('load:\n  sessions:\n    count: 0')).toThrow('a.yaml:5:12: load.sessions.count: ')
  expect(own('faults:\n- duplicate: {rate: 1}\n- kill: {nodes: x}')).toThrow('a.yaml:5:17: faults[1].kill.nodes: ')
  expect(own('load: {sessions: {}, channels: {}}')).toThrow('load.sessions: is no key')
})

it('lists no old name', () => {
  expect([...shippedNames(), ...keysAt(['load']), ...keysAt(['expect']), ...keysAt(['faults', 0])].join()).not.toMatch(
    /session|duplicate|reorder/,
  )
})
