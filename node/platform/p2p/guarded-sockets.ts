// Limits on a TCP connection below Noise, where its peer may still be a stranger.
//
// A peer that sends byte by byte is cut off. Once 256 handshakes are unfinished, a new connection replaces the oldest
// one from an address that has more of them, or is refused.
//
// Limit: Handshakes are open to strangers, and a flood of them keeps a validator busy. A stranger can also keep out new
// connections from its own address, and from everywhere if it has 256 addresses. Only a firewall prevents this.
import type { Socket } from 'node:net'
import type { MultiaddrConnection } from '@libp2p/interface'
import { networkLimits } from './limits.ts'
import { limitNegotiation } from './negotiation.ts'
import { reusePacketsOf } from './packet-pool.ts'
import { requireParts } from './private-parts.ts'

/** What a connection of libp2p 3 has beyond its interface. */
interface Reading {
  readonly socket: Socket
  onData(chunk: { readonly byteLength: number }): void
}

const admitted = new WeakSet<MultiaddrConnection>()

/** Lets a connection send more than a handshake. */
export function admitSocket(connection: MultiaddrConnection): void {
  admitted.add(connection)
}

/**
 * Cuts a connection unless the returned function is called now and then. A socket's own timeout also starts again with
 * every write, and a validator never stops writing.
 */
function limitSilence(connection: MultiaddrConnection): () => void {
  let heardAt = performance.now()
  let timer: NodeJS.Timeout
  const look = (): void => {
    const leftMs = heardAt + networkLimits.socketSilenceMs - performance.now()
    if (leftMs > 0) timer = setTimeout(look, Math.ceil(leftMs)).unref()
    else connection.abort(new Error('the peer is silent'))
  }
  look()
  connection.addEventListener('close', () => clearTimeout(timer))
  return () => {
    heardAt = performance.now()
  }
}

/**
 * Limits what a new connection may send. Noise parses a key of any length, and decodes all that follows a handshake
 * before anybody is asked who the peer is: ten strangers took five seconds in that way.
 *
 * Also, libp2p keeps each read as a buffer of its own, and needs half a second to take a packet out of 40,000 of them.
 * So a peer whose reads stay smaller than any packet is cut off.
 */
export function guardSocket(connection: MultiaddrConnection): void {
  requireParts('@libp2p/tcp', connection, ['onData', 'socket.writableLength'])
  limitNegotiation(connection, networkLimits.handshakeBytes)
  const reading = connection as unknown as Reading
  reusePacketsOf(reading.socket)
  const onData = reading.onData.bind(reading)
  let shortBy = 0
  let early = 0
  const heard = limitSilence(connection)
  reading.onData = chunk => {
    heard()
    if (!admitted.has(connection)) early += chunk.byteLength
    if (early > networkLimits.handshakeBytes) return connection.abort(new Error('a handshake without an end'))
    shortBy = Math.max(0, shortBy + networkLimits.readBytesLeast - chunk.byteLength)
    if (shortBy > networkLimits.readBytesShort) connection.abort(new Error('the peer sends byte by byte'))
    else onData(chunk)
  }
  // When the peer closes its half, libp2p forgets the connection and its timeout. Node would wait for ever for the peer
  // to read the rest.
  connection.addEventListener('close', () => {
    if (reading.socket.writableLength > 0) reading.socket.destroy()
  })
}

/**
 * The inbound connections whose peer is not known yet. libp2p refuses new ones when there are too many, so silent ones
 * would keep everybody out. Here a new one takes the place of the oldest from an address that has more. It takes no
 * other's: clients that all reconnect at once would break off each other's handshakes for ever.
 */
export class Strangers {
  readonly #addresses = new Map<MultiaddrConnection, string | undefined>()
  readonly #most: number

  constructor(most: number) {
    this.#most = most
  }

  add(connection: MultiaddrConnection): void {
    const own = connection.remoteAddr.getComponents()[0]?.value
    this.#addresses.set(connection, own)
    connection.addEventListener('close', () => this.delete(connection))
    if (this.#addresses.size <= this.#most) return
    const byAddress = new Map<string | undefined, MultiaddrConnection[]>()
    for (const [each, address] of this.#addresses) {
      const same = byAddress.get(address)
      if (same) same.push(each)
      else byAddress.set(address, [each])
    }
    const busiest = [...byAddress.values()].reduce((most, some) => (some.length > most.length ? some : most))
    const loser = busiest.length > byAddress.get(own)!.length ? busiest[0]! : connection
    loser.abort(new Error('too many strangers'))
  }

  delete(connection: MultiaddrConnection): void {
    this.#addresses.delete(connection)
  }
}
