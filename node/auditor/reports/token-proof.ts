// Proves a token's verdict from one of the auditor's decided blocks.

import { MupibError } from '../../../proto/errors.ts'
import { banksOf, type Place, placeOf } from '../../../proto/payment/serial.ts'
import { createProof, proofToJson } from '../../../proto/proof.ts'
import { parseSerial } from '../../../proto/serial.ts'
import type { TokenVerdict, TransactionVerdict } from '../../../proto/verdict.ts'
import type { Auditor } from '../auditor.ts'
import { transactionsOf } from '../store.ts'

/** Creates the proof of a token from its serial. Throws `not_found`, `usage`. */
export async function tokenProof(auditor: Auditor, serial: string, payload: string | undefined): Promise<unknown> {
  const named = parseSerial(serial)
  const { publication, index } = named
  const { members, epochs } = auditor.home
  let found: (Place & { readonly answer: Parameters<typeof createProof>[0] }) | undefined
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
