// TLS for our HTTP services: a certificate and its key from files, read again on SIGHUP.
import { createPrivateKey, X509Certificate } from 'node:crypto'
import type { Server as HttpServer } from 'node:http'
import type { Socket } from 'node:net'
import { createSecureContext, createServer, type Server } from 'node:tls'
import { MupibError } from '../../../proto/errors.ts'
import { connectionsMax } from '../runtime/connections-max.ts'
import { readTextFile } from '../runtime/network-files.ts'

/** Paths of two PEM files: the server's certificate followed by its chain, and its private key. */
export interface TlsFiles {
  readonly cert: string
  readonly key: string
}

/** Where a server reports what its operator should know. A pino logger fits. */
export interface ServerLog {
  info(fields: { readonly event: string }, message: string): void
  warn(fields: { readonly event: string }, message: string): void
}

/** The contents of the files. */
interface TlsPair {
  readonly cert: string
  readonly key: string
}

/** A standby listens anew when it takes over, and a failed renewal must not end it then. */
const lastUsable = new WeakMap<TlsFiles, TlsPair>()

/** Says why clients refuse a certificate at this time; undefined if they do not. */
function dateFaultOf({ cert }: TlsPair): string | undefined {
  const { validFrom, validTo } = new X509Certificate(cert)
  if (Date.now() > Date.parse(validTo)) return `expired on ${validTo}`
  return Date.now() < Date.parse(validFrom) ? `is not valid before ${validFrom}` : undefined
}

/**
 * Returns the contents of the files, as Node's servers take them. A service may start with a certificate that is out
 * of date, but not change to one. Throws `bad_config` or `permission`.
 */
export function readTls(files: TlsFiles): TlsPair {
  const pair = { cert: readTextFile(files.cert, 'the TLS certificate'), key: readTextFile(files.key, 'the TLS key') }
  try {
    // Node takes an empty file for a missing option, and would then fail every handshake.
    if (!pair.cert || !pair.key) throw new Error('a file is empty')
    createSecureContext(pair)
    // OpenSSL keeps a pair for each algorithm, so it compares no key with a certificate of another algorithm.
    if (!new X509Certificate(pair.cert).checkPrivateKey(createPrivateKey(pair.key)))
      throw new Error('the key belongs to another certificate')
  } catch (cause) {
    const reason = (cause as Error).message
    throw new MupibError('bad_config', `${files.cert} and ${files.key} are no TLS certificate and its key: ${reason}`, {
      hint: 'both must be PEM files, and the key must not be encrypted',
      cause,
    })
  }
  const last = lastUsable.get(files)
  const fault = last && last.cert !== pair.cert && dateFaultOf(pair)
  if (fault) throw new MupibError('bad_config', `${files.cert} ${fault}`)
  lastUsable.set(files, pair)
  return pair
}

/** Returns when the certificate in use runs out, in milliseconds since 1970; undefined if none has been read yet. */
export function tlsExpiryOf(files: TlsFiles): number | undefined {
  const pair = lastUsable.get(files)
  return pair && Date.parse(new X509Certificate(pair.cert).validTo)
}

const warnNotReloaded = (log: ServerLog, error: unknown): void =>
  log.warn({ event: 'tls_not_reloaded' }, `the old certificate stays in use: ${(error as Error).message}`)

/** Throws like `readTls`, unless the files were usable earlier in this process. */
function readTlsOrLast(files: TlsFiles, log: ServerLog): TlsPair {
  try {
    return readTls(files)
  } catch (error) {
    const last = lastUsable.get(files)
    if (!last) throw error
    warnNotReloaded(log, error)
    return last
  }
}

/**
 * Has a TLS or HTTPS server read its files again on every SIGHUP, until it closes. Open connections go on. If the new
 * files are unusable, the server warns and keeps the certificate that it has. Also warns, now and after each SIGHUP,
 * if the certificate in use is out of date.
 */
export function reloadOnHangUp(server: Server, files: TlsFiles, log: ServerLog): void {
  const warnIfOutOfDate = (): void => {
    const pair = lastUsable.get(files)
    const fault = pair && dateFaultOf(pair)
    if (fault) log.warn({ event: 'tls_out_of_date' }, `clients refuse the TLS certificate in use: it ${fault}`)
  }
  const reload = (): void => {
    try {
      server.setSecureContext(readTls(files))
      log.info({ event: 'tls_reloaded' }, `read ${files.cert} again`)
    } catch (error) {
      warnNotReloaded(log, error)
    }
    warnIfOutOfDate()
  }
  warnIfOutOfDate()
  process.on('SIGHUP', reload)
  server.once('close', () => process.off('SIGHUP', reload))
}

/**
 * Keeps SIGHUP from ending a process with TLS while it does not listen: during its start, or a takeover. systemd would
 * take that for a good end, and not restart it. The server reads the renewed files when it begins to listen.
 */
export function outliveHangUp(files: TlsFiles | undefined): void {
  if (files) process.on('SIGHUP', () => {})
}

const handshakeLimitMs = 10_000

/**
 * Creates a TLS server that hands each connection to `plain` after its handshake, so that all limits of `plain` apply.
 * When too many handshakes are unfinished, it ends the oldest. Throws like `readTlsOrLast`.
 */
export function createTlsFront(
  plain: HttpServer,
  files: TlsFiles,
  log: ServerLog,
): { readonly front: Server; close(): Promise<void> } {
  const front = createServer({
    ...readTlsOrLast(files, log),
    handshakeTimeout: handshakeLimitMs,
    ALPNProtocols: ['http/1.1'],
  })
  const most = Math.ceil(connectionsMax() / 4)
  const open = new Set<Socket>()
  const handshaking = new Map<string, Socket>()
  const endsOf = (socket: Socket): string => `${socket.remoteAddress} ${socket.remotePort} ${socket.localAddress}`
  front.on('connection', (socket: Socket) => {
    const ends = endsOf(socket)
    open.add(socket)
    handshaking.set(ends, socket)
    socket.once('close', () => {
      open.delete(socket)
      if (handshaking.get(ends) === socket) handshaking.delete(ends)
    })
    const [oldest] = handshaking
    if (!oldest || handshaking.size <= most) return
    handshaking.delete(oldest[0])
    oldest[1].destroy()
  })
  // Node only reports a handshake that has timed out, and leaves its connection open.
  front.on('tlsClientError', (_error, socket) => socket.destroy())
  front.on('secureConnection', socket => {
    handshaking.delete(endsOf(socket))
    plain.emit('connection', socket.setNoDelay())
  })
  const close = (): Promise<void> =>
    new Promise(resolve => {
      front.close(() => resolve())
      for (const socket of open) socket.destroy()
    })
  return { front, close }
}
