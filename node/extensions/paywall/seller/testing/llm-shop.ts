// An LLM server behind the proxy, and its buyer. A token costs 1 micro on the way in, and 1,000 on the way out.
import type { RequestListener, ServerResponse } from 'node:http'
import { text } from 'node:stream/consumers'
import { expect } from 'vitest'
import type { PartyWorld } from '../../../../testing/parties/party-world.ts'
import { eventually, until } from '../../../../testing/waiting.ts'
import { Bar } from '../../../tabs/buyer/testing/bar.ts'
import { proxyTo, upstreamOf } from '../proxy.ts'
import type { ProxiedRequest } from '../proxy-headers.ts'
import type { Prices } from '../types.ts'

export const sse = { 'content-type': 'text/event-stream' }
export const json = { 'content-type': 'application/json' }
/** The estimate makes 10 tokens of this request. */
export const asking = { messages: [{ content: 'x'.repeat(40) }], stream: true }

const usualPrices = { 'POST /v1/*': { upTo: 5 }, 'GET /v1/models': 0 }

export async function sellLlm(world: PartyWorld, prices: Prices = usualPrices, timeoutSeconds = 30) {
  const bar = await Bar.start(world, prices, { refuseUnpriced: true, timeoutSeconds })
  const llm = {
    bodies: [] as string[],
    /** The newest request at the proxy, and the newest response of the server. */
    proxied: undefined as ProxiedRequest | undefined,
    response: undefined as ServerResponse | undefined,
    answer: (_: ServerResponse): unknown => undefined,
  }
  const upstream = await bar.listen(async (request, response) => {
    llm.bodies.push(await text(request))
    llm.response = response
    llm.answer(response)
  })
  let proxy: RequestListener
  const restartProxy = (): void => {
    const perToken = { input: '1micro', output: '1000micro' }
    proxy = proxyTo(upstreamOf(upstream), bar.wall, line => bar.warnings.push(line), { perToken })
  }
  restartProxy()
  bar.url = await bar.listen((request, response) => {
    if (!request.url!.includes('.well-known')) llm.proxied = request
    proxy(request, response)
  })
  const pay = bar.fetch()
  const post = (path: string, body: unknown = asking, signal?: AbortSignal): Promise<Response> =>
    pay(path, { method: 'POST', body: typeof body === 'string' ? body : JSON.stringify(body), signal: signal ?? null })
  let total = 0n
  /** Waits for the end of the calls since the last check, and expects both sides to have booked so many tokens for them. */
  async function costs({ input = 0, output = 0 }, label = ''): Promise<void> {
    total += BigInt(input + 1_000 * output)
    await until(async () => (await bar.sellerTab()).books.reserved === 0n, 10_000)
    expect((await bar.sellerTab()).books.spent, label).toBe(total)
    await eventually(async () => expect(await (await bar.core.tabs()).list()).toMatchObject([{ spent: total }]), 10_000)
  }
  return { bar, llm, pay, post, costs, restartProxy }
}
