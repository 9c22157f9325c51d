// Calls our services over HTTP with JSON, and throws their errors as they were there.
import { setTimeout as pause } from 'node:timers/promises'
import type { Certificate } from '../../../proto/certificates.ts'
import { type ErrorCode, errorCodes, MupibError } from '../../../proto/errors.ts'
import { shortened, toJson } from '../../../proto/formatting.ts'
import { parseBounded } from '../runtime/bounded-json.ts'
import { notRunningHint, ownFaults, toMupibError } from '../runtime/errors.ts'
import { exchange, type HttpReply, type HttpRequest } from './exchange.ts'
import { exchangeWithOwner, standbyHeader, startingMark } from './failover.ts'
import { CertificateChecks, type Identity } from './identity.ts'
import { hasCode, isSigned, type PartyName, type Replier, signRequest, verifyReply } from './signed-http.ts'
import type { ValidatorAddress } from './validator-address.ts'

/** How long a service may take to answer a request, in milliseconds. */
const answerTimeoutMs = 120_000
/** The same if its operator has it read or copy a whole store, which takes about a minute for a million purchases. */
export const wholeStoreMs = 3_600_000
/** How long a command waits for a party that it can do without, in milliseconds. */
export const silentMs = 5_000
/** Longest bodies of replies, in bytes. */
export const replyBytes = {
  /** For a few statements, or the results of 256 orders. There may be one for each sale or order, so none may take long. */
  short: 256 * 1024,
  /** A service reads these while it serves others. */
  usual: 8 * 1024 * 1024,
  /** What a command asks of its bank: the tokens of a whole publication take some 10 MB. */
  long: 128 * 1024 * 1024,
} as const
/** A reply may have one element or field for so many of the bytes that it may have. */
const bytesPerValue = 64
/** A long poll that returns sooner than this did not wait, and is not repeated at once. */
export const longPollMsMin = 1_000
/**
 * A little more than a long poll, in milliseconds. TCP doubles its pauses on a dead line, so a request that was sent long
 * ago could wait for a minute after the line is back.
 */
export const longPollLimitMs = 35_000
/** The shortest pause after a service said that it is overloaded, in milliseconds. */
const retryMsMin = 1_000

/** Characters of another party's message, of its hint, and of its other fields as JSON. They end up in logs and tables. */
const errorCharsMax = 2_048

/** A second line of another party could pass for the command's own, such as "delivered: …". */
const oneLine = (value: unknown): string => shortened(String(value), errorCharsMax).replaceAll('\n', ' ')

/** Returns the error that a service answers; undefined if it is none. */
export function errorIn(body: unknown): MupibError | undefined {
  const error = (body as { error?: Record<string, unknown> } | null | undefined)?.error
  const code = errorCodes.find(known => known === error?.code)
  if (error === undefined || code === undefined) return undefined
  // a cause is something that was thrown here
  const { code: _, cause: __, message, hint, ...fields } = error
  return new MupibError(code, oneLine(message), {
    ...(JSON.stringify(fields).length > errorCharsMax ? {} : fields),
    ...(typeof hint === 'string' ? { hint: oneLine(hint) } : {}),
  })
}

/** Says whose fault it is. Otherwise a user would read that a store is damaged or old, and take it for the wallet's. */
function blaming(party: string, error: unknown): unknown {
  if (!(error instanceof MupibError) || !(ownFaults.includes(error.code) || error.code.startsWith('store_')))
    return error
  return new MupibError(error.code, `${party} is out of order: ${error.message}`, {
    party,
    hint: `try again later, or tell the operator of ${party}`,
  })
}

/**
 * Throws what a service tells its caller if a party that it has asked fails. Otherwise that party could have it report
 * a bug or a damaged store of its own.
 */
export const passOnFrom =
  (party: string) =>
  (error: unknown): never => {
    if (!(error instanceof MupibError) || !ownFaults.includes(error.code)) throw error
    throw new MupibError('unreachable', `${party} is out of order (${error.code})`, {
      hint: `try again later, or tell the operator of ${party}`,
      cause: error,
    })
  }

/** The party that is called. Its reply must come from there. */
export interface Peer extends Replier {
  readonly base: string
}

/** Limits of one call. */
export interface CallLimits {
  /** How long to wait for an answer, in milliseconds. */
  readonly limitMs?: number
  /** Longest accepted body of a reply, in bytes. */
  readonly replyBytesMax?: number
  /** Ends the call with `stopped`. */
  readonly signal?: AbortSignal
}

/** How a caller signs, and whom it trusts. */
export interface CallerIdentity extends CallLimits {
  readonly identity: Identity
  readonly checks: CertificateChecks
  /** For a party that does not follow the members all the time, and may not know the service's new key yet. */
  readonly news?: News | undefined
}

interface News {
  read<T>(check: () => T, signer: PartyName): Promise<T>
  /** Asks for news at once, which also renews a certificate of an earlier root if the bank can. */
  refreshNow(): Promise<void>
}

const noBody = new Uint8Array(0)

type Method = 'GET' | 'POST' | 'PUT' | 'DELETE'

const requestOf = (
  url: URL,
  method: Method,
  headers: Record<string, string>,
  body: Uint8Array | undefined,
  { limitMs = answerTimeoutMs, replyBytesMax = replyBytes.usual, signal }: CallLimits = {},
  party?: string,
): HttpRequest => ({
  url,
  party,
  method,
  headers: body === undefined ? headers : { ...headers, 'content-type': 'application/json' },
  body: body ?? noBody,
  limitMs,
  replyBytesMax,
  signal,
})

const send = (...request: Parameters<typeof requestOf>): Promise<HttpReply> => exchangeWithOwner(requestOf(...request))

function readReply<T>({ status, body }: HttpReply, url: URL, { replyBytesMax = replyBytes.usual }: CallLimits): T {
  let parsed: unknown
  try {
    parsed = parseBounded(body, replyBytesMax / bytesPerValue)
  } catch (error) {
    if (error instanceof MupibError) throw error
  }
  // callers read fields of the reply, and `null` would pass for a bug of theirs
  if (status < 200 || status > 299 || parsed === undefined || parsed === null)
    throw errorIn(parsed) ?? new MupibError('unreachable', `${url} answers ${status} and is none of our services`)
  return parsed as T
}

const bodyOf = (body: unknown): Uint8Array | undefined => (body === undefined ? undefined : Buffer.from(toJson(body)))

/** Makes a call, and repeats it while the service says that it is overloaded, if there is time. */
async function patiently<T>(
  { limitMs = answerTimeoutMs, signal, ...limits }: CallLimits,
  attempt: (limits: CallLimits & { readonly limitMs: number }) => Promise<T>,
): Promise<T> {
  const endsAt = performance.now() + limitMs
  let refusal: MupibError | undefined
  for (;;) {
    try {
      return await attempt({ ...limits, limitMs: endsAt - performance.now(), ...(signal ? { signal } : {}) })
    } catch (error) {
      if (!(error instanceof MupibError)) throw error
      // why it took so long says more than that it did
      if (refusal && error.code === 'timeout') throw refusal
      const { retryAfterMs } = error.code === 'rate_limited' ? error.fields : {}
      if (typeof retryAfterMs !== 'number') throw error
      // the service must not decide how often its replies are read
      const pauseMs = Math.max(retryAfterMs, retryMsMin)
      if (performance.now() + pauseMs >= endsAt) throw error
      refusal = error
      await pause(pauseMs, undefined, { signal }).catch(() => {
        throw new MupibError('stopped', 'the call was ended')
      })
    }
  }
}

/**
 * Calls a route without signatures, at a process that is trusted (otherwise `readPage`). Throws its error, `unreachable`,
 * `timeout`.
 */
export function call<T>(
  base: string,
  method: Method,
  path: string,
  body?: unknown,
  limits: CallLimits = {},
): Promise<T> {
  const url = new URL(path, base)
  return patiently(limits, async left => readReply(await send(url, method, {}, bodyOf(body), left), url, left))
}

/** What a page may answer instead of its content. */
const pageRefusals: readonly ErrorCode[] = ['not_found', 'undecided', 'pruned', 'rate_limited', 'usage', 'bad_input']

/**
 * Reads an unsigned page of another party, as an object or a list of unchecked shape. Its errors say whose word they are,
 * and lose their advice. Throws one of `pageRefusals`, `unreachable`, `timeout`, `stopped`.
 * @param base a validator's address, or the origin of a process that needs no secret
 */
export function readPage<T extends object>(
  base: ValidatorAddress | string,
  path: string,
  limits: CallLimits = {},
): Promise<T> {
  const { url, headers } = typeof base === 'string' ? { url: new URL(path, base), headers: {} } : base.requestFor(path)
  // A validator may share its gateway with a service, whose standby must not get the validator's secret.
  const ask = typeof base === 'string' ? exchangeWithOwner : exchange
  return patiently(limits, async left => {
    const reply = await ask(requestOf(url, 'GET', headers, undefined, left))
    try {
      const page = readReply<T>(reply, url, left)
      if (typeof page === 'object') return page
      throw new MupibError('malformed', 'something that is no page')
    } catch (cause) {
      const { code, message, fields } = toMupibError(cause)
      const { retryAfterMs } = fields
      const kept = { cause, ...(typeof retryAfterMs === 'number' && { retryAfterMs }) }
      throw new MupibError(pageRefusals.includes(code) ? code : 'unreachable', `${base} answers: ${message}`, kept)
    }
  })
}

/**
 * Throws `unreachable` for a reply that is not proved to be the service's, with what is wrong as `fault`. Anybody on the way
 * can send one and pass the request on, so its code must not be taken for a refusal.
 */
function unproved({ name }: Peer, error: unknown): never {
  if (!(error instanceof MupibError) || ['unreachable', 'timeout', 'stopped'].includes(error.code)) throw error
  throw new MupibError('unreachable', `a reply for ${name} cannot be believed: ${error.message}`, {
    fault: error.code,
    ...(error.hint === undefined ? {} : { hint: error.hint }),
    cause: error,
  })
}

/** Tells a user whose bank or auditor does not answer how a wallet learns new addresses. */
function perhapsMoved(error: unknown): unknown {
  if (!(error instanceof MupibError) || error.hint !== notRunningHint) return error
  return new MupibError(error.code, error.message, {
    hint: `${notRunningHint} If it has moved, the bank knows where to; give the bank's present address: mupib user join NEW-URL`,
    cause: error.cause,
  })
}

/**
 * Makes a signed request and checks that the service signed its reply, refusals included. Throws the service's error,
 * or else `unreachable`, `timeout` or `stopped`, after which the request may or may not have had its effect.
 */
export function signedCall<T>(...call: Parameters<typeof signedAttempt>): Promise<T> {
  const [{ identity, news }] = call
  if (!news) return signedAttempt(...call)
  const { certificate } = identity
  return signedAttempt<T>(...call).catch(async error => {
    // The cut-off of the service's remembered certificate has become known meanwhile. It may have a later one.
    if (error.cause?.fields?.root === 'ended') return signedAttempt<T>(...call)
    // A wallet that has slept through a cut-off hears of it by this refusal, and its bank may have its next certificate.
    if (error.fields?.root !== 'ended') throw error
    if (identity.certificate === certificate) await news.refreshNow()
    if (identity.certificate === certificate) throw error
    return signedAttempt<T>(...call)
  })
}

function signedAttempt<T>(
  { identity, checks, news, ...limits }: CallerIdentity,
  peer: Peer,
  method: 'GET' | 'POST',
  path: string,
  body?: unknown,
): Promise<T> {
  const url = new URL(path, peer.base)
  const bytes = bodyOf(body)
  const provedReply = async (left: CallLimits, service?: Certificate): Promise<HttpReply> => {
    const { headers, signed } = signRequest(identity, peer, { method, path, body: bytes ?? noBody }, { service })
    const reply = await send(url, method, headers, bytes, left, peer.name).catch(error => {
      throw identity.certificate.role === 'user' && peer.role !== 'vendor' ? perhapsMoved(error) : error
    })
    if (reply.headers[standbyHeader] === startingMark)
      throw new MupibError('unreachable', `${peer.name} is still starting at ${peer.base}`, { hint: 'try again later' })
    if (standbyHeader in reply.headers)
      throw new MupibError('unreachable', `${peer.name} is only a standby at ${peer.base}`, {
        hint: 'ask its primary, or wait for the takeover',
      })
    if (!isSigned(reply.headers))
      throw new MupibError('unreachable', `${peer.name} did not sign its answer (${reply.status})`, {
        hint: `does ${peer.name} answer at ${peer.base}?`,
        status: reply.status,
      })
    const verified = (): Certificate => verifyReply(checks, peer, signed, reply, Date.now())
    checks.heard(news ? await news.read(verified, peer) : verified())
    return reply
  }
  const ask = (left: CallLimits, service?: Certificate) =>
    provedReply(left, service).catch(error => unproved(peer, error))
  return patiently(limits, async left => {
    const endsAt = performance.now() + left.limitMs
    const service = checks.lastOf(peer.role, peer.name, Date.now())
    const reply = await ask(left, service)
    // a service whose key has changed cannot read the code, and signs that
    const isUnread = service !== undefined && reply.status === 401 && !hasCode(reply.headers)
    const read = isUnread ? await ask({ ...left, limitMs: endsAt - performance.now() }) : reply
    try {
      return readReply<T>(read, url, left)
    } catch (error) {
      const { name, role } = identity.certificate
      throw name === peer.name && role === peer.role ? error : blaming(peer.name, error)
    }
  })
}

/** Calls a party's own service as its operator, signing with the key of the service and believing no other. */
export function ownService(identity: Identity, base: string, limits: CallLimits = {}) {
  // The service has the store with the charters open, so the operator's command knows no later root.
  const checks = new CertificateChecks('any issuer')
  const { name, role } = identity.certificate
  // an operator's own lists may be long, and the service is trusted
  const caller = { identity, checks, ...limits, replyBytesMax: Number.POSITIVE_INFINITY }
  return <T>(method: 'GET' | 'POST', path: string, body?: unknown): Promise<T> =>
    signedCall(caller, { base, name, role, publicKey: identity.key.publicKey }, method, path, body)
}
