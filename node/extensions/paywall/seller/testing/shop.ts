// A seller and a buyer for tests of paid calls. The buyer signs its payments itself, so a test decides what it sends, and when.

import { once } from 'node:events'
import { createServer, type RequestListener, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { sha256Hex } from '../../../../../proto/crypto/hash.ts'
import type { LooseToken } from '../../../../../proto/token.ts'
import {
  encodeHeader,
  headerNames,
  type PaymentResponse,
  readPaymentRequired,
  readPaymentResponse,
  termsOf,
  x402Version,
} from '../../../../../proto/x402/headers.ts'
import { sealedItem } from '../../../../../proto/x402/item.ts'
import { payloadOf, secretBytes } from '../../../../../proto/x402/payload.ts'
import type { Database } from '../../../../platform/storage/database.ts'
import { openAccount } from '../../../../testing/parties/bank.ts'
import { type PaymentParts, payWith, userKey } from '../../../../testing/parties/homes.ts'
import { PartyWorld, type ScriptedAuditor, type ServedTill } from '../../../../testing/parties/party-world.ts'
import { publicTill } from '../open-till.ts'
import type { Till } from '../types.ts'

/** A request with its payment, which can be sent any number of times. */
export interface PaidRequest {
  readonly header: string
  send(url?: string, init?: RequestInit): Promise<Response>
}

export class Shop {
  readonly world: PartyWorld
  readonly auditor: ScriptedAuditor
  readonly warnings: string[] = []
  readonly #certificate: Uint8Array
  readonly #tokens: LooseToken[]

  private constructor(world: PartyWorld, auditor: ScriptedAuditor, certificate: Uint8Array, tokens: LooseToken[]) {
    this.world = world
    this.auditor = auditor
    this.#certificate = certificate
    this.#tokens = tokens
  }

  /** Starts a bank and a scripted auditor, and gives alice so many tokens. */
  static async start(count = 200): Promise<Shop> {
    const world = await PartyWorld.start()
    const auditor = await world.scriptedAuditor()
    const { certificate } = await openAccount(world.bank, world.net, 'user', 'alice', count)
    const { tokens } = await world.bank.issueFinal({ holder: userKey('alice').publicKey, count })
    return new Shop(world, auditor, certificate.der, [...tokens])
  }

  /** Starts a vendor that has an account. The same name is the same vendor again. */
  async till(name: string, own = {}, database?: Database): Promise<{ till: Till; served: ServedTill }> {
    await openAccount(this.world.bank, this.world.net, 'vendor', name, 0)
    const served = await this.world.till(name, own, database)
    return { served, till: await publicTill(served, { onWarning: text => void this.warnings.push(text) }) }
  }

  /** Serves on loopback until the world closes, and returns the URL. */
  async listen(listener: RequestListener | Server): Promise<string> {
    const server = typeof listener === 'function' ? createServer(listener) : listener
    await once(server.listen(0, '127.0.0.1'), 'listening')
    this.world.onClose(async () => void server.close().closeAllConnections())
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  }

  /** Asks for the terms of a request, and signs a payment for them. `parts` replace the payment's fields. */
  async prepare(url: string, init: RequestInit = {}, parts: PaymentParts = {}): Promise<PaidRequest> {
    const { network } = this.world.net.ledger
    const unpaid = await fetch(url, init)
    const text = await unpaid.text()
    if (unpaid.status !== 402) throw new Error(`${url} answers ${unpaid.status}: ${text}`)
    const accepted = readPaymentRequired(unpaid.headers.get(headerNames.required)!, network)!
    const { vendor, item, price, timeoutSeconds } = termsOf(accepted)
    const secret = crypto.getRandomValues(new Uint8Array(secretBytes))
    const details = {
      vendor,
      item: sealedItem({ item, salt: sha256Hex(secret) }),
      price,
      deadline: Date.now() + 1_000 * timeoutSeconds,
      ...parts,
    }
    const payment = payWith(network, userKey('alice'), this.#tokens.splice(0, Number(details.price)), details)
    const payload = payloadOf({ certificate: this.#certificate, payment, secret })
    const header = encodeHeader({ x402Version, accepted, payload })
    const send = (to = url, more: RequestInit = {}): Promise<Response> =>
      fetch(to, { ...init, ...more, headers: { [headerNames.signature]: header, ...init.headers, ...more.headers } })
    return { header, send }
  }

  async pay(url: string, init?: RequestInit, parts?: PaymentParts): Promise<Response> {
    return (await this.prepare(url, init, parts)).send()
  }
}

export const paymentOf = (response: Response): PaymentResponse =>
  readPaymentResponse(response.headers.get(headerNames.response)!)

/** Returns a response's status and what it says of its payment, such as `402 not_charged interrupted`. */
export function summaryOf(response: Response): string {
  const { success, errorReason, extra } = paymentOf(response)
  return [response.status, success ? 'paid' : errorReason, extra?.reason].filter(Boolean).join(' ')
}
