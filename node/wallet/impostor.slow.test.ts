// A thief of the bank's key stands between wallets and their bank, and lies at random while users go about their day.
// After the revocation, each must get back all that it has not spent. IMPOSTOR_SEED and IMPOSTOR_USERS try other days.
import { expect, it, onTestFinished, vi } from 'vitest'
import { Random } from '../../consensus/random.ts'
import { bytesOfHex, toHex } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import { groupFromJson, groupToJson } from '../../proto/payment/payment.ts'
import { groupDigest, signToken } from '../../proto/token.ts'
import type { BankHome } from '../bank/home.ts'
import { toMupibError } from '../platform/runtime/errors.ts'
import { openAccount } from '../testing/parties/bank.ts'
import { PartyWorld } from '../testing/parties/party-world.ts'
import { Counterparties } from './counterparties.ts'
import type { Outcome } from './entry-runner.ts'
import type { WalletCore } from './wallet.ts'

const firstSeed = Number(process.env.IMPOSTOR_SEED ?? 1)
const users = Number(process.env.IMPOSTOR_USERS ?? 12)
const deposit = 30
const refusals = ['insufficient_funds', 'no_account', 'conflict', 'conflict', 'not_found', 'timeout'] as const

/** The fields of all requests and replies that the thief looks at. */
interface Message {
  readonly count: number
  readonly serials: readonly string[]
  readonly tokens: readonly { readonly group: unknown; readonly index: number }[]
  readonly orders: readonly object[]
}

/** Answers in the bank's place until the mocks are restored. */
function impersonate({ network, key }: BankHome, random: Random): void {
  const withdrawals: Message[] = []
  const forge = (token: Message['tokens'][number]) => {
    const group = { ...groupFromJson(token.group, 'group'), issuedAt: 1 }
    const signature = toHex(signToken(groupDigest(bytesOfHex(network), group), token.index, key))
    return { ...token, group: groupToJson(group), signature }
  }
  const someOrder = () => ({ count: random.between(1, 8), publication: random.below(9), recovered: true })
  const misstate = (order: object) => {
    const field = random.pick(['count', 'publication', 'recovered'] as const)
    return random.chance(0.5) ? order : { ...order, [field]: someOrder()[field] }
  }
  const lies: Record<string, (asked: Message, truth: Message | undefined) => unknown> = {
    'POST /withdrawals': ({ count }, truth) => {
      if (truth && random.chance(0.4)) return { ...truth, tokens: truth.tokens.map(forge) }
      if (withdrawals.length === 0) return {}
      const reply = random.pick(withdrawals)
      return { ...reply, tokens: reply.tokens.slice(random.below(2)).slice(0, count) }
    },
    'GET /withdrawals': (_, truth) => ({
      orders: truth?.orders.map(misstate) ?? [{ ...someOrder(), order: random.digest().slice(32) }],
    }),
    'POST /returns': () => ({ refundedTokens: random.below(3) }),
    'POST /tokens/state': ({ serials }) => ({
      states: Object.fromEntries(serials.map(serial => [serial, random.pick(['unknown', 'queued', 'consumed'])])),
    }),
  }
  const { bank } = Counterparties.prototype
  vi.spyOn(Counterparties.prototype, 'bank').mockImplementation(async function (this: Counterparties, ...call) {
    const [, [method, path, body]] = call
    const route = `${method} ${path}`
    const passOn = async (): Promise<Message> => {
      const truth = (await bank.apply(this, call)) as Message
      if (route === 'POST /withdrawals') withdrawals.push(truth)
      return truth
    }
    if (random.chance(0.4)) return passOn()
    const truth = random.chance(0.6) ? await passOn().catch(() => undefined) : undefined
    if (random.chance(0.35)) throw new MupibError(random.pick(refusals), 'says the thief')
    return lies[route]!(body as Message, truth)
  })
}

/** Runs random commands, which may fail in any way but with a bug. Returns how many tokens were spent. */
async function liveThrough(wallet: WalletCore, random: Random): Promise<number> {
  const withdraw = () => wallet.withdraw(random.between(1, 6)).then(() => [])
  const recover = () => wallet.recover(true).then(ended => [ended, ...ended.outcomes])
  const commands: (() => Promise<readonly Pick<Outcome, 'problem'>[]>)[] = [
    withdraw,
    withdraw,
    recover,
    // as if a restore were long enough ago for its checks
    () => wallet.state.treatAsRestored(1).then(recover),
    () => wallet.returnTokens(random.between(1, 4)),
    () => wallet.returnUnchecked(),
    async () => [await wallet.pay({ vendor: 'kiosk', item: 'tea', price: 1n })],
  ]
  for (let step = 0; step < 16; step++) {
    const ended = await random
      .pick(commands)()
      .catch(error => [{ problem: toMupibError(error) }])
    for (const { problem } of ended) if (problem?.code === 'bug') throw problem
  }
  return wallet.state.totals.spent
}

it('no user loses anything to a thief who answers for the bank', async () => {
  const world = await PartyWorld.start({ timing: { driftMs: 1, idleMs: 100 } })
  onTestFinished(() => world.close())
  const auditor = await world.auditor(20)
  await openAccount(world.bank, world.net, 'vendor', 'kiosk')
  await world.till('kiosk')
  const robbed: { dir: string; spent: number }[] = []
  for (let seed = firstSeed; seed < firstSeed + users; seed++) {
    const random = new Random(seed)
    const wallet = await world.wallet(`seed-${seed}`, deposit)
    // a new auditor is unsure at first
    vi.spyOn(auditor.context.salesWindow, 'end').mockReturnValue(0)
    impersonate(world.bank.home, random.fork(1))
    robbed.push({ dir: wallet.home.dir, spent: await liveThrough(wallet, random) })
    vi.restoreAllMocks()
    await wallet.close()
  }
  await world.replaceBankKey()
  for (const { dir, spent } of robbed) {
    const wallet = await world.openWallet(dir)
    // the first may only get rid of orders that the thief has misstated
    await wallet.recover(true)
    await wallet.recover(true)
    await wallet.returnUnchecked()
    await wallet.returnTokens()
    const { outcomes, problem } = await wallet.recover(true)
    const left = { money: world.moneyOf(wallet), problem, open: outcomes.map(({ problem }) => problem?.message) }
    expect.soft(left, wallet.home.name).toEqual({ money: BigInt(deposit - spent), problem: undefined, open: [] })
    await wallet.close()
  }
})
