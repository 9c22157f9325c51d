// Vendors, wallets and their bank, with scripted validators, an auditor that says whatever a test wants, and stores
// that fail. For tests.

import * as fs from 'node:fs'
import * as path from 'node:path'
import type { FastifyInstance } from 'fastify'
import { toHex } from '../../../proto/bytes.ts'
import { certificateToPem } from '../../../proto/certificates.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { type SigningKey, signingKeyFromSeed } from '../../../proto/crypto/keys.ts'
import { MupibError } from '../../../proto/errors.ts'
import {
  paymentDigest,
  presentedFromJson,
  type SignedParts,
  signedParts,
  userPaymentFromJson,
} from '../../../proto/payment/payment.ts'
import { type AnswerName, type StatementJson, signStatement, statementToJson } from '../../../proto/statements.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { Auditor } from '../../auditor/auditor.ts'
import { openAuditorHome } from '../../auditor/home.ts'
import { createAuditorServer } from '../../auditor/service.ts'
import { auditorExtensions } from '../../extensions/auditor.ts'
import { createVendorServer, type OpenVendor, openVendor, openVendorHome } from '../../extensions/till.ts'
import { FullWallet } from '../../extensions/wallet.ts'
import { identityOf } from '../../party/party-home.ts'
import type { PartyLog } from '../../party/party-log.ts'
import { answerEach } from '../../platform/http/batcher.ts'
import { callerOf } from '../../platform/http/handler.ts'
import { CertificateChecks, type Identity } from '../../platform/http/identity.ts'
import { bodyLimits } from '../../platform/http/request.ts'
import { createServer } from '../../platform/http/server.ts'
import { writeKeyFile } from '../../platform/runtime/files.ts'
import type { Database } from '../../platform/storage/database.ts'
import { openWalletHome } from '../../wallet/home.ts'
import { seedOfName, type TestNetwork } from '../client.ts'
import { identify, openAccount } from './bank.ts'
import { BankWorld, foundBank } from './bank-world.ts'
import { writeHome } from './homes.ts'

/**
 * Writes the home of a party with a certificate of the network's authority, in `vendors/NAME` or `users/NAME`.
 * Returns the folder.
 */
export async function writePartyHome(
  net: TestNetwork,
  role: 'vendor' | 'user',
  name: string,
  own: Record<string, unknown> = {},
): Promise<string> {
  const folder = path.join(net.dir, `${role}s`, name)
  fs.mkdirSync(folder, { recursive: true })
  writeKeyFile(path.join(folder, 'key.json'), seedOfName(`user ${name}`))
  const { certificate } = await identify(net, role, name)
  fs.writeFileSync(path.join(folder, 'certificate.pem'), certificateToPem(certificate))
  const files = { genesis: '../../genesis.json', key: 'key.json', certificate: 'certificate.pem', store: 'store' }
  const service = { http: { host: '127.0.0.1', port: 0 }, runFile: 'run.json', refuseUnlisted: false }
  const config = {
    ...files,
    services: '../../services.json',
    bank: 'bank',
    ...(role === 'vendor' ? service : {}),
    ...own,
  }
  fs.writeFileSync(path.join(folder, 'config.json'), JSON.stringify(config))
  return folder
}

/** What a scripted auditor does with a payment: gives an answer, sends its own authorization, or stays silent. */
export type AuditorScript = (digest: Digest) => AnswerName | { readonly authorization: StatementJson } | 'silent'

/** An auditor that keeps its promises and checks nothing, for whatever the real one cannot be made to do. */
export class ScriptedAuditor {
  readonly identity: Identity
  readonly server: FastifyInstance
  /** Bytes of all presentations received, by payment. */
  readonly presented = new Map<Digest, Set<string>>()
  /** Payments that contained each token. */
  readonly spent = new Map<string, Set<Digest>>()
  /** The newest payment that it reports for each user, by key in hex. */
  readonly newest = new Map<string, SignedParts>()
  /** Its last answer to each payment. */
  readonly authorizations = new Map<Digest, StatementJson>()
  script: AuditorScript = () => 'approved'
  /** What it says about every user's trust and every token. */
  trust: object = { blockSize: 100, blocked: false }
  tokenState: (serial: string) => string = () => 'unknown'
  /** How far its clock is behind, in milliseconds. */
  behindMs = 0
  /** What it says about members: nothing, whatever the ledger decided. */
  members: object = {}

  constructor(identity: Identity) {
    this.identity = identity
    this.server = createServer({ identity, checks: new CertificateChecks(identity.roots) })
    const { network } = identity
    this.server.post('/payments', { config: { access: ['vendor'] }, bodyLimit: bodyLimits.payment }, (request, reply) =>
      answerEach(request.body, async body => {
        const { presentation, authorization: _, transfer: __, ...given } = body as Record<string, unknown>
        const { payment } = userPaymentFromJson(given, network)
        const digest = paymentDigest(network, payment)
        for (const { group, index } of payment.tokens) {
          const serial = `bank-${group.publication}-${index}`
          this.spent.set(serial, (this.spent.get(serial) ?? new Set()).add(digest))
        }
        this.newest.set(toHex(payment.holder), signedParts(network, payment))
        this.presented.set(digest, (this.presented.get(digest) ?? new Set()).add(JSON.stringify(presentation)))
        const wanted = this.authorizations.has(digest) ? undefined : this.script(digest)
        if (wanted === 'silent') {
          reply.hijack()
          return new Promise(() => {})
        }
        if (typeof wanted === 'object') return { digest, ...wanted }
        if (wanted) this.rule(digest, wanted)
        return { digest, authorization: this.authorizations.get(digest) }
      }),
    )
    this.server.get('/payments/newest', { config: { access: ['user'] } }, async request => ({
      payment: this.newest.get(toHex(callerOf(request).facts.publicKey)),
    }))
    this.server.get<{ Params: { digest: string } }>(
      '/payments/:digest',
      { config: { access: ['vendor', 'user'] } },
      async ({ params: { digest } }) => ({ digest, authorization: this.#known(digest) }),
    )
    this.server.get('/members', { config: { access: ['vendor', 'user'] } }, async () => this.members)
    this.server.get('/trust/:user', { config: { access: ['vendor'] } }, async () => this.trust)
    this.server.post<{ Body: { serials: string[] } }>(
      '/tokens/state',
      { config: { access: ['user'] } },
      async ({ body }) => ({
        states: Object.fromEntries(body.serials.map(serial => [serial, this.tokenState(serial)])),
      }),
    )
    this.server.post('/inquiries', { config: { access: ['user'] } }, async request => {
      const payment = presentedFromJson(request.body, network)
      const digest = paymentDigest(network, payment)
      if (!this.authorizations.has(digest)) {
        if (Date.now() <= payment.details.deadline) throw new MupibError('too_early', 'it may still be presented')
        this.rule(digest, 'not_queued')
      }
      return { digest, authorization: this.authorizations.get(digest) }
    })
  }

  #known(digest: Digest): StatementJson {
    const authorization = this.authorizations.get(digest)
    if (!authorization) throw new MupibError('not_found', 'no such payment', { time: Date.now() - this.behindMs })
    return authorization
  }

  /** Signs an authorization and stores it. */
  rule(digest: Digest, answer: AnswerName, key: SigningKey = this.identity.key): StatementJson {
    const { network, certificate } = this.identity
    const reason = answer === 'declined' ? 'invalid_tokens' : ''
    const heading = {
      network,
      signer: certificate.facts.fingerprint,
      payload: digest,
      time: Date.now() - this.behindMs,
    }
    const authorization = statementToJson(
      signStatement({ kind: 'authorization', ...heading, answer, reason, block: 0 }, key),
    )
    if (key === this.identity.key) this.authorizations.set(digest, authorization)
    return authorization
  }
}

/** A till that serves. */
export interface ServedTill extends OpenVendor {
  readonly url: string
  /** The kinds of what it has logged. */
  readonly logged: readonly string[]
  stop(): Promise<void>
}

/** A network with a bank that serves. Each test adds auditors, vendors and wallets. */
export class PartyWorld extends BankWorld {
  readonly #auditors = new Map<string, { readonly auditor: Auditor; readonly server: FastifyInstance }>()

  static async start(...founding: Parameters<typeof foundBank>): Promise<PartyWorld> {
    const world = new PartyWorld(await foundBank(...founding))
    await world.serveBank()
    return world
  }

  async scriptedAuditor(): Promise<ScriptedAuditor> {
    const auditor = new ScriptedAuditor(identityOf(openAuditorHome(writeHome(this.net, 'auditor'))))
    await this.serve('auditor', auditor.server)
    return auditor
  }

  /** Starts a real auditor, with this much money at the bank to pay vendors. */
  async auditor(w0: number, money = 10_000, name = 'auditor', settings: object = {}): Promise<Auditor> {
    await openAccount(this.bank, this.net, 'auditor', name, money, keyOf(name))
    const folder = writeHome(
      this.net,
      'auditor',
      { services: '../services.json', trust: { w0 }, declineSpent: undefined, ...settings },
      name,
    )
    const auditor = await this.#serveAuditor(folder, false)
    this.onClose(() => this.#auditors.get(name)!.auditor.close())
    return auditor
  }

  async #serveAuditor(folder: string, recover: boolean, without: string[] = []): Promise<Auditor> {
    const home = openAuditorHome(folder)
    const auditor = await Auditor.open({ extensions: auditorExtensions, home, recover, without })
    const options = { identity: identityOf(home), checks: auditor.checks }
    const server = createAuditorServer(auditor, options)
    this.#auditors.set(home.name, { auditor, server })
    await this.serve(home.name, server)
    return auditor
  }

  /** Stops the first auditor, does something to its files, and starts it again. */
  async restartAuditor(meanwhile: (store: string) => unknown, recover = false, without?: string[]): Promise<Auditor> {
    const { auditor, server } = this.#auditors.get('auditor')!
    await server.close()
    await auditor.close()
    await meanwhile(auditor.home.store)
    return this.#serveAuditor(auditor.home.dir, recover, without)
  }

  /** Starts a vendor. The same name is the same vendor again. By default it uses the store of its home. */
  async till(name: string, own: Record<string, unknown> = {}, database?: Database): Promise<ServedTill> {
    return this.openTill(await writePartyHome(this.net, 'vendor', name, own), database)
  }

  /** Stops a vendor, and starts it with a key that replaces its earlier ones. */
  async withNewKey({ till: { home }, stop }: ServedTill): Promise<ServedTill> {
    await stop()
    const replaced = [...home.certificate.replacedKeys, toHex(home.key.publicKey)]
    const seed = seedOfName(`key ${replaced.length + 1} of ${home.name}`)
    const { certificate } = await identify(this.net, 'vendor', home.name, signingKeyFromSeed(seed), replaced)
    const folder = path.dirname(home.store)
    writeKeyFile(path.join(folder, 'key.json'), seed)
    fs.writeFileSync(path.join(folder, 'certificate.pem'), certificateToPem(certificate))
    await this.bank.openAccount(certificate)
    return this.openTill(folder)
  }

  /** Starts a vendor with the certificate that its folder has. */
  async openTill(folder: string, database?: Database): Promise<ServedTill> {
    const home = openVendorHome(folder)
    const logged: string[] = []
    const log: PartyLog = ({ kind }) => void logged.push(kind)
    const vendor = await openVendor(home, database ? { database, log } : { log })
    const { till, tabs } = vendor
    till.failed.catch(() => {})
    const checks = new CertificateChecks(home.roots)
    const server = await createVendorServer(vendor, { identity: identityOf(home), checks })
    const url = await this.serve(home.name, server)
    let stopped: Promise<void> | undefined
    const stop = (): Promise<void> => {
      stopped ??= Promise.all([till.close(), tabs.close()]).then(() => server.close())
      return stopped
    }
    this.onClose(stop)
    return { ...vendor, url, logged, stop }
  }

  /** Opens a wallet whose user has this much money at the bank. The same name is the same user again. */
  async wallet(name: string, money = 0, own: Record<string, unknown> = {}, database?: Database): Promise<FullWallet> {
    const folder = await writePartyHome(this.net, 'user', name, { auditor: 'auditor', ...own })
    await openAccount(this.bank, this.net, 'user', name, money)
    return this.openWallet(folder, database)
  }

  async openWallet(folder: string, database?: Database): Promise<FullWallet> {
    const wallet = await FullWallet.open({ home: openWalletHome(folder), ...(database ? { database } : {}) })
    this.onClose(() => wallet.close())
    return wallet
  }

  /** Returns the user's balance at the bank. */
  moneyOf(wallet: FullWallet): bigint {
    return this.bank.account(toHex(wallet.home.key.publicKey)).balance
  }
}
