// Evidence against the clients of channels, from what they signed and what the ledger certified (C12). Terms need no
// signature here, because payments are signed over their digest, and the ledger opens no channel whose client did not
// sign.

import { bytesEqual, toHex } from '../bytes.ts'
import { verifyMisconduct } from '../channel/misconduct.ts'
import { type ChannelTerms, channelDigest } from '../channel/terms.ts'
import { counted, short } from '../formatting.ts'
import { fail, verifyProof } from '../proof.ts'
import type { AccusationOf, VerifiedEvidence } from './kinds.ts'
import type { Guilty, Verifier } from './verifier.ts'

/** Returns the client, with a name if there is a certificate for the key. */
function clientOf({ certificates }: Verifier, { client }: ChannelTerms): Guilty {
  const key = toHex(client)
  const known = [...certificates.values()].find(
    ({ role, facts }) => role === 'user' && bytesEqual(facts.publicKey, client),
  )
  return { name: known?.name ?? short(key), role: 'user', key }
}

function guiltOf(
  verifier: Verifier,
  { kind, terms }: AccusationOf<ChannelKind>,
  what: (channel: string) => string,
): VerifiedEvidence {
  if (terms.network !== verifier.network) fail('the channel is of another network')
  const guilty = clientOf(verifier, terms)
  const statement = `user ${guilty.name} ${what(short(channelDigest(terms)))}`
  return { kind, guilty, charged: false, statement, payload: undefined }
}

type ChannelKind = 'conflicting_payments' | 'bad_lock' | 'contested_close'

/**
 * Two signed payments with the same index and different content, or a payment whose lock does not open the one
 * before.
 */
export function channelMisconduct(
  verifier: Verifier,
  accusation: AccusationOf<'conflicting_payments' | 'bad_lock'>,
): VerifiedEvidence {
  const { kind, terms, first, second } = accusation
  const { index } = second
  const verified = guiltOf(verifier, accusation, channel =>
    kind === 'conflicting_payments'
      ? `signed two different payments ${index} of channel ${channel}`
      : `signed payment ${index} of channel ${channel} with a lock that does not open the payment before it`,
  )
  return verifyMisconduct(terms, { kind, first, second })
    ? verified
    : fail(`the payments do not prove ${kind.replaceAll('_', ' ')}`)
}

/** The client claimed fewer payments than the vendor then proved. */
export function contestedClose(verifier: Verifier, accusation: AccusationOf<'contested_close'>): VerifiedEvidence {
  const { channel } = verifyProof(accusation.proof, verifier.epochs).record
  if (channel?.channel !== channelDigest(accusation.terms))
    return fail('the proof is not about the channel of these terms')
  const { contestedAt, index } = channel
  if (contestedAt === undefined) return fail('nobody contested how the channel was closed')
  return guiltOf(
    verifier,
    accusation,
    name => `closed channel ${name} at payment ${contestedAt}, and the vendor proved ${counted(index, 'payment')}`,
  )
}
