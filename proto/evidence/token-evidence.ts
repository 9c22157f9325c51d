// Evidence against users and banks, from tokens and the ledger's decisions about them.

import type { Certificate } from '../certificates.ts'
import { short } from '../formatting.ts'
import { fail } from '../proof.ts'
import { isoTime } from '../time.ts'
import type { LooseToken } from '../token.ts'
import { verifyPayload, verifyToken } from '../token.ts'
import type { AccusationOf, VerifiedEvidence } from './kinds.ts'
import { certifiedToken, digestOf, guiltyOf, hashesOf, partyOf, serialOf, userOf, type Verifier } from './verifier.ts'

/**
 * The holder signed both payments, which share a token. The ledger charged the second because the first (a payment or
 * a return) had consumed it. If an auditor had given up the first, the user can answer with `broken_authorization`.
 */
export function doubleSpending(verifier: Verifier, accusation: AccusationOf<'double_spending'>): VerifiedEvidence {
  const { kind, first, second, proof } = accusation
  const { transaction, verdict, token, proved } = certifiedToken(verifier, proof, second)
  const { firstUse } = verdict
  if (verdict.verdict !== '10' || !firstUse) return fail(`the token is no duplicate (${verdict.verdict})`)
  const [one, other] = [digestOf(verifier, first), transaction.payload]
  if (one === other || firstUse.payload === other)
    fail('the payment itself was its first use: a repeat, not another spending')
  if (firstUse.payload !== one) fail('the token was first used by another payment than the first given')
  if (!verdict.charged) fail('the ledger did not charge the token to the user')
  const { token: hash } = hashesOf(verifier, token)
  if (!first.tokens.some(candidate => hashesOf(verifier, candidate).token === hash))
    fail('the first payment lacks the token')
  // only this token's holder counts, or an invented token of somebody else in either payment would be a way out
  const { holder } = token.group
  if (!verifyPayload(one, holder, first.signature)) fail('the holder did not sign the first payment')
  if (!verifyPayload(other, holder, second.signature)) fail('the holder did not sign the second payment')
  const user = userOf(verifier, holder)
  const statement =
    `user ${user.name} spent token ${serialOf(verifier, token)} in payment ${short(one)} and again in payment ${short(other)}, ` +
    `block of ${isoTime(proved.time)}; the auditor is to blame instead where it had signed that it gave the first one up`
  return { kind, guilty: guiltyOf(user), charged: true, statement, payload: other }
}

/** Returns the bank that signed a token. */
function signerOfToken(verifier: Verifier, token: LooseToken): Certificate {
  const bank = partyOf(verifier, token.group.bank, 'bank')
  const isGood = verifyToken(hashesOf(verifier, token).group, { ...token, group: 0 }, bank.facts.publicKey)
  return isGood ? bank : fail(`${bank.name} did not sign the token`)
}

/** The validators found no such token published: none with this serial, or a different one. */
export function bankUnpublished(verifier: Verifier, accusation: AccusationOf<'bank_unpublished'>): VerifiedEvidence {
  const { kind, payment, proof } = accusation
  const { verdict, token, transaction } = certifiedToken(verifier, proof, payment)
  if (verdict.reason !== 'unpublished' && verdict.reason !== 'other_published')
    fail(`the validators did not miss its publication (${verdict.reason})`)
  const bank = signerOfToken(verifier, token)
  const published = verdict.reason === 'unpublished' ? 'did not publish it' : 'published another one'
  const statement = `bank ${bank.name} signed token ${serialOf(verifier, token)} and ${published}`
  return { kind, guilty: guiltyOf(bank), charged: verdict.charged, statement, payload: transaction.payload }
}

export function bankTwoTokens(verifier: Verifier, accusation: AccusationOf<'bank_two_tokens'>): VerifiedEvidence {
  const { kind, first, second } = accusation
  const serials = [first, second].map(({ group, index }) => `${group.bank}-${group.publication}-${index}`)
  if (serials[0] !== serials[1]) fail('the tokens have two serials')
  if (hashesOf(verifier, first).token === hashesOf(verifier, second).token) fail('one token twice')
  const bank = signerOfToken(verifier, first)
  signerOfToken(verifier, second)
  const statement = `bank ${bank.name} signed two different tokens under the serial ${serialOf(verifier, first)}`
  return { kind, guilty: guiltyOf(bank), charged: false, statement, payload: undefined }
}
