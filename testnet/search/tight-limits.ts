// Schedules in which the programs are built with tiny windows, pages and caches. No simulated load fills the real ones,
// so what happens when they are full would never be tried. FoundationDB turns its knobs for the same reason.
//
// Quotas that refuse work keep their size, because one tight limit can hide another.
import { change, switchedOn } from './bugs/change.ts'

/** From this seed on, seeds repeat the schedules from seed 0 on, with tight limits. */
export const tightLimitsFrom = 20_000_000

/**
 * By file, and by the text before each value. `stalledMost` has to fit into an announcement, and `newestMax` into a page of
 * transfers.
 */
const values: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  'proto/limits.ts': { 'unfinalizedBlocks:': 4, 'fetchBlocks:': 8, 'announceDigests:': 3, 'batchBlocks:': 3 },
  'node/party/ledger-client/settings.ts': {
    'inFlightRecords:': 3,
    'sessionBytes:': 1,
    'followedBytes:': 1,
    'busyBatches:': 1,
  },
  'node/validator/client-api/clients.ts': { 'blocksAtOnce =': 2 },
  'node/validator/replica/signatures.ts': { 'signaturesRemembered =': 16 },
  'node/platform/storage/database.ts': { 'rowsAtOnce =': 2 },
  'node/platform/storage/limits.ts': { 'pageBytesCached:': 4_096, 'rowBytesCached:': 1_024 },
  'node/validator/sync/announcements.ts': { 'stalledMost =': 3 },
  'node/auditor/reports/audit.ts': { 'auditRowsMax =': 5 },
  'node/auditor/settlement/outbox.ts': { 'ordersMax =': 3 },
  'node/auditor/authorization/queues.ts': { 'checkedAtOnce =': 2, 'queueLimits = { tokens:': 12 },
  'node/auditor/recovery/redelivery.ts': { '{ page:': 2, ', open:': 6 },
  'node/auditor/reports/reports.ts': { 'pageTokens =': 10 },
  'node/auditor/settlement/settlements.ts': { 'bookedAtOnce =': 2 },
  'node/extensions/channels/bank/channels.ts': { 'askedAtOnce =': 1 },
  'node/bank/tokens/issuer.ts': { 'signedAtOnce =': 4 },
  'node/bank/accounts/statements.ts': { 'statementRowsMax =': 7 },
  'node/bank/accounts/transfers.ts': { 'newestMax =': 3 },
  'node/extensions/channels/escrow/tracker.ts': { 'heightsUnwritten =': 3 },
  'node/extensions/channels/escrow/relay.ts': { 'callerRecordsMax =': 1 },
  'node/extensions/channels/limits.ts': {
    'newsChannels:': 1,
    'turnProofs:': 1,
    'turnPayments:': 2,
    'clientTurnEvents:': 2,
  },
  'node/party/decided-records.ts': { 'fetchedAtOnce =': 2 },
  'node/platform/http/identity.ts': { 'knownMax =': 2 },
  'node/party/members/member-registry.ts': { 'pageRecords =': 1 },
  'node/platform/runtime/parts.ts': { 'transfersPerPage =': 3 },
  'node/platform/http/shared-key.ts': { 'knownMax =': 2 },
  'node/till/auditors.ts': { 'smallOfUserMax =': 2, 'waitsOfUserMax =': 1 },
  'node/till/recovery/lost-sales.ts': { 'replayedAtOnce =': 2 },
  'node/till/home.ts': { 'salesPageMax =': 5 },
  'node/till/recovery/lost-transfers.ts': { 'transfersMax =': 3 },
  'node/till/sales.ts': { 'resumedAtOnce =': 2 },
  'node/wallet/recovery/restored.ts': { 'askedMax =': 5 },
}

/** The real value stays behind `||`, so that a patch still fits after it has changed. */
export const tightLimits = Object.entries(values).flatMap(([file, ofFile]) =>
  Object.entries(ofFile).map(([before, value]) =>
    change(file, `${before} `, `${before} (${switchedOn('tightLimits')} && ${value}) || `),
  ),
)
