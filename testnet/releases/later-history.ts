// The second half of a stored network's history: what releases after 7235c2e can store. Only dave pays here, so the
// amounts of the first half hold for every release.
import { MupibError } from '../../proto/errors.ts'
import { pause } from '../shared/waiting.ts'
import type { Answer, CommandLine } from './command-line.ts'
import {
  addUser,
  configOf,
  configure,
  longLife,
  renewVendor,
  signAndSubmitCharter,
  withUpstream,
  write,
} from './history-parts.ts'
import { runTool } from './stored-network.ts'

/** Of the tokens that are pruned. */
export const shortLife = { payByMs: 60_000, settlementMs: 10_000 }
/** Longer than the bank's `redemptionMs`, as the manual demands. */
const keep = '2s'
/** Long enough for `keep`, and for the empty block of an idle network. */
const lastBlockMs = 20_000

/** Begins epoch 1, with a fourth governor. */
async function enactCharter(mupib: CommandLine): Promise<void> {
  await mupib.run('key create governor-4 --role governor --no-encrypt --out .mupib/governors/governor-4')
  await mupib.run('charter draft --add .mupib/governors/governor-4/member.json --out charter.json')
  await signAndSubmitCharter(mupib)
}

async function moveBankInto(mupib: CommandLine, postgres: string): Promise<void> {
  await mupib.run('testnet kill bank')
  configure(mupib, 'bank', { postgres })
  await mupib.run('postgres import --dir .mupib/bank')
}

/** Has dave spend 3 short-lived tokens and return 2. Returns a time at which all have expired. */
async function useShortLivedTokens(mupib: CommandLine): Promise<number> {
  configure(mupib, 'bank', { lifetime: shortLife, redemptionMs: 1_000 })
  await mupib.run('testnet restart bank')
  await addUser(mupib, 'dave', 5_000, 5)
  const expiry = Date.now() + shortLife.payByMs + shortLife.settlementMs
  await mupib.run('user pay --user dave --vendor vendor-2 --item milk --price 3 --deadline 20s')
  await mupib.run('user return --user dave --count 2')
  await mupib.run('auditor flush')
  configure(mupib, 'bank', { lifetime: longLife })
  await mupib.run('testnet restart bank')
  return expiry
}

/** Has dave pay 19.99 EUR with large tokens, and get 5 EUR back. Returns the command of the refund. */
async function buyAndRefund(mupib: CommandLine): Promise<string> {
  await mupib.run('user withdraw --user dave --amount 4000')
  const { payment } = await mupib.run<{ payment: string }>(
    'user pay --user dave --vendor vendor-2 --item coat --price 1999',
  )
  await mupib.run('auditor flush')
  const refund = `vendor refund ${payment} --vendor vendor-2 --amount 500 --reference case-1`
  await mupib.run(refund)
  return refund
}

/** Has dave pay 25 to the paywall of shop, and writes the call to `paid-call.json`. */
async function payForCall(mupib: CommandLine): Promise<void> {
  await mupib.run('vendor create shop')
  await renewVendor(mupib, 'shop')
  configure(mupib, 'vendors/shop', { responses: { keepSeconds: 365 * 86_400 } })
  const paywall = 'vendor paywall --vendor shop --port 0 --price /report=25'
  const idempotencyKey = 'report-1'
  const call = async (origin: string): Promise<void> => {
    const url = `${origin}/report`
    await mupib.run(`fetch ${url} --user dave --max-price 25 --idempotency-key ${idempotencyKey}`)
    write(mupib, 'paid-call.json', { url, idempotencyKey })
  }
  await withUpstream('{"report":1}', upstream => mupib.whileServing(`${paywall} --upstream ${upstream}`, call))
  await mupib.run('auditor flush')
}

/** Plays the second half on the running network. Returns commands whose answers later versions must repeat. */
export async function playLaterHistory(mupib: CommandLine, postgres: string): Promise<string[]> {
  await enactCharter(mupib)
  await moveBankInto(mupib, postgres)
  const expiry = await useShortLivedTokens(mupib)
  const refund = await buyAndRefund(mupib)
  await payForCall(mupib)
  await pause(Math.max(0, expiry + lastBlockMs - Date.now()))
  return [
    refund,
    'charter show',
    'bank statement dave',
    'user balance --user dave',
    'user history --user dave',
    'vendor sales --vendor shop',
  ]
}

/**
 * On the stopped network: dumps the bank's database to `bank.sql`, and gives the bank a local store again. Writes a
 * pruned snapshot of v1, and prunes v4. Returns what the release finds in the stores of these two.
 */
export async function storeCopies(mupib: CommandLine, postgres: string): Promise<Answer[]> {
  const dump = ['--no-owner', '--no-privileges', '--file', 'bank.sql', postgres]
  await runTool(mupib.folder, 'pg_dump', ...dump)
  await mupib.run('postgres export --dir .mupib/bank')
  configure(mupib, 'bank', { postgres: undefined })

  await mupib.run(`node snapshot snapshot --config ${configOf('v1')} --keep ${keep}`)
  await mupib.run(`node prune --config ${configOf('v4')} --keep ${keep}`)
  const checks: Answer[] = []
  for (const command of ['v1', 'v4'].map(validator => `node check --config ${configOf(validator)}`)) {
    const { store: _, ...output } = await mupib.run<{ store: string; pruned: number }>(command)
    checks.push({ command, output })
  }
  if (!(checks[1]!.output as { pruned: number }).pruned) throw new MupibError('refused', 'v4 has pruned no record')
  return checks
}
