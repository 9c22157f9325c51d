// Builds what an installed package runs, under dist/: the library, the programs, and the declarations of the library's
// types. The libraries are bundled, so users get exactly the versions of our lockfile, whatever npm would choose for them.
import { spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import { build } from 'esbuild'
import { bundling, programs } from './build.js'
import { isOwnSource, packagedName, packageFolder, root } from './built.js'
import { licensesOf } from './licenses.js'

/** What `exports` in package.json offers. */
const libraries = ['index.ts', 'x402.ts', 'experiments.ts']

/** Lets a bundled source find the files beside it, wherever the package is installed. */
const ownSources = {
  name: 'own-sources',
  setup: ({ onLoad }) =>
    onLoad({ filter: /\.[jt]s$/ }, ({ path: file }) => {
      if (!isOwnSource(file)) return undefined
      const place = `new URL(${JSON.stringify(path.relative(packageFolder, file))}, import.meta.url).href`
      return { contents: fs.readFileSync(file, 'utf8').replaceAll('import.meta.url', place), loader: 'default' }
    }),
}

/** Writes the declarations that the entry points need, and no others. */
function declare(folder) {
  const compiler = path.join(root, 'node_modules/.bin/tsc')
  // A checkout without its development dependencies still runs the programs.
  if (!fs.existsSync(compiler)) return
  const all = path.join(folder, 'all-types')
  const { status } = spawnSync(compiler, ['--project', 'tsconfig.package.json', '--outDir', all], {
    cwd: root,
    stdio: ['ignore', 2, 2],
  })
  if (status !== 0) throw new Error('the declarations of types could not be written')
  const needed = new Set(libraries)
  for (const source of needed) {
    const name = source.replace(/\.ts$/, '.d.ts')
    const text = fs.readFileSync(path.join(all, name), 'utf8')
    for (const [, imported] of text.matchAll(/["'](\.[^"']+\.ts)["']/g))
      needed.add(path.join(path.dirname(source), imported))
    write(path.join(folder, 'types', name), text.replaceAll(/(["']\.[^"']+)\.ts(["'])/g, '$1.js$2'))
  }
  fs.rmSync(all, { recursive: true })
  // Node lets CommonJS require an ES module, but TypeScript's `module: node16` does not. It gets a copy that passes for CommonJS.
  fs.cpSync(path.join(folder, 'types'), path.join(folder, 'types-commonjs'), { recursive: true })
  write(path.join(folder, 'types-commonjs/package.json'), '{ "type": "commonjs" }\n')
}

function write(file, contents) {
  fs.mkdirSync(path.dirname(file), { recursive: true })
  fs.writeFileSync(file, contents)
}

/** Replaces dist/. Also what vitest runs before the slow tests. */
export async function setup() {
  const { outputFiles, metafile } = await build({
    ...bundling,
    entryPoints: [...libraries, ...programs].map(file => ({ in: file, out: packagedName(file) })),
    absWorkingDir: root,
    outdir: packageFolder,
    metafile: true,
    plugins: [ownSources],
  })
  fs.rmSync(packageFolder, { recursive: true, force: true })
  for (const { path: file, contents } of outputFiles) write(file, contents)
  write(path.join(packageFolder, 'LICENSES.md'), licensesOf(Object.keys(metafile.inputs)))
  declare(packageFolder)
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await setup()
