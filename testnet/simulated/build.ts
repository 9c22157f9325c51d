// The simulated build: our sources and their libraries as they are, in one file, with what they ask of the world outside replaced.
import { createHash } from 'node:crypto'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { build, type Plugin } from 'esbuild'
import { buildFolder, isInstalled, isOwnSource, root, stampOf } from '../../cli/built.js'
import { MupibError } from '../../proto/errors.ts'

/** A change of a source file, by which a bug is planted. */
export interface Patch {
  /** From the project's folder on: `node/ledger/execute.ts`. */
  readonly file: string
  /** Stands there exactly once. */
  readonly find: string
  readonly replace: string
}

const ownFile = fileURLToPath(import.meta.url)
const folder = fileURLToPath(new URL('replaced/', import.meta.url))

/** Modules of Node, each with the file in `replaced/` that stands in for it, in our sources and in libraries. */
const everywhere: Readonly<Record<string, string>> = {
  crypto: 'node-crypto.ts',
  http: 'http.ts',
  net: 'net.ts',
  'timers/promises': 'timers-promises.ts',
}

/** Others, and modules of ours, for our sources alone. */
const forOurs: Readonly<Record<string, string>> = {
  child_process: 'child-process.ts',
  fs: 'fs.ts',
  'fs/promises': 'fs-promises.ts',
  os: 'os.ts',
  path: 'path.ts',
  pino: 'pino.ts',
  'prom-client': 'prom-client.ts',
  'node/common/p2p/noise-crypto.ts': 'noise-crypto.ts',
  'node/common/storage/level-database.ts': 'level-database.ts',
  'proto/locks/bls.ts': 'bls.ts',
  'proto/crypto/sodium.ts': 'sodium.ts',
  'testnet/experiments/runner/disks.ts': 'disks.ts',
  'testnet/experiments/runner/faults/machine.ts': 'faults/machine.ts',
  'testnet/experiments/runner/faults/takeovers.ts': 'faults/takeovers.ts',
  'testnet/experiments/runner/store-files.ts': 'store-files.ts',
  'testnet/experiments/simulated-engine.ts': 'no-simulation.ts',
  'testnet/network/folder-lock.ts': 'folder-lock.ts',
  'testnet/network/port-blocks.ts': 'port-blocks.ts',
  'testnet/search/run.ts': 'no-simulation.ts',
}

/** What has the globals. */
const injected = ['globals.ts', 'abort-signal.ts', 'crypto-global.ts', 'process.ts']

/** Other ways to them, by which libraries go, and what stands in an injected file instead. */
const define = { 'AbortSignal.any': 'anySignal', 'AbortSignal.timeout': 'timeoutSignal', 'globalThis.crypto': 'crypto' }

const replaceModules: Plugin = {
  name: 'replace-modules',
  setup: ({ onResolve }) =>
    onResolve({ filter: /./ }, ({ path: name, importer, resolveDir }) => {
      // what stands in for a module may build on it
      if (importer.startsWith(folder)) return undefined
      const module = name.startsWith('.') ? path.relative(root, path.join(resolveDir, name)) : name.replace('node:', '')
      const replacement = everywhere[module] ?? (isOwnSource(importer) ? forOurs[module] : undefined)
      return replacement === undefined ? undefined : { path: path.join(folder, replacement) }
    }),
}

// in parts, since this file is built as well
export const metaUrl = ['import', 'meta', 'url'].join('.')

/** Reads our own sources, with bugs planted in them, and notes in what state each of them was. */
function ownSources(patches: readonly Patch[], stamps: Stamps): Plugin {
  return {
    name: 'own-sources',
    setup: ({ onLoad }) =>
      onLoad({ filter: /\.([jt]s|json)$/ }, ({ path: file }) => {
        if (!isOwnSource(file)) return undefined
        // before the content: a change in between makes the build stale, never wrong
        stamps[file] = stampOf(file)
        const source = patches
          .filter(patch => path.join(root, patch.file) === file)
          .reduce(plant, fs.readFileSync(file, 'utf8'))
        // files beside a source are looked for where the source is
        const contents = source.replaceAll(metaUrl, JSON.stringify(pathToFileURL(file).href))
        return { contents, loader: 'default' }
      }),
  }
}

function plant(source: string, { file, find, replace }: Patch): string {
  const parts = source.split(find)
  if (parts.length !== 2)
    throw new MupibError('bug', `a planted bug fits ${file} no more: its text stands there ${parts.length - 1} times`, {
      hint: `adapt the patch of: ${find}`,
    })
  return parts.join(replace)
}

/** Reading where each line comes from takes longer than a short run. */
const isDebugged = process.env.MUPIB_DEBUG !== undefined

type Stamps = Record<string, string | undefined>

// an installed package usually belongs to root
const outdir = isInstalled
  ? path.join(process.env.XDG_CACHE_HOME || path.join(os.homedir(), '.cache'), 'mupib')
  : path.join(buildFolder, 'simulated')

/** Writes a file whole or not at all: several processes may build at once. */
function publish(name: string, contents: string | Uint8Array): string {
  const file = path.join(outdir, name)
  fs.mkdirSync(outdir, { recursive: true })
  fs.writeFileSync(`${file}.${process.pid}`, contents)
  fs.renameSync(`${file}.${process.pid}`, file)
  return file
}

const hashOf = (content: string | Uint8Array): string => createHash('sha256').update(content).digest('hex').slice(0, 16)

/** The file that was built before, while every source is as it was then. */
function freshBuild(name: string): string | undefined {
  try {
    const kept = JSON.parse(fs.readFileSync(path.join(outdir, `${name}.json`), 'utf8')) as {
      file: string
      stamps: Stamps
    }
    const isFresh = Object.entries(kept.stamps).every(([file, stamp]) => stampOf(file) === stamp)
    return isFresh && fs.existsSync(kept.file) ? kept.file : undefined
  } catch {
    return undefined
  }
}

/** Removes builds of sources that have changed, 10 MB each. Another process may be about to load one of the last hour. */
function removeStaleBuilds(): void {
  const files = fs
    .readdirSync(outdir)
    .filter(name => /^[0-9a-f]{16}\./.test(name))
    .map(name => path.join(outdir, name))
  const fresh = files.flatMap(file => {
    const built = freshBuild(path.basename(file, '.json'))
    return built ? [file, built] : []
  })
  const isOld = (file: string): boolean =>
    (fs.statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? Date.now()) < Date.now() - 3_600_000
  for (const file of files) if (!fresh.includes(file) && isOld(file)) fs.rmSync(file, { force: true })
}

/**
 * Builds a module for a simulated world, with bugs planted if there are patches. Returns the URL of the file that was built, for `import`.
 * Throws if a patch does not fit its source.
 */
export async function buildSimulated(entry: string, patches: readonly Patch[] = []): Promise<string> {
  const name = hashOf(JSON.stringify([root, entry, patches, isDebugged]))
  const known = freshBuild(name)
  if (known) return pathToFileURL(known).href
  const installed = path.join(root, 'node_modules/.package-lock.json')
  const stamps: Stamps = { [installed]: stampOf(installed), [ownFile]: stampOf(ownFile) }
  const { outputFiles } = await build({
    entryPoints: [path.join(root, entry)],
    outdir,
    write: false,
    bundle: true,
    platform: 'node',
    target: 'node20',
    format: 'esm',
    sourcemap: isDebugged && 'inline',
    sourcesContent: false,
    inject: injected.map(file => path.join(folder, file)),
    define,
    banner: {
      js: `import { createRequire as createRequire_ } from 'node:module'; const require = createRequire_(${metaUrl})`,
    },
    plugins: [replaceModules, ownSources(patches, stamps)],
    logLevel: 'silent',
  })
  const { contents } = outputFiles[0]!
  const file = publish(`${hashOf(contents)}.mjs`, contents)
  publish(`${name}.json`, JSON.stringify({ file, stamps }))
  removeStaleBuilds()
  return pathToFileURL(file).href
}

const loaded = new Map<string, Promise<unknown>>()

/**
 * Builds a module as `buildSimulated` does, and imports it. A process does so once: checking every source again would take a
 * tenth of a short schedule, and an edit would change the program in the middle of a search.
 */
export function loadSimulated<Module>(entry: string, patches: readonly Patch[] = []): Promise<Module> {
  const name = JSON.stringify([entry, patches])
  const module = loaded.get(name) ?? buildSimulated(entry, patches).then(url => import(url))
  loaded.set(name, module)
  return module as Promise<Module>
}
