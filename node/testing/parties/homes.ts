// Homes of banks and auditors on disk, and a user who pays, for tests with scripted validators.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { vi } from 'vitest'
import type { Digest } from '../../../proto/crypto/hash.ts'
import type { SigningKey } from '../../../proto/crypto/keys.ts'
import { derToPem } from '../../../proto/crypto/pem.ts'
import { informationDigest } from '../../../proto/payment/information.ts'
import { type PresentedPayment, paymentDigest, returnTo } from '../../../proto/payment/payment.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import type { LooseToken } from '../../../proto/token.ts'
import { signPayload } from '../../../proto/token.ts'
import { UnpaidStorage } from '../../party/unpaid-storage.ts'
import { writeKeyFile } from '../../platform/runtime/files.ts'
import { seedOfName, type TestNetwork } from '../client.ts'

/**
 * Writes the home of a bank or an auditor, with `more` in its config. Returns the folder. The auditor is the first
 * paper's, so that a test can get a verdict on a double spend; `declineSpent: undefined` gives the default.
 */
export function writeHome(
  net: TestNetwork,
  role: 'bank' | 'auditor',
  more: Record<string, unknown> = {},
  name: string = role,
): string {
  const folder = path.join(net.dir, name)
  fs.mkdirSync(folder, { recursive: true })
  writeKeyFile(path.join(folder, 'key.json'), seedOfName(name))
  const member = net.genesis.members.find(candidate => candidate.role === role && candidate.name === name)!
  fs.writeFileSync(path.join(folder, 'certificate.pem'), derToPem(member.certificateDer))
  const files = { genesis: '../genesis.json', key: 'key.json', certificate: 'certificate.pem', peers: '../peers.json' }
  const service = { http: { host: '127.0.0.1', port: 0 }, runFile: 'run.json' }
  const config = { ...files, store: 'store', ...service, ...(role === 'auditor' && { declineSpent: false }), ...more }
  fs.writeFileSync(path.join(folder, 'config.json'), JSON.stringify(config))
  return folder
}

let purchases = 0

/** How a payment differs from the default. */
export type PaymentParts = Partial<PresentedPayment['details'] & Pick<PresentedPayment, 'auditor'>>

/** Creates a payment for one item, signed by the tokens' holder. `parts` replace its fields before it is signed. */
export function payWith(
  network: string,
  holder: SigningKey,
  tokens: readonly LooseToken[],
  parts: PaymentParts = {},
  time = Date.now(),
): PresentedPayment {
  purchases += 1
  const { auditor = 'auditor', ...others } = parts
  const details = {
    vendor: 'vendor-1',
    item: 'an article',
    price: BigInt(tokens.length),
    nonce: purchases.toString(16).padStart(32, '0'),
    deadline: time + 300_000,
    ...others,
  }
  const information = informationDigest(network, details)
  const unsigned = { auditor, time, information, tokens, details, holder: holder.publicKey }
  return { ...unsigned, signature: signPayload(paymentDigest(network, unsigned), holder) }
}

/** Signs tokens back to the bank. */
export function returnWith(network: Digest, holder: SigningKey, tokens: readonly LooseToken[]) {
  const unsigned = { ...returnTo('bank', Date.now()), tokens }
  return { ...unsigned, signature: signPayload(paymentDigest(network, unsigned), holder) }
}

/** Returns the token with a different bank signature. */
export function altered(token: LooseToken): LooseToken {
  const signature = Uint8Array.from(token.signature)
  signature[7]! ^= 1
  return { ...token, signature }
}

export const userKey = (name: string): SigningKey => keyOf(`user ${name}`)

/** Makes the next refused payment that a service counts weigh as much as more than a day's. */
export function weighNextRefusal(): void {
  const { count } = UnpaidStorage.prototype
  const spy = vi.spyOn(UnpaidStorage.prototype, 'count').mockImplementation(function (this: UnpaidStorage, user) {
    spy.mockRestore()
    count.call(this, user, Array(400_000).fill({}))
  })
}

/** Copies the store of a stopped party, for `restoreCopy`. */
export const keepCopy = (store: string): void => fs.cpSync(store, `${store}.old`, { recursive: true })

/** Deletes the store of a stopped party. */
export const wipe = (store: string): void => fs.rmSync(store, { recursive: true })

/** Puts the old copy in the place of a stopped party's store. */
export function restoreCopy(store: string): void {
  wipe(store)
  fs.renameSync(`${store}.old`, store)
}
