import { mkdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { withTempFolder } from '../../testing/storage/temp-folder.ts'
import { until } from '../../testing/waiting.ts'
import * as config from '../runtime/network-files.ts'
import { openAddressBook } from './address-book.ts'

it('has addresses that were written just before it began to watch', () => {
  const peersAt = (address: string) => new Map([['v1', [address]]])
  const reading = vi.spyOn(config, 'readPeers').mockReturnValueOnce(peersAt('old')).mockReturnValue(peersAt('new'))
  onTestFinished(() => reading.mockRestore())
  const book = openAddressBook('peers.json', vi.fn(), vi.fn())
  book.close()
  expect(book.addresses('v1')).toEqual(['new'])
})

it('reads a file again that is swapped behind links, as a ConfigMap is', () =>
  withTempFolder(async folder => {
    const at = (name: string): string => join(folder, name)
    const publish = (version: string): void => {
      mkdirSync(at(version))
      writeFileSync(at(`${version}/peers.json`), JSON.stringify({ v1: [version] }))
      symlinkSync(version, at('..data_tmp'))
      renameSync(at('..data_tmp'), at('..data'))
    }
    publish('..1')
    symlinkSync('..data/peers.json', at('peers.json'))
    const onChange = vi.fn()
    const book = openAddressBook(at('peers.json'), onChange, vi.fn())
    onTestFinished(() => book.close())
    publish('..2')
    await until(() => onChange.mock.calls.length > 0)
    expect(book.addresses('v1')).toEqual(['..2'])
  }))
