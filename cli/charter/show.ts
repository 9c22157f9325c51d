// What the commands of `charter` print: an epoch, or what a charter would change and who has signed it.
import { bytesEqual, toHex } from '../../proto/bytes.ts'
import { faultsTolerated } from '../../proto/chain.ts'
import { type Epoch, epochOfCharter, requirementsOf, signersOf } from '../../proto/charter/approval.ts'
import type { NamedKey } from '../../proto/charter/charter.ts'
import type { Epochs } from '../../proto/charter/epochs.ts'
import { isoTime } from '../../proto/time.ts'
import { pairs, table } from '../terminal/output.ts'
import { annexChanges } from './annex.ts'
import { type Draft, namedKeysToJson } from './charter-file.ts'

export const roleWords = { validators: 'validator', standbys: 'non-voting node', governors: 'governor' } as const
type List = keyof typeof roleWords
const listNames = Object.keys(roleWords) as List[]

export interface ShownEpoch extends Readonly<Record<List, ReturnType<typeof namedKeysToJson>>> {
  readonly epoch: number
  readonly digest: string
  readonly rules: number
  readonly threshold: number
}

export interface ShownDraft extends ShownEpoch {
  readonly deadline: string
  /** One sentence for each difference from the present epoch. */
  readonly changes: readonly string[]
  readonly signatures: readonly {
    readonly of: string
    readonly needed: number
    readonly signed: readonly string[]
    readonly unsigned: readonly string[]
  }[]
  /** True once no signature is missing. */
  readonly complete: boolean
}

export const shownEpoch = ({
  number,
  digest,
  rules,
  validators,
  standbys,
  governors,
  threshold,
}: Epoch): ShownEpoch => ({
  epoch: number,
  digest,
  rules,
  validators: namedKeysToJson(validators),
  standbys: namedKeysToJson(standbys),
  governors: namedKeysToJson(governors),
  threshold,
})

const rolesIn = (epoch: Epoch): Map<string, NamedKey & { readonly role: string }> =>
  new Map(
    listNames.flatMap(list => epoch[list].map(entry => [entry.name, { ...entry, role: roleWords[list] }] as const)),
  )

function changesBetween(present: Epoch, next: Epoch): string[] {
  const [before, after] = [rolesIn(present), rolesIn(next)]
  const changes: string[] = []
  for (const [name, { role, publicKey }] of after) {
    const old = before.get(name)
    if (old?.role !== role) changes.push(`${name} becomes a ${role}`)
    if (old && !bytesEqual(old.publicKey, publicKey)) changes.push(`${name} gets a new key`)
  }
  for (const [name, { role }] of before) if (!after.has(name)) changes.push(`${name} is no ${role} any more`)
  if (next.rules !== present.rules) changes.push(`protocol version ${next.rules} replaces version ${present.rules}`)
  if (next.threshold !== present.threshold) changes.push(`later charters need ${next.threshold} of the governors`)
  const [was, will] = [present, next].map(({ validators }) => faultsTolerated(validators.length))
  if (will !== was) changes.push(`the ledger tolerates ${will} faulty validator(s) instead of ${was}`)
  return changes
}

export function shownDraft(draft: Draft): ShownDraft {
  const { present } = draft.epochs
  const next = epochOfCharter(draft.charter)
  const signatures = requirementsOf(draft.charter, present).map(requirement => {
    const signed = signersOf(draft, requirement).map(({ name }) => name)
    const unsigned = requirement.of.map(({ name }) => name).filter(name => !signed.includes(name))
    return { of: requirement.who, needed: requirement.needed, signed, unsigned }
  })
  return {
    ...shownEpoch(next),
    deadline: isoTime(draft.charter.deadline),
    changes: [...changesBetween(present, next), ...annexChanges(draft.charter.annex ?? {}, draft.epochs)],
    signatures,
    complete: signatures.every(({ signed, needed }) => signed.length >= needed),
  }
}

/** Returns what the annexes so far have put in force. */
export const shownAnnexes = ({
  roots,
  clientBytesPerDay,
}: Epochs): { authority: string; clientBytesPerDay: number } => ({
  authority: toHex(roots.present.publicKey),
  clientBytesPerDay,
})

export function epochText(shown: ShownEpoch, more: readonly (readonly [string, string])[] = []): string {
  const { epoch, digest, rules, threshold, governors } = shown
  const approval =
    governors.length > 0 ? `${threshold} of ${governors.length} governors` : 'the authority and a quorum of validators'
  const rows = listNames.flatMap(list => shown[list].map(entry => ({ ...entry, role: roleWords[list] })))
  return [
    pairs([['epoch', epoch], ['digest', digest], ['protocol version', rules], ['next charter by', approval], ...more]),
    table(rows, [
      { head: 'name', cell: row => row.name },
      { head: 'role', cell: row => row.role },
      { head: 'public key', cell: row => row.publicKey },
    ]),
  ].join('\n\n')
}

export function draftText(shown: ShownDraft): string {
  const changes = shown.changes.length > 0 ? shown.changes : ['nothing but the epoch changes']
  return [
    epochText(shown, [['deadline', shown.deadline]]),
    changes.map(change => `* ${change}`).join('\n'),
    table(shown.signatures, [
      { head: 'signatures of', cell: row => row.of },
      { head: 'has', cell: row => `${row.signed.length} of ${row.needed}` },
      { head: 'signed', cell: row => row.signed.join(' ') || '-' },
      { head: 'not signed', cell: row => row.unsigned.join(' ') || '-' },
    ]),
    shown.complete ? 'it is complete: "mupib charter submit" hands it to the ledger' : 'signatures are missing',
  ].join('\n\n')
}
