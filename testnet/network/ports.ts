// Ports of a local network: reserved, or from a given base port on, and checked before anything starts.
import * as path from 'node:path'
import { readJson, statOf } from '../../node/platform/runtime/files.ts'
import type { RunInfo } from '../../node/platform/runtime/run-file.ts'
import { MupibError } from '../../proto/errors.ts'
import type { LinkPorts } from './fault-proxy/proxy.ts'
import { directionsOf } from './fault-proxy/rules.ts'
import { type Actor, editConfig, type NetworkFiles, peersFileBehindProxy, portsFileOf, writeJson } from './folders.ts'
import { holdPort } from './hold-port.ts'
import { releasePorts, reserveAgain, reservePorts } from './port-blocks.ts'

/** Ports of one process: for other nodes (validators only), for HTTP, and for links (the fault proxy only). 0 lets the system choose. */
export interface Ports {
  readonly node: number
  readonly http: number
  readonly links?: LinkPorts
}

export type NetworkPorts = ReadonlyMap<string, Ports>

/** The ports of a fault proxy's links as it keeps them; none if it never ran. */
export const readLinkPorts = (file: string): LinkPorts =>
  statOf(file) === undefined ? {} : (readJson(file, 'bad_config') as LinkPorts)

/**
 * Free ports of each process by name: two for each validator, then one for each of the others; the fault proxy has one more
 * for each direction. Throws `usage`, `port_taken` and `permission`.
 */
export async function choosePorts(network: NetworkFiles, basePort: number | undefined): Promise<NetworkPorts> {
  let count = 0
  const inOrder = portsFrom(network, () => (basePort ?? 0) + count++)
  if (basePort !== undefined) {
    await checkPorts(inOrder)
    return inOrder
  }
  const reserved = await reservePorts(network.dir, count)
  return portsFrom(network, () => reserved.shift()!)
}

function portsFrom(network: NetworkFiles, take: () => number): NetworkPorts {
  return new Map(
    network.actors.map(actor => {
      const ports = { node: actor.kind === 'validator' ? take() : 0, http: take() }
      return [actor.name, actor.kind === 'relay' ? { ...ports, links: linkPorts(network, take) } : ports]
    }),
  )
}

const listOf = ({ node, http, links = {} }: Ports): number[] =>
  [node, http, ...Object.values(links).flatMap(to => Object.values(to))].filter(port => port !== 0)

function linkPorts({ validators }: NetworkFiles, take: (from: string, to: string) => number): LinkPorts {
  const portsOf = (from: string): [string, number][] =>
    validators.filter(({ name }) => name !== from).map(({ name }) => [name, take(from, name)])
  return Object.fromEntries(validators.map(({ name }) => [name, Object.fromEntries(portsOf(name))]))
}

/** Throws `port_taken` naming the first port of the range that something else listens on, `permission` if it may not be used. */
async function checkPorts(ports: NetworkPorts): Promise<void> {
  for (const [name, own] of ports) {
    for (const port of listOf(own)) {
      if (port > 65_535)
        throw new MupibError('usage', `${name} would get port ${port}`, { hint: 'choose a lower --base-port' })
      try {
        const server = await holdPort(port)
        server.close()
      } catch (error) {
        const code = error instanceof Error && 'code' in error ? error.code : undefined
        if (code === 'EACCES')
          throw new MupibError('permission', `port ${port} may not be used by this user`, {
            hint: 'choose a --base-port above 1023',
            cause: error,
          })
        throw new MupibError('port_taken', `port ${port}, meant for ${name}, is taken`, {
          hint: 'choose another --base-port, or leave it out to get free ports',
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

function writePorts(network: NetworkFiles, ports: NetworkPorts): void {
  // Clear the old addresses, because a copy of this network, with the same keys, may be listening on them.
  const behindProxy = network.relay ? network.validators.map(({ name }) => peersFileBehindProxy(name)) : []
  for (const file of [network.peersFile, ...behindProxy]) writeJson(path.resolve(network.dir, file), {})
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
 * Gives a stopped network other ports if a base port is given, or if one of its own was taken while it was down.
 * Throws `usage`, `port_taken` and `permission`.
 */
export async function renewPorts(
  network: NetworkFiles,
  basePort: number | undefined,
  progress: (line: string) => void,
): Promise<void> {
  if (basePort === undefined)
    try {
      const kept = new Map(network.actors.map(actor => [actor.name, portsOf(actor)]))
      if (await reserveAgain(network.dir, [...kept.values()].flatMap(listOf))) return await checkPorts(kept)
      progress('its ports were given to somebody else: the network gets new ones')
    } catch (error) {
      if (!(error instanceof MupibError) || error.code !== 'port_taken') throw error
      progress(`${error.message}: the network gets new ports`)
    }
  releasePorts(network.dir)
  writePorts(network, await choosePorts(network, basePort))
  editConfig(network.networkFile, () => ({ basePort }))
}

/** Returns ports for what joins a network: the first free ones from its base port on, if it has one. Throws `port_taken`. */
export async function morePorts({ dir, names, actors }: NetworkFiles, count: number): Promise<number[]> {
  if (names.basePort === undefined) return reservePorts(dir, count)
  // A process that is down keeps its ports, although nobody listens on them.
  const made = actors.filter(({ kind, configFile }) => kind !== 'client' && statOf(configFile))
  const used = new Set(made.map(portsOf).flatMap(listOf))
  const ports: number[] = []
  for (let port = names.basePort; ports.length < count; port++) {
    if (port > 65_535)
      throw new MupibError('port_taken', `too few ports are free from ${names.basePort} on`, {
        hint: 'start the network with a lower --base-port',
      })
    if (!used.has(port) && (await holdPort(port).catch(() => undefined))?.close()) ports.push(port)
  }
  return ports
}

/** Gives each link that has no port yet one in the fault proxy's file. */
export async function addLinkPorts(network: NetworkFiles, relay: Actor): Promise<void> {
  const kept = readLinkPorts(portsFileOf(relay))
  const lacking = directionsOf(network.names.validators).filter(({ from, to }) => !kept[from]?.[to])
  const ports = await morePorts(network, lacking.length)
  writeJson(
    portsFileOf(relay),
    linkPorts(network, (from, to) => kept[from]?.[to] || ports.shift()!),
  )
}
