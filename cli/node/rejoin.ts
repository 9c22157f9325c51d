// `node rejoin`: the operator allows a store that may have lost votes to vote again, in views beyond all votes that
// others hold of it.
import { createInterface } from 'node:readline'
import { readGenesis, readIdentity } from '../../node/common/runtime/network-files.ts'
import { openLevelDatabase } from '../../node/common/storage/level-database.ts'
import { readValidatorConfig } from '../../node/validator/config.ts'
import { allowRejoin, isSuspended } from '../../node/validator/replica/journal.ts'
import { bytesEqual, bytesOfHex } from '../../proto/bytes.ts'
import { faultsTolerated } from '../../proto/chain.ts'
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
  const { key } = readIdentity(config.key)
  const validator = genesis.validators.find(({ publicKey }) => bytesEqual(publicKey, key.publicKey))
  if (!validator)
    throw new MupibError('bad_config', `the key in ${config.key} is no validator's of this genesis`, {
      hint: 'check that config and genesis belong together',
    })
  const database = await openLevelDatabase(config.store, {
    genesisHash: bytesOfHex(genesisHash(genesis)),
    createIfMissing: false,
  })
  try {
    if (!isSuspended(database))
      throw new MupibError(
        'refused',
        `${validator.name} does not have to rejoin: no other validator missed votes in its store`,
        {
          hint: 'start it; only if its state is then suspended, stop it and repeat this',
        },
      )
    output.progress(explanation(validator.name, genesis.validators.length))
    if (!output.yes && process.stdin.isTTY === true && !(await confirmed(`Let ${validator.name} rejoin?`)))
      throw new MupibError('refused', 'nothing was changed')
    await database.write([allowRejoin()], { sync: true })
  } finally {
    await database.close()
  }
  return { name: validator.name, rejoin: true }
}
