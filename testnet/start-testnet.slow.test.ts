// The library's network as an application's test uses it.
import { expect, onTestFinished, test } from 'vitest'
import { followBlocks, openWallet, startTestnet } from '../index.ts'
import { programFile, runToEnd } from './shared/run-program.ts'

test('a follower outlasts a validator that is killed and restarted at its address', { timeout: 120_000 }, async () => {
  const net = await startTestnet({ validators: 1, users: ['alice'] })
  onTestFinished(net.stop)
  expect(Object.keys(net.addresses).sort()).toEqual(['auditor', 'bank', 'v1'])
  const wallet = await openWallet(net.userDir('alice'))
  onTestFinished(() => wallet.close())
  await wallet.withdraw(1)
  const { height: before } = await (await fetch(`${net.addresses.v1}/status`)).json()
  let restarted
  const onProblem = () => {
    restarted ??= net.restart('v1').then(() => wallet.withdraw(1))
  }
  const heights = []
  const options = { genesis: net.genesisFile, validators: net.validators, follow: true, onProblem }
  for await (const { height } of followBlocks(options)) {
    heights.push(height)
    if (height === before) {
      await net.kill('v1')
      await expect(net.kill('v1')).rejects.toMatchObject({ code: 'stopped' })
    }
    if (restarted) break
  }
  await restarted
  expect(heights).toEqual(heights.map((_, index) => index + 1))
  await expect(net.restart('v2')).rejects.toMatchObject({ code: 'not_found' })

  // the reader of the pipe is gone before the first block
  const script = 'set -o pipefail; "$0" "$1" node blocks --follow --dir "$2" | true'
  const ended = await runToEnd('bash', ['-c', script, process.execPath, programFile, net.dir])
  expect(ended).toMatchObject({ exitCode: 0, errors: '' })
})
