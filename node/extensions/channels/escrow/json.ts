// Channels as JSON, the same at banks and auditors. Terms and answers are hex of their canonical encodings, because
// those were signed.

import { toHex } from '../../../../proto/bytes.ts'
import { encodeTerms } from '../../../../proto/channel/terms.ts'
import type { Epochs } from '../../../../proto/charter/epochs.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import type { Json } from '../../../../proto/formatting.ts'
import { createProof, proofToJson } from '../../../../proto/proof.ts'
import { isoTime } from '../../../../proto/time.ts'
import { type ChannelStatus, decodeRecordVerdict } from '../../../../proto/verdict.ts'
import { encodeRecordAnswer, type RecordAnswer } from '../../../../proto/wire/client-messages.ts'
import type { ChannelNewsPage } from './news.ts'
import type { ChannelShown } from './tracker.ts'

/** Formats a channel's status, with amounts as text. */
const statusToJson = ({ paid, returned, windowEnd, contestedAt, ...rest }: ChannelStatus): Json => ({
  ...rest,
  paid: paid.toString(),
  returned: returned.toString(),
  ...(rest.state === 'settled' ? {} : { windowEnd: isoTime(windowEnd) }),
  ...(contestedAt === undefined ? {} : { contestedAt }),
})

/** Formats a channel with what its parties need: the bank's signature, and the ledger's answers as proofs. */
export function channelToJson({ channel, terms, signatures, status, refusal, proofs }: ChannelShown): Json {
  return {
    channel,
    terms: toHex(encodeTerms(terms)),
    signatures: Object.fromEntries(Object.entries(signatures).map(([party, bytes]) => [party, toHex(bytes)])),
    ...(status ? { status: statusToJson(status) } : {}),
    ...(refusal === undefined ? {} : { refusal }),
    answers: Object.fromEntries(
      Object.entries(proofs).map(([state, answer]) => [state, toHex(encodeRecordAnswer(answer))]),
    ),
  }
}

/** Formats the ledger's answer to a claim, with its proof file. */
export function closedToJson(answer: RecordAnswer, network: Digest | Epochs): Json {
  const { channel } = decodeRecordVerdict(answer.recordLeaf)
  return {
    ...(channel ? { status: statusToJson(channel) } : {}),
    answer: toHex(encodeRecordAnswer(answer)),
    proof: JSON.parse(proofToJson(createProof(answer, network))),
  }
}

/** Formats what has changed about a party's channels. */
export const newsToJson = ({ height, channels }: ChannelNewsPage): Json => ({
  height,
  channels: channels.map(({ channel, height: at, status, answer }) => ({
    channel,
    height: at,
    status: statusToJson(status),
    answer: toHex(encodeRecordAnswer(answer)),
  })),
})
