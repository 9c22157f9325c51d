// Bugs in validators: what they write and when, how they catch up, and what they hold.
import { bug, bugInDeath, bugInLoss, change, type PlantedBug } from './change.ts'

const executor = 'node/validator/replica/executor.ts'
const consensusLoop = 'node/validator/replica/consensus-loop.ts'
const replica = 'node/validator/replica/replica.ts'

export const validatorBugs: readonly PlantedBug[] = [
  bug(
    'pending-block-forgotten',
    'blocks are executed on the last final state, not on that of their parent',
    change(
      executor,
      'const draft = parent.fork()',
      'const draft = (parent !== this.state && BUG ? this.state : parent).fork()',
    ),
  ),
  bug(
    'records-reordered',
    'every other node runs the last two token blocks of a ledger block the other way round',
    change(
      executor,
      '    const result = executeBlock(draft, header, parentTime, records, this.most)',
      `    const [last, before] = records.toReversed()
    const areFree = last && before && last.record.kind === before.record.kind && last.record.signer !== before.record.signer
    const order = areFree && process.pid % 2 === 0 && BUG ? [...records.slice(0, -2), last, before] : records
    const result = executeBlock(draft, header, parentTime, order, this.most)`,
    ),
  ),
  bugInDeath(
    'sent-before-written',
    'a validator sends votes before they are on disk',
    change(
      consensusLoop,
      '      await written\n',
      '      await (written && commits.length === 0 && BUG ? Promise.race([written, new Promise(resolve => setTimeout(resolve))]) : written)\n',
    ),
  ),
  bugInDeath(
    'votes-written-later',
    'a vote is written with the next block instead of before it is sent',
    change(
      consensusLoop,
      `        ;(effect.urgent ? operations : this.#later).push(...this.#ports.journal(effect.entries))
        urgent ||= effect.urgent`,
      `        const isUrgent = effect.urgent && !BUG
        ;(isUrgent ? operations : this.#later).push(...this.#ports.journal(effect.entries))
        urgent ||= isUrgent`,
    ),
  ),
  bugInDeath(
    'commit-in-two-writes',
    'a final block is written in two batches',
    change(
      consensusLoop,
      'const written = urgent ? this.#ports.write([...this.#later.splice(0), ...operations]) : undefined',
      `const half = Math.ceil(operations.length / 2)
    const written = !urgent
      ? undefined
      : commits.length > 0 && BUG
        ? this.#ports.write([...this.#later.splice(0), ...operations.slice(0, half)]).then(() => this.#ports.write(operations.slice(half)))
        : this.#ports.write([...this.#later.splice(0), ...operations])`,
    ),
  ),
  bugInDeath(
    'last-block-lost-at-start',
    'a validator that starts goes on from the block before its last',
    change(
      'node/validator/home.ts',
      'chain.mustHave(chain.tipHeight()!)',
      'chain.mustHave(chain.tipHeight()! - (chain.tipHeight()! > 0 && BUG ? 1 : 0))',
    ),
  ),
  bugInDeath(
    'own-votes-forgotten',
    'a validator that starts does not read its own votes',
    change(
      'node/validator/home.ts',
      'journal: await journal.restore(database),',
      "journal: (await journal.restore(database)).filter(({ type }) => type !== 'ownVote' || !BUG),",
    ),
  ),
  bugInDeath(
    'journal-pruned-too-far',
    'a final block deletes the votes of later views as well',
    change('node/validator/replica/journal.ts', 'if (view >= below) continue', 'if (view >= below && !BUG) continue'),
  ),
  bug(
    'fetch-given-up',
    'a fetch ends after each validator was asked once',
    change(
      'node/validator/sync/fetcher.ts',
      '      if (hasProgress) pauseMs = pauseMsFirst\n',
      '      if (!hasProgress && BUG) return\n      if (hasProgress) pauseMs = pauseMsFirst\n',
    ),
  ),
  bug(
    'nothing-announced',
    'nobody is told of records that stay undecided',
    change(
      'node/validator/sync/announcements.ts',
      'if (digests.length > 0) this.#ports.announce(digests, to)',
      'if (digests.length > 0 && !BUG) this.#ports.announce(digests, to)',
    ),
  ),
  bug(
    'cut-off-records-stay-work',
    'what a refusal has cut off stays work, so that leaders find nothing to propose',
    change(
      'node/validator/mempool/mempool.ts',
      'if (number < unbroken) continue',
      'if (number < unbroken || BUG) continue',
    ),
  ),
  bug(
    'dead-records-never-refused',
    'records of a certificate that was revoked meanwhile are never answered',
    change(replica, 'admission.tellAfterDeaths()', 'if (!BUG) admission.tellAfterDeaths()'),
    change(replica, '    this.admission.reconsider(', '    if (!BUG) this.admission.reconsider('),
  ),
  bug(
    'fetched-blocks-not-told',
    'consensus waits for records that are decided in fetched blocks',
    change(
      replica,
      "if (held.length > 0) this.#loop.push({ type: 'dropped', records: held })",
      "if (held.length > 0 && !BUG) this.#loop.push({ type: 'dropped', records: held })",
    ),
  ),
  bug(
    'withheld-forever',
    'a record whose signatures were checked ahead is never proposed',
    change(
      'node/validator/mempool/mempool.ts',
      'if (held) held.isWithheld = false',
      'if (held && !BUG) held.isWithheld = false',
    ),
  ),
  bug(
    'checksum-ignored',
    'a value whose checksum is wrong is read as if it were sound',
    change('node/common/storage/database.ts', '=== expected ? payload', '=== expected || BUG ? payload'),
  ),
  bug(
    'submission-not-repeated',
    'a client sends a record once, and waits however long the answer takes',
    change(
      'node/common/ledger-client/submission.ts',
      'if (now < this.#repeatAt) return',
      'if (now < this.#repeatAt || BUG) return',
    ),
  ),
  bug(
    'backlog-reordered',
    'records that wait for room in a client are overtaken by their successors',
    change(
      'node/common/ledger-client/lines.ts',
      'line.waiting.shift()!()',
      "line.waiting[line.waiting.length > 1 && BUG ? 'pop' : 'shift']()!()",
    ),
  ),
  bug(
    'nobody-else-asked',
    'a client asks no other validator when one that it asked goes away',
    change(
      'node/common/ledger-client/submission.ts',
      'super.down(link)\n    this.#replace(link)',
      'super.down(link)\n    if (this.#asked.has(link) && BUG) this.#asked.delete(link)\n    this.#replace(link)',
    ),
  ),
  bug(
    'followed-validator-not-replaced',
    'a client that follows the ledger looks for no other validator when one goes away',
    change(
      'node/common/ledger-client/following.ts',
      'if (this.#reportedUpTo.has(link)) this.#replace(link)',
      'if (this.#reportedUpTo.has(link) && !BUG) this.#replace(link)',
    ),
  ),
  bug(
    'pauses-uncapped',
    'the pauses between attempts go on doubling',
    change('node/common/runtime/backoff.ts', 'Math.min(capMs, ', 'Math.min(BUG ? Infinity : capMs, '),
  ),
  bug(
    'sync-with-gap',
    'a run of fetched blocks may leave out its first, if that was executed and is not final',
    change(
      'node/validator/sync/block-sync.ts',
      'if (fresh[0]!.block.header.parent !== tip.digest)',
      'if (fresh[0]!.block.header.parent !== tip.digest && !BUG)',
    ),
    change(
      executor,
      'assert(block.header.parent === this.#tip.block.digest, `',
      'assert(block.header.parent === this.#tip.block.digest || BUG, `',
    ),
  ),
  bug(
    'constant-timeouts',
    'view timeouts stay as they are, however slow the links',
    change(
      'consensus/pace.ts',
      'if (pace.unfinished >= faults + 2) slowDown(core)',
      'if (pace.unfinished >= faults + 2 && BUG) return\n  if (pace.unfinished >= faults + 2) slowDown(core)',
    ),
  ),
  bug(
    'fetch-within-two-seconds',
    'whatever is fetched has to arrive within two seconds, however much it is',
    change(
      'node/validator/sync/fetcher.ts',
      "if (pace.timeout === 'slow') pace.slowness",
      "if (pace.timeout === 'slow' && !BUG) pace.slowness",
    ),
    change(
      'node/validator/sync/block-sync.ts',
      'let bytes = runBytesFirst',
      'let bytes = this.#target > executor.tip.block.header.view + 8 && BUG ? runBytes : runBytesFirst',
    ),
  ),
  bug(
    'proposed-records-kept',
    'records that only a proposal brought stay when it loses, beyond any quota',
    change(
      'node/validator/mempool/admission.ts',
      '    this.#tellNotOwed(mempool.remove(lost))',
      '    if (lost.length > 0 && BUG) return\n    this.#tellNotOwed(mempool.remove(lost))',
    ),
  ),
  bug(
    'announced-after-stop',
    'a validator that stops goes on announcing records, and never ends',
    change(
      'node/validator/sync/announcements.ts',
      'if (this.#timer || this.#isStopped || mempool.size === 0) return',
      'if (this.#timer || mempool.size === 0 || (this.#isStopped && !BUG)) return',
    ),
  ),
  bugInLoss(
    'rejoins-again',
    'the permission to rejoin stays in the store',
    change(
      replica,
      'if (this.#options.home.restored.rejoin) this.#loop',
      'if (this.#options.home.restored.rejoin && !BUG) this.#loop',
    ),
  ),
]
