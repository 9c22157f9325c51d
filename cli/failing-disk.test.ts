// A command that a failing disk has stopped can be repeated, or says how to go on without paying twice. A service stops.
import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { issuedTo, keysOf } from '../node/authority/users.ts'
import { Bank } from '../node/bank/bank.ts'
import { BankStore } from '../node/bank/tokens/store.ts'
import { WalletChannels } from '../node/extensions/channels/buyer/wallet-channels.ts'
import { writeKeyFile } from '../node/platform/runtime/files.ts'
import { writeRunFile } from '../node/platform/runtime/run-file.ts'
import { createMemoryDatabase } from '../node/platform/storage/memory-database.ts'
import { seedOfName } from '../node/testing/client.ts'
import { openAccount, revoke } from '../node/testing/parties/bank.ts'
import { PartyWorld, writePartyHome } from '../node/testing/parties/party-world.ts'
import { kept } from '../node/testing/parties/stores.ts'
import { until } from '../node/testing/waiting.ts'
import { openWalletHome } from '../node/wallet/home.ts'
import { WalletStore } from '../node/wallet/store.ts'
import { derToPem } from '../proto/crypto/pem.ts'
import { MupibError } from '../proto/errors.ts'
import { openChannel } from './testing/channels.ts'
import { run } from './testing/in-process.ts'
import { backUp } from './wallet/operations.ts'

let world: PartyWorld
let dir: string
beforeEach(async () => {
  world = await PartyWorld.start()
  dir = world.net.dir
  fs.mkdirSync(join(dir, 'authority'))
  writeKeyFile(join(dir, 'authority', 'key.json'), seedOfName('authority'))
  fs.writeFileSync(join(dir, 'authority', 'certificate.pem'), derToPem(world.net.genesis.roots[0]!.der))
})
afterEach(async () => {
  restore()
  await world.close()
})

function restore(): void {
  vi.restoreAllMocks()
  syncBuiltinESMExports()
}

const systemError = (code: string): Error => Object.assign(new Error(code), { code })
const diskFull = new MupibError('disk_full', 'full')

/** Has a command's first file fail, then another command's second, and so on. Repeats each. Returns the names that they used. */
async function failEachFile(command: (name: string) => string): Promise<string[]> {
  for (const names: string[] = []; ;) {
    const args = command(`n${names.length}`).split(' ')
    let left = names.push(`n${names.length}`)
    for (const name of ['renameSync', 'linkSync'] as const) {
      const move = fs[name]
      vi.spyOn(fs, name).mockImplementation((from, to) => {
        if (--left === 0) throw systemError('ENOSPC')
        move(from, to)
      })
    }
    syncBuiltinESMExports()
    const { errors } = await run(...args)
    restore()
    if (left > 0) return names
    expect(errors).toMatch(/disk_full/)
    expect(await run(...args)).toMatchObject({ exitCode: 0, errors: '' })
  }
}

const keysIssuedTo = (name: string): string[] => keysOf(issuedTo({ folder: join(dir, 'authority') }, 'user', name))

it('key create can be repeated', async () => {
  const names = await failEachFile(name => `key create ${name} --role validator --host a --out ${join(dir, name)}`)
  expect(names).toHaveLength(4)
})

it.each([
  ['user create', (name: string) => `user create ${name} --dir ${dir}`],
  ['authority issue', (name: string) => `authority issue ${name} --role user --out ${join(dir, name)} --dir ${dir}`],
])('%s can be repeated, and the user has had one key', async (_, command) => {
  const names = await failEachFile(command)
  expect(names.length).toBeGreaterThan(4)
  for (const name of names) expect(keysIssuedTo(name)).toHaveLength(1)
})

it('authority issue certifies no key that somebody has planted', async () => {
  const out = join(dir, 'planted')
  fs.mkdirSync(out)
  writeKeyFile(join(out, 'key.json'), seedOfName('thief'))
  const { errors } = await run('authority', 'issue', 'bo', '--role', 'user', '--out', out, '--dir', dir)
  expect([errors, keysIssuedTo('bo')]).toEqual([expect.stringContaining('is there already'), []])
})

it('user restore can be repeated', async () => {
  const file = join(dir, 'backup.json')
  await backUp(await world.wallet('alice', 1), file, undefined)
  const names = await failEachFile(name => `user restore ${file} --dir ${join(dir, name)} --network ${dir}`)
  expect(names).toHaveLength(4)
  for (const name of names) expect(openWalletHome(join(dir, name)).name).toBe('alice')
})

it('the authority needs no hard links, and still replaces no key', async () => {
  vi.spyOn(fs, 'linkSync').mockImplementation(() => {
    throw systemError('EPERM')
  })
  syncBuiltinESMExports()
  const out = join(dir, 'bo')
  expect(await run('authority', 'issue', 'bo', '--role', 'user', '--out', out, '--dir', dir)).toMatchObject({
    errors: '',
  })
  expect((await run('key', 'create', 'v9', '--role', 'validator', '--host', 'a', '--out', out)).errors).toMatch(
    /is there already/,
  )
  expect(fs.readdirSync(out)).toEqual(['certificate.pem', 'key.json'])
})

it.each([diskFull, new MupibError('rate_limited', 'busy')])(
  'a deposit names its reference after $code',
  async failure => {
    await (await world.wallet('alice', 1)).close()
    const http = world.urlOf('bank')
    writeRunFile(join(dir, 'bank', 'run.json'), { pid: process.pid, startedAt: '', peerId: '', multiaddrs: [], http })
    vi.spyOn(Bank.prototype, 'deposit').mockRejectedValue(failure)
    expect((await run('bank', 'deposit', 'alice', '5', '--dir', dir)).errors).toMatch(
      /moved as \\"[0-9a-f]{32}.*repeat the same command/,
    )
  },
)

it('a withdrawal whose tokens were not stored says how to get them', async () => {
  await (await world.wallet('alice', 5)).close()
  const { write } = WalletStore.prototype
  vi.spyOn(WalletStore.prototype, 'write').mockImplementationOnce(write).mockRejectedValue(diskFull)
  const { errors } = await run('user', 'withdraw', '--count', '5', '--user', 'alice', '--dir', dir)
  expect(errors).toMatch(/disk_full.*mupib user recover/)
})

it('an order whose tokens were not stored is not shown as refused', async () => {
  const database = kept(createMemoryDatabase())
  const wallet = await world.wallet('alice', 5, {}, database)
  const bank = world.urlOf('bank')
  world.address('bank', 'http://127.0.0.1:1')
  await expect(wallet.withdraw(5)).rejects.toMatchObject({ code: 'unreachable' })
  world.address('bank', bank)
  vi.spyOn(database, 'write').mockRejectedValue(diskFull)
  expect((await wallet.recover()).outcomes).toMatchObject([{ problem: diskFull, isRefused: false }])
})

it('an opening that was not stored names its channel', async () => {
  await openAccount(world.bank, world.net, 'user', 'alice', 1_000)
  await openAccount(world.bank, world.net, 'vendor', 'kiosk')
  const whose = { dir: await writePartyHome(world.net, 'user', 'alice', { auditor: 'auditor' }), user: undefined }
  await world.till('kiosk', { channels: { unit: '2', windowMs: 1_000 } })
  vi.spyOn(WalletChannels.prototype, 'learn').mockRejectedValue(diskFull)
  const opening = openChannel(whose, { vendor: 'kiosk', payments: 100, suite: 'schnorr', expiresInMs: 3_600_000 })
  await expect(opening).rejects.toMatchObject({ code: 'disk_full', hint: expect.stringContaining('open --channel') })
})

it('a till that cannot store a revocation stops', async () => {
  const alice = await openAccount(world.bank, world.net, 'user', 'alice')
  const database = kept(createMemoryDatabase())
  const { till } = await world.till('kiosk', {}, database)
  // after its start it notes the bank's, and would stop for that write
  await until(() => till.store.lossOf('bank') > 0, 10_000)
  vi.spyOn(database, 'write').mockRejectedValue(diskFull)
  revoke(world.net, alice.certificate.facts.fingerprint)
  await expect(till.failed).rejects.toBe(diskFull)
})

it('a bank that cannot read what expires next stops', async () => {
  await (await world.wallet('alice', 1)).withdraw(1)
  const damaged = new MupibError('store_corrupt', 'damaged')
  vi.spyOn(BankStore.prototype, 'expiring').mockImplementation(() => {
    throw damaged
  })
  await expect(world.bank.failed).rejects.toBe(damaged)
})

it('a result that only partly fits into its file is an error, and no reason to repeat', () => {
  const program = fileURLToPath(new URL('mupib.js', import.meta.url))
  const script = 'ulimit -f 1; exec "$0" "$1" experiment list > out.json'
  const { status, stderr } = spawnSync('sh', ['-c', script, process.execPath, program], { cwd: dir, encoding: 'utf8' })
  expect(stderr).toMatch(/disk_full.*could not be printed.*the work may be done/)
  expect(status).toBe(1)
})
