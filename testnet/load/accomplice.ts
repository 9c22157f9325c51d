// A vendor who works with the thief of an auditor's key. It brings the auditor approvals that the thief has signed, as a
// till does after the loss of a store. It opens its account only after the revocation, so it must get nothing.
import { randomBytes } from 'node:crypto'
import { createWallet } from '../../cli/wallet/operations.ts'
import { openWalletHome, type WalletHome } from '../../node/wallet/home.ts'
import { toHex } from '../../proto/bytes.ts'
import { informationDigest } from '../../proto/payment/information.ts'
import type { PresentedPayment } from '../../proto/payment/payment.ts'
import { signStatement, statementToJson } from '../../proto/statements.ts'
import { openAccounts } from '../network/accounts.ts'
import type { NetworkFiles } from '../network/folders.ts'
import type { SeededRandom } from '../shared/random.ts'
import type { GenesisClient } from './genesis-client.ts'
import { createOutsider, type NetworkClient, type Outsider, present, statementAt } from './network-client.ts'
import { Purse } from './purse.ts'

export class Accomplice {
  static readonly vendor = 'accomplice'
  readonly #vendor: Outsider
  readonly #user: WalletHome

  private constructor(vendor: Outsider, user: WalletHome) {
    this.#vendor = vendor
    this.#user = user
  }

  /** Has the authority certify the vendor, and a user who signs its payments. */
  static async create(files: NetworkFiles): Promise<Accomplice> {
    await createWallet(files.dir, 'straw-user')
    return new Accomplice(await createOutsider(files, Accomplice.vendor), openWalletHome(files.dir, 'straw-user'))
  }

  /** That user's key, in hex. */
  get user(): string {
    return toHex(this.#user.key.publicKey)
  }

  /**
   * Presents a copy of an overheard payment to the auditor, with an approval that the thief has signed. Throws the
   * auditor's error.
   */
  async presentForged(
    thief: GenesisClient,
    { tokens, details }: PresentedPayment,
    random: SeededRandom,
  ): Promise<void> {
    const { network, key, certificate } = this.#user
    const { home } = this.#vendor
    const holder = key.publicKey
    const own = { ...details, vendor: home.name, nonce: randomBytes(16).toString('hex') }
    const copies = tokens.map(token => ({ ...token, group: { ...token.group, holder } }))
    const time = Date.now()
    const information = informationDigest(network, own)
    const signed = new Purse(network, key).sign(copies, { auditor: thief.name, time, information })
    const about = { ...thief.heading, payload: signed.digest, time }
    const approval = { kind: 'authorization', ...about, answer: 'approved', reason: '', block: 0 } as const
    const amount = random.pick([0n, details.price, 1_000_000n])
    const transfer = { kind: 'transfer', ...about, bank: home.own.bank, payee: home.key.publicKey, amount } as const
    const shown = {
      authorization: statementToJson(signStatement(approval, thief.key)),
      ...(random.fraction() < 0.7 && { transfer: statementToJson(signStatement(transfer, thief.key)) }),
    }
    await present(home, { certificate: certificate.der, payment: { ...signed, holder, details: own } }, shown)
  }

  /**
   * Opens the accomplice's accounts, and has the auditor send its open transfers. Returns the accomplice's balance, in
   * minor units.
   */
  async collect({ files, banks, auditors }: NetworkClient, auditor: string): Promise<bigint> {
    await openAccounts(files, [this.#vendor.actor])
    await auditors.get(auditor)!('POST', '/flush', {})
    const key = toHex(this.#vendor.home.key.publicKey)
    const statements = await Promise.all([...banks.values()].map(bank => statementAt(bank, key)))
    return statements.flatMap(({ rows }) => rows).reduce((sum, { amount }) => sum + BigInt(amount), 0n)
  }
}
