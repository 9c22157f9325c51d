// `node rejoin`: the operator marks a store as lost or old, and allows its validator to vote again once that is safe.
import { readGenesis } from '../../node/platform/runtime/network-files.ts'
import { readOwnKeys, readValidatorConfig } from '../../node/validator/config.ts'
import { openHome } from '../../node/validator/home.ts'
import { allowRejoin } from '../../node/validator/replica/write-ahead-log.ts'
import { Roster } from '../../node/validator/roster.ts'
import type { Output } from '../terminal/output.ts'
import { confirm } from './confirm.ts'

const safely = (name: string): string =>
  `This is for a store that was lost or is an old copy, and so may lack votes that the key of ${name} has signed. ${name} will follow
without voting until the other validators have decided a block beyond all those votes. They must be a quorum without it.`

const atRisk = (name: string): string =>
  `At its next start, ${name} will wait only for the votes that others hold of its key. If its store lacks any, it may vote twice in a
view, so count it as a faulty validator until the next charter. Do this only if the others cannot be a quorum, or the store is whole.`

/**
 * Writes the mark into the store of a stopped validator, after asking for confirmation on a terminal. Creates a missing
 * store. Throws `store_locked` while the validator runs, `store_corrupt`, and `refused` if the operator says no.
 */
export async function rejoinNode(
  configFile: string,
  output: Pick<Output, 'yes' | 'progress'>,
  anyway = false,
): Promise<{ name: string; rejoin: true }> {
  const config = readValidatorConfig(configFile)
  const genesis = readGenesis(config.genesis)
  const keys = readOwnKeys(config, genesis)
  const { database, epochs } = await openHome(config.store, genesis)
  try {
    const { name } = new Roster(epochs, keys)
    output.progress((anyway ? atRisk : safely)(name))
    output.progress('If another node runs with this key, do not rejoin: the two would sign against each other.')
    await confirm(output, `Let ${name} rejoin${anyway ? ' anyway' : ''}?`)
    await database.write(allowRejoin(database, anyway))
    return { name, rejoin: true }
  } finally {
    await database.close()
  }
}
