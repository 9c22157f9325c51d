// Changes of validators in a test network. A node is given by its key's name: `v4` is the first key of v4, and `v4#2` another.
import { fromHex } from '../../proto/bytes.ts'
import type { Annex } from '../../proto/charter/annex.ts'
import { requirementsOf } from '../../proto/charter/approval.ts'
import { type NamedKey, signCharter, withSignatures } from '../../proto/charter/charter.ts'
import { charterRecord, nextCharter } from '../../proto/charter/draft.ts'
import { Epochs } from '../../proto/charter/epochs.ts'
import type { SigningKey } from '../../proto/crypto/keys.ts'
import type { CharterRecord, SignedRecord } from '../../proto/records.ts'
import type { RunningValidator } from '../validator/validator.ts'
import { dayMs, keyOf, type TestNetwork } from './network.ts'
import { RawClient } from './peers.ts'
import { until } from './waiting.ts'

/** What is left out stays as it is. */
export interface Change {
  readonly validators?: readonly string[]
  readonly standbys?: readonly string[]
  readonly rules?: number
  readonly deadline?: number
  readonly annex?: Annex
}

/** Submits charters. No test may use a client with this member's key at the same time. */
const submitter = 'mallory-bank'

const namedKey = (key: string): NamedKey => ({ name: key.split('#')[0]!, publicKey: keyOf(key).publicKey })

function signingKeyOf({ name, publicKey }: NamedKey): SigningKey {
  const keys = [name, ...[2, 3, 4].map(generation => `${name}#${generation}`)].map(keyOf)
  return keys.find(key => Buffer.compare(key.publicKey, publicKey) === 0)!
}

/** Returns a running validator of the newest epoch. */
function foremost(net: TestNetwork): RunningValidator {
  const rank = ({ epoch, state }: Record<string, unknown>): number => 2 * Number(epoch) + Number(state === 'voting')
  return net.running().sort((a, b) => rank(b.status()) - rank(a.status()))[0]!
}

/** Returns the charters that the network has accepted, checked against genesis. */
export async function epochsOfNetwork(net: TestNetwork): Promise<Epochs> {
  const { charters } = (await (await fetch(`${foremost(net).http}/charters`)).json()) as { charters: string[] }
  return new Epochs(
    net.genesis,
    charters.map(hex => fromHex(hex)),
  )
}

/** Returns the next charter with every signature that counts. Its one governor has the key `governor`. */
export function approvedCharter({ genesis, present }: Epochs, change: Change): SignedRecord<CharterRecord> {
  const { validators, standbys, annex, rules = present.rules, deadline = Date.now() + dayMs } = change
  const lists = {
    validators: validators?.map(namedKey) ?? present.validators,
    standbys: standbys?.map(namedKey) ?? present.standbys,
    ...(annex && { annex }),
  }
  const charter = nextCharter(present, { ...lists, rules, governors: [namedKey('governor')], threshold: 1 }, deadline)
  const signers = requirementsOf(charter, present).flatMap(({ of }) => of)
  const signatures = signers.map(signer => signCharter(charter, signingKeyOf(signer)))
  const { certificate } = genesis.members.find(({ name }) => name === submitter)!
  return charterRecord(
    withSignatures({ charter, signatures: [] }, signatures),
    certificate.fingerprint,
    keyOf(submitter),
  )
}

/** Hands a charter to one validator, which passes it on. Throws if the validator refuses it. */
export async function submitCharter(net: TestNetwork, signed: SignedRecord, to = foremost(net)): Promise<void> {
  const client = await RawClient.open(net, submitter, to)
  try {
    await until(() => client.ups > 0)
    await client.hand(signed, false)
  } finally {
    await client.close()
  }
}

/** Has the network accept the next charter. Resolves with its epoch once a node has begun it. */
export async function changeValidators(net: TestNetwork, change: Change): Promise<number> {
  const signed = approvedCharter(await epochsOfNetwork(net), change)
  const { epoch } = signed.record.charter
  await submitCharter(net, signed)
  await until(() => net.running().some(node => Number(node.status().epoch) >= epoch))
  return epoch
}
