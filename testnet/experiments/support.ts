// Which engine gives which fault. docs/reference/experiment-files.md has the same as a table, with what each of them makes of it.
import type { ActionName, Manifest } from './file/manifest.ts'

export const engineNames = ['simulated', 'real'] as const
export type EngineName = (typeof engineNames)[number]

const unsupported: Readonly<Record<EngineName, readonly ActionName[]>> = {
  // no memory and no descriptors of its own, and no PostgreSQL
  simulated: ['littleHeap', 'noDescriptors', 'takeover'],
  // a process is not to be stopped between two of its own statements, and the relay stands between validators only
  real: ['killAtBoundary', 'lostCalls', 'slowCalls'],
}

export const givesFault = (engine: EngineName, action: ActionName): boolean => !unsupported[engine].includes(action)

/** Returns the faults of an experiment that an engine cannot produce. */
export const leftOutBy = (engine: EngineName, { faults }: Manifest): string[] =>
  [...new Set(faults.map(({ action }) => action))].filter(action => !givesFault(engine, action))

/** Engines that give all of an experiment; the other one leaves out what it cannot, and says so in its report. */
export const enginesFor = (manifest: Manifest): EngineName[] =>
  engineNames.filter(engine => leftOutBy(engine, manifest).length === 0)
