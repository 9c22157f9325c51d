// Bugs planted in consensus: schedules must find every one of them. A check counts only if it can fail.
import { change, type PlantedBug } from '../bugs/change.ts'
import { epochBugs } from './epoch-bugs.ts'
import type { Wish } from './scenario.ts'

export interface ConsensusBug extends PlantedBug {
  /** Asks for the kind of schedule that brings it out. */
  readonly wish?: Wish
  /** It shows only when the validators change. */
  readonly needsChanges?: boolean
}

/** Switches a condition off. */
const never = (file: string, condition: string) => change(file, condition, `(${condition} && !BUG)`)

const invalidProposals: Wish = { adversaries: ['invalid-proposer'] }

export const consensusBugs: readonly ConsensusBug[] = [
  {
    name: 'quorum-one-short',
    summary: 'certificates are made and taken with one vote less than a quorum',
    patches: [change('proto/chain.ts', '(2 * validators) / 3) + 1', '(2 * validators) / 3) + (BUG ? 0 : 1)')],
  },
  {
    name: 'vote-not-persisted',
    summary: 'own votes are sent without being written',
    patches: [
      change(
        'consensus/simplex.ts',
        "appendToWal(turn, { type: 'ownVote'",
        "if (!BUG) appendToWal(turn, { type: 'ownVote'",
      ),
    ],
  },
  {
    name: 'proposal-not-persisted',
    summary: 'own proposals are sent without being written',
    patches: [
      change(
        'consensus/proposal.ts',
        "appendToWal(turn, { type: 'ownProp",
        "if (!BUG) appendToWal(turn, { type: 'ownProp",
      ),
    ],
  },
  {
    name: 'journal-unsynced',
    summary: 'the journal is written but not synced before messages go out',
    patches: [change('node/validator/home.ts', "'hex'), onDamage })", "'hex'), onDamage, isCache: BUG })")],
  },
  {
    name: 'body-not-persisted',
    summary: 'a block is voted for while the bytes of its records are only in memory',
    patches: [
      change(
        'node/validator/mempool/admission.ts',
        'this.#ports.writeLater(held',
        'if (!BUG) this.#ports.writeLater(held',
      ),
    ],
    wish: { banksRepeat: false, fault: 'crash' },
  },
  {
    name: 'state-ahead-of-journal',
    summary: 'the state is synced before the final block that it belongs to',
    patches: [
      change(
        'node/validator/replica/executor.ts',
        'for (const operation of state.ops) operations.push(operation)',
        'if (BUG) void this.#options.database.write(state.ops)\nelse for (const operation of state.ops) operations.push(operation)',
      ),
    ],
  },
  {
    name: 'gaps-not-checked',
    summary: 'a proposal may skip views that were not nullified',
    patches: [never('consensus/proposal.ts', '!areGapsNullified(turn, parentView, header.view)')],
    wish: invalidProposals,
  },
  {
    name: 'parent-not-checked',
    summary: 'a proposal may extend a block that was not notarized, and name any outcome of it',
    patches: [
      change(
        'consensus/proposal.ts',
        'finalView(core) : core.certified.get(parent)?.view',
        'finalView(core) : (core.certified.get(parent) ?? (BUG ? core.blocks.get(parent)?.block.header : undefined))?.view',
      ),
      never('consensus/proposal.ts', 'header.parentOutcome !== certifiedOutcome(core, header.parent)'),
      change(
        'consensus/tree.ts',
        'parentOutcome === core.final.outcome',
        '(parentOutcome === core.final.outcome || BUG)',
      ),
      change('consensus/tree.ts', 'node.outcome === parentOutcome', '(node.outcome === parentOutcome || BUG)'),
    ],
    wish: invalidProposals,
  },
  {
    name: 'outcome-not-compared',
    summary: 'a validator whose own execution gave another outcome goes on',
    patches: [
      change('consensus/tree.ts', 'if (own === certified) return false', 'if (own === certified || BUG) return false'),
      change(
        'node/validator/replica/executor.ts',
        'executed && executed.outcome === outcome',
        'executed && (executed.outcome === outcome || BUG)',
      ),
      never('node/validator/replica/executor.ts', 'outcome !== certified'),
    ],
    wish: { isWrong: true },
  },
  {
    name: 'nullify-and-finalize',
    summary: 'Finalize is sent for a view that was nullified',
    patches: [
      change(
        'consensus/simplex.ts',
        'own.finalize || own.nullify || nullification ||',
        'own.finalize || ((own.nullify || nullification) && !BUG) ||',
      ),
    ],
  },
  {
    name: 'notarize-twice',
    summary: 'every proposal of a view gets a vote, not only the first',
    patches: [
      change(
        'consensus/simplex.ts',
        'if (!round.proposal) {',
        'const isSecond = round.proposal && round.proposal.block.digest !== block.digest && BUG\n  if (isSecond) round.own.notarize = undefined\n  if (!round.proposal || isSecond) {',
      ),
    ],
    wish: { adversaries: ['equivocating-proposer'] },
  },
  {
    name: 'held-votes-not-asked',
    summary: 'a validator signs after a start without asking what others hold of its key',
    patches: [
      never('consensus/restart.ts', 'turn.core.config.validators > 1'),
      change(
        'consensus/restart.ts',
        'core.answered.size < core.quorum - 1)',
        '(core.answered.size < core.quorum - 1 && !BUG))',
      ),
    ],
    wish: { fault: 'loseStore' },
  },
  {
    name: 'nullify-without-repeat',
    summary: 'a Nullify that was lost is never sent again',
    patches: [
      change('consensus/work.ts', 'if (!vote || !core.repeat ||', 'if (BUG || !vote || !core.repeat ||'),
      change('consensus/restart.ts', 'own?.notarize, own?.nullify]', 'own?.notarize, BUG ? undefined : own?.nullify]'),
    ],
  },
  {
    name: 'late-notarization-ignored',
    summary: 'a notarization that comes after the own Nullify is dropped',
    patches: [
      change(
        'consensus/simplex.ts',
        'if (view <= forgottenView(core) || !storeCertificate',
        "if (kind !== 'nullify' && core.rounds.get(view)?.own.nullify && BUG) return\n  if (view <= forgottenView(core) || !storeCertificate",
      ),
    ],
  },
  {
    name: 'timeout-fixed',
    summary: 'the view timeout does not grow, however slow the links are',
    patches: [change('consensus/work.ts', '2 ** pace.timeoutDoublings', '2 ** (BUG ? 0 : pace.timeoutDoublings)')],
    wish: { isSlow: true },
  },
  {
    name: 'fetch-pinned',
    summary: 'everything is fetched from one peer, whatever it answers',
    patches: [
      change(
        'node/validator/sync/fetcher.ts',
        'const start = peers.length',
        'if (BUG) return peers.slice(0, 1)\n    const start = peers.length',
      ),
    ],
    wish: { adversaries: ['lying-peer'], fault: 'crash' },
  },
  {
    name: 'records-not-announced',
    summary: 'a record that gossip lost is known to one validator only',
    patches: [never('node/validator/sync/announcements.ts', 'digests.length > 0')],
  },
  {
    name: 'certificates-unverified',
    summary: 'certificates are taken without looking at their signatures',
    patches: [
      change(
        'node/validator/replica/signatures.ts',
        'const { signatures } = certificate',
        'if (BUG) return true\n    const { signatures } = certificate',
      ),
    ],
    wish: { adversaries: ['forger'] },
  },
  {
    name: 'catch-up-unverified',
    summary: 'fetched final blocks are not checked against their certificate',
    patches: [
      change('node/validator/sync/block-sync.ts', '    checkFinality({', '    if (!BUG) checkFinality({'),
      never('node/validator/sync/block-sync.ts', '!this.#ports.signatures.certificate(finality.certificate)'),
    ],
    wish: { adversaries: ['lying-peer'] },
  },
  {
    name: 'successors-wait-forever',
    summary: 'records that waited for another one do not become work once that is final',
    patches: [
      change(
        'node/validator/replica/replica.ts',
        '      admission.work.advance(sample)\n',
        '      if (!BUG) admission.work.advance(sample)\n',
      ),
    ],
  },
  {
    name: 'refused-of-another-sequence',
    summary: 'a record is proposed because it follows a refused one of another sequence',
    patches: [
      change(
        'node/validator/mempool/selection.ts',
        'previous.sequence === sequence',
        '(previous.sequence === sequence || BUG)',
      ),
    ],
  },
  {
    name: 'refused-proposed-again',
    summary: 'a record is proposed that the chain below has refused already',
    patches: [
      change(
        'node/validator/mempool/selection.ts',
        'digests.filter(digest => !this.#isTaken(digest))',
        'digests.filter(digest => !this.#isTaken(digest) || (!this.#chosen.has(digest) && BUG))',
      ),
    ],
  },
  {
    name: 'waiting-not-reconsidered',
    summary: 'a record that follows a refused one of another sequence is work only where it came later',
    patches: [
      change(
        'node/validator/replica/replica.ts',
        '    this.admission.work.recheckAnnounced(',
        '    if (!BUG) this.admission.work.recheckAnnounced(',
      ),
    ],
  },
  {
    name: 'fetched-predecessor-missed',
    summary: 'a record does not become work when its predecessor comes in a fetched block',
    patches: [change('node/validator/replica/replica.ts', '|| !wereAllHeld', '|| (!BUG && !wereAllHeld)')],
  },
  {
    name: 'empty-proposal-before-commit',
    summary: 'a leader proposes nothing because it has not noted yet what became final',
    patches: [change('node/validator/replica/consensus-loop.ts', 'if (isWaiting) this', 'if (isWaiting && !BUG) this')],
    wish: { validators: 1 },
  },
  {
    name: 'unfinished-block-no-work',
    summary: 'a block that is notarized but not final waits until other work comes',
    patches: [change('consensus/work.ts', 'if (complete && !carrier)', 'if (complete && (!carrier || BUG))')],
    wish: { kind: 'sieved' },
  },
  {
    name: 'straggler-not-helped',
    summary: 'a validator that repeats its Nullify is not sent what it lacks',
    patches: [change('consensus/simplex.ts', 'vote)) assist(', 'vote) && !BUG) assist(')],
    wish: { kind: 'sieved' },
  },
  {
    name: 'height-not-checked',
    summary: 'a block may have any height',
    patches: [never('consensus/proposal.ts', 'header.height !== parent.header.height + 1')],
    wish: invalidProposals,
  },
  {
    name: 'time-stands-still',
    summary: 'a block may have the time of its parent',
    patches: [
      never('consensus/proposal.ts', 'header.time <= parent.header.time'),
      never('node/ledger/execute.ts', 'header.time <= parentTime'),
    ],
    wish: invalidProposals,
  },
  {
    name: 'network-not-checked',
    summary: 'a block may name another network',
    patches: [
      never('consensus/proposal.ts', 'header.network !== core.config.network'),
      never('node/validator/replica/signatures.ts', 'block.header.network !== this.#network'),
    ],
    wish: invalidProposals,
  },
  {
    name: 'future-block-accepted',
    summary: 'a block may be ahead of all clocks',
    patches: [change('consensus/proposal.ts', 'time === parent.time + 1)', 'time === parent.time + 1 || BUG)')],
    wish: invalidProposals,
  },
  {
    name: 'rejoins-at-once',
    summary: 'a validator that may rejoin does not wait for a later block',
    patches: [
      change(
        'consensus/rejoin.ts',
        '  const final = finalView(core)',
        '  const final = BUG ? Infinity : finalView(core)',
      ),
    ],
    wish: { fault: 'loseStore', kind: 'sieved' },
  },
  {
    name: 'rejoins-by-held-votes',
    summary: 'a validator rejoins once a view is final beyond those of its votes that others happen to hold',
    patches: [
      change(
        'consensus/rejoin.ts',
        '  const passed =',
        '  if (lostView > 0 && final > lostView && BUG) return true\n  const passed =',
      ),
    ],
    wish: { fault: 'loseStore', kind: 'sieved' },
  },
  {
    name: 'proposed-record-not-taken-up',
    summary: 'a record that a lost proposal brought is no work, although others announce it',
    patches: [never('node/validator/replica/executor.ts', 'mempool.proposedOnly.has(digest)')],
    wish: { kind: 'quiet' },
  },
  {
    name: 'batched-proposed-again',
    summary: 'a token block is proposed alone although an unfinalized batch has answered it',
    patches: [
      change(
        'node/validator/replica/proposer.ts',
        'withBatched(result.answers)',
        '(withBatched(result.answers).length > result.answers.length && BUG ? result.answers : withBatched(result.answers))',
      ),
    ],
  },
  {
    name: 'lone-copy-kept',
    summary: 'a token block stays in the mempool after a final batch has answered it',
    patches: [
      change(
        'node/validator/replica/replica.ts',
        '.filter(digest => mempool.get(digest))',
        '.filter(digest => mempool.get(digest) && (commit.records.some(one => one.digest === digest) || !BUG))',
      ),
    ],
  },
  {
    name: 'batched-refused-twice',
    summary: 'a token block that was refused before is refused again in a batch',
    patches: [
      change(
        'node/ledger/admission.ts',
        'if (getRow(state, refusedRow, digest))',
        'if (getRow(state, refusedRow, digest) && (signed.signature.length > 0 || !BUG))',
      ),
    ],
  },
  ...epochBugs.map(bug => ({ ...bug, needsChanges: true })),
]
