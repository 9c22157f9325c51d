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
import { currencyOf } from '../../node/common/party/currency.ts'
import { exitCodes, toMupibError } from '../../node/common/runtime/errors.ts'
import { readBytes } from '../../node/common/runtime/files.ts'
import { atMost } from '../../node/common/runtime/timers.ts'
import { openWalletHome } from '../../node/wallet/home.ts'
import { type Fetched, type FetchLimits, PayingClient } from '../../node/wallet/http/paying-client.ts'
import type { PaidRequestInit } from '../../node/wallet/http/public-types.ts'
import { RepeatableRequest, type RequestOptions } from '../../node/wallet/http/repeatable-request.ts'
import { leastMaxOf } from '../../node/wallet/tabs/tab-call.ts'
import type { WalletCore } from '../../node/wallet/wallet.ts'
import { sha256Hex } from '../../proto/crypto/hash.ts'
import { MupibError } from '../../proto/errors.ts'
import { printable } from '../../proto/formatting.ts'
import { formatAmount } from '../../proto/money.ts'
import { formatMicros, formatPrice, micro, minorText } from '../../proto/tabs/price.ts'
import { readTabTerms, type TabTerms } from '../../proto/tabs/wire.ts'
import { headerNames, readDemand, termsOf } from '../../proto/x402/headers.ts'
import { checkNamesNoAttempt, withAttempt } from '../terminal/attempts.ts'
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
  if (flags.tab === undefined || flags.dryRun) {
    checkNamesNoAttempt(command, '--tab')
    return void (await fetchAndPrint(output, url, init, flags, file))
  }
  // The wallet stores a call that tokens pay, but none on a tab. So the command keeps an attempt for that.
  const what = [url, init.method, init.headers, sha256Hex((init.body as Buffer | undefined) ?? Buffer.alloc(0))]
  let isUndecided: true | undefined
  const intent = { home: openWalletHome(output.dir, flags.user), what, isOpen: () => isUndecided }
  await withAttempt(command, intent, async ({ earlier, store }) => {
    const key = earlier ?? randomBytes(32).toString('hex')
    const tabAttempt = { isRepeat: earlier !== undefined, key: () => store(key) }
    const fetched = await fetchAndPrint(output, url, { ...init, tabAttempt }, flags, file)
    if (fetched && mayStillBeCharged(fetched)) isUndecided = true
  })
}

/** Returns whether a gateway has failed in the paywall's place, or the paywall is still working on an earlier attempt. */
const mayStillBeCharged = ({ response, call }: Fetched): boolean =>
  response.status === 409 || (response.status >= 400 && call?.charged === undefined)

/** Makes the call, and prints its body. Returns undefined for a dry run. */
async function fetchAndPrint(
  output: Output,
  url: string,
  init: RequestOptions,
  flags: FetchFlags,
  file: string | undefined,
): Promise<Fetched | undefined> {
  let fetched: Fetched | undefined
  const print = (response: Response, isOnTab: boolean): Promise<void> =>
    printResponse(response, file, flags.include === true).catch(cause => Promise.reject(incomplete(cause, isOnTab)))
  let printed: Promise<void> | undefined
  /** The number of a payment whose body was still arriving when the wallet closed. */
  let unanswered: number | undefined
  const call = async (wallet: WalletCore): Promise<void> => {
    await wallet.learnCurrency()
    const limits = limitsOf(wallet, flags)
    if (flags.dryRun) return showPrice(output, wallet, await RepeatableRequest.of(url, init), limits)
    fetched = await new PayingClient(wallet, { waitsForBody: true }).fetch(limits, url, init)
    const told = paidText(fetched, currencyOf(wallet.home))
    if (told) output.progress(told)
    if (fetched.response.status >= 400) process.exitCode = exitCodes.refused
    const { response, entry, call: onTab } = fetched
    // A stream on a tab needs the wallet until its end.
    const isStream = onTab !== undefined && onTab.charged === undefined
    try {
      if (isStream) return await print(response, true)
    } finally {
      if (onTab) output.progress(await tabPaidText(onTab, currencyOf(wallet.home)))
    }
    printed = print(response, onTab !== undefined)
    const isWhole = await atMost(
      shortBodyMs,
      printed.then(() => true),
    )
    if (isWhole && entry) await wallet.state.store.dropUnansweredCall(entry.number)
    else if (flags.idempotencyKey === undefined) unanswered = entry?.number
  }
  const inWallet = (work: typeof call): Promise<void> =>
    withWallet(output.dir, flags.user, work, output.json ? undefined : output.progress)
  await inWallet(call).catch(error => Promise.reject(inCommandWords(error)))
  await printed
  // The body is whole, so the command succeeds even if the wallet does not open again.
  if (unanswered !== undefined)
    await inWallet(({ state }) => state.store.dropUnansweredCall(unanswered!)).catch(() => {})
  return fetched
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
  wallet: WalletCore,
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
function showTabPrice(output: Output, { home }: WalletCore, terms: TabTerms, limits: FetchLimits): void {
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

function incomplete(cause: unknown, isOnTab: boolean): MupibError {
  const { code, message, hint } = toMupibError(cause)
  const onTab =
    (code !== 'bug' && hint) ||
    'give the same command again: it costs nothing, and gets status 410 if the seller cannot repeat the response'
  return new MupibError(code === 'bug' ? 'unreachable' : code, `the body is incomplete: ${message}`, {
    hint: isOnTab
      ? onTab
      : 'give the same command again within ten minutes; if the seller can repeat the response, that costs nothing',
    cause,
  })
}

async function printText(source: Readable): Promise<void> {
  let last = '\n'
  for await (last of source.setEncoding('utf8'))
    process.stdout.write(last.replaceAll('\r\n', '\n').split('\t').map(printable).join('\t'))
  if (!last.endsWith('\n')) process.stdout.write('\n')
}
