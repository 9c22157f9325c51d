import { expect, it, onTestFinished, vi } from 'vitest'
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
