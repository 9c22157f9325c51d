// Tests simulated experiments: one seed gives one history, every fault is injected, and every rule holds.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { collectGarbage } from '../../node/testing/garbage.ts'
import { MupibError } from '../../proto/errors.ts'
import { check } from '../experiments/checkers/index.ts'
import type { Engine, EngineRun } from '../experiments/engine.ts'
import { actionNames, manifestSchema } from '../experiments/file/manifest.ts'
import { problemsIn } from '../experiments/runner/endurance.ts'
import { simulatedEngine } from '../experiments/simulated-engine.ts'
import { givesFault } from '../experiments/support.ts'
import { inScratch } from '../network/scratch.ts'
import { programFile, runToEnd } from '../shared/run-program.ts'
import { uninjectedIn } from '../testing/experiments.ts'
import { loadSimulated } from './build.ts'

const options = { folder: '', progress: () => {}, signal: new AbortController().signal }

const fileOf = (parts: object): object => ({
  name: 'test',
  title: 'test',
  load: { users: 2, rate: 10, deadline: '3s' },
  phases: { warmUp: '300ms', faults: '900ms', settle: '200ms' },
  ...parts,
})

const manifestOf = (parts: object) => manifestSchema.parse(fileOf(parts))

const run = (parts: object, seed = 3): ReturnType<Engine> => simulatedEngine(manifestOf(parts), { ...options, seed })

describe('an experiment in a simulated world', () => {
  let first: EngineRun

  // This first run may have to build the programs, so it gets a long timeout.
  beforeAll(async () => {
    first = await run({})
  }, 120_000)

  it('comes out the same for one seed on any machine, and otherwise for another', async () => {
    vi.stubEnv('TMPDIR', '/var/folders/elsewhere')
    onTestFinished(() => void vi.unstubAllEnvs())
    const [again, other] = [await run({}), await run({}, 2)]
    expect(problemsIn(first)).toEqual([])
    expect(
      first.history.filter(event => event.type === 'payment' && event.outcome === 'delivered').length,
    ).toBeGreaterThan(5)
    expect([again.traceHash, again.history]).toEqual([first.traceHash, first.history])
    expect(other.traceHash).not.toBe(first.traceHash)
  })

  it.for([1, 2, 3])('stops at once if it is interrupted while a process of the world runs (%i)', async lines => {
    const stop = new AbortController()
    const stopped = new MupibError('stopped', 'interrupted')
    const afterwards: string[] = []
    let left = lines
    const progress = (line: string): void => {
      if (stop.signal.aborted) afterwards.push(line)
      // A real signal comes between two events, and so does this one.
      else if (--left === 0) setImmediate(() => stop.abort(stopped))
    }
    const running = simulatedEngine(manifestOf({}), { ...options, seed: 3, progress, signal: stop.signal })
    await expect(running).rejects.toMatchObject({ code: 'stopped' })
    expect(afterwards).toEqual([])
  })

  it('comes out the same in a new process, in another time zone and language', { timeout: 240_000 }, () =>
    inScratch('elsewhere', async folder => {
      const file = join(folder, 'test.yaml')
      writeFileSync(file, JSON.stringify(fileOf({})))
      // Danish sorts "aa" after "z"
      const env = { ...process.env, TZ: 'Asia/Kathmandu', LC_ALL: 'da_DK.UTF-8' }
      const command = ['experiment', 'run', file, '--seed', '3', '--out', join(folder, 'out')]
      const { output } = await runToEnd(process.execPath, [programFile, ...command], { env })
      expect(JSON.parse(output)).toMatchObject({ traceHash: first.traceHash })
    }),
  )

  it('keeps a paused process still on a slow processor, and parts the leader from a group that names it', async () => {
    const seen = await run({
      faults: [
        { pause: { nodes: 'v1' } },
        { slowCpu: { nodes: 'v1', share: 0.9 } },
        { at: '800ms', partition: { groups: [['leader'], ['v1', 'v2', 'v3', 'v4']] } },
      ],
    })
    expect(problemsIn(seen)).toEqual([])
    const ofPaused = seen.history.filter(event => event.type === 'final' && event.node === 'v1')
    expect(ofPaused.filter(({ at }) => at > 400 && at < 1_200)).toEqual([])
  })

  it('is not affected by a run before it that broke off while connections were open', async () => {
    const { runSimulated } = await loadSimulated<typeof import('./experiment.ts')>('testnet/simulated/experiment.ts')
    const cut = runSimulated(manifestOf({}), { ...options, seed: 3, eventsMax: 3_000 })
    await expect(cut).rejects.toThrow('does not end')
    expect((await run({})).traceHash).toBe(first.traceHash)
  })

  it.for([
    { network: { validators: 32, delay: '50ms' } },
    { network: { validators: 32 }, faults: [{ isolate: { nodes: 'v1' } }] },
  ])('is refused if it needs a relay and is too large for one', async parts => {
    await expect(run(parts)).rejects.toMatchObject({ code: 'usage' })
  })

  it('starts more than ten validators without a warning from Node', async () => {
    const warnings: Error[] = []
    const note = (warning: Error) => void warnings.push(warning)
    process.on('warning', note)
    onTestFinished(() => void process.off('warning', note))
    const stop = new AbortController()
    const progress = (line: string) =>
      void (line.startsWith('simulated: bank: ready') && stop.abort(new Error('started')))
    const manifest = manifestOf({ network: { validators: 12 } })
    const starting = simulatedEngine(manifest, { ...options, seed: 3, progress, signal: stop.signal })
    await expect(starting).rejects.toThrow('started')
    expect(warnings).toEqual([])
  })

  it('leaves nothing in memory, so that a search can run thousands', async () => {
    const killing = { faults: [{ for: '300ms', kill: { nodes: ['auditor', 'vendor-1'] } }] }
    // A leak keeps every world. V8's optimizing compiler keeps one now and then, for a few runs.
    const events: WeakRef<object>[] = []
    while (events.every(event => event.deref())) {
      expect(events.length, 'worlds in memory').toBeLessThan(5)
      events.push(await run(killing).then(({ history }) => new WeakRef(history[0]!)))
      collectGarbage()
    }
  })
})

interface Case {
  /** The experiment's file, as far as it differs from the usual one. */
  readonly file: object
  /** What the judge has to find, because the faults ask for it. */
  readonly problems?: readonly string[]
  /** Asserts what this run must show besides. */
  shows?(seen: EngineRun): void
}

/** Begins a fault every 100 ms, and ends each after 300 ms. */
const inTurn = (...faults: object[]): Case => ({
  file: { faults: faults.map((fault, place) => ({ at: `${100 + 100 * place}ms`, for: '300ms', ...fault })) },
})

const having = (fields: object) => expect.objectContaining(fields)

/** A bank that stays revoked does not show its books. */
const uncounted = 'the money could not be counted'

const cases: Readonly<Record<string, Case>> = {
  'links fail': inTurn(
    { delay: { links: { of: 'v1' }, by: '50ms', jitter: '20ms' } },
    { throttle: { kilobytesPerSecond: 10 } },
    { loss: { rate: 0.1 } },
    { reset: { links: { between: ['v1', 'v2'] } } },
    { halfOpen: { links: { of: 'v2' } } },
    { flap: { links: { of: 'v3' }, down: '50ms', up: '50ms' } },
    { cut: { from: 'v1', to: ['v2', 'v3'] } },
  ),
  'calls are lost or late': inTurn(
    { lostCalls: { nodes: ['auditor', 'vendor-1'], rate: 0.2 } },
    { slowCalls: { nodes: 'bank', by: '200ms' } },
  ),
  'validators are partitioned': inTurn(
    { partition: { groups: [['v1', 'v2'], ['v3']] } },
    { isolate: { nodes: 'leader' } },
    { bridge: { via: 'v1', sides: [['v2'], ['v3', 'v4']] } },
    { followLeader: { every: '100ms' } },
    { topology: { graph: 'line' } },
  ),
  'processes fail': inTurn(
    { kill: { nodes: ['v1', 'bank', 'auditor', 'vendor-1'] } },
    { killAtBoundary: { nodes: 'v2' } },
    { pause: { nodes: ['v3', 'vendor-2'] } },
    { restart: { nodes: 'v4' } },
    { slowCpu: { nodes: 'v3' } },
  ),
  'disks fail': inTurn({ powerLoss: { nodes: 'all' } }, { diskFull: { nodes: 'v2' } }, { ioError: { nodes: 'v3' } }),
  'disks are slow': inTurn({ slowDisk: { nodes: 'all', by: '100ms' } }),
  'a log is torn': inTurn({ tornTail: { nodes: 'v1' } }),
  'a bit flips': inTurn({ flipBit: { nodes: 'v1' } }),
  'a validator gets an old store': inTurn({ oldSnapshot: { nodes: 'v1' } }),
  'a validator loses its store': { ...inTurn({ wipe: { nodes: 'v1', rejoin: false } }), problems: ['lost: v1'] },
  'clocks are wrong': inTurn(
    { clockSkew: { nodes: 'v1', by: '+200ms' } },
    { clockJump: { nodes: 'v2', by: '-5s' } },
    { clockDrift: { nodes: 'v3', rate: 0.1 } },
  ),
  'an auditor floods, and old wallets pay': inTurn({ flood: { by: 'auditor', perSecond: 100 } }, { oldWallet: {} }),
  'wallets and tills are interrupted': inTurn({ restartWallets: {} }, { hideTransfers: {} }, { failWallets: {} }),
  'the auditor is revoked': inTurn({ revoke: { member: 'auditor' } }),
  'members get new certificates and keys': inTurn({ renew: { member: 'auditor' } }, { admit: { member: 'bank' } }),

  'a cheat orders tokens from a bank with a new certificate': {
    file: {
      network: { validators: 1 },
      load: { users: 2, rate: 40, stock: '100ms', cheats: { doubleSpend: 0.5 } },
      faults: [{ renew: { member: 'bank' } }],
      phases: { warmUp: '0s', faults: '3s', settle: '200ms' },
    },
  },

  'two commands of the authority overtake each other': {
    file: {
      network: { delay: '20ms' },
      load: { users: 1, rate: 1, probes: 1 },
      faults: [{ admit: { member: 'auditor' } }, { admit: { member: 'bank' } }],
    },
    shows({ history }) {
      expect(history.filter(event => event.type === 'record' && event.kind === 'membership')).toHaveLength(2)
    },
  },

  'an auditor joins, through which a new user then pays': {
    file: { network: { auditors: 2 }, faults: [{ join: { member: 'auditor-2' } }] },
    shows({ history }) {
      expect(history).toContainEqual(having({ user: 'auditor-2-user-1', outcome: 'delivered' }))
      expect(history).toContainEqual(having({ kind: 'tokenBlock', signer: 'auditor-2' }))
    },
  },

  'an auditor is removed': {
    file: { network: { validators: 1, auditors: 2 }, faults: [{ at: '300ms', remove: { member: 'auditor-2' } }] },
    shows({ history }) {
      expect(history).toContainEqual(having({ kind: 'membership', refusal: undefined }))
    },
  },

  'the authority is replaced, and then replaced and cut off': {
    file: {
      network: { validators: 1 },
      load: { users: 2, vendors: 1, rate: 5, probes: 1, deadline: '3s' },
      faults: [{ replaceAuthority: {} }, { at: '1s', replaceAuthority: { cutOff: true } }],
      phases: { warmUp: '300ms', faults: '2s', settle: '2s' },
    },
    shows({ history }) {
      expect(history.filter(({ type }) => type === 'epoch')).toHaveLength(2)
      expect(history.findLast(({ type }) => type === 'payment')).toMatchObject({ outcome: 'delivered' })
    },
  },

  'the bank is put back to a copy that lacks bookings by hand and refunds': {
    file: {
      network: { validators: 1 },
      load: { users: 2, vendors: 1, rate: 10, probes: 1, deadline: '3s', refunds: 0.3 },
      faults: [
        { bookByHand: {} },
        { at: '500ms', copyStore: { nodes: 'bank' } },
        { at: '2500ms', for: '100ms', oldSnapshot: { nodes: 'bank' } },
      ],
      phases: { warmUp: '300ms', faults: '3s', settle: '1s' },
    },
    shows({ history }) {
      expect(history).toContainEqual(having({ node: 'bank', state: 'refuses', code: 'store_behind' }))
      expect(history).toContainEqual(having({ type: 'bystander', party: expect.stringMatching(/^saver/), gain: '0' }))
    },
  },

  'all validators are replaced at once, and the rules upgraded': {
    file: {
      network: { rules: 1 },
      faults: [{ changeValidators: { add: ['v5', 'v6', 'v7', 'v8'], remove: ['v1', 'v2', 'v3', 'v4'], rules: 3 } }],
    },
    problems: ['lost: v1, v2, v3, v4'],
    shows({ history }) {
      const validators = ['v5', 'v6', 'v7', 'v8']
      expect(history.findLast(({ type }) => type === 'epoch')).toMatchObject({ epoch: 2, validators })
      expect(history.findLast(({ type }) => type === 'payment')).toMatchObject({ outcome: 'delivered' })
    },
  },

  'one validator is pruned, and another restored from it': {
    file: {
      network: { tokenLife: '2s' },
      load: { users: 2, rate: 3, deadline: '1s', stock: '1s', probes: 1 },
      phases: { warmUp: '6s', faults: '1s', settle: '200ms' },
      faults: [{ prune: { nodes: 'v1', keep: '500ms' } }, { at: '500ms', restore: { nodes: 'v2', from: 'v1' } }],
    },
    shows(seen) {
      expect(check(seen).find(({ invariant }) => invariant === 'I16')).toMatchObject({ verdict: 'holds', checked: 2 })
      expect(seen.history.some(event => event.type === 'read' && event.isPruned)).toBe(true)
    },
  },

  'a bank with channels is revoked, and cannot start again': {
    file: {
      network: { validators: 1 },
      load: { users: 1, vendors: 1, rate: 2, probes: 1, channels: { count: 1, window: '1s', lasts: '22s' } },
      faults: [{ revoke: { member: 'bank' } }, { at: '500ms', for: '100ms', kill: { nodes: 'bank' } }],
    },
    problems: [uncounted],
    shows({ history }) {
      expect(history).toContainEqual(having({ node: 'bank', state: 'refuses', code: 'bad_certificate' }))
      expect(history).toContainEqual(having({ type: 'escrow' }))
    },
  },

  'a thief uses the auditor’s key': {
    file: {
      network: { validators: 1, paymentTime: '3s' },
      load: { users: 2, vendors: 1, rate: 10, probes: 1, deadline: '1s' },
      faults: [{ for: '600ms', stealKey: { member: 'auditor', tricks: ['unsigned', 'ahead'], accomplice: true } }],
      phases: { warmUp: '300ms', faults: '900ms', settle: '2s' },
    },
    shows({ history }) {
      const stolen = history.flatMap(event => (event.type === 'stolen' ? [event.record] : []))
      const taken = history.filter(event => event.type === 'record' && !event.refusal && stolen.includes(event.digest))
      expect(taken.length).toBeGreaterThan(1)
      expect(history).toContainEqual(having({ type: 'accomplice', paid: '0' }))
    },
  },

  'users restore their wallets': {
    file: {
      network: { validators: 1, paymentTime: '1s' },
      load: { users: 2, vendors: 1, rate: 20, probes: 1, deadline: '1s' },
      faults: [{ at: '100ms', for: '300ms', restoreWallets: {} }],
      phases: { warmUp: '300ms', faults: '900ms', settle: '2s' },
    },
  },

  'a user has no money for a while': {
    file: {
      network: { validators: 1 },
      load: { users: 1, vendors: 1, rate: 20, probes: 0, stock: '50ms' },
      faults: [{ at: '0s', for: '700ms', emptyAccounts: {} }],
      phases: { warmUp: '0s', faults: '700ms', settle: '400ms' },
    },
    shows({ history }) {
      const outcomes = history.flatMap(event => (event.type === 'payment' ? event.outcome : []))
      expect(outcomes.join(' ')).toMatch(/(unsent ){5}.*delivered/)
    },
  },

  'a user goes to the other bank and the other auditor, and back': {
    file: {
      network: { validators: 1, banks: 2, auditors: 2 },
      load: { users: 1, rate: 20, probes: 0 },
      faults: [{ changeBank: { party: 'users' } }, { changeAuditor: {} }],
    },
    shows({ history }) {
      const consumers = history.flatMap(event =>
        event.type === 'record'
          ? (event.consumed ?? []).map(serial => `${event.signer} ${serial.replace(/-\d+-\d+$/, '')}`)
          : [],
      )
      expect(new Set(consumers)).toEqual(new Set(['auditor bank-2', 'auditor-2 bank']))
    },
  },

  'a till refuses a payment, and the faults outlast its user’s patience': {
    file: {
      network: { validators: 1 },
      load: { users: 1, vendors: 1, rate: 0.03, probes: 1, deadline: '1s' },
      faults: [{ at: '0s', for: '3s', clockSkew: { nodes: 'vendor-1', by: '+5s' } }],
      phases: { warmUp: '0s', faults: '22s', settle: '200ms' },
    },
    shows({ history }) {
      expect(history).toContainEqual(having({ type: 'payment', outcome: 'declined' }))
      expect(history.find(event => event.type === 'money')?.money.queued).toBe(0)
    },
  },
}

describe('every rule holds in spite of faults', () => {
  // ../experiments/runner/real-faults.slow.test.ts injects the others.
  it('of every kind that can be simulated', () => {
    const tried = Object.values(cases).flatMap(({ file }) => manifestOf(file).faults.map(({ action }) => action))
    expect(actionNames.filter(action => givesFault('simulated', action) && !tried.includes(action))).toEqual([])
  })

  it.for(Object.keys(cases))('when %s', async name => {
    const { file, problems = [], shows } = cases[name]!
    const seen = await run(file)
    expect(problemsIn(seen)).toEqual(problems)
    expect(uninjectedIn(seen, manifestOf(file))).toEqual([])
    shows?.(seen)
  })
})
