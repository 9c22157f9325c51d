// The load of benchmarks is what the ledger takes: well-formed blocks in a chain, genuine tokens, published hashes.
import { expect, onTestFinished, test, vi } from 'vitest'
import { checkForm } from '../../../node/ledger/form.ts'
import type { LedgerClient } from '../../../node/party/ledger-client/types.ts'
import { zeroDigest } from '../../../proto/crypto/hash.ts'
import { randomSeed, signingKeyFromSeed } from '../../../proto/crypto/keys.ts'
import { MupibError } from '../../../proto/errors.ts'
import { limits } from '../../../proto/limits.ts'
import { decodeRecord, type TokenBlock, verifyRecord } from '../../../proto/records.ts'
import { groupDigest, payloadDigest, TokenHasher, verifyPayload, verifyToken } from '../../../proto/token.ts'
import { prepareUsers, spreadBlocks } from './bench-network.ts'
import { BlockLoad } from './block-load.ts'
import { prepareUser } from './prepared-user.ts'

const network = '11'.repeat(32)

const bankSeed = randomSeed()
const auditorSeed = randomSeed()
const orderOf = (publication: number) => ({
  heading: { network, signer: '44'.repeat(32) },
  bankSeed,
  auditorSeed,
  group: { bank: '33'.repeat(32), publication, value: 1n, issuedAt: 1, payBy: 2, expiry: 3 },
  blocks: 2,
  tokensPerBlock: 10,
})

test('workers sign blocks that hold, one after the other', async () => {
  const users = await prepareUsers([1, 2].map(orderOf))
  expect(users.map(({ blocks }) => decodeRecord(blocks[0]!).record)).toMatchObject(
    [1, 2].map(publication => ({ groups: [{ publication }] })),
  )
  const { blocks, hashes } = users[0]!
  expect(hashes.length).toBe(2 * 10 * 32)
  let previous = zeroDigest
  const hasher = new TokenHasher()
  for (const [at, bytes] of blocks.entries()) {
    const signed = decodeRecord(bytes)
    checkForm(signed, network)
    expect(verifyRecord(signed, signingKeyFromSeed(auditorSeed).publicKey)).toBe(true)
    const block = signed.record as TokenBlock
    expect(block).toMatchObject({ number: at + 1, previous })
    expect(block.terms !== undefined).toBe(at === 0)
    previous = signed.digest
    const digest = groupDigest(Buffer.from(network, 'hex'), block.groups[0]!)
    hasher.group(digest)
    for (const { time, information, tokens, signature } of block.transactions) {
      const tokenHashes = tokens.map(token => {
        expect(verifyToken(digest, token, signingKeyFromSeed(bankSeed).publicKey)).toBe(true)
        const hash = hasher.hash(token.index, token.signature)
        expect(Buffer.compare(hash, hashes.subarray(token.index * 32, token.index * 32 + 32))).toBe(0)
        return hash
      })
      expect(verifyPayload(payloadDigest('auditor', time, information, tokenHashes), block.user, signature)).toBe(true)
    }
  }
})

test('blocks whose tokens do not fit into one publication go to more users', () => {
  expect(spreadBlocks(8, 100, 100)).toEqual({ users: 8, blocks: 100 })
  const { users, blocks } = spreadBlocks(8, 600, 100)
  expect(blocks * 100).toBeLessThanOrEqual(limits.publicationTokens)
  expect(users * blocks).toBeGreaterThanOrEqual(8 * 600)
})

test('blocks that are never decided yield no figure, and an interrupt ends the wait for them', async () => {
  const { blocks } = prepareUser(orderOf(1))
  const stalled = { submit: () => new Promise(() => {}) } as unknown as LedgerClient
  const load = new BlockLoad(stalled, blocks.values(), { inFlight: 1 })
  await expect(load.rate(0, new AbortController().signal)).rejects.toMatchObject({ code: 'timeout' })
  const stopped = new MupibError('stopped', 'enough')
  await expect(load.stop(AbortSignal.abort(stopped))).rejects.toBe(stopped)
})

test('an interrupt ends the signing', async () => {
  const stop = new AbortController()
  const signing = prepareUsers([orderOf(1)], undefined, stop.signal)
  stop.abort(new MupibError('stopped', 'enough'))
  await expect(signing).rejects.toMatchObject({ code: 'stopped' })
})

test('a load whose blocks are used up yields no figure, and leaves no timer', async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const { signal } = new AbortController()
  const quick = { submit: async () => ({ verdict: {}, transactions: [] }) } as unknown as LedgerClient
  const load = new BlockLoad(quick, prepareUser(orderOf(1)).blocks.values(), { inFlight: 1 })
  expect(await load.latencies(60, signal)).toHaveLength(2)
  await expect(load.rate(60, signal)).rejects.toMatchObject({ code: 'usage' })
  expect(vi.getTimerCount()).toBe(0)
})
