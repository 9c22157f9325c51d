// Decides from a request's headers, before its body is read, who may call a service and how much.
//
// Limit: When an eavesdropper replays a user's request, the copy counts against that user's share of a service. If the
// request is a vendor's, a bank's or an auditor's, only one copy counts against its signer. One more copy can count
// after the service restarts, or after 512 other parties have called. An eavesdropper whose copies arrive first can
// have the originals refused; only TLS prevents that.
import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import type { FastifyReply, FastifyRequest } from 'fastify'
import { bytesEqual } from '../../../proto/bytes.ts'
import type { Certificate } from '../../../proto/certificates.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { Role } from '../../../proto/records.ts'
import { parseBounded } from '../runtime/bounded-json.ts'
import { connectionsMax } from '../runtime/connections-max.ts'
import { createLru } from '../runtime/lru.ts'
import { KeyedMutex } from '../runtime/mutex.ts'
import { FairQueue } from './fair-queue.ts'
import type { CertificateChecks, Identity } from './identity.ts'
import { machineSpeed } from './machine-speed.ts'
import { Quota, SharedClock, Stopwatch } from './shares.ts'
import { announcedBytes, checkBody, isSigned, type ReceivedRequest, readRequest, verifyRequest } from './signed-http.ts'

/**
 * Who may call a route: parties with certain roles, the service's own operator (who has its key), or anybody, signed
 * or not.
 */
export type Access = readonly (Role | 'self')[] | 'anyone'

/** Runs the part of a request that reads, after its waits: see `scan`. */
export type InTurn = <T>(read: () => Promise<T>) => Promise<T>

declare module 'fastify' {
  interface FastifyContextConfig {
    access?: Access
    /** Returns what a request costs besides its bytes, in signature checks. Needed for work after a wait, which is not timed. */
    cost?: (body: unknown, caller: Certificate) => number
    /** Its cost depends on what is stored. Each caller runs one such request at a time, and pays for its duration, so it must not wait for others. */
    isScan?: boolean
    /** Returns whether the caller only winds up old business of its own key. It is then served although its root has ended. */
    outlivesRoot?: (request: FastifyRequest, caller: Certificate) => boolean
  }
  interface FastifyInstance {
    /** Runs a part of a request as a scan, for a route that also waits. Throws `stopped` if its caller has hung up. */
    scan<T>(request: FastifyRequest, run: () => Promise<T>): Promise<T>
  }
  interface FastifyRequest {
    /** Who signed the request; undefined if nobody did and the route is for anybody. */
    caller: Certificate | undefined
    signed: ReceivedRequest | undefined
    /** It is no user's, and may have come before. Anybody can repeat a recorded request, so it must take nothing that its signer needs. */
    isCopy: boolean
  }
}

/** What all callers of a service share. Work is counted in signature checks, and shared in parts of one core. */
const capacity = {
  /** For banks, auditors, tills and the operator. */
  cores: 1,
  /** For users, who are many. With a whole core they would leave a till no time to contest their closes. */
  usersCores: 1 / 2,
  /** For unsigned and refused requests. They share it by address, and one person can have thousands. */
  strangersCores: 1 / 2,
  /** For copies, which an honest caller sends only after a broken connection. */
  copiesCores: 1 / 5,
  /** Time over which bursts are averaged. Nobody can occupy a service for longer. */
  workMemoryMs: 1_000,
  /** Bytes of request bodies in memory. */
  bodyBytes: 32 * 1024 * 1024,
} as const

/** What a caller gets from a reserve, even if others have taken all that they can. */
const modest = { requests: 8, bodyBytes: 64 * 1024 } as const

/** Bytes of long replies that one caller may leave unread, and from what size on a reply counts as long. */
const unreadBytes = { most: 16 * 1024 * 1024, least: 16 * 1024 } as const

/**
 * Returns the basic cost of a request: checking it, signing the reply, and reading its body. An unknown certificate
 * costs more to refuse.
 */
const costOf = (bodyBytes: number): number => 6 + bodyBytes / 1024
export const refusalCost = 15
/** Encoding and signing a long reply. */
const replyCostPerByte = 1 / 4_096

/**
 * Elements and fields in a body. If all are fields with different names, each takes 3 µs, and nobody else is served
 * meanwhile. A megabyte of payments has fewer than 30,000; the operator submits more.
 */
const bodyValuesMax = { party: 2 ** 15, operator: 2 ** 17 } as const

/** When to try again, in milliseconds; what is in use now may be free by then. */
const retryAfterMs = 1_000

const tooMuch = (what: string): MupibError =>
  new MupibError('rate_limited', `the caller has too many ${what} here`, {
    hint: `try again in ${retryAfterMs / 1000} s`,
    retryAfterMs,
  })

const hungUp = (): MupibError => new MupibError('stopped', 'the caller hung up')

/** Returns a signal that aborts with `stopped` if the caller hangs up before it has its reply. */
export function hangUpOf({ raw }: FastifyReply): AbortSignal {
  if (raw.req.socket.destroyed) return AbortSignal.abort(hungUp())
  const ended = new AbortController()
  raw.once('close', () => raw.writableEnded || ended.abort(hungUp()))
  return ended.signal
}

/** Returns whose share a request takes. */
function nameOf({ caller, isCopy, ip }: FastifyRequest): string {
  if (!caller) return `address ${ip}`
  return isCopy ? `copy of ${caller.facts.fingerprint}` : caller.facts.fingerprint
}

interface OfCaller {
  /** When each request was signed, by its key, in the order in which they were added. */
  readonly times: Map<number, number>
  /** The latest such time that was forgotten. */
  forgotten: number
}

/** 52 bits tell the requests of one caller apart, and take half the memory of a digest. */
const keyOf = ({ digest }: ReceivedRequest): number => Number.parseInt(digest.slice(0, 13), 16)

/**
 * Remembers requests in bounded space. When in doubt it errs in one direction: a request that is as old as one that was
 * forgotten counts as known.
 */
class RequestMemory {
  /** By the caller's certificate. */
  readonly #callers
  readonly #ofCallerMax: number

  constructor(most: { readonly callers: number; readonly ofCaller: number }) {
    this.#callers = createLru<Digest, OfCaller>(most.callers)
    this.#ofCallerMax = most.ofCaller
  }

  /** Returns whether the request is certainly new. */
  add(request: ReceivedRequest): boolean {
    if (this.mayHold(request)) return false
    const { caller, time } = request.facts
    const own = this.#callers.get(caller) ?? { times: new Map<number, number>(), forgotten: -1 }
    this.#callers.set(caller, own)
    if (own.times.set(keyOf(request), time).size <= this.#ofCallerMax) return true
    const [oldest, signedAt] = own.times.entries().next().value!
    own.times.delete(oldest)
    own.forgotten = Math.max(own.forgotten, signedAt)
    return true
  }

  /** Returns whether a request was added, or is as old as one that is forgotten. */
  mayHold(request: ReceivedRequest): boolean {
    const { caller, time } = request.facts
    const own = this.#callers.get(caller)
    return own !== undefined && (own.times.has(keyOf(request)) || time <= own.forgotten)
  }
}

/** Open requests, and the bytes of their bodies. */
interface Room {
  readonly requests: Quota
  readonly bodyBytes: Quota
}

/** Most open requests are long polls. Their connections are protected, so all rooms together must leave some for new ones. */
const createRoom = (part: number): Room => ({
  requests: new Quota((part * connectionsMax()) / 2, modest.requests),
  bodyBytes: new Quota(part * capacity.bodyBytes, modest.bodyBytes),
})

export class RequestAdmission {
  readonly #identity: Identity
  readonly #checks: CertificateChecks
  readonly #protect: (socket: FastifyRequest['socket']) => () => void
  readonly #checksPerSecond = machineSpeed.checksPerSecond()
  readonly #usersWork = this.#queueFor(capacity.usersCores)
  readonly #work = this.#queueFor(capacity.cores)
  readonly #strangersWork = this.#queueFor(capacity.strangersCores)
  readonly #copiesWork = this.#queueFor(capacity.copiesCores)
  readonly #room = createRoom(1)
  /** Closed to users, who could otherwise keep a till out. Others use it when they get no more of the first. */
  readonly #spareRoom = createRoom(1 / 8)
  readonly #copiesRoom = createRoom(1 / 16)
  readonly #unread = new Map<string, Map<Socket, number>>()
  readonly #scanClock = new SharedClock()
  readonly #stopwatch = new Stopwatch()
  /** Units that each request has paid in advance and not used yet. */
  readonly #paid = new WeakMap<FastifyRequest, number>()
  readonly #copies = new KeyedMutex<string>()
  /** Their senders have given them up. A recorded one must not be accepted after all, once there is enough money. */
  readonly #refusals = new RequestMemory({ callers: 4_096, ofCaller: 256 })
  /** A till can have 1,024 calls on their way, and they arrive in any order. */
  readonly #seen = new RequestMemory({ callers: 512, ofCaller: 2_048 })
  readonly #handlers = new WeakMap<FastifyRequest, Promise<unknown>>()
  readonly #scans = new KeyedMutex<string>()

  /** `protect` keeps a connection open when others are closed for new ones. */
  constructor(
    identity: Identity,
    checks: CertificateChecks,
    protect: (socket: FastifyRequest['socket']) => () => void,
  ) {
    this.#identity = identity
    this.#checks = checks
    this.#protect = protect
  }

  /**
   * Admits a request by its headers, once its caller is within its share of the work. Throws what `verifyRequest`
   * throws, and `not_found`, `wrong_role`, `too_large`, `rate_limited`.
   */
  async admit(request: FastifyRequest, reply: FastifyReply): Promise<void> {
    try {
      const bytes = announcedBytes(request.headers)
      const caller = this.#callerOf(request, bytes)
      request.caller = caller
      if (!caller) return await this.#turn(request, costOf(0))
      request.isCopy = this.#isCopy(caller, request.signed!)
      this.#hold(request, bytes, reply)
      await this.#turn(request, costOf(bytes))
    } catch (error) {
      // refusals cost work as well, and often nobody identifiable is to blame; requests for open pages from the same
      // address do not wait for them
      await this.#turn(request, refusalCost, request.caller ? nameOf(request) : `refused ${request.ip}`)
      throw error
    }
  }

  /**
   * Reads the body of an admitted request, checks it against its signature, and parses it in its caller's turn. Throws
   * `bad_signature`, `too_large`, `bad_input`.
   */
  async parse(request: FastifyRequest, payload: IncomingMessage): Promise<unknown> {
    const body = await readBody(request, payload)
    await this.#turn(request, 0)
    try {
      return parseBounded(body, bodyValuesMax[this.#isSelf(request.caller!) ? 'operator' : 'party'])
    } catch (error) {
      if (error instanceof MupibError) throw error
      throw new MupibError('bad_input', `the body is not JSON: ${(error as Error).message}`)
    }
  }

  /**
   * Runs a request's handler in its caller's turn. The caller's share stays taken until that ends, even if it hangs up.
   */
  handle<T>(request: FastifyRequest, handler: () => Promise<T>): Promise<T> {
    const { routeOptions, caller, body } = request
    const { cost, isScan, outlivesRoot } = routeOptions.config
    const run = async (): Promise<T> => {
      // its caller decides how long a request waits for its body or its turn, and may have been revoked meanwhile
      if (caller) this.#checks.checkAlive(caller)
      if (caller && !outlivesRoot?.(request, caller))
        this.#checks.checkRoot(caller, Date.now(), this.#identity.certificate)
      return handler()
    }
    const handled = this.#unlessRefused(request, async () => {
      await this.#turn(request, (caller && cost?.(body, caller)) ?? 0)
      return isScan ? this.scan(request, run) : run()
    })
    this.#handlers.set(request, handled)
    return handled
  }

  /** Runs copies of a request one after the other: the second may have been admitted before the first was refused. */
  #unlessRefused<T>({ method, caller, signed }: FastifyRequest, run: () => Promise<T>): Promise<T> {
    if (method !== 'POST' || !caller || !signed) return run()
    return this.#copies.run(signed.digest, async () => {
      if (!this.#refusals.mayHold(signed)) return run()
      // an honest caller has missed the first reply; it signs again, and gets a full answer
      throw new MupibError('rate_limited', 'this very request may have been refused before', { retryAfterMs })
    })
  }

  /** Runs a scan after the caller's earlier ones. One that nobody waits for any more is left out. */
  scan<T>(request: FastifyRequest, run: () => Promise<T>): Promise<T> {
    const name = nameOf(request)
    // the books may take minutes, and their operator must be able to ask for the status or an account meanwhile
    const isOperator = request.caller !== undefined && !request.isCopy && this.#isSelf(request.caller)
    return this.#scans.run(isOperator ? `${name} ${request.routeOptions.url}` : name, async () => {
      if (request.raw.socket.destroyed) throw hungUp()
      await this.#turn(request, 0)
      this.#stopwatch.stop()
      const begun = this.#scanClock.change(1)
      try {
        return await run()
      } finally {
        this.#budgetOf(request).charge(name, this.#workIn(this.#scanClock.change(-1) - begun))
      }
    })
  }

  /**
   * Counts a reply until it is sent. If its caller has too much unread already, the oldest replies are lost: they may
   * answer copies that somebody else has sent, and a refusal would say that nothing has changed.
   */
  sending(request: FastifyRequest, { raw }: FastifyReply, bytes: number): void {
    const { socket } = request.raw
    if (bytes < unreadBytes.least) return
    const name = nameOf(request)
    this.#budgetOf(request).charge(name, bytes * replyCostPerByte)
    if (socket.destroyed) return
    const unread = this.#unread.get(name) ?? new Map<Socket, number>()
    let sum = [...unread.values()].reduce((total, each) => total + each, 0)
    for (const [earlier, earlierBytes] of unread) {
      if (sum < unreadBytes.most) break
      sum -= earlierBytes
      unread.delete(earlier)
      earlier.destroy()
    }
    this.#unread.set(name, unread.set(socket, bytes))
    raw.once('close', () => {
      if (unread.delete(socket) && unread.size === 0) this.#unread.delete(name)
    })
  }

  /** Notes that a request was refused, so that a copy of it is refused too. */
  refused({ method, caller, signed }: FastifyRequest): void {
    if (method === 'POST' && caller && signed) this.#refusals.add(signed)
  }

  /** Returns the caller, if allowed; undefined for an unsigned request that is open to anybody. */
  #callerOf(request: FastifyRequest, bytes: number): Certificate | undefined {
    const { method, url: path, headers, routeOptions } = request
    const { config, bodyLimit = 0 } = routeOptions
    const access = config.access ?? ['self']
    if (request.is404) {
      throw new MupibError('not_found', `no ${method} ${path} here`)
    }
    if (access === 'anyone' && !isSigned(headers)) {
      if (bytes > 0) throw new MupibError('bad_signature', 'a request with a body is signed')
      return undefined
    }
    // refusals are signed too, so that nobody in between can refuse in the service's name
    request.signed = readRequest(this.#identity.network, { method, path, headers })
    const caller = verifyRequest(
      this.#identity,
      this.#checks,
      request.signed,
      Date.now(),
      certificate => config.outlivesRoot?.(request, certificate) === true,
    )
    if (access !== 'anyone' && !access.includes(caller.role) && !(this.#isSelf(caller) && access.includes('self')))
      throw new MupibError('wrong_role', `a ${caller.role} may not ask this of ${this.#identity.certificate.name}`)
    if (bytes > bodyLimit) throw new MupibError('too_large', `${method} ${path} takes at most ${bodyLimit} bytes`)
    return caller
  }

  #isSelf({ facts }: Certificate): boolean {
    return bytesEqual(facts.publicKey, this.#identity.key.publicKey)
  }

  /** Notes a request, and returns whether it may have come before. A user would get a second share by repeating its own. */
  #isCopy({ role }: Certificate, signed: ReceivedRequest): boolean {
    return role !== 'user' && !this.#seen.add(signed)
  }

  #queueFor(cores: number): FairQueue {
    return new FairQueue(cores * this.#checksPerSecond, capacity.workMemoryMs)
  }

  #workIn(ms: number): number {
    return (ms * this.#checksPerSecond) / 1_000
  }

  #budgetOf({ caller, isCopy }: FastifyRequest): FairQueue {
    if (!caller) return this.#strangersWork
    if (isCopy) return this.#copiesWork
    return caller.role === 'user' ? this.#usersWork : this.#work
  }

  #roomsOf({ caller, isCopy }: FastifyRequest): Room[] {
    if (isCopy) return [this.#copiesRoom]
    return caller?.role === 'user' ? [this.#room] : [this.#room, this.#spareRoom]
  }

  /**
   * Waits for the caller's turn. Whoever floods the service waits for itself. What follows is timed, and charged if it
   * takes longer than was paid for: no estimate foresees every input.
   */
  async #turn(request: FastifyRequest, units: number, name = nameOf(request)): Promise<void> {
    const budget = this.#budgetOf(request)
    this.#stopwatch.stop()
    if (!budget.trySpend(name, units)) await waitIn(budget, name, units, request.raw.socket)
    const paid = (this.#paid.get(request) ?? 0) + units
    this.#stopwatch.start(ms => {
      // the budget has forgotten a part of the advance meanwhile
      const left = paid * Math.exp(-ms / capacity.workMemoryMs) - this.#workIn(ms)
      if (left < 0) budget.charge(name, -left)
      this.#paid.set(request, Math.max(0, left))
    })
  }

  /** Reserves part of the caller's share of requests and memory until the reply is sent and the handler has ended. */
  #hold(request: FastifyRequest, bytes: number, { raw }: FastifyReply): void {
    // its reply would never close
    if (raw.req.socket.destroyed) throw hungUp()
    const take = (what: keyof Room, amount: number): (() => void) | undefined => {
      for (const room of this.#roomsOf(request)) {
        const free = room[what].take(nameOf(request), amount)
        if (free) return free
      }
      return undefined
    }
    const endRequest = take('requests', 1)
    if (!endRequest) throw tooMuch('open requests')
    const freeBody = take('bodyBytes', bytes)
    if (!freeBody) {
      endRequest()
      throw tooMuch('bytes')
    }
    const unprotect = this.#protect(raw.req.socket)
    const release = (): void => {
      endRequest()
      freeBody()
    }
    raw.once('close', () => {
      unprotect()
      void Promise.resolve(this.#handlers.get(request)).then(release, release)
    })
  }
}

/** Waits until a caller has spent its units. Throws `stopped` if it hangs up before. */
function waitIn(budget: FairQueue, caller: string, units: number, socket: Socket): Promise<void> {
  return new Promise((resolve, reject) => {
    if (socket.destroyed) throw hungUp()
    const giveUp = (): void => {
      leave()
      reject(hungUp())
    }
    const leave = budget.join(caller, units, () => {
      socket.off('close', giveUp)
      resolve()
    })
    socket.once('close', giveUp)
  })
}

async function readBody(request: FastifyRequest, payload: IncomingMessage): Promise<Buffer> {
  const signed = request.signed!
  // the refusal of a body that the caller did not send must not pass for the answer to the one that it sent
  request.signed = undefined
  // allocated in one piece, so that a body arriving byte by byte takes no more than its length
  const body = Buffer.allocUnsafeSlow(signed.facts.bodyBytes)
  let length = 0
  // iterating over a stream takes several times as long
  payload.on('data', (chunk: Buffer) => {
    length += chunk.copy(body, length)
  })
  await new Promise((resolve, reject) => payload.once('end', resolve).once('error', reject))
  checkBody(signed, body.subarray(0, length))
  request.signed = signed
  return body
}
