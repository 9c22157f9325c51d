// The books of both sides against each other, with reordered and lost messages, and crashes.
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { checkClaim } from '../../../../proto/channel/payword.ts'
import { PaywordChain } from '../../../../proto/channel/payword-chain.ts'
import { micro, unitsFor } from '../../../../proto/tabs/price.ts'
import { SellerBooks } from '../seller/rules.ts'
import { BuyerBooks, sizeOfTab } from './rules.ts'

const nonce = new Uint8Array(32)
const chainOf = (seed: number) => new PaywordChain(nonce, new Uint8Array(32).fill(seed), 3_000)
const chain = chainOf(1)
const terms = { nonce, unit: 2n, paymentsMax: 3_000, anchors: chain.anchors() }
const empty = { index: 0, word: undefined, spent: 0n, isClosed: false }
const newBuyer = () => new BuyerBooks(terms, { index: 0, acknowledged: 0n, bound: 0n })

function sellerWith(index: number, of = terms): SellerBooks {
  const seller = new SellerBooks(of, 'run', empty)
  expect(seller.takeWord({ index, word: chain.value(index) })).toBe(true)
  seller.noteStored(index)
  return seller
}

function begin(seller: SellerBooks, call: number, max = 1n, run = 'run') {
  const price = { kind: 'upTo', amount: max }
  return seller.begin({ voucher: { run, call, max }, price }, price)
}

describe("a seller's books", () => {
  it('TS1: take no word of another chain, and check every anchor that a jump crosses', () => {
    const seller = sellerWith(5)
    expect(seller.takeWord({ index: 9, word: chainOf(2).value(9) })).toBe(false)
    expect(seller.takeWord({ index: 9, word: chain.value(8) })).toBe(false)
    expect(seller.takeWord({ index: 3_001, word: chain.value(3_000) })).toBe(false)
    for (const at of [0, 1, 2]) {
      const spoilt = new SellerBooks({ ...terms, anchors: terms.anchors.with(at, nonce) }, 'run', empty)
      expect(spoilt.takeWord({ index: 2_500, word: chain.value(2_500) })).toBe(false)
    }
    expect(seller.index).toBe(5)
  })

  it('TS2: count a word only once it is stored', () => {
    const seller = sellerWith(1)
    seller.takeWord({ index: 2, word: chain.value(2) })
    expect(begin(seller, 1, 2n * micro)).toMatchObject({ max: 2n * micro })
    expect(begin(seller, 2)).toBe('no_credit')
    seller.noteStored(2)
    expect(begin(seller, 3)).toMatchObject({ max: 1n })
  })

  it('TS3: take each call number once, in any order, and only in its run', async () => {
    const numbers = fc.array(
      fc.oneof(
        fc.integer({ min: 1, max: 20 }),
        fc.integer({ min: 65_530, max: 65_560 }),
        fc.integer({ min: 1, max: 300_000 }),
      ),
    )
    await fc.assert(
      fc.property(numbers, calls => {
        const seller = sellerWith(1)
        const seen = new Set<number>()
        for (const call of calls) {
          expect(begin(seller, call, 1n, 'earlier')).toBe('new_run')
          const isUsed = seen.has(call) || call <= Math.max(0, ...seen) - 65_536
          expect(begin(seller, call) === 'used').toBe(isUsed)
          seen.add(call)
        }
      }),
    )
  })

  it('TS3: never run a voucher later that they have refused', () => {
    const seller = sellerWith(1)
    expect(begin(seller, 1, 3n * micro)).toBe('no_credit')
    seller.takeWord({ index: 9, word: chain.value(9) })
    seller.noteStored(9)
    expect(begin(seller, 1, 3n * micro)).toBe('used')
  })

  it('TS4: begin no call at another price or rate than its buyer expects', () => {
    const seller = sellerWith(5)
    const price = { kind: 'perEvent', amount: 2n }
    const others = [{ ...price, amount: 3n }, { ...price, amount: 1n }, { ...price, kind: 'perMiB' }, undefined]
    const begun = others.map((asked, at) =>
      seller.begin({ voucher: { run: 'run', call: at + 1, max: 9n }, price }, asked),
    )
    expect(begun).toEqual(Array(4).fill('wrong_price'))
  })

  it('TS1: take the last word of the chain, and none beyond it', () => {
    const seller = sellerWith(3_000)
    const longer = new PaywordChain(nonce, new Uint8Array(32).fill(1), 3_001)
    const short = new SellerBooks({ ...terms, anchors: longer.anchors() }, 'run', empty)
    expect([seller.index, short.takeWord({ index: 3_001, word: longer.value(3_001) })]).toEqual([3_000, false])
  })

  it('TS3: count the number of a resume as used, with all below it, and begin nothing once closed', () => {
    const seller = sellerWith(5)
    seller.used.addUpTo(7)
    expect([6, 7].map(call => begin(seller, call))).toEqual(['used', 'used'])
    begin(seller, 65_536 + 9)
    begin(seller, 65_536 + 10)
    seller.used.addUpTo(8)
    expect(begin(seller, 10)).toBe('used')
    seller.isClosed = true
    expect(begin(seller, 70_000)).toBe('closed')
  })

  it('TS2, TS4: lower neither a maximum nor a charge for a message that comes late', () => {
    const seller = sellerWith(5)
    const call = begin(seller, 1, 9n)
    seller.chargeUpTo(call, 6n)
    seller.chargeUpTo(call, 2n)
    expect([seller.raise(call, 4n), call, seller.spent, seller.reserved]).toEqual([
      true,
      { number: 1, max: 9n, charged: 6n },
      6n,
      3n,
    ])
  })

  it('TS5: say whether an acknowledgement has to be stored', () => {
    const seller = sellerWith(5)
    expect([3n, 3n].map(acknowledged => seller.acknowledge({ acknowledged }))).toEqual([true, false])
  })

  it('TS5: book no acknowledgement beyond the credit', () => {
    const seller = sellerWith(1)
    const call = begin(seller, 1, micro)
    seller.acknowledge({ acknowledged: 99n * micro })
    seller.chargeUpTo(call, micro)
    expect(seller.due()?.index).toBe(1)
  })
})

describe("a buyer's books", () => {
  it('TB2: reveal less ahead, and then nothing, when the budget runs out', () => {
    const buyer = newBuyer()
    expect(buyer.affordable(5n)).toBe(4n * micro)
    expect(buyer.reserve(micro, 100n * micro, 5n)).toBe(4n)
    expect([buyer.affordable(1n), buyer.affordable(-9n)]).toEqual([3n * micro, 3n * micro])
  })

  it('TB3, TB4: believe a seller only up to what they have signed', () => {
    const buyer = newBuyer()
    buyer.reserve(7n, 0n, undefined)
    buyer.end(7n, 999n, true)
    buyer.adopt({ spent: 999n, reserved: 999n })
    expect([buyer.acknowledged, buyer.bound]).toEqual([7n, 7n])
  })

  it('TB5: see an overclaim up to their highest word, and an old copy beyond it', () => {
    const buyer = new BuyerBooks(terms, { index: 5, acknowledged: 3n * micro, bound: 3n * micro })
    expect([2, 3, 5, 6].map(index => buyer.isOverclaimed(index))).toEqual([false, true, true, false])
  })

  it('keep the chain short, and the unit within maxPrice', () => {
    expect(sizeOfTab(500n, 50n * micro)).toEqual({ unit: 1n, paymentsMax: 500 })
    expect(sizeOfTab(40_960n, 50n * micro)).toEqual({ unit: 10n, paymentsMax: 4_096 })
    expect(sizeOfTab(10n ** 9n, 1n)).toEqual({ unit: 1n, paymentsMax: 16_384 })
  })
})

it('TB1, TB5: honest sides agree, whatever is reordered, lost or killed', async () => {
  const kinds = [
    'send',
    'send',
    'arrive',
    'arrive',
    'finish',
    'finish',
    'hear',
    'hear',
    'lose',
    'killSeller',
    'killBuyer',
  ]
  const steps = fc.array(fc.tuple(fc.constantFrom(...kinds), fc.nat(), fc.bigInt(1n, 5n * micro)), {
    maxLength: 200,
    size: 'max',
  })
  const play = (script: [string, number, bigint][]) => {
    let [buyer, seller] = [newBuyer(), new SellerBooks(terms, 'run 0', empty)]
    let [stored, calls, number, charged, mostOpen, hasCrashed] = [empty, [], 0, 0n, 0n, false]
    for (const [kind, pick, amount] of script) {
      const among = calls.filter(({ next }) => next === kind || (kind === 'lose' && next === 'hear'))
      const call = among[pick % among.length]
      if (kind === 'send') {
        buyer.reserve(amount, micro, undefined)
        const { index, acknowledged } = buyer
        calls.push({ next: 'arrive', call: ++number, max: amount, run: seller.run, index, acknowledged })
        if (buyer.reserved + buyer.doubted > mostOpen) mostOpen = buyer.reserved + buyer.doubted
      } else if (kind === 'killSeller') {
        seller = new SellerBooks(terms, `run ${++number}`, stored)
        for (const one of calls) if (one.next === 'finish') Object.assign(one, { next: 'hear', isLost: true })
        hasCrashed = true
      } else if (kind === 'killBuyer') {
        for (const one of calls) if (one.next === 'finish') seller.end(one.open)
        calls = []
        buyer = new BuyerBooks(terms, { index: buyer.index, acknowledged: 0n, bound: buyer.credit })
        buyer.adopt(seller)
        mostOpen += hasCrashed ? buyer.credit : 0n
      } else if (call && kind === 'arrive') {
        if (call.index > seller.index) {
          expect(seller.takeWord({ index: call.index, word: chain.value(call.index) })).toBe(true)
          stored = { ...seller }
          seller.noteStored(call.index)
        }
        seller.acknowledge(call)
        call.open = begin(seller, call.call, call.max, call.run)
        if (call.open !== 'new_run') expect(call.open).toMatchObject({ max: call.max })
        call.next = call.open === 'new_run' ? 'hear' : 'finish'
      } else if (call && kind === 'finish') {
        seller.chargeUpTo(call.open, amount)
        seller.end(call.open)
        charged += call.open.charged
        call.next = 'hear'
      } else if (call) {
        const isHeard = kind === 'hear' && !call.isLost
        buyer.end(call.max, (isHeard && call.open.charged) || 0n, isHeard)
        call.next = 'done'
      }
      expect(seller.spent + seller.reserved <= seller.credit).toBe(true)
      expect(buyer.credit - buyer.acknowledged <= mostOpen + micro + 2n * micro).toBe(true)
    }
    seller.acknowledge(buyer)
    const { index = 0, value } = seller.due() ?? {}
    expect(index === 0 || checkClaim(terms, index, value)).toBe(true)
    expect(buyer.isOverclaimed(index)).toBe(false)
    expect(seller.spent >= buyer.acknowledged && seller.spent <= charged).toBe(true)
    if (!hasCrashed) expect(BigInt(index)).toBe(unitsFor(charged, terms.unit))
  }
  await fc.assert(fc.property(steps, play), { numRuns: 200 })
})
