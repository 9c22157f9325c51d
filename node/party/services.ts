// services.json: the addresses of a network's services by name: {"bank": "http://127.0.0.1:4100", "auditor":
// "http://…"}. A service with a standby has a list of addresses. Looked at for every call, so that a service that moved is found.
//
// Limit: 200 new connections at once delay a bank, an auditor or a till by up to 0.6 s, and 200 replies in tiny chunks
// delay a till about as long. Open connections cost under 40 MB, but 1,700 that send refused bodies byte by byte cost
// 180 MB.
//
// Limit: A dozen users with many open requests can limit every other user of a service to 8 requests and 64 KiB, and
// some 140 can keep all users out. A till can still have 128 requests and 2 MiB open there, or less if other tills are
// busy. A stranger with many addresses can likewise crowd out unsigned requests, such as `/status` and `/dismissals`.
import { MupibError } from '../../proto/errors.ts'
import type { Role } from '../../proto/records.ts'
import type { Peer } from '../platform/http/client.ts'
import { onlyAt, ownerAmong } from '../platform/http/failover.ts'
import { servicesIn } from './services-file.ts'

const namesMax = 10

/** Lists names for a hint. */
export const someOf = (names: readonly string[]): string =>
  [...names.slice(0, namesMax), ...(names.length > namesMax ? ['…'] : [])].join(', ')

/** Callers sign the path of a request as the service sees it, so a service's address can have no path of its own. */
export const isServiceAddress = (entry: unknown): entry is string =>
  typeof entry === 'string' && /^https?:\/\/[^/]+\/?$/.test(entry) && URL.canParse(entry)

/** Finds a service by its name. Throws `unreachable` if its address is unknown, `bad_config` if the file is damaged. */
export function serviceNamed(servicesFile: string, name: string, role: Role): Peer {
  const listed = servicesIn(servicesFile)
  const entry = listed[name]
  if (isServiceAddress(entry)) return { base: onlyAt(entry), name, role }
  if (Array.isArray(entry) && entry.length > 0 && entry.every(isServiceAddress))
    return { base: ownerAmong(entry), name, role }
  throw new MupibError('unreachable', `no address of the ${role} ${name} is known`, {
    hint: `${servicesFile} lists ${someOf(Object.keys(listed)) || 'nobody'}; an address belongs there as http://HOST:PORT without a path`,
  })
}
