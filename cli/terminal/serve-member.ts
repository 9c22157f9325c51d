// Runs a bank or an auditor as a process: first it becomes the owner of its store, if that is in PostgreSQL.

import type { Registry } from '@prometheus-io/client'
import { lastTerm } from '../../node/extensions/postgres/history.ts'
import type { OwnedStore } from '../../node/extensions/postgres/owned-store.ts'
import {
  answerOnlyAsOwner,
  measureOwnership,
  stateWithoutLease,
} from '../../node/extensions/postgres/ownership-routes.ts'
import { FailStop } from '../../node/party/fail-stop.ts'
import type { LedgerClient } from '../../node/party/ledger-client/types.ts'
import { untilDismissed } from '../../node/party/members/dismissal.ts'
import type { ActorHome } from '../../node/party/party-home.ts'
import type { PartyLog } from '../../node/party/party-log.ts'
import { openPartyStore } from '../../node/party/party-store.ts'
import { placeOf, postgresVariable } from '../../node/party/postgres-setting.ts'
import type { WatchOptions } from '../../node/party/service/certificate-watch.ts'
import { whileStarting } from '../../node/party/service/waiting-server.ts'
import { measureLinks } from '../../node/party/service-metrics.ts'
import { addTimeRoute } from '../../node/platform/http/time-route.ts'
import { readAddresses } from '../../node/platform/p2p/address-book.ts'
import { abandon } from '../../node/platform/runtime/shut-down.ts'
import type { Database } from '../../node/platform/storage/database.ts'
import type { Log } from '../../node/validator/monitoring/events.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Output } from './output.ts'
import { type OpenParty, serveParty } from './serve.ts'

export interface MemberOptions {
  readonly recover: boolean
  readonly standby: boolean
}

/** What `Bank.open` and `Auditor.open` get from the process. */
export interface MemberStart {
  readonly log: PartyLog
  readonly signal: AbortSignal
  readonly database: Database
  readonly mayDial: () => boolean
}

type Progress = Pick<Output, 'progress'>

/** A bank or an auditor that is open. */
export interface OpenMember extends OpenParty {
  readonly client: LedgerClient
  /** Called when it has taken a new certificate, to go on with what the ledger has refused under the old one. */
  afterRenewal?(): Promise<unknown>
}

type Open = (start: MemberStart) => Promise<OpenMember>

/** Reports damage that a store finds after it has opened. */
type Damage = Pick<FailStop, 'failed' | 'stop'>

/** Does what `serveParty` does. Also throws like `untilDismissed` and `ownStore`, and `not_owner` after a takeover. */
export async function serveMember(
  home: ActorHome,
  output: Progress,
  options: MemberOptions,
  open: Open,
): Promise<void> {
  checkOptions(home, options)
  // A standby would otherwise find a mistake in the file only when it has to take over.
  if (options.standby) readAddresses(home.peersFile)
  let isStandby = options.standby
  let member: OpenMember | undefined
  const renewals: WatchOptions = {
    // A standby does not follow the ledger. When it takes over, it waits until the ledger has its certificate.
    mayUse: ({ facts }) => isStandby || home.members.certificate(facts.fingerprint) !== undefined,
    // A failure that matters stops the party.
    onRenewal: () => void member?.afterRenewal?.().catch(() => {}),
  }
  const damage = new FailStop()
  damage.failed.catch(() => {})
  const start = async (log: PartyLog, processLog: Log): Promise<OpenParty | undefined> => {
    const own = () => becomeOwner(home, output, options, processLog, damage)
    const takenOver = isStandby ? await own() : undefined
    if (isStandby && !takenOver) return undefined
    isStandby = false
    member = await whileStarting(home, async () =>
      openMember(home, takenOver ?? (await own()), damage, log, open),
    ).catch(error => abandon(error, takenOver))
    return member
  }
  await serveParty(home, output, start, renewals)
}

/** Opens a party on the store that it owns in PostgreSQL, or else on the one in its folder. */
async function openMember(
  home: ActorHome,
  store: OwnedStore | undefined,
  damage: Damage,
  log: PartyLog,
  open: Open,
): Promise<OpenMember> {
  const database = store ?? (await openPartyStore(home, { onDamage: damage.stop }))
  const storeFailed = Promise.race([damage.failed, ...(store ? [store.failed] : [])])
  const lost = new AbortController()
  storeFailed.catch(error => lost.abort(error))
  // A validator keeps one connection for each key, so a former owner that dialled would cut the new one off.
  const mayDial = (): boolean => store?.holdsLease ?? true
  const party = await untilDismissed(home, signal =>
    open({ log, signal: AbortSignal.any([signal, lost.signal]), database, mayDial }),
  ).catch(error => abandon(store?.failure ?? lost.signal.reason ?? error, database))
  addTimeRoute(party.server, home)
  const failed = Promise.race([storeFailed, party.failed])
  // nobody waits for it until the service listens
  failed.catch(() => {})
  const measure = (registry: Registry): void => {
    party.measure?.(registry)
    measureLinks(registry, party.client)
  }
  return store ? asOwner({ ...party, failed, measure }, home, store) : { ...party, failed, measure }
}

function checkOptions({ postgres }: ActorHome, { standby, recover }: MemberOptions): void {
  if (standby && recover) throw new MupibError('usage', 'either --standby or --recover')
  if (standby && !postgres)
    throw new MupibError('usage', '--standby needs a store in PostgreSQL', {
      hint: `name the database in the setting "postgres" or in ${postgresVariable}; see docs/operating/postgres.md`,
    })
}

/** Returns undefined if the store is local, or if a standby was stopped. */
async function becomeOwner(
  home: ActorHome,
  output: Progress,
  { standby, recover }: MemberOptions,
  log: Log,
  damage: Damage,
): Promise<OwnedStore | undefined> {
  const { postgres } = home
  if (!postgres) return undefined
  const [{ ownStore }, { standBy }] = await Promise.all([
    import('../../node/extensions/postgres/ownership.ts'),
    import('../../node/extensions/postgres/standby.ts'),
  ])
  output.progress(`loading the store from PostgreSQL at ${placeOf(postgres)}`)
  const onReady = (http: string): void => {
    log.info({ event: 'standby', http }, 'standby')
    output.progress(`the standby of ${home.name} answers at ${http}; Ctrl-C stops it`)
  }
  // No copy, because a renewal changes the home.
  const stored = Object.assign(home, { postgres, onDamage: damage.stop })
  const store = await (standby ? standBy(stored, log, onReady, damage.failed) : ownStore(stored, { recover }))
  if (store) log.info({ event: 'owner', epoch: lastTerm(store.head).epoch, batch: store.head.batch }, 'owner')
  return store
}

/** Ties a party's service to the lease of its store. */
function asOwner(party: OpenMember, { name }: ActorHome, store: OwnedStore): OpenMember {
  answerOnlyAsOwner(party.server, name, store)
  return {
    ...party,
    state: () => stateWithoutLease(store) ?? party.state?.() ?? 'running',
    measure(registry) {
      party.measure?.(registry)
      measureOwnership(registry, () => ({ isOwner: store.holdsLease, isPostgresUp: !store.outage, lagBatches: 0 }))
    },
    close() {
      store.stopWaiting()
      return party.close()
    },
  }
}
