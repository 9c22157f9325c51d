// Reads from a removed bank's store what it has paid. The checks use that, and so do operators who get no last
// statement.

import { writeLastStatement } from '../../../cli/bank/last-statement.ts'
import type { WoundUp } from '../../../node/auditor/recovery/bank-wind-up.ts'
import type { FrozenTransfer } from '../../../node/auditor/recovery/frozen-transfers.ts'
import { type AuditPage, type SettledRow, wholeAudit } from '../../../node/auditor/reports/audit.ts'
import { openBankHome } from '../../../node/bank/home.ts'
import { withStore } from '../../../node/extensions/bank.ts'
import { type NetworkClient, type Operator, statementAt } from '../../load/network-client.ts'
import { lastStatementIn, type Manifest } from '../file/manifest.ts'
import type { MoneySeen } from '../history.ts'
import type { Supervisor } from './supervisor.ts'

export interface RemovedBank {
  readonly name: string
  /** The payments for which it has paid a vendor. */
  readonly paid: ReadonlySet<string>
  readonly hasLastStatement: boolean
}

/** Stops a bank that was removed, and gives each auditor its last statement. */
export async function handOverLastStatements(supervisor: Supervisor, bank: string): Promise<void> {
  await supervisor.stop(bank)
  for (const { name, folder } of supervisor.files.auditors)
    await supervisor.exclusive(bank, () => writeLastStatement(supervisor.actor(bank).folder, name, folder))
}

/** Stops the bank that was removed, if there is one, and reads its store. */
export async function readRemovedBank(supervisor: Supervisor, manifest: Manifest): Promise<RemovedBank | undefined> {
  const removed = supervisor.files.banks.find(({ name }) => supervisor.removed.has(name))
  if (!removed) return undefined
  const when = lastStatementIn(manifest)
  await (when === 'late' ? handOverLastStatements(supervisor, removed.name) : supervisor.stop(removed.name))
  return withStore(openBankHome(removed.folder), async ({ accounts }) => {
    const paid = new Set<string>()
    for (const payer of supervisor.files.names.auditors.flatMap(
      auditor => accounts.accountNamed('auditor', auditor) ?? [],
    ))
      for (const { signed } of await accounts.transfersOf(payer, undefined, Number.POSITIVE_INFINITY))
        if (signed.statement.amount > 0n) paid.add(signed.statement.payload)
    return { name: removed.name, paid, hasLastStatement: when !== undefined }
  })
}

/** Has an operator pay a frozen transfer, or confirm it if the removed bank has paid it and no statement says so. */
export function ruleOn(auditor: Operator, payment: string, removed: RemovedBank | undefined): Promise<unknown> {
  const ruling = removed?.paid.has(payment) && !removed.hasLastStatement ? 'confirm' : 'pay'
  return auditor('POST', `/frozen/${payment}/${ruling}`, removed ? { anyway: true } : {})
}

/**
 * Has operators rule on the transfers that another bank may have paid, and returns whether there were any. Such
 * transfers are expected only after a bank's removal or an auditor's lost store.
 */
export async function ruleOnPerhapsPaid(
  { files, auditors }: NetworkClient,
  supervisor: Supervisor,
  removed: RemovedBank | undefined,
): Promise<boolean> {
  let count = 0
  for (const [name, auditor] of auditors) {
    if (files.banks.length === 1 || !(removed || supervisor.replaced.has(name))) continue
    if (removed?.hasLastStatement) {
      const { confirmed, released, left } = await auditor<WoundUp>('POST', '/wind-up', {
        bank: removed.name,
        pay: true,
      })
      count += confirmed.count + released.count
      if (left.count === 0) continue
    }
    const frozen = (await auditor<FrozenTransfer[]>('GET', '/frozen')).filter(row => row.isBooked && row.perhapsPaidAt)
    for (const { payment } of frozen) await ruleOn(auditor, payment, removed)
    count += frozen.length
  }
  return count > 0
}

/** Compares the removed bank's transfers with those of the other bank and with the auditors' books. */
export async function checkRemovedBank(
  { bank, auditors }: NetworkClient,
  supervisor: Supervisor,
  { name, paid, hasLastStatement }: RemovedBank,
): Promise<MoneySeen['books']> {
  const { accounts } = await bank<{ accounts: Record<'key' | 'role', string>[] }>('GET', '/accounts')
  const asked = accounts.filter(({ role }) => role === 'auditor').map(({ key }) => statementAt(bank, key))
  const again = (await Promise.all(asked))
    .flatMap(({ rows }) => rows)
    .filter(({ kind, amount, reference }) => kind === 'transfer' && amount !== '0' && paid.has(reference))
    .map(({ reference }) => reference)
  // Without a last statement, an auditor that has lost its store assumes that the transfers shown by tills are paid
  // (docs/internals/decisions.md), so skip it.
  const whole = [...auditors].filter(([auditor]) => hasLastStatement || !supervisor.replaced.has(auditor))
  const unpaid = (await Promise.all(whole.map(([, auditor]) => settlementsOf(auditor))))
    .flat()
    .filter(row => row.bank === name && row.state === 'paid' && row.transfer !== '0' && !paid.has(row.payload))
    .map(({ payload }) => payload)
  return [
    noneOf(again, `nothing that ${name} has paid is paid again`),
    noneOf(unpaid, `${name} has paid what is booked`),
  ]
}

async function settlementsOf(auditor: Operator): Promise<SettledRow[]> {
  const rows: SettledRow[] = []
  await wholeAudit(
    at => auditor<AuditPage>('POST', '/audit', at),
    ({ settlements }) => rows.push(...settlements),
  )
  return rows
}

function noneOf(payments: readonly string[], name: string): MoneySeen['books'][number] {
  return { name, left: '0', right: `${payments.length}`, fault: payments[0] && `payment ${payments[0]}` }
}
