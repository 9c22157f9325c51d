// The files that tell the processes of a local network where its validators and standbys are.
import * as path from 'node:path'
import { readJson } from '../../node/platform/runtime/files.ts'
import { readIdentity } from '../../node/platform/runtime/network-files.ts'
import { peerIdOf } from '../../proto/crypto/peer-id.ts'
import { type Actor, type NetworkFiles, peersFileBehindProxy, portsFileOf, writeJson } from './folders.ts'
import { type Listening, readLinkPorts } from './ports.ts'

function addressesOf({ configFile, keyFile }: Actor): string[] {
  const { listen = [] } = readJson(configFile, 'bad_config') as Listening
  return listen.map(address => `${address}/p2p/${peerIdOf(readIdentity(keyFile).key.publicKey)}`)
}

/** Returns a peer's address with the fault proxy's port in place of its own. */
const proxiedAddress = (own: string, port: number): string =>
  `/ip4/127.0.0.1/tcp/${port}${/\/p2p\/.*$/.exec(own)?.[0] ?? ''}`

/**
 * Writes the nodes' addresses to peers.json. If there is a fault proxy, each node also gets an address book with the fault proxy's
 * ports.
 */
export function introduceValidators(network: NetworkFiles): void {
  const addresses = network.validators.map(actor => [actor.name, addressesOf(actor)] as const)
  writeJson(network.peersFile, Object.fromEntries(addresses))
  if (!network.relay) return
  const ports = readLinkPorts(portsFileOf(network.relay))
  for (const { name } of network.validators) {
    const proxied = addresses
      .filter(([to]) => to !== name)
      .map(([to, own]) => [to, own.slice(0, 1).map(address => proxiedAddress(address, ports[name]![to]!))])
    writeJson(path.join(network.dir, peersFileBehindProxy(name)), Object.fromEntries(proxied))
  }
}
