// Times and limits of a ledger client. Local settings: nobody has to agree on them.

export const clientSettings = {
  /** Submissions in progress, and their bytes; others wait. Less than a validator's mempool accepts from one client. */
  inFlightRecords: 4_096,
  inFlightBytes: 32 * 1024 * 1024,
  /** The part of both that claims on channels get whatever else is in progress, and so do other records. */
  lineReserve: 1 / 4,
  /** While so many batches are undecided, the next one collects token blocks for so long, unless it is full sooner. */
  busyBatches: 4,
  lingerMs: 5,
  /** Bytes that may wait on one session before more is handed to it. */
  sessionBytes: 4 * 1024 * 1024,
  /** Bytes that may wait behind those; more than open requests ever need. Then the session starts anew. */
  queuedBytes: 96 * 1024 * 1024,
  /** Bytes of answers that one followed validator may send before the follower has taken them; and one block more. */
  followedBytes: 4 * 1024 * 1024,
  /** After this long without a sign of life, a validator is no longer the only one that is asked. */
  silenceMs: 1_000,
  /** How long to wait for one answer from a validator that does send other things. */
  answerMs: 5_000,
  /** How long a validator is not chosen to gossip a record, after one that it had alone was late. */
  avoidMs: 60_000,
  /** First and longest pause before an undecided record is resent to everybody. */
  repeatFirstMs: 10_000,
  repeatCapMs: 60_000,
  /** First and longest pause after a temporary refusal, such as for a full mempool or disk. */
  retryFirstMs: 100,
  retryCapMs: 5_000,
  /** How often open requests are checked. Nothing is sent for it while all goes well. */
  tickMs: 200,
  /** How long a question to all waits for more than f+1 answers. */
  gatherMs: 2_000,
  /** How long it may take to have an answer of an ended epoch proved anew. */
  confirmMs: 10_000,
} as const
