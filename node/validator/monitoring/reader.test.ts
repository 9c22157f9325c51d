// Pages that anybody may ask for, in states in which they once failed.
import { afterEach, expect, it, vi } from 'vitest'
import { type ChannelOpen, type Publication, unnumbered } from '../../../proto/records.ts'
import { createTestChannel } from '../../../proto/testing/channel.ts'
import { sealNote } from '../../bank/notes/note.ts'
import { keyOf, TestNetwork } from '../../testing/network.ts'
import { Hand } from '../../testing/records.ts'
import { ChainStore } from '../replica/chain-store.ts'

let net: TestNetwork
afterEach(() => net.close().finally(() => vi.restoreAllMocks()))

it('a validator without a block has no proof of genesis, and does not take that for damage', async () => {
  net = await TestNetwork.create()
  await net.start(0)
  expect((await fetch(`${net.validator(0).http}/blocks/0`)).status).toBe(404)
  for (const page of ['/blocks/9007199254740992', '/blocks?from=1e21', '/blocks/Infinity'])
    expect((await fetch(`${net.validator(0).http}${page}`)).status, page).toBe(400)
})

it("shows a channel's record with its amounts", async () => {
  net = await TestNetwork.create({ validators: 1 })
  await net.start(0)
  const hand = new Hand(net, 'bank')
  const { terms, signatures } = createTestChannel(
    { client: keyOf('ann'), vendor: keyOf('shop'), bank: keyOf('bank') },
    { network: net.network, bank: hand.fingerprint, openBy: Date.now() + 60_000 },
  )
  const signed = hand.sign<ChannelOpen>({ kind: 'channelOpen', nonce: 1, terms, signatures }, unnumbered)
  await net.reach((await (await net.client('bank')).submit(signed)).height)
  expect(await net.get(0, `/records/${signed.digest}`)).toMatchObject({ channel: { paid: '0', returned: '0' } })
})

it('ends a page of verdicts with the block that brings it to 4,096 tokens', async () => {
  net = await TestNetwork.create({ validators: 1 })
  await net.start(0)
  const { signed, tokens } = new Hand(net, 'bank').publication(4_097, 'ann')
  await (await net.client('bank')).submit(signed)
  const [hand, auditor, heights] = [new Hand(net, 'auditor'), await net.client('auditor'), []]
  for (const from of [0, 2_048, 4_096])
    heights.push((await auditor.submit(hand.block('ann', [tokens.slice(from, from + 2_048)]))).height)
  await net.reach(heights[2])
  expect((await net.get(0, '/verdicts')).blocks.at(-1).height).toBe(heights[1])
})

it("does not take a bank's note for a token", async () => {
  net = await TestNetwork.create({ validators: 1 })
  await net.start(0)
  const [hand, client] = [new Hand(net, 'bank'), await net.client('bank')]
  const before = hand.publication(1, 'ann').signed
  const { value, issuedAt, payBy, expiry } = before.record as Publication
  const { count: _, ...sealed } = sealNote([], keyOf('bank'))
  const note = hand.sign<Publication>({ kind: 'publication', value, issuedAt, payBy, expiry, ...sealed })
  for (const signed of [before, note, hand.publication(1, 'ann').signed])
    await net.reach((await client.submit(signed)).height)
  const pages = [1, 2, 3].map(async number => (await fetch(`${net.validator(0).http}/tokens/bank-${number}-0`)).json())
  expect(await Promise.all(pages)).toMatchObject([
    { state: 'unspent' },
    { error: { code: 'not_found', message: expect.stringContaining('bank-2 is a note') } },
    { state: 'unspent' },
  ])
})

it('shows who consumed a token, and refuses names that are none', async () => {
  net = await TestNetwork.create({ validators: 1 })
  await net.start(0)
  const { signed, tokens } = new Hand(net, 'bank').publication(1, 'ann')
  const published = await (await net.client('bank')).submit(signed)
  await net.reach(published.height)
  const unused = await net.get(0, '/tokens/bank-1-0')
  expect(unused).toMatchObject({ state: 'unspent', height: expect.toSatisfy(height => height >= published.height) })
  const block = new Hand(net, 'auditor').block('ann', [tokens])
  const { height } = await (await net.client('auditor')).submit(block)
  await net.reach(height)
  expect(await net.get(0, '/tokens/bank-1-0')).toMatchObject({
    state: 'consumed',
    consumed: { record: block.digest, by: 'auditor', height, transaction: 0 },
  })
  expect(await net.get(0, `/records/${block.digest}`)).toMatchObject({ payments: [{ record: block.digest }] })
  const pages = ['/tokens/bank', '/records/ab', '/tokens/auditor-1-0']
  const replies = await Promise.all(pages.map(page => fetch(`${net.validator(0).http}${page}`)))
  expect(replies.map(({ status }) => status)).toEqual([400, 400, 404])

  // as while the block is being written
  vi.spyOn(ChainStore.prototype, 'decision').mockReturnValue(undefined)
  const page = await net.get(0, '/tokens/bank-1-0')
  expect([page.state, page.consumed]).toEqual(['unspent', undefined])
})
