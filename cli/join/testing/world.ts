// A serving bank with an IBAN, the authority's folder beside it, and the commands of the daily round, for tests.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { currencyIn } from '../../../node/party/currency-note.ts'
import { writeKeyFile } from '../../../node/platform/runtime/files.ts'
import { writeRunFile } from '../../../node/platform/runtime/run-file.ts'
import { seedOfName } from '../../../node/testing/client.ts'
import { admit } from '../../../node/testing/parties/bank.ts'
import { PartyWorld } from '../../../node/testing/parties/party-world.ts'
import { until } from '../../../node/testing/waiting.ts'
import { renewCertificate } from '../../../proto/issuing.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { bankIban, camtOf, closingOf, type TestEntry } from '../../bank/wires/testing/statements.ts'
import { run } from '../../testing/in-process.ts'

export async function joiningWorld(config: Record<string, unknown> = {}) {
  const world = await PartyWorld.start(
    { timing: { idleMs: 200 } },
    { iban: bankIban, accountHolder: 'Tokens & Co', ...config },
  )
  onTestFinished(() => world.close())
  const { net } = world
  const { certificate, roots } = world.bank.home
  const issuer = { issuer: roots.all[0]!, issuerKey: keyOf('authority') }
  admit(
    net,
    await renewCertificate(certificate, { ...certificate.facts, ...issuer, currency: { code: 'EUR', decimals: 2 } }),
    1n,
  )
  await until(() => currencyIn(net.dir))
  const file = (name: string): string => path.join(net.dir, name)
  fs.mkdirSync(file('authority'))
  writeKeyFile(file('authority/key.json'), seedOfName('authority'))

  /** Returns the command's JSON, or its error. */
  async function attempt(dir: string, ...args: string[]) {
    const started = { pid: process.pid, startedAt: new Date().toISOString(), peerId: '', multiaddrs: [] }
    writeRunFile(world.bank.home.runFile, { ...started, http: world.urlOf('bank') })
    const { output, errors } = await run(...args, '--dir', dir, '--quiet')
    return args.includes('--no-json') ? output + errors : JSON.parse(output || errors)
  }
  async function operate(...args: string[]) {
    const result = await attempt(net.dir, ...args)
    expect(result.error).toBeUndefined()
    return result
  }
  const last = { day: 0, closing: 0 }
  const [batch, certificates] = [file('batch.json'), file('certificates.json')]
  const list = (...more: string[]) => operate('bank', 'applications', '--out', batch, ...more)
  const certify = (...more: string[]) => operate('authority', 'certify', batch, '--out', certificates, ...more)
  const admitAll = () => operate('bank', 'admit', certificates)
  return {
    world,
    issuer,
    file,
    attempt,
    operate,
    batch,
    certificates,
    list,
    certify,
    admitAll,
    join: (role: string, folder: string, ...more: string[]) =>
      attempt(file(folder), role, 'join', world.urlOf('bank'), ...more),
    /** Imports the next day's statement. */
    transfer(...entries: TestEntry[]) {
      last.day += 1
      const statement = { id: `day-${last.day}`, date: `2027-01-${10 + last.day}`, opening: last.closing, entries }
      last.closing = closingOf(statement)
      fs.writeFileSync(file(`${statement.id}.xml`), camtOf([statement]))
      return operate('bank', 'import', file(`${statement.id}.xml`))
    },
    async round(...certifying: string[]) {
      return { ...(await list()), certified: await certify(...certifying), admitted: await admitAll() }
    },
  }
}
