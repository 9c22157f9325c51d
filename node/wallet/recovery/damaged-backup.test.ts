// A backup in which one digit has changed.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { backUp, restoreWallet } from '../../../cli/wallet/operations.ts'
import { PartyWorld } from '../../testing/parties/party-world.ts'

const changed = hex => (hex[0] === '0' ? '1' : '0') + hex.slice(1)
const damageSignature = ({ tokens }) => Object.assign(tokens[3], { signature: changed(tokens[3].signature) })

/** Restores a wallet with ten tokens from a backup whose publication has been damaged. */
async function restore(damage) {
  const world = await PartyWorld.start({ timing: { paymentMs: 5_000, driftMs: 5_000 } })
  onTestFinished(() => world.close())
  await world.scriptedAuditor()
  const lost = await world.wallet('alice', 10)
  await lost.withdraw(10)
  const [file, folder] = [join(world.net.dir, 'backup.json'), join(world.net.dir, 'restored')]
  await backUp(lost, file, undefined)
  const backup = JSON.parse(readFileSync(file, 'utf8'))
  damage(backup.publications[0])
  writeFileSync(file, JSON.stringify(backup))
  // The restore is dated back, so that the wallet need not wait for payments from before it.
  const clock = vi.spyOn(Date, 'now').mockReturnValue(Date.now() - 11_000)
  const report = await restoreWallet(file, folder, world.net.dir, undefined).finally(() => clock.mockRestore())
  return { world, report, wallet: await world.openWallet(folder) }
}

it('names the token with a damaged signature, never frees it, and returns all others', async () => {
  const { world, report, wallet } = await restore(damageSignature)
  expect(report).toMatchObject({
    damaged: [expect.stringMatching(/^bank-\d+-3$/)],
    note: expect.stringContaining('another copy'),
  })
  expect(await wallet.recover()).toMatchObject({ outcomes: [{ entry: { refunded: 0 }, problem: undefined }] })
  expect(wallet.balance()).toMatchObject({ tokens: 9, unchecked: 0, open: 0, totals: { lost: 1 } })
  expect(await wallet.returnTokens()).toMatchObject([{ entry: { refunded: 9 }, problem: undefined }])
  expect(world.moneyOf(wallet)).toBe(9n)
})

it('takes a damaged token out of a return that the bank refuses because of it', async () => {
  const { world, wallet } = await restore(damageSignature)
  const { restoredAt } = wallet.restoration
  expect(await wallet.returnUnchecked()).toMatchObject([{ entry: { refunded: 9 }, problem: undefined }])
  expect(wallet.balance()).toMatchObject({ returning: 0, open: 0, totals: { returned: 9, lost: 1 } })
  expect([world.moneyOf(wallet), wallet.restoration.restoredAt]).toEqual([9n, restoredAt])
})

it('keeps the time of a return that it has made smaller', async () => {
  const { wallet } = await restore(damageSignature)
  const [{ entry }] = await wallet.returnUnchecked()
  expect(entry.time).toBeLessThan(entry.payment.time)
})

it("names the tokens whose bank's fingerprint is damaged", async () => {
  const { report } = await restore(({ group }) => Object.assign(group, { bank: changed(group.bank) }))
  expect(report).toMatchObject({ ofUnknownBanks: 10, note: expect.stringContaining('another copy') })
})

it('reports nothing about a sound backup', async () => {
  const { report } = await restore(() => {})
  expect(Object.keys(report)).toEqual(['name', 'folder', 'unchecked', 'open'])
})

it('refuses a backup with a damaged holder, because that wallet would never open', async () => {
  const damage = ({ group }) => Object.assign(group, { holder: changed(group.holder) })
  await expect(restore(damage)).rejects.toMatchObject({ code: 'bad_input', message: expect.stringContaining('holder') })
})
