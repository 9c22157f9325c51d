// `GET /members` at banks and auditors: passes on the authority's records to tills and wallets (member-news.ts).
// Tills also learn from it that an auditor has lost its store, or that a bank may have. `GET /dismissals` is for
// members that the validators no longer answer (dismissal.ts). `GET /charters` passes on the charters (charters.ts).

import type { FastifyInstance } from 'fastify'
import { toHex } from '../../../proto/bytes.ts'
import { encodeRecordAnswer } from '../../../proto/wire/client-messages.ts'
import { handle } from '../../platform/http/handler.ts'
import { atMost } from '../../platform/runtime/timers.ts'
import { chartersPerPage, memberRequests } from '../requests/members.ts'
import { authorityKinds, type MemberRegistry } from './member-registry.ts'

/** How long a request waits for news, in milliseconds. */
const waitMs = 30_000

/**
 * Adds the routes; `book` must follow the ledger. `lossOf` returns since when the party may lack what an earlier store
 * held: an auditor's last recovery, or a bank's last start.
 */
export function addMemberRoutes(server: FastifyInstance, book: MemberRegistry, lossOf: () => number): void {
  handle(server, memberRequests.dismissal, async ({ params }) => {
    const found = book.dismissalOf(params.certificate)
    return found ? { record: toHex(found.bytes), answer: toHex(encodeRecordAnswer(found.answer!)) } : {}
  })
  handle(server, memberRequests.charters, async ({ query }) => {
    const after = Number(query.after)
    return { charters: book.epochs.charters.slice(after, after + chartersPerPage).map(toHex) }
  })
  handle(server, memberRequests.news, async ({ query }, reply) => {
    // also an earlier time is news, since a clock may have been wrong
    const hasLoss = (): boolean => query.recoveredAt !== undefined && ![0, Number(query.recoveredAt)].includes(lossOf())
    const hasCharter = query.epoch !== undefined && book.epochs.present.number > Number(query.epoch)
    const hasRecord = authorityKinds.some(kind => book.head(kind).number > Number(query[kind]))
    if (query.wait === '1' && !(hasRecord || hasCharter || hasLoss())) {
      const { promise: woken, resolve: wake } = Promise.withResolvers<void>()
      const forget = book.onChange(wake)
      reply.raw.once('close', wake)
      await atMost(waitMs, woken)
      forget()
    }
    const pages = authorityKinds.flatMap(kind => {
      const told = book.after(kind, Number(query[kind]))
      return told ? [[kind, { records: told.records.map(toHex), answer: toHex(encodeRecordAnswer(told.answer)) }]] : []
    })
    const epoch = book.epochs.present.number
    return {
      ...Object.fromEntries(pages),
      ...(epoch > 0 ? { epoch } : {}),
      ...(hasLoss() ? { recoveredAt: lossOf() } : {}),
    }
  })
}
