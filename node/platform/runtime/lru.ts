// Caches that forget what was used least recently.
import { LRUCache } from 'lru-cache'

/** Creates a cache of at most so many entries that grows with its content. With `max`, the library would set all memory aside at once. */
export const createLru = <Key extends {}, Value extends {}>(entriesMax: number): LRUCache<Key, Value> =>
  new LRUCache({ maxSize: entriesMax, sizeCalculation: () => 1 })
