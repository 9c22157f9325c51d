// Checks that a party has stored everything that it told others. The check reads a dead party's store before it
// restarts, because a running party might repair the loss unnoticed.
import * as path from 'node:path'
import { PaymentStore } from '../../../node/auditor/authorization/payment-store.ts'
import type { AuditPage } from '../../../node/auditor/reports/audit.ts'
import { AccountStore } from '../../../node/bank/accounts/account-store.ts'
import { ChannelStore } from '../../../node/extensions/channels/store.ts'
import { atMost } from '../../../node/platform/runtime/timers.ts'
import type { Database } from '../../../node/platform/storage/database.ts'
import { openLevelDatabase } from '../../../node/platform/storage/level-database.ts'
import { VendorStore } from '../../../node/till/store.ts'
import type { PaymentEntry } from '../../../node/wallet/entries.ts'
import { bytesEqual, bytesOfHex } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import { unlessBug } from '../../load/shopper.ts'
import { liedAboutIn } from '../checkers/inquiry.ts'
import { tillName } from '../load/channels/parties.ts'
import { unitsOf } from './channel-load.ts'
import type { RealRun } from './real-run.ts'

/** Reads a store; undefined if there is none, or its disk fails. */
async function reading<T>(
  store: string,
  network: string,
  read: (database: Database) => T | Promise<T>,
): Promise<T | undefined> {
  try {
    const database = await openLevelDatabase(store, { genesisHash: bytesOfHex(network), createIfMissing: false })
    try {
      return await read(database)
    } finally {
      await database.close()
    }
  } catch (error) {
    if (error instanceof MupibError && error.code !== 'bug') return undefined
    throw error
  }
}

interface Signed {
  readonly signature: Uint8Array
}

const isSame = (held: Signed, kept: Signed | undefined): boolean =>
  kept !== undefined && bytesEqual(held.signature, kept.signature)

/** Returns what a till lacks of this payment. */
function lackingAtTill(store: VendorStore, { digest, authorization, receipt }: PaymentEntry): string[] {
  const sale = store.sale(digest)
  return [
    // an auditor approves only what the till has presented
    ...(authorization?.statement.answer === 'approved' && !sale ? [`payment ${digest}, which it had presented`] : []),
    ...(receipt && !isSame(receipt, sale?.receipt) ? [`the receipt that it gave for payment ${digest}`] : []),
  ]
}

/** Returns what an auditor lacks of this payment. */
function lackingAtAuditor(store: PaymentStore, { digest, authorization }: PaymentEntry): string[] {
  const isFinal = authorization !== undefined && authorization.statement.answer !== 'pending'
  return isFinal && !isSame(authorization, store.authorization(digest))
    ? [`its answer ${authorization.statement.answer} to payment ${digest}`]
    : []
}

async function lackingUnits(run: RealRun, folder: string, network: string): Promise<string[]> {
  const arrived = [...unitsOf(run)]
  if (arrived.length === 0) return []
  const lacking = await reading(path.join(folder, 'channels'), network, async database => {
    const store = new ChannelStore(database)
    const held = await Promise.all(arrived.map(([channel]) => store.lastPayment(channel)))
    return arrived.flatMap(([channel, { arrived: index }], at) =>
      (held[at]?.index ?? 0) < index ? [`payment ${index} of channel ${channel}, whose unit has arrived`] : [],
    )
  })
  return lacking ?? []
}

/** How long a bank's restart waits for the auditors' answers, in milliseconds. A slower auditor is skipped. */
const askingMs = 100

/** Returns what a bank has confirmed to each auditor, from the first pages of that auditor's books. */
async function confirmedBy({ supervisor, networkClient, manifest }: RealRun, bank: string) {
  // After a theft or a removal, "paid" may come from a thief or from an operator's ruling, not from the bank.
  if (manifest.faults.some(({ action }) => action === 'stealKey') || supervisor.removed.has(bank)) return []
  const asked = [...networkClient.auditors].map(async ([auditor, call]) => {
    const pageOf = (of: 'settlements' | 'blocks'): Promise<AuditPage> => call('POST', '/audit', { of })
    const pages = await atMost(askingMs, Promise.all([pageOf('settlements'), pageOf('blocks')]).catch(unlessBug))
    // a recovery presumes some transfers to be paid
    if (!pages || pages instanceof MupibError || supervisor.replaced.has(auditor)) return []
    const transfers = pages[0].settlements!.filter(row => row.bank === bank && row.state === 'paid')
    const redemptions = pages[1].redemptions!.filter(row => row.bank === bank && row.state === 'redeemed')
    return [{ auditor, transfers, redemptions }]
  })
  return (await Promise.all(asked)).flat()
}

/**
 * Checks that a dead bank has stored the transfers and redemptions that it confirmed. Auditors resend lost transfers, so
 * the final books would hide the loss.
 */
async function readBookings(run: RealRun, bank: string, network: string): Promise<void> {
  const confirmed = await confirmedBy(run, bank)
  const payments = confirmed.flatMap(({ transfers, redemptions }) => [...transfers, ...redemptions]).length
  if (payments === 0) return
  const lacking = await reading(run.supervisor.storeOf(bank), network, database => {
    const accounts = new AccountStore(database)
    return confirmed.flatMap(({ auditor, transfers, redemptions }) => {
      const payer = accounts.accountNamed('auditor', auditor)
      return [
        ...transfers
          .filter(({ payload }) => !payer || !accounts.transfer(payer, payload))
          .map(({ payload }) => `the transfer for payment ${payload}, which it had confirmed`),
        ...redemptions
          .filter(({ record }) => !accounts.redemption(record))
          .map(({ record }) => `the redemption of record ${record}, which it had confirmed`),
      ]
    })
  })
  if (lacking) run.recorder.see({ type: 'promised', node: bank, payments, lacking })
}

/** Compares the store of a stopped process with what that process told users and auditors. */
export async function readPromises(run: RealRun, name: string): Promise<void> {
  const { supervisor, purchases, recorder } = run
  const { kind, folder } = supervisor.actor(name)
  const wallets = purchases.honest
  const [first] = wallets
  if (!first) return
  const { network } = first.home
  if (kind === 'bank') return readBookings(run, name, network)
  if (kind !== 'vendor' && kind !== 'auditor') return
  const payments = (await Promise.all(wallets.map(shopper => shopper.payments()))).flat()
  const liedAbout = liedAboutIn(recorder)
  const own = payments
    .filter(({ vendor, payment }) => name === (kind === 'vendor' ? vendor.name : payment.auditor))
    .map(entry => (liedAbout.has(entry.digest) ? { ...entry, authorization: undefined } : entry))
  const lacking = await reading(supervisor.storeOf(name), network, database => {
    const [till, auditor] = [new VendorStore(database), new PaymentStore(database)]
    return own.flatMap(entry => (kind === 'vendor' ? lackingAtTill(till, entry) : lackingAtAuditor(auditor, entry)))
  })
  if (!lacking) return
  const units = name === tillName ? await lackingUnits(run, folder, network) : []
  recorder.see({ type: 'promised', node: name, payments: own.length, lacking: [...lacking, ...units] })
}
