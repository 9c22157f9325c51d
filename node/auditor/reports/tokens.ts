// What the auditor knows of one token: the proof of its verdict, and the payments in which it came. The ledger itself
// names only the payment that consumed it.

import { toHex } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { banksOf, placeOf, type TokenPlace } from '../../../proto/payment/serial.ts'
import { createProof, proofToJson } from '../../../proto/proof.ts'
import { parseSerial } from '../../../proto/serial.ts'
import { decodeRecordVerdict, type TokenVerdict, type TransactionVerdict } from '../../../proto/verdict.ts'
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

/** A payment with a token. It has a `record` once that token block has decided it. */
export interface TokenPayment {
  readonly digest: Digest
  /** The name of the payer, or else its key. */
  readonly user: string
  readonly record?: Digest
}

/**
 * `GET /uses/:serial`: the payments with this token that a block has decided, once for each such block, and then those
 * that wait for one. A payment that was declined at once is in neither. Throws `not_found`, `usage`.
 */
export async function tokenUses(auditor: Auditor, serial: string): Promise<{ payments: TokenPayment[] }> {
  const named = parseSerial(serial)
  const banks = banksOf(auditor.home.members, named)
  const isNamed = ({ bank, publication }: { bank: string; publication: number }, index: number): boolean =>
    banks.includes(bank) && publication === named.publication && index === named.index
  const nameOf = (key: string): string => auditor.trustTracker.people.nameOf(key) ?? key
  const waiting: TokenPayment[] = []
  for (const state of auditor.queues.states().values())
    for (const { digest, payment } of openPaymentsIn(state))
      if (payment.payment.tokens.some(({ group, index }) => isNamed(group, index)))
        waiting.push({ digest, user: nameOf(toHex(payment.payment.holder)) })
  // A decided block leaves the queue before its answer can be read from the store.
  await auditor.context.written()
  const decided: TokenPayment[] = []
  for (const bank of banks)
    for (const { user, number } of await auditor.context.store.blocksWith(bank, named.publication)) {
      const stored = auditor.blockAnswer(user, number)
      if (!stored) continue
      const { record } = decodeRecordVerdict(stored.answer.recordLeaf)
      for (const { payload, tokens } of transactionsOf(stored))
        if (tokens.some(token => isNamed(token, token.index)))
          decided.push({ digest: payload, user: nameOf(user), record })
    }
  return { payments: [...decided, ...waiting] }
}
