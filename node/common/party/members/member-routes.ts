// `GET /members` at banks and auditors: passes on the authority's records to tills and wallets (member-news.ts).
// Tills also learn from it that an auditor has lost its store, or that a bank may have. `GET /dismissals` is for
// members that the validators no longer answer (dismissal.ts). `GET /charters` passes on the charters (charters.ts).
import type { FastifyInstance } from 'fastify'
import { toHex } from '../../../../proto/bytes.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import { limits } from '../../../../proto/limits.ts'
import { encodeRecordAnswer } from '../../../../proto/wire/client-messages.ts'
import { anyHex, count, countText, hex, list, object, route } from '../../http/schemas.ts'
import { atMost } from '../../runtime/timers.ts'
import { chartersPerPage } from './charters.ts'
import { authorityKinds, type MemberRegistry, pageMax } from './member-registry.ts'

/** How long a request waits for news, in milliseconds. */
const waitMs = 30_000

const page = object({ records: list(anyHex(limits.recordBytes), pageMax, 1), answer: anyHex(limits.clientFrameBytes) })
const schema = route(
  "the authority's records after those that the caller knows, by their numbers; wait=1 waits for one, or for a later epoch",
  object({}, { membership: page, revocation: page, recoveredAt: count, epoch: count }),
  {
    querystring: object(
      { membership: countText, revocation: countText },
      {
        epoch: countText,
        recoveredAt: countText,
        wait: { type: 'string', enum: ['0', '1'] },
      },
    ),
  },
)

const dismissalSchema = route(
  "the authority's record that has revoked the key of a member's certificate, or ended that member; else empty",
  object({}, { record: anyHex(limits.recordBytes), answer: anyHex(limits.clientFrameBytes) }),
  { params: object({ certificate: hex(32) }) },
)

const chartersSchema = route(
  `the next ${chartersPerPage} certified charters after an epoch`,
  object({ charters: list(anyHex(limits.certifiedCharterBytes), chartersPerPage) }),
  { querystring: object({ after: countText }) },
)

interface Query {
  readonly membership: string
  readonly revocation: string
  /** The caller's present epoch. */
  readonly epoch?: string
  /** The last `recoveredAt` that the caller has dealt with. */
  readonly recoveredAt?: string
  readonly wait?: string
}

/**
 * Adds the routes; `book` must follow the ledger. `lossOf` returns since when the party may lack what an earlier store
 * held: an auditor's last recovery, or a bank's last start.
 */
export function addMemberRoutes(server: FastifyInstance, book: MemberRegistry, lossOf: () => number): void {
  server.get<{ Params: { certificate: Digest } }>(
    '/dismissals/:certificate',
    { config: { access: 'anyone' }, schema: dismissalSchema },
    async ({ params }) => {
      const found = book.dismissalOf(params.certificate)
      return found ? { record: toHex(found.bytes), answer: toHex(encodeRecordAnswer(found.answer!)) } : {}
    },
  )
  server.get<{ Querystring: { after: string } }>(
    '/charters',
    { config: { access: 'anyone' }, schema: chartersSchema },
    async ({ query }) => {
      const after = Number(query.after)
      return { charters: book.epochs.charters.slice(after, after + chartersPerPage).map(toHex) }
    },
  )
  server.get<{ Querystring: Query }>(
    '/members',
    { config: { access: ['user', 'vendor', 'bank', 'auditor'] }, schema },
    async ({ query }, reply) => {
      // also an earlier time is news, since a clock may have been wrong
      const hasLoss = (): boolean =>
        query.recoveredAt !== undefined && ![0, Number(query.recoveredAt)].includes(lossOf())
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
        return told
          ? [[kind, { records: told.records.map(toHex), answer: toHex(encodeRecordAnswer(told.answer)) }]]
          : []
      })
      const epoch = book.epochs.present.number
      return {
        ...Object.fromEntries(pages),
        ...(epoch > 0 ? { epoch } : {}),
        ...(hasLoss() ? { recoveredAt: lossOf() } : {}),
      }
    },
  )
}
