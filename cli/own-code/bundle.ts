// Bundles a file of the user's own code with what it imports, so that a run can store it and a replay finds it.

import { existsSync, readFileSync } from 'node:fs'
import * as path from 'node:path'
import { build, type Plugin } from 'esbuild'
import { MupibError } from '../../proto/errors.ts'
import { alias, isInstalled, isOwnSource, prebuiltFile, root } from '../built.js'
import { exportsName, hintFor, type OwnCode, type OwnFile, type OwnKind, urlName } from './load.ts'

// Written in parts, because this file is bundled too, and the whole text would be replaced.
export const metaUrl = ['import', 'meta', 'url'].join('.')

/** Resolves a file name against `folder`. A name that starts with `mupib/` is a file of this project. */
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
export async function bundle(kind: OwnKind, name: string, folder: string): Promise<string> {
  const builtBy = `// ${kind === 'adversary' ? 'An' : 'A'} ${kind}, built by mupib experiment`
  const file = placeOf(name, folder)
  try {
    const source = readFileSync(file, 'utf8')
    // The file is the bundle of an earlier run. Use it unchanged, so that a replay runs the same code.
    if (source.startsWith(builtBy)) return source
    const { outputFiles } = await build({
      entryPoints: [file],
      // esbuild would use the working directory at its import, and resolves nothing once a program has removed that.
      absWorkingDir: process.cwd(),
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
      hint: hintFor(kind),
    })
  }
}

/** Bundles an option's file, which is relative to the working directory. Any other value of the option has no code. */
export const codeOf = async (kind: OwnKind, value: OwnFile | string | undefined): Promise<OwnCode> =>
  typeof value === 'object' ? { [value.file]: await bundle(kind, value.file, '.') } : {}
