// `mupib-proof/1`, `/2` and `/3`: what the ledger decided about a record, a payment or a token.

import { toHex } from '../bytes.ts'
import { type Epochs, epochsOf } from '../charter/epochs.ts'
import type { Digest } from '../crypto/hash.ts'
import { counted } from '../formatting.ts'
import type { Genesis } from '../genesis.ts'
import { Members } from '../payment/members.ts'
import { serialText } from '../payment/serial.ts'
import { type Proved, parseProof, verifyProof } from '../proof.ts'
import { isoTime } from '../time.ts'
import { verifyPayload } from '../token.ts'
import type { ChannelStatus, Reason, TokenVerdict, TransactionVerdict } from '../verdict.ts'
import { readForm, type Verified, type VerifiedFile } from './format.ts'

/** By reason, because 00 is also the verdict on some tokens that were published. */
const reasonWords: Readonly<Record<Reason, string>> = {
  valid: 'is valid',
  first_use_unsigned: 'is valid, because its holder had not signed its first use',
  altered: 'is altered',
  duplicate: 'is a duplicate',
  repeated_in_block: 'is a duplicate within its block',
  unpublished: 'was never published',
  bank_unknown: 'is of an unknown bank',
  bank_dead: 'is of a bank whose certificate is dead',
  other_published: 'was never published, but another one under its serial',
  expired: 'has expired',
  payload_decided: 'is in a payment that was decided before',
}

interface VerifiedProof extends VerifiedFile {
  readonly height: number
  readonly time: string
  readonly block: Digest
  readonly validators: readonly string[]
  readonly record: Record<string, unknown> & { readonly digest: Digest; readonly kind: string; readonly number: number }
  readonly transaction?: Record<string, unknown>
  readonly token?: Record<string, unknown>
}

function tokenSentence(genesis: Genesis, token: TokenVerdict): string {
  const serial = serialText(new Members(genesis), token.bank, token.publication, token.index)
  const use = token.use === 'none' ? '' : `, ${token.use}`
  const charged = token.charged ? '; the user answers for it' : ''
  return `token ${serial} ${reasonWords[token.reason]}, verdict ${token.verdict}${use}${charged}`
}

function paymentSentence({ payload, tokens }: TransactionVerdict): string {
  const valid = tokens.filter(({ verdict }) => verdict === '11').length
  const consumed = tokens.filter(({ use }) => use === 'consumed').length
  return `payment ${payload}: ${valid} of ${tokens.length} tokens are valid, ${consumed} consumed`
}

const closers = {
  none: 'nobody',
  joint: 'by the word of both',
  vendor: 'as the vendor proved',
  client: 'by the word of the client, which the vendor did not contest',
  expiry: 'since nobody claimed anything in time',
} as const

function channelSentence({ channel, state, index, by, paid, returned, windowEnd, contestedAt }: ChannelStatus): string {
  const until = isoTime(windowEnd)
  if (state === 'open') return `channel ${channel} is open; its vendor may claim until ${until}`
  if (state === 'closing')
    return `channel ${channel} is closing: its client says after ${counted(index, 'payment')}, and its vendor may prove more until ${until}`
  const lie = contestedAt === undefined ? '' : `; the client had closed it at ${contestedAt}`
  return `channel ${channel} is settled after ${counted(index, 'payment')}, ${closers[by]}: ${paid} go to the vendor, ${returned} back to the client${lie}`
}

function statementOf(genesis: Genesis, { record, transaction, token }: Proved): string {
  if (transaction) {
    // validators do not check the signature of a payment whose tokens are all valid (V8)
    const isSigned = !record.user || verifyPayload(transaction.payload, record.user.key, transaction.signature)
    const unsigned = isSigned ? '' : '; but the holder did not sign the payment, so no bank pays for it'
    return `${token ? tokenSentence(genesis, token) : paymentSentence(transaction)}${unsigned}`
  }
  if (record.refusal !== undefined) return `the ledger refused this ${record.kind}: ${record.refusal}`
  return record.channel ? channelSentence(record.channel) : `the ledger decided this ${record.kind}`
}

/** Checks a proof file. */
export function verifyProofFile(text: string, file: string, known: Genesis | Epochs): Verified<VerifiedProof> {
  const { genesis } = epochsOf(known)
  const proved = verifyProof(readForm(parseProof, text, file), known)
  const { network, height, time, block, epoch, validators, record, transaction, token } = proved
  const { record: digest, user, ...rest } = record
  const result: VerifiedProof = {
    holds: true,
    statement: statementOf(genesis, proved),
    network,
    height,
    time: isoTime(time),
    block,
    epoch,
    validators,
    record: { digest, ...rest, ...(user ? { user: { ...user, key: toHex(user.key) } } : {}) },
    ...(transaction ? { transaction: { ...transaction, tokens: transaction.tokens.length } } : {}),
    ...(token
      ? { token: { serial: serialText(new Members(genesis), token.bank, token.publication, token.index), ...token } }
      : {}),
  }
  const lines = [
    ['proved', result.statement],
    ['network', network],
    ['record', `${digest} (${record.kind} ${record.number})`],
    ['block', `${height}, ${result.time}`],
    ['certified by', validators.join(', ')],
  ] as const
  return { result, lines }
}
