// Describes where a measurement was made: the program's version and commit, and the machine. Every report includes it.
import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { root } from '../../cli/built.js'
import { counted } from '../../proto/formatting.ts'

export interface Environment {
  readonly mupib: string
  /** The commit of the sources; undefined outside a git repository. */
  readonly commit: string | undefined
  /** Files of the repository differ from that commit. */
  readonly isChanged: boolean | undefined
  readonly node: string
  readonly platform: string
  readonly host: string
  readonly processor: string
  readonly cores: number
  /** Processes that wanted a core, on average over the minute before. */
  readonly load: number
}

function git(...words: readonly string[]): string | undefined {
  try {
    return execFileSync('git', ['-C', root, ...words], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] }).trim()
  } catch {
    return undefined
  }
}

let sources: Pick<Environment, 'mupib' | 'commit' | 'isChanged'> | undefined

/** Reads the version and the git state of the sources. `environment` caches the result for the life of the process. */
function sourcesOf(): NonNullable<typeof sources> {
  const { version } = JSON.parse(readFileSync(path.join(root, 'package.json'), 'utf8')) as { version: string }
  const isRepository = existsSync(path.join(root, '.git'))
  const commit = isRepository ? git('rev-parse', 'HEAD') : undefined
  const changes = commit === undefined ? undefined : git('status', '--porcelain', '--untracked-files=no')
  return { mupib: version, commit, isChanged: changes === undefined ? undefined : changes !== '' }
}

export function environment(): Environment {
  sources ??= sourcesOf()
  const [core] = os.cpus()
  return {
    ...sources,
    node: process.version,
    platform: `${process.platform} ${process.arch}`,
    host: os.hostname(),
    processor: core?.model.trim() ?? '',
    cores: os.availableParallelism(),
    load: Math.round(os.loadavg()[0]! * 100) / 100,
  }
}

/** In one line. */
export function environmentText(made: Environment): string {
  const { mupib, commit, isChanged, node, platform, host, processor, cores, load } = made
  const state = commit === undefined ? '' : ` (${commit.slice(0, 12)}${isChanged ? ' with uncommitted changes' : ''})`
  const machine = `${host}: ${counted(cores, 'core')}${processor === '' ? '' : ` of ${processor}`}, load ${load}`
  return [`mupib ${mupib}${state}`, `Node ${node}`, platform, machine].join(' · ')
}
