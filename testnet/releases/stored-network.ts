// Networks as releases left them, one archive each in networks/. A test unpacks one and starts it with today's program.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import { MupibError } from '../../proto/errors.ts'
import { type RunningNetwork, upNetwork } from '../network/network.ts'
import { openScratch } from '../network/scratch.ts'
import { programFile, runToEnd } from '../shared/run-program.ts'
import { type Answer, CommandLine } from './command-line.ts'

const archives = fileURLToPath(new URL('networks', import.meta.url))

/** New archives are packed with xz, which finds what the validators' stores share and so needs a third of gzip's space. */
export function archiveOf(release: string): string {
  const gzipped = path.join(archives, `${release}.tar.gz`)
  return fs.existsSync(gzipped) ? gzipped : path.join(archives, `${release}.tar.xz`)
}

/** Returns the short commits of all releases that have a stored network. */
export const storedReleases = (): string[] =>
  fs
    .readdirSync(archives)
    .flatMap(file => /^(\w+)\.tar\.[gx]z$/.exec(file)?.[1] ?? [])
    .sort()

/** The file in an archive that holds its `Stock`. */
export const stockFile = 'stock.json'

/** What a release reported about its network when it stored it. */
export interface Stock {
  readonly commit: string
  readonly madeAt: string
  readonly answers: readonly Answer[]
  /** The answers to `node check` on the stopped network. 7235c2e has none. */
  readonly checks?: readonly Answer[]
}

/** A copy of a stored network that runs. history.ts tells what has happened on it. */
export interface StoredNetwork {
  readonly network: RunningNetwork
  readonly stock: Stock
  /** Today's program, in the folder of the copy. The network is its `.mupib`, so commands need no `--dir`. */
  readonly mupib: CommandLine
  /** Stops the network and removes the copy. */
  close(): Promise<void>
}

/** Runs a program other than mupib and returns its output. Throws `refused` if it fails. */
export async function runTool(cwd: string, tool: string, ...args: readonly string[]): Promise<string> {
  const { exitCode, output, errors } = await runToEnd(tool, args, { cwd })
  if (exitCode !== 0) throw new MupibError('refused', `"${tool} ${args.join(' ')}" failed: ${errors.trim()}`)
  return output.trim()
}

/** Unpacks a release's network into a scratch folder, lets `prepare` change it, and starts it on free ports. */
export async function startStoredNetwork(
  release: string,
  prepare?: (mupib: CommandLine, stock: Stock) => Promise<void>,
): Promise<StoredNetwork> {
  const { folder, remove } = await openScratch('release')
  try {
    await runTool(folder, 'tar', '-xf', archiveOf(release))
    const stock = JSON.parse(fs.readFileSync(path.join(folder, stockFile), 'utf8')) as Stock
    const mupib = new CommandLine(programFile, folder)
    await prepare?.(mupib, stock)
    const network = await upNetwork(path.join(folder, '.mupib'), { declineSpent: false }, () => {})
    const close = (): Promise<void> => network.stop().finally(remove)
    return { network, stock, mupib, close }
  } catch (error) {
    await remove()
    throw error
  }
}
