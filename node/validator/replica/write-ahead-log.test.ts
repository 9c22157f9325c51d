import { describe, expect, it } from 'vitest'
import type { WalEntry } from '../../../consensus/types.ts'
import { createBlock, type Proposal, signProposal, signVote, type VoteKind } from '../../../proto/chain.ts'
import { zeroDigest } from '../../../proto/crypto/hash.ts'
import { randomSeed, signingKeyFromSeed } from '../../../proto/crypto/keys.ts'
import { walKey } from '../../platform/storage/keys.ts'
import { createMemoryDatabase } from '../../platform/storage/memory-database.ts'
import { WriteAheadLog } from './write-ahead-log.ts'

const key = signingKeyFromSeed(randomSeed())
const blockOf = (view: number) =>
  createBlock(
    { network: zeroDigest, height: view, view, parent: zeroDigest, parentOutcome: zeroDigest, time: view },
    [],
  )
const voteOf = (kind: VoteKind, view: number) => {
  const digest = kind === 'nullify' ? zeroDigest : blockOf(view).digest
  return signVote(zeroDigest, { kind, view, digest, outcome: zeroDigest }, 0, key)
}
const proposalOf = (view: number): Proposal => {
  const block = blockOf(view)
  return { block, signature: signProposal(zeroDigest, block, key), parentCertificate: undefined, nullifications: [] }
}
const certificateOf = (kind: VoteKind, view: number) => {
  const { signer, signature, ...ballot } = voteOf(kind, view)
  return { ...ballot, signatures: [{ signer, signature }] }
}

const plain = (value: unknown): unknown =>
  JSON.parse(
    JSON.stringify(value, (_key, part) => (part instanceof Uint8Array ? Buffer.from(part).toString('hex') : part)),
  )

async function reread(...writes: readonly WalEntry[][]): Promise<unknown[]> {
  const database = createMemoryDatabase()
  const wal = new WriteAheadLog()
  for (const entries of writes) await database.write(wal.operations(entries))
  return (plain(await new WriteAheadLog().restore(database)) as { type: string }[]).sort((a, b) =>
    a.type < b.type ? -1 : 1,
  )
}

const everything: WalEntry[] = [
  { type: 'block', block: blockOf(3) },
  { type: 'certificate', certificate: certificateOf('notarize', 3) },
  { type: 'newestVotes', validator: 2, held: { view: 3, votes: [voteOf('notarize', 3)], proposal: proposalOf(3) } },
  { type: 'ownProposal', proposal: proposalOf(3) },
  { type: 'ownVote', vote: voteOf('finalize', 3) },
  { type: 'pace', timeoutDoublings: 3, ageDoublings: 9 },
  { type: 'split', certificate: certificateOf('finalize', 3) },
]

describe('the WAL', () => {
  it('gives back every kind of entry', async () => {
    expect(await reread(everything)).toEqual(plain(everything))
  })

  it('does not skip an entry of an unknown kind, which may be a vote', async () => {
    const database = createMemoryDatabase()
    await database.write([{ type: 'put', key: walKey(3, 240), value: Uint8Array.of(1) }])
    await expect(new WriteAheadLog().restore(database)).rejects.toThrow('no journal entry has the tag 240')
  })

  it('keeps all votes and certificates of a view apart', async () => {
    const votes: WalEntry[] = (['notarize', 'nullify', 'finalize'] as const).map(kind => ({
      type: 'ownVote',
      vote: voteOf(kind, 5),
    }))
    const certificates: WalEntry[] = (['notarize', 'nullify', 'finalize'] as const).map(kind => ({
      type: 'certificate',
      certificate: certificateOf(kind, 5),
    }))
    expect(await reread([...votes, ...certificates])).toHaveLength(6)
  })

  it('forgets suspension once it is fixed from where on the node signs, and no sooner', async () => {
    const suspended: WalEntry = { type: 'suspended', view: 7 }
    const signFrom: WalEntry = { type: 'signFrom', view: 9 }
    expect(await reread([suspended])).toEqual([suspended])
    expect(await reread([suspended], [signFrom])).toEqual([signFrom])
    expect(await reread([signFrom], [suspended])).toEqual([signFrom, suspended])
  })

  it('prunes what is below a view, also what a restart found', async () => {
    const database = createMemoryDatabase()
    const written = new WriteAheadLog()
    const entries = [3, 4, 5].map((view): WalEntry => ({ type: 'ownVote', vote: voteOf('notarize', view) }))
    await database.write(written.operations(entries))
    const wal = new WriteAheadLog()
    await wal.restore(database)
    await database.write(wal.prune(5))
    expect(await new WriteAheadLog().restore(database)).toHaveLength(1)
    expect(wal.prune(5)).toEqual([])
  })
})
