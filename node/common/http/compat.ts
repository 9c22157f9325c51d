// What release 4c72fac offered over HTTP and today's services no longer document. Its request signatures could be
// replayed, so its signed requests get an error that says what to do. Its fields are added to today's answers.
import type { FastifyRequest } from 'fastify'
import { MupibError } from '../../../proto/errors.ts'

const howToSign = 'sign it as docs/reference/signed-http.md says'

/** Throws `not_found` with the successor if the request is for a route of 4c72fac that this service has replaced. */
export function refuseFormerRoute({ method, url, server }: FastifyRequest): void {
  const [path = ''] = url.split('?')
  const successor =
    method === 'GET' && path === '/audit'
      ? { method: 'POST', url: path }
      : { method, url: path.replace(/^\/sessions(?=\/|$)/, '/channels') }
  if (!server.findRoute(successor)) return
  throw new MupibError('not_found', `${method} ${path} is now ${successor.method} ${successor.url}`, {
    hint: `call that route, and ${howToSign}`,
  })
}

/** Throws `bad_signature` if the request has the signature of 4c72fac, which covered no nonce. */
export function refuseFormerSignature({ headers }: FastifyRequest): void {
  if (!headers['mupib-signature'] || headers['mupib-nonce'] || headers['mupib-body']) return
  throw new MupibError('bad_signature', 'the request is signed as in release 4c72fac, where it could be replayed', {
    field: 'mupib-nonce',
    hint: `upgrade the caller, or ${howToSign}`,
  })
}

/** Today's names of fields, with those of 4c72fac. */
const formerNames = {
  authorization: 'ruling',
  channel: 'session',
  channels: 'sessions',
  openChannels: 'openSessions',
} as const

/** Returns a copy in which each renamed field is also under its former name. */
export function withFormerNames<T extends object>(answer: T): T {
  const renamed = Object.entries(formerNames).filter(([name]) => name in answer)
  return { ...answer, ...Object.fromEntries(renamed.map(([name, former]) => [former, answer[name as keyof T]])) }
}

interface Exposure {
  readonly tokens: number
  readonly amount: bigint
  readonly below: { readonly tokens: number; readonly amount: bigint }
}

/** Adds `worstCase` to a user's exposure: the most that its limit allows, unless it is above that already. */
export function withWorstCase(exposure: Exposure): Exposure & { worstCase: Omit<Exposure, 'below'> } {
  const { tokens, amount, below } = exposure
  const worstCase = {
    tokens: Math.max(tokens, below.tokens - 1),
    amount: amount < below.amount ? below.amount - 1n : amount,
  }
  return { ...exposure, worstCase }
}
