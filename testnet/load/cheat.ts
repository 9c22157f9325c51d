// Commits one cheat of the first paper on a running local network, for `testnet cheat`. The user first buys honestly with
// its wallet, so each cheat has a valid payment beside it.
import { randomBytes } from 'node:crypto'
import * as path from 'node:path'
import { withWallet } from '../../cli/wallet/operations.ts'
import type { AnswerJson } from '../../node/auditor/json.ts'
import { openVendorHome } from '../../node/extensions/till.ts'
import type { FullWallet } from '../../node/extensions/wallet.ts'
import { statOf } from '../../node/platform/runtime/files.ts'
import type { Invocation } from '../../node/platform/runtime/invocation.ts'
import { readGenesis } from '../../node/platform/runtime/network-files.ts'
import type { VendorHome } from '../../node/till/home.ts'
import { worthOf } from '../../node/wallet/rules.ts'
import { MupibError } from '../../proto/errors.ts'
import { genesisHash } from '../../proto/genesis.ts'
import { certificateToText } from '../../proto/payment/certificate-text.ts'
import { informationDigest } from '../../proto/payment/information.ts'
import { type PresentedPayment, paymentDigest } from '../../proto/payment/payment.ts'
import type { LooseToken } from '../../proto/token.ts'
import { openAccounts } from '../network/accounts.ts'
import { type Actor, actorNamed, type NetworkFiles, networkExists, openNetwork } from '../network/folders.ts'
import { inTurn } from '../network/vendors.ts'
import { createOutsider, type NetworkClient, openNetworkClient, openUser, presentedBy } from './network-client.ts'
import { alter, Purse } from './purse.ts'
import { serialOf } from './shopper.ts'

export type CheatKind = 'double-spend' | 'altered' | 'forged' | 'double-sell'

export interface CheatOptions {
  readonly user: string
  /** The price of the honest purchase and of the cheat, in tokens of the base value. */
  readonly tokens: number
}

/** A cheat that is signed, but that no auditor has seen yet. */
export interface Cheat {
  readonly vendor: string
  readonly auditor: Actor
  readonly payment: string
  readonly serials: readonly string[]
  /** The payment as `auditor submit` reads it. */
  readonly presented: object
  /** Presents it to the auditor. */
  present(): Promise<AnswerJson>
}

/** The vendor that takes bad tokens. It has no till, so the network's tills can go on checking tokens. */
const carelessVendor = 'careless-vendor'

/**
 * Makes the honest purchase, and signs the cheat. Creates the user and gives it tokens if need be. Throws `usage` unless
 * the folder holds a local network with a vendor, `wrong_network`, and `refused` if the honest purchase is declined.
 */
export async function prepareCheat(
  output: Invocation,
  kind: CheatKind,
  { user, tokens }: CheatOptions,
): Promise<Cheat> {
  const network = localNetwork(output.dir)
  const client = openNetworkClient(network)
  if (!statOf(path.join(network.usersFolder, user, 'config.json'))) {
    output.progress(`making the user ${user}`)
    await openUser(client, user, client.tokenValue)
  }
  let cheat: Cheat | undefined
  const sign = async (wallet: FullWallet): Promise<void> => {
    const { home } = wallet
    if (home.network !== genesisHash(readGenesis(network.genesisFile)))
      throw new MupibError('wrong_network', `the wallet of ${user} belongs to another network than ${network.dir}`)
    const shop = network.vendors[0]!
    const honest = await buyHonestly(client, wallet, shop.name, tokens, output)
    const vendor = kind === 'double-sell' ? openVendorHome(shop.folder) : await openCarelessVendor(network)
    const payment = kind === 'double-sell' ? honest : badPayment(wallet, kind, honest, tokens)
    const presented = {
      ...presentedBy(vendor, { certificate: home.certificate.der, payment }),
      vendorCertificate: certificateToText(vendor.certificate),
    }
    cheat = {
      vendor: vendor.name,
      auditor: actorNamed(network, payment.auditor),
      payment: paymentDigest(home.network, payment),
      serials: payment.tokens.map(token => serialOf(home, token)),
      presented,
      present: () => client.auditors.get(payment.auditor)!('POST', '/submissions', presented),
    }
  }
  await withWallet(network.dir, user, sign, output.progress)
  return cheat!
}

/** Only `testnet up` and its kin write network.json, so no deployment from `testnet generate` passes. */
function localNetwork(dir: string): NetworkFiles {
  if (!networkExists(dir))
    throw new MupibError('usage', `${path.resolve(dir)} holds no local test network, and only there may a user cheat`, {
      hint: 'start one in a new folder with "testnet up", and name that folder with --dir',
    })
  const network = openNetwork(dir)
  if (network.vendors.length === 0)
    throw new MupibError('usage', `the network in ${network.dir} has no vendor`, { hint: 'use one that has' })
  return network
}

/** Returns the wallet's free tokens of the base value that can still pay. */
const spareTokens = ({ state, tokenValue }: FullWallet): LooseToken[] =>
  state.tokensIn('free').filter(({ group }) => group.value === tokenValue && group.payBy > Date.now())

/** Pays with `count` tokens, and leaves at least as many in the wallet, to be altered or copied. */
async function buyHonestly(
  client: NetworkClient,
  wallet: FullWallet,
  vendor: string,
  count: number,
  output: Invocation,
): Promise<PresentedPayment> {
  const { name } = wallet.home
  const price = BigInt(count) * wallet.tokenValue
  if (spareTokens(wallet).length < 2 * count) {
    output.progress(`giving ${name} ${2 * count} tokens`)
    await openUser(client, name, 2n * price)
    await wallet.withdraw(2 * count)
  }
  output.progress(`${name} first buys honestly from ${vendor}`)
  const { entry, problem } = await wallet.pay({ vendor, item: 'tea', price })
  if (problem) throw problem
  if (entry.state === 'delivered') return entry.payment
  const reason = entry.authorization?.statement.reason ?? entry.state
  throw new MupibError('refused', `${name} cannot even buy honestly: ${reason}`, {
    hint:
      reason === 'blocked' ? `name another user, or: mupib auditor pardon ${name} --reason test` : 'name another user',
  })
}

function badPayment(wallet: FullWallet, kind: CheatKind, honest: PresentedPayment, count: number): PresentedPayment {
  const { network, key, genesis } = wallet.home
  const purse = new Purse(network, key)
  const spoil = (token: LooseToken): LooseToken => (kind === 'altered' ? alter(token) : purse.forge(token))
  const tokens = kind === 'double-spend' ? honest.tokens : spareTokens(wallet).slice(-count).map(spoil)
  // Date it before the honest payment. If the user's newest payment at the auditor were one that the wallet lacks, the
  // wallet would take itself for an old copy, and refuse to pay.
  const time = honest.time - 1
  const details = {
    vendor: carelessVendor,
    item: 'cake',
    price: worthOf(tokens),
    nonce: randomBytes(16).toString('hex'),
    deadline: time + genesis.timing.paymentMs,
  }
  const heading = { auditor: honest.auditor, time, information: informationDigest(network, details) }
  return { ...purse.sign(tokens, heading), holder: key.publicKey, details }
}

/** Opens that vendor's folder. The first cheat on a network makes it. */
function openCarelessVendor(network: NetworkFiles): Promise<VendorHome> {
  const folder = path.join(network.dir, carelessVendor)
  return inTurn(network.dir, async () => {
    if (!statOf(path.join(folder, 'config.json'))) await createOutsider(network, carelessVendor)
    await openAccounts(network, [{ kind: 'vendor', certificateFile: path.join(folder, 'certificate.pem') }])
    return openVendorHome(folder)
  })
}
