// The work of `mupib fetch`. The body goes to stdout or a file as it arrives, and what was paid goes to stderr.
//
// It differs from curl in three ways. `-d @FILE` keeps the file's line breaks. The headers `Expect` and
// `Transfer-Encoding` are left out. `--json` only chooses the output, and a call that seems to use it for sending JSON
// fails with a hint before it pays.
import { randomBytes } from 'node:crypto'
import { createWriteStream } from 'node:fs'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import type { ReadableStream } from 'node:stream/web'
import { mayBeFromGateway } from '../../node/extensions/paywall/buyer/paid-answer.ts'
import { type Fetched, type FetchLimits, PayingClient } from '../../node/extensions/paywall/buyer/paying-client.ts'
import type { PaidRequestInit } from '../../node/extensions/paywall/buyer/public-types.ts'
import { RepeatableRequest } from '../../node/extensions/paywall/buyer/repeatable-request.ts'
import { leastMaxOf } from '../../node/extensions/tabs/buyer/tab-call.ts'
import type { FullWallet } from '../../node/extensions/wallet.ts'
import { currencyOf } from '../../node/party/currency.ts'
import { exitCodes, toMupibError } from '../../node/platform/runtime/errors.ts'
import { readBytes } from '../../node/platform/runtime/files.ts'
import { atMost } from '../../node/platform/runtime/timers.ts'
import { openWalletHome } from '../../node/wallet/home.ts'
import { MupibError } from '../../proto/errors.ts'
import { printable } from '../../proto/formatting.ts'
import { formatAmount } from '../../proto/money.ts'
import { formatMicros, formatPrice, micro, minorText } from '../../proto/tabs/price.ts'
import { readTabTerms, type TabTerms } from '../../proto/tabs/wire.ts'
import { headerNames, readDemand, termsOf } from '../../proto/x402/headers.ts'
import { withAttempt } from '../terminal/attempts.ts'
import { type Output, pairs } from '../terminal/output.ts'
import { checkNotInput } from '../terminal/output-paths.ts'
import type { Command } from '../terminal/program.ts'
import { withWallet } from '../wallet/operations.ts'
import type { LimitFlags } from './limit-options.ts'
import { bodyBytesMax, inCommandWords, limitsOf } from './limits.ts'
import { paidText, tabPaidText } from './paid-text.ts'

/** The value of one `--data`, `--data-binary` or `--data-raw`. */
export interface DataPart {
  readonly text: string
  readonly isRaw: boolean
}

export interface FetchFlags extends LimitFlags {
  readonly idempotencyKey?: string
  readonly dryRun?: boolean
  readonly request?: string
  readonly header?: readonly string[]
  readonly data?: readonly DataPart[]
  readonly include?: boolean
  /** Whether the user has typed `--json`, which sends JSON in curl, and only chooses the output here. */
  readonly hasJsonFlag?: boolean
  readonly output?: string
}

const jsonHint = `--json only chooses the output; send JSON with -H 'content-type: application/json' -d DATA`

/** The wallet closes if a body takes longer than this many milliseconds, so that a download keeps no other command waiting. */
const shortBodyMs = 500

export async function runFetch(output: Output, command: Command, flags: FetchFlags): Promise<void> {
  const operands = command.args
  const [url, ...excess] = operands as [string, ...string[]]
  if (excess.length > 0)
    throw new MupibError('usage', `too many arguments: fetch takes one URL, and got ${operands.length}`, {
      hint: flags.hasJsonFlag ? jsonHint : 'mupib fetch --help shows how',
    })
  const file = flags.output === '-' ? undefined : flags.output
  if (flags.maxPrice === undefined && !flags.dryRun)
    throw new MupibError('usage', 'say with --max-price what the call may cost', { hint: '--dry-run shows its price' })
  const init = await requestOf(flags, file)
  const request = await RepeatableRequest.of(url, init)
  if (flags.dryRun) return inWallet(output, flags, (wallet, limits) => showPrice(output, wallet, request, limits))
  let answered: Fetched | undefined
  let isRepeat = false
  const isOpen = (_key: string, failure?: MupibError): true | undefined =>
    isUnfinished(answered, failure, isRepeat) || undefined
  const intent = { home: openWalletHome(output.dir, flags.user), what: [request.fingerprint], isOpen }
  await withAttempt(command, intent, async ({ earlier, store }) => {
    isRepeat = earlier !== undefined
    const key = earlier ?? randomBytes(32).toString('hex')
    const attempt = { key, store: (): void => void store(key) }
    let printing: { readonly printed: Promise<void> } | undefined
    await inWallet(output, flags, async (wallet, limits) => {
      const fetched = await new PayingClient(wallet).fetch(limits, url, { ...init, attempt })
      const { status, headers } = fetched.response
      // A 410 without a report is a gateway's, and the seller may still have the response.
      if (earlier && fetched.call && status === 410 && headers.has(headerNames.response)) throw goneError()
      answered = fetched
      const followsPayment = isRepeat || fetched.entry || fetched.call
      if (status >= 400 || (followsPayment && mayBeFromGateway(fetched.response))) process.exitCode = exitCodes.refused
      const mayRepeat = isRepeat || request.key !== undefined
      printing = await beginPrinting(output, wallet, fetched, { file, withHead: flags.include === true, mayRepeat })
    })
    await printing?.printed
    if (isOpen(key)) output.progress('the call may be charged; repeat the same command, and it is paid only once')
  })
}

function inWallet(
  output: Output,
  flags: FetchFlags,
  work: (wallet: FullWallet, limits: FetchLimits) => Promise<void>,
): Promise<void> {
  const withLimits = async (wallet: FullWallet): Promise<void> => {
    await wallet.learnCurrency()
    await work(wallet, limitsOf(wallet, flags))
  }
  const opened = withWallet(output.dir, flags.user, withLimits, output.json ? undefined : output.progress)
  return opened.catch(error => Promise.reject(inCommandWords(error)))
}

/** Returns whether a repeat has to continue a call, beyond the failures after which any command's outcome is unknown. */
function isUnfinished(answered: Fetched | undefined, failure: MupibError | undefined, isRepeat: boolean): boolean {
  const code = failure?.code
  // A refusal of a repeat, such as that of a bank to open a tab, says nothing about the first attempt.
  if (!answered) return isRepeat ? code !== 'response_gone' && code !== 'payment_declined' : code === 'payment_pending'
  // The body is paid for and incomplete, unless the buyer's own limit has ended it.
  if (failure) return code !== 'price_too_high' && code !== 'over_budget'
  const { response, entry, call } = answered
  const { status } = response
  if (entry) return false
  if (mayBeFromGateway(response)) return isRepeat || (call !== undefined && call.charged !== 0n)
  // With 409, the paywall is still working on an earlier attempt. With 503, it has stopped before it looked for one.
  return call !== undefined && (status === 409 || (status === 503 && isRepeat))
}

/** As an error, the seller's answer does not overwrite the part of a file that has arrived. */
const goneError = (): MupibError =>
  new MupibError('response_gone', 'the first attempt was charged, and the seller cannot repeat its response', {
    hint: 'the same command now makes a new call, which is charged',
  })

/** Says what was paid, and prints the body for as long as the wallet has to stay open. `printed` resolves at the body's end. */
async function beginPrinting(
  output: Output,
  { home }: FullWallet,
  fetched: Fetched,
  { file, withHead, mayRepeat }: { file: string | undefined; withHead: boolean; mayRepeat: boolean },
): Promise<{ readonly printed: Promise<void> }> {
  const { response, call } = fetched
  const told = paidText(fetched, currencyOf(home))
  if (told) output.progress(told)
  const print = (): Promise<void> =>
    printResponse(response, file, withHead).catch(cause => Promise.reject(incomplete(cause)))
  try {
    // A stream on a tab needs the wallet until its end.
    if (call && call.charged === undefined) return { printed: Promise.resolve(await print()) }
  } finally {
    if (call) output.progress(await tabPaidText(fetched, currencyOf(home), mayRepeat))
  }
  const printed = print()
  await atMost(shortBodyMs, printed)
  return { printed }
}

/** With these headers, curl's users choose how a body travels. Here it is always sent at once, with its length. */
const uploadHeaders = /^(expect|transfer-encoding)$/i

/** Parses `Name: value`. The value goes out as UTF-8, for which `fetch` wants one character for each byte. */
function headerOf(line: string): [name: string, value: string] {
  const [, name, value] = /^([^:]+):(.*)$/s.exec(line) ?? []
  if (name === undefined) throw new MupibError('usage', `"${line}" is no header`, { hint: 'write "Name: value"' })
  return [name, Buffer.from(value!).toString('latin1')]
}

async function requestOf(flags: FetchFlags, outputFile: string | undefined): Promise<PaidRequestInit> {
  const headers = (flags.header ?? []).map(headerOf).filter(([name]) => !uploadHeaders.test(name))
  const { idempotencyKey, data } = flags
  if (!data) return { method: flags.request ?? 'GET', headers, idempotencyKey }
  const parts = await Promise.all(data.map(part => readData(part, outputFile)))
  const body = Buffer.concat(parts.flatMap((part, at) => (at === 0 ? [part] : [Buffer.from('&'), part])))
  if (!headers.some(([name]) => name.toLowerCase() === 'content-type')) {
    if (flags.hasJsonFlag && /^\s*[{[]/.test(body.toString('utf8', 0, 1_024)))
      throw new MupibError('usage', 'the body looks like JSON, and would be sent as a form', { hint: jsonHint })
    headers.push(['content-type', 'application/x-www-form-urlencoded'])
  }
  return { method: flags.request ?? 'POST', headers, body, idempotencyKey }
}

async function readData({ text, isRaw }: DataPart, outputFile: string | undefined): Promise<Uint8Array> {
  if (isRaw || !text.startsWith('@')) return Buffer.from(text)
  if (text === '@-') return buffer(process.stdin)
  if (outputFile !== undefined) checkNotInput([outputFile], text.slice(1))
  return readBytes(text.slice(1), 'bad_input', bodyBytesMax)
}

/** Shows what a call would cost. Throws afterwards if that is beyond the limits, as the call itself would. */
async function showPrice(
  output: Output,
  wallet: FullWallet,
  request: RepeatableRequest,
  limits: FetchLimits,
): Promise<void> {
  const { network } = wallet.home
  const response = await request.send()
  const { status } = response
  const required = status === 402 ? response.headers.get(headerNames.required) : null
  const onTab = required !== null && (limits.tab || !readDemand(required, network)) && readTabTerms(required, network)
  if (onTab) {
    await response.body?.cancel()
    return showTabPrice(output, wallet, onTab, limits)
  }
  const { demand } = await new PayingClient(wallet).readAnswer(request, response)
  if (!demand) {
    await response.body?.cancel()
    return output.result({ status, price: null }, () => `the server asks for no payment (status ${status})`)
  }
  const terms = termsOf(demand.accepted)
  const { vendor, item, price, settlesFirst } = terms
  output.result({ status, price, vendor, item, settlesFirst }, () =>
    pairs([
      ['price', formatAmount(price, currencyOf(wallet.home))],
      ['vendor', vendor],
      ['item', item],
      ['charged', settlesFirst ? 'even if the call fails' : 'only if the call succeeds'],
    ]),
  )
  await wallet.calls.checkLimits(terms, limits)
}

/** Throws afterwards if the price is too high. A tab counts credit against the budget, so that is not checked. */
function showTabPrice(output: Output, { home }: FullWallet, terms: TabTerms, limits: FetchLimits): void {
  const { vendor, item, price } = terms
  const priceText = formatPrice(price, currencyOf(home))
  output.result({ status: 402, price: minorText(price.amount), kind: price.kind, vendor, item }, () =>
    pairs([
      ['price', priceText],
      ['vendor', vendor],
      ['item', item],
      ['charged', 'on a tab (--tab DEPOSIT), only if the call succeeds'],
    ]),
  )
  const most = limits.tab?.maxPrice ?? limits.maxPrice * micro
  if (leastMaxOf(price) <= most) return
  const allowed = formatMicros(most, currencyOf(home))
  throw new MupibError('price_too_high', `${vendor} asks for ${priceText}, and the most allowed is ${allowed}`)
}

/** Yields a response as `curl -i` prints it, or only its body. */
async function* bytesOf({ status, statusText, headers, body }: Response, withHead: boolean): AsyncIterable<Uint8Array> {
  const lines = [`HTTP/1.1 ${status} ${statusText}`, ...[...headers].map(([name, value]) => `${name}: ${value}`)]
  if (withHead) yield Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1')
  if (body) yield* body as ReadableStream
}

/** A terminal gets the body as text without control characters, because a server must not be able to steer it. */
async function printResponse(response: Response, file: string | undefined, withHead: boolean): Promise<void> {
  const source = Readable.from(bytesOf(response, withHead), { objectMode: false })
  try {
    if (file !== undefined) await pipeline(source, createWriteStream(file))
    else if (!process.stdout.isTTY) await pipeline(source, process.stdout, { end: false })
    else await printText(source)
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'EPIPE') throw cause
  }
}

function incomplete(cause: unknown): MupibError {
  const { code, message, hint } = toMupibError(cause)
  return new MupibError(code === 'bug' ? 'unreachable' : code, `the body is incomplete: ${message}`, {
    hint:
      (code !== 'bug' && hint) ||
      'give the same command again; if the seller can repeat the response, that costs nothing',
    cause,
  })
}

async function printText(source: Readable): Promise<void> {
  let last = '\n'
  for await (last of source.setEncoding('utf8'))
    process.stdout.write(last.replaceAll('\r\n', '\n').split('\t').map(printable).join('\t'))
  if (!last.endsWith('\n')) process.stdout.write('\n')
}
