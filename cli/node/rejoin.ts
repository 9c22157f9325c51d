// `node rejoin`: the operator marks a store as lost or old, and allows its validator to vote again once that is safe.
import { readGenesis, readPeers } from '../../node/platform/runtime/network-files.ts'
import { readOwnKeys, readValidatorConfig } from '../../node/validator/config.ts'
import { openHome } from '../../node/validator/home.ts'
import { allowRejoin } from '../../node/validator/replica/write-ahead-log.ts'
import { Roster } from '../../node/validator/roster.ts'
import { quorumOf } from '../../proto/chain.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Output } from '../terminal/output.ts'
import { confirm } from './confirm.ts'

/** The store may be too old to know the present validators, so this says what follows from the number that it knows. */
function safely(name: string, validators: number): string {
  const purpose = `This is for a store that was lost or is an old copy, and so may lack votes that the key of ${name} has signed.`
  if (validators === 1)
    return `${purpose}
As far as this store knows, the network has one validator. That one goes on from its store unless another node shows it later blocks
within 5 seconds, and so may fork the chain. If you can, restore a snapshot first.`
  const wait = `${purpose}\n${name} will follow without voting until the other validators have decided a block beyond all those votes.`
  if (quorumOf(validators) < validators) return `${wait} They must be a quorum without it.`
  return `${wait}\nAs far as this store knows, there are only ${validators} validators. Then the others cannot do that, and you need --anyway.`
}

const atRisk = (name: string): string =>
  `At its next start, ${name} will wait only for the votes that others hold of its key. If its store lacks any, it may vote twice in a
view, so count it as a faulty validator until the next charter. Do this only if the others cannot be a quorum, or the store is whole.`

/**
 * Writes the mark into the store of a stopped validator, after asking for confirmation on a terminal. Creates a missing
 * store. Throws `store_locked` while the validator runs, `store_corrupt`, and `refused` if the operator says no or the
 * chain is lost.
 */
export async function rejoinNode(
  configFile: string,
  output: Pick<Output, 'yes' | 'progress'>,
  anyway = false,
): Promise<{ name: string; rejoin: true }> {
  const config = readValidatorConfig(configFile)
  const genesis = readGenesis(config.genesis)
  const keys = readOwnKeys(config, genesis)
  const { database, epochs, tip } = await openHome(config.store, genesis)
  try {
    const { name, epoch } = new Roster(epochs, keys)
    const { length } = epoch.validators
    const knowsNobody = (): boolean =>
      readPeers(config.peers)
        .keys()
        .every(other => other === name)
    if (!anyway && length === 1 && tip.block.header.height === 0 && knowsNobody())
      throw new MupibError(
        'refused',
        `${name} has no store and knows no other node, so it would begin a second chain`,
        {
          hint: 'restore a snapshot or a copy of its store first; without one, the ledger is lost',
        },
      )
    output.progress(anyway ? atRisk(name) : safely(name, length))
    output.progress('If another node runs with this key, do not rejoin: the two would sign against each other.')
    await confirm(output, `Let ${name} rejoin${anyway ? ' anyway' : ''}?`)
    await database.write(allowRejoin(database, anyway))
    return { name, rejoin: true }
  } finally {
    await database.close()
  }
}
