// `node rejoin`: the operator allows a store that may have lost votes to vote again, in views beyond all votes that
// others hold of it.
import { readGenesis } from '../../node/platform/runtime/network-files.ts'
import { openLevelDatabase } from '../../node/platform/storage/level-database.ts'
import { finishReplacement } from '../../node/platform/storage/replacement.ts'
import { readOwnKeys, readValidatorConfig } from '../../node/validator/config.ts'
import { ChainStore } from '../../node/validator/replica/chain-store.ts'
import { allowRejoin, isSuspended } from '../../node/validator/replica/write-ahead-log.ts'
import { Roster } from '../../node/validator/roster.ts'
import { bytesOfHex } from '../../proto/bytes.ts'
import { faultsTolerated } from '../../proto/chain.ts'
import { Epochs } from '../../proto/charter/epochs.ts'
import { MupibError } from '../../proto/errors.ts'
import { genesisHash } from '../../proto/genesis.ts'
import type { Output } from '../terminal/output.ts'
import { confirm } from './confirm.ts'

const explanation = (name: string, validators: number): string =>
  `This is for a store that was lost or is an old copy: it lacks votes that the key of ${name} has signed. With it, ${name} may vote
again once a block is final beyond every view in which the others hold a vote of ${name}. It holds for one start. That is safe while no more than
${faultsTolerated(validators)} of the ${validators} validators lie or have lost their stores; beyond that, two blocks could become final at one height.
If another node runs with this key, do not rejoin: the two would sign against each other.`

/**
 * Records the permission in the store of a stopped validator, after asking for confirmation on a terminal. Throws
 * `store_missing`, `store_locked` while the validator runs, and `refused` if the operator says no or the store does not
 * need it.
 */
export async function rejoinNode(
  configFile: string,
  output: Pick<Output, 'yes' | 'progress'>,
): Promise<{ name: string; rejoin: true }> {
  const config = readValidatorConfig(configFile)
  const genesis = readGenesis(config.genesis)
  const keys = readOwnKeys(config, genesis)
  const network = bytesOfHex(genesisHash(genesis))
  await finishReplacement(config.store, network)
  const database = await openLevelDatabase(config.store, { genesisHash: network, createIfMissing: false })
  try {
    const { name, epoch } = new Roster(new Epochs(genesis, new ChainStore(database).charters()), keys)
    if (!isSuspended(database))
      throw new MupibError('refused', `${name} does not have to rejoin: no other validator missed votes in its store`, {
        hint: 'start it; only if its state is then suspended, stop it and repeat this',
      })
    output.progress(explanation(name, epoch.validators.length))
    await confirm(output, `Let ${name} rejoin?`)
    await database.write([allowRejoin()])
    return { name, rejoin: true }
  } finally {
    await database.close()
  }
}
