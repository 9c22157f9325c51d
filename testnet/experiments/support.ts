// Which engine supports which fault.
import type { ActionName, Fault, Manifest } from './file/manifest.ts'
import { isConsensusAlone } from './file/scope.ts'

export const engineNames = ['simulated', 'real'] as const
export type EngineName = (typeof engineNames)[number]

const unsupported: Readonly<Record<EngineName, readonly ActionName[]>> = {
  // Simulated processes have no heap or descriptors of their own, and there is no PostgreSQL.
  simulated: ['littleHeap', 'noDescriptors', 'takeover'],
  // A real process cannot be killed between two chosen statements, and the fault proxy only sees traffic between validators.
  real: ['killAtBoundary', 'lostCalls', 'slowCalls'],
}

export const givesFault = (engine: EngineName, action: ActionName): boolean => !unsupported[engine].includes(action)

/** Returns whether a real run must give the fault's processes disks of their own. */
export const needsDisk = ({ action }: Fault): boolean =>
  ['powerLoss', 'diskFull', 'ioError', 'slowDisk'].includes(action)

/** Returns the faults of an experiment that an engine cannot produce. */
export const leftOutBy = (engine: EngineName, { faults }: Manifest): string[] =>
  [...new Set(faults.map(({ action }) => action))].filter(action => !givesFault(engine, action))

/** Returns whether an engine can run an experiment at all. */
export const canRun = (engine: EngineName, manifest: Manifest): boolean =>
  engine === 'simulated' || !(isConsensusAlone(manifest) || typeof manifest.load.trustModel === 'object')

/**
 * Returns the engines that support all of an experiment's faults. Another engine skips some, and says so in its report.
 */
export const enginesFor = (manifest: Manifest): EngineName[] =>
  engineNames.filter(engine => canRun(engine, manifest) && leftOutBy(engine, manifest).length === 0)
