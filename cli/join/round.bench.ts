// Measures a round for several numbers of applicants, each at a new running bank: they apply, a statement has ten credits
// for each, and the batch is listed, certified and admitted. Gives the processor time of each step, with the bank's, and
// the peak memory of any process. Needs Linux.
// Run: node cli/join/round.bench.ts 1000 10000
import { execFileSync, spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { composeIBAN } from 'ibantools'
import { runningService } from '../../node/party/party-home.ts'
import { askingAt } from '../../node/party/renewal.ts'
import { toHex } from '../../proto/bytes.ts'
import { randomSeed, signingKeyFromSeed } from '../../proto/crypto/keys.ts'
import { apply, meetBank } from '../../proto/joining/applicant.ts'
import { nameOfKey } from '../../proto/joining/payment-reference.ts'
import { bankIban, camtOf } from '../bank/wires/testing/statements.ts'
import { program, reportUsage, usageOf } from '../bank/wires/testing/usage.ts'

/** Has so many strangers apply, sixteen at a time. Returns their references. */
async function applyAll(url: string, count: number): Promise<string[]> {
  const ask = askingAt(url, 60_000)
  const bank = await meetBank(ask, undefined)
  const references: string[] = []
  let begun = 0
  const applyInTurn = async (): Promise<void> => {
    while (begun++ < count) {
      const key = signingKeyFromSeed(randomSeed())
      const name = nameOfKey(bank.network, 'user', toHex(key.publicKey))
      references.push((await apply(ask, bank, { purpose: 'join', role: 'user', name }, key)).transfer!.reference)
    }
  }
  await Promise.all(Array.from({ length: 16 }, applyInTurn))
  return references
}

function statementFor(references: readonly string[]): string {
  const credits = references.map((text, at) => {
    const iban = composeIBAN({ countryCode: 'DE', bban: `12030000${String(at).padStart(10, '0')}` })!
    return { amount: 100, text, iban }
  })
  return camtOf([{ id: '1', date: '2027-01-04', opening: 0, entries: Array(10).fill(credits).flat() }])
}

async function measure(applicants: number, folder: string) {
  const common = ['--dir', join(folder, 'network'), '--quiet']
  const mupib = (...args: string[]) => JSON.parse(String(execFileSync(process.execPath, [program, ...args, ...common])))
  const [statement, batch, certificates] = ['statement.xml', 'batch.json', 'certificates.json'].map(name =>
    join(folder, name),
  )
  mupib('testnet', 'up', '--detach', '--validators', '1', '--vendors', '0', '--iban', bankIban)
  try {
    const { pid, http } = runningService(join(folder, 'network'), 'bank')!
    const idle = usageOf(pid).seconds
    fs.writeFileSync(statement!, statementFor(await applyAll(http, applicants)))
    const seconds: Record<string, number> = { apply: usageOf(pid).seconds - idle }
    const peaks: Record<string, number> = {}
    const start = performance.now()
    for (const args of [
      ['bank', 'import', statement!],
      ['bank', 'applications', '--out', batch!],
      ['authority', 'certify', batch!, '--out', certificates!],
      ['bank', 'admit', certificates!],
    ]) {
      const before = usageOf(pid).seconds
      const { status, stderr } = spawnSync(process.execPath, ['--import', reportUsage, program, ...args, ...common])
      if (status !== 0) throw new Error(String(stderr))
      const command: NodeJS.ResourceUsage = JSON.parse(String(stderr))
      seconds[args[1]!] = (command.userCPUTime + command.systemCPUTime) / 1e6 + usageOf(pid).seconds - before
      peaks[`${args[1]} MiB`] = Math.round(command.maxRSS / 1024)
    }
    const all = Object.values(seconds).reduce((sum, each) => sum + each)
    const times = Object.entries({ ...seconds, all, wall: (performance.now() - start) / 1000 })
    const memory = { ...peaks, 'bank MiB': usageOf(pid).peakMiB }
    const { accounts, check } = mupib('bank', 'books')
    const isRight = check.holds && accounts.count === applicants + 1 && mupib('bank', 'unmatched').length === 0
    return {
      applicants,
      ...Object.fromEntries(times.map(([step, time]) => [`${step} s`, time.toFixed(1)])),
      ...memory,
      isRight,
    }
  } finally {
    mupib('testnet', 'down')
  }
}

for (const applicants of process.argv.slice(2)) {
  const folder = fs.mkdtempSync(join(tmpdir(), 'round-bench-'))
  console.log(await measure(Number(applicants), folder).finally(() => fs.rmSync(folder, { recursive: true })))
}
