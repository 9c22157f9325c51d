import { describe, expect, it, vi } from 'vitest'
import { type Digest, zeroDigest } from '../../../proto/crypto/hash.ts'
import { randomSeed, signingKeyFromSeed } from '../../../proto/crypto/keys.ts'
import { limits } from '../../../proto/limits.ts'
import { type RecordKind, type SequenceHead, type SignedRecord, signRecord } from '../../../proto/records.ts'
import { spend, World } from '../../testing/ledger-state.ts'
import { Mempool } from './mempool.ts'
import type { ProposalLimits } from './selection.ts'

const key = signingKeyFromSeed(randomSeed())
const start: SequenceHead = { number: 0, digest: zeroDigest }
const roomy: ProposalLimits = {
  records: 100,
  bytes: limits.proposalBytes,
  perClient: 100,
  tokens: 4096,
  checks: 2048,
  part: 1,
}

/** Creates a record in a sequence. Only kind, number and previous matter to the mempool. */
function record(signer: string, kind: RecordKind, number: number, previous: Digest, salt = 0): SignedRecord {
  const heading = { network: zeroDigest, signer: signer.padEnd(64, '0'), number, previous }
  if (kind === 'revocation')
    return signRecord({ kind, ...heading, certificate: zeroDigest, reason: String(salt) }, key) as SignedRecord
  const times = { issuedAt: salt, payBy: 2, expiry: 3 }
  const hashes = new Uint8Array(32)
  return signRecord({ kind: 'publication', ...heading, value: 1n, ...times, hashes }, key) as SignedRecord
}

function chain(signer: string, count: number): SignedRecord[] {
  const records: SignedRecord[] = []
  for (let number = 1; number <= count; number++)
    records.push(record(signer, 'publication', number, records[number - 2]?.digest ?? zeroDigest))
  return records
}

function poolOf(records: readonly SignedRecord[]): Mempool {
  const mempool = new Mempool()
  for (const signed of records) mempool.add(signed, `s/${signed.record.signer}`)
  for (const signed of records) mempool.newlyReady(`s/${signed.record.signer}`, start)
  return mempool
}

const choose = (
  mempool: Mempool,
  most = roomy,
  inChain = new Set<Digest>(),
  head = start,
  isRefused = false,
  spent = '',
): Digest[] =>
  mempool.choose(
    {
      headOf: () => head,
      isInChain: digest => inChain.has(digest),
      isRefused: () => isRefused,
      hasBudget: client => client !== spent,
    },
    most,
  )

describe('work', () => {
  it('is a record whose predecessors are decided or held, not one numbered ahead', () => {
    const [first, second, third] = chain('a', 3)
    const mempool = new Mempool()
    mempool.add(third!, 's')
    expect(mempool.newlyReady('s', start)).toEqual([])
    mempool.add(first!, 's')
    expect(mempool.newlyReady('s', start)).toEqual([first!.digest])
    mempool.add(second!, 's')
    expect(mempool.newlyReady('s', start)).toEqual([second!.digest, third!.digest])
    expect(mempool.newlyReady('s', start)).toEqual([])
  })

  it('is other bytes under a used number too: they are owed a refusal', () => {
    const mempool = new Mempool()
    const other = record('a', 'publication', 1, zeroDigest, 1)
    mempool.add(other, 's')
    expect(mempool.newlyReady('s', { number: 5, digest: zeroDigest })).toEqual([other.digest])
  })
})

describe('choosing', () => {
  it('takes a stream in order whatever order it came in', () => {
    const records = chain('a', 4)
    expect(choose(poolOf([records[2]!, records[0]!, records[3]!, records[1]!]))).toEqual(
      records.map(({ digest }) => digest),
    )
  })

  it('leaves out what the chain below holds, and goes on after it', () => {
    const records = chain('a', 3)
    const head = { number: 1, digest: records[0]!.digest }
    expect(choose(poolOf(records), roomy, new Set([records[0]!.digest]), head)).toEqual([
      records[1]!.digest,
      records[2]!.digest,
    ])
  })

  it('builds on a record that will be refused only what is refused with it', () => {
    const stray = record('a', 'publication', 1, 'f'.repeat(64))
    const follower = record('a', 'publication', 2, stray.digest)
    const other = record('a', 'publication', 2, 'e'.repeat(64))
    expect(choose(poolOf([stray, other, follower]))).toEqual([stray.digest, follower.digest])
  })

  it('does not take a record again that the chain below refused, to get to what follows', () => {
    const stray = record('a', 'publication', 1, 'f'.repeat(64))
    const other = record('a', 'publication', 2, 'e'.repeat(64))
    expect(choose(poolOf([stray, other]), roomy, new Set([stray.digest]))).toEqual([])
  })

  it('does not build on a record of another stream that will be refused: that may run later', () => {
    const stray = record('a', 'publication', 1, 'f'.repeat(64))
    const follower = record('a', 'revocation', 3, stray.digest)
    const mempool = poolOf([stray])
    mempool.add(follower, 'revocations')
    mempool.markReady(follower.digest)
    expect(choose(mempool)).toEqual([stray.digest])
  })

  it('takes what follows a refused record: it is owed a refusal too', () => {
    const late = record('a', 'publication', 7, 'f'.repeat(64))
    const mempool = poolOf([late])
    expect(choose(mempool)).toEqual([])
    expect(mempool.markReady(late.digest)).toBe(true)
    expect(mempool.markReady(late.digest)).toBe(false)
    expect(choose(mempool)).toEqual([])
    expect(choose(mempool, roomy, new Set(), start, true)).toEqual([late.digest])
  })

  it('looks at the rivals for a number once, not for every record that waits behind them', () => {
    const rivals = (number: number) =>
      Array.from({ length: 50 }, (_, salt) => record('a', 'publication', number, 'f'.repeat(64), salt))
    const [first] = chain('a', 1)
    const mempool = new Mempool()
    for (const signed of [first!, ...rivals(2), ...rivals(1)]) mempool.add(signed, 's')
    mempool.withhold(first!.digest)
    for (const { digest } of rivals(2)) mempool.markReady(digest)
    const inChain = new Set<Digest>()
    const asked = vi.spyOn(inChain, 'has')
    choose(mempool, roomy, inChain)
    expect(asked.mock.calls.length).toBeLessThan(200)
  })

  it('gives every client its share before the oldest fill the rest', () => {
    const flood = chain('a', 10)
    const quiet = chain('b', 2)
    const chosen = choose(poolOf([...flood, ...quiet]), { ...roomy, records: 6 })
    expect(chosen).toHaveLength(6)
    expect(chosen).toEqual(expect.arrayContaining(quiet.map(({ digest }) => digest)))
  })

  it('keeps within the records and bytes of one block and the records of one client', () => {
    const mempool = poolOf(chain('a', 10))
    expect(choose(mempool, { ...roomy, records: 3 })).toHaveLength(3)
    expect(choose(mempool, { ...roomy, perClient: 4 })).toHaveLength(4)
    const bytes = mempool.get(choose(mempool)[0]!)!.signed.bytes.length
    expect(choose(mempool, { ...roomy, bytes: bytes * 2 })).toHaveLength(2)
  })

  it('takes nothing of a client that has spent its budget, and everything else although a record of it comes first', () => {
    const [first, second] = chain('a', 2)
    const other = record('b', 'publication', 2, first!.digest)
    const mempool = new Mempool()
    for (const signed of [first!, second!, other]) mempool.add(signed, 's')
    const free = record('b', 'publication', 1, zeroDigest, 1)
    mempool.add(free, 't')
    for (const name of ['s', 't']) mempool.newlyReady(name, start)
    expect(choose(mempool, roomy, new Set(), start, true, first!.record.signer)).toEqual([free.digest])
  })

  it('orders kinds as a block runs them', () => {
    const publication = record('a', 'publication', 1, zeroDigest)
    const revocation = record('b', 'revocation', 1, zeroDigest)
    expect(choose(poolOf([publication, revocation]))).toEqual([revocation.digest, publication.digest])
  })
})

describe('quotas', () => {
  const large = (number: number, salt: number): SignedRecord => ({
    ...record('a', 'publication', number, zeroDigest, salt),
    bytes: new Uint8Array(1_000_000),
  })

  it('refuse a client that has too much pending, and nobody else', () => {
    const mempool = new Mempool()
    const room = Math.floor(limits.poolBytesPerClient / 1_000_000)
    for (let held = 0; held < room; held++) expect(mempool.add(large(1, held), 's/a')).toBe('added')
    const late = large(2, room)
    expect(mempool.add(late, 's/a')).toBe('full')
    expect(mempool.get(late.digest)).toBeUndefined()
    expect(mempool.add(record('b', 'publication', 1, zeroDigest), 's/b')).toBe('added')
    expect(mempool.full()).toEqual(new Map([[late.record.signer, room]]))
  })

  it('refuse a client that has too many records pending, however small', () => {
    const mempool = new Mempool()
    const small = record('a', 'publication', 1, zeroDigest)
    for (let i = 0; i < limits.poolRecordsPerClient; i++) mempool.add({ ...small, digest: `held ${i}` }, 's/a')
    expect([mempool.size, mempool.add(small, 's/a')]).toEqual([limits.poolRecordsPerClient, 'full'])
  })

  it('have nobody fetch again what they turned away, until half of the quota is free', () => {
    const mempool = new Mempool()
    const room = Math.floor(limits.poolBytesPerClient / 1_000_000)
    const held = Array.from({ length: room }, (_, salt) => large(1, salt))
    for (const signed of held) mempool.add(signed, 's/a')
    const late = large(1, room)
    expect(mempool.isTurnedAway(late.digest)).toBe(false)
    expect(mempool.add(late, 's/a')).toBe('full')
    mempool.remove([held[0]!.digest])
    expect(mempool.isTurnedAway(late.digest)).toBe(true)
    mempool.remove(held.slice(1, 1 + room / 2).map(({ digest }) => digest))
    expect(mempool.isTurnedAway(late.digest)).toBe(false)
  })

  it('remember the newest that they turned away, however many came before', () => {
    const mempool = new Mempool()
    const late = large(1, 0)
    for (let salt = 1; mempool.add(large(1, salt), 's/a') === 'added'; salt++);
    for (let i = 0; i < limits.poolRecordsPerClient; i++) mempool.add({ ...late, digest: `junk ${i}` }, 's/a')
    expect(mempool.add(late, 's/a')).toBe('full')
    expect([late.digest, 'junk 0'].map(digest => mempool.isTurnedAway(digest))).toEqual([true, false])
  })

  it('do not count what only a proposal brought, until it comes otherwise too', () => {
    const mempool = new Mempool()
    const room = Math.floor(limits.poolBytesPerClient / 1_000_000)
    const [proposed, ...others] = Array.from({ length: room + 1 }, (_, salt) => large(1, salt))
    for (const other of others) mempool.add(other, 's/a')
    expect(mempool.add(proposed!, 's/a', true)).toBe('added')
    expect(mempool.proposedOnly.has(proposed!.digest)).toBe(true)
    expect(mempool.newlyReady('s/a', start)).not.toContain(proposed!.digest)
    expect(mempool.toAnnounce(100)).not.toContain(proposed!.digest)
    expect(mempool.add(proposed!, 's/a')).toBe('full')
    mempool.remove([others[0]!.digest])
    expect(mempool.add(proposed!, 's/a')).toBe('added')
    expect(mempool.add(proposed!, 's/a')).toBe('known')
    expect(mempool.proposedOnly.size).toBe(0)
    expect(mempool.newlyReady('s/a', start)).toEqual([proposed!.digest])
  })

  it('are free again once records are final', () => {
    const records = chain('a', 3)
    const mempool = poolOf(records)
    expect([...mempool.remove(records.map(({ digest }) => digest)).keys()]).toEqual([`s/${records[0]!.record.signer}`])
    expect(mempool.size).toBe(0)
    expect(choose(mempool)).toEqual([])
  })
})

describe('clients', () => {
  /** Adds records that cost the given numbers of checks, each in its own sequence. */
  const add = (mempool: Mempool, client: string, costs: readonly number[]): Digest[] =>
    costs.map((checks, i) => {
      const signed = record(client, 'publication', 1, zeroDigest, i)
      const name = `${client}/${i}`
      mempool.add(signed, name)
      mempool.setExpectedChecks(signed.digest, checks)
      mempool.newlyReady(name, start)
      return signed.digest
    })

  it('share what is limited, whatever it is that they use most of', () => {
    const mempool = new Mempool()
    const costly = add(mempool, 'a', Array(10).fill(500))
    const cheap = add(mempool, 'b', Array(60).fill(10))
    const chosen = choose(mempool, { ...roomy, checks: 2048 })
    // 3 × 500 and 54 × 10 checks: both have had about the same share of a block before the checks run out
    expect(chosen.filter(digest => costly.includes(digest))).toHaveLength(3)
    expect(chosen.filter(digest => cheap.includes(digest))).toHaveLength(54)
  })

  it('whose record did not fit come first in the next proposal', () => {
    const mempool = new Mempool()
    const first = add(mempool, 'a', Array(5).fill(2048))
    const second = add(mempool, 'b', Array(5).fill(2048))
    const turns = Array.from({ length: 4 }, () => {
      const chosen = choose(mempool)
      mempool.remove(chosen)
      return chosen.map(digest => (first.includes(digest) ? 'a' : second.includes(digest) ? 'b' : '?')).join()
    })
    expect(turns).toEqual(['a', 'b', 'a', 'b'])
  })

  it('owe no more for what was taken while a leader proposed little', () => {
    const mempool = new Mempool()
    const few = { ...roomy, records: 1, checks: 32, part: 1 / 64 }
    const [early, late] = add(mempool, 'a', [1024, 1025])
    expect(choose(mempool, few)).toEqual([early])
    mempool.remove([early!])
    add(mempool, 'b', Array(4).fill(1024))
    const turns = Array.from({ length: 2 }, () => {
      const chosen = choose(mempool)
      mempool.remove(chosen)
      return chosen
    })
    expect(turns.flat()).toContain(late)
  })

  it('always get one record in, however little a leader proposes', () => {
    const mempool = new Mempool()
    const [digest] = add(mempool, 'a', [2048])
    expect(choose(mempool, { ...roomy, records: 0.5, bytes: 1, tokens: 0, checks: 10 })).toEqual([digest])
  })
})

describe('a record whose signatures are being checked', () => {
  it('is no work, nor is what follows it, until the checks are done', () => {
    const [first, second, third] = chain('a', 3)
    const mempool = poolOf([first!, second!, third!])
    expect(mempool.withhold(second!.digest)).toEqual([second!.digest, third!.digest])
    expect(mempool.newlyReady('s/'.concat(first!.record.signer), start)).toEqual([])
    expect(choose(mempool)).toEqual([first!.digest])
    mempool.release(second!.digest)
    expect(mempool.newlyReady('s/'.concat(first!.record.signer), start)).toEqual([second!.digest, third!.digest])
  })
})

describe('a client that is given up', () => {
  it('leaves no work, nor what follows its records, and may come back', () => {
    const [first, second] = chain('a', 2)
    const third = record('b', 'publication', 3, second!.digest)
    const mempool = new Mempool()
    for (const signed of [first!, second!, third]) mempool.add(signed, 's')
    mempool.newlyReady('s', start)
    expect(mempool.clients()).toEqual([first!.record.signer, third.record.signer])
    expect(mempool.evictClient(first!.record.signer)).toEqual([first!.digest, second!.digest, third.digest])
    expect(mempool.clients()).toEqual([third.record.signer])
    expect(mempool.proposedOnly).toEqual(new Set([first!.digest, second!.digest]))
    expect(mempool.newlyReady('s', start)).toEqual([])
    for (const signed of [first!, second!]) expect(mempool.add(signed, 's')).toBe('added')
    expect(mempool.newlyReady('s', start)).toEqual([first!.digest, second!.digest, third.digest])
  })
})

describe('records that a refusal cut off from their stream', () => {
  it('are work no more, unless they are owed a refusal themselves', () => {
    const [first, second, third] = chain('a', 3)
    const mempool = poolOf([first!, second!, third!])
    mempool.remove([first!.digest])
    const owed = new Set([third!.digest])
    expect(mempool.noLongerReady(`s/${first!.record.signer}`, start, held => owed.has(held.signed.digest))).toEqual([
      second!.digest,
    ])
    expect(mempool.isReady(second!.digest)).toBe(false)
    expect(mempool.isReady(third!.digest)).toBe(true)
  })
})

describe('announcing', () => {
  it('comes round to every record, though many wait for ever', () => {
    const mempool = poolOf(chain('b', 4).slice(1))
    const [work] = chain('a', 1)
    mempool.add(work!, 's/a')
    mempool.newlyReady('s/a', start)
    const told = new Set<Digest>()
    for (let turn = 0; turn < 3; turn++) {
      const digests = mempool.toAnnounce(2)
      expect(digests).toHaveLength(2)
      expect(digests).toContain(work!.digest)
      for (const digest of digests) told.add(digest)
    }
    expect(told.size).toBe(4)
  })
})

it('proposes no record whose only predecessor at hand is by another certificate, and not the one that it names', () => {
  const [stolen] = chain('a', 1)
  const [, second] = chain('b', 2)
  const renewed = record('c', 'publication', 2, stolen!.digest)
  const mempool = new Mempool()
  for (const signed of [stolen!, second!, renewed]) mempool.add(signed, 's')
  mempool.newlyReady('s', start)
  expect(choose(mempool)).toEqual([stolen!.digest, renewed.digest])
})

it('counts a record that came twice by the copy that it keeps', () => {
  const [parked, signed] = chain('a', 2) as [SignedRecord, SignedRecord]
  const mempool = poolOf([parked])
  mempool.add({ ...signed, bytes: new Uint8Array(limits.poolBytesPerClient / 2) }, 's', true)
  mempool.add(signed, 's')
  mempool.remove([signed.digest])
  expect(mempool.add({ ...signed, bytes: new Uint8Array(limits.poolBytesPerClient) }, 's')).toBe('full')
})

it.each([
  ['side by side', 1, 4],
  ['in segments of their own', 128, 2],
])('counts 128 tokens that lie %s by the state that they make a validator read', (_, apart, proposed) => {
  const world = new World()
  const [token] = world.publication(1, 'ann').tokens
  const tokens = Array.from({ length: 128 }, (_, at) => ({ ...token!, index: at * apart }))
  const blocks = [1, 2, 3, 4].map(() => world.block('ann', [spend('ann', tokens)]))
  expect(choose(poolOf(blocks), { ...roomy, tokens: 2_048 })).toHaveLength(proposed)
})
