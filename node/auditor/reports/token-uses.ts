// Finds the payments in which a token came to this auditor. The ledger itself names only the one that consumed it.
import type { Digest } from '../../../proto/crypto/hash.ts'
import { banksOf } from '../../../proto/payment/serial.ts'
import { parseSerial } from '../../../proto/serial.ts'
import type { Auditor } from '../auditor.ts'
import { openPaymentsIn } from '../authorization/user-queue.ts'
import { transactionsOf } from '../store.ts'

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
