// Reads the old banks and the old ledger, writes their history, and compares them: a token that the ledger has consumed
// must not be credited to its holder, whatever a bank's store says.

import { quorumOf } from '../../proto/chain.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import { MupibError } from '../../proto/errors.ts'
import { isoTime } from '../../proto/time.ts'
import type { History } from './history.ts'
import { journalOf, type OldBooks, type OldEntry, readBooks } from './old/bank.ts'
import { hasRun, hasStore, type OldFolder, type OldParty, registeredRecords } from './old/folder.ts'
import { type Decided, decidedRecords } from './old/ledger.ts'
import { type Reading, readStore } from './old/store.ts'

export interface Member {
  readonly name: string
  readonly role: 'bank' | 'auditor'
  readonly tokenValue: bigint
  /** Fingerprints, oldest first. */
  readonly certificates: Digest[]
  hasEnded: boolean
}

export interface Bank extends OldBooks {
  readonly party: OldParty
  readonly deposits: readonly OldEntry[]
  /** The clients of the channels whose escrow the bank still holds. */
  readonly escrows: ReadonlyMap<Digest, string>
  /** The channels that the bank has paid out. */
  readonly settled: ReadonlySet<Digest>
  /** The payments for which the bank has paid a vendor. */
  readonly transferred: ReadonlySet<Digest>
  /** Tokens that the ledger has taken back and the bank has not refunded, as `PUBLICATION-INDEX`. */
  readonly unrefunded: Set<string>
  /** Auditors that have consumed tokens and were not paid for them, by `PUBLICATION-INDEX`. */
  readonly unredeemed: Map<string, string>
}

/** A channel as the ledger has it. */
type Channel = NonNullable<Decided['opening']> & NonNullable<Decided['session']>

export class Survey {
  readonly banks: Bank[] = []
  readonly members = new Map<string, Member>()
  /** Reasons by certificate, in the ledger's order. */
  readonly revocations = new Map<Digest, string>()
  /** By user's key. */
  readonly trust = new Map<string, { readonly blocks: number; readonly gamma: number }>()
  readonly channels = new Map<Digest, Channel>()
  /** The payments in the ledger's blocks, each with the auditor that consumed tokens by it, if any did. */
  readonly payments = new Map<Digest, string | undefined>()
  readonly warnings: string[] = []
  readonly #signers = new Map<Digest, Member>()
  readonly #publications = new Map<string, { bank: Bank; isUsed(index: number): boolean }>()
  /** The authority's records on the ledger, by the names that its register gives them. */
  readonly #ofAuthority = new Set<string>()

  /** Throws `store_behind`, `store_missing`, `bad_input`, and what reading a store throws. */
  static async of(reading: Reading, history: History, progress: (line: string) => void): Promise<Survey> {
    const { old } = reading
    const survey = new Survey()
    for (const { name, role, tokenValue, certificate } of old.genesis.members)
      survey.#admit({ name, role, tokenValue, certificate: certificate.fingerprint, ends: false })
    for (const party of old.parties.filter(party => party.role === 'bank' && hasStore(old, party))) {
      progress(`reading the books of ${party.name}`)
      survey.#addBank(await readBank(reading, party, history))
    }
    const validator = await furthestValidator(reading, survey.warnings, progress)
    if (validator)
      await readStore(reading, validator, async store => {
        for await (const decided of decidedRecords(store, old)) {
          history.add('verdicts', { ...decided, time: isoTime(decided.time) })
          if (decided.refusal === undefined) survey.#apply(decided)
        }
      })
    survey.#checkWhole(old)
    survey.#checkCurrent(old)
    return survey
  }

  /** Returns whether a member could still finish its work in the old network. */
  isAlive(name: string): boolean {
    const member = this.members.get(name)
    return !!member && !member.hasEnded && member.certificates.some(each => !this.revocations.has(each))
  }

  #addBank(bank: Bank): void {
    this.banks.push(bank)
    for (const { certificate, number, isUsed } of bank.publications)
      this.#publications.set(`${certificate}-${number}`, { bank, isUsed })
  }

  #admit({ name, role, tokenValue, certificate, ends }: NonNullable<Decided['membership']>): void {
    const member = this.members.get(name) ?? { name, role, tokenValue, certificates: [], hasEnded: false }
    if (ends) member.hasEnded = true
    else member.certificates.push(certificate)
    this.members.set(name, member)
    this.#signers.set(certificate, member)
  }

  #apply({ kind, signer, number, membership, revocation, user, session, opening, payments }: Decided): void {
    if (membership) this.#admit(membership)
    if (revocation) this.revocations.set(revocation.certificate, revocation.reason)
    if (membership || revocation) this.#ofAuthority.add(`${kind}-${number}`)
    if (user) this.trust.set(user.key, { blocks: user.sequence, gamma: user.gammaAfter })
    if (session) this.channels.set(session.session, { ...(opening ?? this.channels.get(session.session)!), ...session })
    const name = this.#signers.get(signer)?.name ?? signer
    const own = this.banks.find(({ party }) => party.name === name)
    if (own && (kind === 'publication' || kind === 'return') && number > own.last[kind])
      throw behind(`the ledger has ${kind} ${number} of ${name}, which its store lacks`)
    if (own && kind === 'publication' && !this.#publications.has(`${signer}-${number}`))
      this.warnings.push(
        `${name} lost publication ${number} with an earlier store, so nobody is credited for its tokens`,
      )
    for (const { payload, tokens } of payments) {
      const consumed = tokens.filter(({ use }) => use === 'consumed')
      if (kind === 'tokenBlock') this.payments.set(payload, consumed.length > 0 ? name : this.payments.get(payload))
      for (const { bank, publication, index } of consumed) {
        const known = this.#publications.get(`${bank}-${publication}`)
        if (!known || known.isUsed(index)) continue
        if (kind === 'return') known.bank.unrefunded.add(`${publication}-${index}`)
        else known.bank.unredeemed.set(`${publication}-${index}`, name)
      }
    }
  }

  /** Refuses a folder that lacks the store of a live bank or auditor, and warns of other stores that it lacks. */
  #checkWhole(old: OldFolder): void {
    if (!hasRun(old))
      this.warnings.push(
        `no service in ${old.dir} has a store, so the network seems never to have run: if it has, copy the stores there and migrate again`,
      )
    const accounts = this.banks.flatMap(({ accounts }) => accounts)
    for (const name of new Set(accounts.filter(({ role }) => role === 'vendor').map(({ name }) => name)))
      if (!old.parties.some(party => party.role === 'vendor' && party.name === name && hasStore(old, party)))
        this.warnings.push(
          `${old.dir} lacks the folder or store of the vendor ${name}: its balance is carried over, but its sales are neither checked nor kept`,
        )
    for (const { name, role } of this.members.values()) {
      const party = old.parties.find(party => party.role === role && party.name === name)
      if (party && (!hasRun(old) || hasStore(old, party))) continue
      const lack = `${old.dir} lacks the ${party ? 'store' : 'folder'} of the ${role} ${name}`
      if (this.isAlive(name))
        throw new MupibError('store_missing', lack, {
          hint: `copy it there; if it is gone for good, end ${name} with the old release`,
        })
      this.warnings.push(`${lack}, which was revoked or has ended: nothing of it is carried over`)
    }
  }

  /** Refuses a ledger that lacks a decision of the authority, and a bank's store that lacks a channel. */
  #checkCurrent(old: OldFolder): void {
    const missed = registeredRecords(old).find(record => !this.#ofAuthority.has(record))
    if (missed)
      throw new MupibError('store_behind', `the authority has the record ${missed}, which no validator's store has`, {
        hint: 'copy the newest folders of all validators there',
      })
    for (const [digest, { bank: certificate, state }] of this.channels) {
      const bank = this.banks.find(({ party }) => party.name === this.#signers.get(certificate)?.name)
      if (bank && !bank.escrows.has(digest) && !bank.settled.has(digest))
        throw behind(`the ledger has the ${state} channel ${digest}, which the books of ${bank.party.name} lack`)
    }
  }
}

const behind = (what: string): MupibError =>
  new MupibError('store_behind', `${what}: the bank's store is an old copy`, {
    hint: `bring back the newest copy of the bank's folder; if there is none, run "bank serve --recover" of the old release`,
  })

function readBank(reading: Reading, party: OldParty, history: History): Promise<Bank> {
  return readStore(reading, party, async store => {
    const books = await readBooks(store)
    const [deposits, escrows] = [[] as OldEntry[], new Map<Digest, string>()]
    const [settled, transferred] = [new Set<Digest>(), new Set<Digest>()]
    for await (const entry of journalOf(store)) {
      const { kind, reference, postings, time } = entry
      history.add('journal', { bank: party.name, ...entry, time: isoTime(time) })
      if (kind === 'deposit') deposits.push(entry)
      if (kind === 'settle') settled.add(reference)
      if (kind === 'transfer') transferred.add(reference)
      if (kind === 'escrow' && books.balances.get(`session/${reference}`)) escrows.set(reference, postings[0]!.account)
    }
    return { ...books, party, deposits, escrows, settled, transferred, unrefunded: new Set(), unredeemed: new Map() }
  })
}

function countRecords(reading: Reading, party: OldParty): Promise<number> {
  if (!hasStore(reading.old, party)) throw new MupibError('store_missing', 'it has no store')
  return readStore(reading, party, async store => {
    let count = 0
    for await (const _ of decidedRecords(store, reading.old)) count += 1
    return count
  })
}

/**
 * Chooses the validator whose ledger the migration follows: the longest one that verifies. A Byzantine validator can
 * then only leave blocks out, which the others have. Returns undefined for a network that never ran. Throws
 * `store_missing` if too few validators are left.
 */
async function furthestValidator(
  reading: Reading,
  warnings: string[],
  progress: (line: string) => void,
): Promise<OldParty | undefined> {
  const { old, signal } = reading
  const validators = old.parties.filter(({ role }) => role === 'validator')
  const quorum = quorumOf(old.genesis.validators.length)
  const tooFew = (what: string): MupibError =>
    new MupibError('store_missing', `${old.dir} has ${what}`, { hint: 'copy the folders of all hosts there' })
  // the new network could not decide anything with fewer
  if (validators.length < quorum)
    throw tooFew(`the folders of ${validators.length} validators, and ${quorum} are needed`)
  if (!hasRun(old)) return undefined

  const verified: { party: OldParty; records: number }[] = []
  const skipped: string[] = []
  for (const party of validators) {
    progress(`verifying the ledger of ${party.name}`)
    try {
      verified.push({ party, records: await countRecords(reading, party) })
    } catch (error) {
      // a Byzantine store can make its reader fail in any way
      signal.throwIfAborted()
      skipped.push(`the ledger of ${party.name} is skipped: ${(error as Error).message}`)
    }
  }
  // a quorum of validators is honest, and one of them may have lost its store
  const needed = Math.max(1, quorum - 1)
  if (verified.length < needed)
    throw tooFew([`${verified.length} ledger(s) that verify, and ${needed} are needed`, ...skipped].join('\n  '))
  warnings.push(...skipped)
  return verified.sort((a, b) => b.records - a.records)[0]!.party
}
