// Plays the changes of validators in a schedule: submits each charter, and has faults and retired keys meet its seal.

import type { Submitted } from '../../../consensus/invariants/epochs.ts'
import type { Observed } from '../../../consensus/invariants/invariant.ts'
import type { Epoch } from '../../../proto/charter/approval.ts'
import { signCharter, withSignatures } from '../../../proto/charter/charter.ts'
import { charterRecord, nextCharter } from '../../../proto/charter/draft.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import type { SignedRecord } from '../../../proto/records.ts'
import { epochOfView } from '../../../proto/views.ts'
import { epochMs } from '../../simulated/scheduler.ts'
import { Boundary } from './boundary.ts'
import { authorityFingerprint, governance, governorsNamed, keyOf, nodeKeyOf, privateKeyOf } from './network.ts'
import { RetiredKeys } from './retired.ts'
import type { Changes, CharterStep } from './scenario.ts'
import type { Validator, World } from './validator.ts'

type Lists = Pick<CharterStep, 'validators' | 'standbys' | 'rekeyed'>

const deadline = epochMs + 86_400_000

/** Signs the charters of a schedule, and remembers which of them were approved. */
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

export class Succession {
  readonly charters = new Charters()
  readonly boundary: Boundary
  readonly retired: RetiredKeys | undefined
  readonly #world: World
  readonly #changes: Changes
  readonly #onSeal: (epoch: number) => void
  /** By the epoch that they end. */
  readonly #records: SignedRecord[][] = []

  /** `onSeal` is called when a charter is first proposed in an epoch. */
  constructor(world: World, changes: Changes, onSeal: (epoch: number) => void) {
    this.#world = world
    this.#changes = changes
    this.#onSeal = onSeal
    this.boundary = new Boundary(world, changes)
    this.retired = changes.isBetrayed ? new RetiredKeys(world) : undefined
  }

  /** Returns whether the last charter names a node. */
  stays({ index }: Validator): boolean {
    const { validators, standbys } = this.#changes.steps.at(-1)!
    return validators.includes(index) || standbys.includes(index)
  }

  hasAllCharters = ({ epochs }: Validator): boolean => epochs?.present.number === this.#changes.steps.length

  /**
   * Submits the next charter to one of these validators, and its rivals to others. Repeats that twice in each timeout, as a
   * client would, until the last epoch has begun.
   */
  submitOnAndOn(reachable: () => readonly Validator[], isPaused: () => boolean): void {
    const { scheduler, genesis } = this.#world
    const running = reachable().filter(({ replica }) => replica)
    const number = Math.max(...running.map(({ epochs }) => epochs!.present.number))
    const step = this.#changes.steps[number]
    if (number === this.#changes.steps.length) return
    const receivers = running.filter(one => one.epochs!.present.number === number && one.isListed)
    const isDue = step !== undefined && scheduler.now >= step.at && receivers.length > 0 && !isPaused()
    if (isDue)
      for (const { bytes } of this.#recordsAfter(receivers[0]!.epochs!.present))
        scheduler.random.pick(receivers).submit(bytes, scheduler.random.chance(0.7))
    const pauseMs = genesis.timing.timeoutMs / (isDue ? 2 : 8)
    scheduler.after(pauseMs, undefined, () => this.submitOnAndOn(reachable, isPaused))
  }

  #recordsAfter(present: Epoch): SignedRecord[] {
    this.#records[present.number] ??= this.charters.signAll(present, this.#changes.steps[present.number]!)
    return this.#records[present.number]!
  }

  observe(validator: Validator, observed: Observed): void {
    if (observed.type === 'discards') this.retired?.discarded(observed)
    else if (observed.type === 'proposes') {
      const { header, records } = observed.proposal.block
      const isSeal = records.some(record => this.charters.submitted.has(record))
      if (isSeal && this.boundary.sealProposed(header.view)) this.#onSeal(epochOfView(header.view))
    } else if (observed.type === 'reports' && observed.event.type === 'entered' && observed.event.by === 'start') {
      if (validator.epochs!.present.number > 0) this.retired?.greet(validator, validator.epochs!)
    }
  }
}
