import { describe, expect, it } from 'vitest'
import { currentIncarnation, epochMs, type Incarnation, Scheduler } from './scheduler.ts'

describe('the scheduler', () => {
  it('runs events by time, those of one time in their order, and ends when told', async () => {
    const scheduler = new Scheduler(1)
    const ran: string[] = []
    const add = (ms: number, name: string) => scheduler.after(ms, undefined, () => void ran.push(name))
    add(5, 'late')
    add(1, 'first')
    add(1, 'second')
    add(2, 'cancelled').run = undefined
    expect(await scheduler.run({ until: 3 })).toBe('time')
    expect([ran, scheduler.now]).toEqual([['first', 'second'], 3])
    expect(await scheduler.run({ isDone: () => ran.includes('late') })).toBe('done')
    expect(await scheduler.run()).toBe('idle')
  })

  it('knows who runs, also in what is awaited', async () => {
    const scheduler = new Scheduler(1)
    const seen: (Incarnation | undefined)[] = []
    const incarnations = ['a', 'b'].map(name => scheduler.party(name).start())
    const wait = async (): Promise<void> => {
      for (let i = 0; i < 50; i++) await null
      seen.push(currentIncarnation())
    }
    for (const incarnation of incarnations) scheduler.after(1, incarnation, () => void wait())
    await scheduler.run()
    expect(seen).toEqual(incarnations)
    expect(currentIncarnation()).toBeUndefined()
  })

  it('lets nothing happen that an ended process began', async () => {
    const scheduler = new Scheduler(1)
    const party = scheduler.party('a')
    const incarnation = party.start()
    let hasRun = false
    scheduler.after(10, incarnation, () => {
      hasRun = true
    })
    scheduler.after(5, undefined, () => incarnation.end())
    await scheduler.run()
    expect([hasRun, incarnation.isAlive, party.start().number]).toEqual([false, false, 2])
  })

  it('ends a process right after a packet that overtakes a write', () => {
    const incarnation = new Scheduler(1).party('a').start()
    incarnation.endAfterOvertaking(1)
    const aliveAfterPacket = (writing: number): boolean => {
      incarnation.writing = writing
      incarnation.sent()
      return incarnation.isAlive
    }
    expect([0, 1, 0, 1].map(aliveAfterPacket)).toEqual([true, true, true, false])
  })

  it('makes the messages and the next events of a busy process wait', async () => {
    const scheduler = new Scheduler(1, 'streams', 2)
    const [busy, other] = ['a', 'b'].map(name => scheduler.party(name).start())
    const log: [string, number][] = []
    scheduler.after(1, busy, () => {
      busy!.work(10)
      scheduler.after(1, other, () => void log.push(['message', scheduler.now]))
    })
    scheduler.after(2, busy, () => void log.push(['next', scheduler.now]))
    scheduler.after(2, other, () => void log.push(['other', scheduler.now]))
    await scheduler.run()
    expect(log).toEqual([
      ['other', 2],
      ['next', 11],
      ['message', 12],
    ])
  })

  it('makes work wait for a processor that is free', async () => {
    const scheduler = new Scheduler(1, 'streams', 1)
    const done: [string, number][] = []
    for (const name of ['a', 'b']) {
      const incarnation = scheduler.party(name).start()
      scheduler.after(1, incarnation, () => {
        incarnation.work(10)
        done.push([name, scheduler.now])
      })
    }
    await scheduler.run()
    expect(done).toEqual([
      ['a', 11],
      ['b', 21],
    ])
  })

  it('keeps what falls due while a process is suspended', async () => {
    const scheduler = new Scheduler(1)
    const incarnation = scheduler.party('a').start()
    const log: number[] = []
    incarnation.suspend()
    for (const ms of [1, 2]) scheduler.after(ms, incarnation, () => void log.push(scheduler.now))
    scheduler.after(10, undefined, () => incarnation.resume())
    await scheduler.run()
    expect(log).toEqual([10, 10])
  })

  it('gives each party a clock that jumps and drifts', async () => {
    const scheduler = new Scheduler(1)
    const party = scheduler.party('a')
    party.setClock(-500, 1)
    await scheduler.run({ until: 1000 })
    expect(party.wallMs - epochMs).toBe(1500)
  })

  it('has the same hash and the same chance for one seed', async () => {
    const play = async (seed: number): Promise<string> => {
      const scheduler = new Scheduler(seed)
      const incarnation = scheduler.party('a').start()
      const step = (): void => {
        if (scheduler.events < 50) scheduler.after(incarnation.random.below(10), incarnation, step)
      }
      scheduler.after(0, incarnation, step)
      await scheduler.run()
      return scheduler.hash
    }
    const [first, again, other] = [await play(1), await play(1), await play(2)]
    expect([first === again, first === other]).toEqual([true, false])
  })
})
