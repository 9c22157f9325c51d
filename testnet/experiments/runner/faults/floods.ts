// Floods of records, garbage, requests and connections.

import * as net from 'node:net'
import { signedCall } from '../../../../node/common/http/client.ts'
import { exchange } from '../../../../node/common/http/exchange.ts'
import { CertificateChecks } from '../../../../node/common/http/identity.ts'
import { connectLedger } from '../../../../node/common/ledger-client/client.ts'
import { identityOf } from '../../../../node/common/party/party-home.ts'
import type { WalletHome } from '../../../../node/wallet/home.ts'
import { toHex } from '../../../../proto/bytes.ts'
import { type Digest, sha256Hex, zeroDigest } from '../../../../proto/crypto/hash.ts'
import { randomSeed, signingKeyFromSeed } from '../../../../proto/crypto/keys.ts'
import { assert } from '../../../../proto/errors.ts'
import { type SignedRecord, signRecord, unnumbered } from '../../../../proto/records.ts'
import { type FloodBlock, FloodRecords, floodClient } from '../../../load/flood-records.ts'
import { genesisSigner, openGenesisClient } from '../../../load/genesis-client.ts'
import { openUser } from '../../../load/market.ts'
import { pause } from '../../../shared/waiting.ts'
import { floodsBy } from '../../file/actions.ts'
import type { Field } from '../field.ts'
import { type Begin, type FaultContext, repeating } from './fault.ts'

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
 */
async function floodOfRecords({ field, random, recorder }: FaultContext, what: string): Promise<Flood> {
  const { ledger, key, heading } = await openGenesisClient(field.files, floodClient)
  const records = new FloodRecords(field.files)
  const waiting: FloodBlock[] = []
  const nextBlock = (): SignedRecord => {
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
  const record = (place: number): SignedRecord => {
    if (place % 2 === 0 || what === 'forgeries') return nextBlock()
    const head = { ...heading, number: 1, previous: zeroDigest }
    const reason = `flood ${place}`
    const signed = signRecord({ kind: 'revocation', ...head, certificate: heading.signer, reason }, key)
    return what === 'garbage' ? { ...signed, bytes: junk(signed.bytes.length) } : signed
  }
  return { send: place => ledger.submit(record(place)), close: () => ledger.close() }
}

/** An admitted auditor asks the ledger to settle every channel that it sees, whatever the time. */
async function floodOfClaims(field: Field, signer = floodClient): Promise<Flood> {
  const { ledger } = await openGenesisClient(field.files, floodClient)
  const keyFile = field.parties.includes(signer) ? field.actor(signer).keyFile : undefined
  const { key, heading } = genesisSigner(field.files, signer, keyFile)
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
function floodOfRequests(field: Field, user?: WalletHome): Flood {
  const { vendors, auditors } = field.files
  const caller = user && { identity: identityOf(user), checks: new CertificateChecks(user.roots), limitMs: 2_000 }
  return {
    send: async count => {
      const at = count % (vendors.length + auditors.length)
      const { name } = [...vendors, ...auditors][at]!
      const base = field.http(name)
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
function floodOfIdentities({ files }: Field): Flood {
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

function validatorAddresses(field: Field): { host: string; port: number }[] {
  return field.addresses().map(multiaddr => {
    const match = /\/ip4\/([\d.]+)\/tcp\/(\d+)/.exec(multiaddr)
    assert(match, `an address of a local validator: ${multiaddr}`)
    return { host: match[1]!, port: Number(match[2]) }
  })
}

async function openFlood(context: FaultContext, by: string, what: string, signer?: string): Promise<Flood> {
  const { field, market } = context
  if (by === 'auditor') return what === 'claims' ? floodOfClaims(field, signer) : floodOfRecords(context, what)
  if (by === 'user') return floodOfRequests(field, await openUser(market, 'flooding-user', 1n))
  if (what === 'requests') return floodOfRequests(field)
  return what === 'identities' ? floodOfIdentities(field) : floodOfConnections(validatorAddresses(field))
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
