// Sums and groups of lists.

export function sum(values: Iterable<number>): number {
  let total = 0
  for (const value of values) total += value
  return total
}

/** `Map.groupBy`, with a type that says that no group is empty. */
export const groupBy = <T, Key>(items: Iterable<T>, keyOf: (item: T) => Key): Map<Key, [T, ...T[]]> =>
  Map.groupBy(items, item => keyOf(item)) as Map<Key, [T, ...T[]]>
