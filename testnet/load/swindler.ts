// A vendor that signs a refusal but presents the payment anyway, to get the money. It presents at once, or around the
// deadline, when the user asks the auditor to free the tokens (U3).

import { setMaxListeners } from 'node:events'
import type { FastifyInstance } from 'fastify'
import { identityOf } from '../../node/party/party-home.ts'
import { CertificateChecks } from '../../node/platform/http/identity.ts'
import { bodyLimits } from '../../node/platform/http/request.ts'
import { createServer, listen } from '../../node/platform/http/server.ts'
import type { VendorHome } from '../../node/till/home.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import { certificateToText } from '../../proto/payment/certificate-text.ts'
import { paymentDigest, type UserPayment, userPaymentFromJson } from '../../proto/payment/payment.ts'
import { signStatement, statementToJson } from '../../proto/statements.ts'
import { openAccounts } from '../network/accounts.ts'
import type { NetworkFiles } from '../network/folders.ts'
import { SeededRandom } from '../shared/random.ts'
import { pause } from '../shared/waiting.ts'
import { createOutsider, present } from './network-client.ts'
import { unlessBug } from './shopper.ts'
import type { Purchase } from './trace/trace.ts'

const name = 'swindler'

/** How far before or after its deadline a payment that was held back is presented, at most, in milliseconds. */
const aroundDeadlineMs = 500

export class Swindler {
  readonly #home: VendorHome
  readonly #random: SeededRandom
  readonly #server: FastifyInstance
  readonly #presenting = new Map<Digest, Promise<unknown>>()
  readonly #ending = new AbortController()
  #address = ''

  private constructor(home: VendorHome, auditors: readonly string[], seed: number) {
    // Every payment that is held back adds a listener.
    setMaxListeners(0, this.#ending.signal)
    this.#home = home
    this.#random = new SeededRandom(seed)
    this.#server = createServer({ identity: identityOf(home), checks: new CertificateChecks('any issuer') })
    const offer = { name, certificate: certificateToText(home.certificate), bank: home.own.bank, auditors, prices: {} }
    this.#server.get('/offer', { config: { access: 'anyone' } }, async () => offer)
    this.#server.post('/payments', { config: { access: ['user'] }, bodyLimit: bodyLimits.payment }, async ({ body }) =>
      this.#take(userPaymentFromJson(body, home.network)),
    )
  }

  /** Gives the vendor a certificate and an account, and lets it listen. */
  static async open(network: NetworkFiles, seed: number): Promise<Swindler> {
    const { actor, home } = await createOutsider(network, name)
    await openAccounts(network, [actor])
    const swindler = new Swindler(home, network.names.auditors, seed)
    swindler.#address = `${name}@${await listen(swindler.#server, { host: '127.0.0.1', port: 0 })}`
    return swindler
  }

  /** Yields the purchases, and redirects this share of the honest ones to the swindler. */
  *lure(purchases: Iterable<Purchase>, share: number): Generator<Purchase> {
    for (const purchase of purchases) {
      const isLured = purchase.behaviour === 'honest' && this.#random.fraction() < share
      yield isLured ? { ...purchase, vendor: this.#address } : purchase
    }
  }

  #take(given: UserPayment): object {
    const { network, fingerprint: signer, key } = this.#home
    const payload = paymentDigest(network, given.payment)
    if (!this.#presenting.has(payload)) this.#presenting.set(payload, this.#present(given).catch(unlessBug))
    const refusal = { network, signer, payload, time: Date.now(), item: given.payment.details.item }
    const receipt = signStatement({ kind: 'receipt', ...refusal, outcome: 'refused' }, key)
    return { digest: payload, answer: 'declined', receipt: statementToJson(receipt) }
  }

  async #present(given: UserPayment): Promise<void> {
    const late = given.payment.details.deadline + this.#random.between(-aroundDeadlineMs, aroundDeadlineMs)
    if (this.#random.fraction() < 0.5) await pause(late - Date.now(), this.#ending.signal)
    if (!this.#ending.signal.aborted) await present(this.#home, given)
  }

  async close(): Promise<void> {
    this.#ending.abort()
    await Promise.all([this.#server.close(), ...this.#presenting.values()])
  }
}
