// What validators send each other, as plain typed values. Decoding accepts exactly what encoding writes (strict.ts,
// rules.ts) and throws `malformed` or `too_large`. Byte fields of a decoded value are views of the frame.
import { bytesOfHex } from '../bytes.ts'
import type { Digest } from '../crypto/hash.ts'
import { limits } from '../limits.ts'
import { checked, malformed, maybe, readDigest, readDigests, some, wide, writeDigests } from './fields.ts'
import { mupib } from './generated/mupib.js'
import { consensusFrameRule, fetchRequestRule, fetchResponseRule } from './rules.ts'

/** Validator to validator. `bytes` are the canonical encodings of chain.ts. */
export type ConsensusFrame =
  | { readonly type: 'proposal'; readonly bytes: Uint8Array }
  | { readonly type: 'vote'; readonly bytes: Uint8Array }
  | { readonly type: 'certificate'; readonly bytes: Uint8Array }
  /** Records that the sender holds and that are not final. */
  | { readonly type: 'announcement'; readonly digests: readonly Digest[] }

export type FetchRequest =
  /** Records by digest, at least one. */
  | { readonly type: 'records'; readonly digests: readonly Digest[] }
  | { readonly type: 'block'; readonly digest: Digest }
  /** The nullification and the notarization of a view. */
  | { readonly type: 'certificates'; readonly view: number }
  /** Final blocks from a height on: about this many bytes, but at least one block. */
  | { readonly type: 'range'; readonly fromHeight: number; readonly bytes: number }
  /** The votes that the receiver holds of the validator with this index. A receiver in another epoch refuses. */
  | { readonly type: 'heldVotes'; readonly validator: number; readonly epoch?: number }

/** A final block with its records, in the order of the block. */
export interface FinalBlockBytes {
  /** `encodeBlock`. */
  readonly block: Uint8Array
  readonly records: readonly Uint8Array[]
}

export interface HeldVotesBytes {
  readonly view: number
  readonly votes: readonly Uint8Array[]
  readonly proposal: Uint8Array | undefined
}

export type FetchResponse =
  /** The requested records that are held, in any order. */
  | { readonly type: 'records'; readonly records: readonly Uint8Array[] }
  | { readonly type: 'block'; readonly block: Uint8Array | undefined }
  | { readonly type: 'certificates'; readonly certificates: readonly Uint8Array[] }
  /** Blocks with consecutive heights, and a proof for the last one. Neither if there is nothing. */
  | { readonly type: 'range'; readonly blocks: readonly FinalBlockBytes[]; readonly proof: OutcomeProof | undefined }
  | { readonly type: 'heldVotes'; readonly held: HeldVotesBytes | undefined }

/** A final block's outcome, and its proof from `encodeFinality`. */
export interface OutcomeProof {
  readonly outcome: Digest
  readonly finality: Uint8Array
}

export function encodeConsensusFrame(frame: ConsensusFrame): Uint8Array {
  switch (frame.type) {
    case 'announcement':
      return mupib.ConsensusFrame.encode({ announcement: { digests: writeDigests(frame.digests) } }).finish()
    default:
      return mupib.ConsensusFrame.encode({ [frame.type]: frame.bytes }).finish()
  }
}

export function decodeConsensusFrame(bytes: Uint8Array): ConsensusFrame {
  const frame = mupib.ConsensusFrame.decode(checked(bytes, consensusFrameRule, limits.frameBytes))
  switch (frame.body) {
    case 'proposal':
      return { type: 'proposal', bytes: some(frame.proposal, 'proposal') }
    case 'vote':
      return { type: 'vote', bytes: some(frame.vote, 'vote') }
    case 'certificate':
      return { type: 'certificate', bytes: some(frame.certificate, 'certificate') }
    case 'announcement':
      return { type: 'announcement', digests: readDigests(frame.announcement.digests) }
    default:
      return malformed('an empty frame')
  }
}

export function encodeFetchRequest(request: FetchRequest): Uint8Array {
  const { encode } = mupib.FetchRequest
  switch (request.type) {
    case 'records':
      return encode({ records: writeDigests(request.digests) }).finish()
    case 'block':
      return encode({ block: bytesOfHex(request.digest) }).finish()
    case 'certificates':
      return encode({ certificates: request.view }).finish()
    case 'range':
      return encode({ range: { fromHeight: request.fromHeight, bytes: request.bytes } }).finish()
    case 'heldVotes':
      return encode({ heldVotes: request.validator, epoch: request.epoch ?? 0 }).finish()
  }
}

export function decodeFetchRequest(bytes: Uint8Array): FetchRequest {
  const request = mupib.FetchRequest.decode(checked(bytes, fetchRequestRule, limits.requestBytes))
  if (request.epoch && request.body !== 'heldVotes') malformed('an epoch in a request that has none')
  switch (request.body) {
    case 'records':
      return { type: 'records', digests: readDigests(request.records) }
    case 'block':
      return { type: 'block', digest: readDigest(request.block, 'digest') }
    case 'certificates':
      return { type: 'certificates', view: wide(request.certificates) }
    case 'range':
      return {
        type: 'range',
        fromHeight: wide(request.range.fromHeight),
        bytes: request.range.bytes || malformed('a range of no bytes'),
      }
    case 'heldVotes':
      return { type: 'heldVotes', validator: request.heldVotes, ...(request.epoch ? { epoch: request.epoch } : {}) }
    default:
      return malformed('an empty request')
  }
}

export function encodeFetchResponse(response: FetchResponse): Uint8Array {
  const { encode } = mupib.FetchResponse
  switch (response.type) {
    case 'records':
      return encode({ records: { records: [...response.records] } }).finish()
    case 'block':
      return encode({ block: { block: response.block ?? null } }).finish()
    case 'certificates':
      return encode({ certificates: { certificates: [...response.certificates] } }).finish()
    case 'range': {
      const blocks = response.blocks.map(({ block, records }) => ({ block, records: [...records] }))
      const { outcome, finality } = response.proof ?? {}
      return encode({
        range: { blocks, outcome: outcome ? bytesOfHex(outcome) : null, finality: finality ?? null },
      }).finish()
    }
    case 'heldVotes': {
      const { held } = response
      const heldVotes = held ? { view: held.view, votes: [...held.votes], proposal: held.proposal ?? null } : {}
      return encode({ heldVotes }).finish()
    }
  }
}

const responseFields = { records: 1, block: 2, certificates: 3, range: 4, heldVotes: 5 } as const

/** Decodes an answer. If `asked` is given, refuses any other type unread: a range may take 0.2 s to decode. */
export function decodeFetchResponse(bytes: Uint8Array, asked?: FetchRequest['type']): FetchResponse {
  const field = asked && responseFields[asked]
  const rule = field ? { [field]: fetchResponseRule[field]! } : fetchResponseRule
  const response = mupib.FetchResponse.decode(checked(bytes, rule, limits.fetchBytes))
  switch (response.body) {
    case 'records':
      return { type: 'records', records: response.records.records ?? [] }
    case 'block':
      return { type: 'block', block: maybe(response.block.block) }
    case 'certificates':
      return { type: 'certificates', certificates: response.certificates.certificates ?? [] }
    case 'range': {
      const { outcome, finality } = response.range
      const proof = finality ? { outcome: readDigest(outcome, 'outcome'), finality } : undefined
      const blocks = (response.range.blocks ?? []).map(({ block, records }) => ({
        block: some(block, 'block'),
        records: records ?? [],
      }))
      if ((blocks.length === 0) !== !proof || !outcome !== !proof) malformed('blocks and their proof come together')
      return { type: 'range', blocks, proof }
    }
    case 'heldVotes': {
      const { view, votes, proposal } = response.heldVotes
      const isEmpty = view === undefined || view === null
      if (isEmpty && (votes?.length || proposal)) malformed('votes without a view')
      const held = { view: wide(view), votes: votes ?? [], proposal: maybe(proposal) }
      return { type: 'heldVotes', held: isEmpty ? undefined : held }
    }
    default:
      return malformed('an empty response')
  }
}
