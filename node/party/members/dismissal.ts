// Ends a service whose key was revoked or whose bank was removed. Validators hang up on it without a word, so it asks
// the other banks and auditors, and believes only the ledger's proof.
//
// The route (`GET /dismissals/FINGERPRINT`) is open to anybody, because services refuse whatever a dead key signs.
//
// While a member is starting, or reaches fewer validators than a quorum, it asks the other members every two seconds
// whether it was revoked or removed. If one shows the ledger's proof, `serve` ends with `bad_certificate` and exit
// status 2, which systemd does not restart. A removed auditor keeps running, because its books can be read only while
// it runs, and no bank takes its orders.
//
// Why: A service obeys whoever has its key, so a thief could go on booking deposits. Validators cannot tell the
// service: they refuse a dead key in the handshake, which looks like an outage.
//
// Cost: Another member must be running and listed in `services.json`, so operators should still stop the service
// themselves.
//
// Limit: A member does not recognize the revocation of a renewed certificate that it has never heard of. Commands that
// open the store themselves do not ask whether their key was revoked, and fail with `unreachable`.
//
// Limit: The escrow of a revoked or removed bank stays in its books. Until a removed bank is stopped, it debits the
// orders of wallets that have not heard of its end, and never fills them.
//
// Limit: An auditor that was both removed and revoked can never show its books again.

import { setMaxListeners } from 'node:events'
import { fromHex } from '../../../proto/bytes.ts'
import { quorumOf } from '../../../proto/chain.ts'
import { MupibError } from '../../../proto/errors.ts'
import { FieldReader } from '../../../proto/field-reader.ts'
import { certificatesFor, type Member } from '../../../proto/payment/members.ts'
import type { Membership, Revocation } from '../../../proto/records.ts'
import { decodeRecordAnswer } from '../../../proto/wire/client-messages.ts'
import { exchangeWithOwner } from '../../platform/http/failover.ts'
import type { Service } from '../../platform/http/server.ts'
import { parseBounded } from '../../platform/runtime/bounded-json.ts'
import { abandon } from '../../platform/runtime/shut-down.ts'
import type { LedgerClient } from '../ledger-client/types.ts'
import type { ActorHome } from '../party-home.ts'
import { connectedValidators } from '../reach-ledger.ts'
import { memberRequests } from '../requests/members.ts'
import { serviceNamed } from '../services.ts'
import { withCharters } from './charters.ts'
import { acceptedRecord } from './member-registry.ts'

/** How often a member looks whether it is cut off, in milliseconds. */
const everyMs = 2_000
const replyLimits = { limitMs: 10_000, replyBytesMax: 1024 * 1024 } as const

/** Returns the record that another member proves. Throws if it proves none. Unsigned, since nobody answers a dead key. */
async function ask(home: ActorHome, { name, role }: Member, signal: AbortSignal): Promise<Membership | Revocation> {
  const { base } = serviceNamed(home.servicesFile, name, role)
  const [method, path] = memberRequests.dismissal({ certificate: home.fingerprint })
  const { body } = await exchangeWithOwner({
    method,
    url: new URL(path, base),
    headers: {},
    body: new Uint8Array(),
    signal,
    ...replyLimits,
  })
  const told = new FieldReader(parseBounded(body, 16), `the reply of ${name}`, 'malformed')
  const [record, answer] = [fromHex(told.text('record')), decodeRecordAnswer(fromHex(told.text('answer')))]
  // The member may have missed charters since it was cut off. Only its ledger client adds to its own.
  const epochs = home.epochs.extendedBy([])
  return withCharters(
    epochs,
    () => base,
    { signal, ...replyLimits },
    () => acceptedRecord(record, answer, epochs),
  )
}

const othersOf = ({ members, name }: ActorHome): Member[] =>
  [...members.all('bank'), ...members.all('auditor')].filter(other => other.name !== name && !other.hasEnded)

/** Returns whether the member knows the ledger's record of its own removal, or another member shows it. */
export async function isProvedRemoved(home: ActorHome): Promise<boolean> {
  if (home.members.hasEnded(home.role, home.name)) return true
  const asking = othersOf(home).map(other => ask(home, other, new AbortController().signal).catch(() => undefined))
  const records = await Promise.all(asking)
  return records.some(record => record?.kind === 'membership' && record.action === 'end' && record.name === home.name)
}

/** Returns why a record ends this service, if it does. The code has exit status 2, after which systemd does not restart it. */
function reasonToStop(home: ActorHome, record: Membership | Revocation, isServing: boolean): MupibError | undefined {
  const { role, name, key, members } = home
  if (record.kind === 'revocation') {
    const member = members.find(role, name)
    const ofKey = [home, ...(member ? certificatesFor(member, key.publicKey) : [])]
    if (!ofKey.some(({ fingerprint }) => fingerprint === record.certificate)) return undefined
    return new MupibError('bad_certificate', `the authority has revoked this key of ${name}`, {
      hint: 'if it has a newer one, put that key.json and certificate.pem into its folder; else see docs/operating/stolen-keys.md',
    })
  }
  // a removed auditor can pay nobody, and its operator can read its books only while it runs
  if (record.action !== 'end' || record.name !== name || (role === 'auditor' && isServing)) return undefined
  const hint =
    role === 'bank'
      ? 'see "A bank leaves" in docs/operating/membership.md for last statements and payouts'
      : 'a member never returns'
  return new MupibError('bad_certificate', `the authority has removed ${name}`, { hint })
}

/** Resolves with the reason to stop. `client` is undefined during the start. */
function watch(home: ActorHome, client: () => LedgerClient | undefined, signal: AbortSignal): Promise<MupibError> {
  // one question to each at a time, so that one who stalls holds up no other
  const asked = new Set<string>()
  return new Promise(resolve => {
    const hear = async (other: Member): Promise<void> => {
      asked.add(other.name)
      const record = await ask(home, other, signal).catch(() => undefined)
      asked.delete(other.name)
      const reason = record && reasonToStop(home, record, client() !== undefined)
      if (reason) resolve(reason)
    }
    const look = (): void => {
      const serving = client()
      if (serving && connectedValidators(serving) >= quorumOf(home.epochs.present.validators.length)) return
      for (const other of othersOf(home)) if (!asked.has(other.name)) void hear(other)
    }
    const timer = setInterval(look, everyMs)
    signal.addEventListener('abort', () => clearInterval(timer))
  })
}

/**
 * Opens a bank's or an auditor's service, and has it fail with `bad_certificate` once it is dismissed. If that happens
 * during the start, the signal aborts, and this throws the same.
 */
export async function untilDismissed<T extends Service & { readonly client: LedgerClient }>(
  home: ActorHome,
  open: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const [starting, watching] = [new AbortController(), new AbortController()]
  // one for each member that is being asked
  setMaxListeners(0, watching.signal)
  let client: LedgerClient | undefined
  const dismissed = watch(home, () => client, watching.signal)
  void dismissed.then(reason => client ?? starting.abort(reason))
  const service = await open(starting.signal)
    // the start may have had no more need of the validators
    .then(opened => (starting.signal.aborted ? abandon(starting.signal.reason, opened) : opened))
    .catch(error => {
      watching.abort()
      throw starting.signal.reason ?? error
    })
  client = service.client
  const failed = Promise.race([dismissed.then(reason => Promise.reject(reason)), service.failed])
  // nobody waits for it until the service listens
  failed.catch(() => {})
  const close = (): Promise<void> => {
    watching.abort()
    return service.close()
  }
  return { ...service, failed, close }
}
