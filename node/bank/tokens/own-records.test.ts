// Records whose predecessor is refused or unanswered, while their own answers are on their way.
import { expect, it, onTestFinished, vi } from 'vitest'
import type { Digest } from '../../../proto/crypto/hash.ts'
import type { MupibError } from '../../../proto/errors.ts'
import { decodeRecord, signRecord } from '../../../proto/records.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { connectLedger } from '../../party/ledger-client/client.ts'
import { emptySequence } from '../../party/sequence.ts'
import { Mutex } from '../../platform/runtime/mutex.ts'
import type { WriteOp } from '../../platform/storage/database.ts'
import { createMemoryDatabase } from '../../platform/storage/memory-database.ts'
import { createTestNetwork, seedOfName } from '../../testing/client.ts'
import { OwnRecordStore } from './own-record-store.ts'
import { type DecisionHandler, OwnRecords } from './own-records.ts'
import { BankStore } from './store.ts'

/** Opens a bank's publications on a network of scripted validators. */
async function openRecords() {
  const net = await createTestNetwork({ validators: 4 })
  onTestFinished(() => net.close())
  const client = await connectLedger({ genesis: net.genesis, seed: seedOfName('bank'), peersFile: net.peersFile })
  onTestFinished(() => client.close())
  const database = createMemoryDatabase()
  const write = (operations: readonly WriteOp[]): Promise<void> => database.write(operations)
  const store = new OwnRecordStore(database)
  const voided: number[][] = []
  const stops: string[] = []
  const books: DecisionHandler = {
    decided: (_kind, _number, _kept, operations) => write(operations),
    voided: (_kind, numbers, _refusal, operations) => {
      voided.push([...numbers])
      return write(operations)
    },
  }
  const stopOn = ({ code }: MupibError) => stops.push(code)
  const context = { records: store, sequences: new Mutex(), write, log: () => {}, stopOn }
  const records = new OwnRecords(context, client, books, await store.sequences())
  const { network, genesis } = net.ledger
  const { certificate, tokenValue: value } = genesis.members.find(({ role }) => role === 'bank')!
  const append = async (expiry: number): Promise<{ number: number; digest: Digest }> => {
    const heading = { network, signer: certificate.fingerprint, ...records.next('publication') }
    const times = { issuedAt: 1, payBy: 1, expiry }
    const record = signRecord(
      { kind: 'publication', ...heading, value, ...times, hashes: new Uint8Array(32) },
      keyOf('bank'),
    )
    await write([new BankStore(database).putPublication({ record, shares: [], signatures: new Uint8Array() })])
    records.append('publication', record)
    return { number: heading.number, digest: record.digest }
  }
  return { net, client, store, records, voided, stops, append }
}

it('a record is submitted whose number was another’s that is still unanswered', async () => {
  const { net, records, voided, append } = await openRecords()
  const unanswered = new Set<Digest>()
  for (const validator of net.validators)
    validator.script = frame => {
      if (frame.type !== 'submit' || !unanswered.has(decodeRecord(frame.record).digest)) return false
      net.ledger.take(frame.record)
      return true
    }
  const soon = Date.now() + 60_000
  const late = await append(Date.now() - 1)
  const behind = await append(soon)
  unanswered.add(behind.digest)
  const first = records.submit('publication', late.number)
  const second = records.submit('publication', behind.number)
  second.catch(() => {})
  await expect(first).rejects.toMatchObject({ code: 'times' })
  expect(voided).toEqual([[1, 2]])
  const anew = [await append(soon), await append(soon)]
  expect(anew.map(({ number }) => number)).toEqual([1, 2])
  const decided = await Promise.all(anew.map(({ number }) => records.submit('publication', number)))
  expect(decided.map(({ digest }) => digest)).toEqual(anew.map(({ digest }) => digest))
  // its answer arrives at last, and changes nothing
  unanswered.clear()
  await expect(second).rejects.toMatchObject({ code: 'previous_mismatch' })
  expect(records.sequence('publication')).toMatchObject({ decided: anew[1], open: [] })
}, 15_000)

it('a number that a lost store had used stops the owner, and voids nothing', async () => {
  const { net, records, voided, stops, append } = await openRecords()
  const { network, genesis } = net.ledger
  const { certificate, tokenValue: value } = genesis.members.find(({ role }) => role === 'bank')!
  const heading = { network, signer: certificate.fingerprint, ...records.next('publication') }
  const content = { value, issuedAt: 1, payBy: 1, expiry: Date.now() + 90_000, hashes: new Uint8Array(32) }
  net.ledger.take(signRecord({ kind: 'publication', ...heading, ...content }, keyOf('bank')).bytes)
  await append(Date.now() + 60_000)
  await expect(records.submit('publication', 1)).rejects.toMatchObject({ code: 'stopped' })
  expect([stops, voided]).toEqual([['store_behind'], []])
})

it('what validators refuse for its dead certificate is void, and its number is given out anew', async () => {
  const { net, records, voided, append } = await openRecords()
  for (const validator of net.validators)
    validator.script = (frame, reply) => {
      if (frame.type !== 'submit') return false
      reply({ type: 'error', code: 'certificate_dead', message: 'no more', hint: undefined })
      return true
    }
  const soon = Date.now() + 60_000
  const { number } = await append(soon)
  await append(soon)
  await expect(records.submit('publication', number)).rejects.toMatchObject({ code: 'certificate_dead' })
  expect(voided).toEqual([[1, 2]])
  for (const validator of net.validators) validator.script = undefined
  const anew = await append(soon)
  expect(anew.number).toBe(1)
  expect((await records.submit('publication', 1)).digest).toBe(anew.digest)
})

it('N2: a stop between two answers that arrive out of order leaves both records open', async () => {
  const { net, client, store, records, append } = await openRecords()
  const soon = Date.now() + 60_000
  const [first, second] = [await append(soon), await append(soon)]
  for (const validator of net.validators)
    validator.script = frame => {
      if (frame.type !== 'submit' || decodeRecord(frame.record).digest !== first.digest) return false
      net.ledger.take(frame.record)
      return true
    }
  const decided = Promise.allSettled([first, second].map(({ number }) => records.submit('publication', number)))
  await client.submit(store.record('publication', second.number)!)
  await client.close()
  expect(await decided).toMatchObject([{ reason: { code: 'stopped' } }, { reason: { code: 'stopped' } }])
  expect((await store.sequences()).publication.open).toEqual([first, second])
})

it('voids no record at a recovery that the proved last one descends from', async () => {
  const { net, client, store, records, voided, append } = await openRecords()
  await client.ready(4)
  const { digest } = await append(Date.now() + 86_400_000)
  const first = store.record('publication', 1)!
  const second = signRecord({ ...first.record, number: 2, previous: digest }, keyOf('bank'))
  for (const { bytes } of [first, second]) net.ledger.take(bytes)
  // only a liar has their finalization yet, and it proves the second alone
  for (const validator of net.validators)
    validator.script = (frame, reply) => {
      if (frame.type !== 'queryRecord' || frame.digest !== digest) return false
      reply({ type: 'received', digest, state: 'held' })
      return true
    }
  await expect(records.resume(true)).rejects.toMatchObject({ code: 'unreachable' })
  expect(voided).toEqual([])
})

it('keeps a record open at a recovery if the ledger may still take it, also if validators are behind', async () => {
  const { net, client, store, records, voided, append } = await openRecords()
  const soon = Date.now() + 60_000
  const [first, second] = [await append(soon), await append(soon)]
  net.ledger.take(store.record('publication', 1)!.bytes)
  await records.resume(true)
  expect(voided).toEqual([])
  await records.submit('publication', 1)
  await records.resume(true)
  vi.spyOn(client, 'sequenceHead').mockResolvedValue(emptySequence.decided)
  await records.resume(true)
  expect([records.sequence('publication'), voided]).toEqual([{ decided: first, open: [second] }, []])
})

it('books the open records that the ledger has at a recovery, and voids only the others', async () => {
  const { net, store, records, voided, append } = await openRecords()
  const soon = Date.now() + 60_000
  const { digest } = await append(soon)
  await append(soon)
  const other = signRecord({ ...store.record('publication', 2)!.record, expiry: soon + 1 }, keyOf('bank'))
  for (const { bytes } of [store.record('publication', 1)!, other]) net.ledger.take(bytes)
  await records.resume(true)
  expect([store.answer('publication', 1)?.digest, voided]).toEqual([digest, [[2]]])
})
