// Runs a bank or an auditor as a process: first it becomes the owner of its store, if that is in PostgreSQL.

import type { Registry } from 'prom-client'
import { addTimeRoute } from '../../node/common/http/time-route.ts'
import type { LedgerClient } from '../../node/common/ledger-client/types.ts'
import { untilDismissed } from '../../node/common/party/members/dismissal.ts'
import {
  addHealthRoute,
  answerOnlyAsOwner,
  measureOwnership,
  stateWithoutLease,
} from '../../node/common/party/ownership-routes.ts'
import type { ActorHome } from '../../node/common/party/party-home.ts'
import type { PartyLog } from '../../node/common/party/party-log.ts'
import { measureLinks } from '../../node/common/party/service-metrics.ts'
import { lastTerm } from '../../node/common/postgres/history.ts'
import type { OwnedStore } from '../../node/common/postgres/owned-store.ts'
import { placeOf, postgresVariable } from '../../node/common/postgres/setting.ts'
import { abandon } from '../../node/common/runtime/shut-down.ts'
import type { Database } from '../../node/common/storage/database.ts'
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
  readonly database?: Database
  readonly mayDial?: () => boolean
}

type Progress = Pick<Output, 'progress'>

/** Does what `serveParty` does. Also throws like `untilDismissed` and `ownStore`, and `not_owner` after a takeover. */
export async function serveMember(
  home: ActorHome,
  output: Progress,
  options: MemberOptions,
  open: (start: MemberStart) => Promise<OpenParty & { readonly client: LedgerClient }>,
): Promise<void> {
  checkOptions(home, options)
  await serveParty(home, output, async (log, processLog) => {
    const store = await becomeOwner(home, output, options, processLog)
    if (home.postgres && !store) return undefined
    const party = await untilDismissed(home, signal => {
      if (!store) return open({ log, signal })
      const lost = new AbortController()
      store.failed.catch(error => lost.abort(error))
      // A validator keeps one connection for each key, so a former owner that dialled would cut the new one off.
      const mayDial = (): boolean => store.holdsLease
      return open({ log, signal: AbortSignal.any([signal, lost.signal]), database: store, mayDial })
    }).catch(error => abandon(store?.failure ?? error, store))
    addHealthRoute(party.server)
    addTimeRoute(party.server, home)
    const measure = (registry: Registry): void => {
      party.measure?.(registry)
      measureLinks(registry, party.client)
    }
    return store ? asOwner({ ...party, measure }, home, store) : { ...party, measure }
  })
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
): Promise<OwnedStore | undefined> {
  const { postgres } = home
  if (!postgres) return undefined
  const [{ ownStore }, { standBy }] = await Promise.all([
    import('../../node/common/postgres/ownership.ts'),
    import('../../node/common/party/standby.ts'),
  ])
  output.progress(`loading the store from PostgreSQL at ${placeOf(postgres)}`)
  const onReady = (http: string): void => {
    log.info({ event: 'standby', http }, 'standby')
    output.progress(`the standby of ${home.name} answers at ${http}; Ctrl-C stops it`)
  }
  const stored = { ...home, postgres }
  const store = await (standby ? standBy(stored, log, onReady) : ownStore(stored, { recover }))
  if (store) log.info({ event: 'owner', epoch: lastTerm(store.head).epoch, batch: store.head.batch }, 'owner')
  return store
}

/** Ties a party's service to the lease of its store. */
function asOwner(party: OpenParty, { name }: ActorHome, store: OwnedStore): OpenParty {
  answerOnlyAsOwner(party.server, name, store)
  const failed = Promise.race([store.failed, party.failed])
  // nobody waits for it until the service listens
  failed.catch(() => {})
  return {
    ...party,
    failed,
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
