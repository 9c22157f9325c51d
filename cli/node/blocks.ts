// `node blocks`: prints the feed, one line for each final block.
import { genesisFileOf } from '../../node/platform/runtime/files.ts'
import { interruptible } from '../../node/platform/runtime/interrupt.ts'
import { readGenesis, readTextFile } from '../../node/platform/runtime/network-files.ts'
import type { MupibError } from '../../proto/errors.ts'
import type { FollowedBlock } from '../../proto/feed-types.ts'
import { type Output, tally } from '../terminal/output.ts'
import { finalBlocks, type Source, sourceAt } from './follow.ts'
import { addressesOf } from './status.ts'

export interface BlocksOptions {
  readonly from?: number
  readonly follow?: boolean
  /** Each is ADDRESS or ADDRESS=FILE. */
  readonly http?: readonly string[]
  readonly genesis?: string
}

/** `MUPIB_METRICS_TOKEN` does not say whose secret it is, so it serves only if there is one address. */
function sourceOf(given: string, _: number, all: readonly string[]): Source {
  const [address, file] = given.split(/=(.*)/s)
  const fallback = all.length === 1 ? process.env.MUPIB_METRICS_TOKEN : undefined
  return sourceAt(address!, file === undefined ? fallback : readTextFile(file, 'the secret'))
}

/** Returns a function that lists the running validators of a folder, or the last ones while none runs. Throws `unreachable`. */
function runningIn(dir: string): () => Source[] {
  let urls = addressesOf({ dir })
  return () => {
    try {
      urls = addressesOf({ dir })
    } catch (error) {
      if ((error as MupibError).code !== 'unreachable') throw error
    }
    return urls.map(url => ({ url }))
  }
}

function blockLine({ height, time, digest, records }: FollowedBlock): string {
  const kinds = tally(records.map(({ kind, refusal }) => (refusal ? `refused ${kind}` : kind)))
  const verdicts = tally(
    records.flatMap(({ payments }) => payments.flatMap(({ tokens }) => tokens.map(({ verdict }) => verdict))),
  )
  return `${String(height).padStart(6)}  ${time}  ${digest.slice(0, 16)}  ${kinds || 'empty'}${verdicts && `; verdicts ${verdicts}`}`
}

export async function printBlocks(output: Output, { http, genesis: file, ...options }: BlocksOptions): Promise<void> {
  const given = http?.map(sourceOf)
  const sources = given ? () => given : runningIn(output.dir)
  const genesis = readGenesis(file ?? genesisFileOf(output.dir))
  const onProblem = ({ message }: MupibError): void => output.progress(message)
  const { from = 1 } = options
  let isEndTold = false
  const onEnd = (url: string, height: number): void => {
    if (isEndTold || height >= from) return
    isEndTold = true
    output.progress(`${url} has no block ${from} yet: its chain ends at block ${height}`)
  }
  await interruptible(async signal => {
    for await (const block of finalBlocks(genesis, sources, { ...options, signal, onProblem, onEnd }))
      output.item(block, blockLine)
  })
}
