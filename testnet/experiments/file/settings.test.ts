// Values from the command line: where short names and paths lead, and what an experiment makes of them.
import { describe, expect, it } from 'vitest'
import { findExperiment } from '../library.ts'
import { readSweep } from '../series/sweep.ts'
import { seedsFrom, trialOf } from '../trial.ts'
import { parseManifest } from './parse.ts'
import { parameterPath, readSetting, withSettings } from './settings.ts'

describe('parameterPath', () => {
  it.each([
    ['validators', ['network', 'validators']],
    ['timeout', ['network', 'timeout']],
    ['rate', ['load', 'rate']],
    ['doubleSpend', ['load', 'cheats', 'doubleSpend']],
    ['withholding', ['network', 'auditorConfig', 'withholding']],
    ['early.share', ['network', 'auditorConfig', 'early', 'share']],
    ['idleMs', ['network', 'genesis', 'timing', 'idleMs']],
    ['settle', ['phases', 'settle']],
    ['faults', ['phases', 'faults']],
    ['network.delay', ['network', 'delay']],
    ['expect.recoversIn', ['expect', 'recoversIn']],
    ['network.byzantine', ['network', 'byzantine']],
    ['network.byzantine.v4', ['network', 'byzantine', 'v4']],
    ['faults[0].delay.by', ['faults', 0, 'delay', 'by']],
    ['faults.1.kill.nodes', ['faults', 1, 'kill', 'nodes']],
    ['faults[1].kill.nodes[0]', ['faults', 1, 'kill', 'nodes', 0]],
  ])('%s is %j', (name, path) => {
    expect(parameterPath(name)).toEqual(path)
  })

  it.each([
    ['validator', 'did you mean validators?'],
    ['early', 'did you mean early.share?'],
    ['network', expect.stringMatching(/^one of scope, validators, .*twoVendors, warmUp/)],
    ['faults[0].delay', expect.stringMatching(/^one of /)],
  ])('%s is none', (name, hint) => {
    expect(() => parameterPath(name)).toThrow(expect.objectContaining({ code: 'usage', hint }))
  })
})

describe('withSettings', () => {
  const experiment = findExperiment('slow-link')
  const set = (...settings: string[]) => withSettings(experiment, settings.map(readSetting))

  it('changes what was named and nothing else', () => {
    const changed = set('validators=7', 'delay=5ms', 'faults[0].delay.by=19ms', 'faults[1].throttle.links=all')
    const { manifest } = experiment
    expect(changed.manifest).toEqual({
      ...manifest,
      network: { ...manifest.network, validators: 7, delay: 5 },
      faults: [
        { ...manifest.faults[0], by: 19 },
        { ...manifest.faults[1], links: 'all' },
      ],
    })
    expect(withSettings(changed, []).text).toContain('validators: 7')
  })

  it('sets verdicts, and times of a fault that the file leaves out', () => {
    const { manifest } = set('expect.verdicts.01=1', 'expect.verdicts.11=2', 'faults[0].for=1s', 'faults[0].every=4s')
    expect(manifest.expect.verdicts).toEqual({ '01': 1, '11': 2 })
    expect(manifest.faults[0]).toMatchObject({ every: 4_000 })
  })

  it('changes a setting of an adversary, and refuses a misspelt one', () => {
    const setOfV4 = (text: string) =>
      withSettings(findExperiment('late-voter'), [readSetting(`network.byzantine.v4.${text}`)])
    expect(setOfV4('delay=2s').manifest.network.byzantine.v4).toMatchObject({ delay: 2_000 })
    expect(() => setOfV4('dealy=2s')).toThrow('has no network.byzantine.v4.dealy')
  })

  it.each(['variant', 'variant.file'])('leaves the variant out for %s=none', key => {
    for (const name of ['loud-notarizations', 'slow-link'])
      expect(withSettings(findExperiment(name), [readSetting(`${key}=none`)]).manifest.network.variant).toBeUndefined()
  })

  it('leaves any other key out for none, but passes the word on to a file of the user', () => {
    const byzantineWith = (text: string) =>
      withSettings(findExperiment('late-voter'), [readSetting(`network.byzantine.${text}`)]).manifest.network.byzantine
    expect(byzantineWith('v4=none')).toEqual({})
    expect(byzantineWith('v4.delay=none').v4).toMatchObject({ delay: 'none' })
    expect(set('bandwidth=none').manifest).toEqual(experiment.manifest)
  })

  it('takes lists and maps as a file has them', () => {
    const { manifest } = set('regions=[us-east-1,eu-west-1]', 'faults[1].throttle.links={between: [v1, v2]}')
    expect(manifest.network.regions).toEqual(['us-east-1', 'eu-west-1'])
    expect(manifest.faults[1]).toMatchObject({ links: { between: ['v1', 'v2'] } })
    expect(() => set('regions=[us-east-1')).toThrow(expect.objectContaining({ code: 'usage' }))
  })

  it('says so if a path leads into a single value', () => {
    const change = () => withSettings(findExperiment('leader-crash'), [readSetting('faults[0].kill.nodes[0]=v1')])
    expect(change).toThrow('faults[0].kill.nodes is a single value')
  })

  it('keeps the rules for files, and names the change', () => {
    const failing = (...settings: string[]): unknown => {
      try {
        set(...settings)
      } catch (error) {
        return error
      }
      return undefined
    }
    expect(failing('validators=1')).toMatchObject({
      code: 'bad_input',
      message: expect.stringMatching(
        /slow-link\.yaml with network\.validators=1:\d+:\d+: faults\[0\]\.delay: one validator has no links/,
      ),
    })
    expect(failing('timeout=soon')).toMatchObject({ code: 'bad_input', hint: expect.stringMatching(/250ms/) })
    expect(failing('faults[7].delay.by=1s')).toMatchObject({
      code: 'usage',
      hint: 'it has faults[0].delay, faults[1].throttle',
    })
    expect(failing('faults[0].loss.rate=1')).toMatchObject({ code: 'usage' })
  })

  it.each([
    ['withholding=10001', 'network.auditorConfig.withholding: must be a whole number from 0 to 10000'],
    ['early.share=0', 'network.auditorConfig.early.share: must be a whole number from 1 to 10000'],
    ['limits.banks.bank=1.5', 'network.auditorConfig.limits.banks.bank: must be whole minor units'],
    ['idleMs=0', 'network.genesis.timing.idleMs: must be a whole number from 1 to'],
    ['clientRecords=513', 'network.genesis.limits.clientRecords: must be a whole number from 1 to 512'],
    ['trust.w0=5', 'is no value of an experiment'],
  ])('refuses %s', (setting, message) => {
    expect(() => set(setting)).toThrow(message)
  })

  it.each(['validators', 'validators=', '=4'])('takes no "%s"', text => {
    expect(() => readSetting(text)).toThrow(expect.objectContaining({ code: 'usage' }))
  })
})

describe('a trial', () => {
  it('says how it is repeated, as a shell takes it', () => {
    const settings = [readSetting('validators=7'), readSetting('faults[0].delay.by=19ms')]
    expect(trialOf(findExperiment('slow-link'), settings, 'real', 5).command).toBe(
      "mupib experiment run slow-link --set network.validators=7 --set 'faults[0].delay.by=19ms' --real --seed 5",
    )
  })

  it('has a seed of 32 bits', () => {
    expect(seedsFrom(4_294_967_294, 2)).toEqual([4_294_967_294, 4_294_967_295])
    expect(() => seedsFrom(4_294_967_294, 3)).toThrow(expect.objectContaining({ code: 'usage' }))
  })
})

it('splits a sweep only at the commas between its values', () => {
  expect(readSweep('topology=line, [[v1,v2],[v2,v3]],none').values).toEqual(['line', '[[v1,v2],[v2,v3]]', 'none'])
  expect(readSweep('variant={file: ./a.ts, share: 1},./b.ts').values).toEqual(['{file: ./a.ts, share: 1}', './b.ts'])
})

it.each(['validators=4', 'validators=4,4', 'validators=4,,7'])('"%s" is no sweep', text => {
  expect(() => readSweep(text)).toThrow(expect.objectContaining({ code: 'usage' }))
})

it('changes one value of what a merge key brings in, and keeps the others', () => {
  const faults = '[&slow {at: 1s, for: 1s, delay: {by: 10ms, jitter: 5ms}}, {<<: *slow, at: 4s}]'
  const text = `name: a\ntitle: a\nfaults: ${faults}\nexpect: {verdicts: {01: 0}}`
  const experiment = { manifest: parseManifest(text, 'a.yaml'), text, file: 'a.yaml', reference: 'a.yaml' }
  expect(withSettings(experiment, [readSetting('faults[1].delay.by=70ms')]).manifest.faults).toMatchObject([
    { at: 1_000, by: 10, jitter: 5 },
    { at: 4_000, by: 70, jitter: 5 },
  ])
})

it('takes anchors from keys that begin with x-, and changes one use of an anchor', () => {
  const text = 'name: a\ntitle: a\nx-slow: &slow {by: 10ms}\nfaults: [{for: 1s, delay: *slow}, {at: 4s, delay: *slow}]'
  const experiment = { manifest: parseManifest(text, 'a.yaml'), text, file: 'a.yaml', reference: 'a.yaml' }
  const { faults } = withSettings(experiment, [readSetting('faults[1].delay.by=70ms')]).manifest
  expect(faults).toMatchObject([{ by: 10 }, { by: 70 }])
})
