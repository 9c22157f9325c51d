// The fault proxy as a process: its config and ports in a folder, its control over HTTP on loopback. The control asks for no
// secret, since a local network holds only play money.
import * as path from 'node:path'
import Fastify, { type FastifyInstance } from 'fastify'
import { checkSource } from '../../../node/platform/http/http-server.ts'
import { runService } from '../../../node/platform/http/server.ts'
import { systemRandom } from '../../../node/platform/runtime/backoff.ts'
import { toMupibError } from '../../../node/platform/runtime/errors.ts'
import { readConfig } from '../../../node/platform/runtime/files.ts'
import { readPeers } from '../../../node/platform/runtime/network-files.ts'
import { path as pathBeside, port, text } from '../../../node/platform/runtime/settings/readers.ts'
import {
  keyed,
  object,
  readAll,
  required,
  type SettingReader,
  type Values,
} from '../../../node/platform/runtime/settings/table.ts'
import { isName } from '../../../proto/records.ts'
import { changeLinks, type LinkChange } from '../by-hand/links.ts'
import { networkExists, openNetwork, writeJson } from '../folders.ts'
import { readLinkPorts } from '../ports.ts'
import { FaultProxy } from './proxy.ts'
import type { Direction, LinkRule } from './rules.ts'

const readNames: SettingReader<readonly string[]> = (config, key) =>
  config
    .array(key, 1_000)
    .map(name => (typeof name === 'string' && isName(name) ? name : config.fail(key, 'names of validators')))

const control = object({
  host: required(text, 'address for the commands that cut and delay links'),
  port: required(port, 'port for those'),
})

export const faultProxySettings = {
  validators: required(readNames, 'names of the validators between which the relay forwards'),
  // The fault proxy reads this file for each connection, and so finds a validator that has moved.
  peersFile: keyed('peers', required(pathBeside, 'path of their real addresses')),
  portsFile: keyed('ports', required(pathBeside, "path of the file that keeps the relay's port for each link")),
  http: required(control, ''),
  runFile: required(pathBeside, 'path of the file by which commands find the relay'),
}

type FaultProxyHome = Values<typeof faultProxySettings>

function openFaultProxyHome(folder: string): FaultProxyHome {
  const file = path.join(folder, 'config.json')
  return readAll(faultProxySettings, readConfig(file), { file })
}

function addressIn(peersFile: string, validator: string): { host: string; port: number } | undefined {
  try {
    const [first] = readPeers(peersFile).get(validator) ?? []
    const match = /^\/(?:ip4|ip6|dns4?|dns6)\/([^/]+)\/tcp\/(\d+)/.exec(first ?? '')
    return match ? { host: match[1]!, port: Number(match[2]) } : undefined
  } catch {
    return undefined
  }
}

const milliseconds = { type: 'number', minimum: 0, maximum: 3_600_000 } as const
const direction = { from: { type: 'string' }, to: { type: 'string' } } as const
const rules = {
  type: 'object',
  additionalProperties: false,
  properties: {
    delayMs: milliseconds,
    jitterMs: milliseconds,
    bytesPerSecond: { type: 'number', minimum: 1 },
    lossRate: { type: 'number', minimum: 0, maximum: 0.9 },
    cut: { type: 'boolean' },
    stalled: { type: 'boolean' },
    flap: {
      type: 'object',
      additionalProperties: false,
      required: ['downMs', 'upMs'],
      properties: { downMs: { ...milliseconds, minimum: 1 }, upMs: { ...milliseconds, minimum: 1 } },
    },
  },
} as const
const listOf = (properties: Record<string, unknown>) => ({
  type: 'array',
  items: { type: 'object', additionalProperties: false, required: Object.keys(properties), properties },
})

const statuses: Readonly<Record<string, number>> = { usage: 400, permission: 403 }

function createControl(proxy: FaultProxy, { portsFile }: FaultProxyHome, dir: string): FastifyInstance {
  const ajv = { customOptions: { removeAdditional: false, coerceTypes: false } } as const
  const server = Fastify({ forceCloseConnections: true, bodyLimit: 4 * 1024 * 1024, ajv })
  server.setErrorHandler((error, _request, reply) => {
    const status = (error as { statusCode?: number }).statusCode
    const isInput = status !== undefined && status < 500
    const failure = isInput ? { code: 'bad_input', message: (error as Error).message } : toMupibError(error).toJSON()
    return reply.status(isInput ? status : (statuses[String(failure.code)] ?? 500)).send({ error: failure })
  })
  server.addHook('onRequest', async request => checkSource(request))
  server.get('/status', () => {
    const links = proxy.links()
    const isRuled = (link: (typeof links)[number]): boolean => Object.keys(link.rules).length > 0
    return {
      name: 'relay',
      links: links.length,
      ruled: links.filter(isRuled).length,
      connections: links.reduce((sum, link) => sum + link.connections, 0) / 2,
    }
  })
  server.get('/links', () => proxy.links())
  server.put<{ Body: LinkRule[] }>('/links', { schema: { body: listOf({ ...direction, rules }) } }, request => {
    proxy.set(request.body)
    return {}
  })
  const properties = {
    ends: listOf(direction),
    keepsCuts: { type: 'boolean' },
    begins: listOf({ ...direction, rules }),
  }
  const change = { type: 'object', additionalProperties: false, properties }
  server.post<{ Body: LinkChange }>('/faults', { schema: { body: change } }, request => {
    changeLinks(dir, proxy, request.body)
    return proxy.links()
  })
  const names = { type: 'array', maxItems: 1_000, items: { type: 'string' } }
  server.put<{ Body: string[] }>('/validators', { schema: { body: names } }, async request => {
    await proxy.join(request.body, readLinkPorts(portsFile))
    writeJson(portsFile, proxy.ports())
    changeLinks(dir, proxy, {})
    return {}
  })
  server.delete('/links', () => {
    changeLinks(dir, proxy, { ends: proxy.links() })
    return {}
  })
  server.post<{ Body: { pairs?: Direction[] } }>(
    '/reset',
    { schema: { body: { type: 'object', additionalProperties: false, properties: { pairs: listOf(direction) } } } },
    request => ({ connections: proxy.reset(request.body.pairs) }),
  )
  return server
}

/** Runs the fault proxy of a network until SIGINT or SIGTERM. Throws why it could not start or go on. */
export async function serveFaultProxy(folder: string, progress: (line: string) => void): Promise<void> {
  const home = openFaultProxyHome(folder)
  const dir = path.dirname(home.peersFile)
  const proxy = await FaultProxy.start({
    validators: home.validators,
    ports: readLinkPorts(home.portsFile),
    addressOf: validator => addressIn(home.peersFile, validator),
    geography: () => (networkExists(dir) ? openNetwork(dir).names.geography : undefined),
    // in a simulated world, this follows from the seed
    random: systemRandom,
  })
  try {
    writeJson(home.portsFile, proxy.ports())
    changeLinks(dir, proxy, {})
    const failed = new Promise<never>(() => {})
    const service = { server: createControl(proxy, home, dir), peerId: '', failed, close: async () => {} }
    await runService(service, home, http => progress(`the relay answers at ${http}; Ctrl-C stops it`))
  } finally {
    await proxy.close()
  }
}
