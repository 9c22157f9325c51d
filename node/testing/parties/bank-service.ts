// A bank that serves over HTTP, with scripted validators and parties that call it, for tests. Checks every answer
// against its schema.

import { bytesOfHex, toHex } from '../../../proto/bytes.ts'
import { toJson } from '../../../proto/formatting.ts'
import { certificateToText } from '../../../proto/payment/certificate-text.ts'
import { groupFromJson } from '../../../proto/payment/payment.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import type { LooseToken } from '../../../proto/token.ts'
import { createBankServer } from '../../bank/api/service.ts'
import { Bank } from '../../bank/bank.ts'
import { openBankHome } from '../../bank/home.ts'
import { type IssuePolicy, openPolicy } from '../../bank/tokens/policy.ts'
import { bankExtensions } from '../../extensions/bank.ts'
import { identityOf } from '../../party/party-home.ts'
import { type Peer, signedCall } from '../../platform/http/client.ts'
import { CertificateChecks, type Identity } from '../../platform/http/identity.ts'
import { createTestNetwork, type Founding, type TestNetwork } from '../client.ts'
import { until } from '../waiting.ts'
import { admit, identify } from './bank.ts'
import { writeHome } from './homes.ts'

export interface Withdrawn {
  readonly order: string
  readonly publication: number
  readonly tokens: { group: unknown; index: number; signature: string }[]
  readonly balance: string
}

export const keyText = ({ key }: Identity): string => toHex(key.publicKey)
export const order = (number: number): string => number.toString(16).padStart(32, '0')

export class ServedBank {
  readonly net: TestNetwork
  readonly bank: Bank
  readonly base: string
  readonly checks: CertificateChecks
  readonly operator: Identity
  /** The auditor of genesis, with an account. */
  readonly auditor: Identity
  readonly #close: () => Promise<string[]>
  #parties = 0

  private constructor(
    parts: Pick<ServedBank, 'net' | 'bank' | 'base' | 'checks' | 'operator' | 'auditor'>,
    close: () => Promise<string[]>,
  ) {
    this.net = parts.net
    this.bank = parts.bank
    this.base = parts.base
    this.checks = parts.checks
    this.operator = parts.operator
    this.auditor = parts.auditor
    this.#close = close
  }

  /** Starts the bank, with `config` in its config.json. It asks `policy` again for each order. */
  static async start(
    policy: () => IssuePolicy = () => openPolicy,
    founding?: Founding,
    config: Record<string, unknown> = {},
  ): Promise<ServedBank> {
    const net = await createTestNetwork(founding)
    const home = openBankHome(writeHome(net, 'bank', config))
    const bank = await Bank.open({
      extensions: bankExtensions,
      home,
      policy: { refusalOf: account => policy().refusalOf(account) },
    })
    const operator = identityOf(home)
    const checks = new CertificateChecks(home.roots)
    const server = createBankServer(bank, { identity: operator, checks })
    const misshapen: string[] = []
    server.addHook('preSerialization', async (request, reply, payload) => {
      const { response } = request.routeOptions.schema as { response?: Record<string, object> }
      const schema = response?.[reply.statusCode] ?? response?.default
      const fits = schema === undefined || request.compileValidationSchema(schema)(JSON.parse(toJson(payload)))
      if (fits === false) misshapen.push(`${request.method} ${request.url}: ${toJson(payload)}`)
      return payload
    })
    const base = await server.listen({ port: 0, host: '127.0.0.1' })
    const auditor = await identify(net, 'auditor', 'auditor', keyOf('auditor'))
    admit(net, auditor.certificate)
    await until(() => home.members.ofCertificate(auditor.certificate.facts.fingerprint), 1_000)
    const served = new ServedBank({ net, bank, base, checks, operator, auditor }, async () => {
      await server.close()
      await bank.close()
      await net.close()
      return misshapen
    })
    await served.open(auditor)
    return served
  }

  /** Stops everything; returns the answers that did not match their schema. */
  close(): Promise<string[]> {
    return this.#close()
  }

  ask<T = Record<string, unknown>>(by: Identity, method: 'GET' | 'POST', path: string, body?: unknown): Promise<T> {
    return signedCall<T>({ identity: by, checks: this.checks }, this.peer, method, path, body)
  }

  get peer(): Peer {
    return { base: this.base, name: 'bank', role: 'bank' }
  }

  open(party: Identity): Promise<{ account: unknown }> {
    return this.ask(this.operator, 'POST', '/accounts', { certificate: certificateToText(party.certificate) })
  }

  /** Creates a party with an account and this much money. */
  async party(role: 'user' | 'vendor' | 'auditor', money = 0n): Promise<Identity> {
    this.#parties += 1
    const identity = await identify(this.net, role, `${role}-${this.#parties}`)
    if (role === 'auditor') {
      admit(this.net, identity.certificate)
      await until(() => this.bank.home.members.find(role, identity.certificate.name))
    }
    await this.open(identity)
    const deposit = { account: keyText(identity), amount: money, reference: `r${this.#parties}` }
    if (money > 0n) await this.ask(this.operator, 'POST', '/deposits', deposit)
    return identity
  }

  async withdraw(
    user: Identity,
    count: number,
    number = 1,
    value?: bigint,
  ): Promise<{ withdrawn: Withdrawn; tokens: LooseToken[] }> {
    const withdrawn = await this.ask<Withdrawn>(user, 'POST', '/withdrawals', { order: order(number), count, value })
    const tokens = withdrawn.tokens.map(({ group, index, signature }) => ({
      group: groupFromJson(group, 'tokens'),
      index,
      signature: bytesOfHex(signature),
    }))
    return { withdrawn, tokens }
  }
}
