// Refuses WebSockets on paths with a price. Node gives such a request to the listeners of a server's event `upgrade`, and
// never to middleware. A paywall does not know its server, so this watches every server of the process.
// Nor does an upgrade show a mount path, so `Mounts` learns that from ordinary requests.
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { IncomingMessage } from 'node:http'
import type { Server, Socket } from 'node:net'
import { splitTarget, withoutEmpty } from './paths.ts'

type IsPriced = (request: IncomingMessage) => boolean

const reason = 'This path is not free, and a WebSocket cannot be paid for. The seller can open it with a price of 0.\n'
const refusal = `HTTP/1.1 403 Forbidden\r\nConnection: close\r\nContent-Length: ${reason.length}\r\n\r\n${reason}`

const segmentsOf = (url = '/'): readonly string[] => withoutEmpty(splitTarget(url).path.split('/'))
const mountOf = (segments: readonly string[]): string => segments.map(each => `${each.toLowerCase()}/`).join('')
const serverOf = ({ socket }: IncomingMessage): unknown => (socket as { server?: unknown } | undefined)?.server

/** Until its first request, a paywall assumes a mount path of any of these numbers of segments. */
const assumedDepths = [0, 1, 2, 3, 4, 5, 6, 7, 8]
/** A mount path with a parameter has endless values. Beyond this many, the paywall counts as mounted at the root. */
const mountsMax = 256

/** Where a paywall is mounted, as far as its requests have shown. Before the first, it may be anywhere. */
export class Mounts {
  readonly #byServer = new Map<unknown, Set<string>>()
  readonly #depths = new Set<number>()

  note(request: IncomingMessage & { readonly originalUrl?: string }): void {
    const { url, originalUrl = url } = request
    const whole = url === originalUrl ? [] : segmentsOf(originalUrl)
    const mount = whole.length > 0 ? whole.slice(0, Math.max(0, whole.length - segmentsOf(url).length)) : whole
    const known = this.#byServer.getOrInsertComputed(serverOf(request), () => new Set())
    known.add(known.size < mountsMax ? mountOf(mount) : '')
    this.#depths.add(mount.length)
  }

  /** Returns what an upgrade's path may be below the mount path. Only its length counts, as it may have parameters. */
  pathsBelow({ url }: IncomingMessage): string[] {
    const segments = segmentsOf(url)
    const depths = this.#depths.size > 0 ? [...this.#depths] : assumedDepths
    return depths.filter(depth => depth <= segments.length).map(depth => `/${segments.slice(depth).join('/')}`)
  }

  /** Returns whether an ordinary request with this server and path is known to reach the paywall, or nothing is known. */
  covers(request: IncomingMessage): boolean {
    const path = mountOf(segmentsOf(request.url))
    const known = [...(this.#byServer.get(serverOf(request)) ?? [])]
    return this.#byServer.size === 0 || known.some(mount => path.startsWith(mount))
  }
}

const checksOf = new WeakMap<Server, Set<IsPriced>>()

function guard(server: Server): Set<IsPriced> {
  const checks = new Set<IsPriced>()
  checksOf.set(server, checks)
  // A listener of our own could not keep the request from the application's listeners.
  const emit = server.emit.bind(server) as (event: string, ...given: unknown[]) => boolean
  server.emit = (event: string, ...given: unknown[]) => {
    const [request, socket] = given as [IncomingMessage, Socket]
    if (event !== 'upgrade' || ![...checks].some(isPriced => isPriced(request))) return emit(event, ...given)
    socket.on('error', () => {}).end(refusal, () => socket.destroy())
    return true
  }
  return checks
}

/** Answers 403 to each upgrade that has a price. Once the signal aborts, it does so only on the servers that it knows. */
export function refuseUpgrades(isPriced: IsPriced, signal: AbortSignal): void {
  const onConnection = (message: unknown): void => {
    const { server } = (message as { socket: { server?: Server } }).socket
    if (server) (checksOf.get(server) ?? guard(server)).add(isPriced)
  }
  subscribe('net.server.socket', onConnection)
  signal.addEventListener('abort', () => unsubscribe('net.server.socket', onConnection))
}
