// What an extension may add to an auditor. node/extensions/auditor.ts lists those of the shipped programs.
import type { FastifyInstance } from 'fastify'
import type { LedgerClient } from '../party/ledger-client/types.ts'
import type { StoreExtension } from '../party/party-store.ts'
import type { AuditorContext } from './context.ts'

export interface AuditorExtension extends StoreExtension {
  /** Creates the extension's part of an auditor. The part does no work before `resume`. */
  readonly open?: (context: AuditorContext, client: LedgerClient) => AuditorPart
}

/** An extension within one open auditor. It writes through `AuditorContext.write`. */
export interface AuditorPart {
  /** Begins its work, once the auditor has checked or recovered its store. The auditor's start waits for it. */
  resume(): Promise<void>
  addRoutes(server: FastifyInstance): void
  /** Returns the fields that it adds to the auditor's status. */
  status(): Record<string, unknown>
  /** Stops following the ledger. The auditor calls this before it closes the ledger client. */
  stop(): Promise<void>
  /** Stops writing. The auditor calls this after it has closed the ledger client, and before it closes the store. */
  close(): Promise<void>
}
