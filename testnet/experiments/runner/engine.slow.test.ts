// Runs a short experiment on real processes and checks its whole history, and interrupts another one.
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { MupibError } from '../../../proto/errors.ts'
import { processesUnder } from '../../network/process-table.ts'
import { failureLimitMs } from '../../testing/networks.ts'
import { check } from '../checkers/index.ts'
import { manifestSchema } from '../file/manifest.ts'
import { problemsIn } from './endurance.ts'
import { realEngine } from './engine.ts'

let home: string
let folder: string

beforeEach(() => {
  home = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-real-'))
  folder = path.join(home, 'run')
  fs.mkdirSync(folder)
  // The network is created in the temporary folder. Use a private one, so that it holds no other test's network.
  vi.stubEnv('TMPDIR', home)
})

afterEach(() => {
  vi.unstubAllEnvs()
  fs.rmSync(home, { recursive: true, force: true })
})

const manifest = manifestSchema.parse({
  name: 'one-kill',
  title: 'One validator is killed',
  load: {
    users: 2,
    vendors: 1,
    rate: 8,
    blockSize: 10,
    cheats: { doubleSpend: 0.1 },
    // Use a long window, because these faults can stop the ledger for seconds.
    channels: { count: 1, rate: 20, payments: 8, client: 'closes-old', window: '1m' },
  },
  phases: { warmUp: '1s', faults: '6s', settle: '500ms' },
  faults: [
    { at: '500ms', for: '1s', kill: { nodes: 'leader' } },
    // The observer samples votes, and a healthy view ends between two samples. Neither half has a quorum, so its votes
    // stay on show from the view's timeout until the partition ends.
    {
      at: '2s',
      for: '3s',
      partition: {
        groups: [
          ['v1', 'v2'],
          ['v3', 'v4'],
        ],
      },
    },
    { at: '5s', loss: { rate: 0.1 } },
  ],
})

const ours = () => processesUnder(home)

test(
  'one kill: nothing is lost, every rule holds, and nothing stays but the logs',
  async () => {
    const { signal } = new AbortController()
    const run = await realEngine(manifest, { seed: 5, folder, progress: () => {}, signal })
    expect(problemsIn(run)).toEqual([])
    const findings = check(run)
    const tested = findings.filter(({ verdict }) => verdict === 'holds').map(({ invariant }) => invariant)
    // Check that the rules were tested, because an empty run would break none either.
    expect(tested).toEqual(expect.arrayContaining(['I1', 'I2', 'I3', 'I4', 'I5', 'I6', 'I7', 'I8', 'I9', 'L1', 'F1']))
    const of = (type: string) => run.history.filter(event => event.type === type)
    expect(of('phase').map(event => 'phase' in event && event.phase)).toEqual([
      'warmUp',
      'faults',
      'healed',
      'settled',
      'ends',
    ])
    expect(
      of('fault')
        .map(event => 'edge' in event && `${event.action} ${event.edge}`)
        .sort(),
    ).toEqual(['kill begins', 'kill ends', 'loss begins', 'loss ends', 'partition begins', 'partition ends'])
    expect(of('store')).toEqual(run.validators.map(node => expect.objectContaining({ node, check: 'sound' })))
    // The client pays for half of the units, but claims only a quarter. The till contests that, and the bank pays it
    // for the half.
    expect(of('channelStatus')).toMatchObject([{ by: 'vendor', index: 4, contestedAt: 2, paid: '20', returned: '20' }])
    expect(of('account')).toMatchObject([
      { party: 'till', deposited: '0', balance: '20', reputation: 100 },
      { party: 'client-1', deposited: '40', balance: '20', reputation: 70 },
    ])
    expect(fs.readdirSync(folder)).toEqual(['logs'])
    expect(ours()).toEqual([])
  },
  4 * failureLimitMs,
)

test(
  'broken off in the middle of a fault: every process, mount and file of the network goes',
  async () => {
    const abort = new AbortController()
    const progress = (line: string): void => {
      if (line.startsWith('fault: ')) abort.abort(new MupibError('stopped', 'interrupted'))
    }
    const small = {
      ...manifest,
      load: { ...manifest.load, channels: undefined },
      network: { ...manifest.network, validators: 1 },
    }
    const running = realEngine(small, { seed: 5, folder, progress, signal: abort.signal })
    await expect(running).rejects.toThrow('interrupted')
    expect(fs.readdirSync(folder)).toEqual(['logs'])
    expect(ours()).toEqual([])
  },
  3 * failureLimitMs,
)
