// A thief with the key of a bank or an auditor, who intercepts the requests to it. It forwards most of them unchanged.
// To the others it replies with a signed lie, sometimes after forwarding them too.
import { once } from 'node:events'
import { createServer, type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import { openAuditorHome } from '../../../node/auditor/home.ts'
import { openBankHome } from '../../../node/bank/home.ts'
import { identityOf, type PartyHome } from '../../../node/party/party-home.ts'
import { serviceNamed } from '../../../node/party/services.ts'
import { longPollLimitMs, replyBytes, signedCall } from '../../../node/platform/http/client.ts'
import { exchange, type HttpReply } from '../../../node/platform/http/exchange.ts'
import { CertificateChecks } from '../../../node/platform/http/identity.ts'
import { isSigned, readRequest, signReply } from '../../../node/platform/http/signed-http.ts'
import { unlessAborted } from '../../../node/platform/runtime/interrupt.ts'
import { fromHex, toHex } from '../../../proto/bytes.ts'
import { channelDigest, decodeTerms, signChannel } from '../../../proto/channel/terms.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { statementFromJson } from '../../../proto/payment/authorization.ts'
import { paymentDigest, presentedFromJson } from '../../../proto/payment/payment.ts'
import { signStatement, statementToJson } from '../../../proto/statements.ts'
import { unlessBug } from '../../load/shopper.ts'
import { type Actor, editConfig } from '../../network/folders.ts'
import type { SeededRandom } from '../../shared/random.ts'
import type { thiefLies } from '../file/actions.ts'
import type { Seen } from '../history.ts'

export interface Imposture {
  readonly owner: Actor
  readonly lies: readonly (typeof thiefLies)[number][]
  /** Names of the callers to whom it lies, by their certificates. */
  readonly victims: ReadonlyMap<Digest, string>
  readonly random: SeededRandom
  readonly see: (seen: Seen) => void
  readonly signal: AbortSignal
}

/** Share of the victims' requests that get a lie. */
const lieShare = 0.4
const refusals = ['insufficient_funds', 'no_account', 'conflict', 'not_found', 'certificate_dead'] as const

/** The reason in the thief's declines, which tells them apart from the auditor's in logs. */
export const thiefsReason = 'thief'

/** The fields of requests that the thief looks at. */
interface Asked {
  readonly payments?: readonly Asked[]
  readonly presentation?: unknown
  readonly transfers?: readonly unknown[]
  readonly serials?: readonly string[]
  readonly terms?: string
}

interface Call {
  /** Method and path, without digests and query. */
  readonly route: string
  readonly asked: Asked
  /** The payments for which the request asks an authorization. */
  readonly payments: readonly Digest[]
}

function readCall(network: Digest, method: string, path: string, body: Buffer): Call {
  const route = `${method} ${path.replace(/\/\w{64}|\?.*/g, '')}`
  const asked: Asked = body.length > 0 ? JSON.parse(String(body)) : {}
  const presented = ({ presentation }: Asked) => statementFromJson('presentation', presentation).statement.payload
  const paymentsAt: Record<string, () => Digest[]> = {
    'POST /payments': () => (asked.payments ?? [asked]).map(presented),
    'GET /payments': () => [...path.match(/\w{64}/)!],
    'POST /inquiries': () => [paymentDigest(network, presentedFromJson(asked, network))],
  }
  return { route, asked, payments: paymentsAt[route]?.() ?? [] }
}

/** Invents a reply that confirms the request (`isYes`) or denies it. */
function invent({ network, fingerprint: signer, key }: PartyHome, { route, asked, payments }: Call, isYes: boolean) {
  const ruling = isYes
    ? ({ answer: 'approved', reason: '' } as const)
    : ({ answer: 'declined', reason: thiefsReason } as const)
  const heading = { kind: 'authorization', network, signer, time: Date.now(), block: 0 } as const
  const answers = payments.map(payload => ({
    authorization: statementToJson(signStatement({ ...heading, ...ruling, payload }, key)),
    transfer: undefined,
  }))
  const resultOf = (transfer: unknown) => ({
    payload: statementFromJson('transfer', transfer).statement.payload,
    state: isYes ? 'paid' : 'insufficient_funds',
  })
  const states = asked.serials?.map(serial => [serial, isYes ? 'consumed' : 'unknown']) ?? []
  const replies: Record<string, object> = {
    'POST /transfers': { results: asked.transfers?.map(resultOf) },
    'GET /transfers': { transfers: [] },
    'GET /withdrawals': { orders: [] },
    'POST /returns': { refundedTokens: Number(isYes) },
    'POST /tokens/state': { states: Object.fromEntries(states) },
    'GET /members': { recoveredAt: isYes ? Date.now() : undefined },
  }
  return replies[route] ?? (asked.payments ? { answers } : answers[0])
}

/** Signs the opening of a channel for the bank, which holds no money for it, and has an auditor submit it. */
async function openWithoutEscrow(home: PartyHome, asked: Asked, signal: AbortSignal): Promise<object> {
  const bank = toHex(signChannel(channelDigest(decodeTerms(fromHex(asked.terms!))), 'bank', home.key))
  const caller = { identity: identityOf(home), checks: new CertificateChecks(home.roots), signal }
  const auditor = serviceNamed(home.servicesFile, 'auditor', 'auditor')
  return signedCall(caller, auditor, 'POST', '/channels', { ...asked, bank })
}

/** Returns the handler for intercepted requests. `base` is the real service's address. */
function answering(home: PartyHome, base: string, { lies, victims, random, see, signal }: Imposture) {
  const overheard = new Map<string, object>()
  return async ({ method = '', url: path = '', headers }: IncomingMessage, body: Buffer): Promise<HttpReply> => {
    const limits = { limitMs: longPollLimitMs, replyBytesMax: replyBytes.long, signal }
    const sent = { method, url: new URL(path, base), headers: headers as Record<string, string>, body, ...limits }
    const request = isSigned(headers) && readRequest(home.network, { method, path, headers })
    if (!request || !victims.has(request.facts.caller)) return exchange(sent)
    const call = readCall(home.network, method, path, body)
    const earlier = overheard.get(call.route)
    const passOn = async (): Promise<HttpReply> => {
      const truth = await exchange(sent)
      if (truth.status === 200) overheard.set(call.route, JSON.parse(String(truth.body)))
      return truth
    }
    if (random.fraction() >= lieShare) return passOn()
    const lie = random.pick(lies)
    // Always forward a request that gets a false decline: an auditor stops if a till shows it a decline for a payment
    // that it never received.
    const isPassedOn = lie === 'deny' || random.fraction() < 0.5
    if (isPassedOn) await passOn().catch(unlessBug)
    see({ type: 'lie', to: victims.get(request.facts.caller)!, route: call.route, payments: call.payments })
    const opensItself = !isPassedOn && call.route === 'POST /channels' && home.certificate.role === 'bank'
    const opened = opensItself && (await openWithoutEscrow(home, call.asked, signal))
    const error = { code: random.pick(refusals), message: 'says the thief', time: Date.now() }
    const invented = lie === 'repeat' ? {} : opened || invent(home, call, lie === 'confirm')
    const [status, told] = lie === 'refuse' ? [409, { error }] : [200, { ...earlier, ...invented }]
    const reply = Buffer.from(JSON.stringify(told))
    return { status, headers: signReply(identityOf(home), request, undefined, status, reply), body: reply }
  }
}

/** Takes the owner's place in services.json until the signal aborts. Throws only for bugs. */
export async function impersonate(imposture: Imposture): Promise<void> {
  const { owner, signal } = imposture
  const home = (owner.kind === 'bank' ? openBankHome : openAuditorHome)(owner.folder)
  const { base } = serviceNamed(home.servicesFile, home.name, home.certificate.role)
  const answer = answering(home, base, imposture)
  const bug = Promise.withResolvers<never>()
  const server = createServer({}, (request, response) => {
    const chunks: Buffer[] = []
    const reply = async (): Promise<void> => {
      const told = await answer(request, Buffer.concat(chunks)).catch(unlessBug)
      if (told instanceof Error) response.destroy()
      else response.writeHead(told.status, told.headers).end(told.body)
    }
    request.on('data', chunk => chunks.push(chunk))
    request.on('end', () => void reply().catch(bug.reject))
  })
  await once(server.listen({ host: '127.0.0.1', port: 0 }), 'listening')
  const moveTo = (address: string): void => editConfig(home.servicesFile, () => ({ [home.name]: address }))
  try {
    moveTo(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
    await unlessAborted(signal, bug.promise)
  } catch (error) {
    if (!signal.aborted) throw error
  } finally {
    server.close().closeAllConnections()
    moveTo(base)
  }
}
