// The client by which loads use a running network. It creates users with money, and calls the banks and the auditors as their operators.

import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import * as path from 'node:path'
import type { Reconciled } from '../../cli/auditor/reconcile.ts'
import { createWallet } from '../../cli/wallet/operations.ts'
import { openAuditorHome } from '../../node/auditor/home.ts'
import { type AuditorOperations, allBlocks } from '../../node/auditor/operations.ts'
import { type StatementOfJson, wholeStatement } from '../../node/bank/api/json.ts'
import { bankSettings } from '../../node/bank/home.ts'
import { openVendorHome } from '../../node/extensions/till.ts'
import { identityOf } from '../../node/party/party-home.ts'
import { serviceNamed } from '../../node/party/services.ts'
import { type CallLimits, ownService, signedCall } from '../../node/platform/http/client.ts'
import { CertificateChecks } from '../../node/platform/http/identity.ts'
import { readConfig, statOf } from '../../node/platform/runtime/files.ts'
import { readGenesis } from '../../node/platform/runtime/network-files.ts'
import type { VendorHome } from '../../node/till/home.ts'
import { openWalletHome, type WalletHome, type WalletSettings } from '../../node/wallet/home.ts'
import { toHex } from '../../proto/bytes.ts'
import { assert } from '../../proto/errors.ts'
import { certificateToText } from '../../proto/payment/certificate-text.ts'
import {
  type PresentedPayment,
  paymentDigest,
  type UserPayment,
  userPaymentToJson,
} from '../../proto/payment/payment.ts'
import { type Presentation, signStatement, statementToJson } from '../../proto/statements.ts'
import { bankOperator } from '../network/accounts.ts'
import { type Actor, actorNamed, type NetworkFiles, withVendor } from '../network/folders.ts'
import { makeVendor } from '../network/vendors.ts'
import { askProgram } from '../shared/run-program.ts'

/** Calls a service as its operator. */
export type Operator = ReturnType<typeof ownService>

/** What an auditor answers to one of its operations. */
export type AuditorAnswer<Name extends keyof AuditorOperations> = Awaited<ReturnType<AuditorOperations[Name]>>

/** Returns all entries of the account of a key, given in hex. */
export const statementAt = (bank: Operator, key: string): Promise<StatementOfJson> =>
  wholeStatement(after => bank('GET', `/statement/${key}?after=${after}`))

/** Returns all token blocks of an auditor. */
export const blocksAt = (auditor: Operator): Promise<AuditorAnswer<'blocks'>> =>
  allBlocks(after => auditor<AuditorAnswer<'blocks'>>('GET', `/blocks?after=${after}`))

export interface NetworkClient {
  readonly files: NetworkFiles
  /** Base value of a token in minor units. */
  readonly tokenValue: bigint
  /** Whether the first bank is set to issue tokens above that value. */
  readonly denominations: boolean
  /** Calls each bank as its operator, by name. */
  readonly banks: ReadonlyMap<string, Operator>
  /** Calls the first bank. */
  readonly bank: Operator
  /** Calls each auditor as its operator, by name. */
  readonly auditors: ReadonlyMap<string, Operator>
  /** Calls the first auditor. */
  readonly auditor: Operator
}

/** Connects anew whenever the party has got another certificate, or an address has changed. */
function withPresentKey({ servicesFile }: NetworkFiles, { certificateFile }: Actor, connect: () => Operator): Operator {
  let known: { readonly read: string; readonly call: Operator } | undefined
  return async (...request) => {
    const read = readFileSync(certificateFile, 'utf8') + readFileSync(servicesFile, 'utf8')
    if (known?.read !== read) known = { read, call: connect() }
    return known.call(...request)
  }
}

/** Calls a till as its operator. */
export const tillOperator = ({ servicesFile }: NetworkFiles, { name, folder }: Actor, limits?: CallLimits): Operator =>
  ownService(identityOf(openVendorHome(folder)), serviceNamed(servicesFile, name, 'vendor').base, limits)

const auditorOperator = ({ servicesFile }: NetworkFiles, { name, folder }: Actor): Operator =>
  ownService(identityOf(openAuditorHome(folder)), serviceNamed(servicesFile, name, 'auditor').base)

/** Returns a client of a running network. Its calls throw `unreachable`. */
export function openNetworkClient(files: NetworkFiles): NetworkClient {
  const bank = readGenesis(files.genesisFile).members.find(({ role }) => role === 'bank')
  assert(bank, 'a local network has a bank')
  const operators = (actors: readonly Actor[], connect: typeof auditorOperator): Map<string, Operator> =>
    new Map(actors.map(actor => [actor.name, withPresentKey(files, actor, () => connect(files, actor))]))
  const [banks, auditors] = [operators(files.banks, bankOperator), operators(files.auditors, auditorOperator)]
  const file = files.bank.configFile
  return {
    files,
    tokenValue: bank.tokenValue,
    denominations: bankSettings.hasDenominations.read(readConfig(file), 'denominations', { file }),
    banks,
    bank: banks.get(files.bank.name)!,
    auditors,
    auditor: auditors.get(files.auditor.name)!,
  }
}

/** Has an auditor reconcile its books with those of banks, vendors and ledger. Throws `refused` if it cannot. */
export function reconcile(
  { files }: NetworkClient,
  signal: AbortSignal,
  auditor = files.auditor.name,
): Promise<Reconciled> {
  const dir = auditor === files.auditor.name ? files.dir : actorNamed(files, auditor).folder
  return askProgram(['auditor', 'books', '--reconcile', '--dir', dir], `${auditor} cannot reconcile`, signal)
}

/** Opens a user's account with this money at every bank, and creates its wallet if it has none. */
export async function openUser(
  { files, banks }: NetworkClient,
  name: string,
  money: bigint,
  chosen: Partial<WalletSettings> = {},
): Promise<WalletHome> {
  const configFile = path.join(files.usersFolder, name, 'config.json')
  if (!statOf(configFile)) await createWallet(files.dir, name, chosen)
  const home = openWalletHome(files.dir, name)
  for (const bank of banks.values()) {
    await bank('POST', '/accounts', { certificate: certificateToText(home.certificate) })
    const reference = `load ${randomBytes(8).toString('hex')} of ${name}`
    await bank('POST', '/deposits', { account: toHex(home.key.publicKey), amount: money, reference })
  }
  return home
}

/** A vendor without a till. It is not among the network's vendors, whose sales have to match the auditors' books. */
export interface Outsider {
  readonly actor: Actor
  readonly home: VendorHome
}

/** Gives such a vendor its certificate and its folder, but no account. */
export async function createOutsider(files: NetworkFiles, name: string): Promise<Outsider> {
  const folder = path.join(files.dir, name)
  const actor = {
    ...actorNamed(withVendor(files, name), name),
    folder,
    configFile: path.join(folder, 'config.json'),
    certificateFile: path.join(folder, 'certificate.pem'),
  }
  await makeVendor(files, actor, [])
  return { actor, home: openVendorHome(folder) }
}

/** Double selling: presents a payment again, in the vendor's name and under a new signature. */
export function sellAgain({ certificate, servicesFile }: WalletHome, payment: PresentedPayment): Promise<void> {
  const home = openVendorHome(path.join(path.dirname(servicesFile), 'vendors', payment.details.vendor))
  return present(home, { certificate: certificate.der, payment })
}

/** Returns a payment in JSON, with a presentation that the vendor signs now. */
export function presentedBy(home: VendorHome, given: UserPayment): object {
  const { payment } = given
  const presentation: Presentation = {
    kind: 'presentation',
    network: home.network,
    signer: home.fingerprint,
    payload: paymentDigest(home.network, payment),
    time: Date.now(),
    auditor: payment.auditor,
    holderSignature: payment.signature,
  }
  return { ...userPaymentToJson(given), presentation: statementToJson(signStatement(presentation, home.key)) }
}

/**
 * Presents a payment to its auditor, without a till. `shown` holds earlier statements about it that carry the auditor's
 * signature.
 */
export async function present(home: VendorHome, given: UserPayment, shown: object = {}): Promise<void> {
  const caller = { identity: identityOf(home), checks: new CertificateChecks('any issuer') }
  const auditor = serviceNamed(home.servicesFile, given.payment.auditor, 'auditor')
  await signedCall(caller, auditor, 'POST', '/payments', { ...shown, ...presentedBy(home, given) })
}
