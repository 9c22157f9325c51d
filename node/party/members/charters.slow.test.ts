// Banks, auditors, tills and wallets follow the charters, and retired keys move none of their money.
import { afterEach, expect, it, onTestFinished } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { verifyText } from '../../../proto/verify/verify.ts'
import { trustFileJson } from '../../auditor/reports/reports.ts'
import { tokenProof } from '../../auditor/reports/tokens.ts'
import { openBankHome } from '../../bank/home.ts'
import { withStore } from '../../extensions/bank.ts'
import { TestLedger } from '../../testing/client.ts'
import { AuditorWorld } from '../../testing/parties/auditor.ts'
import { admit, decideBlock, identify, revoke } from '../../testing/parties/bank.ts'
import type { BankWorld } from '../../testing/parties/bank-world.ts'
import { PartyWorld } from '../../testing/parties/party-world.ts'
import { eventually, until } from '../../testing/waiting.ts'

let closing: BankWorld
afterEach(() => closing.close())

async function started<T extends BankWorld>(starting: Promise<T>): Promise<T> {
  closing = await starting
  return closing as T
}

/** Returns the ledger that holders of the genesis keys can make up: the true publications, and then whatever they like. */
function forkOf({ net: { genesis, ledger } }: BankWorld): TestLedger {
  const fork = new TestLedger(genesis)
  for (const { digest, kind } of ledger.order) if (kind === 'publication') fork.take(ledger.records.get(digest)!)
  return fork
}

it('a bank pays for true answers of an ended epoch, and for none that retired keys make up', async () => {
  const world = await started(AuditorWorld.start())
  const user = await world.user(2)
  const [first, second] = user.tokens.map(token => [world.pay(user, [token])])
  const forged = decideBlock(forkOf(world), user.identity.key, second!)
  const decided = decideBlock(world.net.ledger, user.identity.key, first!)
  await world.net.changeValidators({ validators: ['w0'] })
  await until(() => world.bank.home.epochs.present.number === 1)
  await expect(world.bank.redeem([forged], 'operator')).rejects.toMatchObject({ code: 'bad_proof' })
  expect((await world.bank.redeem([decided], 'operator')).results).toMatchObject([{ state: 'redeemed', amount: 1n }])

  // The retired validator runs on, and now denies the charter. The bank has stored it.
  const home = openBankHome(world.bank.home.dir)
  await world.restartBank(() => withStore(home, async () => {}))
  expect(home.epochs.present.number).toBe(1)
  await expect(world.bank.redeem([forged], 'operator')).rejects.toMatchObject({ code: 'bad_proof' })
})

it('an auditor approves no spent token on a verdict by retired keys', async () => {
  const world = await started(AuditorWorld.start())
  const { net } = world
  const auditor = await world.auditor({ trust: { w0: 1 } })
  onTestFinished(() => auditor.close())
  const user = await world.user(2)
  const fork = forkOf(world)
  const other = net.genesis.members.at(-1)!.certificate.fingerprint
  const spent = world.pay(user, user.tokens, { details: { auditor: 'auditor-2' } })
  decideBlock(net.ledger, user.identity.key, [spent], false, other)
  await net.changeValidators({ validators: ['w0', 'w1', 'w2', 'w3'] })
  await until(() => auditor.home.epochs.present.number === 1)
  await auditor.client.ready(4)
  let hasLied = false
  net.validators[1]!.script = (frame, reply) => {
    if (frame.type !== 'submit') return false
    reply({ type: 'answer', answer: fork.answers.get(fork.take(frame.record))! })
    // The client reads in order, so it has read the lie when it asks again or has acted on it.
    setTimeout(() => (hasLied = true), 300)
    return true
  }
  net.ledger.isHolding = true
  const { digest, said } = await world.buy(auditor, user, user.tokens)
  expect(said).toMatch(/^pending/)
  await until(() => hasLied)
  net.ledger.release()
  const answer = () => auditor.context.store.payments.authorization(digest)?.statement.answer
  await until(() => answer() !== 'pending')
  expect(answer()).toBe('declined')
  expect(world.bank.account(toHex(world.vendor.key.publicKey)).balance).toBe(0n)
})

it('purchases go on through changes, tills and wallets hear of them, and every file holds by genesis alone', async () => {
  const world = await started(PartyWorld.start({ rules: 1 }))
  const { net } = world
  const auditor = await world.auditor(1)
  const { till } = await world.till('kiosk')
  const wallet = await world.wallet('alice', 10)
  const buy = async () => {
    const { publication } = await wallet.withdraw(2)
    expect((await wallet.pay({ vendor: 'kiosk', item: 'newspaper', price: 2n })).entry.state).toBe('delivered')
    return `bank-${publication}-0`
  }
  const formats = []
  for (const [number, next] of [{ rules: 2 }, { validators: ['w0'] }, { validators: ['w1'] }].entries()) {
    await net.changeValidators(next)
    const serial = await buy()
    await eventually(() => expect(till.home.epochs.present.number).toBe(number + 1), 10_000)
    const user = toHex(wallet.home.key.publicKey)
    const files = [await tokenProof(auditor, serial, undefined), await trustFileJson(auditor, user)]
    const [proof, trust] = files.map(file => verifyText(JSON.stringify(file), net.genesis).result.epoch)
    formats.push([...files.map(file => (file as { format: string }).format), proof, trust])
  }
  expect(formats).toEqual([
    ['mupib-proof/1', 'mupib-trust/1', 0, 0],
    ['mupib-proof/2', 'mupib-trust/2', 2, 1],
    ['mupib-proof/2', 'mupib-trust/2', 3, 1],
  ])

  // News that only the last validators have certified.
  const { certificate } = await identify(net, 'auditor', 'auditor-9')
  admit(net, certificate)
  revoke(net, wallet.home.fingerprint)
  await eventually(() => expect(till.home.members.isDead(wallet.home.fingerprint)).toBe(true), 10_000)
  await wallet.close()
  const late = await world.wallet('bob', 2)
  await late.withdraw(1)
  expect(late.home.members.find('auditor', 'auditor-9')).toBeDefined()
  expect(late.home.epochs.present.rules).toBe(2)
})
