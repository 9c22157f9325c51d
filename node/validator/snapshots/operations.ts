// What `node snapshot`, `node restore` and `node prune` do with the store of a stopped validator or observer. Pruning is
// a snapshot and its restore in one, so it checks everything that it keeps, and empties the value log.
//
// Deleting rows in place would free nothing in the value log, and little in LevelDB until much later. So pruning, like
// a restore, builds a new store inside the old one's folder, and copies the node's votes, pending records and evidence
// into it (node/platform/storage/replacement.ts). The disk needs room for all that stays.
//
// Limit: The tokens of a batch of token blocks are dropped only together, so one live token keeps its whole batch.
import { bytesEqual, bytesOfHex } from '../../../proto/bytes.ts'
import { ruleVersions } from '../../../proto/charter/charter.ts'
import { Epochs } from '../../../proto/charter/epochs.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { type Genesis, genesisHash } from '../../../proto/genesis.ts'
import { isoTime } from '../../../proto/time.ts'
import { epochOfView } from '../../../proto/views.ts'
import { rulesIn } from '../../ledger/charters.ts'
import { type Horizon, horizonAt, laterHorizon, prunedUntil } from '../../ledger/pruning.ts'
import { codeOf, isSendersFault } from '../../platform/runtime/faults.ts'
import { folderBytes, statOf } from '../../platform/runtime/files.ts'
import { readGenesis } from '../../platform/runtime/network-files.ts'
import type { Database } from '../../platform/storage/database.ts'
import { ofStore } from '../../platform/storage/errors.ts'
import { formatKey, genesisKey, valueLogKey } from '../../platform/storage/format.ts'
import { prefixes, rangeOf } from '../../platform/storage/keys.ts'
import { openLevelDatabase } from '../../platform/storage/level-database.ts'
import { finishReplacement, replaceStore } from '../../platform/storage/replacement.ts'
import { readValidatorConfig } from '../config.ts'
import { horizonKey, storedState, tipKey } from '../replica/chain-rows.ts'
import { ChainStore, heldRecordOperations } from '../replica/chain-store.ts'
import { Batches } from './batches.ts'
import { damaged } from './chain-checks.ts'
import { copyHint, SnapshotFolder, writeSnapshot } from './folder.ts'
import { Restorer, type SnapshotHead } from './restorer.ts'
import { snapshotRows } from './rows.ts'

type Progress = (line: string) => void

/** What a snapshot or a store holds. */
export interface Contents {
  readonly height: number
  /** The time of the newest block. */
  readonly time: string
  readonly stateRoot: Digest
  readonly epoch: number
  /** The digest of the newest charter; the genesis hash in epoch 0. */
  readonly charter: Digest
  /** The block time up to which it is pruned; null for an archive. */
  readonly prunedUntil: string | null
}

const progressEveryMs = 1_000

/** Passes on at most one line in a second. */
export function seldom(progress: Progress = () => {}): Progress {
  let told = performance.now()
  return line => {
    if (performance.now() - told < progressEveryMs) return
    told = performance.now()
    progress(line)
  }
}

function readNode(configFile: string): { store: string; genesis: Genesis; network: Digest } {
  const config = readValidatorConfig(configFile)
  const genesis = readGenesis(config.genesis)
  return { store: config.store, genesis, network: genesisHash(genesis) }
}

function contentsOf({ epochs: { present }, tip, horizon }: SnapshotHead): Contents {
  const { height, time } = tip.block.header
  const { number: epoch, digest: charter } = present
  return { height, time: isoTime(time), stateRoot: tip.stateRoot, epoch, charter, prunedUntil: prunedUntil(horizon) }
}

/** Returns what a snapshot of the store will hold. With `keepMs`, that is no more than a pruning would leave. */
function headOf(database: Database, genesis: Genesis, keepMs: number | undefined): SnapshotHead {
  const chain = new ChainStore(database)
  const height = chain.tipHeight()
  if (!height)
    throw new MupibError('too_early', 'the store has no final block yet', { hint: 'let the validator catch up first' })
  const tip = chain.mustHave(height)
  const epochs = ofStore('the charters', () => new Epochs(genesis, chain.charters()))
  const wanted = keepMs === undefined ? undefined : horizonFor(database, tip.block.header.time, keepMs)
  return { epochs, tip, horizon: laterHorizon(chain.horizon, wanted) }
}

function horizonFor(database: Database, blockTime: number, keepMs: number): Horizon {
  const state = storedState(database)
  if (rulesIn(state) < ruleVersions.pruning)
    throw new MupibError(
      'too_early',
      `under protocol version ${rulesIn(state)}, validators still need the rows of expired tokens`,
      {
        hint: `nothing was changed; a charter must first switch on version ${ruleVersions.pruning} or later: see "mupib charter draft --help"`,
      },
    )
  return horizonAt(state, blockTime, keepMs)
}

/**
 * Writes a snapshot into a new folder. With `keepMs`, it leaves out what `pruneNode` would drop.
 * Throws `too_early`, `conflict`, and what opening the store throws.
 */
export async function snapshotNode(
  configFile: string,
  folder: string,
  { keepMs, progress }: { readonly keepMs?: number | undefined; readonly progress?: Progress } = {},
): Promise<Contents & { snapshot: string; chunks: number; bytes: number }> {
  const { store, genesis, network } = readNode(configFile)
  await finishReplacement(store, bytesOfHex(network))
  const database = await openLevelDatabase(store, { genesisHash: bytesOfHex(network), createIfMissing: false })
  try {
    const head = headOf(database, genesis, keepMs)
    const contents = contentsOf(head)
    const rows = snapshotRows(database, head.tip, head.horizon, seldom(progress))
    const written = await writeSnapshot(folder, { network, height: contents.height, time: contents.time }, rows)
    return { snapshot: folder, ...contents, ...written }
  } finally {
    await database.close()
  }
}

/**
 * Drops what expired more than `keepMs` before the newest block. If it throws, the store is as it was: `too_early`,
 * `store_corrupt`, `disk_full`, and what opening the store throws.
 */
export async function pruneNode(
  configFile: string,
  { keepMs, progress }: { readonly keepMs: number; readonly progress?: Progress },
): Promise<Contents & { store: string; bytesBefore: number; bytes: number }> {
  const { store, genesis, network } = readNode(configFile)
  const bytesBefore = statOf(store) ? await folderBytes(store) : 0
  const head = await replaceStore(store, bytesOfHex(network), async (next, old) => {
    if (!old)
      throw new MupibError('store_missing', `there is no store in ${store}`, { hint: 'check "store" in the config' })
    const { tip, horizon } = headOf(old, genesis, keepMs)
    const restorer = new Restorer(
      snapshotRows(old, tip, horizon, () => {}),
      next,
    )
    const checked = await restorer.head(genesis)
    await restorer.rest(checked, seldom(progress))
    await copyOwnRows(old, next)
    return checked
  })
  return { store, ...contentsOf(head), bytesBefore, bytes: await folderBytes(store) }
}

interface RestoreOptions {
  /** The digest of the network's newest charter. Without it, retired keys can forge a snapshot. */
  readonly charter?: Digest | undefined
  /** Called if a pruned snapshot is about to replace an archive. If it rejects, nothing changes. */
  readonly beforePruning?: () => Promise<void>
  readonly progress?: Progress
}

/**
 * Builds the store from a snapshot. A store that is there gives its votes, pending records and evidence to the new one.
 * If it throws, nothing has changed: `bad_snapshot`, `wrong_network`, `conflict`, and what opening the store throws.
 */
export async function restoreNode(
  configFile: string,
  folder: string,
  { charter, beforePruning, progress }: RestoreOptions = {},
): Promise<Contents & { store: string; keptVotes: boolean }> {
  const { store, genesis, network } = readNode(configFile)
  const snapshot = new SnapshotFolder(folder, network)
  return replaceStore(store, bytesOfHex(network), async (next, old) => {
    const restorer = new Restorer(snapshot.rows(), next)
    const head = await ofSnapshot(snapshot, () => restorer.head(genesis))
    if (charter !== undefined) checkNewest(head, charter)
    const before = old && new ChainStore(old)
    if (before) checkNotBehind(head, before)
    if (head.horizon && before?.tipHeight() && !before.horizon) await beforePruning?.()
    await ofSnapshot(snapshot, () => restorer.rest(head, seldom(progress)))
    if (before) checkContinues(new ChainStore(next), before)
    if (old) await copyOwnRows(old, next)
    return { store, ...contentsOf(head), keptVotes: old !== undefined }
  })
}

/** Blames the snapshot for a row that is wrong. */
async function ofSnapshot<T>(snapshot: SnapshotFolder, read: () => Promise<T>): Promise<T> {
  try {
    return await read()
  } catch (cause) {
    const code = codeOf(cause)
    if (code === 'bad_snapshot' || (code !== 'store_corrupt' && !isSendersFault(code))) throw cause
    const { file } = snapshot
    const why = (cause as Error).message.replace(/^(the store|state) is damaged: /, '')
    throw new MupibError('bad_snapshot', `the snapshot is not what the validators signed, at ${file}: ${why}`, {
      hint: copyHint,
      file,
      cause,
    })
  }
}

/** Retired keys can certify a false chain, even one whose seal holds a genuine charter. The newest keys must vouch. */
function checkNewest({ epochs: { present }, tip }: SnapshotHead, charter: Digest): void {
  const hint = 'nothing was changed; take a newer snapshot, and check the digest with "mupib charter show"'
  if (present.digest !== charter)
    throw new MupibError('bad_snapshot', `the snapshot's newest charter is ${present.digest}, not ${charter}`, { hint })
  if (epochOfView(tip.finality!.certificate.view) !== present.number)
    throw new MupibError('bad_snapshot', `no validator of epoch ${present.number} has signed the snapshot`, { hint })
}

/** A store forgets its votes up to its newest block, so with an older chain it could vote a second time. */
function checkNotBehind({ tip }: SnapshotHead, old: ChainStore): void {
  const { height } = tip.block.header
  const own = old.tipHeight() ?? 0
  if (own > height)
    throw new MupibError('conflict', `the store has block ${own}, and the snapshot ends at block ${height}`, {
      hint: 'nothing was changed; take a newer snapshot',
    })
}

function checkContinues(next: ChainStore, old: ChainStore): void {
  const height = old.tipHeight()
  if (height === undefined) return
  const [own, other] = [old.mustHave(height), next.mustHave(height)]
  if (own.block.digest !== other.block.digest || own.outcome !== other.outcome)
    throw new MupibError('conflict', `the snapshot has another block ${height} than the store`, {
      hint: 'nothing was changed; one of the two is forged or the chain has split, so keep both as evidence',
    })
}

/** The new store has its own rows of these kinds. All other kinds are copied, also those that are added later. */
const rebuilt: readonly (keyof typeof prefixes)[] = [
  'batchMarker',
  'stateRow',
  'statePage',
  'stateNote',
  'block',
  'heightByDigest',
  'history',
  'charter',
  'record',
  'pendingRecord',
  'answer',
]
const rebuiltKeys = [formatKey, genesisKey, valueLogKey, tipKey, horizonKey]

/**
 * Copies what no snapshot holds from a validator's old store into its new one: its votes, its pending records and its
 * evidence. With its votes, the validator can go on without a rejoin.
 */
async function copyOwnRows(old: Database, next: Database): Promise<void> {
  const batches = new Batches(next)
  for (const [name, prefix] of Object.entries(prefixes)) {
    if (rebuilt.some(other => other === name)) continue
    for await (const [key, value] of old.iterate(rangeOf(prefix)))
      if (!rebuiltKeys.some(other => bytesEqual(other, key))) await batches.add({ type: 'put', key, value })
  }
  const [before, after] = [new ChainStore(old), new ChainStore(next)]
  for (const { digest, isProposedOnly } of await before.pendingRecords()) {
    if (after.isDecided(digest)) continue
    const bytes = before.recordBytes(digest) ?? damaged('a record that waits', `the bytes of ${digest} are missing`)
    await batches.add(...heldRecordOperations(digest, bytes, isProposedOnly))
  }
  await batches.flush()
}
