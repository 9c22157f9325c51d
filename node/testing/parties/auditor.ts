// Two auditors and a bank that serves, with scripted validators, and vendors and users with certificates, accounts
// and tokens, for tests.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { toHex } from '../../../proto/bytes.ts'
import { certificateToPem } from '../../../proto/certificates.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { signingKeyFromSeed } from '../../../proto/crypto/keys.ts'
import { createAmount } from '../../../proto/money.ts'
import { type PresentedPayment, paymentDigest, userPaymentToJson } from '../../../proto/payment/payment.ts'
import { type Presentation, type SignedStatement, signStatement, statementToJson } from '../../../proto/statements.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import type { LooseToken } from '../../../proto/token.ts'
import { Auditor } from '../../auditor/auditor.ts'
import type { SignedAuthorization } from '../../auditor/authorization/authorizations.ts'
import type { Presented } from '../../auditor/authorization/payment-store.ts'
import type { AuditorHome } from '../../auditor/home.ts'
import { openAuditorHome } from '../../auditor/home.ts'
import { createAuditorServer } from '../../auditor/service.ts'
import { auditorExtensions } from '../../extensions/auditor.ts'
import { identityOf } from '../../party/party-home.ts'
import type { Identity } from '../../platform/http/identity.ts'
import { writeKeyFile } from '../../platform/runtime/files.ts'
import type { Database } from '../../platform/storage/database.ts'
import type { Founding } from '../client.ts'
import { seedOfName } from '../client.ts'
import { admit, identify, openAccount, revoke } from './bank.ts'
import { BankWorld, type Founded, foundBank } from './bank-world.ts'
import { payWith, restoreCopy, type PaymentParts as SignedParts, writeHome } from './homes.ts'

export interface TestUser {
  readonly identity: Identity
  readonly tokens: readonly LooseToken[]
  /** Public key in hex. */
  readonly key: string
}

/** How a payment differs from the default. */
export interface PaymentParts {
  readonly vendor?: Identity
  readonly details?: SignedParts
  readonly time?: number
}

export class AuditorWorld extends BankWorld {
  readonly vendor: Identity
  /** Banks that recovering auditors do not ask. */
  readonly without: string[] = []
  #parties = 0

  private constructor(founded: Founded, vendor: Identity) {
    super(founded)
    this.vendor = vendor
  }

  /** Starts everything. Each auditor has this much money. */
  static async start(
    money = 1_000_000n,
    founding?: Founding,
    bankConfig?: Record<string, unknown>,
  ): Promise<AuditorWorld> {
    // an auditor that recovers waits for the largest difference between clocks, and for two blocks
    const founded = await foundBank(
      { moreAuditors: ['auditor-2'], timing: { driftMs: 1, idleMs: 100 }, ...founding },
      bankConfig,
    )
    const { net, bank } = founded
    const world = new AuditorWorld(founded, await openAccount(bank, net, 'vendor', 'vendor-1'))
    for (const name of ['auditor', 'auditor-2']) await openAccount(bank, net, 'auditor', name, money, keyOf(name))
    await world.serveBank()
    return world
  }

  /** Writes an auditor's home with its own store; returns the folder. */
  home(own: Record<string, unknown> = {}, name = 'auditor', store = 'store'): string {
    return writeHome(this.net, 'auditor', { store, ...own }, name)
  }

  /**
   * Opens an auditor on its own store. It continues from what the ledger has of earlier ones. The caller may close
   * it; otherwise the world does.
   */
  async auditor(own: Record<string, unknown>, database?: Database, name = 'auditor'): Promise<Auditor> {
    this.#parties += 1
    const home = openAuditorHome(this.home(own, name, `store-${this.#parties}`))
    return this.auditorAt(home, database, !database || (await isEmpty(database)))
  }

  /** Opens the auditor of a home, which may have been closed before. */
  async auditorAt(home: AuditorHome, database?: Database, recover = false): Promise<Auditor> {
    const auditor = await Auditor.open({
      home,
      extensions: auditorExtensions,
      recover,
      without: this.without,
      ...(database ? { database } : {}),
    })
    auditor.failed.catch(() => {})
    return auditor
  }

  async serveAuditor(auditor: Auditor): Promise<string> {
    const { home, checks } = auditor
    const server = createAuditorServer(auditor, {
      identity: identityOf(home),
      checks,
    })
    return this.serve(home.name, server)
  }

  /** Restores the bank from its copy once it has told the auditor what it has paid, and lets the auditor notice. */
  restoreBankWhenAsked({ outbox, frozen }: Auditor): void {
    const { paidAt } = frozen
    frozen.paidAt = async (...asked) => {
      frozen.paidAt = paidAt
      const paid = await frozen.paidAt(...asked)
      await this.restartBank(restoreCopy)
      await outbox.askBanks()
      return paid
    }
  }

  /** Creates a user with this many tokens. */
  async user(count: number): Promise<TestUser> {
    this.#parties += 1
    const name = `user-${this.#parties}`
    const identity = await openAccount(this.bank, this.net, 'user', name, count)
    const { tokens } = await this.bank.issueFinal({ holder: identity.key.publicKey, count })
    return { identity, tokens, key: toHex(identity.key.publicKey) }
  }

  /** Deposits money for a user, and issues tokens of one value for it. */
  async withdraw({ key, identity }: TestUser, count: number, value: bigint): Promise<readonly LooseToken[]> {
    this.#parties += 1
    await this.bank.deposit(key, createAmount(BigInt(count) * value), `deposit ${this.#parties}`)
    return (await this.bank.issueFinal({ holder: identity.key.publicKey, count, value })).tokens
  }

  identify(role: 'user' | 'vendor', name: string): Promise<Identity> {
    return identify(this.net, role, name)
  }

  /** Returns the vendor under a key that replaces its first, and that the bank knows. */
  async vendorWithNextKey(): Promise<Identity> {
    const { certificate, key } = this.vendor
    const next = await identify(this.net, 'vendor', certificate.name, keyOf('next vendor key'), [toHex(key.publicKey)])
    await this.bank.openAccount(next.certificate)
    return next
  }

  pay({ identity }: TestUser, tokens: readonly LooseToken[], parts: PaymentParts = {}): PresentedPayment {
    const vendor = parts.vendor ?? this.vendor
    const details = { vendor: vendor.certificate.name, ...parts.details }
    return payWith(this.net.ledger.network, identity.key, tokens, details, parts.time)
  }

  digest(payment: PresentedPayment): Digest {
    return paymentDigest(this.net.ledger.network, payment)
  }

  /** Signs a payment as a vendor would. */
  presentation(payment: PresentedPayment, vendor = this.vendor, time = 1): SignedStatement<Presentation> {
    const { network, certificate, key } = vendor
    const heading = { network, signer: certificate.facts.fingerprint, payload: this.digest(payment), time }
    const { auditor } = payment
    return signStatement({ kind: 'presentation', ...heading, auditor, holderSignature: payment.signature }, key)
  }

  presented({ identity }: TestUser, payment: PresentedPayment, vendor = this.vendor, time = 1): Presented {
    return { certificate: identity.certificate.der, payment, presentation: this.presentation(payment, vendor, time) }
  }

  /** Returns the body of `POST /payments`. */
  body(presented: Presented): Record<string, unknown> {
    return { ...userPaymentToJson(presented), presentation: statementToJson(presented.presentation) }
  }

  /** Pays and presents the payment; returns the authorization. */
  async buy(
    auditor: Auditor,
    user: TestUser,
    tokens: readonly LooseToken[],
    parts: PaymentParts = {},
  ): Promise<Bought> {
    const vendor = parts.vendor ?? this.vendor
    const payment = this.pay(user, tokens, { ...parts, details: { auditor: auditor.home.name, ...parts.details } })
    const authorization = await auditor.intake.present(this.presented(user, payment, vendor), vendor.certificate)
    return { payment, digest: this.digest(payment), said: said(authorization) }
  }
}

/** Revokes an auditor's key and gives it another. */
export async function rekey(
  world: BankWorld,
  { dir, fingerprint }: AuditorHome,
  revokes = true,
  keyName = 'next key',
): Promise<AuditorHome> {
  const seed = seedOfName(keyName)
  const { certificate } = await identify(world.net, 'auditor', 'auditor', signingKeyFromSeed(seed))
  if (revokes) revoke(world.net, fingerprint)
  admit(world.net, certificate)
  writeKeyFile(path.join(dir, 'key.json'), seed)
  fs.writeFileSync(path.join(dir, 'certificate.pem'), certificateToPem(certificate))
  return openAuditorHome(dir)
}

async function isEmpty(database: Database): Promise<boolean> {
  for await (const _row of database.iterate({ gte: Uint8Array.of(0), lt: Uint8Array.of(255), limit: 1 })) return false
  return true
}

export interface Bought {
  readonly payment: PresentedPayment
  readonly digest: Digest
  readonly said: string
}

/** Returns an answer, with its reason if it has one. */
export const said = ({ statement: { answer, reason } }: SignedAuthorization): string =>
  reason === '' ? answer : `${answer} ${reason}`
