// Which work waits for a turn, and which does not.
import { expect, it } from 'vitest'
import { Scheduler, Turns } from './turns.ts'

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
  let pace = new Scheduler()
  const ending = new AbortController()
  const isResting = (customer: string): Promise<boolean> =>
    Promise.race([pace.rest(customer, ending.signal).then(() => false), pace.next(customer).then(() => true)])
  const flood = (): void => {
    for (let count = 0; count < 1_000; count++) pace.charge('eve', 40)
  }
  pace.charge('slow', 60_000)
  expect(await isResting('slow')).toBe(true)
  pace = new Scheduler()
  flood()
  expect(await isResting('eve')).toBe(false)
  pace.charge('alice', 1)
  flood()
  expect([await isResting('eve'), await isResting('alice')]).toEqual([true, false])
  ending.abort()
})

it('whoever is woken does not wait for those before it', async () => {
  const [pace, waking] = [new Scheduler(), new AbortController()]
  const turns = [pace.next('a').then(() => 'before'), pace.next('b', waking.signal).then(() => 'woken')]
  waking.abort()
  expect(await Promise.race(turns)).toBe('woken')
})

it('everything else has its turn between two pieces of work', async () => {
  const pace = new Scheduler()
  const done: string[] = []
  const work = ['a', 'b', 'c'].map(name => pace.next(name).then(() => done.push(name)))
  await new Promise(resolve => setImmediate(resolve))
  expect(done.length).toBeLessThan(2)
  await Promise.all(work)
  expect(done).toEqual(['a', 'b', 'c'])
})

/** Has a channel take so many turns, and notes each. */
async function takeTurns(
  pace: Scheduler,
  customer: string,
  workMs: number,
  count: number,
  done: string[],
): Promise<void> {
  for (let turn = 0; turn < count; turn++) {
    await pace.next(customer)
    pace.charge(customer, workMs)
    done.push(customer)
  }
}

it('a modest client is next or next but one, however many channels and keys a crowd has', async () => {
  const [pace, done] = [new Scheduler(), [] as string[]]
  const crowd = Array.from({ length: 80 }, (_, at) => takeTurns(pace, `eve ${at % 8}`, 400, 1, done))
  await Promise.all(crowd.slice(0, 32))
  for (let payment = 0; payment < 10; payment++) {
    const before = done.length
    await takeTurns(pace, 'alice', 1, 1, done)
    expect(done.length - before).toBeLessThanOrEqual(2)
    await new Promise(resolve => setImmediate(resolve))
  }
  expect(done.length).toBeLessThan(80)
  await Promise.all(crowd)
})

it.for([
  ['a newcomer cannot make up for all the work that others have had', 400],
  ['a client whose work nobody counts starves nobody', 0],
] as const)('%s', async ([, workMs]) => {
  const [pace, done] = [new Scheduler(), [] as string[]]
  await takeTurns(pace, 'alice', 400, 50, [])
  const eves = Array.from({ length: 2 }, () => takeTurns(pace, 'eve', workMs, 40, done))
  await Promise.all([...eves, takeTurns(pace, 'alice', 400, 40, done)])
  const ofAlice = done.slice(0, 40).filter(name => name === 'alice')
  expect(ofAlice.length).toBeGreaterThanOrEqual(workMs > 0 ? 16 : 9)
})
