// The payment system as real processes: killed at random moments it loses nothing and delivers nothing twice, and it answers a trace of the
// paper's purchase model as the simulation does, purchase by purchase.

import { once } from 'node:events'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { crashPayments } from '../load/crash/crash-payments.ts'
import { closeAll } from '../load/customers.ts'
import { openNetworkClient, openUser } from '../load/network-client.ts'
import { resultText } from '../load/replay/outcomes.ts'
import { openReplay, replay } from '../load/replay/run-trace.ts'
import { generatePaperTrace } from '../load/trace/paper.ts'
import { forkTypeScript } from '../shared/worker-pool.ts'
import { failureLimitMs } from '../testing/networks.ts'
import { simulateTrace } from '../testing/replayed.ts'
import { type RunningNetwork, upNetwork } from './network.ts'
import { processesUnder } from './process-table.ts'

const home = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-payments-test-'))
const blockSize = 30
const terms = { w0: blockSize, model: 'optimistic', rounding: 'floor' } as const
const ignore = (): void => {}
let network: RunningNetwork

beforeAll(async () => {
  const options = { validators: 1, blockSize, trustModel: terms.model, vendors: ['vendor-01', 'vendor-02'] }
  // Payments may run for half of the default time here, and a replay has to keep to that.
  network = await upNetwork(path.join(home, 'net'), { ...options, declineSpent: false, paymentMs: 300_000 }, ignore)
}, failureLimitMs)

afterAll(async () => {
  await network.stop()
  fs.rmSync(home, { recursive: true, force: true })
  expect(processesUnder(home)).toEqual([])
})

test(
  'bank, auditor, vendors and wallets are killed under load: the books balance, no token is lost, nothing is delivered twice',
  async () => {
    const result = await crashPayments(
      network.files,
      { seed: 3, kills: 8, users: 2 },
      ignore,
      new AbortController().signal,
    )
    expect(result.faults).toEqual([])
    expect(result.purchases).toBeGreaterThan(0)
  },
  3 * failureLimitMs,
)

test(
  'a trace of the paper’s purchase model is answered as it is simulated, W after every purchase included',
  async () => {
    const model = { frequency: 0.4, costs: [5, 3], doubleSpendRate: 0.08, per: 'token' } as const
    const purchases = generatePaperTrace({ ...model, seed: 11, users: 3, slots: 110, tokenValue: 1n })
    const simulated = simulateTrace(purchases, { terms, withholdingBp: 2_000, earlyBp: 10_000, tokenValue: 1n })
    const networkClient = openNetworkClient(network.files)
    const customers = await openReplay(purchases, networkClient)
    const outcomes = await replay(customers, networkClient, { watchTrust: true }, new AbortController().signal)
    await closeAll(customers)
    const real = (user: string): string[] =>
      outcomes
        .filter(({ purchase }) => purchase.user === user)
        .map(outcome => `${resultText(outcome)}, γ ${outcome.trustState!.gamma}, W ${outcome.trustState!.blockSize}`)
    const expected = (user: string): string[] =>
      simulated.answers
        .filter(({ purchase }) => purchase.user === user)
        .map(({ answer, gamma, blockSize: w }) => {
          const result = answer === 'declined' ? answer : `delivered ${answer}`
          return `${result}, γ ${gamma}, W ${w}`
        })
    const users = [...new Set(purchases.map(({ user }) => user))]
    for (const user of users) expect(real(user)).toEqual(expected(user))
    // Check that the trace is meaningful: some users are caught, and some purchases wait.
    expect(simulated.answers.some(({ gamma }) => gamma > 0)).toBe(true)
    expect(new Set(simulated.answers.map(({ answer }) => answer)).size).toBe(3)
  },
  3 * failureLimitMs,
)

test('a wallet that is there to be killed ends with its parent', { timeout: failureLimitMs }, async () => {
  await openUser(openNetworkClient(network.files), 'orphan', 1n)
  const args = [path.join(network.files.usersFolder, 'orphan'), '1', 'vendor-01']
  const child = forkTypeScript(new URL('../load/crash/shopper.ts', import.meta.url), args, {})
  onTestFinished(() => void child.kill('SIGKILL'))
  child.disconnect()
  expect(await once(child, 'exit')).toEqual([0, null])
})
