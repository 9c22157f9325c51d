// Bundles a file of the user's own code with what it imports, so that a run can store it and a replay finds it.

import { existsSync, readFileSync } from 'node:fs'
import * as path from 'node:path'
import { pathToFileURL } from 'node:url'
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

/** The variable that replaces `import.meta` in a bundle. Each file declares its own. */
const metaName = 'mupibImportMeta'

/** Our sources here find packages by the URL that the loader passes in, so a stored bundle runs in any installation. */
const ourFolders = /^(proto|node|dist)\//

/** Gives every other file the `import.meta` of its source, so that it finds the files beside it. */
const ownPlaces: Plugin = {
  name: 'own-places',
  setup: ({ onLoad }) =>
    onLoad({ filter: /\.[cm]?[jt]sx?$/ }, ({ path: filename }) => {
      const source = readFileSync(filename, 'utf8')
      if (ourFolders.test(path.relative(root, filename)) || !source.includes('import.meta')) return undefined
      const meta = JSON.stringify({ url: pathToFileURL(filename), dirname: path.dirname(filename), filename })
      // The declaration shares the first line, so that esbuild's errors name the lines of the source.
      const declaration = `const ${metaName} = ${meta}, ${urlName} = ${metaName}.url;`
      return { contents: declaration + source.replace(/^#!.*/, ''), loader: 'default' }
    }),
}

const noTopLevelAwait = 'only a check may use top-level await, because a simulation cannot wait for a file to load'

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
      // A check has a thread of its own, which can import a module. A simulation can only run a script.
      ...(kind === 'check' ? { format: 'esm' } : { format: 'iife', globalName: exportsName }),
      define: { [metaUrl]: urlName, 'import.meta': metaName },
      banner: { js: builtBy },
      logLevel: 'silent',
      plugins: [ownSources, ownPlaces],
    })
    return outputFiles[0]!.text
  } catch (error) {
    const why = (error as Error).message.replaceAll(/Top-level await is currently not supported.*/g, noTopLevelAwait)
    throw new MupibError('bad_input', `the ${kind} in ${file} cannot be built: ${why}`, { hint: hintFor(kind) })
  }
}

/** Bundles an option's file, which is relative to the working directory. Any other value of the option has no code. */
export const codeOf = async (kind: OwnKind, value: OwnFile | string | undefined): Promise<OwnCode> =>
  typeof value === 'object' ? { [value.file]: await bundle(kind, value.file, '.') } : {}
