// A random history of a bank with a real account, which is put back to earlier copies of its store. The operator keeps
// only the statements, imports those that the bank names, and repeats nothing.
import { expect } from 'vitest'
import { Random } from '../../../../consensus/random.ts'
import { Bank } from '../../../../node/bank/bank.ts'
import { openBankHome } from '../../../../node/bank/home.ts'
import { bankExtensions, withStore } from '../../../../node/extensions/bank.ts'
import { identify } from '../../../../node/testing/parties/bank.ts'
import { userKey } from '../../../../node/testing/parties/homes.ts'
import { toHex } from '../../../../proto/bytes.ts'
import { run } from '../../../testing/in-process.ts'
import type { TestEntry } from './statements.ts'
import { type bankWithRealAccount, payeeIban } from './world.ts'

type World = Awaited<ReturnType<typeof bankWithRealAccount>>
/** Copies the store, and returns a function that puts the copy in its place. */
type BackUp = () => () => void

const ibans = [payeeIban, 'AT611904300234573201', 'BE68539007547034']

class History {
  readonly log: string[] = []
  readonly #world: World
  readonly #random: Random
  readonly #names = ['alice', 'kiosk', 'shop']
  readonly #keysOfAlice = [toHex(userKey('alice').publicKey)]
  #count = 0
  #lastBatch: string[] = []

  constructor(world: World, random: Random) {
    this.#world = world
    this.#random = random
  }

  /** Runs a command with the ledger. Returns its result, or its `error`. */
  async attempt(...args: string[]) {
    const { output, errors } = await run('bank', ...args, '--dir', this.#world.net.dir, '--quiet', '--yes')
    this.log.push(`${args.join(' ')} ${errors}`.replaceAll(this.#world.net.dir, ''))
    return JSON.parse(errors || output)
  }

  async must(...args: string[]) {
    const result = await this.attempt(...args)
    expect(result.error, this.log.join('\n')).toBeUndefined()
    return result
  }

  async withBank(work: (bank: Bank) => Promise<unknown>, recover = false): Promise<void> {
    const bank = await Bank.open({ extensions: bankExtensions, home: openBankHome(this.#world.file('bank')), recover })
    await work(bank).finally(() => bank.close())
  }

  async step(): Promise<void> {
    const random = this.#random
    const name = random.pick(this.#names)
    const reference = `step ${++this.#count}`
    const amount = String(random.pick([100, 250, 700]))
    const holder = ['--holder', name, '--reserve', random.pick(['0', '50'])]
    const steps = [
      () => this.#importDay(),
      () => this.#importDay(),
      () => this.#decide(),
      () => this.#decide(),
      () => this.#payOut(),
      () => this.#payOut(),
      () => this.#open(),
      () => this.must('iban', name, random.pick(ibans), ...holder),
      () => this.must('iban', name, random.pick(ibans), ...holder),
      () => this.must('deposit', name, amount, '--reference', reference),
      // These two are refused if the money does not suffice.
      () => this.attempt('debit', name, amount, '--reference', reference),
      () => this.attempt('issue', this.#keysOfAlice.at(-1)!, '--count', '20', '--publish'),
    ]
    await random.pick(steps)()
  }

  /** Opens an account for a new vendor, or for Alice's next key. */
  async #open(): Promise<void> {
    const { net } = this.#world
    const name = `party-${this.#count}`
    const isNew = this.#random.chance(0.5)
    const { certificate, key } = await (isNew
      ? identify(net, 'vendor', name)
      : identify(net, 'user', 'alice', userKey(name), this.#keysOfAlice))
    if (isNew) this.#names.push(name)
    else this.#keysOfAlice.push(toHex(key.publicKey))
    this.log.push(`open ${certificate.name}`)
    await this.withBank(bank => bank.openAccount(certificate))
  }

  async #importDay(): Promise<void> {
    const random = this.#random
    const entries: TestEntry[] = Array.from({ length: random.between(1, 3) }, (_, at) => ({
      amount: random.pick([500, 1_000]),
      bankReference: `${this.#count}-${at + 1}`,
      text: random.chance(0.6) ? this.#world.reference(random.pick(this.#names)) : `unclear ${this.#count}-${at}`,
    }))
    for (const { id, amount, iban } of await this.must('payouts'))
      if (random.chance(0.5)) entries.push({ amount: -Number(amount), endToEndId: id, iban })
    await this.must('import', this.#world.write(entries))
  }

  async #decide(): Promise<void> {
    const random = this.#random
    const waiting = (await this.must('unmatched')).filter(({ reason }: { reason: string }) => reason !== 'sending_back')
    const choices: string[][] = [
      ...waiting.flatMap(({ id }: { id: string }) => [
        ['assign', id, random.pick(this.#names)],
        ['assign', id, '--own'],
        ['send-back', id],
      ]),
      ...(await this.must('payouts')).map(({ id }: { id: string }) => ['cancel-payout', id]),
    ]
    // Each decision gets a new file, which nobody reads again.
    if (choices.length > 0)
      await this.must(...random.pick(choices), '--decisions', this.#world.file(`${this.#count}.json`))
  }

  async #payOut(): Promise<void> {
    const name = `batch-${this.#count}`
    const out = this.#world.file(`${name}.xml`)
    const { file } = await this.must('payout', '--batch', name, '--out', out, ...this.#lastBatch)
    if (file) this.#lastBatch = ['--previous', file]
  }

  /** Returns all that a restore must bring back. Money that comes for a replaced key counts for its owner. */
  state() {
    return withStore(openBankHome(this.#world.file('bank')), async ({ accounts, wires, tokens }) => {
      const balances: Record<string, bigint> = {}
      const all = await accounts.accounts()
      for (const { name, key } of all) balances[name] = (balances[name] ?? 0n) + accounts.balanceOf(key)!
      const { balance, own, batches } = wires.position()
      return {
        keys: all.map(({ key }) => [key, accounts.heirOf(key)]),
        balances,
        own: ['cash', 'tokens', 'unmatched'].map(account => accounts.balanceOf(account) ?? 0n),
        owed: [...(await tokens.debts()), ...(await wires.arrears())],
        position: { balance, own, batches },
        payees: (await wires.payees()).map(({ name, iban, holder, reserve }) => [name, iban, holder, reserve]),
        pending: (await wires.pendingPayouts()).map(({ id, amount }) => [id, amount]),
        decisions: await wires.decisionsAfter(0),
        waiting: (await wires.waiting(0, 1_000)).map(({ id, reason }) => [id, reason]),
      }
    })
  }

  /** Follows the runbook. Returns whether the bank has noticed an old copy. */
  async restore(): Promise<boolean> {
    const { error } = await this.attempt('accounts')
    if (!error) return false
    expect(error.code).toBe('store_behind')
    await this.withBank(async () => {}, true)
    // Each command opens the store anew, so the block has to be in the store.
    for (let { missing } = await this.must('missing'); missing.length > 0; { missing } = await this.must('missing')) {
      // Without a name, each would count as a repeat of the one before the last restore.
      const name = crypto.randomUUID().replaceAll('-', '')
      const refused = [
        await this.attempt('debit', 'kiosk', '1', '--reference', name),
        // Her newer keys may wait for a file.
        await this.attempt('issue', this.#keysOfAlice[0]!, '--count', '1', '--order', name),
      ]
      expect(refused).toMatchObject([
        { error: { code: 'stopped' } },
        { error: { code: expect.stringMatching(/^(stopped|certificate_dead)$/) } },
      ])
      const payout = await this.attempt(
        'payout',
        '--batch',
        'x',
        '--out',
        this.#world.file('x.xml'),
        ...this.#lastBatch,
      )
      expect(['stopped', 'store_behind']).toContain(payout.error?.code)
      const files = missing.flatMap(({ file }: { file?: string }) => file ?? [])
      expect(files, `${JSON.stringify(missing)}\n${this.log.join('\n')}`).not.toEqual([])
      await this.must('import', ...this.#random.shuffle<string>(files.slice(0, this.#random.between(1, files.length))))
    }
    return true
  }
}

/** Runs a history with two restores, and returns how many of them the bank had to notice. */
export async function restoreAtRandom(world: World, seed: number, backUp: BackUp): Promise<number> {
  const random = new Random(seed)
  const history = new History(world, random)
  await history.must('iban', 'kiosk', payeeIban, '--holder', 'kiosk')
  const copies = [backUp()]
  let noticed = 0
  for (let round = 0; round < 2; round++) {
    for (let left = 14; left > 0; left--) {
      await history.step()
      if (random.chance(0.15)) copies.push(backUp())
    }
    const before = await history.state()
    history.log.push('an old copy is put back')
    random.pick(copies)()
    if (await history.restore()) noticed += 1
    expect(await history.state(), history.log.join('\n')).toEqual(before)
    expect((await history.must('books')).check.faults).toEqual([])
  }
  await history.must('deposit', 'kiosk', '1')
  await history.must('debit', 'kiosk', '1')
  return noticed
}
