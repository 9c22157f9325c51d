// For each rule of the model, a run of four validators that breaks only this rule, and with it a guarantee. So no rule is
// superfluous, and the rules do not hold merely because they allow nothing.
import { guarantees } from './model.ts'
import { type ModelBlock, ModelRun, type Move } from './run.ts'

/** Blocks are named after their views. `a1`, `a2` and `a3` form a chain. */
const tree = {
  a1: { view: 1, parent: 0 },
  b1: { view: 1, parent: 0 },
  seal1: { view: 1, parent: 0, isSeal: true },
  a2: { view: 2, parent: 1 },
  rival2: { view: 2, parent: 1 },
  b2: { view: 2, parent: 2 },
  skipping2: { view: 2, parent: 0 },
  empty2: { view: 2, parent: 3 },
  full2: { view: 2, parent: 3, hasRecords: true },
  a3: { view: 3, parent: 4 },
  rival3: { view: 3, parent: 4 },
} satisfies Record<string, ModelBlock>

const blockNames = ['genesis', ...Object.keys(tree)]

/** Some validators, the step that each of them takes, and its arguments. */
type Line = readonly [validators: number[], step: Move[1], ...rest: (keyof typeof tree | 'genesis' | number)[]]

/** The validators vote for a block, and the first of them commits it. */
const decide = (validators: number[], block: keyof typeof tree): Line[] => [
  [validators, 'notarize', block],
  [validators, 'finalize', block],
  [validators.slice(0, 1), 'commit', block, block],
]

/** With it, two honest validators are a quorum. */
const liar: Line = [[3], 'turnByzantine']
const firstFinal = [liar, ...decide([0, 1], 'a1')]

/** Validator 0 votes unheard in view 2, and loses its store. Validator 3 begins to lie only after the rejoin. */
const forkAfter = (...reports: Line[]): Line[] => [
  ...decide([1, 2, 3], 'a1'),
  [[0, 2, 3], 'notarize', 'a2'],
  [[0, 2], 'finalize', 'a2'],
  [[0], 'loseStore'],
  ...reports,
  [[0], 'commit', 'a1', 'a1'],
  [[0], 'rejoin'],
  liar,
  [[2], 'commit', 'a2', 'a2'],
  ...decide([1, 0], 'rival2'),
]

/** This rule is no condition of a step. Without it, a quorum has one validator less. */
export const quorumRule = 'a quorum is ⌊2n/3⌋+1'

export const counterexamples: Readonly<Record<string, readonly Line[]>> = {
  [quorumRule]: [liar, ...decide([0], 'a1'), ...decide([1], 'b1')],
  '3 one block in each view': [...firstFinal, ...decide([2, 1], 'b1')],
  '3a the parent is notarized': [...firstFinal, ...decide([2, 1], 'b2')],
  '3a the views between are nullified': [...firstFinal, ...decide([2, 1], 'skipping2')],
  '4 Finalize only a notarized block': [...firstFinal, ...decide([2, 1], 'b1').slice(1)],
  '4b no Finalize after Nullify': [[[1, 2, 3], 'nullify', 1], ...firstFinal, ...decide([2, 1], 'skipping2')],
  '5 no Nullify after Finalize': [...firstFinal, [[1, 2], 'nullify', 1], ...decide([2, 1], 'skipping2')],
  '6a enter a view only by a certificate': [
    [[0], 'nullify', 2],
    [[0], 'loseStore'],
    [[0], 'report', 0, 1],
    [[0], 'report', 0, 2],
    ...decide([1, 2, 3], 'a1'),
    [[0], 'commit', 'a1', 'a1'],
    [[0], 'rejoin'],
    ...decide([0, 1, 2], 'a2'),
  ],
  '7 commit only what a finalization covers': [
    [[0, 1, 2], 'notarize', 'a1'],
    [[0], 'commit', 'a1', 'a1'],
    [[1, 2, 3], 'nullify', 1],
    ...decide([1, 2, 3], 'skipping2'),
  ],
  '8c no vote while suspended': [
    [[0], 'notarize', 'a1'],
    [[0], 'loseStore'],
    [[0], 'notarize', 'b1'],
  ],
  '8c suspended unless the store has every vote above its tip': [
    ...firstFinal,
    [[1], 'restart', 'genesis', 1],
    ...decide([2, 1], 'b1'),
  ],
  '8d rejoin only above the views that q−1 others report': forkAfter([[0], 'report', 1, 1], [[0], 'report', 2, 2]),
  '8d report no view below own votes': forkAfter([[0], 'report', 0, 1], [[0], 'report', 0, 2]),
  '8d no report while suspended': [
    ...decide([1, 2, 3], 'a1'),
    ...decide([3, 0, 2], 'a2'),
    [[0], 'notarize', 'a3'],
    [[0, 2], 'loseStore'],
    [[0], 'report', 1, 1],
    [[0], 'report', 0, 2],
    [[0], 'commit', 'a2', 'a2'],
    [[0], 'rejoin'],
    [[0], 'notarize', 'rival3'],
  ],
  '8f no vote at or below the tip': [...firstFinal, ...decide([2, 0], 'b1')],
  '11a closing blocks are empty': [[[0, 1, 2], 'notarize', 'seal1'], ...decide([0, 1, 2], 'full2').slice(0, 2)],
  '11b commit only up to the seal': [...decide([0, 1, 2], 'seal1'), ...decide([1, 2, 3], 'empty2')],
}

export const lineText = ([validators, step, ...rest]: Line): string =>
  `${validators.map(index => `v${index}`).join(' ')} ${step}(${rest.join(', ')})`

/** Plays a rule's counterexample. Returns the guarantee that it breaks; undefined if none, or if it breaks another rule. */
export function guaranteeBrokenWithout(rule: string): string | undefined {
  const run = new ModelRun(4, rule === quorumRule ? 2 : undefined)
  for (const block of Object.values(tree)) run.add(block)
  for (const [validators, step, ...rest] of counterexamples[rule] ?? [])
    for (const index of validators) {
      const [a = 0, b = 0] = rest.map(value => (typeof value === 'string' ? blockNames.indexOf(value) : value))
      const { broken, isAssumed } = run.take([index, step, a, b])
      if (!isAssumed || broken.some(other => other !== rule)) return undefined
    }
  return Object.entries(guarantees(run)).find(([, holds]) => !holds)?.[0]
}
