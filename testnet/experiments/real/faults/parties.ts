// Faults that parties make: floods of records, garbage, requests and connections, and certificates that change in mid-load.

import * as fs from 'node:fs'
import * as net from 'node:net'
import * as path from 'node:path'
import * as authority from '../../../../cli/authority/authority.ts'
import { exchange } from '../../../../cli/shared/exchange.ts'
import { toHex } from '../../../../proto/bytes.ts'
import { assert, MupibError } from '../../../../proto/errors.ts'
import { type Digest, zeroDigest } from '../../../../proto/hash.ts'
import { type SignedRecord, signRecord, unnumbered } from '../../../../proto/records.ts'
import { type FloodBlock, FloodRecords, floodClient } from '../../../load/flood-records.ts'
import { openGenesisClient } from '../../../load/genesis-client.ts'
import { againMs, unlessBug } from '../../../load/shopper.ts'
import { openAccounts } from '../../../network/accounts.ts'
import type { Actor } from '../../../network/folders.ts'
import { acceptAuditor } from '../../../network/vendors.ts'
import { pause } from '../../../shared/waiting.ts'
import type { Field } from '../field.ts'
import { type Begin, type FaultContext, nothingToEnd, Skipped } from './fault.ts'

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

const authorityLimitMs = 60_000

type Asking = Parameters<typeof authority.revoke>[0]

/** Has the authority decide about a member, after what was asked before. Without a quorum it takes until there is one again: no fault waits for that. */
function decide(
  { field, progress, recorder, signal }: FaultContext,
  member: string,
  what: string,
  work: (asking: Asking) => Promise<string>,
): void {
  const asking = { dir: field.files.dir, limitMs: authorityLimitMs, progress: () => {} }
  // a command that another one overtook says to repeat it
  const ask = (): Promise<string> =>
    work(asking).catch(async (error: unknown) => {
      if (unlessBug(error).code !== 'already_running' || signal.aborted) throw error
      await pause(againMs, signal)
      return ask()
    })
  field.certifying.run(member, ask).then(progress, (error: unknown) => {
    if (signal.aborted) return
    const isBug = !(error instanceof MupibError) || error.code === 'bug'
    if (isBug) recorder.see({ type: 'bug', node: 'authority', text: String(error) })
    progress(`the ${what} of ${member} failed: ${(error as Error).message}`)
  })
}

export const revoke: Begin<'revoke'> = async (context, { member }) => {
  decide(context, member, 'revocation', async asking => {
    const { height } = await authority.revoke(asking, member, 'experiment')
    context.field.revoked.add(member)
    return `the certificate of ${member} is revoked at height ${height}`
  })
  return { nodes: [member], text: `certificate of ${member} revoked`, end: nothingToEnd }
}

export const renew: Begin<'renew'> = async (context, { member }) => {
  const { field } = context
  decide(context, member, 'renewal', async asking => {
    const { file, height } = await authority.renew(asking, member, { days: 30 })
    await field.restart(member, () => fs.copyFileSync(file, field.actor(member).certificateFile))
    return `${member} has had another certificate since height ${height}`
  })
  return { nodes: [member], text: `certificate of ${member} renewed`, end: nothingToEnd }
}

export const admit: Begin<'admit'> = async (context, { member }) => {
  const { field, random } = context
  decide(context, member, 'admission', async asking => {
    const { kind, folder } = field.actor(member)
    const out = path.join(folder, `new-${random.word()}`)
    await authority.issue(asking, member, { role: kind === 'bank' ? kind : 'auditor', out, days: 30 })
    const { height } = await authority.admit(asking, path.join(out, 'certificate.pem'), {})
    field.revoked.delete(member)
    await field.restart(member, () => {
      for (const file of ['key.json', 'certificate.pem']) fs.renameSync(path.join(out, file), path.join(folder, file))
    })
    return `${member} has had another key since height ${height}`
  })
  return { nodes: [member], text: `${member} admitted with a new key`, end: nothingToEnd }
}

/** Repeats a step of an operator while somebody whom it needs is away. */
async function insist(step: () => Promise<void>, signal: AbortSignal): Promise<void> {
  const endsAt = performance.now() + authorityLimitMs
  for (let failure = await step().catch(unlessBug); failure; failure = await step().catch(unlessBug)) {
    if (signal.aborted || performance.now() > endsAt) throw failure
    await pause(againMs, signal)
  }
}

/** The steps of docs/operators.md, and then a new user. */
export const join: Begin<'join'> = async (context, { member }) => {
  const { field, purchases, signal } = context
  decide(context, member, 'admission', async asking => {
    const actor = field.actor(member)
    const { height } = await authority.admit(asking, actor.certificateFile, {})
    await insist(() => openAccounts(field.files, [actor]), signal)
    await insist(() => field.join(member), signal)
    const accept = async (vendor: Actor): Promise<void> => {
      const refusal = await field.restart(vendor.name, () => acceptAuditor(vendor, member))
      if (refusal) throw refusal
    }
    await Promise.all(field.files.vendors.map(vendor => insist(() => accept(vendor), signal)))
    await insist(() => purchases.addUserOf(member), signal)
    return `${member} has been a member since height ${height}`
  })
  return { nodes: [member], text: `${member} joins`, end: nothingToEnd }
}
