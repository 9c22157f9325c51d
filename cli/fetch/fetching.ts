// The work of `mupib fetch`. The body goes to stdout or a file as it arrives, and what was paid goes to stderr.
import { createWriteStream } from 'node:fs'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import type { ReadableStream } from 'node:stream/web'
import { currencyOf } from '../../node/common/party/currency.ts'
import { exitCodes, toMupibError } from '../../node/common/runtime/errors.ts'
import { readBytes } from '../../node/common/runtime/files.ts'
import { readLimits } from '../../node/wallet/http/open-wallet.ts'
import { type Fetched, PayingClient } from '../../node/wallet/http/paying-client.ts'
import type { PaidRequestInit, SpendingLimits } from '../../node/wallet/http/public-types.ts'
import { RepeatableRequest } from '../../node/wallet/http/repeatable-request.ts'
import type { WalletCore } from '../../node/wallet/wallet.ts'
import { MupibError } from '../../proto/errors.ts'
import { printable } from '../../proto/formatting.ts'
import { type Currency, formatAmount } from '../../proto/money.ts'
import { termsOf } from '../../proto/x402/headers.ts'
import { type Output, pairs } from '../terminal/output.ts'
import { checkNotInput } from '../terminal/output-paths.ts'
import { withWallet } from '../wallet/operations.ts'

export interface FetchFlags {
  readonly maxPrice?: string
  readonly budget?: string
  readonly topUp?: string
  readonly idempotencyKey?: string
  readonly dryRun?: boolean
  readonly request?: string
  readonly header?: readonly string[]
  readonly data?: readonly string[]
  readonly output?: string
  readonly allowPlainHttp?: boolean
  readonly user?: string
}

/** A request's body is held in memory, because it is sent twice. */
const bodyBytesMax = 256 * 1024 * 1024

export async function runFetch(output: Output, url: string, flags: FetchFlags): Promise<void> {
  if (flags.maxPrice === undefined && !flags.dryRun)
    throw new MupibError('usage', 'say with --max-price what the call may cost', { hint: '--dry-run shows its price' })
  const init = await requestOf(flags)
  let response: Response | undefined
  const call = async (wallet: WalletCore): Promise<void> => {
    await wallet.learnCurrency()
    if (flags.dryRun) return showPrice(output, wallet, await RepeatableRequest.of(url, init), flags)
    const limits = { ...readLimits(wallet, limitsOf(flags)), allowsPlainHttp: flags.allowPlainHttp === true }
    const fetched = await new PayingClient(wallet).fetch(limits, url, init)
    const told = paidText(fetched, currencyOf(wallet.home))
    if (told) output.progress(told)
    response = fetched.response
  }
  await withWallet(output.dir, flags.user, call, output.json ? undefined : output.progress)
  // The wallet is closed by now, so a long download does not keep other commands waiting.
  if (!response) return
  await printBody(response, flags.output)
  if (response.status >= 400) process.exitCode = exitCodes.refused
}

async function requestOf(flags: FetchFlags): Promise<PaidRequestInit> {
  const headers = (flags.header ?? []).map((line): [string, string] => {
    const [, name, value] = /^([^:]+):(.*)$/s.exec(line) ?? []
    if (name === undefined) throw new MupibError('usage', `"${line}" is no header`, { hint: 'write "Name: value"' })
    return [name, value!]
  })
  const { idempotencyKey, data } = flags
  if (!data) return { method: flags.request ?? 'GET', headers, idempotencyKey }
  if (!headers.some(([name]) => name.toLowerCase() === 'content-type'))
    headers.push(['content-type', 'application/x-www-form-urlencoded'])
  const parts = await Promise.all(data.map(part => readData(part, flags.output)))
  const body = Buffer.concat(parts.flatMap((part, at) => (at === 0 ? [part] : [Buffer.from('&'), part])))
  return { method: flags.request ?? 'POST', headers, body, idempotencyKey }
}

async function readData(given: string, outputFile: string | undefined): Promise<Uint8Array> {
  if (given === '@-') return buffer(process.stdin)
  if (!given.startsWith('@')) return Buffer.from(given)
  if (outputFile !== undefined) checkNotInput([outputFile], given.slice(1))
  return readBytes(given.slice(1), 'bad_input', bodyBytesMax)
}

function limitsOf({ maxPrice, budget, topUp }: FetchFlags): SpendingLimits {
  const [, amount, per = 'day'] = /^([^/]*)(?:\/(.*))?$/s.exec(budget ?? '')!
  return {
    maxPrice: maxPrice ?? String(2n ** 63n - 1n),
    ...(budget !== undefined && { budget: { amount: amount!, per: per as 'day' } }),
    ...(topUp !== undefined && { topUp }),
  }
}

/** Shows what a call would cost. Throws afterwards if that is beyond the limits, as the call itself would. */
async function showPrice(
  output: Output,
  wallet: WalletCore,
  request: RepeatableRequest,
  flags: FetchFlags,
): Promise<void> {
  const limits = readLimits(wallet, limitsOf(flags))
  const { response, accepted } = await new PayingClient(wallet).ask(request)
  const { status } = response
  if (!accepted) {
    await response.body?.cancel()
    return output.result({ status, price: null }, () => `the server asks for no payment (status ${status})`)
  }
  const terms = termsOf(accepted)
  const { vendor, item, price, settlesFirst } = terms
  output.result({ status, price, vendor, item, settlesFirst }, () =>
    pairs([
      ['price', formatAmount(price, currencyOf(wallet.home))],
      ['vendor', vendor],
      ['item', item],
      ['charged', settlesFirst ? 'even if the call fails' : 'only if the call succeeds'],
    ]),
  )
  wallet.calls.checkLimits(terms, limits)
}

function paidText({ response: { status }, entry, isRepeat }: Fetched, currency: Currency | undefined): string {
  const failure = status >= 300 ? `status ${status}` : ''
  if (!entry) return failure
  const what = `${formatAmount(entry.payment.details.price, currency)} to ${entry.vendor.name}`
  const told = {
    delivered: `paid ${what}${isRepeat ? ' earlier, and nothing now' : ''}`,
    claim: `paid ${what}, without a receipt`,
    open: `no charge is confirmed; unless one is made, the tokens come back after the payment's deadline`,
    declined: 'not charged',
  }[entry.state]
  return failure ? `${failure}; ${told}` : told
}

/** A terminal gets the body as text without control characters, because a server must not be able to steer it. */
async function printBody({ body }: Response, file: string | undefined): Promise<void> {
  const source = body ? Readable.fromWeb(body as ReadableStream) : Readable.from([])
  try {
    if (file !== undefined) await pipeline(source, createWriteStream(file))
    else if (!process.stdout.isTTY) await pipeline(source, process.stdout, { end: false })
    else await printText(source)
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'EPIPE') return
    const { code, message } = toMupibError(cause)
    throw new MupibError(code === 'bug' ? 'unreachable' : code, `the body is incomplete: ${message}`, {
      hint: 'a call with --idempotency-key can be repeated without paying again',
      cause,
    })
  }
}

async function printText(source: Readable): Promise<void> {
  let last = '\n'
  for await (last of source.setEncoding('utf8'))
    process.stdout.write(last.replaceAll('\r\n', '\n').split('\t').map(printable).join('\t'))
  if (!last.endsWith('\n')) process.stdout.write('\n')
}
