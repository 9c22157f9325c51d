// Floods of records, garbage, requests and connections.

import * as net from 'node:net'
import { exchange } from '../../../../cli/shared/exchange.ts'
import { toHex } from '../../../../proto/bytes.ts'
import { assert } from '../../../../proto/errors.ts'
import { type Digest, zeroDigest } from '../../../../proto/hash.ts'
import { type SignedRecord, signRecord, unnumbered } from '../../../../proto/records.ts'
import { type FloodBlock, FloodRecords, floodClient } from '../../../load/flood-records.ts'
import { openGenesisClient } from '../../../load/genesis-client.ts'
import { pause } from '../../../shared/waiting.ts'
import type { Field } from '../field.ts'
import { type Begin, type FaultContext, Skipped } from './fault.ts'

/** Times a second that a flood is fed, and what of it may be under way at once. */
const feedEveryMs = 50
const underWayMax = 2_000

interface Flood {
  /** Sends one of it, told which; failures are what a flood is made of. */
  send(place: number): Promise<unknown>
  close(): Promise<void>
}

const junk = (bytes: number): Uint8Array => Uint8Array.from({ length: bytes }, (_, at) => (at * 131) & 0xff)

/** Records of an admitted auditor: expensive ones; or by turns tangled ones, and such as it may not sign or bytes that are no record. */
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
async function floodOfClaims({ files }: Field): Promise<Flood> {
  const { ledger, key, heading } = await openGenesisClient(files, floodClient)
  const channels: Digest[] = []
  const follow = async (): Promise<void> => {
    for await (const { answers } of ledger.follow(1, ['channelOpen'], new AbortController().signal))
      channels.push(...answers.flatMap(({ verdict }) => verdict.channel?.channel ?? []))
  }
  // ends with the client
  follow().catch(() => {})
  const send = (nonce: number): Promise<unknown> => {
    const channel = channels[nonce % channels.length] ?? zeroDigest
    const content = { ...heading, ...unnumbered, nonce, channel }
    return ledger.submit(signRecord({ kind: 'channelClose', ...content, claim: { form: 'settle' } }, key))
  }
  return { send, close: () => ledger.close() }
}

function floodOfRequests(field: Field): Flood {
  const targets = [...field.files.vendors, ...field.files.auditors].map(({ name }) => name)
  return {
    send: async count => {
      const base = field.http(targets[count % targets.length]!)
      const headers = { 'content-type': 'application/json' }
      const body = Buffer.from(count % 2 === 0 ? '{"payment": "none"}' : '{')
      const url = new URL('/payments', base)
      await exchange({ method: 'POST', url, headers, body, limitMs: 2_000, signal: undefined, replyBytesMax: 65_536 })
    },
    close: async () => {},
  }
}

/** Connections of somebody who is nobody: some say nothing, some say what is no handshake. */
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

async function openFlood(context: FaultContext, action: Parameters<Begin<'flood'>>[1]): Promise<Flood> {
  switch (action.by) {
    case 'auditor':
      return action.what === 'claims' ? floodOfClaims(context.field) : floodOfRecords(context, action.what)
    case 'user':
      return floodOfRequests(context.field)
    case 'stranger':
      return floodOfConnections(validatorAddresses(context.field))
    case 'validator':
      throw new Skipped('a validator floods as an adversary: see network.byzantine')
  }
}

export const flood: Begin<'flood'> = async (context, action) => {
  const { signal } = context
  const opened = await openFlood(context, action)
  const stop = new AbortController()
  const ended = AbortSignal.any([stop.signal, signal])
  let sent = 0
  let underWay = 0
  const feed = async (): Promise<void> => {
    const start = performance.now()
    while (!ended.aborted) {
      const due = ((performance.now() - start) / 1_000) * action.perSecond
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
    }
  }
  const feeding = feed()
  return {
    nodes: [action.by],
    text: `${action.perSecond} ${action.what} a second by ${action.by === 'auditor' ? 'an admitted auditor' : `a ${action.by}`}`,
    async end() {
      stop.abort()
      await feeding
      await opened.close()
    },
  }
}
