// Floods of records, garbage, requests and connections.

import * as net from 'node:net'
import { connectLedger } from '../../../../node/party/ledger-client/client.ts'
import { identityOf } from '../../../../node/party/party-home.ts'
import { signedCall } from '../../../../node/platform/http/client.ts'
import { exchange } from '../../../../node/platform/http/exchange.ts'
import { CertificateChecks } from '../../../../node/platform/http/identity.ts'
import type { WalletHome } from '../../../../node/wallet/home.ts'
import { toHex } from '../../../../proto/bytes.ts'
import { type Digest, sha256Hex, zeroDigest } from '../../../../proto/crypto/hash.ts'
import { randomSeed, signingKeyFromSeed } from '../../../../proto/crypto/keys.ts'
import { assert } from '../../../../proto/errors.ts'
import { type SignedRecord, signRecord, unnumbered } from '../../../../proto/records.ts'
import { type FloodBlock, FloodRecords, floodClient } from '../../../load/flood-records.ts'
import { genesisSigner, openGenesisClient, submitInBatch } from '../../../load/genesis-client.ts'
import { openUser } from '../../../load/network-client.ts'
import { trustingOf } from '../../../network/create.ts'
import { pause, repeating } from '../../../shared/waiting.ts'
import { floodsBy } from '../../file/actions.ts'
import type { Supervisor } from '../supervisor.ts'
import type { Begin, FaultContext } from './fault.ts'

/** The interval between a flood's batches, in milliseconds, and the most sends in flight at once. */
const feedEveryMs = 50
const underWayMax = 2_000

interface Flood {
  /** Sends the flood's item number `place`. Failures are expected. */
  send(place: number): Promise<unknown>
  close(): Promise<void>
}

const junk = (bytes: number): Uint8Array => Uint8Array.from({ length: bytes }, (_, at) => (at * 131) & 0xff)

/**
 * Floods with an admitted auditor's records. `forgeries` sends token blocks that are expensive to check. Otherwise,
 * tangled token blocks alternate with records that an auditor may not sign or, for `garbage`, with junk bytes.
 * A third of the token blocks travel in batches.
 */
async function floodOfRecords({ supervisor, random, recorder }: FaultContext, what: string): Promise<Flood> {
  const client = await openGenesisClient(supervisor.files, floodClient)
  const { ledger, key, heading } = client
  const records = new FloodRecords(supervisor.files)
  const waiting: FloodBlock[] = []
  const nextBlock = (): FloodBlock => {
    if (waiting.length === 0) waiting.push(...(what === 'forgeries' ? [records.expensive()] : records.tangle(random)))
    const signed = waiting.pop()!
    recorder.see({
      type: 'flooded',
      record: signed.digest,
      user: toHex(signed.record.user),
      number: signed.record.number,
    })
    return signed
  }
  const forbidden = (place: number): SignedRecord => {
    const head = { ...heading, number: 1, previous: zeroDigest }
    const reason = `flood ${place}`
    const signed = signRecord({ kind: 'revocation', ...head, certificate: heading.signer, reason }, key)
    return what === 'garbage' ? { ...signed, bytes: junk(signed.bytes.length) } : signed
  }
  const send = (place: number): Promise<unknown> => {
    if (place % 2 === 1 && what !== 'forgeries') return ledger.submit(forbidden(place))
    return place % 3 === 2 ? submitInBatch(client, nextBlock()) : ledger.submit(nextBlock())
  }
  return { send, close: () => ledger.close() }
}

/** A user pays with forged tokens. Its second payment waits at the auditor, and goes to the ledger after the first. */
async function floodOfPayments({ supervisor, networkClient, purchases }: FaultContext): Promise<Flood> {
  const { auditors, vendors } = supervisor.files
  // Each forged token is charged, so even the largest W0 lasts for only 20 such payments.
  const forgeries = 50
  const cheat = await purchases.addCheat(`forger-${purchases.shoppers.length}`, auditors[0]!.name, forgeries)
  await cheat.withdraw(forgeries)
  const price = BigInt(forgeries) * networkClient.tokenValue
  // A till that checks tokens refuses these itself.
  const vendor = trustingOf(vendors.map(({ name }) => name))[0] ?? vendors[0]!.name
  const purchase = { vendor, item: `item at ${price}`, price, behaviour: 'forged', forgeries } as const
  const open = new Set<Promise<unknown>>()
  const send = async (): Promise<void> => {
    if (open.size === 2) return
    const offered = cheat.offer(cheat.sign(purchase, forgeries))
    open.add(offered)
    await offered.finally(() => open.delete(offered))
  }
  return { send, close: async () => {} }
}

/** An admitted auditor asks the ledger to settle every channel that it sees, whatever the time. */
async function floodOfClaims(supervisor: Supervisor, signer = floodClient): Promise<Flood> {
  const { ledger } = await openGenesisClient(supervisor.files, floodClient)
  const keyFile = supervisor.parties.includes(signer) ? supervisor.actor(signer).keyFile : undefined
  const { key, heading } = genesisSigner(supervisor.files, signer, keyFile)
  const channels: Digest[] = []
  const follow = async (): Promise<void> => {
    for await (const { answers } of ledger.follow(1, ['channelOpen'], new AbortController().signal))
      channels.push(...answers.flatMap(({ verdict }) => verdict.channel?.channel ?? []))
  }
  // Following ends when the ledger client closes.
  follow().catch(() => {})
  const send = (nonce: number): Promise<unknown> => {
    const channel = channels[nonce % channels.length] ?? zeroDigest
    const content = { ...heading, ...unnumbered, nonce, channel }
    return ledger.submit(signRecord({ kind: 'channelClose', ...content, claim: { form: 'settle' } }, key))
  }
  return { send, close: () => ledger.close() }
}

/** Floods tills and auditors with malformed requests, signed by a certified user or unsigned. */
function floodOfRequests(supervisor: Supervisor, user?: WalletHome): Flood {
  const { vendors, auditors } = supervisor.files
  const caller = user && { identity: identityOf(user), checks: new CertificateChecks(user.roots), limitMs: 2_000 }
  return {
    send: async count => {
      const at = count % (vendors.length + auditors.length)
      const { name } = [...vendors, ...auditors][at]!
      const base = supervisor.http(name)
      const [role, path] =
        at < vendors.length ? (['vendor', '/payments'] as const) : (['auditor', '/inquiries'] as const)
      if (caller) return signedCall(caller, { base, name, role }, 'POST', path, { payment: 'none' })
      const request = { method: 'POST', url: new URL(path, base), headers: { 'content-type': 'application/json' } }
      return exchange({ ...request, body: Buffer.from('{'), limitMs: 2_000, signal: undefined, replyBytesMax: 65_536 })
    },
    close: async () => {},
  }
}

/** Floods with new, uncertified keys. Each dials every validator to submit a record, and gives up after a second. */
function floodOfIdentities({ files }: Supervisor): Flood {
  const { genesis, heading } = genesisSigner(files, floodClient)
  const ending = new AbortController()
  const tries = new Set<Promise<void>>()
  const tryOne = async (): Promise<void> => {
    const seed = randomSeed()
    const signer = sha256Hex(seed)
    const ledger = await connectLedger({ genesis, seed, peersFile: files.peersFile, fingerprint: signer })
    const content = { ...heading, ...unnumbered, signer, certificate: heading.signer, reason: 'flood' }
    ledger.submit(signRecord({ kind: 'revocation', ...content }, signingKeyFromSeed(seed))).catch(() => {})
    await pause(1_000, ending.signal).finally(() => ledger.close())
  }
  return {
    send() {
      const tried = tryOne().finally(() => tries.delete(tried))
      tries.add(tried)
      return tried
    },
    async close() {
      ending.abort()
      await Promise.allSettled(tries)
    },
  }
}

/** Floods with anonymous connections. Half of them stay silent, and half send junk in place of a handshake. */
function floodOfConnections(addresses: readonly { host: string; port: number }[]): Flood {
  const open = new Set<net.Socket>()
  return {
    send: count =>
      new Promise<void>(resolve => {
        const socket = net.connect({ ...addresses[count % addresses.length]!, timeout: 2_000 })
        open.add(socket)
        socket.on('connect', () => {
          if (count % 2 === 0) socket.write(junk(512))
        })
        socket.on('timeout', () => socket.destroy())
        socket.on('error', () => {})
        socket.on('close', () => {
          open.delete(socket)
          resolve()
        })
      }),
    close: async () => {
      for (const socket of open) socket.destroy()
    },
  }
}

function validatorAddresses(supervisor: Supervisor): { host: string; port: number }[] {
  return supervisor.addresses().map(multiaddr => {
    const match = /\/ip4\/([\d.]+)\/tcp\/(\d+)/.exec(multiaddr)
    assert(match, `an address of a local validator: ${multiaddr}`)
    return { host: match[1]!, port: Number(match[2]) }
  })
}

async function openFlood(context: FaultContext, by: string, what: string, signer?: string): Promise<Flood> {
  const { supervisor, networkClient } = context
  if (by === 'auditor') return what === 'claims' ? floodOfClaims(supervisor, signer) : floodOfRecords(context, what)
  if (by === 'user' && what === 'forgeries') return floodOfPayments(context)
  if (by === 'user') return floodOfRequests(supervisor, await openUser(networkClient, 'flooding-user', 1n))
  if (what === 'requests') return floodOfRequests(supervisor)
  return what === 'identities' ? floodOfIdentities(supervisor) : floodOfConnections(validatorAddresses(supervisor))
}

export const flood: Begin<'flood'> = async (context, { by, what = floodsBy[by][0], perSecond, signer }) => {
  const opened = await openFlood(context, by, what, signer)
  let sent = 0
  let underWay = 0
  const start = performance.now()
  const stop = repeating(context.signal, async ended => {
    const due = ((performance.now() - start) / 1_000) * perSecond
    for (; sent < due && underWay < underWayMax; sent++) {
      underWay += 1
      void opened
        .send(sent)
        .catch(() => {})
        .finally(() => {
          underWay -= 1
        })
    }
    await pause(feedEveryMs, ended)
  })
  return {
    nodes: [by],
    text: `${perSecond} ${what} a second by ${by === 'auditor' ? 'an admitted auditor' : `a ${by}`}`,
    end: () => stop().then(() => opened.close()),
  }
}
