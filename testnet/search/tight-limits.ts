// Schedules in which the programs are built with tiny windows, pages and caches. No simulated load fills the real ones,
// so what happens when they are full would never be tried. FoundationDB turns its knobs for the same reason.
import type { Manifest } from '../experiments/manifest.ts'
import { change } from './bugs/change.ts'
import { isSlowRun } from './twists.ts'

/** From this seed on, a schedule is that of a seed so much lower, with tight limits. */
export const tightLimitsFrom = 20_000_000

/** Where each round trip takes seconds, small windows would only show that they are slow. */
export const isTight = (seed: number, manifest: Manifest): boolean => seed >= tightLimitsFrom && !isSlowRun(manifest)

/**
 * By file, and by the text before each value. `stalledMost` has to fit into an announcement, and `newestMax` into a page of
 * transfers.
 */
const values: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  'proto/limits.ts': { 'unfinalizedBlocks:': 4, 'fetchBlocks:': 8, 'announceDigests:': 3 },
  'node/client/settings.ts': { 'inFlightRecords:': 3, 'sessionBytes:': 1, 'followedBytes:': 1 },
  'node/client-api/answers.ts': { 'recentBytesMax =': 4_096 },
  'node/client-api/clients.ts': { 'blocksAtOnce =': 2 },
  'node/replica/signatures.ts': { 'signaturesRemembered =': 16 },
  'node/storage/database.ts': { 'rowsAtOnce =': 2 },
  'node/storage/limits.ts': { 'pageBytesCached:': 4_096, 'rowBytesCached:': 1_024 },
  'node/sync/announcements.ts': { 'stalledMost =': 3 },
  'cli/auditor/audit.ts': { 'auditRowsMax =': 5 },
  'cli/auditor/outbox.ts': { 'ordersMax =': 3 },
  'cli/auditor/queues.ts': { 'checkedAtOnce =': 2, 'queueLimits = { tokens:': 12 },
  'cli/auditor/repeats.ts': { '{ page:': 2, ', open:': 6 },
  'cli/auditor/reports.ts': { 'pageTokens =': 10 },
  'cli/auditor/settling.ts': { 'bookedAtOnce =': 2 },
  'cli/bank/channels.ts': { 'askedAtOnce =': 1 },
  'cli/bank/issuing.ts': { 'signedAtOnce =': 4 },
  'cli/bank/json.ts': { 'statementRowsMax =': 7 },
  'cli/bank/transfers.ts': { 'newestMax =': 3 },
  'cli/channel/escrow/book.ts': { 'heightsUnwritten =': 3 },
  'cli/channel/escrow/relay.ts': { 'callerRecordsMax =': 1 },
  'cli/channel/limits.ts': { 'newsChannels:': 1, 'turnProofs:': 1, 'turnPayments:': 2, 'clientTurnEvents:': 2 },
  'cli/shared/decided-records.ts': { 'fetchedAtOnce =': 2 },
  'cli/shared/identity.ts': { 'knownMax =': 2 },
  'cli/shared/member-book.ts': { 'pageRecords =': 1 },
  'cli/shared/parts.ts': { 'transfersPerPage =': 3 },
  'cli/shared/shared-key.ts': { 'knownMax =': 2 },
  'cli/vendor/auditors.ts': { 'smallOfUserMax =': 2, 'waitsOfUserMax =': 1 },
  'cli/vendor/lost-sales.ts': { 'broughtAtOnce =': 2 },
  'cli/vendor/home.ts': { 'salesPageMax =': 5 },
  'cli/vendor/lost-transfers.ts': { 'transfersMax =': 3 },
  'cli/vendor/till.ts': { 'resumedAtOnce =': 2 },
  'cli/wallet/restored.ts': { 'askedMax =': 5 },
}

/** The real value stays behind `||`, so that a patch still fits after it has changed. */
export const tightLimits = Object.entries(values).flatMap(([file, ofFile]) =>
  Object.entries(ofFile).map(([before, value]) => change(file, `${before} `, `${before} ${value} || `)),
)
