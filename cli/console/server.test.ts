// Other sites, other names for this machine and whoever lacks the secret get nothing from the console.
import * as http from 'node:http'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type ConsoleServer, startConsoleServer } from './server.ts'

let server: ConsoleServer
let url: URL
let calls = 0

beforeAll(async () => {
  server = await startConsoleServer({
    port: 0,
    page: async () => ({ script: 'script', style: 'style' }),
    addRoutes(api) {
      api.get('/secrets/:name', () => ({ calls: ++calls }))
      api.post('/kill', () => ({ calls: ++calls }))
    },
  })
  url = new URL(server.url)
})

afterAll(() => server.close())

interface Reply {
  readonly status: number
  readonly headers: http.IncomingHttpHeaders
  readonly body: string
}

/** Asks as any program may, with whatever headers. */
function ask(path: string, headers: http.OutgoingHttpHeaders = {}, method = 'GET'): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const request = http.request({ host: '127.0.0.1', port: url.port, path, method, headers }, response => {
      let body = ''
      response.setEncoding('utf8').on('data', text => {
        body += text
      })
      response.on('end', () => resolve({ status: response.statusCode!, headers: response.headers, body }))
    })
    request.on('error', reject)
    request.end()
  })
}

const secret = (): http.OutgoingHttpHeaders => ({ authorization: `Bearer ${url.hash.slice(1)}` })

describe('the console', () => {
  it('listens on loopback and answers whoever has the secret', async () => {
    expect(url.hostname).toBe('127.0.0.1')
    expect(url.hash.length).toBeGreaterThan(30)
    expect(await ask('/api/secrets/a', secret())).toMatchObject({ status: 200, body: '{"calls":1}' })
    const own = { ...secret(), origin: url.origin }
    expect(await ask('/api/kill', own, 'POST')).toMatchObject({ status: 200, body: '{"calls":2}' })
    // through a tunnel, under the name and port of its other end
    expect((await ask('/api/secrets/a', { ...secret(), host: 'localhost:8080' })).status).toBe(200)
    calls = 0
  })

  it.each([
    ['no secret', {}],
    ['another secret', { authorization: `Bearer ${'A'.repeat(32)}` }],
    ['the secret as a cookie', { cookie: 'secret' }],
  ])('gives nothing for %s, however the address is written', async (_, headers) => {
    for (const path of ['/api/secrets/a', '/%61pi/secrets/a', '/api/secrets/a?x=/', '/api/none', '//api/secrets/a'])
      for (const method of ['GET', 'POST']) {
        const { status, body } = await ask(path, headers, method)
        expect([status, body.includes('calls')], `${method} ${path}`).not.toEqual([200, true])
      }
    expect((await ask('/api/kill', headers, 'POST')).status).toBe(403)
    expect(calls).toBe(0)
  })

  it.each([
    ['a name that was pointed at this machine', { host: 'rebound.example.org' }],
    ['such a name with the port', { host: 'rebound.example.org:4000' }],
    ['a name that begins like loopback', { host: '127.0.0.1.example.org' }],
    ['another site', { origin: 'https://example.org' }],
    ['another server of this machine', { origin: 'http://127.0.0.1:1' }],
    ['a page without an origin', { origin: 'null' }],
    ['an image in another site', { 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'no-cors' }],
  ])('refuses %s, even with the secret', async (_, headers) => {
    expect((await ask('/api/kill', { ...secret(), ...headers }, 'POST')).status).toBe(403)
    expect((await ask('/', headers)).status).toBe(403)
    expect(calls).toBe(0)
  })

  it('allows no other site to read, frame or feed the page', async () => {
    for (const path of ['/', '/tokens/bank-1-0', '/console.js', '/console.css', '/api/none']) {
      const { headers } = await ask(path)
      expect(headers['access-control-allow-origin']).toBeUndefined()
      expect(headers['set-cookie']).toBeUndefined()
      expect(headers['cross-origin-resource-policy']).toBe('same-origin')
      expect(headers['x-content-type-options']).toBe('nosniff')
      const policy = String(headers['content-security-policy'])
      expect(policy).toContain("default-src 'none'")
      expect(policy).toContain("frame-ancestors 'none'")
      expect(policy).not.toMatch(/unsafe|https?:|\*/)
    }
  })
})
