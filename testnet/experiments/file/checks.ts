// Loads the checks that a user has written as files. A run stores their bundles beside its report, so a replay finds them.
import * as path from 'node:path'
import { MupibError } from '../../../proto/errors.ts'
import type { Check } from '../history.ts'
import type { Trial } from '../trial.ts'
import { type AdversaryCode, bundle } from './adversaries.ts'
import { inThread } from './check-thread.ts'
import type { Manifest } from './manifest.ts'

interface Loaded {
  /** Each check, under the name of its file without the ending. */
  readonly checks: Readonly<Record<string, Check>>
  /** All bundles, by their file names. */
  readonly code: AdversaryCode
}

async function checkIn(code: string, file: string, signal: AbortSignal): Promise<Check> {
  try {
    await inThread(code, signal)
    return run => inThread(code, signal, run)
  } catch (error) {
    signal.throwIfAborted()
    throw new MupibError('bad_input', `the check in ${file} cannot be loaded: ${(error as Error).message}`, {
      hint: 'see docs/researching/experiments.md#checks-of-your-own',
    })
  }
}

/** Loads checks whose paths are relative to `folder`, and adds their bundles to `before`. Throws `bad_input`. */
export async function loadChecks(
  files: readonly string[],
  folder: string,
  signal: AbortSignal,
  before: AdversaryCode = {},
): Promise<Loaded> {
  const [checks, code]: [Record<string, Check>, Record<string, string>] = [{}, { ...before }]
  for (const file of files) {
    const built = await bundle('check', file, folder)
    const { name: plain } = path.parse(file)
    let name = plain
    for (let copy = 2; (code[`${name}.js`] ?? built) !== built; copy++) name = `${plain}-${copy}`
    code[`${name}.js`] = built
    checks[name] = await checkIn(built, file, signal)
  }
  return { checks, code }
}

/** Loads a trial's checks, and returns them with a manifest that names their bundles. Throws `bad_input`. */
export async function withChecks(
  { manifest, code }: { readonly manifest: Manifest; readonly code: AdversaryCode },
  { checks: added = [], folder }: Trial,
  signal: AbortSignal,
): Promise<Loaded & { readonly manifest: Manifest }> {
  const files = [...(manifest.expect.checks ?? []), ...added.map(file => path.resolve(file))]
  const loaded = await loadChecks(files, folder, signal, code)
  const checks = Object.keys(loaded.checks).map(name => `${name}.js`)
  return {
    ...loaded,
    manifest: files.length === 0 ? manifest : { ...manifest, expect: { ...manifest.expect, checks } },
  }
}
