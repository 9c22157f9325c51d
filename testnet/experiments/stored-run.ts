// Judges the history that a run has left in its folder, with checks of the user's own.
import { open } from 'node:fs/promises'
import * as path from 'node:path'
import { statOf } from '../../node/platform/runtime/files.ts'
import { MupibError } from '../../proto/errors.ts'
import { ownExpectations } from './checkers/own.ts'
import { loadChecks } from './file/checks.ts'
import { runFiles } from './folder.ts'
import type { HistoryEvent } from './history.ts'
import { readRecorded } from './replay.ts'
import type { Expectation } from './report.ts'

/** Reads line by line, because a history can be longer than a string. Throws `bad_input`. */
async function readHistory(file: string): Promise<HistoryEvent[]> {
  const hint = 'name the whole folder of a run; of many runs, --keep keeps each'
  if (!statOf(file)?.isFile()) throw new MupibError('bad_input', `no file at ${file}`, { hint })
  const history: HistoryEvent[] = []
  const handle = await open(file)
  try {
    for await (const line of handle.readLines()) history.push(JSON.parse(line))
  } catch {
    throw new MupibError('bad_input', `${file}:${history.length + 1}: this line is no event`, { hint })
  } finally {
    await handle.close()
  }
  // Most checks would hold for a history that has lost its end.
  if (history.some(event => event?.type === 'phase' && event.phase === 'ends')) return history
  throw new MupibError('bad_input', `${file} ends before its run does`, { hint })
}

/** Returns what each check found. Throws `bad_input`. */
export async function checkStored(name: string, files: readonly string[]): Promise<Expectation[]> {
  const { file, trial, run, version } = readRecorded(name)
  if (!run)
    throw new MupibError('bad_input', `${file} is of mupib ${version}, which did not store all that a check gets`, {
      hint: `make the run again with: mupib experiment replay ${name} --out DIR`,
    })
  const { checks } = await loadChecks(files, '.', new AbortController().signal)
  return ownExpectations(checks, { ...run, history: await readHistory(path.join(trial.folder, runFiles.history)) })
}
