import { once } from 'node:events'
import { createServer } from 'node:http'
import { expect, it, onTestFinished, vi } from 'vitest'
import { RepeatableRequest } from './repeatable-request.ts'

const answer = new Response(null, { status: 402 })
const urlToPay = async (url: string, allowsPlainHttp = false) =>
  (await RepeatableRequest.of(url)).urlToPay(answer, allowsPlainHttp)

it('a payment goes without TLS only to this machine, unless the user allows more', async () => {
  for (const url of ['https://shop.example/', 'http://localhost:1/', 'http://127.0.0.1/', 'http://[::1]/'])
    expect(await urlToPay(url)).toBe(url)
  for (const url of ['http://shop.example/', 'http://127.0.0.1.example/', 'http://localhost.example/']) {
    await expect(urlToPay(url)).rejects.toThrow(/without TLS/)
    expect(await urlToPay(url, true)).toBe(url)
  }
})

it('a form has the same digest at every attempt, and can still be read', async () => {
  const upload = (content: string) => {
    const body = new FormData()
    body.set('file', new Blob([content]), 'a.txt')
    return RepeatableRequest.of('https://shop.example', { method: 'POST', body })
  }
  const [first, again, other] = await Promise.all(['a', 'a', 'b'].map(upload))
  expect([again.digest === first.digest, other.digest === first.digest]).toEqual([true, false])
  const echo = vi.spyOn(globalThis, 'fetch').mockImplementation(async (_, init) => new Response(init!.body, init))
  onTestFinished(() => echo.mockRestore())
  expect(await ((await (await first.send()).formData()).get('file') as File).text()).toBe('a')
})

it('refuses what is no request, and an empty idempotency key', async () => {
  for (const [url, init] of [
    ['shop', {}],
    ['data:,text', {}],
    ['https://shop.example', { body: 'of a GET' }],
    ['https://shop.example', { idempotencyKey: '' }],
  ] as const)
    await expect(RepeatableRequest.of(url, init)).rejects.toMatchObject({ code: 'bad_input' })
})

it('refuses a password in the URL without repeating it', async () => {
  const { code, message, cause } = await RepeatableRequest.of('https://alice:secret@shop.example').catch(error => error)
  expect([code, `${message} ${cause}`.includes('secret')]).toEqual(['bad_input', false])
})

it.for([{ expect: '100-continue' }, { 'transfer-encoding': 'chunked' }, { upgrade: 'h2c' }])(
  'a header that fetch does not send, as in %o, is bad input and no reason to repeat',
  async headers => {
    const server = createServer((_, response) => response.end())
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => server.close().closeAllConnections())
    const request = await RepeatableRequest.of(`http://127.0.0.1:${server.address().port}`, { headers })
    await expect(request.send()).rejects.toMatchObject({ code: 'bad_input' })
  },
)
