// The JSON fields that commands of release 4c72fac printed, added to what they print today. Commands that pass on the
// answer of a service get theirs from that service.
import { type Json, plain } from '../shared/output.ts'

const isObject = (value: unknown): value is Json => typeof value === 'object' && value !== null

/** Creates a function that gives each renamed field its former name too, at any depth. */
function alsoNamed(formerNames: Readonly<Record<string, string>>): (value: unknown) => unknown {
  const add = (value: unknown): unknown => {
    if (!isObject(value)) return value
    for (const inner of Object.values(value)) add(inner)
    for (const [name, former] of Object.entries(formerNames)) if (name in value) value[former] = value[name]
    return value
  }
  return add
}

/** A verdict does not say whether validators looked at the holder's signature, so `holder` is always `unchecked`. */
function completeTransaction(verified: unknown): unknown {
  if (!isObject(verified) || !isObject(verified.transaction) || !isObject(verified.record)) return verified
  return { ...verified, transaction: { record: verified.record.digest, holder: 'unchecked', ...verified.transaction } }
}

const byGroup = new Map([
  ['user', alsoNamed({ authorization: 'ruling' })],
  ['channel', alsoNamed({ channel: 'session', status: 'standing' })],
  ['verify', completeTransaction],
])

/** Returns the result of a command of this group with its former fields. */
export const withFormerFields = (group: string, result: unknown): unknown =>
  byGroup.get(group)?.(plain(result)) ?? result
