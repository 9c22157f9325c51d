import OpenAI, { toFile } from 'openai'
import { describe, expect, it } from 'vitest'
import { until } from '../../../testing/waiting.ts'
import { publicWallet } from './open-wallet.ts'
import { Market, skipTime } from './testing/market.ts'

async function start() {
  const market = await Market.start()
  const wallet = publicWallet(await market.world.openWallet(market.folder))
  await wallet.withdraw(40)
  const pay = wallet.fetch({ maxPrice: 2 })
  const bodyOf = async (init = {}, page = '/') => (await pay(market.url + page, init)).text()

  /** Makes a call, and aborts it while its handler runs. Resolves with the function that lets the handler answer. */
  async function abandon(init = {}, body: string | Buffer = 'abandoned', status = 200) {
    const [usual, caller, running] = [market.handler, new AbortController(), Promise.withResolvers<() => void>()]
    market.handler = (_, response) => running.resolve(() => response.writeHead(status).end(body))
    pay(market.url, { ...init, signal: caller.signal }).catch(() => {})
    const answer = await running.promise
    market.handler = usual
    caller.abort()
    return answer
  }
  return { market, wallet, pay, bodyOf, abandon }
}

describe('an Idempotency-Key header (U11)', () => {
  it('is a key for the same request, and another request with it pays anew', async () => {
    const { market, bodyOf } = await start()
    const headers = { 'Idempotency-Key': 'k' }
    const others = [
      { method: 'POST', headers },
      { headers: { ...headers, authorization: 'bob' } },
      { headers: { ...headers, 'x-api-key': 'carol' } },
      { headers: { ...headers, range: 'bytes=0-1' } },
      { idempotencyKey: 'k' },
    ]
    for (const _ of [1, 2]) {
      expect([await bodyOf({ headers }), await bodyOf({ headers }, '/other')]).toEqual(['answer 1', 'answer 2'])
      for (const [at, init] of others.entries()) expect(await bodyOf(init)).toBe(`answer ${at + 3}`)
      skipTime(120_000)
    }
    expect(market.charged).toHaveLength(7)
  })
})

describe('the option idempotencyKey (U11)', () => {
  const as = (user, name = 'authorization') => ({ idempotencyKey: 'k', headers: { [name]: user } })

  it.each(['authorization', 'x-user-id'])('gives nobody the response of a user with another %s', async name => {
    const { market, bodyOf } = await start()
    expect(await bodyOf(as('alice', name))).toBe('answer 1')
    await expect(bodyOf(as('bob', name))).rejects.toMatchObject({ code: 'conflict' })
    const retry = { idempotencyKey: 'k', headers: { [name]: 'alice', 'x-request-id': '2' } }
    expect([await bodyOf(retry), market.charged]).toEqual(['answer 1', [2]])
  })

  it('lets a call that has failed free of charge come back with new credentials', async () => {
    const { market, bodyOf } = await start()
    market.handler = ({ headers: { authorization } }, response) =>
      void response.writeHead(authorization === 'expired' ? 401 : 200).end(authorization)
    expect([await bodyOf(as('expired')), await bodyOf(as('fresh'))]).toEqual(['expired', 'fresh'])
    await expect(bodyOf(as('expired'))).rejects.toMatchObject({ code: 'conflict' })
    expect(market.charged).toEqual([2])
  })
})

describe('a request without a key (U11)', () => {
  it('gets the response of an abandoned one at once, and only one request does', async () => {
    const { market, bodyOf, abandon } = await start()
    const answer = await abandon({ headers: { 'x-stainless-retry-count': '0', traceparent: 'a' } })
    const retry = { headers: { 'x-stainless-retry-count': '1', traceparent: 'b', 'x-request-id': 'c' } }
    const [first, second] = [bodyOf(retry), bodyOf(retry)]
    expect(await second).toBe('answer 2')
    answer()
    expect([await first, await bodyOf(retry), market.charged.length]).toEqual(['abandoned', 'answer 3', 3])
  })

  it('pays anew if a header, the URL or the body differs, or a minute has passed', async () => {
    const { market, bodyOf, abandon } = await start()
    const init = { method: 'POST', body: 'a', headers: { authorization: 'alice' } }
    ;(await abandon(init))()
    expect(await bodyOf({ ...init, headers: { authorization: 'bob' } })).toBe('answer 2')
    expect([await bodyOf({ ...init, body: 'b' }), await bodyOf(init, '/other')]).toEqual(['answer 3', 'answer 4'])
    await until(() => market.charged.length === 4)
    skipTime(61_000)
    expect(await bodyOf(init)).toBe('answer 5')
  })

  it.each(['baggage', 'x-correlation-id'])('gets no response of another user, whom %s names', async name => {
    const { bodyOf, abandon } = await start()
    ;(await abandon({ headers: { [name]: 'user=1' } }))()
    expect(await bodyOf({ headers: { [name]: 'user=2' } })).toBe('answer 2')
    expect(await bodyOf({ headers: { [name]: 'user=1' } })).toBe('abandoned')
  })

  it('gets the response of one that was abandoned before the wallet opened, once and not for ever', async () => {
    const { market, wallet, bodyOf, abandon } = await start()
    for (const method of ['GET', 'PUT']) (await abandon({ method }, method))()
    expect(await bodyOf({ method: 'POST' })).toBe('answer 3')
    // This response has no room for a receipt.
    const usual = market.handler
    market.handler = (_, response) => void response.setHeader('x-own', 'x'.repeat(3_400)).end()
    await bodyOf({ method: 'PATCH' })
    market.handler = usual
    await wallet.close()
    const afterOpening = async (method: string) => {
      const opened = publicWallet(await market.world.openWallet(market.folder))
      const body = await (await opened.fetch({ maxPrice: 2 })(`${market.url}/`, { method })).text()
      await opened.close()
      return body
    }
    skipTime(300_000)
    expect([await afterOpening('GET'), await afterOpening('GET')]).toEqual(['GET', 'answer 5'])
    expect([await afterOpening('POST'), await afterOpening('PATCH')]).toEqual(['answer 6', 'answer 7'])
    skipTime(400_000)
    expect(await afterOpening('PUT')).toBe('answer 8')
  })

  it('pays anew if the abandoned call has failed, or its response is not stored', async () => {
    const { market, wallet, bodyOf, abandon } = await start()
    ;(await abandon({}, 'broken', 500))()
    expect([await bodyOf(), market.charged]).toEqual(['answer 2', [2]])
    const usual = market.handler
    market.handler = (_, response) => void response.end(Buffer.alloc(2 * 1024 * 1024))
    const caller = new AbortController()
    market.till.once('sale', () => caller.abort())
    await expect(bodyOf({ signal: caller.signal })).rejects.toMatchObject({ name: 'AbortError' })
    market.handler = usual
    expect(await bodyOf()).toBe('answer 4')
    // The receipt shows that the wallet has first sent the abandoned payment again.
    expect((await wallet.payments(2)).map(({ state }) => state)).toEqual(['delivered', 'delivered'])
  })

  it('gets the response of a call that has ended as unreachable, unless its key has fetched that', async () => {
    const { market, bodyOf } = await start()
    const lose = async () => {
      market.loseResponse = () => {}
      const { fields } = await bodyOf().catch(error => error)
      market.loseResponse = undefined
      return { idempotencyKey: fields.idempotencyKey }
    }
    await lose()
    expect(await bodyOf()).toBe('answer 1')
    expect([await bodyOf(await lose()), await bodyOf()]).toEqual(['answer 2', 'answer 3'])
  })
})

describe('the unmodified OpenAI package', () => {
  const chat = { model: 'm', messages: [] }
  const calls = {
    'a call': ai => ai.chat.completions.create(chat),
    'a call with the header': ai => ai.chat.completions.create(chat, { headers: { 'Idempotency-Key': 'k' } }),
    'an upload': async ai =>
      ai.audio.transcriptions.create({ model: 'm', file: await toFile(Buffer.alloc(9), 'a.wav') }),
  }

  it.each(Object.keys(calls))(
    'pays once for %s that times out, and gets its answer',
    async name => {
      const { market, pay } = await start()
      // The handler answers once the package has timed out and tried again.
      const retried = Promise.withResolvers()
      market.handler = async (_, response) => {
        await retried.promise
        response.writeHead(200, { 'content-type': 'application/json' }).end('{"id":"slow"}')
      }
      const fetch: typeof pay = (url, init) => {
        if (market.runs > 0) retried.resolve()
        return pay(url, init)
      }
      const ai = new OpenAI({ baseURL: `${market.url}/v1`, apiKey: 'none', fetch, timeout: 700, maxRetries: 8 })
      expect(await calls[name](ai)).toMatchObject({ id: 'slow' })
      expect([market.runs, market.charged]).toEqual([1, [2]])
    },
    120_000,
  )

  it('reads a paid stream, and is not charged for an error', async () => {
    const { market, pay } = await start()
    const ai = new OpenAI({ baseURL: `${market.url}/v1`, apiKey: 'none', fetch: pay })
    market.handler = (_, response) => void response.writeHead(400).end('no such model')
    await expect(calls['a call'](ai)).rejects.toThrow('400 no such model')
    market.handler = (_, response) => {
      response.writeHead(200, { 'content-type': 'text/event-stream' }).write('data: {"id":"a"}\n\n')
      response.end('data: {"id":"b"}\n\ndata: [DONE]\n\n')
    }
    let ids = ''
    for await (const { id } of await ai.chat.completions.create({ ...chat, stream: true })) ids += id
    expect([ids, market.charged]).toEqual(['ab', [2]])
  })
})
