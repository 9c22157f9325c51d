// Finds and bundles the user's own code: the adversaries that an experiment names with `file`, and checks.

import { existsSync, readFileSync } from 'node:fs'
import * as path from 'node:path'
import { build, type Plugin } from 'esbuild'
import { alias, isInstalled, isOwnSource, prebuiltFile, root } from '../../../cli/built.js'
import { MupibError } from '../../../proto/errors.ts'
import { exportsName, urlName } from '../../network/byzantine/custom.ts'
import { metaUrl } from '../../simulated/build.ts'
import type { Manifest } from './manifest.ts'
import { misbehaviourOf } from './misbehaviour.ts'

/** Bundled code, by the file name that the experiment uses. */
export type AdversaryCode = Readonly<Record<string, string>>

const kinds = {
  adversary: { builtBy: '// An adversary, built by mupib experiment', page: 'adversaries.md' },
  check: { builtBy: '// A check, built by mupib experiment', page: 'experiments.md#checks-of-your-own' },
} as const

/** Resolves an adversary's file name against `folder`. A name that starts with `mupib/` is a file of this project. */
const placeOf = (name: string, folder: string): string =>
  name.startsWith('mupib/') ? path.join(root, name.slice('mupib/'.length)) : path.resolve(folder, name)

/** An adversary runs inside a validator, so it gets only the part of `mupib/experiments` that is for adversaries. */
const importedAs = (name: string): string =>
  placeOf(name === 'mupib/experiments' ? 'mupib/consensus/adversaries/kit.ts' : name, root)

/** Finds our sources. In an installed package, it also finds the libraries that they import and npm has not installed. */
const ownSources: Plugin = {
  name: 'own-sources',
  setup: ({ onResolve }) =>
    onResolve({ filter: /^[^./]/ }, ({ path: name, importer }) => {
      if (name.startsWith('mupib/')) return { path: importedAs(name) }
      const library = prebuiltFile(name, 'cjs')
      return isInstalled && isOwnSource(importer) && existsSync(library) ? { path: library } : undefined
    }),
}

/** Builds a file with what it imports. Throws `bad_input`. */
export async function bundle(kind: keyof typeof kinds, name: string, folder: string): Promise<string> {
  const { builtBy, page } = kinds[kind]
  const file = placeOf(name, folder)
  try {
    const source = readFileSync(file, 'utf8')
    // The file is the bundle of an earlier run. Use it unchanged, so that a replay runs the same code.
    if (source.startsWith(builtBy)) return source
    const { outputFiles } = await build({
      entryPoints: [file],
      write: false,
      bundle: true,
      platform: 'node',
      alias,
      target: 'node26',
      format: 'iife',
      globalName: exportsName,
      define: { [metaUrl]: urlName },
      banner: { js: builtBy },
      logLevel: 'silent',
      plugins: [ownSources],
    })
    return outputFiles[0]!.text
  } catch (error) {
    throw new MupibError('bad_input', `the ${kind} in ${file} cannot be built: ${(error as Error).message}`, {
      hint: `see docs/researching/${page}`,
    })
  }
}

/**
 * Bundles the custom adversaries, whose paths are relative to `folder`. Returns their code, and a manifest that names
 * the bundles as they will be stored beside the report. Throws `bad_input`.
 */
export async function withAdversaries(
  manifest: Manifest,
  folder: string,
): Promise<{ readonly manifest: Manifest; readonly code: AdversaryCode }> {
  const code: Record<string, string> = {}
  const byzantine = { ...manifest.network.byzantine }
  for (const [node, entry] of Object.entries(byzantine)) {
    const { file } = misbehaviourOf(entry)
    if (file === undefined || typeof entry === 'string') continue
    const built = await bundle('adversary', file, folder)
    const plain = `${path.parse(file).name}.js`
    const name = (code[plain] ?? built) === built ? plain : `${node}-${plain}`
    code[name] = built
    byzantine[node] = Object.assign(structuredClone(entry), { file: name })
  }
  return { manifest: { ...manifest, network: { ...manifest.network, byzantine } }, code }
}
