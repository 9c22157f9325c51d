// A bank whose database goes back in time: to a dump, or to a replica that lags.
import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { restoreAtRandom } from '../../cli/bank/wires/testing/restores.ts'
import { bankWithRealAccount } from '../../cli/bank/wires/testing/world.ts'
import { run } from '../../cli/testing/in-process.ts'
import { Bank } from '../../node/bank/bank.ts'
import { openBankHome } from '../../node/bank/home.ts'
import { bankExtensions } from '../../node/extensions/bank.ts'
import { PostgresServer, postgresPrograms } from './server.ts'

function dump({ url }) {
  const sql = execFileSync('pg_dump', ['--dbname', url, '--clean', '--if-exists'])
  return () => execFileSync('psql', ['--dbname', url, '--quiet', '--set', 'ON_ERROR_STOP=1'], { input: sql })
}

/** The replica gets nothing after this call. It is promoted at the primary's address when the primary is lost. */
function replica({ url, dataFolder }) {
  const { uid, gid } = fs.statSync(dataFolder)
  const cwd = path.dirname(dataFolder)
  const tool = (program, ...args) => execFileSync(program, args, { cwd, uid, gid, stdio: 'ignore' })
  const control = (...args) => tool(path.join(postgresPrograms(), 'pg_ctl'), '--pgdata', dataFolder, '--wait', ...args)
  const folder = path.join(cwd, crypto.randomUUID())
  tool('pg_basebackup', '--dbname', url, '--pgdata', folder, '--checkpoint=fast', '--no-sync')
  tool('touch', path.join(folder, 'standby.signal'))
  return () => {
    control('stop', '--mode', 'immediate')
    fs.rmSync(dataFolder, { recursive: true })
    tool('cp', '-a', folder, dataFolder)
    control('start', '--log', 'log')
    control('promote')
  }
}

it.skipIf(!postgresPrograms()).each([
  ['dump', dump],
  ['replica', replica],
])('an old %s is noticed, and gets all bookings back', { timeout: 300_000 }, async (_, copyOf) => {
  const server = await PostgresServer.open()
  onTestFinished(() => server.close())
  const world = await bankWithRealAccount()
  world.configure({ postgres: server.url })
  expect(await run('postgres', 'import', '--dir', world.file('bank'), '--quiet', '--yes')).toMatchObject({ errors: '' })
  const backUp = () => {
    const putBack = copyOf(server)
    return () => {
      putBack()
      // The cache would show the loss by itself, so it is gone with its machine.
      fs.rmSync(path.join(world.file('bank'), 'store'), { recursive: true })
    }
  }
  expect(await restoreAtRandom(world, 4, backUp)).toBe(2)

  const putBack = backUp()
  await run('bank', 'freeze', 'alice', '--reason', 'case 17', '--dir', world.net.dir, '--quiet')
  putBack()
  const open = recover => Bank.open({ extensions: bankExtensions, home: openBankHome(world.file('bank')), recover })
  await expect(open(false)).rejects.toMatchObject({ code: 'store_behind' })
  await (await open(true)).close()
  expect(await world.cli('accounts', 'alice')).toMatchObject([{ frozen: true, acts: [{ reason: 'case 17' }] }])
})
