// The stored network of 7235c2e has all four validators replaced, while alice goes on buying with tokens and in her channel.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { run as inProcess } from '../../cli/testing/in-process.ts'
import { newestRules } from '../../proto/charter/charter.ts'
import { addValidator, removeValidator } from '../network/validators.ts'
import { type StoredNetwork, startStoredNetwork } from './stored-network.ts'
import { serialOfAlice } from './visit.ts'

let stored: StoredNetwork
let originalGenesis: string
let purchases = 0
let channelPayments = 0

const run = <T = Record<string, unknown>>(command: string): Promise<T> => stored.mupib.run<T>(command)
const names = (nodes: unknown): string[] => (nodes as { name: string }[]).map(({ name }) => name)

/** Runs a command of the loop in this process, which takes a fraction of the time. */
async function quickly(command: string): Promise<unknown> {
  const { exitCode, output, errors } = await inProcess(
    ...command.split(' '),
    '--dir',
    stored.network.files.dir,
    '--json',
    '--quiet',
  )
  expect(exitCode, `${command}: ${errors}`).toBe(0)
  return JSON.parse(output)
}

/** Withdraws tokens, spends as many, and waits for their verdict. So bank and auditor both need the ledger. */
async function buy(): Promise<void> {
  await quickly('user withdraw --user alice --count 5')
  expect(await quickly('user pay --user alice --vendor vendor-1 --item bread --price 5')).toMatchObject({
    state: 'delivered',
  })
  await quickly('auditor flush')
  purchases += 1
}

/** Pays once in the channel, and makes one purchase after the other until the change is over. */
async function whileBuying(change: () => Promise<unknown>): Promise<void> {
  let isOver = false
  const buying = async () => {
    await quickly('channel pay --user alice --count 1')
    channelPayments += 1
    do await buy()
    while (!isOver)
  }
  const changing = async () => {
    try {
      await change()
    } finally {
      isOver = true
    }
  }
  await Promise.all([buying(), changing()])
}

beforeAll(async () => {
  stored = await startStoredNetwork('7235c2e')
  const { dir, genesisFile } = stored.network.files
  originalGenesis = fs.readFileSync(genesisFile, 'utf8')
  await quickly('bank deposit alice 100000')
  const options = { limitMs: 300_000, progress: () => {} }
  await whileBuying(() => run('testnet add-validator w1'))
  await whileBuying(() => run('testnet remove-validator v1'))
  for (const number of [2, 3, 4]) {
    await whileBuying(() => addValidator(dir, `w${number}`, options))
    await whileBuying(() => removeValidator(dir, `v${number}`, options))
  }
  await whileBuying(() => run('testnet rekey-validator w2'))
  await whileBuying(() => run('testnet add-validator archive --standby'))
}, 900_000)
afterAll(() => stored?.close())

it('runs on new validators and the newest rules, with the genesis file that it had', async () => {
  const charter = await run('charter show')
  expect(charter).toMatchObject({ epoch: 14, rules: newestRules, threshold: 2 })
  expect(names(charter.validators)).toEqual(['w1', 'w2', 'w3', 'w4'])
  expect(await run('testnet status')).toMatchObject({
    epoch: 14,
    standbys: ['archive'],
    leader: expect.stringMatching(/^w/),
  })
  expect(fs.readFileSync(stored.network.files.genesisFile, 'utf8')).toBe(originalGenesis)
})

it('verifies old files and new proofs against that genesis file', async () => {
  for (const { command } of stored.stock.answers.filter(answer => answer.command.startsWith('verify')))
    expect(await run(command), command).toMatchObject({ holds: true })
  const blocks = await run<{ height: number; tokens: { serial: string }[] }[]>('auditor blocks')
  const newest = blocks.toSorted((a, b) => a.height - b.height).at(-1)
  for (const [serial, format] of [
    [serialOfAlice(stored.stock, 0), 'mupib-proof/2'],
    [newest!.tokens[0]!.serial, 'mupib-proof/3'],
  ]) {
    const proof = await run(`token proof ${serial}`)
    expect(proof.format).toBe(format)
    fs.writeFileSync(path.join(stored.mupib.folder, 'proof.json'), JSON.stringify(proof))
    expect(await run('verify proof.json --genesis .mupib/genesis.json')).toMatchObject({ holds: true })
  }
})

it('lets the authority decide, although it knows none of the validators from genesis', async () => {
  const { proof } = await run('authority revoke oscar --reason cheated')
  expect(await run(`verify ${proof} --genesis .mupib/genesis.json`)).toMatchObject({ holds: true })
})

it('starts again, settles the channel that the old validators opened, and has books that hold', async () => {
  await stored.network.stop()
  await run('testnet up --detach')
  await buy()
  expect(await run('channel close --user alice --wait')).toMatchObject({
    state: 'settled',
    paid: String(5 + channelPayments),
  })
  expect(await run('user balance --user alice')).toMatchObject({ tokens: 83 })
  expect(await run('auditor books --reconcile')).toMatchObject({ holds: true })
  expect(await run('bank books')).toMatchObject({ check: { holds: true }, own: { escrow: '0' } })
  // vendor-1 had 7, and gets four fifths of each purchase and all payments of the channel
  const accounts = await run<{ name: string; balance: string }[]>('bank accounts')
  expect(accounts.find(({ name }) => name === 'vendor-1')!.balance).toBe(
    String(7 + 4 * purchases + 5 + channelPayments),
  )
}, 300_000)
