// A bank that serves, with scripted validators and the services that a test adds, which find each other by name. For
// tests.
import * as fs from 'node:fs'
import * as path from 'node:path'
import type { FastifyInstance } from 'fastify'
import { certificateToPem } from '../../../proto/certificates.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { createBankServer } from '../../bank/api/service.ts'
import { Bank } from '../../bank/bank.ts'
import { openBankHome } from '../../bank/home.ts'
import { bankExtensions } from '../../extensions/bank.ts'
import { bankChannels } from '../../extensions/channels/bank/extension.ts'
import { identityOf } from '../../party/party-home.ts'
import { CertificateChecks } from '../../platform/http/identity.ts'
import { writeKeyFile } from '../../platform/runtime/files.ts'
import { createTestNetwork, type Founding, seedOfName, type TestNetwork } from '../client.ts'
import { admit, identify, revoke } from './bank.ts'
import { writeHome } from './homes.ts'

export interface Founded {
  readonly net: TestNetwork
  readonly bank: Bank
}

/** Creates a network with its bank, which has `config` in its config.json. The caller closes both. */
export async function foundBank(founding?: Founding, config: Record<string, unknown> = {}): Promise<Founded> {
  const net = await createTestNetwork(founding)
  return {
    net,
    bank: await Bank.open({ extensions: bankExtensions, home: openBankHome(writeHome(net, 'bank', config)) }),
  }
}

export const channelsAt = (bank: Bank) => bank.part(bankChannels).channels
export const reputationsAt = (bank: Bank) => bank.part(bankChannels).reputations

function serverOf(bank: Bank): FastifyInstance {
  const checks = new CertificateChecks(bank.home.roots)
  return createBankServer(bank, { identity: identityOf(bank.home), checks })
}

export class BankWorld {
  readonly net: TestNetwork
  bank: Bank
  readonly #toClose: (() => Promise<unknown>)[] = []
  readonly #services: Record<string, string> = {}
  #stopServing: () => Promise<void> = async () => {}

  protected constructor({ net, bank }: Founded) {
    this.net = net
    this.bank = bank
    this.onClose(() => net.close())
    this.onClose(() => this.bank.close())
  }

  protected serveBank(): Promise<string> {
    const server = serverOf(this.bank)
    this.#stopServing = () => server.close()
    return this.serve('bank', server)
  }

  /** Has the authority admit another bank, by default with tokens of the same value, and serves it. */
  async addBank(name: string, tokenValue = 1n): Promise<Bank> {
    const { certificate } = await identify(this.net, 'bank', name, keyOf(name))
    admit(this.net, certificate, tokenValue)
    const folder = path.join(this.net.dir, name)
    fs.mkdirSync(folder)
    fs.copyFileSync(path.join(this.bank.home.dir, 'config.json'), path.join(folder, 'config.json'))
    writeKeyFile(path.join(folder, 'key.json'), seedOfName(name))
    fs.writeFileSync(path.join(folder, 'certificate.pem'), certificateToPem(certificate))
    const bank = await Bank.open({ extensions: bankExtensions, home: openBankHome(folder) })
    this.onClose(() => bank.close())
    await this.serve(name, serverOf(bank))
    return bank
  }

  /** Makes the authority renew the bank's certificate, and restarts the bank with it. */
  async renewBank(): Promise<void> {
    const { certificate } = await identify(this.net, 'bank', 'bank', this.bank.home.key)
    admit(this.net, certificate, 1n)
    const { dir } = this.bank.home
    await this.restartBank(() => fs.writeFileSync(path.join(dir, 'certificate.pem'), certificateToPem(certificate)))
  }

  /** Stops the bank, does something to its files, and starts it again. */
  async restartBank(meanwhile: (store: string) => unknown, recover = false, spending = true): Promise<void> {
    const { dir, store } = this.bank.home
    await this.#stopServing()
    await this.bank.close()
    await meanwhile(store)
    this.bank = await Bank.open({ extensions: bankExtensions, home: openBankHome(dir), recover, spending })
    await this.serveBank()
  }

  /** Revocation, new key and `bank serve --recover`, as in docs/operating/stolen-keys.md. */
  async replaceBankKey(keyName = 'next key', spending = true): Promise<void> {
    const { dir, fingerprint } = this.bank.home
    const { certificate } = await identify(this.net, 'bank', 'bank', keyOf(keyName))
    await this.restartBank(
      () => {
        revoke(this.net, fingerprint)
        admit(this.net, certificate, 1n)
        writeKeyFile(path.join(dir, 'key.json'), seedOfName(keyName))
        fs.writeFileSync(path.join(dir, 'certificate.pem'), certificateToPem(certificate))
      },
      true,
      spending,
    )
  }

  /** Serves under a name, so that others can find it. Returns the address. */
  async serve(name: string, server: FastifyInstance): Promise<string> {
    const url = await server.listen({ port: 0, host: '127.0.0.1' })
    this.onClose(() => server.close())
    this.address(name, url)
    return url
  }

  /** Sets where a service is found. */
  address(name: string, url: string): void {
    this.#services[name] = url
    fs.writeFileSync(path.join(this.net.dir, 'services.json'), JSON.stringify(this.#services))
  }

  urlOf(name: string): string {
    return this.#services[name]!
  }

  /** Closes something at the end, in reverse order. */
  onClose(close: () => Promise<unknown>): void {
    this.#toClose.push(close)
  }

  async close(): Promise<void> {
    for (const close of this.#toClose.splice(0).reverse()) await close()
  }
}
