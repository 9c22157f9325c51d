import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import * as path from 'node:path'
import { ClassicLevel } from 'classic-level'
import { expect, it, onTestFinished, vi } from 'vitest'
import { openBankHome } from '../../node/bank/home.ts'
import { openLevelDatabase } from '../../node/platform/storage/level-database.ts'
import { createTestNetwork } from '../../node/testing/client.ts'
import { writeHome } from '../../node/testing/parties/homes.ts'
import { bytesOfHex } from '../../proto/bytes.ts'
import { backUpParty } from './backup.ts'

it('names the disk that is full', async () => {
  const net = await createTestNetwork()
  const repair = () => {
    vi.restoreAllMocks()
    syncBuiltinESMExports()
  }
  onTestFinished(() => net.close())
  onTestFinished(repair)
  const folder = writeHome(net, 'bank')
  const { store, network } = openBankHome(folder)
  await (await openLevelDatabase(store, { genesisHash: bytesOfHex(network) })).close()
  const target = path.join(net.dir, 'spare', 'tuesday')
  const full = source => Object.assign(new Error('No space left on device'), { code: 'ENOSPC', path: source })
  const ofTarget = {
    code: 'disk_full',
    message: `no space left for the backup ${target}`,
    hint: expect.stringContaining('only the backup'),
  }

  vi.spyOn(fs, 'copyFileSync').mockImplementation(source => {
    throw full(source)
  })
  syncBuiltinESMExports()
  await expect(backUpParty(folder, target)).rejects.toMatchObject(ofTarget)
  repair()

  const { open } = ClassicLevel.prototype
  let fullDisk = path.dirname(target)
  vi.spyOn(ClassicLevel.prototype, 'open').mockImplementation(function (...args) {
    const opening = open.apply(this, args)
    if (!this.location.startsWith(fullDisk)) return opening
    return opening.then(() => this.close()).then(() => Promise.reject(full()))
  })
  await expect(backUpParty(folder, target)).rejects.toMatchObject(ofTarget)
  fullDisk = store
  await expect(backUpParty(folder, target)).rejects.toMatchObject({ message: expect.stringContaining(store) })
})
