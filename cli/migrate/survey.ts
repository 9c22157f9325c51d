// Reads the old banks and the old ledger, writes their history, and compares them: a token that the ledger has consumed
// must not be credited to its holder, whatever a bank's store says.
import { quorumOf } from '../../proto/chain.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import { MupibError } from '../../proto/errors.ts'
import { isoTime } from '../../proto/time.ts'
import type { History } from './history.ts'
import { journalOf, type OldBooks, type OldEntry, readBooks } from './old/bank.ts'
import type { OldParty } from './old/folder.ts'
import { type Decided, decidedRecords, heightOf } from './old/ledger.ts'
import { hasStore, type Reading, readStore } from './old/store.ts'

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
  /** The clients of the sessions whose escrow the bank still holds. */
  readonly escrows: ReadonlyMap<Digest, string>
  /** Auditors that have consumed tokens and were not paid for them, by `PUBLICATION-INDEX`. */
  readonly unredeemed: Map<string, string>
}

export class Survey {
  readonly banks: Bank[] = []
  readonly members = new Map<string, Member>()
  /** Reasons by certificate, in the ledger's order. */
  readonly revocations = new Map<Digest, string>()
  /** By user's key. */
  readonly trust = new Map<string, { readonly blocks: number; readonly gamma: number }>()
  readonly warnings: string[] = []
  readonly #signers = new Map<Digest, Member>()
  readonly #publications = new Map<string, { bank: Bank; isUsed(index: number): boolean }>()
  readonly #openSessions = new Set<Digest>()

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
    const validator = await furthestValidator(reading, progress)
    if (validator)
      await readStore(reading, validator, async store => {
        for await (const decided of decidedRecords(store)) {
          history.add('verdicts', { ...decided, time: isoTime(decided.time) })
          if (decided.refusal === undefined) survey.#apply(decided)
        }
      })
    survey.#checkWhole(reading, validator !== undefined)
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

  #apply({ kind, signer, number, membership, revocation, user, session, payments }: Decided): void {
    if (membership) this.#admit(membership)
    if (revocation) this.revocations.set(revocation.certificate, revocation.reason)
    if (user) this.trust.set(user.key, { blocks: user.sequence, gamma: user.gammaAfter })
    if (session) this.#openSessions[session.state === 'settled' ? 'delete' : 'add'](session.session)
    const name = this.#signers.get(signer)?.name ?? signer
    const own = this.banks.find(({ party }) => party.name === name)
    if (own && (kind === 'publication' || kind === 'return') && number > own.last[kind])
      throw behind(`the ledger has ${kind} ${number} of ${name}, which its store lacks`)
    if (own && kind === 'publication' && !this.#publications.has(`${signer}-${number}`))
      this.warnings.push(
        `${name} lost publication ${number} with an earlier store, so nobody is credited for its tokens`,
      )
    if (kind !== 'tokenBlock') return
    for (const { bank, publication, index, use } of payments.flatMap(({ tokens }) => tokens)) {
      const known = use === 'consumed' && this.#publications.get(`${bank}-${publication}`)
      if (known && !known.isUsed(index)) known.bank.unredeemed.set(`${publication}-${index}`, name)
    }
  }

  /** Refuses a folder that lacks a store with money or payments in it. */
  #checkWhole({ old }: Reading, hasRun: boolean): void {
    for (const { name, role } of this.members.values()) {
      const party = old.parties.find(party => party.role === role && party.name === name)
      if (party && (!hasRun || hasStore(old, party))) continue
      const lack = `${old.dir} lacks the ${party ? 'store' : 'folder'} of the ${role} ${name}`
      if (this.isAlive(name))
        throw new MupibError('store_missing', lack, {
          hint: `copy it there; if it is gone for good, end ${name} with the old release`,
        })
      this.warnings.push(`${lack}, which was revoked or has ended: nothing of it is carried over`)
    }
    const lacksBank = this.banks.length < [...this.members.values()].filter(({ role }) => role === 'bank').length
    for (const session of lacksBank ? [] : this.#openSessions)
      if (!this.banks.some(({ escrows }) => escrows.has(session)))
        throw behind(`the ledger has the open channel ${session}, for which no bank holds money`)
  }
}

const behind = (what: string): MupibError =>
  new MupibError('store_behind', `${what}: the bank's store is an old copy`, {
    hint: "bring back the newest copy of the bank's folder",
  })

function readBank(reading: Reading, party: OldParty, history: History): Promise<Bank> {
  return readStore(reading, party, async store => {
    const books = await readBooks(store)
    const [deposits, escrows] = [[] as OldEntry[], new Map<Digest, string>()]
    for await (const entry of journalOf(store)) {
      const { kind, reference, postings, time } = entry
      history.add('journal', { bank: party.name, ...entry, time: isoTime(time) })
      if (kind === 'deposit') deposits.push(entry)
      if (kind === 'escrow' && books.balances.get(`session/${reference}`)) escrows.set(reference, postings[0]!.account)
    }
    return { ...books, party, deposits, escrows, unredeemed: new Map() }
  })
}

/** Returns the validator with the most blocks; undefined for a network that never ran. */
async function furthestValidator(reading: Reading, progress: (line: string) => void): Promise<OldParty | undefined> {
  const { old } = reading
  const hasRun = old.parties.some(party => party.role !== 'user' && hasStore(old, party))
  const validators = old.parties.filter(party => party.role === 'validator' && (!hasRun || hasStore(old, party)))
  const quorum = quorumOf(old.genesis.validators.length)
  // fewer might all have missed the last blocks, and could not decide anything in the new network
  if (validators.length < quorum)
    throw new MupibError(
      'store_missing',
      `${old.dir} has the folders and stores of ${validators.length} validators, and ${quorum} are needed`,
      {
        hint: 'copy the folders of all hosts there',
      },
    )
  let furthest: { party: OldParty; height: number } | undefined
  for (const party of hasRun ? validators : []) {
    progress(`reading the ledger of ${party.name}`)
    const height = await readStore(reading, party, heightOf)
    if (!furthest || height > furthest.height) furthest = { party, height }
  }
  return furthest?.party
}
