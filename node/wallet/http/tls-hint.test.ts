import { once } from 'node:events'
import { createServer } from 'node:http'
import { expect, it, onTestFinished } from 'vitest'
import { RepeatableRequest } from './repeatable-request.ts'

it('a paid call names TLS if the server and its address disagree about that', async () => {
  const server = createServer().listen(0, '127.0.0.1')
  onTestFinished(() => server.close().closeAllConnections())
  await once(server, 'listening')
  const request = await RepeatableRequest.of(`https://127.0.0.1:${server.address().port}/`, {})
  await expect(request.send()).rejects.toMatchObject({ code: 'unreachable', hint: expect.stringContaining('TLS') })
})
