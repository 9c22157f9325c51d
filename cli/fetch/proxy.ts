// `user proxy`: a server on loopback that passes requests on to one seller, and pays for them. Only a program that knows
// the secret in its address can use it. No browser can, because a seller's page would read that secret.
//
// Each start draws a new secret, unless `--secret-file` keeps one. A request with `Origin` or `Sec-Fetch-Site`, or with
// a `Host` other than loopback, gets 403. The program gets 502 if the seller does not answer. A stream that reaches a
// limit breaks its connection, and the proxy logs the cause.
//
// Limit: `mupib user proxy` pays for all that it has passed to the program's connection. If the program stops reading
// without hanging up, the system's buffers take a few more megabytes, which are paid for up to `--max-price`.
import { randomBytes, timingSafeEqual } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { pipeline } from 'node:stream/promises'
import { type Fetched, type FetchLimits, PayingClient } from '../../node/extensions/paywall/buyer/paying-client.ts'
import { errorAnswer } from '../../node/extensions/paywall/seller/answers.ts'
import { upstreamOf } from '../../node/extensions/paywall/seller/proxy.ts'
import { endToEnd, folderOf } from '../../node/extensions/paywall/seller/proxy-headers.ts'
import { peekBody } from '../../node/extensions/paywall/seller/request-body.ts'
import { hopHeaders, sendAnswer } from '../../node/extensions/paywall/seller/sending.ts'
import { retryHeader } from '../../node/extensions/tabs/buyer/tab-fetch.ts'
import type { FullWallet } from '../../node/extensions/wallet.ts'
import { currencyOf } from '../../node/party/currency.ts'
import { checkSource } from '../../node/platform/http/http-server.ts'
import { isOutcomeUnknown, toMupibError } from '../../node/platform/runtime/errors.ts'
import { readBytes, statOf, writeOnce } from '../../node/platform/runtime/files.ts'
import { aborted, interruptible } from '../../node/platform/runtime/interrupt.ts'
import { logStderr } from '../../node/platform/runtime/log-output.ts'
import { sha256 } from '../../proto/crypto/hash.ts'
import { type ErrorCode, MupibError } from '../../proto/errors.ts'
import { printableLine } from '../../proto/formatting.ts'
import { formatAmount } from '../../proto/money.ts'
import type { Output } from '../terminal/output.ts'
import { withWallet } from '../wallet/operations.ts'
import type { LimitFlags } from './limit-options.ts'
import { bodyBytesMax, inCommandWords, limitsOf } from './limits.ts'
import { paidText, tabPaidText } from './paid-text.ts'

export interface ProxyFlags extends LimitFlags {
  readonly port: number
  readonly secretFile?: string
}

/** `fetch` and the wallet set these headers themselves. A `Referer` would tell the seller the secret. */
const withheld = /^(host|expect|accept-encoding|referer|payment-signature)$/

const statuses: Partial<Record<ErrorCode, number>> = { bad_input: 400, permission: 403, conflict: 409, too_large: 413 }

/** An error without a status of its own says that the wallet would not or could not pay. */
const statusOf = ({ code }: MupibError): number =>
  statuses[code] ?? (isOutcomeUnknown(code) || code === 'response_gone' ? 502 : 402)

class PayingProxy {
  readonly #wallet: FullWallet
  readonly #client: PayingClient
  readonly #seller: URL
  readonly #limits: FetchLimits
  readonly #secret: string
  readonly #log: (line: string) => void

  constructor(wallet: FullWallet, seller: URL, limits: FetchLimits, secret: string, log: (line: string) => void) {
    this.#wallet = wallet
    this.#client = new PayingClient(wallet)
    this.#seller = seller
    this.#limits = limits
    this.#secret = secret
    this.#log = line => log(printableLine(line))
  }

  /** Answers one request. Never throws. */
  async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    let name = 'a request'
    let fetched: Fetched | undefined
    const hangUp = new AbortController()
    response.once('close', () => response.writableFinished || response.errored || hangUp.abort())
    try {
      const url = this.#admit(request)
      name = `${request.method} ${url.pathname}`
      fetched = await this.#fetch(url, request, hangUp.signal)
      const { status, body } = fetched.response
      response.writeHead(status, this.#headersOf(fetched.response, url, request)).write(Buffer.alloc(0))
      await pipeline(body ?? [], response)
    } catch (error) {
      const isOurs = error instanceof MupibError
      const cause = fetched && !isOurs ? new MupibError('unreachable', 'the response was cut before its end') : error
      const failure = inCommandWords(toMupibError(cause))
      if (isOurs || !hangUp.signal.aborted) this.#log(`${name}: ${failure.message} [${failure.code}]`)
      // Many programs hang up once they have what they need, which is no failure.
      else if (!fetched) this.#log(`${name}: the program has hung up before the response; the call may be charged`)
      // An error that names a payment may be charged, and so may each repeat of the call.
      const headers = 'payment' in failure.fields ? { [retryHeader]: 'false' } : {}
      sendAnswer(response, errorAnswer(statusOf(failure), failure, headers))
      hangUp.abort()
    }
    const currency = currencyOf(this.#wallet.home)
    const hasKey = 'idempotency-key' in request.headers
    if (fetched?.call) this.#log(`${name}: ${await tabPaidText(fetched, currency, hasKey)}`)
    else if (fetched?.entry) this.#log(`${name}: ${paidText(fetched, currency)}`)
  }

  /** Returns the seller's URL for a request. Throws `permission`. */
  #admit(request: IncomingMessage): URL {
    // Browsers send one of these with every request to loopback, and pages cannot remove them.
    if (request.headers.origin !== undefined || request.headers['sec-fetch-site'] !== undefined)
      throw new MupibError('permission', 'this proxy pays for programs, and never for a browser')
    checkSource(request)
    const [, secret = '', rest = ''] = /^\/([^/?]*)(.*)$/s.exec(request.url ?? '') ?? []
    if (!timingSafeEqual(sha256(Buffer.from(secret)), sha256(Buffer.from(this.#secret))))
      throw new MupibError('permission', 'this proxy needs its secret', {
        hint: 'use the whole address that it printed',
      })
    const seller = this.#seller
    const url = new URL(seller.origin + (rest.startsWith('/') ? folderOf(seller) : seller.pathname) + rest)
    if (!this.#covers(url)) throw new MupibError('permission', `this proxy pays only below ${seller.href}`)
    return url
  }

  #covers({ origin, pathname }: URL): boolean {
    return origin === this.#seller.origin && `${pathname}/`.startsWith(`${folderOf(this.#seller)}/`)
  }

  async #fetch(url: URL, request: IncomingMessage, signal: AbortSignal): Promise<Fetched> {
    const body = await peekBody(request, bodyBytesMax)
    const headers = endToEnd(request)
      .filter(([name]) => !withheld.test(name))
      .flatMap(([name, values]) => [values].flat().map((value): [string, string] => [name, value]))
    const init = { method: request.method ?? 'GET', headers, body: body.length > 0 ? body : null, signal }
    return this.#client.fetch(this.#limits, url, { ...init, redirect: 'manual' })
  }

  /** Returns the headers of the seller's response as the program gets them: names and values in turns. */
  #headersOf({ headers }: Response, url: URL, request: IncomingMessage): string[] {
    const passed = [...headers].flatMap(([name, value]) => {
      if (hopHeaders.includes(name) || name === 'content-length' || name === 'content-encoding') return []
      if (name !== 'location' || !URL.canParse(value, url.href)) return [name, value]
      const to = new URL(value, url)
      const rest = to.href.slice(to.origin.length + folderOf(this.#seller).length)
      return [
        name,
        this.#covers(to) && !to.username ? `http://${request.headers.host}/${this.#secret}${rest}` : to.href,
      ]
    })
    // `fetch` has decompressed an encoded body. The length comes last, as in proxy-headers.ts.
    const length = headers.has('content-encoding') ? null : headers.get('content-length')
    return length === null ? passed : [...passed, 'content-length', length]
  }
}

/** Returns a new secret, or that of a file, which is made if it is missing. Throws `bad_input`. */
function secretIn(file: string | undefined): string {
  const fresh = randomBytes(24).toString('base64url')
  if (file === undefined) return fresh
  if (!statOf(file)) writeOnce(file, `${fresh}\n`, 0o600)
  const secret = Buffer.from(readBytes(file, 'bad_input', 1_024))
    .toString()
    .trim()
  if (/^[\w-]{22,}$/.test(secret)) return secret
  throw new MupibError('bad_input', `${file} holds no secret of 22 or more letters, digits and dashes`, {
    hint: 'name a file that does not exist, and the proxy makes it',
  })
}

/** Has the seller close its tabs, so that it is paid and the deposits come back. */
async function closeTabs(output: Output, wallet: FullWallet, { origin }: URL): Promise<void> {
  const tabs = await wallet.tabs()
  for (const { channel, state } of (await tabs.list()).filter(tab => tab.origin === origin)) {
    if (state === 'settled') continue
    output.progress(`closing the tab ${channel}; another Ctrl-C leaves it open`)
    for (const { vendor, paid = 0n } of await tabs.closeAll(channel))
      output.progress(`${vendor} gets ${formatAmount(paid, currencyOf(wallet.home))}`)
  }
}

/** Runs until Ctrl-C. Throws why it could not start, or why a tab stays open. */
export async function serveProxy(output: Output, address: string, flags: ProxyFlags): Promise<void> {
  const seller = upstreamOf(address)
  logStderr()
  const run = async (wallet: FullWallet): Promise<void> => {
    await wallet.learnCurrency()
    const [limits, secret] = [limitsOf(wallet, flags), secretIn(flags.secretFile)]
    const proxy = new PayingProxy(wallet, seller, limits, secret, output.progress)
    const server = createServer((request, response) => void proxy.serve(request, response))
    await interruptible(async interrupted => {
      await once(server.listen(flags.port, '127.0.0.1'), 'listening')
      const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/${secret}`
      output.progress(
        `whoever has this address spends the money of ${wallet.home.name} at ${seller.href}; Ctrl-C stops it`,
      )
      output.item({ url, seller: seller.href }, () => url)
      await aborted(interrupted)
    }).finally(() => server.close().closeAllConnections())
    if (limits.tab) await closeTabs(output, wallet, seller)
  }
  await withWallet(output.dir, flags.user, run, output.json ? undefined : output.progress).catch(error => {
    throw inCommandWords(toMupibError(error))
  })
}
