import { expect, it } from 'vitest'
import type { EscrowChannel } from '../../common/channel/escrow/rules.ts'
import { UnsettledChannels } from './unsettled-channels.ts'

it('leaves each client few channels while the bank has many', () => {
  const unsettled = new UnsettledChannels()
  const fileOf = (number: number) => ({ channel: String(number), terms: { client: Uint8Array.of(number >> 4) } })
  for (let number = 0; number < 1_024; number++) unsettled.note(fileOf(number) as unknown as EscrowChannel)
  expect(() => unsettled.checkRoom(Uint8Array.of(0))).toThrow('this client has 16 channels')
  unsettled.checkRoom(Uint8Array.of(100))
  unsettled.note({ ...fileOf(1_023), refusal: 'too_late' } as unknown as EscrowChannel)
  unsettled.checkRoom(Uint8Array.of(0))
})
