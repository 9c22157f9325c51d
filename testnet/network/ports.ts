// Ports of a local network: chosen by the system unless a base port is given, which is checked before anything starts.
import * as net from 'node:net'
import * as path from 'node:path'
import { readJson, statOf } from '../../cli/shared/files.ts'
import type { RunInfo } from '../../cli/shared/run-file.ts'
import { MupibError } from '../../proto/errors.ts'
import { type Actor, editConfig, type NetworkFiles, peersFileBehindRelay, portsFileOf, writeJson } from './folders.ts'
import type { LinkPorts } from './relay/relay.ts'

/** Ports of one process: for other nodes (validators only), for HTTP, and for links (the relay only). 0 lets the system choose. */
export interface Ports {
  readonly node: number
  readonly http: number
  readonly links?: LinkPorts
}

/** The ports of a relay's links as it keeps them; none if it never ran. */
export const readLinkPorts = (file: string): LinkPorts =>
  statOf(file) === undefined ? {} : (readJson(file, 'bad_config') as LinkPorts)

/** Ports of each process by name: two for each validator, then one for each of the others; the relay has one more for each direction. */
export function portsFrom(network: NetworkFiles, basePort: number | undefined): ReadonlyMap<string, Ports> {
  let next = basePort ?? 0
  const take = (): number => (basePort === undefined ? 0 : next++)
  return new Map(
    network.actors.map(actor => {
      const ports = { node: actor.kind === 'validator' ? take() : 0, http: take() }
      return [actor.name, actor.kind === 'relay' ? { ...ports, links: linkPorts(network, take) } : ports]
    }),
  )
}

function linkPorts({ validators }: NetworkFiles, take: () => number): LinkPorts {
  const portsOf = (from: string): [string, number][] =>
    validators.filter(({ name }) => name !== from).map(({ name }) => [name, take()])
  return Object.fromEntries(validators.map(({ name }) => [name, Object.fromEntries(portsOf(name))]))
}

function tryPort(port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const server = net.createServer()
    server.once('error', reject)
    server.listen({ port, host: '127.0.0.1', exclusive: true }, () => server.close(() => resolve()))
  })
}

/** Throws `port_taken` naming the first port of the range that something else listens on, `permission` if it may not be used. */
export async function checkPorts(ports: ReadonlyMap<string, Ports>): Promise<void> {
  for (const [name, { node, http, links }] of ports) {
    const linked = Object.values(links ?? {}).flatMap(to => Object.values(to))
    for (const port of [node, http, ...linked].filter(candidate => candidate !== 0)) {
      if (port > 65_535)
        throw new MupibError('usage', `${name} would get port ${port}`, { hint: 'choose a lower --base-port' })
      try {
        await tryPort(port)
      } catch (error) {
        const code = error instanceof Error && 'code' in error ? error.code : undefined
        if (code === 'EACCES')
          throw new MupibError('permission', `port ${port} may not be used by this user`, {
            hint: 'choose a --base-port above 1023',
            cause: error,
          })
        throw new MupibError('port_taken', `port ${port}, meant for ${name}, is taken`, {
          hint: 'choose another --base-port, or leave it out to let the system choose',
          port,
          cause: error,
        })
      }
    }
  }
}

/** Where a process listens, as its config.json says it. */
export interface Listening {
  readonly listen?: readonly string[]
  readonly http: { readonly host: string; readonly port: number }
}

const tcpPort = /(?<=\/tcp\/)\d+/

function portsOf(actor: Actor): Ports {
  const { listen, http } = readJson(actor.configFile, 'bad_config') as Listening
  const links = actor.kind === 'relay' ? { links: readLinkPorts(portsFileOf(actor)) } : {}
  return { node: Number(listen?.[0]?.match(tcpPort)?.[0] ?? 0), http: http.port, ...links }
}

/** Keeps the ports that a process was given, so that a restart has them again. */
export function keepPorts(actor: Actor, run: RunInfo): void {
  const listen = run.multiaddrs.map(multiaddr => multiaddr.replace(/\/p2p\/.*$/, ''))
  editConfig<Listening>(actor.configFile, ({ http }) => ({
    ...(actor.kind === 'validator' && { listen }),
    http: { ...http, port: Number(new URL(run.http).port) },
  }))
}

function writePorts(network: NetworkFiles, ports: ReadonlyMap<string, Ports>): void {
  // A copy of this network may be what listens at the old addresses. Its processes have the same keys.
  const behindRelay = network.relay ? network.validators.map(({ name }) => peersFileBehindRelay(name)) : []
  for (const file of [network.peersFile, ...behindRelay]) writeJson(path.resolve(network.dir, file), {})
  const services = Object.entries(readJson(network.servicesFile, 'bad_config') as object)
  writeJson(network.servicesFile, Object.fromEntries(services.filter(([name]) => !ports.has(name))))
  for (const actor of network.actors) {
    const { node, http: port, links } = ports.get(actor.name)!
    editConfig<Listening>(actor.configFile, ({ listen, http }) => ({
      http: { ...http, port },
      ...(listen && { listen: listen.map(address => address.replace(tcpPort, String(node))) }),
    }))
    if (links) writeJson(portsFileOf(actor), links)
  }
}

/**
 * Gives a stopped network other ports if a base port is given, or if one of its own is taken: the system hands them to
 * other programs while it is down. Throws `port_taken` (only with a base port) and `permission`.
 */
export async function renewPorts(
  network: NetworkFiles,
  basePort: number | undefined,
  progress: (line: string) => void,
): Promise<void> {
  if (basePort === undefined)
    try {
      return await checkPorts(new Map(network.actors.map(actor => [actor.name, portsOf(actor)])))
    } catch (error) {
      if (!(error instanceof MupibError) || error.code !== 'port_taken') throw error
      progress(`${error.message}: the system chooses new ports`)
    }
  const ports = portsFrom(network, basePort)
  await checkPorts(ports)
  writePorts(network, ports)
}
