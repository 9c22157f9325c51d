// `charter draft`: learns the present epoch from the validators, and makes the next charter out of what should change.
import { silentMs } from '../../node/platform/http/client.ts'
import { charterFormFault, type Epoch } from '../../proto/charter/approval.ts'
import type { NamedKey } from '../../proto/charter/charter.ts'
import { type CharterChanges, nextCharter } from '../../proto/charter/draft.ts'
import type { Epochs } from '../../proto/charter/epochs.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Genesis } from '../../proto/genesis.ts'
import { limits } from '../../proto/limits.ts'
import { type Governor, type Member, readMember } from '../key/member-file.ts'
import { type Asked, addressesOf } from '../node/status.ts'
import { epochsAt } from '../verify/charters.ts'
import { annexFault } from './annex.ts'
import type { Draft } from './charter-file.ts'
import { roleWords } from './show.ts'

/** Asks the validators for their charters, and returns the longest chain that holds. Throws `unreachable`. */
export async function fetchEpochs(genesis: Genesis, asked: Asked): Promise<Epochs> {
  const results = await Promise.allSettled(
    addressesOf(asked).map(http => epochsAt(http, genesis, { limitMs: silentMs })),
  )
  const chains = results.flatMap(result => (result.status === 'fulfilled' ? [result.value] : []))
  const [longest] = chains.sort((a, b) => b.present.number - a.present.number)
  if (longest) return longest
  const cause = (results[0] as PromiseRejectedResult).reason as Error
  throw new MupibError('unreachable', `no validator shows the charters of this network: ${cause.message}`, {
    hint: 'check that they run, and that they are of this genesis',
    cause,
  })
}

/** Makes the charter that follows the present epoch. Throws `bad_charter`. */
export function createDraft(epochs: Epochs, changes: CharterChanges, deadline: number): Draft {
  const { present } = epochs
  const charter = nextCharter(present, changes, deadline)
  if (charter.governors.length === 0 && present.authority)
    throw new MupibError('bad_charter', 'the first charter of this network has to name its governors', {
      hint: 'each makes a key with "mupib key create NAME --role governor"; name their member.json files with --add',
    })
  const tooMany = (['validators', 'standbys', 'governors'] as const).find(list => charter[list].length > limits[list])
  const fault =
    (tooMany && `it has more than ${limits[tooMany]} ${roleWords[tooMany]}s`) ??
    (charter.rules < present.rules
      ? `the protocol version never goes back, and the network has version ${present.rules}`
      : undefined) ??
    charterFormFault(charter) ??
    annexFault(charter, epochs)
  if (fault) throw new MupibError('bad_charter', `this would be no valid charter: ${fault}`)
  return { charter, signatures: [], epochs }
}

/** What the options of `charter draft` ask for. `add` and `rekey` name files that `key create` wrote. */
export interface Edits {
  readonly add?: readonly string[]
  readonly rekey?: readonly string[]
  readonly promote?: readonly string[]
  readonly remove?: readonly string[]
  readonly threshold?: number
  readonly rules?: number
}

function readApplicant(file: string): Member | Governor {
  const applicant = readMember(file)
  if (applicant.role === 'validator' || applicant.role === 'governor') return applicant
  throw new MupibError('wrong_role', `${file} is the file of the ${applicant.role} ${applicant.name}`, {
    hint: 'banks and auditors join by "mupib authority admit"',
  })
}

/** Returns the list that has this name, and the place in it. Throws `not_found`. */
function find(name: string, what: string, ...lists: NamedKey[][]): { list: NamedKey[]; at: number } {
  const list = lists.find(each => each.some(entry => entry.name === name))
  if (list) return { list, at: list.findIndex(entry => entry.name === name) }
  const names = lists.flat().map(entry => entry.name)
  throw new MupibError('not_found', `${name} is no ${what}`, { hint: `there are: ${names.join(', ') || 'none'}` })
}

/** Applies edits to the present lists. Throws `not_found`, `name_taken`, `wrong_role`, and what `readMember` throws. */
export function changesOf(present: Epoch, edits: Edits): CharterChanges {
  const validators: NamedKey[] = [...present.validators]
  const standbys: NamedKey[] = [...present.standbys]
  const governors: NamedKey[] = [...present.governors]
  for (const name of edits.remove ?? []) {
    const { list, at } = find(name, 'validator, non-voting node or governor', validators, standbys, governors)
    list.splice(at, 1)
  }
  for (const name of edits.promote ?? [])
    validators.push(...standbys.splice(find(name, 'non-voting node', standbys).at, 1))
  for (const applicant of (edits.rekey ?? []).map(readApplicant)) {
    const { name, role } = applicant
    const { list, at } = role === 'governor' ? find(name, role, governors) : find(name, role, validators, standbys)
    list[at] = applicant
  }
  for (const applicant of (edits.add ?? []).map(readApplicant)) {
    if ([...validators, ...standbys, ...governors].some(({ name }) => name === applicant.name))
      throw new MupibError('name_taken', `${applicant.name} is there already`, { hint: '--rekey gives it a new key' })
    ;(applicant.role === 'governor' ? governors : standbys).push(applicant)
  }
  const majority = Math.floor(governors.length / 2) + 1
  const threshold = edits.threshold ?? (present.authority ? majority : present.threshold)
  return { validators, standbys, governors, threshold, rules: edits.rules ?? present.rules }
}
