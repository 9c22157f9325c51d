// Vitest compares bytes as if they were properties, which takes seconds for a large record. It still does if they differ.
import { expect } from 'vitest'

const areSameBytes = (a: unknown, b: unknown): true | undefined =>
  (a instanceof Uint8Array &&
    b instanceof Uint8Array &&
    a.constructor === b.constructor &&
    Buffer.compare(a, b) === 0) ||
  undefined

expect.addEqualityTesters([areSameBytes])
