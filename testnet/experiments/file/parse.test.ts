// Experiment files: what a good one says, everything that is wrong with a bad one, and files written from experiments.
import * as fc from 'fast-check'
import { describe, expect, it, test } from 'vitest'
import { MupibError } from '../../../proto/errors.ts'
import { formatManifest } from './format.ts'
import { actionNames } from './manifest.ts'
import { nearest } from './nearest.ts'
import { type Problem, parseManifest } from './parse.ts'

const head = 'name: some-experiment\ntitle: Some experiment\n'

function problemsOf(text: string): readonly Problem[] {
  try {
    parseManifest(text, 'some.yaml')
  } catch (error) {
    if (error instanceof MupibError && error.code === 'bad_input') {
      const problems = error.fields.problems as readonly Problem[]
      const { line, column } = problems[0]!
      expect(error.message.startsWith(`some.yaml:${line}:${column}: `)).toBe(true)
      expect(error.hint).toBe(problems[0]!.hint)
      return problems
    }
    throw error
  }
  return []
}

/** `line:column path: message (hint)`, with the lines counted after the head. */
const told = (text: string): string[] =>
  problemsOf(head + text).map(({ line, column, path, message, hint }) => {
    expect(hint).not.toBe('')
    return `${line - 2}:${column} ${path}: ${message} (${hint})`
  })

describe('parseManifest', () => {
  it('explains a wrong value under the key that was written, and not as an unknown key', () => {
    const problems = told('faults:\n  - {delay: {links: {between: [[v1, v2], [v3, v4]]}, by: 1ms}}')
    expect(problems).toEqual([0, 1].map(at => expect.stringContaining(`links.between[${at}]: must be a text`)))
    expect(told('faults:\n  - {delay: {links: {of: v1, between: [v1, v2]}, by: 1ms}}')).toEqual([
      expect.stringContaining('links.between: does not go with the keys beside it'),
    ])
  })

  it('reads merge keys like the file with everything written out', () => {
    const first = 'faults:\n  - &crash {at: 1s, for: 1s, kill: {nodes: v1}}\n'
    expect(parseManifest(`${head}${first}  - {<<: *crash, at: 4s}`, 'a.yaml')).toEqual(
      parseManifest(`${head}${first}  - {at: 4s, for: 1s, kill: {nodes: v1}}`, 'a.yaml'),
    )
  })

  const doubling = Array.from({ length: 40 }, (_, at) => `m${at + 1}: &m${at + 1} {<<: [*m${at}, *m${at}]}\n`).join('')

  it.each([
    ['a second document', '---\nname: other\n', /^1:1 : a second document begins here/],
    ['deep brackets', `load: ${'['.repeat(5_000)}${']'.repeat(5_000)}`, /^1:\d+ : nested more than 32 deep/],
    ['deep lists', `faults:\n${'- '.repeat(5_000)}a`, /^2:\d+ : nested more than 32 deep/],
    ['a mapping that merges itself', 'load: &load {<<: *load}', /^1:18 : \*load stands inside what it repeats/],
    [
      'aliases of an empty list that multiply',
      `x0: &a0 []\n${Array.from({ length: 12 }, (_, at) => `x${at + 1}: &a${at + 1} [${Array(9).fill(`*a${at}`)}]`).join('\n')}`,
      /aliases stand for more than 100000 values/,
    ],
    ['a share of cheaters that splits a user', 'load: {users: 4, cheaters: 0.1}', /0.1 of 4 users .*such as 0.25/],
    ['q without cheaters', 'load: {q: 0.1}', /load.q: needs cheaters/],
    ['merges that multiply', `m0: &m0 {a: 1}\n${doubling}`, /at most 100 aliases/],
  ])('refuses %s', (_, text, problem) => {
    expect(told(text)).toEqual([expect.stringMatching(problem)])
  })

  it('reads times, names, choices and defaults', () => {
    const manifest = parseManifest(
      `${head}network: {validators: 7, timeout: 1.5s, byzantine: {v7: twin}}
faults:
  - {at: 250ms, for: 2m, kill: {nodes: v1}}
  - {clockSkew: {nodes: [v2, leader], by: -300ms}}
  - {delay: {by: 40ms, links: {between: [v1, v2]}}}
phases: {faults: 5m}
expect: {verdicts: {01: 3, 11: 4}}
`,
      'some.yaml',
    )
    expect(manifest.network).toEqual({
      validators: 7,
      declineSpent: false,
      banks: 1,
      auditors: 1,
      paymentTime: 600_000,
      timeout: 1_500,
      delay: 0,
      jitter: 0,
      byzantine: { v7: 'twin' },
    })
    expect(manifest.faults).toEqual([
      { at: 250, lasts: 120_000, action: 'kill', nodes: ['v1'] },
      { at: 0, action: 'clockSkew', nodes: ['v2', 'leader'], by: -300 },
      { at: 0, action: 'delay', by: 40, jitter: 0, links: { between: ['v1', 'v2'] } },
    ])
    expect(manifest.phases).toEqual({ warmUp: 2_000, faults: 300_000, settle: 3_000 })
    expect(manifest.expect.verdicts).toEqual({ '01': 3, '11': 4 })
  })

  const time = 'write a number and its unit, such as 250ms, 5s or 2m'
  const f4 = 'name 1 at most, or say in expect.broken which invariants are to break, such as broken: [I1]'
  it.each<readonly [what: string, text: string, problems: readonly string[]]>([
    ['a key that is not known', 'lod: {}', ['1:1 lod: is no key that is known here (did you mean load?)']],
    [
      'keys that are like none',
      'network: {peers: 4, x: 1}',
      [
        '1:11 network.peers: is no key that is known here (one of scope, validators, banks, auditors, rules, timeout, delay, jitter, kilobytesPerSecond, topology, regions, roundTrips, bandwidth, processors, syncTime, tokenLife, paymentTime, bytesPerDay, declineSpent, auditorConfig, genesis, variant, byzantine)',
        '1:21 network.x: is no key that is known here (one of scope, validators, banks, auditors, rules, timeout, delay, jitter, kilobytesPerSecond, topology, regions, roundTrips, bandwidth, processors, syncTime, tokenLife, paymentTime, bytesPerDay, declineSpent, auditorConfig, genesis, variant, byzantine)',
      ],
    ],
    [
      'a time without unit',
      'network: {timeout: 250}',
      [`1:20 network.timeout: must be a time with its unit (${time})`],
    ],
    [
      'a time of another unit',
      'phases:\n  faults: 3min',
      [`2:11 phases.faults: must be a time with its unit, such as 250ms, 5s or 2m (${time})`],
    ],
    [
      'a skew without unit',
      'faults: [clockSkew: {nodes: v1, by: 5}]',
      [
        '1:37 faults[0].clockSkew.by: must be a time with its unit (write a sign, a number and its unit, such as +5s or -300ms)',
      ],
    ],
    [
      'a misspelt fault',
      'faults:\n  - isolte: {nodes: v1}',
      ['2:5 faults[0].isolte: is no fault and no key of one (did you mean isolate?)'],
    ],
    [
      'two faults in one',
      'faults:\n  - kill: {nodes: v1}\n    pause: {nodes: v1}',
      [
        expect.stringMatching(
          /^2:5 faults\[0\]: names 2 faults \(kill, pause\) where it can be one \(a fault is one of/,
        ) as string,
      ],
    ],
    ['no fault', 'faults: [{at: 1s}]', [expect.stringMatching(/^1:10 faults\[0\]: names no fault/) as string]],
    ['a missing part', 'faults: [delay: {}]', ['1:17 faults[0].delay.by: is missing (add "by: 250ms")']],
    [
      'a part that is missing since it is misspelt',
      'faults: [kill: {node: v1}]',
      ['1:17 faults[0].kill.node: is no key that is known here (did you mean nodes?)'],
    ],
    [
      'values that do not fit',
      'network: {validators: 0}\nload: {rate: -1, tokens: 2.5}\nexpect: {stalls: 1, broken: I1}',
      [
        '1:23 network.validators: must be at least 1 (write 1, or more)',
        '2:14 load.rate: must be more than 0 (write more than 0)',
        '2:26 load.tokens: must be a whole number (write a number, without unit and quotes)',
        '3:18 expect.stalls: must be true or false (write true or false)',
        '3:29 expect.broken: must be a list (write each entry on a line of its own, after "- ")',
      ],
    ],
    [
      'an adversary that is not known',
      'network: {byzantine: {v4: twins}}',
      ['1:27 network.byzantine.v4: "twins" is not known here (did you mean twin?)'],
    ],
    [
      'when and how an adversary misbehaves',
      'network: {validators: 13, byzantine: {v1: {from: 1s}, v2: {name: silent, form: 1s}, v3: {name: twin, from: 1s}, v4: {file: a.ts, from: 1m}}}',
      [
        '1:43 network.byzantine.v1: is no adversary (write the name of one, or "file: ./mine.ts")',
        '1:74 network.byzantine.v2.form: is nothing that silent knows (leave it out)',
        '1:108 network.byzantine.v3.from: twins are two from the start (leave it out)',
        '1:136 network.byzantine.v4.from: begins after the fault phase (the fault phase lasts 10s)',
      ],
    ],
    [
      'a behaviour in channels that is not known',
      'load: {channels: {client: vanish}}',
      ['1:27 load.channels.client: "vanish" is not known here (did you mean vanishes?)'],
    ],
    [
      'channels that cannot be',
      'load: {channels: {lasts: 15s, window: 10ms, suite: xor, client: bad-lock}}\nfaults: [kill: {nodes: client-4}]',
      [
        '1:26 load.channels.lasts: is nearly over before it begins: both sides end a channel 10s before it expires (write more than 20s)',
        expect.stringMatching(/^1:39 load.channels.window: is no window \(from 1s to /) as string,
        '1:65 load.channels.client: nobody can see a bad lock of xor (write suite: schnorr or bls)',
        expect.stringMatching(
          /^2:24 faults\[0\].kill.nodes\[?0?\]?: this network has no client-4 \(it has .*till, client-1,/,
        ) as string,
      ],
    ],
    [
      'what is expected of no channels',
      'expect: {channels: {served: 3}}',
      ['1:20 expect.channels: there are none (write channels under load, or leave this out)'],
    ],
    [
      'an empty part',
      'load:\nfaults: []',
      [expect.stringMatching(/^1:1 load: is empty, and must be a mapping with keys \(keys here: users,/) as string],
    ],
    [
      'links of another type',
      'faults: [reset: {links: 5}]',
      ['1:25 faults[0].reset.links: must be all or a mapping with keys (keys here: of, between)'],
    ],
    ['no YAML', 'load: {users: 3', [expect.stringMatching(/^\d:\d+ : .*\(YAML: /) as string]],
    [
      'a key that stands twice',
      'load: {}\nload: {}',
      [expect.stringMatching(/^2:1 : Map keys must be unique \(YAML: /) as string],
    ],
    [
      'validators that the network does not have',
      'network: {byzantine: {v9: silent}}\nfaults:\n  - kill: {nodes: [v1, v5]}\n  - partition: {groups: [[v1, v2], [v6]]}',
      [
        '1:23 network.byzantine.v9: this network has no v9 (its validators are v1 to v4)',
        '3:24 faults[0].kill.nodes[1]: this network has no v5 (its validators are v1 to v4)',
        '4:37 faults[1].partition.groups[1][0]: this network has no v6 (its validators are v1 to v4)',
      ],
    ],
    [
      'parties that the network does not have',
      'faults:\n  - pause: {nodes: vendor-3}\n  - revoke: {member: auditor-2}',
      [
        '2:20 faults[0].pause.nodes[0]: this network has no vendor-3 (it has bank, auditor, vendor-1, vendor-2, leader, validators, all)',
        '3:22 faults[1].revoke.member[0]: this network has no auditor-2 (it has bank, auditor, vendor-1, vendor-2, leader, validators, all)',
      ],
    ],
    [
      'faults outside their phase',
      'phases: {faults: 4s}\nfaults:\n  - {at: 4s, kill: {nodes: v1}}\n  - {at: 3s, for: 2s, kill: {nodes: v1}}',
      [
        '3:10 faults[0].at: begins after the fault phase (the fault phase lasts 4s: write less, or lengthen phases.faults)',
        '4:19 faults[1].for: ends after the fault phase, and would be cut short (the fault phase lasts 4s: write 1s or less, or leave it out)',
      ],
    ],
    [
      'faults that begin anew too soon',
      'faults:\n  - {every: 1s, for: 2s, kill: {nodes: v1}}\n  - flap: {down: 0s, up: 1s}',
      [
        '2:13 faults[0].every: begins anew before it ended (it lasts 2s: write more than that)',
        '3:18 faults[1].flap.down: is no time at all (write a time, such as 500ms)',
      ],
    ],
    [
      'faults that would not do what they say',
      'network: {jitter: 1ms}\nfaults:\n  - partition: {groups: [[v1, v2, v3, v4]]}\n  - delay: {by: 5ms, jitter: 6ms}',
      [
        expect.stringContaining('network.jitter: is more than the delay of 0'),
        expect.stringContaining('faults[0].partition: cuts no link'),
        expect.stringContaining('faults[1].delay.jitter: is more than the delay of 5ms'),
      ],
    ],
    [
      'a validator on two sides',
      'faults:\n  - partition: {groups: [[v1, v2], [v2, v3]]}\n  - cut: {from: v1, to: [v1, v2]}',
      [
        '2:36 faults[0].partition.groups[1]: v2 is named twice (name each one once)',
        '3:25 faults[1].cut.to: v1 is on both ends of the cut (name other validators on one end)',
      ],
    ],
    [
      'more adversaries than are borne',
      'network: {byzantine: {v3: twin, v4: twin}}',
      [`1:22 network.byzantine: 2 adversaries are more than 4 validators bear (f = 1) (${f4})`],
    ],
    [
      'cheats that are more than all payments, and lack a second auditor',
      'load:\n  cheats: {doubleSpend: 0.7, twoVendors: 0.4}',
      [
        '2:11 load.cheats: shares of 1.1 in all (together at most 1)',
        '2:42 load.cheats.twoVendors: needs two vendors and two auditors (write "auditors: 2" under network, and "vendors: 2" or more under load)',
      ],
    ],
    [
      'times that no genesis may have',
      'network: {timeout: 0s, tokenLife: 0s, paymentTime: 2h}',
      [
        '1:20 network.timeout: is out of range (from 1ms to 60m)',
        '1:35 network.tokenLife: is out of range (from 1ms to 525600m)',
        '1:52 network.paymentTime: is out of range (from 1ms to 60m)',
      ],
    ],
    [
      'a deadline that no payment can meet',
      'load: {deadline: 0s}',
      ['1:18 load.deadline: is no time at all (write a time, such as 20s)'],
    ],
    [
      'a change of bank where there is one, and a deadline that no wallet would set',
      'network: {paymentTime: 5s}\nload: {deadline: 6s}\nfaults:\n  - changeBank: {party: users}',
      [
        '2:18 load.deadline: is longer than a payment may run (write 5s or less, or lengthen network.paymentTime)',
        '4:17 faults[0].changeBank: needs two banks (write "banks: 2" under network)',
      ],
    ],
    [
      'a bank that is removed, although a new key needs an account there',
      'network: {banks: 2}\nfaults:\n  - remove: {member: bank-2}\n  - admit: {member: vendor-1}',
      ['3:13 faults[0].remove: a run with admit needs all its banks (leave out one of the two)'],
    ],
    [
      'a last statement of an auditor, and a recovery without the only bank',
      'network: {auditors: 2}\nfaults:\n  - remove: {member: auditor-2, lastStatement: early}\n  - wipe: {nodes: auditor, without: bank}',
      [
        '3:48 faults[0].remove.lastStatement: is for a bank (leave it out)',
        '4:37 faults[1].wipe.without: is for auditors with two banks (leave it out)',
      ],
    ],
    [
      'a signer or a lag where it would do nothing',
      'network: {byzantine: {v1: {name: silent, lags: true}}}\nfaults:\n  - flood: {by: auditor, signer: bank}',
      [
        '1:42 network.byzantine.v1.lags: is nothing that silent knows (leave it out)',
        '3:34 faults[0].flood.signer: signs only claims (write "what: claims")',
      ],
    ],
    [
      'a thief whose tricks need another key',
      'faults:\n  - stealKey: {member: auditor, tricks: [mint]}',
      ['2:41 faults[0].stealKey.tricks: none works with this key (write ahead or again or unsigned or madeUp)'],
    ],
    [
      'a word that would switch a lag on',
      'network: {byzantine: {v1: {name: lying-peer, lags: no}}}',
      ['1:52 network.byzantine.v1.lags: is no switch (write true or false)'],
    ],
    [
      'a flood that its sender cannot send, and links of a lone validator',
      'network: {validators: 1}\nfaults:\n  - flood: {by: stranger, what: claims}\n  - isolate: {nodes: v1}',
      [
        '3:33 faults[0].flood.what: is not what this sender has (write connections or identities or requests)',
        '4:14 faults[1].isolate: one validator has no links to others (write "validators: 4" under network)',
      ],
    ],
    [
      'a stall that nobody could see, but not of a clock with two faults at once',
      'load: {probes: 0}\nexpect: {stalls: true}\nfaults:\n  - {every: 2s, clockJump: {nodes: v1, by: +1s}}',
      ['2:18 expect.stalls: needs probes (leave out "probes: 0")'],
    ],
    [
      'a till that would keep its channels',
      'load: {channels: {count: 1}}\nfaults:\n  - wipe: {nodes: till}',
      ['3:11 faults[0].wipe: does not reach the stores of channels (name other processes)'],
    ],
  ])('tells of %s', (_, text, problems) => {
    expect(told(text)).toEqual(problems)
  })

  it('tells of what is missing at the top, of bombs and of nothing', () => {
    expect(problemsOf('').map(({ message }) => message)).toEqual(['is empty, and must be a mapping with keys'])
    expect(problemsOf('about: x').map(({ path, line }) => [path, line])).toEqual([
      ['name', 1],
      ['title', 1],
    ])
    const bomb = `about: &a [${'x,'.repeat(9)}x]\nname: &b [${'*a,'.repeat(99)}*a]\ntitle: [${'*b,'.repeat(9)}*b]\n`
    expect(problemsOf(bomb)[0]!.hint).toMatch(/aliases/)
  })

  it('lets more adversaries be where something is to break', () => {
    expect(told('network: {byzantine: {v3: twin, v4: twin}}\nexpect: {broken: [I1]}')).toEqual([])
  })

  it('never ends in anything but an experiment or bad_input', async () => {
    const piece = fc.constantFrom('name', 'title', ': ', '\n', '  ', '- ', '{', '}', '[', ']', 'v1', '5s', ',', '&a', '*a', '"', '1', '~', 'faults', 'kill', 'nodes', 'links', 'network', 'byzantine', '__proto__') // biome-ignore format: one line
    await fc.assert(
      fc.property(fc.array(piece, { maxLength: 40 }), pieces => {
        problemsOf(pieces.join(''))
      }),
      { numRuns: 300 },
    )
  })
})

test('an experiment written as a file reads as the same experiment', () => {
  const nodes = '{nodes: [v1, leader]}'
  const parts: Partial<Record<string, string>> = {
    delay: '{by: 1.5s, jitter: 3ms, links: {of: [v1]}}',
    throttle: '{kilobytesPerSecond: 9, links: {between: [v1, v2]}}',
    loss: '{rate: 0.1}',
    reset: '{links: all}',
    halfOpen: '{}',
    flap: '{down: 1s, up: 2m}',
    cut: '{from: v1, to: [v2, v3]}',
    partition: '{groups: [[v1], [v2, v3]]}',
    bridge: '{via: v1, sides: [[v2], [v3, v4]]}',
    topology: '{graph: [[v1, v2], [v2, v3]]}',
    followLeader: '{every: 90s}',
    littleHeap: '{nodes: all, megabytes: 64}',
    noDescriptors: '{nodes: bank, limit: 64}',
    clockSkew: '{nodes: v1, by: +5s}',
    clockJump: '{nodes: v2, by: -1500ms}',
    clockDrift: '{nodes: v3, rate: -0.01}',
    flood: '{by: stranger, what: connections}',
    revoke: '{member: auditor}',
    oldWallet: '{}',
    hideTransfers: '{}',
    restartWallets: '{}',
    failWallets: '{}',
    restoreWallets: '{}',
    changeBank: '{party: users}',
    changeAuditor: '{}',
    emptyAccounts: '{}',
    bookByHand: '{}',
    copyStore: '{nodes: bank}',
    remove: '{member: auditor-2}',
    renew: '{member: bank}',
    admit: '{member: auditor}',
    stealKey: '{member: auditor, tricks: [again]}',
    join: '{member: auditor-2}',
    takeover: '{nodes: bank, by: pause}',
    changeValidators: '{add: v5, remove: v1}',
    replaceAuthority: '{cutOff: true}',
    prune: '{nodes: v2, keep: 1500ms}',
    restore: '{nodes: v2, from: v3}',
    lostCalls: '{nodes: bank, rate: 0.1}',
    slowCalls: '{nodes: [auditor, vendor-1], by: 2s}',
    slowDisk: '{nodes: bank, by: 400ms}',
  }
  const every = (name: string): string =>
    ['join', 'clockJump', 'changeValidators'].includes(name) ? '' : 'every: 2500ms, '
  const faults = actionNames.map(name => `  - {at: 1s, for: 2s, ${every(name)}${name}: ${parts[name] ?? nodes}}`)
  const manifest = parseManifest(
    `${head}about: |\n  Two\n  lines.\nnetwork: {banks: 2, auditors: 2, byzantine: {v4: silent}}\nexpect: {verdicts: {00: 1, 01: 2}, recoversIn: 4s}\nfaults:\n${faults.join('\n')}\n`,
    'some.yaml',
  )
  expect(manifest.faults.map(({ action }) => action)).toEqual(actionNames)
  expect(parseManifest(formatManifest(manifest), 'again.yaml')).toEqual(manifest)
})

test.each([
  ['validatros', 'validators'],
  ['nod', 'node'],
  ['ndoe', 'node'],
  ['kill-9', 'kill'],
  ['', undefined],
  ['something', undefined],
])('the nearest word to %s is %s', (word, found) => {
  expect(nearest(word, ['validators', 'node', 'kill', 'pause'])).toBe(found)
})
