import { expect, test } from 'vitest'
import { beginTerm, standingOf } from './history.ts'

const written = (position, batches) => ({ ...position, batch: position.batch + batches })
const standing = (cache, database, purged = 0) => standingOf(cache, { ...database, purged })

const backup = written(beginTerm(undefined, 'a'), 10)
const lost = written(backup, 5)

test('a cache follows the database through later batches and terms', () => {
  expect(standing(backup, backup)).toBe('follows')
  expect(standing(backup, lost)).toBe('follows')
  expect(standing(lost, written(beginTerm(lost, 'b'), 3))).toBe('follows')
})

test('a cache is ahead of a database that was set back, also to an earlier term', () => {
  expect(standing(lost, backup)).toBe('ahead')
  expect(standing(beginTerm(backup, 'b'), backup)).toBe('ahead')
})

test('batches that only have the same numbers are told apart', () => {
  const rewritten = written(beginTerm(backup, 'b'), 20)
  expect(standing(lost, rewritten)).toBe('diverged')
  expect(standing(written(beginTerm(backup, 'c'), 1), rewritten)).toBe('diverged')
})

test('a recovery makes other caches obsolete, but not one that the cache has gone through', () => {
  const recovered = written(beginTerm(backup, 'b', true), 1)
  expect(standing(lost, recovered)).toBe('obsolete')
  expect(standing(written(recovered, 5), written(beginTerm(recovered, 'c'), 1))).toBe('diverged')
})

test('a cache that has missed forgotten deletions or terms is obsolete', () => {
  expect(standing(backup, lost, 11)).toBe('obsolete')
  const later = Array.from({ length: 100 }).reduce((position, _, at) => beginTerm(position, `t${at}`), backup)
  expect(standing(backup, later)).toBe('obsolete')
})
