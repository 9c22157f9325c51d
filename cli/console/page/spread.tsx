// How a record reached each validator. No certificate covers that, so the page gives it as the validators' word.
import type { SpreadRow } from '../../node/spread.ts'
import type { Now } from '../api.ts'
import { api } from './client.ts'
import { Answered, Card, Hex, milliseconds, nodesOf, Table, time, useAnswer } from './parts.tsx'

const wayWords = { client: 'from the client', gossip: 'by gossip', fetch: 'by a fetch' } as const

export const RecordLink = ({ digest }: { digest: string }) => (
  <a href={`/records/${digest}`}>
    <Hex of={digest} />
  </a>
)

function cellsOf(row: SpreadRow) {
  if (row.state !== 'arrived')
    return [
      row.validator,
      <span key="" class="note wrapped">
        {row.reason}
      </span>,
    ]
  const carrier = (
    <>
      {row.batch ? 'part of batch' : 'record'} <RecordLink digest={row.batch ?? row.record} />
    </>
  )
  return [row.validator, time(row.time), milliseconds(row.afterMs), wayWords[row.way], row.from, carrier]
}

/** `record` is a digest, or a publication as BANK-NUMBER. */
export function Spread({ now, record, of }: { now: Now; record: string; of: string }) {
  const answer = useAnswer(() => api<SpreadRow[]>(`/spread/${encodeURIComponent(record)}`), [record])
  const nodes = nodesOf(now)
  return (
    <Card title={`How ${of} spread`} note="by each validator's word and clock">
      <Answered answer={answer}>
        {rows => (
          <Table
            head={['validator', 'first had it', 'after', 'way', 'from', 'came as']}
            rows={rows.filter(({ validator }) => nodes.includes(validator)).map(cellsOf)}
          />
        )}
      </Answered>
    </Card>
  )
}
