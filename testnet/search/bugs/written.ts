// Planted bugs that a written test finds, because they need an attacker or a moment that no schedule draws.
// written.slow.test.ts plants each in a copy of the sources, and requires its test to fail.
import { bug, change, type PlantedBug } from './change.ts'
import { pruningBugs } from './pruning.ts'

export interface WrittenBug extends PlantedBug {
  /** The file of the test, and a part of its name. */
  readonly test: readonly [file: string, name: string]
}

const ofPruning = (name: string, ...test: WrittenBug['test']): WrittenBug => ({
  ...pruningBugs.find(one => one.name === name)!,
  test,
})

export const writtenBugs: readonly WrittenBug[] = [
  {
    ...bug(
      'bad-charter-refused',
      'a charter that is not valid gets a certified refusal, which programs from before charters cannot read',
      change(
        'node/ledger/execute.ts',
        '    if (fault) return `is a charter',
        "    if (fault && BUG) return void this.#refuse(signed, 'bad_signature')\n    if (fault) return `is a charter",
      ),
    ),
    test: ['node/ledger/charters.test.ts', 'CH6, I14'],
  },
  {
    ...bug(
      'old-epoch-pays',
      'a bank and an auditor believe retired keys',
      change(
        'node/common/ledger-client/answers.ts',
        'return signing === keys ||',
        'return signing === keys || (signing !== undefined && BUG) ||',
      ),
    ),
    test: ['node/common/party/members/charters.slow.test.ts', 'a bank pays for true answers of an ended epoch'],
  },
  {
    ...bug(
      'pruned-as-unknown-to-clients',
      'a client takes a pruned record for one that was never decided',
      change(
        'node/common/ledger-client/questions.ts',
        '  #notePruned(link: ValidatorLink): void {',
        '  #notePruned(link: ValidatorLink): void {\n    if (BUG) return this.settle(undefined)',
      ),
    ),
    test: ['node/common/ledger-client/epochs.slow.test.ts', 'is never called unknown'],
  },
  ofPruning('pruned-too-early', 'node/validator/snapshots/operations.test.ts', 'an outage has extended is not pruned'),
  ofPruning('pruned-as-unknown', 'node/validator/snapshots/operations.test.ts', 'whoever asks about what is pruned'),
  ofPruning('omission-unchecked', 'node/validator/snapshots/restorer.test.ts', 'leaves out any one row is refused'),
]
