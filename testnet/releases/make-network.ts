// `npm run release:network -- COMMIT-OR-CHECKOUT`: has a release make a network, and stores it in networks/.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { errorText, exitCodeOf } from '../../node/platform/runtime/errors.ts'
import { MupibError } from '../../proto/errors.ts'
import { inScratch } from '../network/scratch.ts'
import { PostgresServer } from '../postgres/server.ts'
import { businessFolder, playBusinessHistory } from './business-history.ts'
import { CommandLine } from './command-line.ts'
import { playHistory } from './history.ts'
import { write } from './history-parts.ts'
import { officeFolder, playOfficeHistory } from './office-history.ts'
import { overlapFolder, playOverlapHistory } from './overlap-history.ts'
import { archiveOf, runTool, type Stock, stockFile } from './stored-network.ts'
import { playUnfinishedHistory, unfinishedFolder } from './unfinished-history.ts'

const archiveBytesMax = 1_500_000

/** Logs of processes and of LevelDB, and the locks of commands. They describe this machine and hold no state. */
const leftOut = new Set(['log.jsonl', 'LOG', 'LOG.old', '.runner', '.joining'])

const progress = (line: string): void => void process.stderr.write(`${line}\n`)

/** Returns the commit of a checkout, or the one that a name stands for here. Throws `usage` if a checkout has changes. */
async function commitOf(given: string, isCheckout: boolean): Promise<string> {
  if (!isCheckout) return runTool('.', 'git', 'rev-parse', '--verify', '--end-of-options', `${given}^{commit}`)
  if ((await runTool(given, 'git', '--no-optional-locks', 'status', '--porcelain', '--untracked-files=no')) !== '')
    throw new MupibError('usage', `${given} has uncommitted changes, so it is not a release`)
  return runTool(given, 'git', 'rev-parse', 'HEAD')
}

/** Installs a commit of this repository in a new folder, and returns that. */
async function install(commit: string, folder: string): Promise<string> {
  progress(`installing ${commit}`)
  fs.mkdirSync(folder)
  await runTool('.', 'git', 'archive', '--output', `${folder}.tar`, commit)
  await runTool(folder, 'tar', '-xf', `${folder}.tar`)
  await runTool(folder, 'npm', 'ci')
  return folder
}

/** Packs a folder without what is left out. Throws `refused` if a file names a local path, or the archive is too large. */
async function pack(folder: string, archive: string, localPaths: readonly string[]): Promise<void> {
  const entries = (): string[] =>
    fs.readdirSync(folder, { recursive: true, encoding: 'utf8' }).map(entry => path.join(folder, entry))
  for (const entry of entries())
    if (leftOut.has(path.basename(entry))) fs.rmSync(entry, { recursive: true, force: true })
  for (const file of entries().filter(entry => fs.statSync(entry).isFile())) {
    const named = localPaths.find(local => fs.readFileSync(file).includes(local))
    if (named) throw new MupibError('refused', `${path.relative(folder, file)} names ${named}, a path of this machine`)
  }
  await runTool(folder, 'tar', '--owner=0', '--group=0', '--numeric-owner', '-cJf', archive, ...fs.readdirSync(folder))
  const { size } = fs.statSync(archive)
  if (size >= archiveBytesMax) throw new MupibError('refused', `the archive would take ${size} bytes`)
}

/** Stores the network of a release, and returns its archive. Throws `usage` if there is one already. */
async function makeNetwork(given: string): Promise<string> {
  const isCheckout = fs.existsSync(path.join(given, 'package.json'))
  const commit = await commitOf(given, isCheckout)
  const archive = archiveOf(commit.slice(0, 7))
  if (fs.existsSync(archive))
    throw new MupibError('usage', `${archive} exists already`, { hint: 'a stored network is never replaced' })
  await inScratch('release', async scratch => {
    const checkout = isCheckout ? path.resolve(given) : await install(commit, path.join(scratch, 'checkout'))
    const { bin } = JSON.parse(fs.readFileSync(path.join(checkout, 'package.json'), 'utf8'))
    const folder = path.join(scratch, 'stored')
    fs.mkdirSync(folder)
    progress('founding a network and trading on it; this takes a few minutes')
    const madeAt = new Date().toISOString()
    const program = path.join(checkout, bin.mupib)
    const mupib = new CommandLine(program, folder)
    const postgres = await PostgresServer.open()
    const stock: Stock = { commit, madeAt, ...(await playHistory(mupib, postgres.url).finally(() => postgres.close())) }
    write(mupib, stockFile, stock)
    const business = new CommandLine(program, path.join(folder, businessFolder))
    write(business, stockFile, { commit, ...(await playBusinessHistory(business)) } satisfies Stock)
    const overlap = new CommandLine(program, path.join(folder, overlapFolder))
    write(overlap, stockFile, { commit, ...(await playOverlapHistory(overlap)) } satisfies Stock)
    const office = new CommandLine(program, path.join(folder, officeFolder))
    write(office, stockFile, { commit, ...(await playOfficeHistory(office)) } satisfies Stock)
    const unfinished = new CommandLine(program, path.join(folder, unfinishedFolder))
    write(unfinished, stockFile, { commit, ...(await playUnfinishedHistory(unfinished)) } satisfies Stock)
    const draft = path.join(scratch, path.basename(archive))
    await pack(folder, draft, [scratch, checkout])
    fs.copyFileSync(draft, archive)
  })
  return archive
}

try {
  const [given, ...rest] = process.argv.slice(2)
  if (given === undefined || given.startsWith('-') || rest.length > 0)
    throw new MupibError('usage', 'name one release: a commit, or the folder of an installed checkout', {
      hint: 'npm run release:network -- HEAD',
    })
  progress(`stored ${await makeNetwork(given)}`)
} catch (error) {
  process.stderr.write(errorText(error, false))
  process.exitCode = exitCodeOf(error)
}
