// The JSON fields that commands of release 4c72fac printed, added to what they print today. Commands that pass on the
// answer of a service get theirs from that service.
import { type Json, plain } from '../../proto/formatting.ts'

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

/** `testnet generate` listed its validators by their hosts, and named the folders of its one bank and one auditor. */
function addHosts(generated: unknown): unknown {
  const { members } = generated as { members: readonly Json[] }
  const withRole = (wanted: string): Json[] => members.filter(({ role }) => role === wanted)
  return {
    ...(generated as Json),
    hosts: withRole('validator').map(({ host, name, folder }) => ({ host, validator: name, folder })),
    bank: withRole('bank')[0]?.folder,
    auditor: withRole('auditor')[0]?.folder,
  }
}

/** By a command, or by its whole group. */
const completions = new Map([
  ['user', alsoNamed({ authorization: 'ruling' })],
  ['channel', alsoNamed({ channel: 'session', status: 'standing' })],
  ['verify', completeTransaction],
  ['testnet generate', addHosts],
])

/** Returns the result of a command with its former fields. */
export function withFormerFields(group: string, command: string, result: unknown): unknown {
  const complete = completions.get(`${group} ${command}`) ?? completions.get(group)
  return complete ? complete(plain(result)) : result
}
