// A bank whose database is put back from `pg_dump`, which is also what a replica that lags would hold.
import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { restoreAtRandom } from '../../cli/bank/wires/testing/restores.ts'
import { bankWithRealAccount } from '../../cli/bank/wires/testing/world.ts'
import { run } from '../../cli/testing/in-process.ts'
import { PostgresServer, postgresPrograms } from './server.ts'

it.skipIf(!postgresPrograms())('old dumps are noticed, and get all bookings back', { timeout: 300_000 }, async () => {
  const server = await PostgresServer.open()
  onTestFinished(() => server.close())
  const world = await bankWithRealAccount()
  world.configure({ postgres: server.url })
  expect(await run('postgres', 'import', '--dir', world.file('bank'), '--quiet', '--yes')).toMatchObject({ errors: '' })
  const tool = (name: string, args: string[], input?: Buffer) =>
    execFileSync(name, ['--dbname', server.url, ...args], { input })
  const backUp = () => {
    const dump = tool('pg_dump', ['--clean', '--if-exists'])
    return () => {
      tool('psql', ['--quiet', '--set', 'ON_ERROR_STOP=1'], dump)
      // The cache would show the loss by itself, so it is gone with its machine.
      fs.rmSync(path.join(world.file('bank'), 'store'), { recursive: true })
    }
  }
  expect(await restoreAtRandom(world, 4, backUp)).toBe(2)
})
