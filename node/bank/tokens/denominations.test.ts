import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { createAmount } from '../../../proto/money.ts'
import { returnToJson } from '../../../proto/payment/payment.ts'
import { AuditorWorld } from '../../testing/parties/auditor.ts'
import { decideBlock } from '../../testing/parties/bank.ts'
import { keyText, order, ServedBank } from '../../testing/parties/bank-service.ts'
import { keepCopy, payWith, restoreCopy, returnWith, writeHome } from '../../testing/parties/homes.ts'

describe('a bank with denominations', () => {
  let served: ServedBank

  beforeAll(async () => {
    served = await ServedBank.start(undefined, { rules: 3 }, { denominations: true })
  })

  afterAll(async () => {
    expect(await served.close()).toEqual([])
  })

  it('issues a mix as one order for each value, and pays for each token what it took for it', async () => {
    const { net, bank, auditor } = served
    const { network } = net.ledger
    const user = await served.party('user', 3_000n)
    expect(await served.ask(user, 'GET', '/account')).toMatchObject({ tokenValueMax: '1048576' })
    const orders = [undefined, 16n, 1_024n].map((value, at) => served.withdraw(user, 2, at, value))
    const [ones, sixteens, large] = (await Promise.all(orders)).map(({ tokens }) => tokens)
    expect([ones, sixteens, large].map(tokens => tokens![0]!.group.value)).toEqual([1n, 16n, 1_024n])
    expect(bank.account(keyText(user)).balance).toBe(918n)
    const listed = await served.ask(user, 'GET', '/withdrawals')
    expect(listed).toMatchObject({ orders: [{ value: '1' }, { value: '16' }, { value: '1024' }] })

    const answer = decideBlock(net.ledger, user.key, [payWith(network, user.key, [ones![0]!, large![0]!])])
    const redeemed = await served.ask(auditor, 'POST', '/redemptions', { answers: [toHex(answer)] })
    expect(redeemed).toMatchObject({ results: [{ tokens: 2, amount: '1025' }] })
    const given = returnToJson(returnWith(network, user.key, [sixteens![0]!, large![1]!]))
    expect(await served.ask(user, 'POST', '/returns', given)).toMatchObject({ refundedAmount: '1040', balance: '1958' })
    expect(await bank.books()).toMatchObject({ own: { tokens: 17n }, check: { faults: [] } })
  })

  it('refuses other values, and the same order with another value, and takes no money for them', async () => {
    const user = await served.party('user', 2n ** 22n)
    for (const value of [0n, 3n, 2n ** 21n])
      await expect(served.withdraw(user, 1, 1, value)).rejects.toMatchObject({ code: 'token_value' })
    await served.withdraw(user, 1, 1, 4n)
    for (const value of [undefined, 8n])
      await expect(served.withdraw(user, 1, 1, value)).rejects.toMatchObject({ code: 'conflict' })
    expect(served.bank.account(keyText(user)).balance).toBe(2n ** 22n - 4n)
  })
})

it.each([
  ['without the setting', { rules: 3 }, {}, '"denominations": true'],
  ["before the ledger's rules allow them", { rules: 2 }, { denominations: true }, 'a charter with protocol version 3'],
])('a bank issues only its base value %s', async (_, founding, config, hint) => {
  const served = await ServedBank.start(undefined, founding, config)
  onTestFinished(async () => void (await served.close()))
  const user = await served.party('user', 10n)
  expect(await served.ask(user, 'GET', '/account')).toMatchObject({ tokenValueMax: '1' })
  await expect(served.withdraw(user, 1, 1, 2n)).rejects.toMatchObject({
    code: 'token_value',
    hint: expect.stringContaining(hint),
  })
  expect((await served.withdraw(user, 1, 1, 1n)).withdrawn.balance).toBe('9')
})

it('a bank that recovers charges for lost large tokens, and delivers them again although it issues no more', async () => {
  const world = await AuditorWorld.start(0n, { rules: 3 }, { denominations: true })
  onTestFinished(() => world.close())
  const user = await world.user(1)
  await world.bank.deposit(user.key, createAmount(200n), 'before the copy')
  await world.restartBank(async store => keepCopy(store))
  const request = { holder: user.identity.key.publicKey, count: 3, value: 64n, order: order(1) }
  const { tokens } = await world.bank.issueFinal(request)
  await world.restartBank(async store => {
    restoreCopy(store)
    writeHome(world.net, 'bank')
  }, true)
  await world.restartBank(async () => {})
  expect(world.bank.tokenValueMax).toBe(1n)
  expect((await world.bank.issueFinal(request)).tokens).toEqual(tokens)
  expect(world.bank.account(user.key).balance).toBe(8n)
  expect(await world.bank.books()).toMatchObject({ own: { tokens: 193n }, check: { faults: [] } })
})
