// The genesis file of 4c72fac. This folder reads what that release wrote, and is frozen: it never writes an old format,
// and does not follow changes of today's. It calls today's code only where the fixture's tests would notice a change.

import { readText } from '../../../node/platform/runtime/files.ts'
import { Writer } from '../../../proto/bytes.ts'
import { type Digest, digestOf } from '../../../proto/crypto/hash.ts'
import { defaultLimits, type Genesis, parseGenesis } from '../../../proto/genesis.ts'
import { parseStrictJson } from '../../../proto/json.ts'

export interface OldGenesis {
  /** In today's form, with defaults for the three fields that the file lacks. */
  readonly genesis: Genesis
  /** The old hash, which names the network in everything that was signed. */
  readonly network: Digest
}

const charsMax = 32 * 1024 * 1024

/** Throws `bad_genesis`. */
export function readOldGenesis(path: string): OldGenesis {
  const root = parseStrictJson(readText(path, 'bad_genesis', charsMax), charsMax, 'bad_genesis')
  const file = root.object([
    'format',
    'network',
    'time',
    'timing',
    'limits',
    'authority',
    'roots',
    'validators',
    'members',
  ])
  file.timing.object(['timeoutMs', 'idleMs', 'driftMs'])
  file.limits.object(['proposalRecords', 'clientRecords'])
  const timing = { ...(file.timing.value as object), settlementMs: 86_400_000, paymentMs: 600_000 }
  const limits = { ...defaultLimits, ...(file.limits.value as object) }
  const genesis = parseGenesis(JSON.stringify({ ...(root.value as object), timing, limits }))
  return { genesis, network: hashOf(genesis) }
}

function hashOf({ name, time, timing, limits, authority, roots, validators, members }: Genesis): Digest {
  const writer = new Writer(4096).u32(1).text(name).u64(time)
  writer.u32(timing.timeoutMs).u32(timing.idleMs).u32(timing.driftMs).u32(limits.proposalRecords)
  writer.u32(limits.clientRecords).fixed(authority.publicKey, 32).digest(authority.fingerprint).u16(roots.length)
  for (const root of roots) writer.bytes(root.der)
  writer.u16(validators.length)
  for (const validator of validators) writer.text(validator.name).fixed(validator.publicKey, 32)
  writer.u16(members.length)
  for (const { name, role, certificate, certificateDer, tokenValue } of members) {
    writer.text(name).u8(role === 'bank' ? 2 : 3)
    writer.digest(certificate.fingerprint).fixed(certificate.publicKey, 32)
    writer.u64(certificate.notBefore).u64(certificate.notAfter).bytes(certificateDer).u64(tokenValue)
  }
  return digestOf('genesis', writer.finish())
}

/** Returns the name of a founding member, or the start of any other fingerprint. */
export const memberName = ({ genesis }: OldGenesis, fingerprint: Digest): string =>
  genesis.members.find(({ certificate }) => certificate.fingerprint === fingerprint)?.name ?? fingerprint.slice(0, 16)
