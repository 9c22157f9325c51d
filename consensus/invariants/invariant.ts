// What checkers see of a simulated network, and what a checker is. They look at what happened, never into a core.
import type { Proposal, QuorumCertificate, Vote } from '../../proto/chain.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import type { CoreEvent, Effect, FinalBlock } from '../types.ts'

/** Something that an honest node did or that was done to it. */
export type Observed =
  | { readonly type: 'votes'; readonly vote: Vote }
  | { readonly type: 'proposes'; readonly proposal: Proposal }
  /** Final for this node, with the outcome that its own application came to, and the proof if it keeps one. */
  | {
      readonly type: 'finalizes'
      readonly final: FinalBlock
      readonly own: Digest | undefined
      readonly certificate?: QuorumCertificate | undefined
    }
  /** Descendants of a seal, the last of which this certificate finalizes. */
  | { readonly type: 'discards'; readonly closing: readonly FinalBlock[]; readonly certificate: QuorumCertificate }
  | { readonly type: 'reports'; readonly event: CoreEvent }
  /** It holds evidence against a validator. */
  | { readonly type: 'accuses'; readonly validator: number }
  | { readonly type: 'crashes' | 'restarts' }
  /** Its store was replaced by an old copy or an empty one. */
  | { readonly type: 'forgets' }
  /** For people only. */
  | Extract<Effect, { type: 'fetchBlock' | 'fetchCertificate' | 'catchUp' | 'abandon' }>

/** What was observed, of whom and when: `at` is virtual time in milliseconds. */
export type Observation = { readonly at: number; readonly node: number } & Observed

/** Returns what people call the node at this position: v1 is the first. */
export const nameAt = (position: number): string => `v${position + 1}`

/** A rule that was broken. */
export interface Violation {
  readonly invariant: string
  readonly at: number
  readonly text: string
}

/** Watches a schedule. Each call returns what is wrong with this observation, if anything. */
export interface Invariant {
  readonly name: string
  observe(observation: Observation): string | undefined
}
