import Fastify from 'fastify'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { PartyWorld } from '../../testing/parties/party-world.ts'
import { allowWalletPagesAtStandby } from './cors.ts'

let world: PartyWorld

beforeAll(async () => {
  world = await PartyWorld.start()
  await world.auditor(4)
  await world.till('kiosk')
})
afterAll(() => world.close())

async function isOpen(name, method, path) {
  const reply = await fetch(world.urlOf(name) + path, { method, headers: { origin: 'https://wallet.example' } })
  await reply.arrayBuffer()
  return reply.headers.get('access-control-allow-origin') === '*'
}

it.for(['bank', 'auditor', 'kiosk'])("opens to pages no route of the %s but a wallet's", async name => {
  const { paths } = await (await fetch(`${world.urlOf(name)}/openapi.json`)).json()
  for (const [pattern, methods] of Object.entries(paths)) {
    const path = pattern.replace(/\{\w+\}/g, '0')
    const wanted = []
    for (const [method, { description }] of Object.entries(methods)) {
      wanted.push(
        name !== 'kiosk' && (/\buser\b/.test(description) || /^\/(charters|enrolments|network|time)$/.test(path)),
      )
      expect(await isOpen(name, method.toUpperCase(), path), `${method} ${path}`).toBe(wanted.at(-1))
    }
    expect(await isOpen(name, 'OPTIONS', path), `preflight of ${path}`).toBe(wanted.includes(true))
  }
  expect(Object.keys(paths)).toContain('/status')
})

it("lets pages read a standby's refusal, but not its metrics", async () => {
  const server = Fastify()
  allowWalletPagesAtStandby(server)
  server.get('/metrics', () => '')
  const ask = (method, url) => server.inject({ method, url })
  expect((await ask('OPTIONS', '/withdrawals')).statusCode).toBe(204)
  expect((await ask('GET', '/health')).headers['access-control-expose-headers']).toContain('mupib-standby')
  expect((await ask('GET', '/metrics')).headers['access-control-allow-origin']).toBeUndefined()
})
