// What each kind of evidence of 4c72fac consists of, and whom it convicts. That release called authorizations rulings.

import { bytesEqual, toHex } from '../../../proto/bytes.ts'
import type { Certificate } from '../../../proto/certificates.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { bankTwoTokens } from '../../../proto/evidence/token-evidence.ts'
import { twoProposals, twoVotes } from '../../../proto/evidence/validator-evidence.ts'
import {
  type Guilty,
  guiltyOf,
  hashesOf,
  isSameParty,
  partyOf,
  serialOf,
  signerOf,
  userOf,
  type Verifier,
} from '../../../proto/evidence/verifier.ts'
import { short } from '../../../proto/formatting.ts'
import type { JsonField } from '../../../proto/json.ts'
import { groupFromJson } from '../../../proto/payment/payment.ts'
import { fail } from '../../../proto/proof.ts'
import { decodeStatement, isGivenUp, type Presentation, type SignedStatement } from '../../../proto/statements.ts'
import { isoTime } from '../../../proto/time.ts'
import { verifyToken } from '../../../proto/token.ts'
import {
  areConflicting,
  isBadLock,
  isClientSigned,
  isHolderSigned,
  type Payment,
  paymentDigest,
  readPayment,
  readPresented,
  readSessionPayment,
  readTerms,
  type SessionTerms,
} from './payments.ts'
import { type Proof, readProof, verifyProof } from './proof.ts'

export interface Finding {
  /** Undefined for a payment that clears an auditor. */
  readonly guilty: Guilty | undefined
  readonly charged: boolean
  readonly statement: string
  readonly payload: Digest | undefined
}

type Read<T> = (field: JsonField, network: Digest) => T

interface Claim {
  readonly kind: string
  readonly parts: Readonly<Record<string, Read<unknown>>>
  judge(verifier: Verifier, parts: Record<string, unknown>): Finding
}

const claim = <P extends Record<string, unknown>>(
  kind: string,
  parts: { readonly [K in keyof P]: Read<P[K]> },
  judge: (verifier: Verifier, parts: P) => Finding,
): Claim => ({ kind, parts, judge })

const statement =
  <K extends 'presentation' | 'authorization'>(kind: K) =>
  (field: JsonField) => {
    const { content, signature } = field.object(['content', 'signature'])
    return decodeStatement(kind, content.hex(512), signature.hex(64, true))
  }
const [presentation, ruling] = [statement('presentation'), statement('authorization')]
const [proof, payment, terms] = [readProof, readPayment, readTerms]
const pairOf =
  <T>(read: (field: JsonField) => T) =>
  (field: JsonField) =>
    field.list(2, 2).map(read) as [T, T]
const message = (field: JsonField): Uint8Array => field.hex(2 * 1024 * 1024)

function token(field: JsonField) {
  const { group, index, signature } = field.object(['group', 'index', 'signature'])
  return {
    group: groupFromJson(group.value, group.path),
    index: index.integer(0, 0xffff_ffff),
    signature: signature.hex(64, true),
  }
}

const answerWords = { approved: 'deliver', pending: 'wait', declined: 'rejected', not_queued: 'not queued' } as const

function against(party: Certificate, payload: Digest, what: string, charged = false): Finding {
  return { guilty: guiltyOf(party), charged, statement: `${party.role} ${party.name} ${what}`, payload }
}

/** Returns the certified answer to a payment in an auditor's block. */
function certified(verifier: Verifier, proof: Proof) {
  const { record, transaction, token, time } = verifyProof(proof, verifier)
  if (!transaction || record.kind !== 'tokenBlock')
    return fail('the proof is about no payment in a block of an auditor')
  return { ...transaction, verdict: token, time, auditor: partyOf(verifier, record.signer, 'auditor') }
}

function certifiedToken(verifier: Verifier, proof: Proof, payment: Payment) {
  const { verdict, ...rest } = certified(verifier, proof)
  if (paymentDigest(verifier, payment) !== rest.payload) fail('the verdict is about another payment')
  const token = verdict && payment.tokens[proof.token!]
  return token ? { ...rest, verdict, token, serial: serialOf(verifier, token) } : fail('the proof is about no token')
}

function presenterOf(verifier: Verifier, signed: SignedStatement<Presentation>, payment: Payment): Certificate {
  const { payload, holderSignature } = signed.statement
  if (paymentDigest(verifier, payment) !== payload || !bytesEqual(payment.signature, holderSignature))
    fail('the vendor presented another payment, or another signature of the holder')
  return signerOf(verifier, signed, 'vendor')
}

/** Returns a ruling's content, if this auditor signed it about this payment. */
function ruled(verifier: Verifier, signed: ReturnType<typeof ruling>, by: { auditor: Certificate; payload: Digest }) {
  if (!isSameParty(signerOf(verifier, signed, 'auditor'), by.auditor)) fail('the evidence is of two auditors')
  return signed.statement.payload === by.payload ? signed.statement : fail('the ruling is about another payment')
}

function againstClient({ network, certificates }: Verifier, terms: SessionTerms, what: string): Finding {
  if (terms.network !== network) fail('the session is of another network')
  const key = toHex(terms.client)
  const known = [...certificates.values()].map(guiltyOf).find(party => party.role === 'user' && party.key === key)
  const guilty = known ?? { name: short(key), role: 'user', key }
  return { guilty, charged: false, statement: `user ${guilty.name} ${what}`, payload: undefined }
}

const twoPayments = { terms, first: readSessionPayment, second: readSessionPayment }

/** Of two claims of one kind, a file is the one whose first part it has. */
export const claims: readonly Claim[] = [
  claim('double_selling', { presentations: pairOf(presentation) }, (verifier, { presentations: [first, second] }) => {
    const vendor = signerOf(verifier, first, 'vendor')
    if (!isSameParty(vendor, signerOf(verifier, second, 'vendor'))) fail('the presentations are of two vendors')
    const [{ payload, auditor }, other] = [first.statement, second.statement]
    if (other.payload !== payload) fail('the presentations are of two payments')
    if (bytesEqual(first.content, second.content)) fail('one presentation twice is a repeat')
    const to = [...new Set([auditor, other.auditor])].join(' and to ')
    return against(vendor, payload, `presented payment ${short(payload)} in two ways, to ${to}: double selling`)
  }),
  claim('stolen_payload', { presentation, payment: readPresented }, (verifier, { presentation, payment }) => {
    const [vendor, { payload }] = [presenterOf(verifier, presentation, payment), presentation.statement]
    if (!isHolderSigned(verifier, payment)) fail('the holder did not sign the payment: that would be a forgery')
    if (payment.vendor === vendor.name) fail(`the payment names ${vendor.name}`)
    return against(vendor, payload, `presented payment ${short(payload)}, which is to ${payment.vendor}`)
  }),
  claim('forgery', { presentation, payment }, (verifier, { presentation, payment }) => {
    const [vendor, { payload }] = [presenterOf(verifier, presentation, payment), presentation.statement]
    if (isHolderSigned(verifier, payment)) fail('the holder did sign the payment')
    return against(vendor, payload, `presented payment ${short(payload)}, which its holder did not sign`)
  }),
  claim('forgery', { proof }, (verifier, { proof }) => {
    const { auditor, payload, holder } = certified(verifier, proof)
    if (holder !== 'invalid') fail(`the validators did not find the holder's signature bad (${holder})`)
    return against(auditor, payload, `put payment ${short(payload)} into a block, which its holder did not sign`)
  }),
  claim('double_spending', { first: payment, second: payment, proof }, (verifier, { first, second, proof }) => {
    const { verdict, token, serial, payload, time } = certifiedToken(verifier, proof, second)
    const one = paymentDigest(verifier, first)
    if (verdict.verdict !== '10' || !verdict.charged) fail('the token is no duplicate that was charged to the user')
    if (one === payload || verdict.firstUse?.payload !== one)
      fail('the first payment was not an earlier use of the token')
    const hash = hashesOf(verifier, token).token
    if (!first.tokens.some(each => hashesOf(verifier, each).token === hash)) fail('the first payment lacks the token')
    if (![first, second].every(each => isHolderSigned(verifier, each))) fail('the holder did not sign both payments')
    const what = `spent token ${serial} in payment ${short(one)} and again in payment ${short(payload)}, block of ${isoTime(time)}`
    const excuse = 'the auditor is to blame instead where it had signed that it gave the first one up'
    return against(userOf(verifier, token.group.holder), payload, `${what}; ${excuse}`, true)
  }),
  claim('bank_unpublished', { payment, proof }, (verifier, { payment, proof }) => {
    const { verdict, token, serial, payload } = certifiedToken(verifier, proof, payment)
    const what = { unpublished: 'did not publish it', other_published: 'published another one' }[verdict.reason]
    if (!what) fail(`the validators did not miss its publication (${verdict.reason})`)
    const bank = partyOf(verifier, token.group.bank, 'bank')
    if (!verifyToken(hashesOf(verifier, token).group, { ...token, group: 0 }, bank.facts.publicKey))
      fail(`${bank.name} did not sign the token`)
    return against(bank, payload, `signed token ${serial} and ${what}`, verdict.charged)
  }),
  claim('bank_two_tokens', { first: token, second: token }, (verifier, parts) =>
    bankTwoTokens(verifier, { kind: 'bank_two_tokens', ...parts }),
  ),
  claim('expired_in_queue', { ruling, payment, proof }, (verifier, { ruling, payment, proof }) => {
    const block = certifiedToken(verifier, proof, payment)
    const [{ answer, time }, { expiry }] = [ruled(verifier, ruling, block), block.token.group]
    if (isGivenUp(answer) || time > expiry) fail('the auditor did not take the payment before the token expired')
    if (block.verdict.reason !== 'expired') fail(`the token did not expire (${block.verdict.reason})`)
    const what = `took token ${block.serial} at ${isoTime(time)} and let it expire at ${isoTime(expiry)}`
    return against(block.auditor, block.payload, `${what}, before its block of ${isoTime(block.time)}`)
  }),
  claim('unshown_payload', { proof }, (verifier, { proof }) => {
    const { auditor, payload, tokens, holder } = certified(verifier, proof)
    const consumed = tokens.filter(({ use }) => use === 'consumed').length
    if (consumed === 0 || holder !== 'unchecked') fail('the auditor consumed nothing with an unchecked signature')
    const what = `consumed ${consumed} tokens by payment ${short(payload)}`
    return against(auditor, payload, `${what}, and is guilty unless it shows the signed payload`)
  }),
  claim('shown_payload', { payment }, (verifier, { payment }) => {
    if (!isHolderSigned(verifier, payment)) fail('the holder did not sign the payment')
    const payload = paymentDigest(verifier, payment)
    const statement = `the holder signed payment ${short(payload)}: whoever consumed its tokens by it is cleared`
    return { guilty: undefined, charged: false, statement, payload }
  }),
  claim('broken_ruling', { rulings: pairOf(ruling) }, (verifier, { rulings: [first, second] }) => {
    const [auditor, { payload, answer }] = [signerOf(verifier, first, 'auditor'), first.statement]
    const answers = [answer, ruled(verifier, second, { auditor, payload }).answer]
    if (!answers.includes('approved') || !answers.some(isGivenUp)) fail('the rulings do not contradict each other')
    const words = answers.map(each => answerWords[each]).join(' and ')
    return against(auditor, payload, `signed ${words} for payment ${short(payload)}`)
  }),
  claim('broken_ruling', { ruling, proof }, (verifier, { ruling, proof }) => {
    const block = certified(verifier, proof)
    const { answer, time, payload } = ruled(verifier, ruling, block)
    if (!isGivenUp(answer)) fail('the ruling did not give the payment up')
    if (time >= block.time && !block.tokens.some(({ use }) => use === 'consumed'))
      fail('the ruling follows the block, which consumed nothing by the payment')
    const what = `signed ${answerWords[answer]} for payment ${short(payload)} at ${isoTime(time)}`
    return against(block.auditor, payload, `${what} and put it into a block of ${isoTime(block.time)}`)
  }),
  claim('two_votes', { first: message, second: message }, (verifier, parts) =>
    twoVotes(verifier, { kind: 'two_votes', ...parts }),
  ),
  claim('two_proposals', { first: message, second: message }, (verifier, parts) =>
    twoProposals(verifier, { kind: 'two_proposals', ...parts }),
  ),
  claim('conflicting_payments', twoPayments, (verifier, { terms, first, second }) => {
    if (![first, second].every(each => isClientSigned(terms, each)) || !areConflicting(first, second))
      fail('the payments do not prove conflicting payments')
    return againstClient(
      verifier,
      terms,
      `signed two different payments ${second.index} of session ${short(terms.session)}`,
    )
  }),
  claim('bad_lock', twoPayments, (verifier, { terms, first, second }) => {
    if (![first, second].every(each => isClientSigned(terms, each)) || !isBadLock(terms, first, second))
      fail('the payments do not prove bad lock')
    const what = `signed payment ${second.index} of session ${short(terms.session)}`
    return againstClient(verifier, terms, `${what} with a lock that does not open the payment before it`)
  }),
  claim('contested_close', { terms, proof }, (verifier, { terms, proof }) => {
    const { session } = verifyProof(proof, verifier).record
    if (session?.session !== terms.session || session.contestedAt === undefined)
      return fail('the proof is not about a contested close of this session')
    const what = `closed session ${short(terms.session)} at payment ${session.contestedAt}`
    return againstClient(verifier, terms, `${what}, and the vendor proved ${session.index} payments`)
  }),
]
