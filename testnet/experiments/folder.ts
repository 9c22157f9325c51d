// The output folder of a run: its report as JSON and HTML, its history, and the experiment file as it was run.
import { mkdirSync, rmSync } from 'node:fs'
import * as path from 'node:path'
import type { OwnCode } from '../../cli/own-code/load.ts'
import { checkFree } from '../../cli/terminal/output-paths.ts'
import { removeIfEmpty, statOf, writeAtomic } from '../../node/platform/runtime/files.ts'
import { MupibError } from '../../proto/errors.ts'
import { toJson } from '../../proto/formatting.ts'
import type { EngineRun } from './engine.ts'
import type { ExperimentReport } from './report.ts'

/** Where runs go unless a folder is named. */
export const defaultParent = 'experiments-out'

/**
 * Makes the folder of a run: the one that was asked for, which must be empty if it is there, or a new one of the given name. Throws `usage`.
 */
export function createFolder(asked: string | undefined, name: string): string {
  if (asked !== undefined) {
    // Shards that share a folder may start at the same moment.
    checkFree(asked, [workFolders.finished])
    mkdirSync(asked, { recursive: true })
    return asked
  }
  for (let copy = 1; ; copy++) {
    const folder = path.join(defaultParent, copy === 1 ? name : `${name}-${copy}`)
    if (statOf(folder)) continue
    // `mkdirSync` returns undefined if another run has created the folder first.
    if (mkdirSync(folder, { recursive: true })) return folder
  }
}

/** Subfolders: the logs of a real run, the runs of a batch that keep their files, and the journals of a batch. */
export const workFolders = { run: 'run', kept: 'runs', finished: 'finished-runs' } as const

/**
 * Runs `work` in an output folder. If a run is interrupted, removes its logs; after any other error they stay. Empty
 * folders go, because they would block the next try with the same `--out`.
 */
export async function inFolder<T>(
  asked: string | undefined,
  name: string,
  work: (folder: string) => Promise<T>,
): Promise<T> {
  const isFound = asked !== undefined && statOf(asked) !== undefined
  const folder = createFolder(asked, name)
  try {
    return await work(folder)
  } catch (error) {
    if (error instanceof MupibError && error.code === 'stopped')
      rmSync(path.join(folder, workFolders.run), { recursive: true, force: true })
    for (const inner of Object.values(workFolders)) removeIfEmpty(path.join(folder, inner))
    if (!isFound) removeIfEmpty(folder)
    if (asked === undefined) removeIfEmpty(defaultParent)
    throw error
  }
}

/** Names of the files in a run's folder. */
export const runFiles = {
  report: 'report.json',
  page: 'report.html',
  history: 'history.jsonl',
  manifest: 'manifest.yaml',
  diagram: 'violation.svg',
} as const

export interface RunRecord {
  readonly report: ExperimentReport
  readonly run: EngineRun
  /** The experiment file. */
  readonly text: string
  readonly code: OwnCode
}

/** Writes what a run left into its folder. */
export function writeRun(folder: string, { report, run, text, code }: RunRecord, page: string): void {
  for (const [name, content] of Object.entries(code)) writeAtomic(path.join(folder, name), content)
  writeAtomic(path.join(folder, runFiles.manifest), text)
  writeAtomic(path.join(folder, runFiles.history), run.history.map(event => `${toJson(event)}\n`).join(''))
  writeAtomic(path.join(folder, runFiles.page), page)
  // The report is written last, so a folder that has one is complete.
  writeAtomic(path.join(folder, runFiles.report), `${toJson(report, 2)}\n`)
}
