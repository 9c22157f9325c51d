// Notices WebSockets on paths with a price. Node gives such a request to the listeners of a server's event `upgrade`, and
// never to middleware. A paywall does not know its server, so this watches every server of the process.
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { IncomingMessage } from 'node:http'
import type { Server } from 'node:net'

/** Calls `onUpgrade` for each upgrade, until the signal aborts. It changes nothing about who serves the request. */
export function watchUpgrades(onUpgrade: (request: IncomingMessage) => void, signal: AbortSignal): void {
  const watched = new WeakSet<Server>()
  const onConnection = (message: unknown): void => {
    const { server } = (message as { socket: { server?: Server } }).socket
    if (!server || watched.has(server) || server.listenerCount('upgrade') === 0) return
    watched.add(server)
    // A listener of our own would keep Node from serving upgrades as plain requests once the application has removed its own.
    const emit = server.emit.bind(server) as (event: string, ...given: unknown[]) => boolean
    server.emit = (event: string, ...given: unknown[]) => {
      if (event === 'upgrade' && !signal.aborted) onUpgrade(given[0] as IncomingMessage)
      return emit(event, ...given)
    }
  }
  subscribe('net.server.socket', onConnection)
  signal.addEventListener('abort', () => unsubscribe('net.server.socket', onConnection))
}
