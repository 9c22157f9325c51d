// Evidence against vendors and auditors, from what they signed about a payment.

import { bytesEqual, toHex } from '../bytes.ts'
import type { Certificate } from '../certificates.ts'
import { short } from '../formatting.ts'
import type { HolderPayment } from '../payment/payment.ts'
import { fail } from '../proof.ts'
import { isGivenUp, isRepeat, type Presentation, type SignedStatement, storeLost } from '../statements.ts'
import { isoTime } from '../time.ts'
import { verifyPayload } from '../token.ts'
import type { AccusationOf, VerifiedEvidence } from './kinds.ts'
import {
  certifiedToken,
  certifiedTransaction,
  digestOf,
  guiltyOf,
  isHolderSigned,
  isSameParty,
  serialOf,
  signerOf,
  type Verifier,
} from './verifier.ts'

const uncharged = (
  { kind }: { readonly kind: VerifiedEvidence['kind'] },
  party: Certificate,
  payload: VerifiedEvidence['payload'],
  what: string,
): VerifiedEvidence => ({
  kind,
  guilty: guiltyOf(party),
  charged: false,
  statement: `${party.role} ${party.name} ${what}`,
  payload,
})

/**
 * Convicts an auditor of two things that contradict each other, also if it has used another key for each. Either may
 * be a thief's then, and only the ledger knows which, so the sentence names both.
 */
function againstAuditor(
  accusation: Parameters<typeof uncharged>[0],
  [one, other]: readonly [Certificate, Certificate],
  payload: VerifiedEvidence['payload'],
  what: string,
): VerifiedEvidence {
  if (isSameParty(one, other)) return uncharged(accusation, other, payload, what)
  const earlier = one.facts.notBefore <= other.facts.notBefore ? one : other
  const keys = [one, other].map(({ facts }) => short(toHex(facts.publicKey))).join(' and ')
  const doubt = 'this holds against the name, and either key may have been stolen or never admitted'
  return uncharged(accusation, earlier, payload, `${what}, with two keys, ${keys}: ${doubt}`)
}

/** Two presentations of one payment; an honest vendor never signs both. */
export function doubleSelling(verifier: Verifier, accusation: AccusationOf<'double_selling'>): VerifiedEvidence {
  const [first, second] = accusation.presentations
  const [vendor, again] = [signerOf(verifier, first, 'vendor'), signerOf(verifier, second, 'vendor')]
  if (!isSameParty(vendor, again)) fail('the presentations are of two vendors')
  const { payload, auditor } = first.statement
  if (second.statement.payload !== payload) fail('the presentations are of two payments')
  if (isRepeat(first.statement, second.statement)) fail('the second presentation only repeats the first')
  const to = auditor === second.statement.auditor ? `to ${auditor}` : `to ${auditor} and to ${second.statement.auditor}`
  return uncharged(
    accusation,
    vendor,
    payload,
    `presented payment ${short(payload)} in two ways, ${to}: double selling`,
  )
}

/** Returns the vendor that presented the payment beside the presentation. */
function presenterOf(
  verifier: Verifier,
  presentation: SignedStatement<Presentation>,
  payment: HolderPayment,
): Certificate {
  const vendor = signerOf(verifier, presentation, 'vendor')
  const { payload, holderSignature } = presentation.statement
  if (digestOf(verifier, payment) !== payload) fail('the presentation is of another payment')
  // the digest does not cover the holder's signature, so compare it with the one that the vendor presented
  if (!bytesEqual(payment.signature, holderSignature))
    fail("the holder's signature beside the presentation is not the one that the vendor presented")
  return vendor
}

export function stolenPayload(verifier: Verifier, accusation: AccusationOf<'stolen_payload'>): VerifiedEvidence {
  const { presentation, payment } = accusation
  const vendor = presenterOf(verifier, presentation, payment)
  if (!isHolderSigned(verifier, payment)) fail('the holder did not sign the payment: that would be a forgery')
  if (payment.details.vendor === vendor.name) fail(`the payment names ${vendor.name}`)
  const { payload } = presentation.statement
  return uncharged(
    accusation,
    vendor,
    payload,
    `presented payment ${short(payload)}, which is to ${payment.details.vendor}`,
  )
}

export function forgery(verifier: Verifier, accusation: AccusationOf<'forgery'>): VerifiedEvidence {
  if ('presentation' in accusation) {
    const vendor = presenterOf(verifier, accusation.presentation, accusation.payment)
    if (isHolderSigned(verifier, accusation.payment)) fail('the holder did sign the payment')
    const { payload } = accusation.presentation.statement
    return uncharged(accusation, vendor, payload, `presented payment ${short(payload)}, which its holder did not sign`)
  }
  const { transaction, auditor, proved } = certifiedTransaction(verifier, accusation.proof)
  const { payload, signature } = transaction
  // the digest names the auditor, so a signature for another auditor's payment fails as well
  if (verifyPayload(payload, proved.record.user!.key, signature)) fail('the holder did sign the payment')
  const what = `put payment ${short(payload)} into a block, which its holder had not signed for it`
  return uncharged(accusation, auditor(), payload, what)
}

export function expiredInQueue(verifier: Verifier, accusation: AccusationOf<'expired_in_queue'>): VerifiedEvidence {
  const { authorization, payment, proof } = accusation
  const { answer, payload, time } = authorization.statement
  const signer = signerOf(verifier, authorization, 'auditor')
  const { transaction, auditor, verdict, token, proved } = certifiedToken(verifier, proof, payment)
  if (signer.name !== auditor().name) fail('the authorization and the block are of two auditors')
  if (payload !== transaction.payload) fail('the authorization is about another payment')
  if (answer !== 'approved' && answer !== 'pending') fail(`the auditor did not take the payment (${answer})`)
  if (verdict.reason !== 'expired') fail(`the token did not expire (${verdict.reason})`)
  if (time > token.group.expiry) fail('the authorization was signed after the token had expired')
  const what = `took token ${serialOf(verifier, token)} at ${isoTime(time)} and let it expire at ${isoTime(token.group.expiry)}`
  return againstAuditor(
    accusation,
    [signer, auditor()],
    payload,
    `${what}, before its block of ${isoTime(proved.time)}`,
  )
}

/**
 * A rejection that follows from a block's verdict is dated no earlier than the block, and the block consumes nothing.
 * Consuming tokens that were given up breaks the authorization whatever its date, because the auditor wrote that date
 * itself.
 */
export function brokenAuthorization(
  verifier: Verifier,
  accusation: AccusationOf<'broken_authorization'>,
): VerifiedEvidence {
  if ('authorizations' in accusation) return contradictoryAuthorizations(verifier, accusation)
  const { authorization, proof } = accusation
  const { answer, payload, time } = authorization.statement
  const signer = signerOf(verifier, authorization, 'auditor')
  const { transaction, auditor, proved } = certifiedTransaction(verifier, proof)
  if (signer.name !== auditor().name) fail('the authorization and the block are of two auditors')
  if (payload !== transaction.payload) fail('the authorization is about another payment')
  if (!isGivenUp(answer)) fail(`the authorization did not give the payment up (${answer})`)
  const consumed = transaction.tokens.some(({ use }) => use === 'consumed')
  if (time >= proved.time && !consumed)
    fail('the authorization follows the block, which consumed nothing by the payment')
  const ruled = `signed ${answer.replace('_', ' ')} for payment ${short(payload)} at ${isoTime(time)}`
  return againstAuditor(
    accusation,
    [signer, auditor()],
    payload,
    `${ruled} and put it into a block of ${isoTime(proved.time)}`,
  )
}

function contradictoryAuthorizations(
  verifier: Verifier,
  accusation: Extract<AccusationOf<'broken_authorization'>, { authorizations: unknown }>,
): VerifiedEvidence {
  const [first, second] = accusation.authorizations
  const [auditor, again] = [signerOf(verifier, first, 'auditor'), signerOf(verifier, second, 'auditor')]
  if (auditor.name !== again.name) fail('the authorizations are of two auditors')
  const { payload } = first.statement
  if (second.statement.payload !== payload) fail('the authorizations are about two payments')
  const given = [first.statement.answer, second.statement.answer]
  if ([first, second].some(({ statement }) => statement.reason === storeLost))
    fail('the auditor gave the payment up after it had lost its store, and owes the vendor what it had approved')
  if (!given.includes('approved') || !given.some(isGivenUp))
    fail(`the authorizations do not contradict each other (${given.join(', ')})`)
  const words = given.map(answer => answer.replace('_', ' ')).join(' and ')
  return againstAuditor(accusation, [again, auditor], payload, `signed ${words} for payment ${short(payload)}`)
}
