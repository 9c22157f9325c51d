// Measures `bank import` of statements of several sizes, each at a new running bank: processor time and peak memory of
// the command and of the bank. One entry in ten waits, and the others go to the vendors. Needs Linux.
// A size is a number of entries, or DAYSxENTRIES for a ZIP of daily statements. PROGRAM may name another cli/mupib.js.
// Run: npm run build && node cli/bank/wires/import.bench.ts 100000 900x20
import { execFileSync, spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { openBankHome } from '../../../node/bank/home.ts'
import { partyConfigFile } from '../../../node/party/party-home.ts'
import { besideFile } from '../../../node/platform/runtime/files.ts'
import { readRunFile } from '../../../node/platform/runtime/run-file.ts'
import { paymentReference } from '../../../proto/joining/payment-reference.ts'
import { bankIban, camtOf, closingOf, zipOf } from './testing/statements.ts'
import { program as ownProgram, reportUsage, usageOf } from './testing/usage.ts'

const program = process.env.PROGRAM ?? ownProgram

function measure(size: string, folder: string) {
  const [entries = 0, days = 1] = size.split('x').map(Number).reverse()
  const dir = join(folder, 'network')
  const mupib = (...args: string[]) =>
    JSON.parse(execFileSync(process.execPath, [program, ...args, '--dir', dir, '--quiet']).toString())
  mupib('testnet', 'up', '--detach', '--iban', bankIban)
  try {
    const { network } = openBankHome(dir)
    const keys: string[] = mupib('bank', 'accounts').flatMap(({ role, key }: Record<string, string>) =>
      role === 'auditor' ? [] : [key],
    )
    const credit = (at: number) => ({
      amount: 100 + at,
      name: `Sender ${at}`,
      bankReference: `REF-${at + 1}`,
      text: `top-up ${at} ${at % 10 === 0 ? 'without a reference' : paymentReference(network, keys[at % keys.length]!)}`,
    })
    let opening = 0
    const texts = Array.from({ length: days }, (_, day) => {
      const date = new Date(Date.UTC(2027, 0, 4 + day)).toISOString().slice(0, 10)
      const statement = {
        id: date,
        date,
        opening,
        entries: Array.from({ length: entries }, (_, at) => credit(day * entries + at)),
      }
      opening = closingOf(statement)
      return [`${date}.xml`, camtOf([statement])] as const
    })
    const file = join(folder, 'download')
    fs.writeFileSync(file, days > 1 ? zipOf(Object.fromEntries(texts)) : texts[0]![1])
    const { pid } = readRunFile(besideFile(partyConfigFile(dir, 'bank'), 'run.json'))!
    const [before, start] = [usageOf(pid), performance.now()]
    const { stdout, stderr } = spawnSync(process.execPath, [
      '--import',
      reportUsage,
      program,
      'bank',
      'import',
      file,
      '--dir',
      dir,
      '--quiet',
    ])
    const [wallMs, bank] = [performance.now() - start, usageOf(pid)]
    if (JSON.parse(String(stdout)).statements[0].booked !== entries) throw new Error(String(stderr))
    const command: NodeJS.ResourceUsage = JSON.parse(String(stderr))
    return {
      size,
      'file MB': Math.round(fs.statSync(file).size / 1e6),
      'wall s': (wallMs / 1000).toFixed(1),
      'command s': ((command.userCPUTime + command.systemCPUTime) / 1e6).toFixed(1),
      'command MiB': Math.round(command.maxRSS / 1024),
      'bank s': (bank.seconds - before.seconds).toFixed(1),
      'bank MiB': bank.peakMiB,
      'books hold': mupib('bank', 'books').check.holds,
    }
  } finally {
    mupib('testnet', 'down')
  }
}

const rows = process.argv.slice(2).map(size => {
  const folder = fs.mkdtempSync(join(tmpdir(), 'import-bench-'))
  try {
    return measure(size, folder)
  } finally {
    fs.rmSync(folder, { recursive: true })
  }
})
console.table(rows)
