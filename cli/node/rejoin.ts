// `node rejoin`: the operator allows a store that may have lost votes to vote again, in views beyond all votes that
// others hold of it.
import { createInterface } from 'node:readline'
import { readGenesis } from '../../node/common/runtime/network-files.ts'
import { openLevelDatabase } from '../../node/common/storage/level-database.ts'
import { readOwnKeys, readValidatorConfig } from '../../node/validator/config.ts'
import { ChainStore } from '../../node/validator/replica/chain-store.ts'
import { allowRejoin, isSuspended } from '../../node/validator/replica/journal.ts'
import { Roster } from '../../node/validator/roster.ts'
import { bytesOfHex } from '../../proto/bytes.ts'
import { faultsTolerated } from '../../proto/chain.ts'
import { Epochs } from '../../proto/charter/epochs.ts'
import { MupibError } from '../../proto/errors.ts'
import { genesisHash } from '../../proto/genesis.ts'
import type { Output } from '../terminal/output.ts'

const explanation = (name: string, validators: number): string =>
  `This is for a store that was lost or is an old copy: it lacks votes that the key of ${name} has signed. With it, ${name} may vote
again once a block is final beyond every view in which the others hold a vote of ${name}. It holds for one start. That is safe while no more than
${faultsTolerated(validators)} of the ${validators} validators lie or have lost their stores; beyond that, two blocks could become final at one height.`

async function confirmed(question: string): Promise<boolean> {
  const terminal = createInterface({ input: process.stdin, output: process.stderr })
  try {
    const answer = await new Promise<string>(resolve => {
      // Ctrl-C and Ctrl-D close it without an answer
      terminal.once('close', () => resolve('')).question(`${question} [y/N] `, resolve)
    })
    return /^y(es)?$/i.test(answer.trim())
  } finally {
    terminal.close()
  }
}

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
  const keys = readOwnKeys(config)
  const database = await openLevelDatabase(config.store, {
    genesisHash: bytesOfHex(genesisHash(genesis)),
    createIfMissing: false,
  })
  try {
    const { name, epoch } = new Roster(new Epochs(genesis, new ChainStore(database).charters()), keys)
    if (!isSuspended(database))
      throw new MupibError('refused', `${name} does not have to rejoin: no other validator missed votes in its store`, {
        hint: 'start it; only if its state is then suspended, stop it and repeat this',
      })
    output.progress(explanation(name, epoch.validators.length))
    if (!output.yes && process.stdin.isTTY === true && !(await confirmed(`Let ${name} rejoin?`)))
      throw new MupibError('refused', 'nothing was changed')
    await database.write([allowRejoin()], { sync: true })
    return { name, rejoin: true }
  } finally {
    await database.close()
  }
}
