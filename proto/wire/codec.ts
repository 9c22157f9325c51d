// Messages on the wire as plain typed values. Decoding accepts exactly what encoding writes (strict.ts, rules.ts) and
// throws `malformed` or `too_large`. Byte fields of a decoded value are views of the frame. Only this file uses
// protobufjs.
import { bytesOfHex, toHex } from '../bytes.ts'
import { type ErrorCode, errorCodes, MupibError } from '../errors.ts'
import type { Digest } from '../hash.ts'
import { limits } from '../limits.ts'
import { type RecordKind, recordKinds } from '../records.ts'
import { mupib } from './generated/mupib.js'
import { clientFrameRule, consensusFrameRule, fetchRequestRule, fetchResponseRule, recordAnswerRule } from './rules.ts'
import { checkStrict, type MessageRule } from './strict.ts'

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
  /** The votes that the receiver holds of the validator with this index. */
  | { readonly type: 'heldVotes'; readonly validator: number }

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

/** Everything that proves what the ledger decided about one record; proof.ts checks it. */
export interface RecordAnswer {
  /** Of the block that holds the record. */
  readonly header: Uint8Array
  readonly verdictRoot: Digest
  readonly stateRoot: Digest
  readonly historyRoot: Digest
  /** `encodeRecordVerdict`, its position among the block's records, and the siblings from it to the verdict root. */
  readonly recordLeaf: Uint8Array
  readonly leafIndex: number
  readonly leafCount: number
  readonly path: readonly Digest[]
  /** All of the record's `encodeTransactionVerdict`, in order. */
  readonly transactionLeaves: readonly Uint8Array[]
  /** `encodeFinality`, which proves the block final with the outcome made of these three roots. */
  readonly finality: Uint8Array
}

/** What a validator has of a record: nothing, the record, or its verdict. */
export type RecordState = 'unknown' | 'held' | 'decided'

export interface ValidatorStatus {
  readonly name: string
  /** Newest final block. */
  readonly height: number
  readonly digest: Digest
  readonly stateRoot: Digest
  /** The view it is in. */
  readonly view: number
  readonly mayVote: boolean
}

/** What clients and validators say on a session. */
export type ClientMessage =
  /**
   * `sentToAll`: the client sends the record to every validator itself. `answer`: reply with the verdict once the
   * record is decided. Without it, only errors are answered.
   */
  | { readonly type: 'submit'; readonly record: Uint8Array; readonly sentToAll: boolean; readonly answer: boolean }
  | { readonly type: 'received'; readonly digest: Digest; readonly state: RecordState }
  /** Answered with `answer`, or with `received` if the record is not decided. */
  | { readonly type: 'queryRecord'; readonly digest: Digest }
  /** Asks for a sequence of the member that has or had this certificate. Token blocks have a sequence for each user. */
  | {
      readonly type: 'querySequence'
      readonly kind: RecordKind
      readonly signer: Digest
      readonly user: Uint8Array | undefined
    }
  /** The last decided record of a sequence; number 0 and zeros if there is none. */
  | { readonly type: 'sequenceHead'; readonly number: number; readonly digest: Digest }
  | { readonly type: 'answer'; readonly answer: RecordAnswer }
  /** Answers for all final records of these kinds from a height on, until cancelled. */
  | { readonly type: 'follow'; readonly fromHeight: number; readonly kinds: readonly RecordKind[] }
  /** Everything up to this height has been sent. */
  | { readonly type: 'followed'; readonly height: number }
  /** Answered with `record`. */
  | { readonly type: 'fetchRecord'; readonly digest: Digest }
  /** The bytes of a decided record; undefined if the validator does not have them. */
  | { readonly type: 'record'; readonly record: Uint8Array | undefined }
  /** Ends the request with this id. */
  | { readonly type: 'cancel' }
  | { readonly type: 'queryStatus' }
  | { readonly type: 'status'; readonly status: ValidatorStatus }
  | {
      readonly type: 'error'
      readonly code: ErrorCode
      readonly message: string
      readonly hint: string | undefined
      /** When the same may be asked again. */
      readonly retryAfterMs?: number | undefined
    }

/** A message with the id that the client gave its request; the reply has the same id. */
export type ClientFrame = ClientMessage & { readonly id: number }

const recordStates: readonly RecordState[] = ['unknown', 'held', 'decided']

/** A 64-bit number as protobufjs gives it: the rules have held it to 2^53 - 1. */
type Wide = number | { toNumber(): number } | null | undefined

const malformed = (what: string): never => {
  throw new MupibError('malformed', what)
}
const wide = (value: Wide): number => (typeof value === 'object' && value !== null ? value.toNumber() : (value ?? 0))
const some = (bytes: Uint8Array | null | undefined, what: string): Uint8Array =>
  bytes && bytes.length > 0 ? bytes : malformed(`no ${what}`)
const maybe = (bytes: Uint8Array | null | undefined): Uint8Array | undefined => bytes ?? undefined
const readDigest = (bytes: Uint8Array | null | undefined, what: string): Digest => toHex(some(bytes, what))

function readDigests(bytes: Uint8Array | null | undefined): Digest[] {
  const digests: Digest[] = []
  for (let at = 0; bytes && at < bytes.length; at += 32) digests.push(toHex(bytes.subarray(at, at + 32)))
  return digests
}

const writeDigests = (digests: readonly Digest[]): Uint8Array => bytesOfHex(digests.join(''))

/** Checks a frame and hands protobufjs plain bytes (given a Buffer, it would return Buffers). */
function checked(frame: Uint8Array, rule: MessageRule, maxBytes: number): Uint8Array {
  checkStrict(frame, rule, maxBytes)
  return new Uint8Array(frame.buffer, frame.byteOffset, frame.byteLength)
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
      return encode({ heldVotes: request.validator }).finish()
  }
}

export function decodeFetchRequest(bytes: Uint8Array): FetchRequest {
  const request = mupib.FetchRequest.decode(checked(bytes, fetchRequestRule, limits.requestBytes))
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
      return { type: 'heldVotes', validator: request.heldVotes }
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

function answerToWire(answer: RecordAnswer) {
  return {
    header: answer.header,
    verdictRoot: bytesOfHex(answer.verdictRoot),
    stateRoot: bytesOfHex(answer.stateRoot),
    historyRoot: bytesOfHex(answer.historyRoot),
    recordLeaf: answer.recordLeaf,
    leafIndex: answer.leafIndex,
    leafCount: answer.leafCount,
    path: writeDigests(answer.path),
    transactionLeaves: [...answer.transactionLeaves],
    finality: answer.finality,
  }
}

function answerFromWire(wire: mupib.RecordAnswer.$Properties): RecordAnswer {
  const leafCount = wire.leafCount ?? 0
  const leafIndex = wire.leafIndex ?? 0
  if (leafIndex >= leafCount) malformed('no such leaf')
  return {
    header: some(wire.header, 'header'),
    verdictRoot: readDigest(wire.verdictRoot, 'verdict root'),
    stateRoot: readDigest(wire.stateRoot, 'state root'),
    historyRoot: readDigest(wire.historyRoot, 'history root'),
    recordLeaf: some(wire.recordLeaf, 'record leaf'),
    leafIndex,
    leafCount,
    path: readDigests(wire.path),
    transactionLeaves: wire.transactionLeaves ?? [],
    finality: some(wire.finality, 'finality'),
  }
}

/** Encodes an answer on its own, for stores that keep answers. */
export function encodeRecordAnswer(answer: RecordAnswer): Uint8Array {
  return mupib.RecordAnswer.encode(answerToWire(answer)).finish()
}

export function decodeRecordAnswer(bytes: Uint8Array): RecordAnswer {
  return answerFromWire(mupib.RecordAnswer.decode(checked(bytes, recordAnswerRule, limits.clientFrameBytes)))
}

export function encodeClientFrame(frame: ClientFrame): Uint8Array {
  return mupib.ClientFrame.encode({ id: frame.id, ...clientMessageToWire(frame) }).finish()
}

function clientMessageToWire(message: ClientMessage): mupib.ClientFrame.$Properties {
  switch (message.type) {
    case 'submit':
      return { submit: { record: message.record, sentToAll: message.sentToAll, answer: message.answer } }
    case 'received':
      return { received: { digest: bytesOfHex(message.digest), state: 1 + recordStates.indexOf(message.state) } }
    case 'queryRecord':
      return { queryRecord: bytesOfHex(message.digest) }
    case 'querySequence': {
      const { kind, signer, user } = message
      return { querySequence: { kind: recordKinds[kind], signer: bytesOfHex(signer), user: user ?? null } }
    }
    case 'sequenceHead':
      return { sequenceHead: { number: message.number, digest: bytesOfHex(message.digest) } }
    case 'answer':
      return { answer: answerToWire(message.answer) }
    case 'follow': {
      const kinds = message.kinds.map(kind => recordKinds[kind] as number).sort((a, b) => a - b)
      return { follow: { fromHeight: message.fromHeight, kinds } }
    }
    case 'followed':
      return { followed: message.height }
    case 'fetchRecord':
      return { fetchRecord: bytesOfHex(message.digest) }
    case 'record':
      return { record: { record: message.record ?? null } }
    case 'cancel':
      return { cancel: {} }
    case 'queryStatus':
      return { queryStatus: {} }
    case 'status': {
      const { digest, stateRoot, ...rest } = message.status
      return { status: { ...rest, digest: bytesOfHex(digest), stateRoot: bytesOfHex(stateRoot) } }
    }
    case 'error': {
      const { code, hint, retryAfterMs = null } = message
      const words = sentText(message.message)
      return { failure: { code, message: words, hint: hint === undefined ? null : sentText(hint), retryAfterMs } }
    }
  }
}

export function decodeClientFrame(bytes: Uint8Array): ClientFrame {
  const frame = mupib.ClientFrame.decode(checked(bytes, clientFrameRule, limits.clientFrameBytes))
  return { id: frame.id ?? 0, ...clientMessageFromWire(frame) }
}

function clientMessageFromWire(frame: mupib.ClientFrame.$Shape): ClientMessage {
  switch (frame.body) {
    case 'submit': {
      const { record, sentToAll, answer } = frame.submit
      return { type: 'submit', record: some(record, 'record'), sentToAll: sentToAll ?? false, answer: answer ?? false }
    }
    case 'received': {
      const state = recordStates[(frame.received.state ?? 0) - 1] ?? malformed('no such state of a record')
      return { type: 'received', digest: readDigest(frame.received.digest, 'digest'), state }
    }
    case 'queryRecord':
      return { type: 'queryRecord', digest: readDigest(frame.queryRecord, 'digest') }
    case 'querySequence': {
      const { kind, signer, user } = frame.querySequence
      return { type: 'querySequence', kind: readKind(kind), signer: readDigest(signer, 'signer'), user: maybe(user) }
    }
    case 'sequenceHead': {
      const { number, digest } = frame.sequenceHead
      return { type: 'sequenceHead', number: wide(number), digest: readDigest(digest, 'digest') }
    }
    case 'answer':
      return { type: 'answer', answer: answerFromWire(frame.answer) }
    case 'follow': {
      const numbers = frame.follow.kinds ?? []
      if (numbers.some((kind, i) => i > 0 && kind <= numbers[i - 1]!)) malformed('kinds ascend')
      return { type: 'follow', fromHeight: wide(frame.follow.fromHeight), kinds: numbers.map(readKind) }
    }
    case 'followed':
      return { type: 'followed', height: wide(frame.followed) }
    case 'fetchRecord':
      return { type: 'fetchRecord', digest: readDigest(frame.fetchRecord, 'digest') }
    case 'record':
      return { type: 'record', record: maybe(frame.record.record) }
    case 'cancel':
      return { type: 'cancel' }
    case 'queryStatus':
      return { type: 'queryStatus' }
    case 'status': {
      const { name, height, view, digest, stateRoot, mayVote } = frame.status
      const status = {
        name: name ?? '',
        height: wide(height),
        view: wide(view),
        digest: readDigest(digest, 'digest'),
        stateRoot: readDigest(stateRoot, 'state root'),
        mayVote: mayVote ?? false,
      }
      return { type: 'status', status }
    }
    case 'failure': {
      const { code, message, hint, retryAfterMs } = frame.failure
      const known = errorCodes.find(one => one === code) ?? 'refused'
      const words = { message: message ?? '', hint: hint ?? undefined }
      return {
        type: 'error',
        code: known,
        ...words,
        retryAfterMs: retryAfterMs == null ? undefined : wide(retryAfterMs),
      }
    }
    default:
      return malformed('an empty frame')
  }
}

function readKind(value: number | null | undefined): RecordKind {
  for (const kind of Object.keys(recordKinds) as RecordKind[]) if (recordKinds[kind] === value) return kind
  return malformed('no such kind of record')
}

/** Cleans text before it is sent: no control characters, no lone surrogates, cut to the limit. */
function sentText(words: string): string {
  const bytes = new TextEncoder().encode(words.replace(/\p{Cc}+/gu, ' '))
  return new TextDecoder().decode(bytes.subarray(0, limits.messageBytes), { stream: true })
}
