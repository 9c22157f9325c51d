// When an auditor shows a payment to another auditor. Every member reads the digests of all payments on the ledger, so
// knowing a digest gives nobody the right to see buyer, vendor and item.

import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { paymentDigest, presentedFromJson } from '../../../proto/payment/payment.ts'
import { parseProof, verifyProof } from '../../../proto/proof.ts'
import type { ActorHome } from '../../party/party-home.ts'

/** The payment itself, which a vendor has presented to both auditors, or the text of a proof about a token. */
export type Grounds = { readonly payment: object } | { readonly proof: string }

/**
 * Throws `bad_proof` or `bad_input` unless the auditor named `asker` has the payment already, or proves that the ledger
 * has charged a user for spending one of its tokens again in the asker's block. An uncharged duplicate does not count,
 * because an auditor can make one up without the holder's signature.
 */
export function checkGrounds(home: ActorHome, payload: Digest, asker: string, grounds: Grounds): void {
  if ('payment' in grounds) {
    if (paymentDigest(home.network, presentedFromJson(grounds.payment, home.network)) === payload) return
    throw new MupibError('bad_proof', `${asker} shows another payment than ${payload}`)
  }
  const { record, token } = verifyProof(parseProof(grounds.proof), home.epochs)
  const isAskers = home.members.ofCertificate(record.signer)?.name === asker
  if (!isAskers || !token?.charged || token.firstUse?.payload !== payload)
    throw new MupibError('bad_proof', `this proves no charge in a block of ${asker} for a token of ${payload}`)
}
