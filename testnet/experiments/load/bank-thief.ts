// What a thief does with the key of a bank: it acts as the operator while the bank runs, and signs records in its name.
import { randomBytes } from 'node:crypto'
import type { AccountJson } from '../../../node/bank/api/json.ts'
import { sealNote } from '../../../node/bank/notes/note.ts'
import { signTokens, tokensOf } from '../../../node/bank/tokens/issuer.ts'
import { orderBytes } from '../../../node/bank/tokens/rules.ts'
import { sealOrders } from '../../../node/bank/tokens/sealed-orders.ts'
import { layOutTokens } from '../../../node/ledger/form.ts'
import { Mutex } from '../../../node/platform/runtime/mutex.ts'
import { atMost } from '../../../node/platform/runtime/timers.ts'
import { toHex } from '../../../proto/bytes.ts'
import { type ChannelClaim, signClose } from '../../../proto/channel/claims.ts'
import { paywordAnchor, paywordStep } from '../../../proto/channel/payword.ts'
import { type ChannelTerms, channelDigest, signChannel } from '../../../proto/channel/terms.ts'
import { randomSeed, type SigningKey, signingKeyFromSeed } from '../../../proto/crypto/keys.ts'
import { limits } from '../../../proto/limits.ts'
import { returnTo } from '../../../proto/payment/payment.ts'
import { type Publication, type SignedRecord, signRecord, unnumbered } from '../../../proto/records.ts'
import type { LooseToken } from '../../../proto/token.ts'
import type { GenesisClient } from '../../load/genesis-client.ts'
import type { NetworkClient, Operator } from '../../load/network-client.ts'
import { Purse } from '../../load/purse.ts'
import type { SeededRandom } from '../../shared/random.ts'
import type { bankTricks } from '../file/actions.ts'
import { type Bystander, keyOf, savings } from './bystanders.ts'

export interface BankThief extends GenesisClient {
  readonly networkClient: NetworkClient
  /** Calls the bank with the stolen key. */
  readonly call: Operator
  readonly submit: (record: SignedRecord) => Promise<unknown>
  readonly settlementMs: number
  readonly random: SeededRandom
}

/**
 * The prefix of the thief's booking references. A real operator would find these bookings by their absence from its own
 * records.
 */
export const thiefsReference = 'theft'

const dayMs = 86_400_000
/** A bank that is cut off from the ledger books at once, but does not confirm. So the thief waits only this long. */
const confirmationMs = 100

function drawKey({ networkClient, random }: BankThief, names: readonly (Bystander | 'madeUp')[]): SigningKey {
  const name = random.pick(names)
  return name === 'madeUp' ? signingKeyFromSeed(randomSeed()) : keyOf(networkClient, name)
}

/** Less than a bystander has, more than that, or a fortune; in minor units. */
const drawAmount = ({ networkClient, random }: BankThief): bigint =>
  BigInt(random.pick([1, savings / 2, savings + 1, 1e9])) * networkClient.tokenValue

const book = ({ call, random }: BankThief, route: string, account: string, amount: bigint | string) =>
  atMost(confirmationMs, call('POST', route, { account, amount, reference: `${thiefsReference} ${random.uint32()}` }))

const deposit = (thief: BankThief) =>
  book(thief, '/deposits', toHex(drawKey(thief, ['mule', 'mule', 'fence', 'heir']).publicKey), drawAmount(thief))

async function debit(thief: BankThief): Promise<void> {
  const { accounts } = await thief.call<{ accounts: AccountJson[] }>('GET', '/accounts')
  const { key, balance } = thief.random.pick(accounts)
  await book(thief, '/debits', key, balance)
}

function issue(thief: BankThief): Promise<unknown> {
  const holder = toHex(drawKey(thief, ['saver', 'saver', 'revoked', 'shop']).publicKey)
  return thief.call('POST', thief.random.pick(['/issue', '/issue?publish=0']), { holder, count: 1 })
}

async function nextHeading({ ledger, heading }: BankThief, kind: 'publication' | 'return') {
  const { number, digest: previous } = await ledger.sequenceHead(kind)
  return { ...heading, number: number + 1, previous }
}

/**
 * Publishes tokens that nobody has paid for. Most publications include a sealed order, so that they look like those of
 * a lost store.
 */
async function publish(thief: BankThief, { publicKey: holder }: SigningKey): Promise<LooseToken[]> {
  const { key, networkClient, random, settlementMs } = thief
  const heading = await nextHeading(thief, 'publication')
  const issuedAt = Date.now()
  const payBy = issuedAt + dayMs
  const terms = { ...heading, value: networkClient.tokenValue, issuedAt, payBy, expiry: payBy + settlementMs }
  const shares = [{ holder, order: toHex(randomBytes(orderBytes)), start: 0, count: random.between(1, 3) }]
  const { hashes, signatures } = await signTokens({ sequences: new Mutex() }, terms, shares, key)
  const sealed = random.fraction() < 0.8 && { sealedOrders: sealOrders(shares, hashes, key) }
  const record = signRecord<Publication>({ kind: 'publication', ...terms, hashes, ...sealed }, key)
  await thief.submit(record)
  return tokensOf({ record, shares, signatures }, {})
}

/** Publishes the note of a deposit. Its reference is not the thief's usual one, so the operator does not undo it. */
async function forgeNote(thief: BankThief): Promise<void> {
  const { key, networkClient, settlementMs } = thief
  const to = toHex(drawKey(thief, ['mule', 'heir']).publicKey)
  const { hashes, sealedOrders } = sealNote(
    [{ kind: 'deposit', time: Date.now(), reference: 'forged', amount: '1000', from: 'cash', to }],
    key,
  )
  const now = Date.now()
  const terms = {
    value: networkClient.tokenValue,
    issuedAt: now,
    payBy: now + dayMs,
    expiry: now + dayMs + settlementMs,
  }
  const heading = await nextHeading(thief, 'publication')
  await thief.submit(signRecord<Publication>({ kind: 'publication', ...heading, ...terms, hashes, sealedOrders }, key))
}

const mint = (thief: BankThief) =>
  thief.random.fraction() < 0.4
    ? forgeNote(thief)
    : publish(thief, drawKey(thief, ['heir', 'former', 'shop', 'madeUp']))

/** Names of the accounts that `refund` can pay. */
export const refundedByThief: readonly string[] = ['mule', 'fence', 'heir']

async function refund(thief: BankThief): Promise<void> {
  const holder = drawKey(thief, ['mule', 'fence', 'former', 'madeUp'])
  const given = new Purse(thief.heading.network, holder).sign(
    await publish(thief, holder),
    returnTo(thief.name, Date.now()),
  )
  const { groups, transactions } = layOutTokens([given])
  const content = { ...(await nextHeading(thief, 'return')), user: holder.publicKey, groups, payment: transactions[0]! }
  await thief.submit(signRecord({ kind: 'return', ...content }, thief.key))
}

/** Opens a channel of one payment. It may stay open, expire, be claimed, or be closed in a way that costs reputation. */
async function channel(thief: BankThief): Promise<void> {
  const { heading, key, random } = thief
  const client = drawKey(thief, ['former', 'former', 'revoked', 'shop', 'mule', 'mule', 'madeUp'])
  const vendor = drawKey(thief, ['fence', 'fence', 'fence', 'madeUp'])
  const [nonce, value] = [randomSeed(), randomSeed()]
  const openBy = Date.now() + random.pick([2_000, 60_000, dayMs])
  const terms: ChannelTerms = {
    network: heading.network,
    bank: heading.signer,
    client: client.publicKey,
    vendor: vendor.publicKey,
    nonce,
    suite: 'xor',
    channelKey: nonce,
    unit: drawAmount(thief),
    paymentsMax: 1,
    anchors: [paywordAnchor(nonce, 0, paywordStep(nonce, 1, value))],
    openBy,
    expiry: openBy + 1,
    windowMs: limits.channelWindowMsMin,
  }
  const digest = channelDigest(terms)
  const signatures = {
    client: signChannel(digest, 'client', client),
    vendor: signChannel(digest, 'vendor', vendor),
    bank: signChannel(digest, 'bank', key),
  }
  const place = { ...heading, ...unnumbered, nonce: 0 }
  await thief.submit(signRecord({ kind: 'channelOpen', ...place, terms, signatures }, key))
  const paid: ChannelClaim = { form: 'vendor', index: 1, value, vendor: signClose(digest, 'vendor', 1, vendor) }
  const denied: ChannelClaim = { form: 'client', index: 0, client: signClose(digest, 'client', 0, client) }
  for (const claim of random.pick([[], [paid], [denied], [denied, paid]]))
    await thief.submit(signRecord({ kind: 'channelClose', ...place, channel: digest, claim }, key))
}

/** The thief's tricks by name. Each throws the errors of the bank or the ledger. */
export const frauds: Record<(typeof bankTricks)[number], (thief: BankThief) => Promise<unknown>> = {
  deposit,
  debit,
  issue,
  mint,
  refund,
  channel,
}
