// A fifth network in a release's archive, with what releases from 0.6.0 on can store: batches, runs of tokens, a backdated
// entry, the total of a budget, and a tab with a spare claim. It stops with two unfinished attempts and a suspended validator.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { MupibError } from '../../proto/errors.ts'
import { holdsWithin, pause } from '../shared/waiting.ts'
import type { Answer, CommandLine } from './command-line.ts'
import { configOf, openAccount, withUpstream } from './history-parts.ts'
import type { Stock } from './stored-network.ts'

/** The folder of this network in an archive. It has a `.mupib` and a stock of its own. */
export const unfinishedFolder = 'unfinished'

const users = ['kim', 'lee', 'ned']

/** The validator that has lost its store. */
export const suspended = 'v4'

/** These commands have moved their money, but could not print their results. */
export const interrupted = {
  deposit: 'bank deposit kim 25',
  payment: 'user pay --user lee --vendor vendor-1 --item cake --price 3',
} as const

/** A tab belongs to an origin, so the test needs this port again. business-history.ts has the one below. */
const sellerPort = 9_403

export const buyQuote = (origin: string): string => `fetch ${origin}/quote --user kim --max-price 1 --tab 100`
export const buyReport = (origin: string): string => `fetch ${origin}/report --user lee --max-price 6 --budget 10`

/** Runs the paywall of shop for as long as `use` takes. */
export function withShop(mupib: CommandLine, use: (origin: string) => Promise<void>): Promise<void> {
  const paywall = `vendor paywall --vendor shop --port ${sellerPort} --price /quote=0.004EUR --price /report=6`
  return withUpstream('{"news":1}', upstream => mupib.whileServing(`${paywall} --upstream ${upstream}`, use))
}

/** Returns a validator's state and height, as it reports them. */
export const statusOf = (mupib: CommandLine, validator: string): Promise<{ state: string; height: number }> =>
  mupib.run(`node status --config ${configOf(validator)}`)

/** How far the bank's clock is ahead during one deposit, in milliseconds. */
const aheadMs = 20_000

/** Deposits 60 for lee while the bank's clock is ahead, and then 40. Returns a time between the dates of the two. */
async function backdate(mupib: CommandLine): Promise<number> {
  const between = Date.now() + aheadMs
  await mupib.run(`testnet clock bank +${aheadMs / 1_000}`)
  await mupib.run('bank deposit lee 60')
  await mupib.run('testnet clock bank +0')
  await mupib.run('bank deposit lee 40')
  return between
}

/** Has each user pay 1 with tokens of a first withdrawal. Throws `refused` unless their token blocks share a batch. */
async function shareBatch(mupib: CommandLine): Promise<void> {
  await mupib.run('bank deposit kim 200')
  await mupib.run('bank deposit ned 20')
  for (const user of users) {
    await mupib.run(`user withdraw --user ${user} --count 16`)
    await mupib.run(`user pay --user ${user} --vendor vendor-1 --item tea --price 1`)
  }
  await mupib.run('auditor flush')
  const { batches: sent } = await mupib.run<{ batches: { batches: number; blocks: number } }>('auditor status')
  if (sent.blocks === sent.batches) throw new MupibError('refused', 'each token block has had a batch of its own')
}

/**
 * Gives kim 9 token blocks in all, so that the ledger stores a full group of their digests. Leaves her with 7 tokens of
 * one withdrawal and 5 of another.
 */
async function fillGroup(mupib: CommandLine): Promise<void> {
  for (let block = 2; block <= 9; block++) {
    await mupib.run('user pay --user kim --vendor vendor-1 --item roll --price 1')
    await mupib.run('auditor flush')
  }
  await mupib.run('user withdraw --user kim --count 5')
}

/** Has kim buy 3 quotes at 0.4 cents on a tab that stays open, and lee use 6 cents of a budget of 10. */
async function buyCalls(mupib: CommandLine): Promise<void> {
  await mupib.run('vendor create shop')
  await withShop(mupib, async origin => {
    for (let call = 0; call < 3; call++) await mupib.run(buyQuote(origin))
    await mupib.run(buyReport(origin))
  })
}

/** Starts a validator on an empty store, and waits until it is suspended and has caught up. */
async function loseStore(mupib: CommandLine): Promise<void> {
  await mupib.run(`testnet kill ${suspended}`)
  fs.rmSync(path.join(mupib.folder, `.mupib/validators/${suspended}/store`), { recursive: true })
  await mupib.run(`testnet restart ${suspended}`)
  // Two blocks later, the votes that the others hold of it are in decided views, so only its own store keeps it suspended.
  const later = (await statusOf(mupib, 'v1')).height + 2
  const hasFollowed = async (): Promise<boolean> => {
    const { state, height } = await statusOf(mupib, suspended)
    return state === 'suspended' && height >= later
  }
  if (!(await holdsWithin(120_000, 500, hasFollowed)))
    throw new MupibError('refused', `${suspended} does not follow the chain as a suspended validator`)
}

/** Returns the commands that show a token of each user's first token block. */
async function tokenCommands(mupib: CommandLine): Promise<string[]> {
  const blocks = await mupib.run<{ number: number; tokens: [{ serial: string }] }[]>('auditor blocks')
  return blocks.filter(({ number }) => number === 1).map(({ tokens: [{ serial }] }) => `token show ${serial}`)
}

const stockCommands = [
  'bank accounts',
  'auditor blocks',
  'user balance --user kim',
  'user balance --user lee',
  'channel show --user kim',
  'channel show --vendor shop',
]

/** Makes the network in `.mupib` of the working folder and stops it. Returns the release's last answers about it. */
export async function playUnfinishedHistory(mupib: CommandLine): Promise<Pick<Stock, 'answers' | 'madeAt'>> {
  const answers: Answer[] = []
  fs.mkdirSync(mupib.folder, { recursive: true })
  try {
    await mupib.run('testnet up --detach --vendors 1 --currency EUR --no-relay')
    for (const user of users) await openAccount(mupib, user)
    const between = await backdate(mupib)
    await shareBatch(mupib)
    await fillGroup(mupib)
    await buyCalls(mupib)
    await loseStore(mupib)
    for (const command of Object.values(interrupted)) await mupib.loseResult(command)
    await mupib.run('auditor flush')
    await pause(Math.max(0, between - Date.now()))
    const period = `bank statement lee --to ${new Date(between).toISOString()}`
    for (const command of [...stockCommands, period, ...(await tokenCommands(mupib))])
      answers.push({ command, output: await mupib.run(command) })
  } finally {
    await mupib.run('testnet down')
  }
  return { answers, madeAt: new Date().toISOString() }
}
