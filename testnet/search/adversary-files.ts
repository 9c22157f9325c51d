// Builds the adversaries that a search names by their files.
import { isAdversaryName } from '../../consensus/adversaries/index.ts'
import { MupibError } from '../../proto/errors.ts'
import { bundle } from '../experiments/file/adversaries.ts'
import { customAdversary } from '../network/byzantine/custom.ts'
import type { OwnAdversaries } from './consensus/own-adversaries.ts'

/** A process builds each file once. */
const built = new Map<string, OwnAdversaries[string]>()

async function build(file: string): Promise<OwnAdversaries[string]> {
  const code = await bundle('adversary', file, '.')
  const load = () => customAdversary(code, {})
  try {
    load()
  } catch (error) {
    throw new MupibError('bad_input', `the adversary in ${file} cannot be loaded: ${(error as Error).message}`, {
      hint: 'a search gives it no settings; see docs/researching/adversaries.md',
    })
  }
  return load
}

/** Builds those of these adversaries that are files. Throws `bad_input`. */
export async function ownAdversaries(names: readonly string[]): Promise<OwnAdversaries> {
  for (const name of names) if (!isAdversaryName(name) && !built.has(name)) built.set(name, await build(name))
  return Object.fromEntries(built)
}
