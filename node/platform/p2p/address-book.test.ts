import { mkdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { withTempFolder } from '../../testing/storage/temp-folder.ts'
import { until } from '../../testing/waiting.ts'
import { openAddressBook } from './address-book.ts'

const on = (port: string): string => `/ip4/127.0.0.1/tcp/${port}`

it.for(['127.0.0.1:4001', '', '/ip4/127.0.0.1', on('99999'), '/ip4/127.0.0.1/udp/1'])(
  'refuses the address "%s" at a start, and leaves it out later',
  bad =>
    withTempFolder(async folder => {
      const file = join(folder, 'peers.json')
      const write = (v1: string[]): void => writeFileSync(file, JSON.stringify({ v1 }))
      const error = { code: 'bad_config', message: `${file}: v1 has the malformed address "${bad}"` }
      const [onChange, onError] = [vi.fn(), vi.fn()]
      write([on('1'), bad])
      expect(() => openAddressBook(file, onChange, onError)).toThrow(expect.objectContaining(error))
      write([on('1')])
      const book = openAddressBook(file, onChange, onError)
      onTestFinished(() => book.close())
      write([bad, on('2')])
      await until(() => onChange.mock.calls.length > 0)
      expect(book.addresses('v1')).toEqual([on('2')])
      expect(onError.mock.calls).toMatchObject([[error]])
      // as at a takeover, or after a change of key
      const again = openAddressBook(file, onChange, onError)
      again.close()
      expect(again.addresses('v1')).toEqual([on('2')])
    }),
)

it("only warns of a validator's malformed address of itself", () =>
  withTempFolder(async folder => {
    const [file, onError] = [join(folder, 'peers.json'), vi.fn()]
    writeFileSync(file, JSON.stringify({ v1: ['127.0.0.1:4001'] }))
    openAddressBook(file, vi.fn(), onError, 'v1').close()
    expect(onError.mock.calls).toMatchObject([[{ message: expect.stringContaining('127.0.0.1:4001') }]])
  }))

it('reads a file again that is swapped behind links, as a ConfigMap is', () =>
  withTempFolder(async folder => {
    const at = (name: string): string => join(folder, name)
    const publish = (version: string): void => {
      mkdirSync(at(version))
      writeFileSync(at(`${version}/peers.json`), JSON.stringify({ v1: [`/dns/${version.slice(2)}.invalid/tcp/1`] }))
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
    expect(book.addresses('v1')).toEqual(['/dns/2.invalid/tcp/1'])
  }))
