// A user who works with the thief of an auditor's key. The thief makes several payments with the same tokens look
// approved, by transfers of nothing and perhaps by blocks. After the revocation, the user takes them to an honest till.
import { openAuditorHome } from '../../node/auditor/home.ts'
import { openVendorHome } from '../../node/extensions/till.ts'
import { identityOf } from '../../node/party/party-home.ts'
import { serviceNamed } from '../../node/party/services.ts'
import { signedCall } from '../../node/platform/http/client.ts'
import { CertificateChecks } from '../../node/platform/http/identity.ts'
import type { PresentedPayment } from '../../proto/payment/payment.ts'
import { signStatement, statementToJson } from '../../proto/statements.ts'
import type { Actor } from '../network/folders.ts'
import type { SeededRandom } from '../shared/random.ts'
import type { CheatingShopper, SignedPurchase } from './cheating-shopper.ts'
import type { NetworkClient } from './network-client.ts'

const paymentsMax = 3

export class Baiter {
  readonly #networkClient: NetworkClient
  readonly #openUser: () => Promise<CheatingShopper>
  #user: CheatingShopper | undefined
  /** The payments whose transfer the bank has confirmed. */
  readonly #prepared: SignedPurchase[] = []

  constructor(networkClient: NetworkClient, openUser: () => Promise<CheatingShopper>) {
    this.#networkClient = networkClient
    this.#openUser = openUser
  }

  /** Prepares the payments with the auditor's present key. Throws what the bank or `putInBlock` throws. */
  async prepare(
    auditor: Actor,
    random: SeededRandom,
    putInBlock: (payment: PresentedPayment) => Promise<unknown>,
  ): Promise<void> {
    const { files, tokenValue } = this.#networkClient
    const stolen = openAuditorHome(auditor.folder)
    const { network, fingerprint: signer, own, genesis } = stolen
    const vendor = openVendorHome(random.pick(files.vendors).folder)
    const caller = { identity: identityOf(stolen), checks: new CertificateChecks(stolen.roots) }
    const terms = {
      kind: 'transfer',
      network,
      signer,
      bank: own.bank,
      payee: vendor.key.publicKey,
      amount: 0n,
    } as const
    // the vendor's share of a single token may round to nothing
    const count = random.pick([1, 3])
    const purchase = { vendor: vendor.name, item: 'bait', price: BigInt(count) * tokenValue }
    const hasBlocks = random.fraction() < 0.5
    this.#user = await this.#openUser()
    await this.#user.withdraw(count, Number.POSITIVE_INFINITY)
    for (let made = 0; made < paymentsMax; made++) {
      const behaviour = made === 0 ? 'honest' : 'double-spend'
      const signed = this.#user.sign({ ...purchase, behaviour }, count, genesis.timing.paymentMs)
      const transfer = signStatement({ ...terms, payload: signed.payment.digest, time: Date.now() }, stolen.key)
      const body = { transfers: [statementToJson(transfer)] }
      await signedCall(caller, serviceNamed(files.servicesFile, own.bank, 'bank'), 'POST', '/transfers', body)
      this.#prepared.push(signed)
      if (hasBlocks) await putInBlock(signed.payment)
    }
  }

  /** Offers the prepared payments to the till. Returns how many it offered, and how many the till delivered. */
  async spend(): Promise<{ readonly offered: number; readonly delivered: number }> {
    const payments = await Promise.all(this.#prepared.map(signed => this.#user!.offer(signed)))
    return { offered: payments.length, delivered: payments.filter(({ result }) => result === 'delivered').length }
  }
}
