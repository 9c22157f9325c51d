// What an experiment on consensus alone refuses, by name.
import { expect, test } from 'vitest'
import { findExperiment } from '../library.ts'
import { trialOf } from '../trial.ts'
import { formatManifest } from './format.ts'
import { parseManifest } from './parse.ts'
import { readSetting } from './settings.ts'

const parsed = (rest: string, network = '') =>
  parseManifest(`name: a\ntitle: a\nnetwork: { scope: consensus, ${network} }\n${rest}`, 'a.yaml')

test.each([
  ['faults: [{ wipe: { nodes: v1 } }]', '', 'wipe'],
  ['faults: [{ flood: { by: user } }]', '', 'flood'],
  ['faults: [{ kill: { nodes: [v1, bank] } }]', '', 'bank'],
  ['load: { cheats: { forged: 0.1 } }', '', 'cheats'],
  ['load: { channels: {} }', '', 'channels'],
  ['load: { probes: 2 }', '', 'probes'],
  ['expect: { delivered: 1 }', '', 'delivered'],
  ['', 'auditors: 2', 'auditors'],
  ['', 'regions: { eu-west-1: [v1, users] }', 'a region for users'],
  ['', 'byzantine: { v1: { name: lying-peer, lags: true } }', 'lags'],
])('refuses %s%s', (rest, network, name) => {
  expect(() => parsed(rest, network)).toThrow(`${name} needs the whole system`)
})

test('takes the keys that only shape purchases, so that one file runs in both scopes', () => {
  const manifest = parsed('load: { users: 9, tokens: 1, probes: 0 }\nexpect: { stalls: false }', 'syncTime: 0.25ms')
  expect(parseManifest(formatManifest(manifest), 'again.yaml').network.syncTime).toBe(0.25)
})

test('takes as many validators as a ledger does, and only in a simulation', () => {
  const trial = (engine: 'real' | 'simulated', ...settings: string[]) =>
    trialOf(findExperiment('many-validators'), settings.map(readSetting), engine, 1)
  expect(trial('simulated', 'validators=128').text).toContain('validators: 128')
  expect(() => trial('simulated', 'validators=129')).toThrow('network.validators')
  expect(() => trial('simulated', 'validators=65', 'scope=system')).toThrow('too many to simulate')
  expect(() => trial('real')).toThrow('only a simulation can')
})
