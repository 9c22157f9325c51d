// Every command that moves money is interrupted before and after its effect, and is then repeated. The money moves once.
// testnet/postgres/repeats.slow.test.ts repeats the bank's commands at a standby.
import { expect, it, onTestFinished, vi } from 'vitest'
import { ChannelClient } from '../node/extensions/channels/buyer/client.ts'
import { channelsAt } from '../node/testing/parties/bank-world.ts'
import { WalletState } from '../node/wallet/state.ts'
import { run } from './testing/in-process.ts'
import { alice, commands, interrupt, start } from './testing/repeats.ts'

it.for(commands)('%s moves its money once', async ([name, prepare, callOf, measure, change, needsAttempt]) => {
  const parties = await start()
  for (const [when, how] of [
    ['before', 'an error'],
    ['after', 'an error'],
    ['after', 'Ctrl-C'],
  ]) {
    const line = (await prepare?.(parties)) ?? name
    const before = await measure(parties)
    await interrupt(parties.argsOf(line), callOf(parties), when, how)
    const { output, errors, exitCode } = await run(...parties.argsOf(line))
    // The repeat leaves an open return to this command, and says so.
    if (name === 'user return --all') await parties.cli('user recover --user alice')
    else expect([exitCode, errors]).toEqual([0, ''])
    expect((await measure(parties)) - before, `${how} ${when} the effect`).toBe(change)
    expect('attemptOf' in JSON.parse(output)).toBe(needsAttempt === true)
    if (!needsAttempt) continue
    // The repeat has succeeded, so an equal command is a new one.
    expect(await parties.cli(line)).not.toHaveProperty('attemptOf')
    expect((await measure(parties)) - before).toBe(2 * change)
  }
})

it('channel pay --count makes only the payments that Ctrl-C has left', async () => {
  const { cli } = await start()
  await cli('channel open --user alice --vendor kiosk --payments 20 --unit 2')
  const { pay } = ChannelClient.prototype
  const paying = vi.spyOn(ChannelClient.prototype, 'pay').mockImplementation(async function (item) {
    const unit = await pay.call(this, item)
    if (this.made === 2) process.emit('SIGINT', 'SIGINT')
    return unit
  })
  onTestFinished(() => paying.mockRestore())
  const line = 'channel pay --user alice --count 5'
  expect(await cli(line)).toMatchObject({ paid: 2 })
  expect(await cli(line)).toMatchObject({ paid: 3, spent: '10', attemptOf: expect.any(String) })
  expect(await cli(line)).toMatchObject({ paid: 5, spent: '20' })
})

it('a command that names the channel, or user recover, ends the attempt that it finishes', async () => {
  const parties = await start()
  const { cli, argsOf, bank } = parties
  const [withdraw, open] = ['user withdraw --user alice --count 5', 'channel open --user alice --vendor kiosk --unit 2']
  const before = alice(parties)
  await interrupt(argsOf(withdraw), [bank, 'issueFinal'], 'after')
  await cli('user recover --user alice')
  await cli(withdraw)
  await interrupt(argsOf(`${open} --payments 5`), [channelsAt(bank), 'open'], 'after')
  await cli(`channel open --user alice --channel ${(await cli('channel show --user alice'))[0].channel}`)
  await cli(`${open} --payments 5`)
  expect(before - alice(parties)).toBe(2 * 5 + 2 * 10)
})

it('--finish without the amount or the count moves nothing', async () => {
  const parties = await start()
  const sale = await parties.sale()
  await parties.cli('channel open --user alice --vendor kiosk --payments 20 --unit 2')
  const before = alice(parties)
  for (const line of [`vendor refund ${sale} --vendor kiosk --finish 1a`, 'channel pay --user alice --anew 1a'])
    expect((await run(...parties.argsOf(line))).errors).toContain('--finish and --anew need')
  expect(alice(parties)).toBe(before)
  expect(await parties.cli('channel show --user alice')).toMatchObject([{ made: 0 }])
})

it('a wallet that has lost the entries of an attempt does not begin anew by itself', async () => {
  const parties = await start()
  const line = 'user withdraw --user alice --count 5'
  await parties.cli(line)
  await interrupt(parties.argsOf(line), [parties.bank, 'issueFinal'], 'after')
  const before = alice(parties)
  const lost = [
    vi.spyOn(WalletState.prototype, 'entry').mockReturnValue(undefined),
    vi.spyOn(WalletState.prototype, 'restoration', 'get').mockReturnValue({ restoredAt: Date.now(), auditors: [] }),
  ]
  onTestFinished(() => lost.forEach(spy => void spy.mockRestore()))
  for (const _ of [1, 2]) expect((await run(...parties.argsOf(line))).errors).toMatch(/"unfinished".*--anew/)
  expect(alice(parties)).toBe(before)
})
