// testnet/experiments/runner/store-files.ts of the simulated build: damages in-memory stores.
import type { Damage, FileType } from '../../experiments/runner/store-files.ts'
import type { SeededRandom } from '../../shared/random.ts'
import { storeIn } from '../stores.ts'

export const typesIn = (store: string): FileType[] => (storeIn(store) ? ['log', 'table', 'manifest', 'current'] : [])

export function flipBit(store: string, file: FileType | 'any', random: SeededRandom): Damage | undefined {
  const place = storeIn(store)?.flipBit(count => random.between(0, count - 1))
  return place === undefined ? undefined : { file, text: `a bit of ${place}` }
}

export function tearTail(store: string): Damage | undefined {
  const stored = storeIn(store)
  stored?.tear()
  return stored && { file: 'log', text: 'the last write taken back' }
}
