// Audits an auditor that runs in the test's process.
import { type Audit, auditPage, wholeAudit } from '../auditor/audit.ts'
import type { Auditor } from '../auditor/auditor.ts'

/** Uses tiny pages, so that even short books have several. */
export const auditBooks = (auditor: Auditor, rowsMax = 2): Promise<Audit> =>
  wholeAudit(auditor.home.name, at => auditPage(auditor, at, rowsMax))
