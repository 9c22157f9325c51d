// Interrupted work ends early. A connection that somebody else closes is not an interruption.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { expect, it, onTestFinished, vi } from 'vitest'
import { run, silentService } from '../../../cli/testing/in-process.ts'
import { start } from '../../../cli/testing/repeats.ts'
import { toHex } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import { userKey } from '../../testing/parties/homes.ts'
import { PartyWorld } from '../../testing/parties/party-world.ts'
import { aborted, interruptible } from './interrupt.ts'
import { writeRunFile } from './run-file.ts'

it('goes on when it writes to a connection that the other side has closed', async () => {
  const server = createServer(socket => socket.destroy()).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as { port: number }
  const reason = await interruptible(async signal => {
    const socket = connect(port, '127.0.0.1').on('error', () => {})
    await once(socket, 'connect')
    while (!socket.destroyed) {
      socket.write('nobody reads this')
      await new Promise(resolve => setImmediate(resolve))
    }
    return signal.reason
  })
  server.close()
  expect(reason).toBeUndefined()
})

it('hears of a signal once', async () => {
  const working = interruptible(async signal => {
    process.emit('SIGTERM', 'SIGTERM')
    await aborted(signal)
    return signal.reason
  })
  expect(await working).toMatchObject({ code: 'stopped', message: 'interrupted by SIGTERM' })
})

/** Returns the directory of a network in which alice has a wallet and the bank is at this address. */
async function networkWith(bank: () => Promise<string>): Promise<{ dir: string; http: string }> {
  const world = await PartyWorld.start()
  onTestFinished(() => world.close())
  await (await world.wallet('alice', 1)).close()
  const [{ dir }, http] = [world.net, await bank()]
  world.address('bank', http)
  writeRunFile(join(dir, 'bank', 'run.json'), { pid: process.pid, startedAt: '', peerId: '', multiaddrs: [], http })
  return { dir, http }
}

const aliceKey = toHex(userKey('alice').publicKey)
const program = fileURLToPath(new URL('../../../cli/mupib.js', import.meta.url))

it.each([
  // nothing is ordered before the bank has answered
  ['user withdraw --count 1 --user alice', 'SIGINT', /^$/],
  // nor booked before it has said which account a name stands for
  ['bank deposit alice 5', 'SIGINT', /^$/],
  // or which attempts are open
  ['bank deposit KEY 5', 'SIGINT', /^$/],
  ['backup copy --dir bank', 1, /stopped/],
  ['channel open --vendor SILENT --user alice', 1, /stopped/],
])('ends `%s` at Ctrl-C while nobody answers', async (command, ending, said) => {
  const { dir, http } = await networkWith(() => silentService(() => child.killed || child.kill('SIGINT')))
  const before = readdirSync(dir)
  const args = [program, '--dir', '.', ...command.replace('SILENT', http).replace('KEY', aliceKey).split(' ')]
  const child = spawn(process.execPath, args, { cwd: dir })
  onTestFinished(() => void child.kill('SIGKILL'))
  const [errors] = await Promise.all([text(child.stderr), once(child, 'exit')])
  expect(errors).toMatch(said)
  expect([child.signalCode ?? child.exitCode, readdirSync(dir)]).toEqual([ending, before])
})

it('says how to finish an order that is interrupted at the bank', async () => {
  const world = await PartyWorld.start()
  onTestFinished(() => world.close())
  await (await world.wallet('alice', 1)).close()
  const child = spawn(process.execPath, [program, ...'user withdraw --count 1 --user alice --dir .'.split(' ')], {
    cwd: world.net.dir,
  })
  onTestFinished(() => void child.kill('SIGKILL'))
  const exit = once(child, 'exit')
  vi.spyOn(world.bank, 'issueFinal').mockImplementation(async () => {
    child.kill('SIGINT')
    await exit
    throw new MupibError('stopped', 'nobody listens')
  })
  expect([await text(child.stderr), await exit]).toEqual([
    expect.stringContaining('mupib user recover --user alice'),
    [null, 'SIGINT'],
  ])
})

it.each([
  ['bank deposit alice 5', 'deposit'],
  ['bank issue alice --count 1', 'issue'],
])('names what `%s` may still book after Ctrl-C', async (command, method) => {
  const { bank, argsOf } = await start()
  const child = spawn(process.execPath, [program, ...argsOf(command)])
  onTestFinished(() => void child.kill('SIGKILL'))
  const exit = once(child, 'exit')
  vi.spyOn(bank, method).mockImplementation(async () => {
    child.kill('SIGINT')
    await exit
    throw new MupibError('stopped', 'nobody listens')
  })
  expect([await text(child.stderr), await exit]).toEqual([
    expect.stringMatching(/[0-9a-f]{32}.*repeat the same command/),
    [null, 'SIGINT'],
  ])
})

it('names a deposit that the bank may still book after a timeout', async () => {
  const { bank, argsOf } = await start()
  vi.spyOn(bank, 'deposit').mockRejectedValue(new MupibError('timeout', 'the wait is over'))
  expect((await run(...argsOf('bank deposit alice 5'))).errors).toMatch(
    /timeout.*[0-9a-f]{32}.*repeat the same command/,
  )
})

it('ends with the code of its outcome although nobody reads its output', async () => {
  const world = await PartyWorld.start()
  onTestFinished(() => world.close())
  const wallet = await world.wallet('alice', 1)
  vi.spyOn(world.bank, 'issueFinal').mockRejectedValue(new MupibError('timeout', 'not now'))
  await expect(wallet.withdraw(1)).rejects.toThrow()
  await wallet.close()
  const child = spawn(process.execPath, [program, 'user', 'recover', '--user', 'alice', '--dir', world.net.dir])
  onTestFinished(() => void child.kill('SIGKILL'))
  child.stdout.destroy()
  expect(await once(child, 'exit')).toEqual([1, null])
})
