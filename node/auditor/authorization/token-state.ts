// Tells a restored wallet what the auditor knows about its tokens: `queued` in a payment that no block has decided,
// `consumed`, or `unknown`. A token is unknown if it came in no payment of this user here, whatever others did with it.
// The auditor says `unsure` in place of `unknown` while its store may be an old copy, and during the sales window after
// a recovery.

import type { FastifyInstance } from 'fastify'
import { toHex } from '../../../proto/bytes.ts'
import { limits } from '../../../proto/limits.ts'
import { banksOf } from '../../../proto/payment/serial.ts'
import { parseSerial } from '../../../proto/serial.ts'
import { auditorRequests } from '../../party/requests/auditor.ts'
import { callerOf, handle } from '../../platform/http/handler.ts'
import type { Auditor } from '../auditor.ts'
import { signedOf, transactionsOf } from '../store.ts'

type TokenKnown = 'unknown' | 'unsure' | 'queued' | 'consumed'

const placeOf = (bank: string, publication: number, index: number): string => `${bank}-${publication}-${index}`

/** Returns the user's tokens that wait for a verdict. */
function queuedTokens(auditor: Auditor, user: string): Set<string> {
  const state = auditor.queues.state(user)
  const payments = state ? [...state.queue, ...state.held, ...(state.block?.payments ?? [])] : []
  const tokens = payments.flatMap(({ payment }) => payment.payment.tokens)
  return new Set(tokens.map(({ group, index }) => placeOf(group.bank, group.publication, index)))
}

/**
 * Returns the tokens of a publication that the ledger accepted from the user, here or (as duplicates) earlier
 * elsewhere.
 */
async function consumedTokens(auditor: Auditor, user: string, bank: string, publication: number): Promise<Set<string>> {
  const consumed = new Set<string>()
  for (const { user: payer, number } of await auditor.context.store.blocksWith(bank, publication)) {
    const stored = payer === user ? auditor.blockAnswer(user, number) : undefined
    for (const { tokens } of stored ? signedOf(stored, transactionsOf(stored)) : [])
      for (const { bank: of, publication: from, index, use, verdict } of tokens)
        if (use === 'consumed' || verdict === '10') consumed.add(placeOf(of, from, index))
  }
  return consumed
}

/** Returns the states of a user's tokens by serial. Throws `usage`, `not_found`, `rate_limited`. */
export async function tokenStates(
  auditor: Auditor,
  user: string,
  serials: readonly string[],
): Promise<Record<string, TokenKnown>> {
  const asked = serials.map(serial => {
    const of = parseSerial(serial)
    return { serial, of, banks: banksOf(auditor.home.members, of) }
  })
  const isSure = await auditor.context.guards.vouchFor(user)
  auditor.queues.checkKnown(user)
  const queued = queuedTokens(auditor, user)
  // A decided block leaves the queue before its answer can be read from the store.
  await auditor.context.written()
  const consumed = new Map<string, Promise<Set<string>>>()
  const states: Record<string, TokenKnown> = {}
  for (const { serial, of, banks } of asked) {
    states[serial] = isSure ? 'unknown' : 'unsure'
    for (const bank of banks) {
      const publication = `${bank}-${of.publication}`
      if (!consumed.has(publication)) consumed.set(publication, consumedTokens(auditor, user, bank, of.publication))
      const place = placeOf(bank, of.publication, of.index)
      if ((await consumed.get(publication))!.has(place)) states[serial] = 'consumed'
      else if (queued.has(place) && states[serial] !== 'consumed') states[serial] = 'queued'
    }
  }
  return states
}

/**
 * Returns what a request costs of its caller's rate limit. Each serial may need a lookup of another publication's
 * blocks.
 */
function cost(body: unknown): number {
  const { serials } = (body ?? {}) as { serials?: unknown }
  return Array.isArray(serials) ? 2 * Math.min(serials.length, limits.blockTokens) : 0
}

/** Adds `POST /tokens/state`: {serials} → {states: {serial: unknown|unsure|queued|consumed}}, for the caller's own tokens. */
export function addTokenStateRoute(server: FastifyInstance, auditor: Auditor): void {
  handle(
    server,
    auditorRequests.tokenStates,
    async request => {
      return { states: await tokenStates(auditor, toHex(callerOf(request).facts.publicKey), request.body.serials) }
    },
    { cost },
  )
}
