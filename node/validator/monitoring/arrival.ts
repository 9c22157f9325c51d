// A validator's page about how one record reached it. The table of arrivals knows only the digests of whole records, so this
// file finds a publication by its number, and the batch in which a token block has come.
import type { Digest } from '../../../proto/crypto/hash.ts'
import { peerIdOf } from '../../../proto/crypto/peer-id.ts'
import { MupibError } from '../../../proto/errors.ts'
import { isoTime } from '../../../proto/time.ts'
import { authorityKey } from '../../ledger/members.ts'
import { listMembers, sequenceName } from '../../ledger/queries.ts'
import { digestAt, headOf } from '../../ledger/sequences.ts'
import type { Way } from '../mempool/arrivals.ts'
import type { ChainStore } from '../replica/chain-store.ts'
import type { Replica } from '../replica/replica.ts'

export type ArrivalSources = Pick<Replica, 'executor' | 'mempool' | 'admission' | 'roster'>

export interface ShownArrival {
  readonly record: Digest
  /** Absent if the validator has had the record since before its start, or for too long to remember. */
  readonly arrival?: {
    /** ISO 8601, by the validator's clock. */
    readonly time: string
    readonly way: Way
    /** The name of the client or validator that handed it over. */
    readonly from: string
    /** The batch in which a token block came. */
    readonly batch?: Digest
  }
}

/** Returns the digest that a name stands for: itself, or that of the publication BANK-NUMBER, if there is one here. */
function digestNamed({ executor: { state }, mempool }: ArrivalSources, name: string): Digest | undefined {
  if (/^[0-9a-f]{64}$/.test(name)) return name
  const [, bank, digits] = /^(.+)-(\d+)$/.exec(name) ?? []
  if (!bank) throw new MupibError('usage', 'a record is named by 64 hex characters, or a publication as BANK-NUMBER')
  const member = listMembers(state).findIndex(each => each.name === bank && each.role === 'bank')
  if (member < 0 || Number(digits) === 0) return undefined
  const [sequence, number] = [{ kind: 'publication', member, part: undefined } as const, Number(digits)]
  const head = headOf(state, sequence)
  if (number <= head.number) return digestAt(state, sequence, head, number)
  return [...mempool.ofSequence(sequenceName(sequence))].find(({ signed }) => signed.record.number === number)?.signed
    .digest
}

/** Returns the name of a member or a node, or else its peer id. */
function nameOfPeer({ executor: { state }, roster }: ArrivalSources, peerId: string): string {
  if (roster.lastEpochOf(peerId) !== undefined) return roster.nameOf(roster.numberOf(peerId))
  const isPeer = ({ publicKey }: { readonly publicKey: Uint8Array }): boolean => peerIdOf(publicKey) === peerId
  if (isPeer({ publicKey: authorityKey(state) })) return 'authority'
  return listMembers(state).find(({ certificates }) => certificates.some(isPeer))?.name ?? peerId
}

/** Shows the first arrival of a record, alone or in a batch. Throws `usage`, and `not_found` unless the record is here. */
export function showArrival(sources: ArrivalSources, chain: ChainStore, name: string): ShownArrival {
  const record = digestNamed(sources, name)
  const decision = record && chain.decision(record)
  const carriers = record ? sources.mempool.carriersOf(record) : []
  if (decision) carriers.push(chain.mustHave(decision.height).block.records[decision.place]!)
  if (!record || carriers.length === 0) throw new MupibError('not_found', `no record ${name} is known here`)
  const [first] = [record, ...carriers]
    .flatMap(carrier => {
      const arrival = sources.admission.arrivals.of(carrier)
      return arrival ? { ...arrival, carrier } : []
    })
    .sort((a, b) => a.at - b.at)
  if (!first) return { record }
  const { at, way, peerId, carrier } = first
  const from = nameOfPeer(sources, peerId)
  return { record, arrival: { time: isoTime(at), way, from, ...(carrier !== record && { batch: carrier }) } }
}
