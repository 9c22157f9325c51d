// node/platform/http/exchange.ts on `fetch`.
import type { HttpReply, HttpRequest } from '../../../../node/platform/http/exchange.ts'
import { nonceBytes } from '../../../../node/platform/http/signed-http.ts'
import { deadline } from '../../../../node/platform/runtime/deadline.ts'
import { atMost } from '../../../../node/platform/runtime/timers.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { genesis, settings } from '../settings.ts'
import { answerOf, givenUp, type Party } from '../silence.ts'

/** A browser does not tell a page why a connection has failed. */
export const tlsHint = (): undefined => undefined

async function bodyOf({ body }: Response, { url, replyBytesMax }: HttpRequest): Promise<Uint8Array> {
  const reader = body?.getReader()
  const chunks: Uint8Array[] = []
  let bytes = 0
  for (let read = await reader?.read(); read?.value; read = await reader!.read()) {
    chunks.push(read.value)
    bytes += read.value.length
    if (bytes <= replyBytesMax) continue
    await reader!.cancel()
    throw new MupibError('too_large', `${url} answers more than ${replyBytesMax} bytes`)
  }
  return Buffer.concat(chunks)
}

async function send(request: HttpRequest): Promise<HttpReply> {
  const { url, party = url.origin, method, headers, body, limitMs, signal: stop } = request
  const signal = deadline(Math.max(0, limitMs), ...(stop ? [stop] : []))
  try {
    const sent = { method, headers, body: body.length > 0 ? new Uint8Array(body) : null, signal }
    const reply = await fetch(url, { ...sent, redirect: 'error', credentials: 'omit', cache: 'no-store' })
    return { status: reply.status, headers: Object.fromEntries(reply.headers), body: await bodyOf(reply, request) }
  } catch (cause) {
    if (cause instanceof MupibError) throw cause
    if (stop?.aborted) throw new MupibError('stopped', `the call of ${url} was ended`)
    throw new MupibError(signal.aborted ? 'timeout' : 'unreachable', `${party} does not answer`, { cause })
  }
}

/** Returns whom the reader knows by this address. A test network's page stands for the bank when it opens accounts. */
function partyAt({ origin, pathname }: URL): Party | undefined {
  const isAt = (name: string): boolean =>
    [settings.services[name] ?? []].flat().some(url => new URL(String(url)).origin === origin)
  // A standby fails its health check, and a former auditor may be gone for good.
  if (pathname === '/health') return undefined
  if (isAt(settings.auditor)) return 'auditor'
  return genesis.members.some(({ name, role }) => role === 'auditor' && isAt(name)) ? undefined : 'bank'
}

/** A bank or an auditor answers these only once the ledger has decided. */
const needsLedger = ({ method, url }: HttpRequest): boolean =>
  url.searchParams.get('wait') === '1' || (method === 'POST' && /\/(withdrawals|returns)$/.test(url.pathname))

/** While such a request waits, and once if it fails, the page asks the party for the time, to see whether it is to blame. */
async function sendForLedger(party: Party, request: HttpRequest): Promise<HttpReply> {
  const url = new URL(`/time?nonce=${'00'.repeat(nonceBytes)}`, request.url)
  const probe = { ...request, url, method: 'GET', headers: {}, body: new Uint8Array(), limitMs: 5_000 }
  const sending = answerOf('ledger', send(request))
  const succeeds = sending.then(({ status }) => status < 500).catch(() => false)
  for (let ms = 500; ; ms = 2_000) {
    const outcome = await atMost(ms, succeeds)
    if (outcome) return sending
    await answerOf(party, send(probe)).catch(() => {})
    // With status 500, the party reports a failure of its own.
    if (outcome === false) return (await sending).status === 500 ? answerOf(party, sending) : sending
  }
}

/** Throws `unreachable`, `timeout`, `too_large` (the reply), and `stopped` if the signal aborts. */
export async function exchange(request: HttpRequest): Promise<HttpReply> {
  const party = partyAt(request.url)
  if (!party) return send(request)
  if (givenUp.has(party)) throw new MupibError('timeout', `${request.url.origin} does not answer`)
  return needsLedger(request) ? sendForLedger(party, request) : answerOf(party, send(request))
}
