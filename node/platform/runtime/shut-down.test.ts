import { expect, it, vi } from 'vitest'
import { abandon, shutDown } from './shut-down.ts'

const failing = (message: string) => () => Promise.reject(new Error(message))

it('runs every step of a shutdown, and throws the first error', async () => {
  const last = vi.fn()
  await expect(shutDown(failing('disk'), failing('socket'), last)).rejects.toThrow('disk')
  expect(last).toHaveBeenCalledOnce()
})

it('closes all that a failed start has opened, and throws why it failed', async () => {
  const close = vi.fn()
  await expect(abandon(new Error('start'), undefined, { close: failing('disk') }, { close })).rejects.toThrow('start')
  expect(close).toHaveBeenCalledOnce()
})
