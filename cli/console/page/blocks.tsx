// All blocks in one list, however many: only the rows that are seen exist, and their pages are asked for as they come into sight.
import { useEffect, useRef, useState } from 'preact/hooks'
import type { ListedBlock } from '../../../node/validator/monitoring/http.ts'
import type { Now } from '../api.ts'
import { api } from './client.ts'
import { againMs, Card, count, Hex, recordsText, time } from './parts.tsx'
import { bestInformed } from './ring.tsx'

const rowHeight = 32
const pageSize = 100
const pagesKept = 30
/** Rows beyond what is seen, so that scrolling shows no gaps. */
const spare = 12

/** Reads what a validator says of a block. Throws here if that is nonsense, instead of while the page is drawn. */
const rowOf = (block: ListedBlock) => ({
  records: recordsText(Number(block.records.length)),
  time: time(block.time),
  digest: String(block.digest),
})

export function BlocksView({ now }: { now: Now }) {
  // The list starts anew when the validators are back, from the height that they have then.
  if (bestInformed(now.validators)) return <BlockList now={now} />
  return (
    <Card title="Blocks">
      <p class="note">No validator answers. The blocks appear as soon as one does.</p>
    </Card>
  )
}

function BlockList({ now }: { now: Now }) {
  const best = bestInformed(now.validators)!
  const height = best.height ?? 0
  const [top, setTop] = useState(height)
  const [first, setFirst] = useState(0)
  const [pages, setPages] = useState<ReadonlyMap<number, readonly ReturnType<typeof rowOf>[]>>(new Map())
  const list = useRef<HTMLDivElement>(null)
  const rows = Math.ceil(innerHeight / rowHeight) + 2 * spare
  useEffect(() => {
    const look = (): void =>
      setFirst(Math.max(0, Math.floor(-list.current!.getBoundingClientRect().top / rowHeight) - spare))
    addEventListener('scroll', look, { passive: true })
    return () => removeEventListener('scroll', look)
  }, [])
  const heights = Array.from({ length: Math.min(rows, top + 1 - first) }, (_, at) => top - first - at)
  const wanted = [...new Set(heights.map(at => Math.floor(at / pageSize)))].filter(page => !pages.has(page))
  useEffect(() => {
    for (const page of wanted)
      api<readonly ListedBlock[]>(
        `/validators/${encodeURIComponent(best.name)}/blocks?from=${page * pageSize}&limit=${pageSize}`,
      )
        .then(blocks => {
          const rows = blocks.map(rowOf)
          setPages(before => new Map([...before, [page, rows] as const].slice(-pagesKept)))
        })
        .catch(() => {})
  }, [wanted.join(), Math.floor(now.at / againMs)])
  const show = (): void => {
    setPages(new Map())
    setTop(height)
    scrollTo(0, 0)
  }
  return (
    <Card
      title="Blocks"
      note={
        height > top ? (
          <button type="button" onClick={show}>
            {count(height - top)} newer
          </button>
        ) : (
          'newest first'
        )
      }
    >
      <div class="blocks" ref={list} style={{ height: `${(top + 1) * rowHeight}px` }}>
        {heights.map(at => {
          const block = pages.get(Math.floor(at / pageSize))?.[at % pageSize]
          return (
            <a key={at} href={`/blocks/${at}`} style={{ top: `${(top - at) * rowHeight}px` }}>
              <strong>{count(at)}</strong>
              <span>{block?.records}</span>
              <span>{block?.time}</span>
              <span>{block && <Hex of={block.digest} />}</span>
            </a>
          )
        })}
      </div>
    </Card>
  )
}
