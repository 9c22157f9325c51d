// Audits an auditor that runs in the test's process. Pages are tiny, so that even short books have several.

import { type Reconciled, reconcile } from '../../../cli/auditor/reconcile.ts'
import type { Output } from '../../../cli/terminal/output.ts'
import type { Auditor } from '../../auditor/auditor.ts'
import { type Audit, type AuditRows, auditPage, wholeAudit } from '../../auditor/reports/audit.ts'

export async function auditBooks(auditor: Auditor, rowsMax = 2): Promise<Audit & AuditRows> {
  const pages: AuditRows[] = []
  const audit = await wholeAudit(
    at => auditPage(auditor, at, rowsMax),
    rows => pages.push(rows),
  )
  return {
    ...audit,
    settlements: pages.flatMap(page => page.settlements),
    strays: pages.flatMap(page => page.strays),
    redemptions: pages.flatMap(page => page.redemptions),
  }
}

export function reconcileBooks(auditor: Auditor, rowsMax = 2, dir = auditor.home.dir): Promise<Reconciled> {
  return reconcile({ dir } as Output, take => wholeAudit(at => auditPage(auditor, at, rowsMax), take), rowsMax)
}
