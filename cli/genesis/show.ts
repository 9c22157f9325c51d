// What a genesis file fixes for good. Partners compare its hash, so that the founder cannot give each another network.
import { dirname, join } from 'node:path'
import { genesisFileOf, statOf } from '../../node/platform/runtime/files.ts'
import { readGenesis } from '../../node/platform/runtime/network-files.ts'
import { toHex } from '../../proto/bytes.ts'
import { checkGenesisCertificates, parseCertificate } from '../../proto/certificates.ts'
import { ruleVersions } from '../../proto/charter/charter.ts'
import { MupibError } from '../../proto/errors.ts'
import { type Genesis, genesisHash } from '../../proto/genesis.ts'
import { type Currency, formatAmount } from '../../proto/money.ts'
import { isoTime } from '../../proto/time.ts'
import { readMember } from '../key/member-file.ts'
import { type Output, pairs, table } from '../terminal/output.ts'

interface Listed {
  readonly name: string
  readonly role: string
  readonly publicKey: string
  /** Of a bank. */
  readonly tokenValue?: bigint
  readonly currency?: Currency | undefined
}

/** Returns every key that genesis trusts. That includes each root, since any of them can certify users and vendors. */
function membersOf({ authority, roots, validators, members, governance }: Genesis): Listed[] {
  const listed = (role: string, name: string, key: Uint8Array): Listed => ({ name, role, publicKey: toHex(key) })
  return [
    ...roots.map(({ der, fingerprint }) => {
      const { name, facts } = parseCertificate(der)
      return listed(fingerprint === authority.fingerprint ? 'authority' : 'root', name, facts.publicKey)
    }),
    ...(governance?.governors ?? []).map(({ name, publicKey }) => listed('governor', name, publicKey)),
    ...validators.map(({ name, publicKey }) => listed('validator', name, publicKey)),
    ...members.map(({ role, name, certificate, certificateDer, tokenValue }) => ({
      ...listed(role, name, certificate.publicKey),
      ...(role === 'bank' && { tokenValue, currency: parseCertificate(certificateDer).currency }),
    })),
  ]
}

/** Returns the name in a partner's member.json. Throws `bad_genesis` unless genesis has that member as it signed itself. */
function checkOwnEntry(members: readonly Listed[], memberFile: string): string {
  const own = readMember(memberFile)
  const found = members.find(({ name, role }) => name === own.name && role === own.role)
  if (found?.publicKey === toHex(own.publicKey) && (own.role !== 'bank' || found.tokenValue === own.tokenValue))
    return own.name
  throw new MupibError('bad_genesis', `this genesis does not have the ${own.role} ${own.name} of ${memberFile}`, {
    hint: 'if you are a founding partner, start nothing, and ask for a genesis that is made from your file',
  })
}

/** Prints a genesis, and checks it against a member.json beside it. Throws `bad_genesis`, `bad_config`. */
export function showGenesis(output: Output, file = genesisFileOf(output.dir)): void {
  const genesis = readGenesis(file)
  checkGenesisCertificates(genesis)
  const { time, timing, limits, governance } = genesis
  const members = membersOf(genesis)
  const memberFile = join(dirname(file), 'member.json')
  const you = statOf(memberFile) && checkOwnEntry(members, memberFile)
  const rules = governance?.rules ?? ruleVersions.first
  const terms = { founded: isoTime(time), rules, threshold: governance?.threshold, ...timing, ...limits }
  const network = genesisHash(genesis)
  output.result({ network, members, terms, you }, () =>
    [
      table(members, [
        { head: 'member', cell: row => (row.name === you ? `${row.name} (you)` : row.name) },
        { head: 'role', cell: row => row.role },
        { head: 'key', cell: row => row.publicKey },
        { head: 'token', cell: row => (row.tokenValue ? formatAmount(row.tokenValue, row.currency) : '') },
      ]),
      pairs(Object.entries(terms)),
      pairs([['network', network]]),
    ].join('\n\n'),
  )
}
