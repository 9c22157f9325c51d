// Somebody without a key stands between a caller and a service, answers for the service, and lets the request through
// all the same. No such answer may count as a refusal.
import { once } from 'node:events'
import * as http from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { openAccount, revoke } from '../node/testing/parties/bank.ts'
import { keepCopy, restoreCopy, wipe } from '../node/testing/parties/homes.ts'
import { PartyWorld, writePartyHome } from '../node/testing/parties/party-world.ts'
import { until } from '../node/testing/waiting.ts'
import { issueCertificate } from '../proto/issuing.ts'
import { certificateToText } from '../proto/payment/certificate-text.ts'
import { keyOf } from '../proto/testing/fixtures.ts'
import { showChannels } from './channel/operations.ts'
import { openChannel } from './testing/channels.ts'

let world: PartyWorld
beforeEach(async () => {
  world = await PartyWorld.start({ timing: { idleMs: 100 } })
})
afterEach(() => world.close())

type Forge = (response: http.ServerResponse, request: http.IncomingMessage) => void

/** Forges the answer to the first POST of a path. Returns a function that delivers that request and returns the reply. */
async function standBefore(name: string, path: string, forge: Forge): Promise<(to?: string) => Promise<string>> {
  const service = world.urlOf(name)
  let held: ((to: string) => Promise<http.IncomingMessage>) | undefined
  const server = http.createServer(async (request, response) => {
    const { method, url, headers } = request
    const body = Buffer.concat(await request.toArray())
    const deliver = async (to = service): Promise<http.IncomingMessage> =>
      (await once(http.request(`${to}${url}`, { method, headers, agent: false }).end(body), 'response'))[0]
    if (!held && method === 'POST' && url!.startsWith(path)) {
      held = deliver
      return forge(response, request)
    }
    // long polls are cut off in the end
    await deliver().then(
      reply => reply.on('error', () => response.destroy()).pipe(response.writeHead(reply.statusCode!, reply.headers)),
      () => response.destroy(),
    )
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  world.onClose(async () => server.close().closeAllConnections())
  world.address(name, `http://127.0.0.1:${(server.address() as AddressInfo).port}`)
  return async (to = service) => text(await held!(to))
}

const showing = (response: http.ServerResponse, certificate: string): void =>
  void response.writeHead(502, { 'mupib-certificate': certificate, 'mupib-signature': '0'.repeat(128) }).end()

it('a till does not refuse a sale because of a revoked certificate in a reply', async () => {
  await world.auditor(100)
  const [root] = (await openAccount(world.bank, world.net, 'vendor', 'kiosk')).roots.all
  const { notBefore, notAfter } = root!.facts
  const whose = { name: 'auditor', role: 'auditor', publicKey: keyOf('former').publicKey, replacedKeys: [] } as const
  const former = await issueCertificate({ issuer: root!, issuerKey: keyOf('authority'), ...whose, notBefore, notAfter })
  revoke(world.net, former.facts.fingerprint)
  await standBefore('auditor', '/payments', response => showing(response, certificateToText(former)))
  const { till } = await world.till('kiosk')
  await until(() => till.home.members.isDead(former.facts.fingerprint), 10_000)
  const wallet = await world.wallet('alice', 100)
  await wallet.withdraw(50)
  const { entry } = await wallet.pay({ vendor: 'kiosk', item: 'tea', price: 50n })
  expect(entry.state).toBe('delivered')
})

it('a wallet keeps the draft of a channel, and says how to go on', async () => {
  await openAccount(world.bank, world.net, 'user', 'alice', 1_000)
  await openAccount(world.bank, world.net, 'vendor', 'kiosk')
  const whose = { dir: await writePartyHome(world.net, 'user', 'alice', { auditor: 'auditor' }), user: undefined }
  await world.till('kiosk', { channels: { unit: '2', windowMs: 1_000 } })
  const deliver = await standBefore('bank', '/channels', (response, { headers }) =>
    showing(response, String(headers['mupib-certificate'])),
  )
  const opening = openChannel(whose, { vendor: 'kiosk', payments: 100, suite: 'schnorr', expiresInMs: 3_600_000 })
  await expect(opening).rejects.toMatchObject({
    code: 'unreachable',
    fields: { fault: 'wrong_role' },
    hint: expect.stringContaining('mupib channel open --channel'),
  })
  await deliver()
  expect(await showChannels(whose)).toMatchObject([{ state: 'open' }])
})

it.each<[string, Forge]>([
  ['a certificate that is too long', response => showing(response, 'A'.repeat(12_000))],
  [
    'too many pieces',
    response => {
      // not chunks: the parser of Node 26 joins those, which makes them harmless
      for (let piece = 0; piece < 1_000; piece++) response.writeProcessing()
      response.end()
    },
  ],
])('a wallet keeps its order after a reply with %s', async (_, forge) => {
  await world.auditor(100)
  const deliver = await standBefore('bank', '/withdrawals', forge)
  const wallet = await world.wallet('alice', 100)
  await expect(wallet.withdraw(50)).rejects.toMatchObject({ code: 'unreachable', fields: { fault: 'too_large' } })
  await deliver()
  await wallet.recover()
  expect([world.moneyOf(wallet), wallet.balance().tokens]).toEqual([50n, 50])
})

it.each([
  ['has recovered', wipe, true],
  ['is an old copy', restoreCopy, false],
])('an auditor that %s does not decline an approved payment for a recorded request', async (_, lose, recover) => {
  await world.auditor(100)
  await world.restartAuditor(keepCopy)
  const replay = await standBefore('auditor', '/payments', response => void response.writeHead(502).end())
  // without an account the vendor is not paid, so the bank knows nothing of the sale
  const kiosk = await world.till('kiosk')
  const wallet = await world.wallet('alice', 5)
  await wallet.withdraw(5)
  const { entry } = await wallet.pay({ vendor: 'kiosk', item: 'tea', price: 5n, deadlineMs: 20_000 })
  expect(entry.state).toBe('delivered')
  await kiosk.stop()
  await world.restartAuditor(lose, recover)
  const clock = vi.spyOn(Date, 'now').mockReturnValue(entry.payment.details.deadline + 1)
  expect(await replay(world.urlOf('auditor')).finally(() => clock.mockRestore())).toMatch(/before the auditor started/)
})
