// The rules that every run is checked against: what must hold, as reports word it, and what the rule's checker compares.

export const invariants = {
  I1: [
    'with at most f liars, no two honest validators make different blocks final at a height',
    "Each validator's final blocks, and that each continues the one below.",
  ],
  I2: ['no token is consumed twice', 'All answers to clients and all decisions of validators, by serial.'],
  I3: [
    'what a client was told stays unchanged on every honest validator',
    'Every certified answer, read back from every validator. A party that died must have on disk what it had confirmed.',
  ],
  I4: ['a validator that crashed equals one that did not', 'Digests of their stores, after all have stopped.'],
  I5: ['all validators have the same state after each height', 'State roots of the final blocks and in the stores.'],
  I6: [
    'no money appears or gets lost, and the books agree',
    "Tokens issued = held + queued + consumed but not redeemed + redeemed + returned + expired. The books of banks, auditors, vendors and wallets agree with each other and with the chain. A channel's escrow = paid + refunded + still held.",
  ],
  I7: [
    'no honest key signs two conflicting votes, whatever its validator has lost',
    'The votes in `/status` every 500 ms (on consensus alone, every vote and proposal), and the evidence that validators hold against each other. A validator with a wiped or old store must be suspended until it has rejoined.',
  ],
  I8: [
    'whatever is final had an entitled signer, and nobody deals with a revoked user or vendor',
    "Each record's signer with the run's own list of the members.",
  ],
  I9: [
    'after the faults the next verdict comes within its bound, and all validators catch up',
    'The heights at the end, and the time to the next verdict with its bound.',
  ],
  I10: ['damage is found or harmless, and never served', 'Whether damaged data was refused, found or served.'],
  I11: [
    'a repeated call has one effect and gets the same answer',
    'The effects of a record that was submitted several times, and the answers to it.',
  ],
  I12: [
    'memory, descriptors and queues stay bounded under a flood',
    'Samples of each process with the limits on what a client can make it hold.',
  ],
  I13: ['the same seed gives the same trace', 'A hash of all times, packet sizes and digests in two runs.'],
  I15: [
    'each epoch has one charter, and every final block is of the epoch that the charters below it have begun',
    'The charters in the chain with the view of each final block.',
  ],
  I16: [
    'pruned and restored nodes have the roots and verdicts of archives',
    'Digests of blocks, roots and record leaves in the stores. For I3, such a node may answer `pruned`, but never "unknown".',
  ],
  L1: [
    'the spends of every token are linearizable',
    'One order must explain all calls and returns. A call without an answer may have happened or not.',
  ],
  F1: [
    'an honest party of a channel loses at most one unit',
    'Units delivered with money paid, by channel and by the balances at the bank.',
  ],
} as const

export type InvariantId = keyof typeof invariants
export const invariantIds = Object.keys(invariants) as readonly InvariantId[]
