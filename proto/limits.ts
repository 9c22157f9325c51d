// Limits for every size, count and depth that comes from outside. A message over a limit is refused before the rest
// is parsed.

const KiB = 1024
const MiB = 1024 * KiB

export const limits = {
  /** Validators in a genesis file or a charter. */
  validators: 128,
  /** Observers in a charter. */
  standbys: 32,
  /** Governors in a genesis file or a charter. */
  governors: 32,
  /** Signatures on a charter: at most the present validators, the next ones and the authority. */
  charterSignatures: 257,
  /** Bytes of a charter's annex. */
  annexBytes: 8 * KiB,
  /** Bytes of a charter with its signatures and its certified answer. */
  certifiedCharterBytes: 64 * KiB,
  /** Epochs of a network. Their views are whole numbers below 2⁵³. */
  epochs: 8_192,
  /** Banks and auditors that a ledger may ever admit. */
  members: 4096,
  /** Certificates that one member may ever have, renewals included. */
  memberCertificates: 256,
  /** The most that genesis may let a client add in a day, in bytes. */
  clientBytesPerDay: 2 ** 50,
  /** Characters of a genesis file. */
  genesisChars: 32 * MiB,
  /** Root certificates in a genesis file. */
  roots: 16,
  /** The longest time setting in a genesis file, in milliseconds. */
  timingMs: 3_600_000,
  /** The most that genesis may demand between a token's payBy and its expiry, in milliseconds: a year. */
  settlementMs: 31_536_000_000,
  /** Bytes of a name (validator, bank, auditor): ASCII letters, digits, dot and dash. */
  nameBytes: 32,
  /** Bytes of one record, signature included. */
  recordBytes: 1 * MiB,
  /** Records that share a signature. */
  sharedSignature: 32,
  /** Tokens in one publication. */
  publicationTokens: 16_384,
  /** Bytes of what a publication says about its orders. */
  sealedOrdersBytes: 256 * KiB,
  /** Tokens in one token block, batch or return. */
  blockTokens: 2_048,
  /** Tokens in one payment that parties take. If one comes on top of a nearly full queue, the block still fits. */
  paymentTokens: 1_024,
  /** Transactions in one token block. */
  blockTransactions: 4_096,
  /** Distinct (publication, holder) groups among a block's tokens. */
  blockGroups: 256,
  /** Token blocks in one batch. */
  batchBlocks: 256,
  /** Payments in one channel. Its terms stay on the ledger forever and take 32 bytes for every 1,024 payments. */
  channelPayments: 131_072,
  /** Payments between two anchors of a channel's chain: the most hashes that checking a claim can take. */
  channelAnchorSpan: 1_024,
  /** Bytes of a channel's terms. */
  channelTermsBytes: 8_192,
  /** Bytes of one payment of a channel. */
  paymentBytes: 512,
  /**
   * The shortest and longest dispute window of a channel, in milliseconds: long enough for the vendor to answer,
   * short enough for the client to get its money back.
   */
  channelWindowMsMin: 1_000,
  channelWindowMsMax: 2_592_000_000,
  /** Bytes of a certificate (DER). */
  certificateBytes: 4 * KiB,
  /** Earlier keys of the same person in a certificate. */
  replacedKeys: 32,
  /** Bytes of a reason given as text. */
  reasonBytes: 256,
  /** Records in one ledger block, and also the token blocks in all its batches. */
  proposalRecords: 1_024,
  /** Bytes of all records of one ledger block. */
  proposalBytes: 8 * MiB,
  /**
   * Blocks, and bytes of their records, that may wait to become final before leaders propose nothing but claims to
   * channels.
   */
  unfinalizedBlocks: 64,
  unfinalizedBytes: 32 * MiB,
  /** Tokens in the token blocks and returns of one ledger block; each takes two hashes. */
  proposalTokens: 16_384,
  /**
   * Signatures inside the records of one ledger block that may need checking. A token block needs at most 4,096 (one
   * for each token, one for each payment), so the worst one always fits, with half as much of others. Validators
   * cannot just refuse clients that send bad tokens, because honest auditors forward those to convict a user.
   */
  proposalChecks: 6_144,
  /** Records of one client that may wait in a validator's mempool. */
  poolRecordsPerClient: 8_192,
  /** Bytes of one client's records that may wait in a validator's mempool. */
  poolBytesPerClient: 64 * MiB,
  /** Nullifications that a proposal may carry. */
  proposalGap: 256,
  /** Those that a leader attaches: so many fit into a frame even if all validators have signed each. */
  attachedNullifications: 240,
  /** Bytes of one frame between validators; the largest is a proposal with its certificates. */
  frameBytes: 2 * MiB,
  /** Bytes of one frame between a client and a validator: a record, or the whole answer to one. */
  clientFrameBytes: 2 * MiB,
  /** Bytes of a request for records, blocks or votes. */
  requestBytes: 16 * KiB,
  /** Votes of one validator in one view: notarize, nullify and finalize, and twice as many if it equivocates. */
  heldVotes: 6,
  /** Certificates of one view in an answer. */
  viewCertificates: 4,
  /** Bytes of a message or hint that a peer sends with an error code. */
  messageBytes: 512,
  /** Bytes of an answer to a fetch. */
  fetchBytes: 16 * MiB,
  /** Records asked for in one fetch. */
  fetchRecords: 256,
  /** Blocks answered in one fetch of a range. */
  fetchBlocks: 1_024,
  /** Digests in one announcement. */
  announceDigests: 1_024,
  /** Levels of a Merkle path. At a thousand blocks a second, the history tree needs more after 8,900 years. */
  merkleDepth: 48,
  /** Steps from a block to the one whose certificate proves it final. */
  finalitySteps: 2,
  /** Bytes of a proof file. */
  proofBytes: 4 * MiB,
  /** The largest amount of money, in minor units. */
  amount: 2n ** 63n - 1n,
} as const
