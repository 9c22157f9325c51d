// Nobody has to wait for somebody else's work.
import { expect, it } from 'vitest'
import { KeyedMutex } from './mutex.ts'

it('runs so much of one caller at once, in order, and all that others bring', async () => {
  const turns = new KeyedMutex<string>(2)
  const begun: string[] = []
  const ends: (() => void)[] = []
  const begin = (caller: string, work: string): Promise<void> =>
    turns.run(caller, async () => {
      begun.push(work)
      await new Promise<void>(resolve => ends.push(resolve))
    })
  const flood = ['a1', 'a2', 'a3', 'a4'].map(work => begin('a', work))
  const other = begin('b', 'b1')
  expect(begun).toEqual(['a1', 'a2', 'b1'])
  ends[2]!()
  await other
  ends[0]!()
  await flood[0]
  expect(begun).toEqual(['a1', 'a2', 'b1', 'a3'])
  const failing = turns.run('b', () => Promise.reject(new Error('of its own')))
  await expect(failing).rejects.toThrow('of its own')
  for (let next = 1; next < 5; next++) {
    ends[next]?.()
    await Promise.resolve()
  }
  await Promise.all(flood.slice(1, 3))
  ends.at(-1)!()
  await Promise.all(flood)
  expect(begun).toEqual(['a1', 'a2', 'b1', 'a3', 'a4'])
})

it('lets work leave while it waits, and gives its turn to the next', async () => {
  const turns = new KeyedMutex<'all'>()
  const leaving = new AbortController()
  const run = (name: string, signal?: AbortSignal) => turns.run('all', async () => name, signal).catch(String)
  const runs = [run('begun', leaving.signal), run('waiting', leaving.signal), run('next')]
  leaving.abort('left')
  runs.push(run('late', leaving.signal))
  expect(await Promise.all(runs)).toEqual(['begun', 'left', 'next', 'left'])
  expect(await run('afterwards')).toBe('afterwards')
})
