// The charters of a consensus simulation. The authority submits each one as soon as its epoch has begun somewhere.
import type { Submitted } from '../../../consensus/invariants/epochs.ts'
import type { Epoch } from '../../../proto/charter/approval.ts'
import { signCharter, withSignatures } from '../../../proto/charter/charter.ts'
import { charterRecord, nextCharter } from '../../../proto/charter/draft.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import type { SignedRecord } from '../../../proto/records.ts'
import { epochMs } from '../../simulated/scheduler.ts'
import { authorityFingerprint, governance, governorsNamed, keyOf, nodeKeyOf, privateKeyOf } from './network.ts'
import type { CharterStep } from './scenario.ts'

type Lists = Pick<CharterStep, 'validators' | 'standbys' | 'rekeyed'>

const deadline = epochMs + 86_400_000

export class Charters {
  /** By the digest of their record. */
  readonly submitted = new Map<Digest, Submitted>()

  /** Signs the charter that follows an epoch. A usurper's lacks the approval that it needs. */
  sign(present: Epoch, { validators, standbys, rekeyed }: Lists, usurper?: CharterStep['usurper']): SignedRecord {
    const named = (node: number) => ({ name: `v${node}`, publicKey: nodeKeyOf(node, rekeyed.includes(node)).publicKey })
    const governors = usurper === 'self-approved' ? governorsNamed('usurper') : governance.governors
    const lists = { validators: validators.map(named), standbys: standbys.map(named) }
    const charter = nextCharter(present, { ...governance, governors, ...lists }, deadline)
    const entitled = present.authority
      ? [{ publicKey: present.authority }, ...present.validators]
      : present.governors.slice(0, present.threshold)
    const approvers = usurper === 'self-approved' ? governors : entitled.slice(usurper ? 1 : 0)
    const signatures = [...approvers, ...charter.validators].map(({ publicKey }) =>
      signCharter(charter, privateKeyOf(publicKey)),
    )
    const signed = withSignatures({ charter, signatures: [] }, signatures)
    const record = charterRecord(signed, authorityFingerprint, keyOf('authority'))
    this.submitted.set(record.digest, { epoch: charter.epoch, isApproved: usurper === undefined })
    return record
  }

  /** Returns a step's charter, then its rival and its usurper if it has them. */
  signAll(present: Epoch, step: CharterStep): SignedRecord[] {
    const { validators, standbys, rival, usurper } = step
    const others = [...validators, ...standbys].filter(node => !rival?.includes(node))
    return [
      this.sign(present, step),
      ...(rival ? [this.sign(present, { ...step, validators: rival, standbys: others })] : []),
      ...(usurper ? [this.sign(present, step, usurper)] : []),
    ]
  }
}
