// services.json: the addresses of a network's services by name: {"bank": "http://127.0.0.1:4100", "auditor":
// "http://…"}. A service with a standby has a list of addresses. Looked at for every call, so that a service that moved is found.
import { MupibError } from '../../../proto/errors.ts'
import type { Role } from '../../../proto/records.ts'
import type { Peer } from '../http/client.ts'
import { onlyAt, ownerAmong } from '../http/failover.ts'
import { servicesIn } from './services-file.ts'

const namesMax = 10

/** Lists names for a hint. */
export const someOf = (names: readonly string[]): string =>
  [...names.slice(0, namesMax), ...(names.length > namesMax ? ['…'] : [])].join(', ')

const isAddress = (entry: unknown): entry is string =>
  typeof entry === 'string' && /^https?:\/\/[^/]+\/?$/.test(entry) && URL.canParse(entry)

/** Finds a service by its name. Throws `unreachable` if its address is unknown, `bad_config` if the file is damaged. */
export function serviceNamed(servicesFile: string, name: string, role: Role): Peer {
  const listed = servicesIn(servicesFile)
  const entry = listed[name]
  if (isAddress(entry)) return { base: onlyAt(entry), name, role }
  if (Array.isArray(entry) && entry.length > 0 && entry.every(isAddress)) return { base: ownerAmong(entry), name, role }
  throw new MupibError('unreachable', `no address of the ${role} ${name} is known`, {
    hint: `${servicesFile} lists ${someOf(Object.keys(listed)) || 'nobody'}; an address belongs there as http://HOST:PORT without a path`,
  })
}
