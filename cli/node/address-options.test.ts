// Every command that asks validators keeps the path of each address, and sends a secret only where it was given for.
import { once } from 'node:events'
import http from 'node:http'
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { onlyAt, ownerAmong } from '../../node/platform/http/failover.ts'
import { until } from '../../node/testing/waiting.ts'
import { genesisToJson } from '../../proto/genesis.ts'
import { testGenesis } from '../../proto/testing/fixtures.ts'
import { validatorsOf } from '../console/commands.ts'
import { openConsole } from '../console/console.ts'
import { nodeEvents } from '../terminal/node-events.ts'
import { folderWith } from '../testing/folder.ts'
import { run } from '../testing/in-process.ts'

const genesis = genesisToJson(await testGenesis())

afterEach(() => void vi.unstubAllEnvs())

/** Starts a server that answers every request with a status, and notes its path and secret. */
async function serve(status = 404, body = '') {
  const requests = []
  const server = http.createServer(({ url, headers }, response) => {
    requests.push({ url, secret: headers.authorization?.replace('Bearer ', '') })
    response.writeHead(status).end(body)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return { url: `http://127.0.0.1:${server.address().port}`, requests }
}

/** Shows the validators a, b and c under one host. `ask` returns which of them a command has asked, and with which secrets. */
async function gateway(status = undefined) {
  vi.stubEnv('MUPIB_METRICS_TOKEN', 'of the variable')
  const { url, requests } = await serve(status)
  const at = folderWith({ 'a.token': 'of a\n', 'b.token': 'of b', 'genesis.json': genesis })
  async function ask(command, addresses) {
    requests.length = 0
    if (command === 'console') await watch(addresses, requests)
    else await run(...command.split(' '), '--quiet', '--dir', at('.'), ...addresses.flatMap(one => ['--http', one]))
    const asked = [...new Set(requests.map(({ url }) => url.split('/')[1]))].sort()
    const secrets = requests.filter(({ secret }) => secret).map(({ url, secret }) => `${url.split('/')[1]}: ${secret}`)
    return { asked, secrets: [...new Set(secrets)].sort() }
  }
  return { url, a: `${url}/a/=${at('a.token')}`, b: `${url}/b=${at('b.token')}`, c: `${url}/c`, ask }
}

/** Has a console follow the events of each validator, and look up a block, a token and a record there. */
async function watch(addresses, requests) {
  const validators = await validatorsOf('', addresses)
  const server = await openConsole({ validators, genesisFile: undefined, dir: undefined })
  const { origin, hash } = new URL(server.url)
  for (const page of ['tokens/bank-1-0', 'spread/bank-1', ...validators.map(({ name }) => `validators/${name}/blocks`)])
    await fetch(`${origin}/api/${page}`, { headers: { authorization: `Bearer ${hash.slice(1)}` } })
  await until(() => new Set(requests.map(({ url }) => url).filter(url => /events/.test(url))).size === addresses.length)
  await server.close()
}

const askingSeveral = ['console', 'node blocks', 'node spread bank-1']
const askingOne = ['token show bank-1-0', 'token proof bank-1-0', 'evidence list', 'evidence show abcd']

test('node spread says `permission` if every validator wants another secret', async () => {
  const { url } = await serve(403, JSON.stringify({ error: { code: 'permission', message: 'a secret is needed' } }))
  const { errors } = await run('node', 'spread', 'bank-1', '--http', url)
  expect(JSON.parse(errors).error.code).toBe('permission')
})

test.for(askingSeveral)('%s sends each of several validators its own secret, or none', async command => {
  const { a, b, c, ask } = await gateway()
  expect(await ask(command, [a, b, c])).toEqual({ asked: ['a', 'b', 'c'], secrets: ['a: of a', 'b: of b'] })
})

test.for([...askingSeveral, ...askingOne])(
  '%s takes the secret of one address from its file or the variable',
  async command => {
    const { a, c, ask } = await gateway()
    expect(await ask(command, [a])).toEqual({ asked: ['a'], secrets: ['a: of a'] })
    expect(await ask(command, [c])).toEqual({ asked: ['c'], secrets: ['c: of the variable'] })
  },
)

test.for(['node status', 'charter show'])('%s keeps the path, and sends no secret for its open page', async command => {
  const { c, ask } = await gateway()
  expect(await ask(command, [c])).toEqual({ asked: ['c'], secrets: [] })
})

describe('a secret does not go', () => {
  test('to the standby of a service at the same gateway', async () => {
    const [{ url, a, ask }, standby] = [await gateway(503), await serve(200)]
    ownerAmong([url, standby.url])
    onTestFinished(() => void onlyAt(url))
    expect(await ask('token show bank-1-0', [a])).toEqual({ asked: ['a'], secrets: ['a: of a'] })
    expect(standby.requests).toEqual([])
  })

  test('through a proxy to a validator on this machine', async () => {
    const [{ a }, proxy] = [await gateway(), await serve()]
    const [{ http: addressOf }] = await validatorsOf('', [a])
    onTestFinished(http.setGlobalProxyFromEnv({ HTTP_PROXY: proxy.url }))
    await expect(nodeEvents(addressOf(), new AbortController().signal).next()).rejects.toThrow('answers 404')
    expect(proxy.requests).toEqual([])
  })
})

test('an address of which a part would be lost is wrong usage, and so is a second one where one is asked', async () => {
  const { url, requests } = await serve()
  const wrong = ['a b', `${url}/?key=1`, `${url}/#a`, url.replace('http', 'ftp'), url.replace('//', '//me:password@')]
  for (const addresses of [...wrong.map(address => [address]), [url, url]]) {
    const { exitCode, errors } = await run('node', 'status', ...addresses.flatMap(one => ['--http', one]))
    expect([exitCode, JSON.parse(errors).error.code], addresses[0]).toEqual([2, 'usage'])
    expect(errors).not.toContain('password')
  }
  expect(requests).toEqual([])
})
