import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { runFileOf, writeRunFile } from '../platform/runtime/run-file.ts'
import { withTempFolder } from '../testing/storage/temp-folder.ts'
import { channelsFolder, runningService } from './party-home.ts'

it('keeps channels beside the store, unless an earlier release has made them beside the config', () =>
  withTempFolder(async top => {
    const [dir, volume] = [join(top, 'config'), join(top, 'volume')]
    for (const folder of [dir, volume]) mkdirSync(folder)
    const channels = (store: string): string => channelsFolder({ dir, store })
    expect(channels(join(dir, 'store'))).toBe(join(dir, 'channels'))
    expect(channels(join(volume, 'store'))).toBe(join(volume, 'channels'))
    expect(channels(join(volume, 'shop'))).toBe(join(volume, 'shop.channels'))
    mkdirSync(join(dir, 'channels'))
    expect(channels(join(volume, 'store'))).toBe(join(dir, 'channels'))
  }))

// Only root may write the folder above this mount point. The test creates nothing there.
it.skipIf(process.platform !== 'linux' || process.getuid!() !== 0)(
  'keeps channels beside the config if the store is a mount point, whose parent a container may discard',
  () => withTempFolder(async dir => expect(channelsFolder({ dir, store: '/dev/shm' })).toBe(join(dir, 'channels'))),
)

it('finds the run.json of a service that could not write beside its config', () =>
  withTempFolder(async top => {
    const [config, store] = [join(top, 'config/config.json'), join(top, 'store')]
    mkdirSync(join(top, 'config'))
    expect(runFileOf(config, undefined, store)).toBe(join(top, 'config/run.json'))
    writeFileSync(join(top, 'run.json'), '{}')
    expect(runFileOf(config, 'run.json', store)).toBe(join(top, 'run.json'))
    expect(runFileOf(config, '/run/shop.json', store)).toBe('/run/shop.json')
  }))

it('refuses to call a service of another release', () =>
  withTempFolder(async dir => {
    writeFileSync(join(dir, 'config.json'), JSON.stringify({ role: 'bank' }))
    const running = { pid: process.pid, startedAt: '', peerId: '', multiaddrs: [], http: 'http://127.0.0.1:9' }
    writeRunFile(join(dir, 'run.json'), running)
    expect(runningService(dir, 'bank')).toMatchObject(running)
    for (const version of [undefined, '9.0.0']) {
      writeFileSync(join(dir, 'run.json'), JSON.stringify({ ...running, version }))
      expect(() => runningService(dir, 'bank')).toThrow(expect.objectContaining({ code: 'upgrade_needed' }))
    }
  }))
