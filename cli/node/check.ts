// `node check`: verifies the whole store of a stopped validator offline.

import { prunedUntil } from '../../node/ledger/pruning.ts'
import { readGenesis } from '../../node/platform/runtime/network-files.ts'
import type { Database } from '../../node/platform/storage/database.ts'
import { checkStore, openLevelDatabase } from '../../node/platform/storage/level-database.ts'
import { finishReplacement } from '../../node/platform/storage/replacement.ts'
import { readValidatorConfig } from '../../node/validator/config.ts'
import { ChainStore } from '../../node/validator/replica/chain-store.ts'
import { WriteAheadLog } from '../../node/validator/replica/write-ahead-log.ts'
import { Kept } from '../../node/validator/snapshots/kept.ts'
import { seldom } from '../../node/validator/snapshots/operations.ts'
import { verifyState } from '../../node/validator/state/verify-state.ts'
import { bytesOfHex } from '../../proto/bytes.ts'
import { type Genesis, genesisHash } from '../../proto/genesis.ts'
import { verifyChain } from './verify-chain.ts'

export interface CheckReport {
  readonly holds: true
  readonly store: string
  readonly height: number
  readonly stateRoot: string
  readonly epoch: number
  /** The block time up to which the store is pruned; null for an archive. */
  readonly prunedUntil: string | null
  readonly files: number
  readonly values: number
  readonly records: number
  readonly pruned: number
  readonly pending: number
  readonly stateRows: number
}

/**
 * Verifies every byte of every file, every value, the whole chain since genesis, and the state against the certified
 * root. Throws `store_corrupt` with the first damage, `store_locked`, `store_missing`, `store_foreign`,
 * `store_newer`.
 */
export async function checkNode(configFile: string, progress: (line: string) => void): Promise<CheckReport> {
  const config = readValidatorConfig(configFile)
  const genesis = readGenesis(config.genesis)
  const network = bytesOfHex(genesisHash(genesis))
  await finishReplacement(config.store, network)
  progress(`files and values of ${config.store}`)
  const { files, rows } = await checkStore(config.store, network)
  const database = await openLevelDatabase(config.store, { genesisHash: network, createIfMissing: false })
  try {
    const held = await checkRows(database, genesis, progress)
    return { holds: true, store: config.store, ...held, files: files.files, values: rows }
  } finally {
    await database.close()
  }
}

/** Verifies the chain, the state and the write-ahead log in an open store. Throws `store_corrupt`. */
export async function checkRows(
  database: Database,
  genesis: Genesis,
  progress: (line: string) => void,
): Promise<Omit<CheckReport, 'holds' | 'store' | 'files' | 'values'>> {
  progress('blocks, records and answers')
  const store = new ChainStore(database)
  const kept = await Kept.of(database, store.horizon, store.mustHave(store.tipHeight() ?? 0))
  const told = seldom(progress)
  const chain = await verifyChain(store, genesis, (height, tip) => told(`block ${height} of ${tip}`), kept)
  progress('the state')
  const state = await verifyState(database, bytesOfHex(chain.stateRoot), verifier => kept.excuse(verifier))
  progress('the consensus journal')
  await new WriteAheadLog().restore(database)
  return { ...chain, prunedUntil: prunedUntil(store.horizon), stateRows: state.rows }
}
