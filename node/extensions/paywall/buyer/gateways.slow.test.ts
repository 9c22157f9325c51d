import { readFileSync } from 'node:fs'
import { request as forward, type RequestListener } from 'node:http'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { run } from '../../../../cli/testing/in-process.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { encodeHeader, headerNames } from '../../../../proto/x402/headers.ts'
import { Counterparties } from '../../../wallet/counterparties.ts'
import { hasNginx, startNginx } from '../seller/testing/nginx.ts'
import { publicWallet } from './open-wallet.ts'
import { keyDigest } from './repeatable-request.ts'
import { Market, skipTime } from './testing/market.ts'

const priceInPath = { '/*': request => request.url.slice(1) }

async function open(market: Market) {
  const core = await market.world.openWallet(market.folder)
  return { core, pay: publicWallet(core).fetch({ maxPrice: 10_000, topUp: 12_000 }) }
}

/** Starts a gateway that replaces the next answers to payments by its own, with the statuses in the list. */
const gateway = (market: Market, statuses: number[]) =>
  market.listen((request, response) => {
    const { url, headers } = request
    forward(market.url + url, { headers }, answer => {
      const status = headers[headerNames.signature] && statuses.shift()
      if (!status) return void answer.pipe(response.writeHead(answer.statusCode!, answer.headers))
      answer.resume()
      response.writeHead(status).end(`gateway ${status}`)
    }).end()
  })

describe('an error without our header', () => {
  it('is repeated with the same payment, whatever its status', async () => {
    const market = await Market.start()
    const statuses: number[] = []
    const [{ pay }, url] = await Promise.all([open(market), gateway(market, statuses)])
    for (const [at, status] of [500, 520, 408, 403, 404, 402, 302].entries()) {
      statuses.push(status)
      expect(await (await pay(url)).text()).toBe(`answer ${at + 1}`)
    }
    statuses.push(520, 520, 520)
    const { code, fields } = await pay(url).catch(error => error)
    expect(code).toBe('unreachable')
    expect(await (await pay(url, { idempotencyKey: fields.idempotencyKey })).text()).toBe('answer 8')
    expect(market.charged).toHaveLength(8)
  })

  it("is the caller's response if the repeat says that the call was not charged", async () => {
    const market = await Market.start()
    market.handler = (_, response) => void response.writeHead(500).end()
    const response = await (await open(market)).pay(await gateway(market, [503, 520]))
    expect([response.status, await response.text(), market.runs, market.charged]).toEqual([503, 'gateway 503', 1, []])
  })

  it('is header_too_large if it is 431, but a 400 to a short header is a response', async () => {
    const market = await Market.start()
    market.handler = (_, response) => void response.writeHead(500).end()
    const statuses = [400]
    const [{ pay }, url] = await Promise.all([open(market), gateway(market, statuses)])
    expect((await pay(url)).status).toBe(400)
    statuses.push(431, 431)
    await expect(pay(url)).rejects.toMatchObject({ code: 'header_too_large' })
  })
})

describe('a failure after an attempt whose outcome is unknown (U11)', () => {
  /** Starts a gateway that gives each payment to the next of `steps`, and to the paywall once they are used up. */
  async function start() {
    const market = await Market.start()
    const required = (await fetch(market.url)).headers.get(headerNames.required)!
    const steps: RequestListener[] = []
    const pass = ({ url, headers }, then) => forward(market.url + url, { headers }, then).end()
    const url = await market.listen((request, response) => {
      const step = request.headers[headerNames.signature] && steps.shift()
      if (step) step(request, response)
      else pass(request, answer => answer.pipe(response.writeHead(answer.statusCode, answer.headers)))
    })
    const paywall = (errorReason: string, reason?: string) => (_, response) => {
      const report = encodeHeader({
        success: false,
        transaction: '',
        network: 'mupib:0',
        errorReason,
        extra: { reason },
      })
      response.writeHead(402, { [headerNames.required]: required, [headerNames.response]: report }).end()
    }
    const charged = step => (request, response) => pass(request, answer => answer.resume() && step(request, response))
    return { market, url, steps, paywall, charged, ...(await open(market)) }
  }
  const status = (code: number) => (_, response) => response.writeHead(code).end()

  it('is unreachable if the auditor has approved the payment, and the same key fetches the response', async () => {
    const { market, url, steps, paywall, charged, pay } = await start()
    const lost = charged(status(502))
    const histories = [
      ...['payment_refused', 'payment_declined', 'not_charged'].map(reason => [lost, paywall(reason)]),
      [lost, status(403)],
      [lost, status(302)],
      [lost, status(431), status(431)],
      [charged(status(408)), status(408)],
      [charged(status(431)), status(431)],
      // The gateway has tried a second till by itself.
      [charged(paywall('payment_refused'))],
      [charged(paywall('payment_refused', 'auditor_down'))],
    ]
    for (const [at, history] of histories.entries()) {
      steps.push(...history)
      const init = { idempotencyKey: `${at}` }
      const error = { code: 'unreachable', message: expect.stringContaining('is paid'), fields: init }
      await expect(pay(url, init), `${at}`).rejects.toMatchObject(error)
      expect(await (await pay(url, init)).text()).toBe(`answer ${at + 1}`)
    }
    expect(market.charged).toHaveLength(histories.length)
  })

  it('leaves the paid response to the next repeat without a key, also of mupib fetch', async () => {
    const { market, url, steps, charged, pay, core } = await start()
    const history = [charged(status(502)), status(502), status(502), status(408)]
    steps.push(...history)
    for (const _ of [1, 2]) await expect(pay(url)).rejects.toMatchObject({ code: 'unreachable' })
    expect(await (await pay(url)).text()).toBe('answer 1')

    await core.close()
    const file = `${market.folder}/output`
    const fetch = () => run('fetch', url, '--dir', market.folder, '--max-price', '2', '--quiet', '-o', file)
    steps.push(...history)
    for (const _ of [1, 2]) expect((await fetch()).errors).toContain('unreachable')
    await fetch()
    expect([readFileSync(file, 'utf8'), market.charged]).toEqual(['answer 2', [2, 2]])
  })

  it('is no success of mupib fetch if a gateway redirects to its login, and the repeat pays nothing', async () => {
    const market = await Market.start()
    let isLoggedIn = true
    let logsOut = true
    const url = await market.listen(({ url, headers }, response) => {
      const toLogin = () => response.writeHead(302, { location: '/login' }).end()
      if (url === '/login') return void response.end('log in')
      if (!isLoggedIn) return void toLogin()
      forward(market.url + url, { headers }, answer => {
        isLoggedIn = !(logsOut && headers[headerNames.signature])
        if (isLoggedIn) answer.pipe(response.writeHead(answer.statusCode, answer.headers))
        else answer.resume() && toLogin()
      }).end()
    })
    const file = `${market.folder}/output`
    const flags = ['--dir', market.folder, '--max-price', '2', '--top-up', '10', '--quiet', '-o', file]
    for (const _ of [1, 2]) expect((await run('fetch', url, ...flags)).errors).toContain('the call is paid')
    isLoggedIn = true
    logsOut = false
    expect((await run('fetch', url, ...flags)).exitCode).toBe(0)
    expect([readFileSync(file, 'utf8'), market.charged]).toEqual(['answer 1', [2]])
  })

  it('is refused at the first attempt only if the auditor says that it has not seen the payment', async () => {
    const { market, url, steps, paywall, charged, pay } = await start()
    for (const reason of ['wrong_price', 'auditor_down']) {
      steps.push(paywall('payment_refused', reason))
      await expect(pay(url)).rejects.toMatchObject({ code: 'refused', fields: { reason } })
    }
    const toAuditor = vi.spyOn(Counterparties.prototype, 'auditor')
    onTestFinished(() => toAuditor.mockRestore())
    toAuditor.mockRejectedValue(new MupibError('unreachable', 'down'))
    steps.push(charged(paywall('payment_refused')))
    await expect(pay(url)).rejects.toMatchObject({ code: 'payment_pending' })
    expect([await (await pay(url)).text(), market.charged]).toEqual(['answer 1', [2]])
  })

  it('is payment_pending while a till can still present the payment, and no repeat signs another', async () => {
    const { market, url, steps, paywall, pay, core } = await start()
    const refusal = paywall('payment_refused')
    steps.push(status(502), refusal, refusal, status(404))
    const { code, fields } = await pay(url).catch(error => error)
    expect(code).toBe('payment_pending')
    for (const init of [{}, { idempotencyKey: fields.idempotencyKey }])
      await expect(pay(url, init)).rejects.toMatchObject({ code: 'payment_pending' })
    expect(core.balance().pledged).toBe(2)
    skipTime(61_000)
    steps.push(refusal)
    await expect(pay(url, { idempotencyKey: fields.idempotencyKey })).rejects.toMatchObject({ code: 'refused' })
    expect(market.charged).toEqual([])
  })
})

it('a repeat goes to the signed link that was paid, which the store does not reveal', async () => {
  const market = await Market.start({ '/new': 2 })
  let links = 0
  market.handler = ({ url }, response) =>
    url.startsWith('/old')
      ? response.writeHead(302, { location: `/new?signature=${++links}` }).end()
      : response.end(`answer for ${url}`)
  const url = `${market.url}/old?key=secret`
  const first = await open(market)
  await (await first.pay(url, { idempotencyKey: 'k' })).text()
  market.loseResponse = () => {}
  await expect(first.pay(url)).rejects.toMatchObject({ code: 'unreachable' })
  market.loseResponse = undefined
  const { storedCalls } = first.core
  const rows = [storedCalls.keyedCall(keyDigest('k')), await storedCalls.unansweredCalls()]
  expect(JSON.stringify(rows)).not.toMatch(/signature=|key=secret/)
  await first.core.close()

  const { pay } = await open(market)
  expect(await (await pay(url, { idempotencyKey: 'k' })).text()).toBe('answer for /new?signature=1')
  expect([await (await pay(url)).text(), market.charged]).toEqual(['answer for /new?signature=2', [2, 2]])
})

describe.skipIf(!hasNginx)('behind nginx with its default limits', () => {
  async function behindNginx(market: Market) {
    const nginx = await startNginx(`location / { proxy_pass ${market.url}; }`)
    onTestFinished(nginx.close)
    return nginx.url
  }

  it('the wallet makes change to pay a high price', async () => {
    const market = await Market.start(priceInPath, 100_000, true)
    const [{ pay }, url] = await Promise.all([open(market), behindNginx(market)])
    for (const price of [2, 999, 1_999, 8_191]) expect((await pay(`${url}/${price}`)).status).toBe(200)
    expect(market.charged).toEqual([2, 999, 1_999, 8_191])
  })

  it('a header that no change can shorten is still sent, and its refusal has a code', async () => {
    const market = await Market.start(priceInPath, 300)
    const [{ pay, core }, url] = await Promise.all([open(market), behindNginx(market)])
    const hint = expect.stringContaining('large_client_header_buffers')
    await expect(pay(`${url}/80`)).rejects.toMatchObject({ code: 'header_too_large', hint })
    const toBank = vi.spyOn(Counterparties.prototype, 'bank')
    onTestFinished(() => toBank.mockRestore())
    expect((await pay(`${market.url}/80`)).status).toBe(200)
    expect([market.charged, core.balance().pledged, toBank.mock.calls]).toEqual([[80], 80, []])
  })
})
