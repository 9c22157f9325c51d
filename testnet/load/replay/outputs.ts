// The files that a replay leaves, checked before it begins.
import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { checkNotInput, guardedFile, isSameFile, outputFile } from '../../../cli/terminal/output-paths.ts'
import { genesisKind } from '../../../cli/terminal/vital-files.ts'
import { statOf } from '../../../node/platform/runtime/files.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { Verdict } from '../../../proto/verdict.ts'
import { verdictKinds, verdictNames } from './summary.ts'

export const proofFileIn = (folder: string, verdict: Verdict): string =>
  join(folder, `${verdict}-${verdictNames[verdict].replaceAll(' ', '-')}.json`)

export const genesisFileIn = (folder: string): string => join(folder, 'genesis.json')

/** Returns whether a folder has a genesis file that need not be written, since it equals the given one. */
export function hasGenesis(folder: string, genesisFile: string): boolean {
  const copy = genesisFileIn(folder)
  if (!statOf(copy)?.isFile() || !statOf(genesisFile)) return false
  return readFileSync(copy).equals(readFileSync(genesisFile))
}

/** Returns the files that go into the folder of proofs, if all of them may be written. */
function checkProofsFolder(folder: string, networkDir: string): string[] {
  const proofs = verdictKinds.map(verdict => proofFileIn(folder, verdict))
  if (statOf(folder)) {
    proofs.forEach(outputFile)
    // Overwrite a genesis file only if proofs lie beside it, which marks it as the copy from an earlier replay.
    const ownKind = proofs.some(statOf) ? genesisKind : undefined
    if (!hasGenesis(folder, genesisFileIn(networkDir))) guardedFile(genesisFileIn(folder), ownKind)
  }
  return [...proofs, genesisFileIn(folder)]
}

/** Checks the places that `testnet run` is to write to. Throws `usage`, `permission`. */
export function checkOutputs(trace: string, dir: string, asked: { proofs?: string; outcomes?: string }): void {
  const { proofs, outcomes } = asked
  const files = proofs === undefined ? [] : checkProofsFolder(proofs, dir)
  checkNotInput(outcomes === undefined ? files : [outcomes, ...files], trace)
  if (outcomes === undefined) return
  if (files.some(file => isSameFile(file, outcomes)))
    throw new MupibError('usage', `--proofs writes ${outcomes} too`, { hint: 'name another file with --outcomes' })
  // the folder of the proofs may be new, and is made before the outcomes are written
  const isInNewFolder = proofs !== undefined && !statOf(proofs) && isSameFile(dirname(outcomes), proofs)
  if (!isInNewFolder) outputFile(outcomes)
}
