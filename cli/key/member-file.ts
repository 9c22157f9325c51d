// member.json: what a member or a governor gives to whoever creates a genesis or drafts a charter. The key never leaves
// its owner's machine.
import { isIP } from 'node:net'
import { parsePublicKey, readJson } from '../../node/platform/runtime/files.ts'
import { amount, hex, oneOf, name as partyName } from '../../node/platform/runtime/settings/readers.ts'
import { derived, readAll, required, type SettingReader } from '../../node/platform/runtime/settings/table.ts'
import { fromHex, toHex, Writer } from '../../proto/bytes.ts'
import { type SigningKey, sign, signatureBytes, verify } from '../../proto/crypto/keys.ts'
import { peerIdOf } from '../../proto/crypto/peer-id.ts'
import { MupibError } from '../../proto/errors.ts'
import { FieldReader } from '../../proto/field-reader.ts'
import { toJson } from '../../proto/formatting.ts'

export const memberRoles = ['validator', 'bank', 'auditor'] as const
export type MemberKind = (typeof memberRoles)[number]

/** Where to reach a member. */
export interface Host {
  /** A host name or an address, IPv6 without brackets. */
  readonly name: string
  readonly port: number
}

export interface Member {
  readonly name: string
  readonly role: MemberKind
  readonly host: Host
  /** Value of each of a bank's tokens, in minor units; 0 for others. */
  readonly tokenValue: bigint
  readonly publicKey: Uint8Array
}

/** Approves charters, and runs no service. */
export interface Governor {
  readonly name: string
  readonly role: 'governor'
  readonly publicKey: Uint8Array
}

/** Default ports: for other nodes at validators, for HTTP at banks and auditors. */
export const defaultPorts: Readonly<Record<MemberKind, number>> = { validator: 4001, bank: 4081, auditor: 4082 }

const hostForm = /^(?=.{1,253}$)[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?(\.[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?)*$/

/** Reads HOST, HOST:PORT or [IPV6]:PORT. Throws `usage`. */
export function parseHost(text: string, defaultPort: number): Host {
  const match = /^(?:\[([0-9a-fA-F:]+)\]|([^:]+))(?::(\d{1,5}))?$/.exec(text)
  const name = match?.[1] ?? match?.[2] ?? ''
  const port = match?.[3] === undefined ? defaultPort : Number(match[3])
  if (!match || port < 1 || port > 65_535 || (isIP(name) === 0 && !hostForm.test(name)))
    throw new MupibError('usage', `"${text}" is no host`, {
      hint: 'a name or an address, with a port if it is not the usual one: a.example.org, 10.0.0.2, [fd00::3]:4005',
    })
  return { name, port }
}

/** Formats a host for URLs and for `parseHost`. */
export const hostText = ({ name, port }: Host): string => `${isIP(name) === 6 ? `[${name}]` : name}:${port}`

/** Returns a node's entry in peers.json. It names the key, so that it also serves whoever knows no charter with that key yet. */
export function nodeAddress({ name, port }: Host, publicKey: Uint8Array): string {
  const protocol = { 0: 'dns', 4: 'ip4', 6: 'ip6' }[isIP(name)]
  return `/${protocol}/${name}/tcp/${port}/p2p/${peerIdOf(publicKey)}`
}

function signedBytes(member: Member | Governor): Uint8Array {
  const writer = new Writer(256).text(member.name).text(member.role)
  if (member.role !== 'governor') writer.text(hostText(member.host)).u64(member.tokenValue)
  return writer.fixed(member.publicKey, 32).finish()
}

/** Returns the file's text, signed with the member's key, so that nobody can register somebody else's key. */
export function memberToText(member: Member | Governor, key: SigningKey): string {
  const signature = toHex(sign('member', signedBytes(member), key))
  const host = member.role === 'governor' ? {} : { host: hostText(member.host) }
  return `${toJson({ ...member, ...host, signature }, 2)}\n`
}

/** Declares a key that a governor's file lacks. */
const ofService = <T>(read: SettingReader<T>, meaning: string) =>
  derived(
    (fields, key, origin) => (fields.raw('role') === 'governor' ? undefined : read(fields, key, origin)),
    'required, but a governor has none',
    meaning,
  )

const readHost: SettingReader<Host> = (fields, key) =>
  parseHost(fields.text(key), defaultPorts[fields.oneOf('role', memberRoles)])

export const memberFileKeys = {
  name: required(partyName, "the member's name"),
  role: required(oneOf([...memberRoles, 'governor']), '`validator`, `bank`, `auditor` or `governor`'),
  publicKey: required((fields, key, { file }) => parsePublicKey(fields.text(key), `${file}: ${key}`), 'its key'),
  host: ofService(readHost, 'where others reach it, as `HOST:PORT`'),
  tokenValue: ofService(amount, 'the amount that one token of a bank is worth; `"0"` for others'),
  signature: required(hex(signatureBytes), 'by that key, over the other fields'),
}

/** Reads a member's file. Throws `bad_input` with the field, and `bad_signature` if it was changed. */
export function readMember(file: string): Member | Governor {
  const fields = new FieldReader(readJson(file, 'bad_input'), file, 'bad_input')
  const { name, role, host, tokenValue, publicKey, signature } = readAll(memberFileKeys, fields, { file })
  const member =
    role === 'governor' ? { name, role, publicKey } : { name, role, host: host!, tokenValue: tokenValue!, publicKey }
  if (!verify('member', signedBytes(member), publicKey, fromHex(signature)))
    throw new MupibError('bad_signature', `${file} is not as its member signed it`, { hint: 'ask for the file again' })
  return member
}
