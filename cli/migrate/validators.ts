// Chooses the validator whose ledger the migration follows: the longest one that verifies. A Byzantine validator can
// then only leave blocks out, which the others have.
import { quorumOf } from '../../proto/chain.ts'
import { MupibError } from '../../proto/errors.ts'
import { hasRun, hasStore, type OldParty } from './old/folder.ts'
import { decidedRecords } from './old/ledger.ts'
import { type Reading, readStore } from './old/store.ts'

function countRecords(reading: Reading, party: OldParty): Promise<number> {
  if (!hasStore(reading.old, party)) throw new MupibError('store_missing', 'it has no store')
  return readStore(reading, party, async store => {
    let count = 0
    for await (const _ of decidedRecords(store, reading.old)) count += 1
    return count
  })
}

/** Returns undefined for a network that never ran. Throws `store_missing` if too few validators are left. */
export async function furthestValidator(
  reading: Reading,
  warnings: string[],
  progress: (line: string) => void,
): Promise<OldParty | undefined> {
  const { old, signal } = reading
  const validators = old.parties.filter(({ role }) => role === 'validator')
  const quorum = quorumOf(old.genesis.validators.length)
  const tooFew = (what: string): MupibError =>
    new MupibError('store_missing', `${old.dir} has ${what}`, { hint: 'copy the folders of all hosts there' })
  // the new network could not decide anything with fewer
  if (validators.length < quorum)
    throw tooFew(`the folders of ${validators.length} validators, and ${quorum} are needed`)
  if (!hasRun(old)) return undefined

  const verified: { party: OldParty; records: number }[] = []
  const skipped: string[] = []
  for (const party of validators) {
    progress(`verifying the ledger of ${party.name}`)
    try {
      verified.push({ party, records: await countRecords(reading, party) })
    } catch (error) {
      // a Byzantine store can make its reader fail in any way
      signal.throwIfAborted()
      skipped.push(`the ledger of ${party.name} is skipped: ${(error as Error).message}`)
    }
  }
  // a quorum of validators is honest, and one of them may have lost its store
  const needed = Math.max(1, quorum - 1)
  if (verified.length < needed)
    throw tooFew([`${verified.length} ledger(s) that verify, and ${needed} are needed`, ...skipped].join('\n  '))
  warnings.push(...skipped)
  return verified.sort((a, b) => b.records - a.records)[0]!.party
}
