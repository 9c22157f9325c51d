// The options that `experiment run` and `search` share: ranges of seeds, processes, shards and merges.
import { availableParallelism } from 'node:os'
import { InvalidArgumentError, Option } from 'commander'
import { type Command, wholeNumber } from '../../cli/terminal/program.ts'

export interface SeedRange {
  readonly from: number
  readonly to: number
}

export interface BatchOptions {
  readonly jobs: number
  readonly keepGoing?: boolean
  readonly out?: string | undefined
  /** A shard takes the runs whose number, counted from 1, equals `index` modulo `count`. So shard 0 is shard `count`. */
  readonly shard?: { readonly index: number; readonly count: number }
  /** The folders from which all results are taken. A merge runs nothing. */
  readonly merge?: readonly string[]
}

export function parseSeeds(text: string): SeedRange {
  const [from, to = from] = /^\d{1,15}(-\d{1,15})?$/.test(text) ? text.split('-').map(Number) : []
  if (from === undefined || to! < from) throw new InvalidArgumentError('A seed such as 17, or a range such as 1-1000.')
  return { from, to: to! }
}

function parseShard(text: string): BatchOptions['shard'] {
  const [index, count = 0] = /^\d{1,6}\/\d{1,6}$/.test(text) ? text.split('/').map(Number) : []
  if (count === 0 || index! > count)
    throw new InvalidArgumentError('One of 1/8 to 8/8, or of 0/8 to 7/8, for 8 shards.')
  return { index: index!, count }
}

export const addBatchOptions = (command: Command): Command =>
  command
    .option('--keep-going', 'go on after a failure, and list all of them')
    .option('--jobs <n>', 'processes that simulate', wholeNumber(1, 256), availableParallelism())
    .option('--shard <i/n>', 'only every nth run, for one of n machines; count i from 0 or from 1', parseShard)
    .addOption(
      new Option('--merge <dirs...>', 'run nothing; report on the runs that shards left in these folders').conflicts(
        'shard',
      ),
    )
