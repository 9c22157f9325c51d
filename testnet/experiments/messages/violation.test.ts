// Which views, validators and messages a diagram shows.
import { expect, test } from 'vitest'
import { firstViewOf } from '../../../proto/views.ts'
import { drawDiagram } from './diagram.ts'
import { diagramOf } from './violation.ts'

const names = count => Array.from({ length: count }, (_, at) => `v${at + 1}`)
const runOf = (history, count = 4) => ({
  ...{ engine: 'simulated', validators: names(count), adversaries: [], lost: [] },
  ...{ timeoutMs: 1_000, redialCapMs: 1_000, linkMs: 0, history },
})
const vote = (from, to, view, ballot, digest, more = {}) => ({
  ...{ from, to, kind: 'vote', bytes: 100, sentAt: 10 * view, arrivedAt: 10 * view + 5, ...more },
  content: { view, ballot, digest, outcome: '', signer: more.signer ?? Number(from.slice(1)) - 1 },
})
const final = (node, view, digest) => ({ type: 'final', at: 10 * view + 9, node, height: 1, view, digest, parent: '' })
const accused = [{ type: 'accused', at: 900, node: 'v2', by: 'v1' }]

test('a run that keeps the rules of consensus has none', () => {
  expect(
    diagramOf(runOf([final('v1', 1, 'a'), final('v2', 1, 'a')]), [vote('v1', 'v2', 1, 'notarize', 'a')]),
  ).toBeUndefined()
})

test('an accusation is shown in the view of its evidence, which a vote in the name of another is not', () => {
  const messages = [
    vote('v2', 'v1', 2, 'notarize', 'a'),
    vote('v3', 'v1', 2, 'notarize', 'b', { signer: 1 }),
    vote('v2', 'v1', 6, 'notarize', 'c'),
    vote('v2', 'v1', 7, 'notarize', 'd'),
    vote('v2', 'v1', 7, 'finalize', 'd'),
    vote('v2', 'v3', 7, 'nullify', '', { arrivedAt: undefined }),
  ]
  const { invariant, views, lanes, steps } = diagramOf(runOf(accused), messages)
  expect([invariant, views, lanes[1].accusedBy]).toEqual(['I7', [7], ['v1']])
  expect(steps.map(({ text, isEvidence, to }) => [text, isEvidence, to[0].atMs])).toEqual([
    ['notarize vote c', false, 65],
    ['notarize vote d', false, 75],
    ['finalize vote d', true, 75],
    ['nullify vote', true, undefined],
  ])
})

const signed = (node, view, kind, digest) => ({ type: 'signed', at: 10 * view, node, view, kind, digest, outcome: '' })
const twice = node => ['a', 'b'].map(digest => signed(node, 4, 'finalize', digest))
const evidenceOf = ({ steps }) =>
  steps.filter(({ isEvidence }) => isEvidence).map(({ text, to }) => [text, ...to.map(({ node }) => node)])

test('an accusation is shown at the conflict of the accused, even if its accuser has an earlier one', () => {
  const conflictOf = (from, view) => ['a', 'b'].map(digest => vote(from, 'v3', view, 'notarize', digest))
  expect(diagramOf(runOf(accused), [...conflictOf('v1', 2), ...conflictOf('v2', 7)]).views).toEqual([7])
})

test('a conflicting vote is shown even if its signer had no link to send it on', () => {
  const diagram = diagramOf(runOf(twice('v2')), [vote('v2', 'v1', 4, 'finalize', 'a')])
  expect(evidenceOf(diagram)).toEqual([['finalize vote a', 'v1'], ['finalize vote b']])
  expect(drawDiagram(diagram)).toContain('v2 → nobody: finalize vote b')
})

test('a large network keeps a receiver of each conflicting vote', () => {
  const messages = [vote('v20', 'v30', 4, 'finalize', 'a'), vote('v20', 'v31', 4, 'finalize', 'b')]
  expect(evidenceOf(diagramOf(runOf(twice('v20'), 31), messages))).toEqual([
    ['finalize vote a', 'v30'],
    ['finalize vote b', 'v31'],
  ])
})

test('a view with too many steps keeps the conflicting votes, although they come last', () => {
  const flood = Array.from({ length: 130 }, (_, at) => vote('v4', 'v1', 4, 'notarize', String(at)))
  const messages = [...flood, vote('v2', 'v1', 4, 'finalize', 'a'), vote('v2', 'v3', 4, 'finalize', 'b')]
  const diagram = diagramOf({ ...runOf(twice('v2')), adversaries: ['v4'] }, messages)
  expect(diagram.steps.filter(({ node }) => node === 'v2')).toHaveLength(2)
})

test('conflicting votes are shown rather than the split that follows from them', () => {
  const diagram = diagramOf(runOf([...twice('v2'), final('v1', 8, 'a'), final('v3', 9, 'b')]), [])
  expect(diagram).toMatchObject({ invariant: 'I7', views: [4] })
})

const healed = [
  { type: 'phase', phase: 'healed', at: 50 },
  { type: 'phase', phase: 'ends', at: 90_000 },
]

test('a network that does not recover is shown in the view in which its faults ended', () => {
  const samples = [1, 5, 9].map(view => ({ type: 'sample', at: 10 * view, node: 'v1', view, height: 0 }))
  const waiting = { type: 'invoke', at: 40, call: 1, record: 'r', tokens: [] }
  const messages = [1, 5, 9].map(view => vote('v1', 'v2', view, 'nullify', ''))
  const diagram = diagramOf(runOf([waiting, ...samples, ...healed]), messages)
  expect(diagram).toMatchObject({ invariant: 'I9', views: [5], steps: [{ view: 5 }] })
})

test('a validator that stays behind is shown at the first block that it lacks', () => {
  const finals = names(3).map(node => ({ ...final(node, 3, 'a'), records: [] }))
  expect(diagramOf(runOf([...finals, ...healed]), [])).toMatchObject({ invariant: 'I9', views: [3] })
})

test('a large network keeps the validators of the violation and their final blocks, and says what is left out', () => {
  const everybody = (view, ballot) => names(31).flatMap(from => names(31).map(to => vote(from, to, view, ballot, 'a')))
  const messages = [3, 4, 5, 7, 8, 9].flatMap(view => [...everybody(view, 'notarize'), ...everybody(view, 'finalize')])
  const diagram = diagramOf(runOf([final('v30', 4, 'a'), final('v31', 8, '<b>')], 31), messages)
  expect(diagram.lanes.map(({ name }) => name)).toEqual([...names(8), 'v30', 'v31'])
  expect(diagram.steps.filter(({ kind }) => kind === 'final').map(({ node }) => node)).toEqual(['v30', 'v31'])
  const picture = drawDiagram(diagram)
  expect(picture).toContain('Not shown: 21 validators and 2 steps.')
  expect(picture).not.toContain('<b>')
})

const votesIn = (...views) => views.map(view => vote('v1', 'v2', view, 'notarize', 'a', { sentAt: 1, arrivedAt: 2 }))
const charter = epoch => ({ type: 'epoch', at: 0, epoch, height: 1, validators: names(4) })

test('different state roots are shown in the view of their block, and text stays text', () => {
  const finals = ['<b>&', 'c'].map((stateRoot, at) => ({ ...final(`v${at + 1}`, 4, 'a'), stateRoot }))
  const diagram = diagramOf(runOf(finals), votesIn(4, 9))
  expect(diagram).toMatchObject({ invariant: 'I5', views: [4] })
  expect(drawDiagram(diagram)).toContain('state &lt;b&gt;&amp; at v1')
})

test.for([
  ['a charter that skips an epoch', [charter(2)]],
  ['a refused charter', [charter(1), { type: 'record', at: 0, kind: 'charter', height: 1, refusal: 'stale' }]],
])('%s is shown in the view of its block', ([, events]) => {
  const diagram = diagramOf(runOf([...events, final('v1', 4, 'a')]), votesIn(4, 9))
  expect(diagram).toMatchObject({ invariant: 'I15', views: [4] })
})

test('a block of the wrong epoch is shown in its view, whose label is not rounded like a coordinate', () => {
  const view = firstViewOf(1) + 123
  const diagram = diagramOf(runOf([charter(1), { ...final('v1', view, 'a'), at: 3 }]), votesIn(4, view))
  expect(diagram).toMatchObject({ invariant: 'I15', views: [view] })
  expect(drawDiagram(diagram)).toContain('>1.123</text>')
})
