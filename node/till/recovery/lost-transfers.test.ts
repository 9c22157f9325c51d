// A till with more transfers than one request takes, and a bank that has lost them all.
import * as fs from 'node:fs'
import { expect, it, onTestFinished, vi } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { sha256Hex } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { signStatement } from '../../../proto/statements.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { Bank } from '../../bank/bank.ts'
import { openVendorHome } from '../../extensions/till.ts'
import { CertificateChecks } from '../../platform/http/identity.ts'
import { openAccount } from '../../testing/parties/bank.ts'
import { PartyWorld, writePartyHome } from '../../testing/parties/party-world.ts'
import type { VendorStore } from '../store.ts'
import { LostTransfers } from './lost-transfers.ts'

it('brings the newest first, and only what shows whether the bank has the accounts and the money again', async () => {
  const world = await PartyWorld.start({ timing: { driftMs: 1, idleMs: 100 } })
  onTestFinished(() => world.close())
  const home = openVendorHome(await writePartyHome(world.net, 'vendor', 'kiosk'))
  const { fingerprint: signer } = world.net.genesis.members.find(({ role }) => role === 'auditor')!.certificate
  const order = { kind: 'transfer', network: home.network, signer, bank: 'bank', payee: home.key.publicKey } as const
  function* sales(_except: undefined, before = 258) {
    for (let time = before - 1; time > 0; time--) {
      const payload = sha256Hex(Buffer.from(`sale ${time}`))
      yield {
        number: time,
        takenAt: time,
        transfer: signStatement({ ...order, payload, time, amount: 1n }, keyOf('auditor')),
      }
    }
  }
  const store = { lossOf: () => 0, lastReplayTo: () => undefined, sales } as unknown as VendorStore
  await world.restartBank(folder => fs.rmSync(folder, { recursive: true }), true)
  const transfer = vi.spyOn(world.bank, 'transfer')
  const firstTimes = (): number[] => transfer.mock.calls.map(([[first]]) => first!.statement.time)
  const lost = new LostTransfers(home, new CertificateChecks(home.roots), new AbortController().signal, store)
  const bring = (startedAt = world.bank.startedAt) => lost.replay('bank', startedAt, 0)

  await expect(bring()).rejects.toMatchObject({ code: 'no_account' })
  expect(firstTimes()).not.toContain(1)
  transfer.mockClear()
  await openAccount(world.bank, world.net, 'vendor', 'kiosk')
  await expect(bring()).rejects.toMatchObject({ code: 'insufficient_funds' })
  expect(firstTimes()).toEqual([257, 1])
  transfer.mockClear()
  await openAccount(world.bank, world.net, 'auditor', 'auditor', 0, keyOf('auditor'))
  await expect(bring()).rejects.toMatchObject({ code: 'insufficient_funds' })
  expect(transfer.mock.calls.map(([part]) => part.length)).toEqual([1])
  await openAccount(world.bank, world.net, 'auditor', 'auditor', 256, keyOf('auditor'))
  await expect(bring()).rejects.toMatchObject({ code: 'insufficient_funds' })
  expect(world.bank.account(toHex(home.key.publicKey)).balance).toBe(256n)
  // after a timeout it goes on, and after a week it gives up
  const weekAgo = world.bank.startedAt - 7 * 86_400_000
  transfer.mockClear()
  transfer.mockImplementationOnce(Bank.prototype.transfer).mockRejectedValueOnce(new MupibError('timeout', 'silent'))
  await expect(bring(weekAgo)).rejects.toMatchObject({ code: 'timeout' })
  await bring(weekAgo)
  expect(firstTimes()).toEqual([257, 1, 1])
  // but not past one that was refused
  const refusal = new MupibError('refused', 'not now')
  transfer.mockRejectedValueOnce(refusal).mockRejectedValueOnce(refusal)
  transfer.mockImplementationOnce(Bank.prototype.transfer).mockRejectedValueOnce(new MupibError('timeout', 'silent'))
  await expect(bring(weekAgo)).rejects.toMatchObject({ code: 'timeout' })
  transfer.mockClear()
  await bring(weekAgo)
  expect(firstTimes()).toEqual([257, 1])
  transfer.mockClear()
  vi.spyOn(home.members, 'isRevoked').mockImplementation(certificate => certificate === signer)
  await bring()
  expect(transfer).not.toHaveBeenCalled()
})
