// Answers applicants, who have no certificate and may be anybody. A new key gets its application stored. A key that has
// an account gets its newest certificate, which is how a join finishes and how wallets and tills renew.
import { toBase64 } from '../../../proto/bytes.ts'
import { parseCertificate } from '../../../proto/certificates.ts'
import { type ErrorCode, MupibError } from '../../../proto/errors.ts'
import type { Application } from '../../../proto/joining/application.ts'
import { type ApplicationStanding, type SignedEnrolment, signEnrolment } from '../../../proto/joining/enrolment.ts'
import { isFormerKey, openAccount } from '../../bank/accounts/opening.ts'
import { currencyOf } from '../../party/currency.ts'
import { servicesIn } from '../../party/services-file.ts'
import { Mutex } from '../../platform/runtime/mutex.ts'
import type { WireContext } from '../bank-files/context.ts'
import { waitingSender } from '../bank-files/imports.ts'
import { wishOf } from './application-store.ts'

/** Applications that may wait for their write. */
const waitingMax = 256

const refused = (code: ErrorCode, message: string, hint?: string): ApplicationStanding => ({
  state: 'refused',
  code,
  message,
  hint,
})

export class Enrolments {
  readonly #context: WireContext
  /** Applicants queue here first. A flood of them then delays a payment by one write at most. */
  readonly #queue = new Mutex()
  #waiting = 0

  constructor(context: WireContext) {
    this.#context = context
  }

  /** Answers an application whose signature was checked. Idempotent. Throws `rate_limited`. */
  async answer(application: Application, nonce: string): Promise<SignedEnrolment> {
    const { home } = this.#context
    const standing = this.#standingOf(application) ?? (await this.#inTurn(() => this.#store(application)))
    const terms = {
      account: standing.state === 'refused' ? undefined : home.own.realAccount,
      currency: currencyOf(home)?.code,
      auditors: home.members.all('auditor').flatMap(({ name, hasEnded }) => (hasEnded ? [] : [name])),
      services: servicesIn(home.servicesFile),
    }
    return signEnrolment({ network: home.network, key: application.key, nonce, ...standing, ...terms }, home.key)
  }

  /** Returns undefined if something has to be stored first. */
  #standingOf({ key, role, name, purpose }: Application): ApplicationStanding | undefined {
    const { accounts, applications, home } = this.#context
    const reference = applications.referenceOf(key)
    if (accounts.heirOf(key) !== key || isFormerKey(this.#context, key))
      return refused(
        'certificate_dead',
        'this key was revoked or replaced',
        `mupib ${role} join URL --dir NEW-FOLDER --replace ${name}`,
      )
    const account = accounts.account(key)
    if (account && account.role !== role) return refused('wrong_role', `this key has the account of a ${account.role}`)
    // An account's opening may have been interrupted, and nobody may be shown a reference that leads nowhere.
    if (account)
      return applications.isOpened(key) ? { state: 'admitted', certificate: toBase64(account.certificate) } : undefined
    const stored = applications.application(reference)
    if (stored) return { state: applications.firstTransfer(reference) ? 'paid' : 'unpaid', wish: wishOf(stored) }
    if (purpose === 'renew')
      return refused('no_account', `${name} has no account at ${home.name}`, 'ask its operator to open one')
    if (!home.own.realAccount)
      return refused(
        'refused',
        `${home.name} takes no applications`,
        'its operator has to set "iban" in its config.json',
      )
    const isTaken = accounts.accountNamed(role, name) !== undefined
    if (purpose === 'join' && isTaken)
      return refused('name_taken', `there is a ${role} ${name} already`, 'choose another name')
    if (purpose === 'replace' && !isTaken) return refused('no_account', `${home.name} has no ${role} ${name}`)
    return undefined
  }

  async #store(application: Application): Promise<ApplicationStanding> {
    const context = this.#context
    const { accounts, applications } = context
    // A copy of this request, or an admission, may have come first.
    const meanwhile = this.#standingOf(application)
    if (meanwhile) return meanwhile
    const { purpose, ...signed } = application
    const account = accounts.account(application.key)
    if (account) {
      await openAccount(context, parseCertificate(account.certificate))
      await context.recovery.collectDebts([account.key])
    } else {
      // The transfer may have come first, for instance after an earlier application of this key was dropped.
      const iban = await waitingSender(context, applications.referenceOf(application.key))
      const applied = { ...signed, replaces: purpose === 'replace', appliedAt: Date.now() }
      await context.write(applications.putApplication(applied, iban))
    }
    return this.#standingOf(application)!
  }

  async #inTurn<T>(work: () => Promise<T>): Promise<T> {
    if (this.#waiting >= waitingMax)
      throw new MupibError('rate_limited', 'too many apply at once', { retryAfterMs: 1_000 })
    this.#waiting += 1
    try {
      return await this.#queue.run(() => this.#context.books.run(work))
    } finally {
      this.#waiting -= 1
    }
  }
}
