// A backup of a wallet that is at work: its memory is ahead of its store.
import { setImmediate } from 'node:timers/promises'
import { expect, it, onTestFinished, vi } from 'vitest'
import { PartyWorld } from '../../testing/parties/party-world.ts'
import { beginReturns } from '../returns.ts'
import type { WalletCore } from '../wallet.ts'
import { backupText, readBackup } from './backup.ts'

async function openWallet(): Promise<WalletCore> {
  const world = await PartyWorld.start()
  onTestFinished(() => world.close())
  return world.wallet('alice', 10)
}

/** Returns how many publications and tokens a backup has. */
async function backedUp(wallet: WalletCore): Promise<number[]> {
  const { groups, tokens } = readBackup(JSON.parse(await backupText(wallet)))
  return [groups.length, tokens.length]
}

it('has tokens that are still being written', async () => {
  const wallet = await openWallet()
  const { store, tokens } = wallet.state
  const write = store.write.bind(store)
  let backup: Promise<number[]> | undefined
  vi.spyOn(store, 'write').mockImplementation(async operations => {
    await setImmediate()
    if (tokens.size > 0) backup ??= backedUp(wallet)
    // time for all its reads
    for (let read = 0; read < 5; read++) await store.groups()
    return write(operations)
  })
  await wallet.withdraw(3)
  expect(await backup).toEqual([1, 3])
})

it('names no publication without the tokens that came from it meanwhile', async () => {
  const wallet = await openWallet()
  const { store } = wallet.state
  vi.spyOn(store, 'groups').mockImplementationOnce(() => wallet.withdraw(3).then(() => store.groups()))
  expect(await backedUp(wallet)).toEqual([1, 3])
})

it('keeps a token in the return that was begun for it', async () => {
  const wallet = await openWallet()
  await wallet.withdraw(2)
  await beginReturns(wallet, 1)
  const { tokens } = readBackup(JSON.parse(await backupText(wallet)))
  expect(tokens.map(({ state }) => state.kind).sort()).toEqual(['returning', 'unchecked'])
})
