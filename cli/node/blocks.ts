// `node blocks`: prints the feed, one line for each final block.
import { genesisFileOf } from '../../node/platform/runtime/files.ts'
import { interruptible } from '../../node/platform/runtime/interrupt.ts'
import { readGenesis } from '../../node/platform/runtime/network-files.ts'
import type { MupibError } from '../../proto/errors.ts'
import type { FollowedBlock } from '../../proto/feed-types.ts'
import { type Output, tally } from '../terminal/output.ts'
import { parseAddresses } from './address-options.ts'
import { finalBlocks, namedByAddress } from './follow.ts'
import { addressesOf, validatorsIn } from './status.ts'

export interface BlocksOptions {
  readonly from?: number
  readonly follow?: boolean
  /** Each is ADDRESS or ADDRESS=FILE. */
  readonly http?: readonly string[]
  readonly genesis?: string
}

function blockLine({ height, time, digest, records }: FollowedBlock): string {
  const kinds = tally(records.map(({ kind, refusal }) => (refusal ? `refused ${kind}` : kind)))
  const verdicts = tally(
    records.flatMap(({ payments }) => payments.flatMap(({ tokens }) => tokens.map(({ verdict }) => verdict))),
  )
  return `${String(height).padStart(6)}  ${time}  ${digest.slice(0, 16)}  ${kinds || 'empty'}${verdicts && `; verdicts ${verdicts}`}`
}

export async function printBlocks(output: Output, { http, genesis: file, ...options }: BlocksOptions): Promise<void> {
  const given = http && parseAddresses(http).map(namedByAddress)
  // This throws if no validator of the folder runs. One that is stopped beside others may come back, so it stays listed.
  if (!given) addressesOf(output)
  const validators = () => given ?? validatorsIn(output.dir)
  const genesis = readGenesis(file ?? genesisFileOf(output.dir))
  const onProblem = ({ message }: MupibError): void => output.progress(message)
  const { from = 1 } = options
  let isEndTold = false
  const onEnd = (name: string, height: number): void => {
    if (isEndTold || height >= from) return
    isEndTold = true
    output.progress(`${name} has no block ${from} yet: its chain ends at block ${height}`)
  }
  await interruptible(async signal => {
    for await (const block of finalBlocks(genesis, validators, { ...options, signal, onProblem, onEnd }))
      output.item(block, blockLine)
  })
}
