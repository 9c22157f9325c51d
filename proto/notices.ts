// What validators tell their neighbours so that validators without a direct link can work together (rule 12 of
// consensus/simplex.ts). Every notice is small, because honest validators pass on those of Byzantine ones too.
import { Reader, Writer } from './bytes.ts'
import {
  decodeHeader,
  decodeVote,
  encodeHeader,
  encodeVote,
  headerBytes,
  headerDigest,
  type Proposal,
  type Vote,
} from './chain.ts'
import type { Digest } from './crypto/hash.ts'
import { type SigningKey, sign, signatureBytes, verify } from './crypto/keys.ts'
import { MupibError } from './errors.ts'
import { limits } from './limits.ts'

/** The sender does not hear these validators directly, and wants their messages forwarded. It replaces the sender's last one. */
export interface Subscription {
  readonly type: 'subscription'
  readonly epoch: number
  readonly validators: readonly number[]
}

/** The signer asks these validators which votes of its key they hold. `time` is its clock, and orders its questions. */
export interface SignedQuestion {
  readonly type: 'question'
  /** The signer rejoins, and asks instead how far they have voted themselves (rule 8d). */
  readonly asksViews?: true
  readonly epoch: number
  readonly signer: number
  readonly nonce: Digest
  readonly time: number
  readonly validators: readonly number[]
}

/** The signer's answer to the asker's question with this nonce. A proposal travels without its records and certificates. */
export interface HeldVotesReport {
  readonly type: 'report'
  readonly epoch: number
  readonly signer: number
  readonly nonce: Digest
  readonly asker: number
  readonly held:
    | { readonly view: number; readonly votes: readonly Vote[]; readonly proposal: Proposal | undefined }
    | undefined
}

/** The signer's answer to a question for views: it had not voted beyond this one. */
export interface ViewReport extends Omit<HeldVotesReport, 'type' | 'held'> {
  readonly type: 'view'
  readonly view: number
}

export type SignedNotice = SignedQuestion | HeldVotesReport | ViewReport

// A question for views also lists its signer, and its answer is a report of a view without votes. Neither occurs
// otherwise. A new tag would not do, because a node cuts off a neighbour for a tag that its release does not know.
const tags = { subscription: 1, question: 2, report: 3, view: 3 } as const

function writeValidators(writer: Writer, validators: readonly number[]): Writer {
  writer.u32(validators.length)
  for (const validator of validators) writer.u16(validator)
  return writer
}

const readValidators = (reader: Reader): number[] =>
  Array.from({ length: reader.count(limits.validators) }, () => reader.u16())

function writeHeld(writer: Writer, { view, votes, proposal }: NonNullable<HeldVotesReport['held']>): void {
  writer.u64(view).u32(votes.length)
  for (const vote of votes) writer.bytes(encodeVote(vote))
  writer.boolean(proposal !== undefined)
  if (proposal) writer.fixed(encodeHeader(proposal.block.header), headerBytes).fixed(proposal.signature, signatureBytes)
}

function readHeld(reader: Reader): HeldVotesReport['held'] {
  const view = reader.u64()
  const votes = Array.from({ length: reader.count(limits.heldVotes) }, () =>
    decodeVote(reader.bytes(limits.frameBytes)),
  )
  if (!reader.boolean()) return { view, votes, proposal: undefined }
  const header = decodeHeader(reader.fixed(headerBytes))
  const block = { digest: headerDigest(header), header, records: [] }
  const signature = reader.fixed(signatureBytes)
  return { view, votes, proposal: { block, signature, parentCertificate: undefined, nullifications: [] } }
}

export const encodeSubscription = (epoch: number, validators: readonly number[]): Uint8Array =>
  writeValidators(new Writer().u8(tags.subscription).u32(epoch), validators).finish()

const signedPart = (network: Digest, content: Uint8Array): Uint8Array =>
  new Writer().digest(network).bytes(content).finish()

/** Returns the notice's bytes, which end with the signature. */
export function signNotice(network: Digest, notice: SignedNotice, key: SigningKey): Uint8Array {
  const writer = new Writer().u8(tags[notice.type]).u32(notice.epoch).u16(notice.signer).digest(notice.nonce)
  if (notice.type === 'question') {
    const { time, signer, asksViews, validators } = notice
    writeValidators(writer.u64(time), asksViews ? [signer, ...validators] : validators)
  } else {
    const held = notice.type === 'view' ? { view: notice.view, votes: [], proposal: undefined } : notice.held
    writer.u16(notice.asker).boolean(held !== undefined)
    if (held) writeHeld(writer, held)
  }
  const signature = sign('notice', signedPart(network, writer.finish()), key)
  return writer.fixed(signature, signatureBytes).finish()
}

/** Returns whether this key has signed a notice that `decodeNotice` accepts. */
export const verifyNotice = (network: Digest, bytes: Uint8Array, key: Uint8Array): boolean =>
  verify('notice', signedPart(network, bytes.subarray(0, -signatureBytes)), key, bytes.subarray(-signatureBytes))

function readSigned(reader: Reader, tag: number, epoch: number): SignedNotice {
  const common = { epoch, signer: reader.u16(), nonce: reader.digest() }
  if (tag === tags.question) {
    const question = { type: 'question', ...common, time: reader.u64(), validators: readValidators(reader) } as const
    const [first, ...validators] = question.validators
    return first === common.signer ? { ...question, asksViews: true, validators } : question
  }
  if (tag !== tags.report) throw new MupibError('malformed', `no notice of kind ${tag}`)
  const [asker, held] = [reader.u16(), reader.boolean() ? readHeld(reader) : undefined]
  if (held?.votes.length === 0 && !held.proposal) return { type: 'view', ...common, asker, view: held.view }
  return { type: 'report', ...common, asker, held }
}

/** Throws `malformed` and `too_large`. Checks no signature. */
export function decodeNotice(bytes: Uint8Array): Subscription | SignedNotice {
  const reader = new Reader(bytes)
  const [tag, epoch] = [reader.u8(), reader.u32()]
  const notice: Subscription | SignedNotice =
    tag === tags.subscription
      ? { type: 'subscription', epoch, validators: readValidators(reader) }
      : readSigned(reader, tag, epoch)
  if (notice.type !== 'subscription') reader.skip(signatureBytes)
  reader.end()
  return notice
}
