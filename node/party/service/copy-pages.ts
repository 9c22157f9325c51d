// `POST /copies/pages`: a running service hands its stores to `mupib backup` page by page, as they were at the first
// page. So a backup needs no room on the service's disk, and the service no access to the backup's.
import { realpathSync } from 'node:fs'
import type { FastifyInstance } from 'fastify'
import { bytesOfHex, Reader, toBase64, Writer } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import { count, hex, object, route, text } from '../../platform/http/schemas.ts'
import { openHere, pagesToCopy } from '../../platform/storage/copying.ts'
import type { Put } from '../../platform/storage/database.ts'
import { openLevelDatabase } from '../../platform/storage/level-database.ts'
import { channelsFolder, type PartyHome } from '../party-home.ts'

export interface PageRequest {
  /** 16 random bytes in hex, which name one copy of one store. */
  readonly copy: string
  readonly store: 'store' | 'channels'
  /** From 0. A request for the page that was sent last gets it again. */
  readonly page: number
}

/** `rows` is absent after the last page. */
export interface PageReply {
  readonly rows?: string
}

/** A copy keeps every row that changes meanwhile in memory, so one that nobody reads for so many milliseconds is dropped. */
const idleMs = 120_000

function encodeRows(rows: readonly Put[]): string {
  const writer = new Writer(64 * 1024)
  for (const { key, value } of rows) writer.bytes(key).bytes(value)
  return toBase64(writer.finish())
}

export function decodeRows(text: string): Put[] {
  const reader = new Reader(Buffer.from(text, 'base64'))
  const rows: Put[] = []
  while (reader.remaining > 0)
    rows.push({ type: 'put', key: reader.bytes(text.length), value: reader.bytes(text.length) })
  return rows
}

/** A till may have a channel store that it does not use at present. */
async function* pagesOf(location: string, network: string): AsyncGenerator<Put[], void> {
  const open = openHere.get(realpathSync(location))
  const source =
    open ?? (await openLevelDatabase(location, { genesisHash: bytesOfHex(network), createIfMissing: false }))
  try {
    yield* pagesToCopy(source)
  } finally {
    if (!open) await source.close()
  }
}

interface Copy {
  readonly pages: AsyncGenerator<Put[], void>
  readonly timer: NodeJS.Timeout
  last?: { readonly page: number; readonly reply: Promise<PageReply> }
}

export function addPagesRoute(server: FastifyInstance, home: PartyHome): void {
  const copies = new Map<string, Copy>()
  const drop = async (name: string): Promise<void> => {
    const copy = copies.get(name)
    copies.delete(name)
    clearTimeout(copy?.timer)
    // A store that fails to close fails its own users too, and they report it.
    await copy?.pages.return().catch(() => {})
  }
  server.addHook('onClose', () => Promise.all([...copies.keys()].map(drop)))
  const schema = route(
    'gives mupib backup the next rows of a store, until there are none',
    object({}, { rows: text }),
    {
      body: object({ copy: hex(16), store: { type: 'string', enum: ['store', 'channels'] }, page: count }),
    },
  )
  server.post<{ Body: PageRequest }>('/copies/pages', { schema }, async (request): Promise<PageReply> => {
    const { copy: name, store, page } = request.body
    if (page === 0 && !copies.has(name)) {
      const pages = pagesOf(store === 'store' ? home.store : channelsFolder(home), home.network)
      copies.set(name, { pages, timer: setTimeout(() => void drop(name), idleMs).unref() })
    }
    const copy = copies.get(name)
    if (copy?.last?.page === page) return copy.last.reply
    if (!copy || page !== (copy.last?.page ?? -1) + 1)
      throw new MupibError('conflict', `page ${page} of this copy is not the next`, { hint: 'repeat the backup' })
    // After a failed page, the generator would report its end, and the copy would pass for a whole one.
    const reply = Promise.resolve(copy.last?.reply)
      .then(() => copy.pages.next())
      .then(({ value }) => (value ? { rows: encodeRows(value) } : {}))
    copy.last = { page, reply }
    copy.timer.refresh()
    return reply
  })
}
