// When a charter is valid. The ledger asks before it accepts one, and every verifier asks again, so a quorum of
// validators alone cannot name its successors.
// CH1 A charter names no name and no key twice, and at least one validator and one governor. The authority in
//     its annex has a key of its own, and a budget there is one that genesis could have.
// CH2 It follows the present epoch by number and digest, comes by its deadline, and does not lower the rules. It has an
//     annex only if rules 4 are in force already.
// CH3 The threshold of the present epoch's governors has signed it. While a network has no governors, the authority
//     and a quorum of the present validators sign in their place.
// CH4 A quorum of its own validators has signed it, including every key that is not a validator's yet.
// CH5 Every signature holds, and is by one of these.
//
// Limit: Until a network has governors, the authority and a quorum of its validators can name any governors they like.
import { bytesEqual, bytesOfHex, toHex } from '../bytes.ts'
import { quorumOf } from '../chain.ts'
import type { Digest } from '../crypto/hash.ts'
import { type SignatureCheck, verify } from '../crypto/keys.ts'
import { peerIdOf } from '../crypto/peer-id.ts'
import { publicKeyFault } from '../crypto/public-key.ts'
import { type Genesis, type GenesisValidator, genesisHash } from '../genesis.ts'
import { limits } from '../limits.ts'
import { isName } from '../records.ts'
import { isoTime } from '../time.ts'
import {
  type Charter,
  charterDigest,
  type Governance,
  type NamedKey,
  ruleVersions,
  type SignedCharter,
} from './charter.ts'

/** What genesis or a charter has put in force. */
export interface Epoch extends Governance {
  readonly network: Digest
  readonly number: number
  /** The digest of its charter, or the genesis hash. */
  readonly digest: Digest
  readonly validators: readonly GenesisValidator[]
  readonly standbys: readonly GenesisValidator[]
  /** The validators' public keys by index. */
  readonly keys: readonly Uint8Array[]
  /** The authority's key, only while there are no governors (CH3). */
  readonly authority: Uint8Array | undefined
}

/** Returns epoch 0. */
export function foundingEpoch(genesis: Genesis): Epoch {
  const { rules = ruleVersions.first, governors = [], threshold = 0 } = genesis.governance ?? {}
  const { validators } = genesis
  const network = genesisHash(genesis)
  const keys = validators.map(({ publicKey }) => publicKey)
  const authority = governors.length === 0 ? genesis.authority.publicKey : undefined
  return { network, number: 0, digest: network, rules, governors, threshold, validators, standbys: [], keys, authority }
}

/** Returns the epoch that a charter begins. */
export function epochOfCharter(charter: Charter): Epoch {
  const { network, rules, governors, threshold } = charter
  const withPeerId = (node: NamedKey): GenesisValidator => ({ ...node, peerId: peerIdOf(node.publicKey) })
  return {
    network,
    number: charter.epoch,
    digest: charterDigest(charter),
    rules,
    governors,
    threshold,
    validators: charter.validators.map(withPeerId),
    standbys: charter.standbys.map(withPeerId),
    keys: charter.validators.map(({ publicKey }) => publicKey),
    authority: undefined,
  }
}

const firstRepeat = (texts: readonly string[]): number => texts.findIndex((text, i) => texts.indexOf(text) < i)

/** Returns why no network can accept a charter (CH1), or undefined. */
export function charterFormFault(charter: Charter): string | undefined {
  const {
    epoch,
    validators,
    standbys,
    governors,
    threshold,
    annex: { authority, clientBytesPerDay = 1 } = {},
  } = charter
  if (epoch < 1 || epoch >= limits.epochs) return `its epoch is not from 1 to ${limits.epochs - 1}`
  if (validators.length === 0) return 'it names no validator'
  if (governors.length === 0) return 'it names no governor'
  if (threshold < 1 || threshold > governors.length)
    return `its threshold is not from 1 to ${governors.length}, the number of its governors`
  const all = [...validators, ...standbys, ...governors]
  if (!all.every(({ name }) => isName(name))) return 'a name is not of lower-case letters, digits, dots and dashes'
  const sameName = all[firstRepeat(all.map(({ name }) => name))]
  if (sameName) return `it names ${sameName.name} twice`
  if (clientBytesPerDay < 1 || clientBytesPerDay > limits.clientBytesPerDay)
    return `its daily budget is not from 1 to ${limits.clientBytesPerDay} bytes`
  if (authority) all.push({ name: 'the authority', publicKey: authority.publicKey })
  const sameKey = all[firstRepeat(all.map(({ publicKey }) => toHex(publicKey)))]
  if (sameKey) return `${sameKey.name} has the key of another`
  const weak = all.find(({ publicKey }) => publicKeyFault(publicKey) !== undefined)
  return weak && `the key of ${weak.name} is not ${publicKeyFault(weak.publicKey)}`
}

/** Returns why a charter cannot follow this epoch in a block of this time (CH2), or undefined. */
export function successionFault(charter: Charter, present: Epoch, time: number): string | undefined {
  if (charter.network !== present.network) return 'it is for another network'
  if (charter.epoch !== present.number + 1)
    return `it is for epoch ${charter.epoch}, and the next one is ${present.number + 1}`
  if (charter.previous !== present.digest) return 'it follows another charter than the present one'
  if (charter.rules < present.rules) return `it goes back from protocol version ${present.rules} to ${charter.rules}`
  if (charter.annex && present.rules < ruleVersions.annexes)
    return `it changes the authority or the budget, which needs protocol version ${ruleVersions.annexes} in force already`
  return time > charter.deadline ? `its deadline passed at ${isoTime(charter.deadline)}` : undefined
}

/** So many of these keys must sign a charter. */
export interface Requirement {
  readonly who: 'governors' | 'authority' | 'present validators' | 'validators' | 'new validators'
  readonly of: readonly NamedKey[]
  readonly needed: number
}

const holds = (list: readonly { readonly publicKey: Uint8Array }[], key: Uint8Array): boolean =>
  list.some(({ publicKey }) => bytesEqual(publicKey, key))

/** Returns whose signatures a charter needs in order to follow this epoch (CH3, CH4). */
export function requirementsOf(charter: Charter, present: Epoch): Requirement[] {
  const approvers: Requirement[] = present.authority
    ? [
        { who: 'authority', of: [{ name: 'authority', publicKey: present.authority }], needed: 1 },
        { who: 'present validators', of: present.validators, needed: quorumOf(present.validators.length) },
      ]
    : [{ who: 'governors', of: present.governors, needed: present.threshold }]
  const newcomers = charter.validators.filter(({ publicKey }) => !holds(present.validators, publicKey))
  return [
    ...approvers,
    { who: 'validators', of: charter.validators, needed: quorumOf(charter.validators.length) },
    ...(newcomers.length > 0 ? [{ who: 'new validators', of: newcomers, needed: newcomers.length } as const] : []),
  ]
}

/** Returns those of a requirement's keys for which the charter has a signature. */
export const signersOf = ({ signatures }: SignedCharter, { of }: Requirement): NamedKey[] =>
  of.filter(({ publicKey }) => holds(signatures, publicKey))

/** Returns why a signature does not belong on the charter (CH5), or undefined. It ignores missing ones. */
export function signatureFault(
  signed: SignedCharter,
  present: Epoch,
  check: SignatureCheck = verify,
): string | undefined {
  const entitled = requirementsOf(signed.charter, present).flatMap(({ of }) => of)
  const message = bytesOfHex(charterDigest(signed.charter))
  for (const { publicKey, signature } of signed.signatures) {
    const signer = entitled.find(each => bytesEqual(each.publicKey, publicKey))
    if (!signer) return `the key ${toHex(publicKey)} has no say in it`
    if (!check('charterSignature', message, publicKey, signature))
      return `the signature of ${signer.name} does not hold`
  }
  return undefined
}

/** Says which signatures the charter still lacks (CH3, CH4); undefined if none. It does not check those that it has. */
export function missingSignatures(signed: SignedCharter, present: Epoch): string | undefined {
  for (const requirement of requirementsOf(signed.charter, present)) {
    const { length } = signersOf(signed, requirement)
    if (length < requirement.needed)
      return `it has ${length} of the ${requirement.needed} signatures that it needs of the ${requirement.who}`
  }
  return undefined
}

/** Returns why a block of this time may not end the present epoch with this charter, or undefined if it may. */
export function approvalFault(
  signed: SignedCharter,
  present: Epoch,
  time: number,
  check: SignatureCheck = verify,
): string | undefined {
  // The checks that cost no curve arithmetic come first.
  return (
    successionFault(signed.charter, present, time) ??
    missingSignatures(signed, present) ??
    signatureFault(signed, present, check) ??
    charterFormFault(signed.charter)
  )
}
