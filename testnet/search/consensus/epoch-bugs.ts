// Bugs planted at the end of an epoch. Only schedules that change the validators can find them.
import { change, type PlantedBug } from '../bugs/change.ts'
import type { Wish } from './scenario.ts'

export const epochBugs: readonly (PlantedBug & { readonly wish?: Wish })[] = [
  {
    name: 'closing-block-committed',
    summary: 'block sync takes a discarded descendant of a seal for a final block',
    patches: [
      change(
        'node/validator/sync/block-sync.ts',
        'executor.isSeal(block.digest) && i < fresh.length - 1',
        'executor.isSeal(block.digest) && i < fresh.length - 1 && !BUG',
      ),
      change(
        'node/validator/replica/executor.ts',
        'if (executed.result.charter) {',
        'if (executed.result.charter && (stored.finality || !BUG)) {',
      ),
    ],
    wish: { hasClosingBlocks: true },
  },
  {
    name: 'closing-block-with-records',
    summary: 'the descendants of a seal may hold records',
    patches: [
      change('consensus/proposal.ts', 'isSealed(core, parent) ? []', 'isSealed(core, parent) && !BUG ? []'),
      change('consensus/tree.ts', 'node.block.records.length > 0)', 'node.block.records.length > 0 && !BUG)'),
      change('node/ledger/charters.ts', 'return records > 0 ?', 'return records > 0 && !BUG ?'),
      change('node/validator/replica/proposer.ts', 'branch !== executor.final)', 'branch !== executor.final && !BUG)'),
    ],
    wish: { hasClosingBlocks: true },
  },
  {
    name: 'held-votes-forgotten',
    summary: 'a validator that has left an epoch says that it holds no votes of it',
    patches: [
      change(
        'node/validator/replica/epoch-parts.ts',
        "if (request.type === 'heldVotes') this.#asked",
        "if (request.type === 'heldVotes' && (request.epoch ?? 0) < this.epoch.number && BUG) return { type: 'heldVotes', held: undefined }\n    if (request.type === 'heldVotes') this.#asked",
      ),
    ],
    wish: { fault: 'loseStore', kind: 'sieved' },
  },
  {
    name: 'run-before-seal-unserved',
    summary: 'a block below a seal is proved through the seal, which takes one step too many after a closing block',
    patches: [
      change(
        'node/validator/replica/seal.ts',
        '  if (closing) {',
        `  if (closing && BUG) {
    const { verdictRoot, stateRoot } = chain.mustHave(seal.height)
    const path = historyPath(height, seal.height, chain.completedAt)
    return { steps: [{ height: seal.height, digest: seal.digest, verdictRoot, stateRoot, path }, ...steps], certificate }
  }
  if (closing) {`,
      ),
    ],
    wish: { kind: 'long', hasClosingBlocks: true },
  },
  {
    name: 'seal-not-passed-on',
    summary: 'a node that is still in an ended epoch is not sent the finalization of its seal',
    patches: [
      change('consensus/boundary.ts', 'core.config.seals?.[epoch]', '(BUG ? undefined : core.config.seals?.[epoch])'),
    ],
  },
  {
    name: 'own-approval',
    summary: 'the governors that a charter names may approve it themselves',
    patches: [
      change(
        'proto/charter/approval.ts',
        'of: present.governors, needed',
        'of: BUG ? [...present.governors, ...charter.governors] : present.governors, needed',
      ),
    ],
  },
]
