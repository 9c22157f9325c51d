// Lets an adversary lie in its answers to other validators' fetch requests: decodes the honest answer, passes it to the
// adversary, and encodes the result.
import type { Ask, FetchResult, Machine } from '../../../consensus/machine.ts'
import type { HeldVotes } from '../../../consensus/types.ts'
import type { FetchAnswer } from '../../../node/validator/replica/fault-injection.ts'
import {
  type Block,
  decodeBlock,
  decodeProposal,
  decodeQuorumCertificate,
  decodeVote,
  encodeBlock,
  encodeProposal,
  encodeQuorumCertificate,
  encodeVote,
} from '../../../proto/chain.ts'
import { zeroDigest } from '../../../proto/crypto/hash.ts'
import { decodeFinality, encodeFinality } from '../../../proto/finality.ts'
import type { FetchRequest, FetchResponse, HeldVotesBytes } from '../../../proto/wire/validator-messages.ts'

type Chain = Extract<FetchResult, { type: 'chain' }>
type Range = Extract<FetchResponse, { type: 'range' }>

/** Returns the fetch handler of an adversary, or undefined if it does not alter answers. */
export function answersOf(machine: Machine): FetchAnswer | undefined {
  if (!machine.answer) return undefined
  return (request, honest, from) => responseOf(machine.answer!(askOf(request), answerOf(honest), from), honest)
}

function askOf(request: FetchRequest): Ask {
  switch (request.type) {
    case 'records':
    case 'block':
      return request
    case 'certificates':
      return { type: 'certificate', view: request.view }
    case 'range':
      return { type: 'chain', from: request.fromHeight }
    case 'heldVotes':
      return { type: 'heldVotes' }
  }
}

function answerOf(response: FetchResponse): FetchResult {
  switch (response.type) {
    case 'records':
      return response
    case 'block':
      return { type: 'block', block: response.block && decodeBlock(response.block) }
    case 'certificates':
      return { type: 'certificate', certificates: response.certificates.map(decodeQuorumCertificate) }
    case 'range':
      return chainOf(response)
    case 'heldVotes':
      return { type: 'heldVotes', held: response.held && heldVotesOf(response.held) }
  }
}

function responseOf(answer: FetchResult, honest: FetchResponse): FetchResponse {
  switch (answer.type) {
    case 'records':
      return { type: 'records', records: [...answer.records] }
    case 'block':
      return { type: 'block', block: answer.block && encodeBlock(answer.block) }
    case 'certificate':
      return { type: 'certificates', certificates: answer.certificates.map(encodeQuorumCertificate) }
    case 'chain':
      return rangeOf(answer, honest as Range)
    case 'heldVotes':
      return { type: 'heldVotes', held: answer.held && heldVotesBytes(answer.held) }
  }
}

const heldVotesOf = ({ view, votes, proposal }: HeldVotesBytes): HeldVotes => ({
  view,
  votes: votes.map(decodeVote),
  proposal: proposal && decodeProposal(proposal),
})

const heldVotesBytes = ({ view, votes, proposal }: HeldVotes): HeldVotesBytes => ({
  view,
  votes: votes.map(encodeVote),
  proposal: proposal && encodeProposal(proposal),
})

// A block is sent without its outcome. The next block's header has it, and the proof has that of the last block.
function chainOf({ blocks, proof }: Range): Chain {
  const decoded = blocks.map(({ block }) => decodeBlock(block))
  const outcomeAfter = (index: number): string =>
    decoded[index + 1]?.header.parentOutcome ?? proof?.outcome ?? decoded[index]!.header.parentOutcome
  return {
    type: 'chain',
    blocks: decoded.map((block, index) => ({ block, outcome: outcomeAfter(index) })),
    certificate: proof && decodeFinality(proof.finality).certificate,
    records: blocks.flatMap(({ records }) => records),
  }
}

function rangeOf({ blocks, certificate, records }: Chain, honest: Range): Range {
  const digests = honest.blocks.flatMap(({ block }) => decodeBlock(block).records)
  const shown = new Map(digests.map((digest, index) => [digest, records[index]]))
  const recordsOf = (block: Block): Uint8Array[] =>
    block.records.map(digest => shown.get(digest)).filter(bytes => bytes !== undefined)
  const steps = honest.proof ? decodeFinality(honest.proof.finality).steps : []
  const outcome = blocks.at(-1)?.outcome ?? certificate?.outcome ?? zeroDigest
  return {
    type: 'range',
    blocks: blocks.map(({ block }) => ({ block: encodeBlock(block), records: recordsOf(block) })),
    proof: certificate && { outcome, finality: encodeFinality({ steps, certificate }) },
  }
}
