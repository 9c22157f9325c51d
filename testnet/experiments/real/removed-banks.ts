// What a removed bank has paid. Nobody can ask it any more, so its store stands in for the statement that operators keep.
import { type AuditPage, type SettledRow, wholeAudit } from '../../../cli/auditor/audit.ts'
import type { FrozenTransfer } from '../../../cli/auditor/frozen-transfers.ts'
import { AccountStore } from '../../../cli/bank/account-store.ts'
import { openBankHome } from '../../../cli/bank/home.ts'
import { openLevelDatabase } from '../../../node/storage/level-database.ts'
import { bytesOfHex } from '../../../proto/bytes.ts'
import { type Market, type Operator, statementAt } from '../../load/market.ts'
import type { MoneySeen } from '../history.ts'
import type { Field } from './field.ts'

export interface RemovedBank {
  readonly name: string
  /** The payments for which it has paid a vendor. */
  readonly paid: ReadonlySet<string>
}

/** Stops the bank that was removed, if there is one, and reads its store. */
export async function readRemovedBank(field: Field): Promise<RemovedBank | undefined> {
  const removed = field.files.banks.find(({ name }) => field.removed.has(name))
  if (!removed) return undefined
  await field.stop(removed.name)
  const { name, store, network } = openBankHome(removed.folder)
  const database = await openLevelDatabase(store, { genesisHash: bytesOfHex(network), createIfMissing: false })
  try {
    const accounts = new AccountStore(database)
    const paid = new Set<string>()
    for (const payer of field.files.names.auditors.flatMap(auditor => accounts.accountNamed('auditor', auditor) ?? []))
      for (const { signed } of await accounts.transfersOf(payer, undefined, Number.POSITIVE_INFINITY))
        if (signed.statement.amount > 0n) paid.add(signed.statement.payload)
    return { name, paid }
  } finally {
    await database.close()
  }
}

/** Has an operator pay a frozen transfer, or confirm it if the removed bank has paid it. */
export function ruleOn(auditor: Operator, payment: string, removed: RemovedBank | undefined): Promise<unknown> {
  const ruling = removed?.paid.has(payment) ? 'confirm' : 'pay'
  return auditor('POST', `/frozen/${payment}/${ruling}`, removed ? { anyway: true } : {})
}

/** Has operators rule on the transfers that another bank may have paid. Only a removal or a lost store is a reason for any. */
export async function ruleOnPerhapsPaid(
  { files, auditors }: Market,
  field: Field,
  removed: RemovedBank | undefined,
): Promise<void> {
  for (const [name, auditor] of auditors) {
    if (files.banks.length === 1 || !(removed || field.replaced.has(name))) continue
    for (const { payment, isBooked, perhapsPaidAt } of await auditor<FrozenTransfer[]>('GET', '/frozen'))
      if (isBooked && perhapsPaidAt) await ruleOn(auditor, payment, removed)
  }
}

/** Compares the removed bank's transfers with those of the other bank and with the auditors' books. Reconciling leaves them out. */
export async function checkRemovedBank(
  { bank, auditors }: Market,
  field: Field,
  { name, paid }: RemovedBank,
): Promise<MoneySeen['books']> {
  const { accounts } = await bank<{ accounts: Record<'key' | 'role', string>[] }>('GET', '/accounts')
  const asked = accounts.filter(({ role }) => role === 'auditor').map(({ key }) => statementAt(bank, key))
  const again = (await Promise.all(asked))
    .flatMap(({ rows }) => rows)
    .filter(({ kind, amount, reference }) => kind === 'transfer' && amount !== '0' && paid.has(reference))
    .map(({ reference }) => reference)
  // whoever has lost a store takes the transfers that tills show for paid (docs/decisions/lost-stores.md)
  const whole = [...auditors].filter(([auditor]) => !field.replaced.has(auditor))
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
