// I7 on consensus alone: a reader of the history file finds each conflict, and the report draws it.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { runExperiment } from '../../experiments/api.ts'
import { openScratch } from '../../network/scratch.ts'

vi.setConfig({ testTimeout: 240_000 })

const fixture = name => `mupib/testnet/simulated/consensus/${name}.fixture.ts`

async function run(network, rest = {}) {
  const scratch = await openScratch('votes')
  onTestFinished(() => scratch.remove())
  const out = path.join(scratch.folder, 'out')
  const phases = { warmUp: '0s', faults: '400ms', settle: '0s' }
  const file = { name: 'a', title: 'a', network: { scope: 'consensus', delay: '10ms', ...network }, phases }
  const { report } = await runExperiment({ ...file, load: { rate: 25 }, ...rest }, { out })
  const lines = fs.readFileSync(path.join(out, 'history.jsonl'), 'utf8').trim().split('\n')
  return { report, history: lines.map(line => JSON.parse(line)) }
}

/** Checks rule 9 with none of the project's code. Returns the signer and the view of each conflict. */
function conflictsIn(history) {
  const signed = history.filter(({ type }) => type === 'signed')
  const conflicts = (one, other) =>
    one.kind === other.kind
      ? one.digest !== other.digest || one.outcome !== other.outcome
      : one.kind === 'nullify' && other.kind === 'finalize'
  return [...Map.groupBy(signed, ({ node, view }) => `${node} in view ${view}`)]
    .filter(([, own]) => own.some(one => own.some(other => conflicts(one, other))))
    .map(([place]) => place)
}

const evidenceOf = ({ invariant, steps }) => [
  invariant,
  ...steps.filter(({ isEvidence }) => isEvidence).map(({ node, to }) => `${node} to ${to.map(({ node }) => node)}`),
]

test('the history has each proposal and vote once, and only an adversary conflicts with itself', async () => {
  const { report, history } = await run({ byzantine: { v4: 'equivocating-voter' } })
  const signed = history.filter(({ type }) => type === 'signed')
  const { view, digest } = history.find(({ type, height }) => type === 'final' && height === 2)
  const honest = signed.filter(event => event.node !== 'v4')
  const ofBlock = honest.filter(event => event.view === view && event.digest === digest)
  expect(ofBlock.map(({ kind, node }) => `${kind} ${node}`).sort()).toEqual([
    ...['finalize', 'notarize'].flatMap(kind => ['v1', 'v2', 'v3'].map(node => `${kind} ${node}`)),
    'proposal v3',
  ])
  expect(new Set(signed.map(({ at, ...event }) => JSON.stringify(event))).size).toBe(signed.length)
  expect(new Set(conflictsIn(history).map(place => place.slice(0, 2)))).toEqual(new Set(['v4']))
  expect(report.findings.find(({ invariant }) => invariant === 'I7')).toMatchObject({
    verdict: 'holds',
    evidence: [`${honest.filter(({ kind }) => kind !== 'proposal').length} votes of 3 honest keys`],
  })
})

test.for([
  ['proposal', 'proposal'],
  ['notarize', 'notarize'],
  ['finalize', 'finalize'],
  ['finalize', 'nullify'],
])('a %s for two peers and a %s for the third are in the history and in the diagram', async ([first, second]) => {
  const { report, history } = await run({ variant: { file: fixture('two-faced'), first, second } })
  expect(conflictsIn(history)).toEqual(['v2 in view 5'])
  expect(history.filter(({ type }) => type === 'accused')).toEqual([])
  expect(report.reasons).toEqual([expect.stringMatching(/^I7 is broken .*: v2 in view 5/)])
  expect(evidenceOf(report.diagram)).toEqual(['I7', 'v2 to v1,v3', 'v2 to v4'])
})

test('a variant that leaves the proof and breaks no rule gets a note, and passes', async () => {
  const { report } = await run({ variant: fixture('hasty') })
  expect([report.outcome, report.warnings]).toEqual([
    'pass',
    [expect.stringMatching(/^The variant has left the proof: v\d signs nullify in view 1000000 against rule 6a/)],
  ])
})

test('a validator that has lost votes from its store is drawn in the view of those votes', async () => {
  const faults = [{ at: '100ms', for: '100ms', kill: { nodes: ['v1', 'v2'] } }]
  const { report, history } = await run({ variant: fixture('forgetful') }, { faults })
  const { invariant, text, views, steps } = report.diagram
  const [, node, view] = text.match(/(v\d) lost votes of view (\d+)/)
  expect([conflictsIn(history), invariant, views]).toEqual([[], 'I7', [Number(view)]])
  expect(steps).toContainEqual(expect.objectContaining({ node, kind: 'vote', view: views[0] }))
})
