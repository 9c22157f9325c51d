// A split of the chain, as a program runs it: with checks of its own, the diagram of the violation, and the trace of its messages.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { run as runHere } from '../../cli/testing/in-process.ts'
import { runExperiment } from '../../experiments.ts'
import { openScratch } from '../network/scratch.ts'

const liar = { file: 'mupib/testnet/experiments/library/splitter.ts', from: '100ms' }
const split = {
  name: 'split',
  title: 'Two of four lie',
  network: { delay: '20ms', byzantine: { v3: liar, v4: liar } },
  load: { users: 1, vendors: 1, rate: 2 },
  phases: { warmUp: '0s', faults: '3s', settle: '0s' },
  faults: [{ delay: { links: { between: ['v1', 'v2'] }, by: '200ms' } }],
  expect: { broken: ['I1'] },
}
const tiny = {
  name: 'tiny',
  title: 'One validator',
  network: { validators: 1 },
  phases: { warmUp: '0s', faults: '1s' },
}

let scratch
let result
const inFolder = (...names) => path.join(scratch.folder, ...names)

beforeAll(async () => {
  scratch = await openScratch('api')
  result = await runExperiment(split, { out: inFolder('split') })
}, 300_000)

afterAll(() => scratch.remove())

describe('runExperiment', () => {
  it('fails a run by checks of its caller, and lets runs take turns', async () => {
    const checks = {
      'blocks are made': ({ history }) => history.some(({ type }) => type === 'final'),
      'nobody is late': async ({ validators }) => validators.map(name => `${name} is late`),
      'it asserts': () => expect.fail('not so'),
      'it returns': () => {},
    }
    const [plain, checked] = await Promise.all([runExperiment(tiny), runExperiment(tiny, { checks })])
    expect([plain.report.outcome, plain.report.diagram, checked.report.outcome]).toEqual(['pass', undefined, 'fail'])
    expect(checked.history).toEqual(plain.history)
    expect(checked.report.expectations).toContainEqual({ text: 'blocks are made', holds: true })
    expect(checked.report.reasons).toEqual([
      'expected: nobody is late: v1 is late',
      'expected: it asserts: not so',
      'expected: it returns: the check returned neither a boolean nor a list of violations in words',
    ])
  })

  it.for([
    ['bad_input', { ...tiny, network: { validatros: 4 } }, {}],
    ['bad_input', 'no-such-experiment', {}],
    ['usage', tiny, { seed: 0.5 }],
    ['usage', tiny, { engine: 'quick' }],
    ['usage', tiny, { set: { validators: 100 } }],
  ])('refuses with %s: %j %j', ([code, experiment, options]) =>
    expect(runExperiment(experiment, options)).rejects.toMatchObject({ code }),
  )

  it('throws the reason of its signal', async () => {
    const stop = new AbortController()
    const running = runExperiment(tiny, { signal: stop.signal, progress: () => stop.abort('enough') })
    await expect(running).rejects.toBe('enough')
  })
})

describe('the report of a split', () => {
  it('shows both blocks from their proposal to their finality, with the liars and the evidence', () => {
    const { invariant, views, lanes, steps } = result.report.diagram
    expect([invariant, lanes.map(({ isAdversary }) => isAdversary)]).toEqual(['I1', [false, false, true, true]])
    const central = steps.filter(({ view }) => views.includes(view))
    const finals = central.filter(({ kind }) => kind === 'final')
    expect(new Set(finals.map(({ block }) => block)).size).toBe(2)
    for (const { block, node, atMs } of finals) {
      const proposal = central.find(step => step.kind === 'proposal' && step.block === block)
      const arrivedAt = proposal.to.find(receiver => receiver.node === node).atMs
      expect(arrivedAt - proposal.atMs).toBeCloseTo(20, -1)
      expect(arrivedAt).toBeLessThan(atMs)
    }
    expect(new Set(steps.filter(step => step.isEvidence).map(({ node }) => node))).toEqual(new Set(['v3', 'v4']))
  })

  it('has the picture in its page, and as a file', () => {
    const picture = fs.readFileSync(inFolder('split', 'violation.svg'), 'utf8')
    expect(picture).toContain('v3 lies')
    expect(fs.readFileSync(inFolder('split', 'report.html'), 'utf8')).toContain(picture)
  })
})

describe('replay --trace', () => {
  it('joins each arrival to its sending, and does not change the run', { timeout: 300_000 }, async () => {
    const { output } = await runHere(
      'experiment',
      'replay',
      inFolder('split'),
      '--trace',
      inFolder('t.json'),
      '--quiet',
    )
    expect(JSON.parse(output)).toMatchObject({ same: true, traceHash: { now: result.report.traceHash } })
    const { traceEvents } = JSON.parse(fs.readFileSync(inFolder('t.json'), 'utf8'))
    const sent = new Map(traceEvents.filter(({ ph }) => ph === 's').map(event => [event.id, event]))
    const arrivals = traceEvents.filter(({ ph }) => ph === 'f')
    expect(arrivals.length).toBe(sent.size)
    expect(arrivals.filter(({ id, ts, tid }) => sent.get(id).ts >= ts || sent.get(id).tid === tid)).toEqual([])
    const kinds = traceEvents.map(({ cat }) => cat)
    expect(kinds).toEqual(expect.arrayContaining(['proposal', 'vote', 'certificate', 'gossip', 'final', 'fault']))
  })

  it('refuses a real run, and to write over the report', async () => {
    const file = inFolder('real.json')
    fs.writeFileSync(file, JSON.stringify({ ...result.report, engine: 'real' }))
    const replay = trace => runHere('experiment', 'replay', file, '--trace', trace).catch(error => error)
    expect(JSON.stringify(await replay(inFolder('r.json')))).toContain('only a simulated run can be traced')
    expect(JSON.stringify(await replay(file))).toContain('an input of this command')
  })
})
