// Which work waits for a turn, and which does not.
import { expect, it } from 'vitest'
import { Pace, Turns } from './turns.ts'

it('an urgent event comes before all that wait', async () => {
  const handled: (readonly string[])[] = []
  let goOn = (): void => {}
  const gate = new Promise<void>(resolve => {
    goOn = resolve
  })
  const turns = new Turns<string>(2, async events => {
    handled.push(events)
    await gate
  })
  const pushed = [turns.push('a')]
  await Promise.resolve()
  await Promise.resolve()
  pushed.push(turns.push('b'), turns.push('c'), turns.push('the ledger', true))
  goOn()
  await Promise.all(pushed)
  expect(handled).toEqual([['a'], ['the ledger', 'b'], ['c']])
})

it('a client rests while somebody else is served too, or after a long piece of work', async () => {
  let pace = new Pace()
  const ending = new AbortController()
  const isResting = (customer: string): Promise<boolean> =>
    Promise.race([pace.rest(customer, ending.signal).then(() => false), pace.next().then(() => true)])
  const flood = (): void => {
    for (let count = 0; count < 1_000; count++) pace.charge('eve', 40)
  }
  pace.charge('slow', 60_000)
  expect(await isResting('slow')).toBe(true)
  pace = new Pace()
  flood()
  expect(await isResting('eve')).toBe(false)
  pace.charge('alice', 1)
  flood()
  expect([await isResting('eve'), await isResting('alice')]).toEqual([true, false])
  ending.abort()
})

it('whoever is woken does not wait for those before it', async () => {
  const [pace, waking] = [new Pace(), new AbortController()]
  const turns = [pace.next().then(() => 'before'), pace.next(waking.signal).then(() => 'woken')]
  waking.abort()
  expect(await Promise.race(turns)).toBe('woken')
})

it('everything else has its turn between two pieces of work', async () => {
  const pace = new Pace()
  const done: string[] = []
  const work = ['a', 'b', 'c'].map(name => pace.next().then(() => done.push(name)))
  await new Promise(resolve => setImmediate(resolve))
  expect(done.length).toBeLessThan(2)
  await Promise.all(work)
  expect(done).toEqual(['a', 'b', 'c'])
})
