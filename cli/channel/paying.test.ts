import { expect, it, onTestFinished, vi } from 'vitest'
import { ChannelConnection } from '../../node/extensions/channels/buyer/connection.ts'
import type { WalletChannels } from '../../node/extensions/channels/buyer/wallet-channels.ts'
import { zeroDigest } from '../../proto/crypto/hash.ts'
import { closeWithVendor } from './paying.ts'

it('waits for a vendor’s consent to a close as long as units that were paid ahead keep coming', async () => {
  vi.useFakeTimers()
  const silent = { client: { close: () => new Promise(() => {}) }, stop: async () => {} }
  const open = vi.spyOn(ChannelConnection, 'open').mockResolvedValue(silent as unknown as ChannelConnection)
  onTestFinished(() => {
    open.mockRestore()
    vi.useRealTimers()
  })
  const channels = { listening: async () => ({ multiaddrs: [] }) } as unknown as WalletChannels
  const failed = vi.fn()
  closeWithVendor(channels, zeroDigest, new AbortController().signal).catch(failed)
  for (let units = 0; units < 3; units++) {
    await vi.advanceTimersByTimeAsync(14_000)
    await open.mock.calls[0]![3].onUnit?.()
  }
  expect(failed).not.toHaveBeenCalled()
  await vi.advanceTimersByTimeAsync(15_000)
  expect(failed).toHaveBeenCalledExactlyOnceWith(expect.objectContaining({ code: 'timeout' }))
})
