// What takes part in consensus: a core, or in tests an adversary around one or several cores. Validators and
// simulations use only this interface.
import type { Block, QuorumCertificate } from '../proto/chain.ts'
import type { Digest } from '../proto/crypto/hash.ts'
import { certificatesFor, heldVotesOf, isBlockMissing, isWanted } from './queries.ts'
import { viewToReport } from './rejoin.ts'
import { type Core, createCore, step } from './simplex.ts'
import type { CoreConfig, Effect, FinalBlock, HeldVotes, Input, Message, Restored } from './types.ts'

/** What one node may ask another. */
export type Ask =
  | { readonly type: 'block'; readonly digest: Digest }
  | { readonly type: 'certificate'; readonly view: number }
  | { readonly type: 'heldVotes' }
  | { readonly type: 'records'; readonly digests: readonly Digest[] }
  /** Final blocks from this height on. */
  | { readonly type: 'chain'; readonly from: number }

export type FetchResult =
  | { readonly type: 'block'; readonly block: Block | undefined }
  | { readonly type: 'certificate'; readonly certificates: readonly QuorumCertificate[] }
  | { readonly type: 'heldVotes'; readonly held: HeldVotes | undefined }
  | { readonly type: 'records'; readonly records: readonly Uint8Array[] }
  | {
      readonly type: 'chain'
      readonly blocks: readonly FinalBlock[]
      /** Finalizes the last block. */
      readonly certificate: QuorumCertificate | undefined
      readonly records: readonly Uint8Array[]
    }

/**
 * A validator's part in consensus: it takes one input at a time, and returns the effects to perform.
 * @example
 * const deaf = (machine: Machine): Machine => ({ ...machine, isWanted: () => false })
 */
export interface Machine {
  /** `origin` is the peer whose stream the input came from, if any. Honest cores ignore it. */
  step(input: Input, now: number, origin: number | undefined): readonly Effect[]
  /** False if a message would change nothing. */
  isWanted(message: Message, now: number): boolean
  heldVotes(validator: number): HeldVotes | undefined
  /** What it tells a validator that rejoins: a view beyond which it has not voted. Without one, it tells nothing. */
  reportView?(asker: number): number | undefined
  certificates(view: number): readonly QuorumCertificate[]
  /** True while this block is being fetched. */
  wantsBlock(digest: Digest): boolean
  view(): number
  /** Lets an adversary lie when asked; honest machines omit it. */
  answer?(ask: Ask, honest: FetchResult, from: number): FetchResult
}

/** Wraps a core without changing its behaviour. */
export const machineOf = (core: Core): Machine => ({
  step: (input, now) => step(core, input, now),
  isWanted: (message, now) => isWanted(core, message, now),
  heldVotes: validator => heldVotesOf(core, validator),
  reportView: () => viewToReport(core),
  certificates: view => certificatesFor(core, view),
  wantsBlock: digest => isBlockMissing(core, digest),
  view: () => core.view,
})

/** Creates a new core. */
export const createMachine = (config: CoreConfig, restored: Restored): Machine =>
  machineOf(createCore(config, restored))
