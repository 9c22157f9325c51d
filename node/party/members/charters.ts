// How a party that does not reach the ledger learns charters: it asks a bank or an auditor. Charters prove themselves,
// so the question is not signed.
//
// Limit: Tills and wallets believe a proof of any epoch that their bank or an auditor shows them, and members believe a
// proof of their own dismissal of any epoch. So a quorum of retired validators' keys can deceive them, with the help of
// one dishonest bank or auditor.

import { fromHex } from '../../../proto/bytes.ts'
import { type Epochs, unknownEpochOf } from '../../../proto/charter/epochs.ts'
import { concernsRoot } from '../../../proto/charter/roots.ts'
import { FieldReader } from '../../../proto/field-reader.ts'
import { type CallLimits, readPage } from '../../platform/http/client.ts'
import { chartersPerPage, memberRequests } from '../requests/members.ts'

/** Adds to `epochs` the later charters that a service has. Throws `bad_proof`, `malformed`, and like `readPage`. */
export async function learnCharters(epochs: Epochs, base: string, limits: CallLimits): Promise<void> {
  for (;;) {
    const after = epochs.present.number
    const page = new FieldReader(
      await readPage(base, memberRequests.charters({ after })[1], limits),
      `the charters of ${base}`,
      'malformed',
    )
    for (const charter of page.array('charters', chartersPerPage)) epochs.add(fromHex(String(charter)))
    if (epochs.present.number < after + chartersPerPage) return
  }
}

/** Runs a check of what a service has sent. If it lacks a charter, asks that service for it and checks again. */
export async function withCharters<T>(
  epochs: Epochs,
  base: () => string,
  limits: CallLimits,
  check: () => T,
): Promise<T> {
  try {
    return check()
  } catch (error) {
    if (unknownEpochOf(error) === undefined && !concernsRoot(error)) throw error
    await learnCharters(epochs, base(), limits)
    return check()
  }
}
