// Opens accounts for certificates. Accounts of users and vendors belong to a key, so a person with a new key gets
// another one under the same name, and the money of the earlier ones moves there.

import { toBase64, toHex } from '../../../proto/bytes.ts'
import { type Certificate, parseCertificate } from '../../../proto/certificates.ts'
import { sha256Hex } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { createAmount } from '../../../proto/money.ts'
import { partyRoles } from '../../party/requests/bank.ts'
import type { WriteOp } from '../../platform/storage/database.ts'
import type { BankContext } from '../context.ts'
import type { Account } from './account-tables.ts'
import { type AccountId, moveEvent } from './accounts.ts'

/** Returns whether an account's key was revoked or replaced. What it signs may be a thief's. */
export function isFormerKey({ accounts, home }: BankContext, key: AccountId): boolean {
  const account = accounts.account(key)
  if (!account) return false
  return (
    accounts.accountNamed(account.role, account.name) !== key || home.members.isRevoked(sha256Hex(account.certificate))
  )
}

function putNote({ notes, hooks }: BankContext, key: AccountId, der: Uint8Array): WriteOp[] {
  const added = hooks.map(each => each.accountNote?.(key))
  return notes.put(Object.assign({ kind: 'account', certificate: toBase64(der) }, ...added))
}

/**
 * Opens an account, or finds it. The caller holds the `books` mutex. Throws `wrong_role`, `conflict`, and `name_taken`
 * if the name belongs to somebody whose key the certificate does not replace.
 */
export async function openAccount(context: BankContext, certificate: Certificate): Promise<void> {
  const { accounts } = context
  const { name, der, replacedKeys } = certificate
  const role = partyRoles.find(candidate => candidate === certificate.role)
  if (!role) throw new MupibError('wrong_role', `a ${certificate.role} has no account`, { field: 'certificate' })
  const key = accounts.accountOf(certificate)
  if (!accounts.account(key)) {
    // A certificate does not prove that its subject holds the key. Refuse an auditor's key under another name, or the
    // auditor's money would go to this account.
    const auditor = context.home.members
      .all('auditor')
      .find(({ certificates }) => certificates.some(({ publicKey }) => toHex(publicKey) === key))
    if (auditor && (role !== 'auditor' || auditor.name !== name))
      throw new MupibError('conflict', `this is a key of the auditor ${auditor.name}`, { field: 'certificate' })
    const taken = accounts.accountNamed(role, name)
    if (taken !== undefined && !replacedKeys.includes(taken))
      throw new MupibError('name_taken', `${role} ${name} has an account with another key`, {
        field: 'certificate',
        account: taken,
      })
    const account = { key, name, role, certificate: new Uint8Array(der), openedAt: Date.now() }
    await context.write([...accounts.putAccount(account), ...putNote(context, key, der)])
    context.log({ kind: 'account_opened', account: key, name, role })
  } else if (role !== 'auditor') await keepIfRenewed(context, accounts.account(key)!, certificate)
  // Move the money only to the person's newest key. This certificate may have been replaced too.
  if (replacedKeys.length > 0 && accounts.accountNamed(role, name) === key) await moveMoney(context, certificate, key)
  const keys = [key, ...replacedKeys].filter(each => accounts.account(accounts.heirOf(each)))
  for (const hooks of context.hooks) await hooks.afterOpening?.(keys, role)
}

/**
 * Stores a certificate that replaces the account's (AU4), so that its holder can fetch it. A revoked one stays, because
 * it is what marks the key as revoked.
 */
async function keepIfRenewed(context: BankContext, account: Account, certificate: Certificate): Promise<void> {
  const { replacedKeys, der } = certificate
  const stored = parseCertificate(account.certificate)
  const isRenewal =
    context.home.roots.replaces(certificate, stored) && stored.replacedKeys.every(key => replacedKeys.includes(key))
  if (isRenewal && !context.home.members.isRevoked(stored.facts.fingerprint))
    await context.write([
      context.accounts.putCertificate(account, new Uint8Array(der)),
      ...putNote(context, account.key, der),
    ])
}

/** Moves what earlier keys have, and owe, to the newest. */
async function moveMoney(context: BankContext, { replacedKeys, der }: Certificate, to: AccountId): Promise<void> {
  const { accounts, tokens } = context
  const { role, name } = accounts.account(to)!
  const draft = context.draft()
  const reference = `after entry ${accounts.lastEntry()}`
  let debt = tokens.debt(to)
  for (const from of replacedKeys) {
    // A former key may have a debt but no account, if only a lost store had the account.
    const old = accounts.account(from)
    if (old && (old.role !== role || old.name !== name)) continue
    const balance = old ? draft.balanceOf(from) : 0n
    if (balance > 0n)
      draft.mustPost(moveEvent({ reference, time: Date.now(), amount: createAmount(balance) }, from, to))
    debt += tokens.debt(from)
    draft.add(tokens.putDebt(from, 0n), accounts.putHeir(from, to))
  }
  draft.add(tokens.putDebt(to, debt), ...putNote(context, to, der))
  await context.write(draft.operations)
}
