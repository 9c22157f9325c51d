import { describe, expect, it } from 'vitest'
import type { Effect, Input } from '../../../consensus/types.ts'
import { createBlock, type Vote } from '../../../proto/chain.ts'
import { zeroDigest } from '../../../proto/crypto/hash.ts'
import { ConsensusLoop, type LoopPorts } from './consensus-loop.ts'

const block = createBlock(
  { network: zeroDigest, height: 1, view: 1, parent: zeroDigest, parentOutcome: zeroDigest, time: 1 },
  [],
)
const vote: Vote = {
  kind: 'notarize',
  view: 1,
  digest: block.digest,
  outcome: zeroDigest,
  signer: 0,
  signature: new Uint8Array(64),
}
const persist: Effect = { type: 'persist', entries: [{ type: 'ownVote', vote }], urgent: true }
const lazily: Effect = { type: 'persist', entries: [{ type: 'block', block }], urgent: false }
const send: Effect = { type: 'broadcast', message: { type: 'vote', vote } }
const start: Input = { type: 'start' }

/** Creates a loop around a scripted core. `log` records what was done, in order. */
function loopOver(answers: (input: Input) => readonly Effect[], change: Partial<LoopPorts> = {}) {
  const log: string[] = []
  let wake = (): void => {}
  const note = (what: string): void => {
    log.push(what)
    wake()
  }
  const ports: LoopPorts = {
    now: () => 0,
    step: answers,
    walOperations: entries =>
      entries.map(({ type }) => ({ type: 'put', key: Buffer.from(type), value: new Uint8Array() })),
    write: async operations => {
      note(`write ${operations.length}`)
      await new Promise(setImmediate)
      note('written')
    },
    build: () => [],
    execute: () => ({ type: 'executed', digest: block.digest, outcome: zeroDigest }),
    commit: () => ({
      operations: [{ type: 'put', key: Buffer.from('state'), value: new Uint8Array() }],
      provable: () => note('provable'),
      durable: () => note('committed'),
    }),
    abandon: () => {},
    send: () => note('send'),
    broadcast: () => note('broadcast'),
    fetchBlock: () => {},
    fetchCertificate: () => {},
    catchUp: () => {},
    askHeldVotes: () => {},
    observe: () => {},
    failed: error => note(`failed ${(error as Error).message}`),
    ...change,
  }
  const loop = new ConsensusLoop(ports)
  const until = (what: string): Promise<void> =>
    new Promise(resolve => {
      wake = () => log.includes(what) && resolve()
      wake()
    })
  return { loop, log, until }
}

describe('a turn', () => {
  it('ends before it chooses records for a second time', async () => {
    const next = (view: number): Effect[] => [
      persist,
      view < 3 ? { type: 'build', view: view + 1, parent: zeroDigest } : send,
    ]
    const { loop, log, until } = loopOver(input => next(input.type === 'built' ? input.view : 0), {
      build: view => {
        log.push(`build ${view}`)
        return [zeroDigest]
      },
    })
    loop.push(start)
    await until('broadcast')
    expect(log.slice(0, 4)).toEqual(['build 1', 'write 2', 'written', 'build 2'])
  })

  it('steps once for work that came together, and keeps its order with other inputs', async () => {
    const stepped: Input[] = []
    const { loop, until } = loopOver(input => (stepped.push(input) === 3 ? [send] : []))
    const work = (...records: string[]): Input => ({ type: 'work', records })
    const dropped: Input = { type: 'dropped', records: ['a'] }
    loop.push(work('a'), work('b', 'c'), dropped, work('a'))
    await until('broadcast')
    expect(stepped).toEqual([work('a', 'b', 'c'), dropped, work('a')])
  })

  it('runs a task only once, however often it was asked for meanwhile', async () => {
    const { loop, log, until } = loopOver(() => [send])
    const task = async (): Promise<Input[]> => {
      loop.writeLater([{ type: 'delete', key: Buffer.from('row') }])
      return [start]
    }
    for (let i = 0; i < 3; i++) loop.runExclusive(task)
    await until('broadcast')
    expect(log).toEqual(['broadcast'])
  })

  it('has everything on disk before it sends, whatever the order of the effects', async () => {
    const { loop, log, until } = loopOver(() => [send, persist])
    loop.push(start)
    await until('broadcast')
    expect(log).toEqual(['write 1', 'written', 'broadcast'])
  })

  it('does not abandon a block that the core has taken up again', async () => {
    const abandoned: string[] = []
    const effects: Effect[] = [
      { type: 'abandon', digests: [block.digest, zeroDigest] },
      { type: 'execute', block },
      send,
    ]
    const { loop, until } = loopOver(input => (input === start ? effects : []), {
      abandon: digests => abandoned.push(...digests),
    })
    loop.push(start)
    await until('broadcast')
    expect(abandoned).toEqual([zeroDigest])
  })

  it('drops the news that a block was executed if it is abandoned meanwhile', async () => {
    const heard: string[] = []
    const { loop, until } = loopOver(input => {
      heard.push(input.type)
      return input === start ? [persist, { type: 'abandon', digests: [block.digest] }] : [send]
    })
    loop.push(start)
    await until('write 1')
    loop.push({ type: 'executed', digest: block.digest, outcome: zeroDigest }, { type: 'timer' })
    await until('broadcast')
    expect(heard).toEqual(['start', 'timer'])
  })

  it('writes once for all inputs that wait', async () => {
    const { loop, log, until } = loopOver(() => [persist, send])
    loop.push(start, start, start)
    await until('broadcast')
    expect(log).toEqual(['write 3', 'written', 'broadcast', 'broadcast', 'broadcast'])
  })

  it('writes a commit however many rows it changes', async () => {
    const operations = new Array(300_000).fill({ type: 'delete', key: Buffer.from('row') })
    const commit = () => ({ operations, provable: () => {}, durable: () => {} })
    const final: Effect = { type: 'commit', blocks: [], certificate: { ...vote, signatures: [] } }
    const { loop, log, until } = loopOver(() => [final], { commit })
    loop.push(start)
    await until('written')
    expect(log).toEqual(['write 300000', 'written'])
  })

  it('runs choosing and executing before the write, so that a vote takes one sync', async () => {
    const { loop, log, until } = loopOver(input => {
      if (input.type === 'start') return [persist, { type: 'execute', block }]
      return input.type === 'executed' ? [persist, send] : []
    })
    loop.push(start)
    await until('broadcast')
    expect(log).toEqual(['write 2', 'written', 'broadcast'])
  })

  it('leaves what is not urgent for the next write', async () => {
    let urgent = false
    const { loop, log, until } = loopOver(() =>
      urgent ? [persist, send] : [lazily, { type: 'send', to: 1, message: { type: 'vote', vote } }],
    )
    loop.push(start)
    await until('send')
    expect(log).toEqual(['send'])
    urgent = true
    loop.push(start)
    await until('broadcast')
    expect(log).toEqual(['send', 'write 2', 'written', 'broadcast'])
  })

  it('tells of a commit when it is on disk, each one', async () => {
    const commit: Effect = { type: 'commit', blocks: [], certificate: { ...vote, signatures: [] } }
    const { loop, log, until } = loopOver(() => [commit, commit, send])
    loop.push(start)
    await until('broadcast')
    expect(log).toEqual(['write 2', 'provable', 'provable', 'written', 'committed', 'committed', 'broadcast'])
  })

  it('shows no certificate that may hold a vote of its own before the vote is on disk', async () => {
    const commit: Effect = { type: 'commit', blocks: [], certificate: { ...vote, signatures: [] } }
    const finalize: Effect = { ...persist, entries: [{ type: 'ownVote', vote: { ...vote, kind: 'finalize' } }] }
    const { loop, log, until } = loopOver(() => [finalize, commit, send])
    loop.push(start)
    await until('broadcast')
    expect(log).toEqual(['write 2', 'written', 'committed', 'broadcast'])
  })

  it('writes what records need with the first vote after them, without a sync of their own', async () => {
    const { loop, log, until } = loopOver(() => [persist, send])
    loop.writeLater([{ type: 'put', key: Buffer.from('record'), value: new Uint8Array() }])
    await new Promise(setImmediate)
    expect(log).toEqual([])
    loop.push(start)
    await until('broadcast')
    expect(log).toEqual(['write 2', 'written', 'broadcast'])
  })

  it('writes what waits before a task that writes by itself', async () => {
    const { loop, log, until } = loopOver(() => [])
    loop.writeLater([{ type: 'put', key: Buffer.from('record'), value: new Uint8Array() }])
    loop.runExclusive(async () => {
      log.push('task')
      return [start]
    })
    await until('written')
    await loop.stop()
    expect(log).toEqual(['write 1', 'written', 'task'])
  })
})

describe('a failed write', () => {
  it('ends the loop: nothing of its turn is sent, and nothing after it', async () => {
    const { loop, log, until } = loopOver(() => [persist, send], {
      write: () => Promise.reject(new Error('disk full')),
    })
    loop.push(start)
    await until('failed disk full')
    loop.push(start)
    loop.writeLater([{ type: 'put', key: Buffer.from('record'), value: new Uint8Array() }])
    await new Promise(setImmediate)
    await new Promise(setImmediate)
    await loop.flush()
    expect(log).toEqual(['failed disk full'])
  })
})

describe('stopping', () => {
  it('waits for the write that runs, and sends nothing any more', async () => {
    const { loop, log, until } = loopOver(() => [persist, send])
    loop.push(start)
    await until('write 1')
    await loop.stop()
    expect(log).toEqual(['write 1', 'written'])
  })
})
