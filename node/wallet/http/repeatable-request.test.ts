import { expect, it } from 'vitest'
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

it('refuses what is no request, and an empty idempotency key', async () => {
  for (const [url, init] of [
    ['shop', {}],
    ['data:,text', {}],
    ['https://shop.example', { body: 'of a GET' }],
    ['https://shop.example', { idempotencyKey: '' }],
  ] as const)
    await expect(RepeatableRequest.of(url, init)).rejects.toMatchObject({ code: 'bad_input' })
})
