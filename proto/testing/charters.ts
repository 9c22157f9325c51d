// Charters for tests: signed by named keys, and certified as if a ledger had accepted them.
import { toHex } from '../bytes.ts'
import type { Certificate } from '../certificates.ts'
import { createBlock, encodeHeader, outcomeOf, quorumOf, signVote } from '../chain.ts'
import type { Annex } from '../charter/annex.ts'
import { type Epoch, requirementsOf } from '../charter/approval.ts'
import { type Charter, type NamedKey, type SignedCharter, signCharter, withSignatures } from '../charter/charter.ts'
import { charterRecord } from '../charter/draft.ts'
import { encodeCertifiedCharter } from '../charter/epochs.ts'
import { Roots } from '../charter/roots.ts'
import { zeroDigest } from '../crypto/hash.ts'
import { merkleRoot } from '../crypto/merkle.ts'
import { encodeFinality } from '../finality.ts'
import { createRootCertificate } from '../issuing.ts'
import type { SignedRecord } from '../records.ts'
import { encodeRecordVerdict, type Refusal, recordLeafHash } from '../verdict.ts'
import { firstViewOf } from '../views.ts'
import type { RecordAnswer } from '../wire/client-messages.ts'
import { digestOfName, keyOf, start } from './fixtures.ts'

/** Returns entries of a charter's list whose keys are `keyOf` their names. */
export const named = (...names: readonly string[]): NamedKey[] =>
  names.map(name => ({ name, publicKey: keyOf(name).publicKey }))

export const signedBy = (charter: Charter, ...names: readonly string[]): SignedCharter =>
  withSignatures(
    { charter, signatures: [] },
    names.map(name => signCharter(charter, keyOf(name))),
  )

/** Signs with everybody who has a say. */
export const signedByAll = (charter: Charter, present: Epoch): SignedCharter =>
  signedBy(charter, ...requirementsOf(charter, present).flatMap(({ of }) => of.map(({ name }) => name)))

export interface Certifying {
  readonly height?: number
  /** Of the block; that of the certificate is the same, unless `certifiedIn` is given. */
  readonly view?: number
  readonly certifiedIn?: number
  readonly refusal?: Refusal
}

/** Returns the answer to a record that is alone in a block, finalized by the first quorum of an epoch's validators. */
export function answerBy(epoch: Epoch, { record, digest }: SignedRecord, options: Certifying = {}): RecordAnswer {
  const { network } = epoch
  const {
    height = 10 * (epoch.number + 1),
    view = firstViewOf(epoch.number) + 7,
    certifiedIn = view,
    refusal,
  } = options
  const { kind, signer, number } = record
  const none = { user: undefined, channel: undefined, transactions: 0, transactionsRoot: zeroDigest }
  const recordLeaf = encodeRecordVerdict({ record: digest, kind, signer, number, refusal, ...none })
  const roots = {
    verdictRoot: toHex(merkleRoot([recordLeafHash(recordLeaf)])),
    stateRoot: digestOfName('state'),
    historyRoot: digestOfName('history'),
  }
  const block = createBlock({ network, height, view, parent: zeroDigest, parentOutcome: zeroDigest, time: start }, [
    digest,
  ])
  const outcome = outcomeOf(roots.verdictRoot, roots.stateRoot, roots.historyRoot)
  const ballot = { kind: 'finalize', view: certifiedIn, digest: block.digest, outcome } as const
  const signatures = epoch.validators
    .slice(0, quorumOf(epoch.validators.length))
    .map(({ name }, index) => ({ signer: index, signature: signVote(network, ballot, index, keyOf(name)).signature }))
  const finality = encodeFinality({ steps: [], certificate: { ...ballot, signatures } })
  const place = { leafIndex: 0, leafCount: 1, path: [] }
  return { header: encodeHeader(block.header), ...roots, recordLeaf, ...place, transactionLeaves: [], finality }
}

/** Returns the certified charter that these validators would give for a signed one, valid or not. */
export function certifiedBy(epoch: Epoch, signed: SignedCharter, options?: Certifying): Uint8Array {
  const record = charterRecord(signed, digestOfName('bank'), keyOf('bank'))
  return encodeCertifiedCharter(record.bytes, answerBy(epoch, record, options))
}

/** Returns the roots of a network that has only this one. */
export const rootsOf = ({ facts, der }: Certificate): Roots =>
  new Roots({ authority: facts, roots: [{ ...facts, der }] })

/** Returns the annex that makes a key the authority, under a root of this name. */
export async function authorityNamed(
  name: string,
  formerUntil: number,
  key = keyOf(name),
): Promise<Required<Pick<Annex, 'authority'>>> {
  const { der } = await createRootCertificate({
    name,
    key,
    notBefore: start,
    notAfter: start + 1e12,
    serialNumber: '42',
  })
  return { authority: { root: der, publicKey: key.publicKey, formerUntil } }
}
