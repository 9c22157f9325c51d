// I15: only an approved charter ends an epoch, and each epoch has one. Every final block is of the epoch that the
// charters below it have begun, and is proved by that epoch's validators or by later ones.
// I3 for the end of an epoch: what a quorum has finalized and validators discard holds no record.
import type { Digest } from '../../proto/crypto/hash.ts'
import { epochOfView } from '../../proto/views.ts'
import { type Invariant, nameAt } from './invariant.ts'

/** A charter that a schedule has submitted. */
export interface Submitted {
  /** The epoch that it begins. */
  readonly epoch: number
  readonly isApproved: boolean
}

/** `charters` are by the digest of their record. */
export function createEpochs(charters: ReadonlyMap<Digest, Submitted>): Invariant {
  /** The epoch of each final block's children. A node may crash before it is seen to finalize a block. */
  const after = new Map<Digest, number>()
  return {
    name: 'I15',
    observe(observation) {
      if (observation.type !== 'finalizes') return undefined
      const { node, final, certificate } = observation
      const { height, view, parent } = final.block.header
      const epoch = after.get(parent) ?? epochOfView(view)
      if (epochOfView(view) !== epoch)
        return `${nameAt(node)} has a block of epoch ${epochOfView(view)} in epoch ${epoch}`
      if (certificate && epochOfView(certificate.view) < epoch)
        return `${nameAt(node)} proves height ${height} by validators that had retired`
      const held = final.block.records.flatMap(record => charters.get(record) ?? [])
      after.set(final.block.digest, epoch + held.length)
      if (held.length === 0) return undefined
      if (held.length > 1 || held[0]!.epoch !== epoch + 1) return `height ${height} holds a second charter for an epoch`
      return held[0]!.isApproved ? undefined : `height ${height} holds a charter that was not approved`
    },
  }
}

export const createClosings = (): Invariant => ({
  name: 'I3',
  observe: observation =>
    observation.type === 'discards' && observation.closing.some(({ block }) => block.records.length > 0)
      ? `${nameAt(observation.node)} discards records that a quorum has finalized`
      : undefined,
})
