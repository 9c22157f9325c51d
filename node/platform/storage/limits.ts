// Sizes and limits of a validator's store. Local settings on which nodes may differ.

const KiB = 1024
const MiB = 1024 * KiB

export const storeLimits = {
  /** Batch numbers in the ring of markers; two bytes of the key. */
  batchRing: 65_536,
  /** Markers on each side of the newest one that are checked when a store opens without verifying its history. */
  recentBatches: 64,
  /**
   * Bytes of tables whose checksums are verified at every start (one to three seconds per GiB), newest files first;
   * a service's scrubber verifies the rest. Until then, a damaged value is never returned, but damage between values may
   * make LevelDB abort the process.
   */
  tableBytesVerifiedAtOpen: 2048 * MiB,
  /** A service verifies so much of that before it serves, and the rest in slices of the second size (background-check.ts). */
  bytesVerifiedBeforeServing: 64 * MiB,
  bytesVerifiedAtOnce: MiB,
  /** The slices begin after so many milliseconds, in which the service has its thread for the rest of its start. */
  checkDelayMs: 2_000,
  /**
   * The scrubber begins after so many milliseconds, and pauses after each slice and after each round through all files.
   */
  scrubMs: { delay: 60_000, slice: 100, round: 86_400_000 },
  /** Bytes in LevelDB's two upper levels from which a store with a history is verified whole and compacted as it opens. */
  backlogBytes: 2 * MiB,
  /** LevelDB's log and memory table. A larger one means fewer rewrites of hot pages, and more to replay at a start. */
  writeBufferBytes: { least: 12 * MiB, most: 20 * MiB },
  /** LevelDB's cache of table blocks. */
  blockCacheBytes: 32 * MiB,
  /** Size of a block in a table. LevelDB makes a system call to write each, and reads only the part that it needs. */
  tableBlockBytes: 64 * KiB,
  /** A lasting value goes to the value log from this size on, if its batch has this many bytes of such values. */
  loggedValueBytes: 512,
  loggedBatchBytes: 48 * KiB,
  /** Size of one table file. */
  tableFileBytes: 16 * MiB,
  /** A page of a scan ends at this many bytes or rows. */
  readAheadBytes: 256 * KiB,
  readAheadRows: 1000,
  /** Bytes of waiting writes that a group commit puts into one batch. */
  groupCommitBytes: 8 * MiB,
  /** Bytes of verified pages of the state tree in memory. Ten million published tokens have about 12 MiB of them. */
  pageBytesCached: 32 * MiB,
  /** Changed pages are written once they and their notes take so many bytes, or after so many commits. */
  deferredBytes: 8 * MiB,
  deferredCommits: 1024,
  /** Bytes of verified state rows in memory, and as many of published hashes. */
  rowBytesCached: 12 * MiB,
} as const
