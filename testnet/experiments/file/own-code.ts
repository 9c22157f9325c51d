// Finds and bundles the files of the user's own code that an experiment names with `file`.

import * as path from 'node:path'
import { bundle } from '../../../cli/own-code/bundle.ts'
import type { OwnCode, OwnFile, OwnKind } from '../../../cli/own-code/load.ts'
import { curveOf } from '../../../cli/own-code/trust-function.ts'
import type { Manifest } from './manifest.ts'

/** A value of an experiment that may name a file, with the kind of that file and the value's key. */
type Place = readonly [kind: OwnKind, key: string, entry: string | { file?: string | undefined } | undefined]

const placesIn = ({ network, load }: Manifest): Place[] => [
  ['trust function', 'trust', load.trustModel],
  ['cheat', 'cheat', load.cheat],
  ...Object.entries(network.byzantine).map(([node, entry]): Place => ['adversary', node, entry]),
  ['variant', 'variant', network.variant],
]

/**
 * Bundles the files, whose paths are relative to `folder`. Returns their code, and a manifest that names the bundles as
 * they will be stored beside the report. Throws `bad_input`.
 */
export async function withOwnCode(
  given: Manifest,
  folder: string,
): Promise<{ readonly manifest: Manifest; readonly code: OwnCode }> {
  const code: Record<string, string> = {}
  const manifest = structuredClone(given)
  for (const [kind, key, entry] of placesIn(manifest)) {
    if (typeof entry !== 'object' || entry.file === undefined) continue
    const built = await bundle(kind, entry.file, folder)
    // Refuse a wrong trust function before any run, and by the name of its source.
    if (kind === 'trust function') curveOf(entry as OwnFile, { [entry.file]: built }, manifest.load.blockSize)
    const plain = `${path.parse(entry.file).name}.js`
    entry.file = (code[plain] ?? built) === built ? plain : `${key}-${plain}`
    code[entry.file] = built
  }
  return { manifest, code }
}
