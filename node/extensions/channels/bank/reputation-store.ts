// Reputation, from 0 to 100, which a bank checks before it opens a channel. Everybody starts with 100. It falls only
// on evidence that anybody can check, by the table below, once for each kind and channel, and never rises. Both
// parties of a channel need more than 50.

import { parseCertificate } from '../../../../proto/certificates.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import { MupibError } from '../../../../proto/errors.ts'
import type { AccountStore } from '../../../bank/accounts/account-store.ts'
import type { AccountId } from '../../../bank/accounts/accounts.ts'
import { codec, column, table } from '../../../party/table.ts'
import type { Database, WriteOp } from '../../../platform/storage/database.ts'

/** What a client can be proved to have done, with its number in the store and its cost. */
export const misconducts = {
  /** It closed at an earlier payment than the vendor proved, by negligence or on purpose. */
  contested_close: { tag: 1, severity: 30 },
  /** It signed two different payments with the same index. */
  conflicting_payments: { tag: 2, severity: 50 },
  /** It signed a payment with a bad lock, which would make earlier receipts useless. */
  bad_lock: { tag: 3, severity: 50 },
} as const
export type Misconduct = keyof typeof misconducts

const reputationMost = 100
/** Both parties of a channel need more than this. */
const reputationNeeded = 50

export interface Finding {
  readonly kind: Misconduct
  readonly channel: Digest
  readonly severity: number
  /** When the bank learnt about it, in milliseconds since 1970. */
  readonly time: number
}

export interface Reputation {
  readonly key: AccountId
  readonly reputation: number
  readonly findings: readonly Finding[]
}

/** Client, tag of the misconduct, channel → when the bank learnt about it. */
const findingTimes = table(0x3c, [column.hex(32), column.number, column.hex(32)], codec.number)

const kindOf = (tag: number): Misconduct =>
  (Object.keys(misconducts) as Misconduct[]).find(kind => misconducts[kind].tag === tag)!

/** Returns the reputation after these findings. */
const reputationAfter = (findings: readonly Pick<Finding, 'severity'>[]): number =>
  Math.max(0, reputationMost - findings.reduce((sum, { severity }) => sum + severity, 0))

export class ReputationStore {
  readonly #database: Database
  readonly #accounts: AccountStore

  constructor(database: Database, accounts: AccountStore) {
    this.#database = database
    this.#accounts = accounts
  }

  /** Stores a finding. A second one of the same kind and channel only changes the time. */
  put(key: AccountId, { kind, channel, time }: Omit<Finding, 'severity'>): WriteOp {
    return findingTimes.put([key, misconducts[kind].tag, channel], time)
  }

  has(key: AccountId, { kind, channel }: Pick<Finding, 'kind' | 'channel'>): boolean {
    return findingTimes.has(this.#database, [key, misconducts[kind].tag, channel])
  }

  /** Returns all keys of the person who has this one. */
  #keysOf(key: AccountId): Set<AccountId> {
    const account = this.#accounts.account(key)
    const newest = account && this.#accounts.account(this.#accounts.accountNamed(account.role, account.name)!)
    return new Set(newest ? [key, newest.key, ...parseCertificate(newest.certificate).replacedKeys] : [key])
  }

  /** Returns the reputation of the person who has a key. A new key does not raise it. */
  async of(key: AccountId): Promise<Reputation> {
    const findings: Finding[] = []
    for (const own of this.#keysOf(key))
      for await (const row of findingTimes.scan(this.#database, { under: [own] })) {
        const [, tag, channel] = row.key
        const kind = kindOf(tag)
        findings.push({ kind, channel, severity: misconducts[kind].severity, time: row.value })
      }
    return { key, reputation: reputationAfter(findings), findings }
  }
}

/** Throws `blocked` if a party's reputation is too low for a channel. */
export async function checkReputation(
  store: ReputationStore,
  key: AccountId,
  party: 'client' | 'vendor',
): Promise<void> {
  const { reputation } = await store.of(key)
  if (reputation > reputationNeeded) return
  throw new MupibError(
    'blocked',
    `the reputation of the ${party} is ${reputation}: a channel needs more than ${reputationNeeded}`,
    {
      field: party,
      reputation,
    },
  )
}
