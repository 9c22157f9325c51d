// What the auditor knows of one token: the proof of its verdict, and the payments in which it came. The ledger itself
// names only the payment that consumed it.

import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { banksOf, placeOf, type TokenPlace } from '../../../proto/payment/serial.ts'
import { createProof, proofToJson } from '../../../proto/proof.ts'
import { parseSerial } from '../../../proto/serial.ts'
import type { TokenVerdict, TransactionVerdict } from '../../../proto/verdict.ts'
import type { Auditor } from '../auditor.ts'
import { openPaymentsIn } from '../authorization/user-queue.ts'
import { transactionsOf } from '../store.ts'

/** Creates the proof of a token from its serial. Throws `not_found`, `usage`. */
export async function tokenProof(auditor: Auditor, serial: string, payload: string | undefined): Promise<unknown> {
  const named = parseSerial(serial)
  const { publication, index } = named
  const { members, epochs } = auditor.home
  let found: (TokenPlace & { readonly answer: Parameters<typeof createProof>[0] }) | undefined
  for (const bank of banksOf(members, named))
    for (const { user, number } of await auditor.context.store.blocksWith(bank, publication)) {
      const stored = auditor.blockAnswer(user, number)
      const isNamed = (token: TokenVerdict, of: TransactionVerdict): boolean =>
        token.bank === bank &&
        token.publication === publication &&
        token.index === index &&
        (payload ?? of.payload) === of.payload
      const place = stored && placeOf(transactionsOf(stored), isNamed)
      if (!stored || !place || found?.isConsumed) continue
      if (found === undefined || place.isConsumed) found = { answer: stored.answer, ...place }
    }
  if (!found)
    throw new MupibError('not_found', `no decided block of this auditor holds token ${serial}`, {
      hint: 'is its block decided? mupib auditor queue',
    })
  const { answer, transaction, token } = found
  return JSON.parse(proofToJson(createProof(answer, epochs, { transaction, token })))
}

/**
 * `GET /uses/:serial`: the payments with this token that a block has decided, or that wait for one. A payment that was
 * declined at once is in neither. Throws `not_found`, `usage`.
 */
export async function tokenUses(auditor: Auditor, serial: string): Promise<{ payments: { digest: Digest }[] }> {
  const named = parseSerial(serial)
  const banks = banksOf(auditor.home.members, named)
  const isNamed = ({ bank, publication }: { bank: string; publication: number }, index: number): boolean =>
    banks.includes(bank) && publication === named.publication && index === named.index
  const digests = new Set<Digest>()
  for (const state of auditor.queues.states().values())
    for (const { digest, payment } of openPaymentsIn(state))
      if (payment.payment.tokens.some(({ group, index }) => isNamed(group, index))) digests.add(digest)
  // A decided block leaves the queue before its answer can be read from the store.
  await auditor.context.written()
  for (const bank of banks)
    for (const { user, number } of await auditor.context.store.blocksWith(bank, named.publication)) {
      const stored = auditor.blockAnswer(user, number)
      for (const { payload, tokens } of stored ? transactionsOf(stored) : [])
        if (tokens.some(token => isNamed(token, token.index))) digests.add(payload)
    }
  return { payments: [...digests].map(digest => ({ digest })) }
}
