// Writes a manifest, from a report or a generator, as YAML that parses back to the same experiment.
import { stringify } from 'yaml'
import type { Fault, Manifest } from './manifest.ts'
import { type Path, timeAt, timeText } from './schema.ts'

/** Returns the experiment as YAML, with all defaults written out. */
export function formatManifest(manifest: Manifest): string {
  const faults = manifest.faults.map(faultToFile)
  return stringify({ ...(written(manifest, []) as object), faults }, { lineWidth: 100 })
}

function faultToFile(fault: Fault, index: number): Record<string, unknown> {
  const { at, lasts, every, action, ...others } = fault
  // `followLeader` is the only action with a renamed setting: `looksEvery` is `every` in the file.
  const what = fault.action === 'followLeader' ? { every: fault.looksEvery } : others
  return {
    at: timeText(at),
    ...(lasts === undefined ? {} : { for: timeText(lasts) }),
    ...(every === undefined ? {} : { every: timeText(every) }),
    [action]: written(what, ['faults', index, action]),
  }
}

/** Converts a value to its form in the file: times get their unit, and undefined fields are dropped. */
function written(value: unknown, path: Path): unknown {
  if (Array.isArray(value)) return value.map((item, at) => written(item, [...path, at]))
  if (typeof value === 'object' && value !== null)
    return Object.fromEntries(
      Object.entries(value)
        .filter(([, item]) => item !== undefined)
        .map(([key, item]) => [key, written(item, [...path, key])]),
    )
  const kind = typeof value === 'number' ? timeAt(path) : undefined
  if (kind === undefined) return value
  return kind === 'signed time' ? signedTimeText(value as number) : timeText(value as number)
}

const signedTimeText = (milliseconds: number): string =>
  `${milliseconds < 0 ? '-' : '+'}${timeText(Math.abs(milliseconds))}`
