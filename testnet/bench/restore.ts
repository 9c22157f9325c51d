// Two ways for an empty validator to reach the newest block of a long history: restoring a pruned snapshot, and
// fetching every block. The history is built offline, so that millions of tokens take seconds.
import { cpSync, rmSync } from 'node:fs'
import * as path from 'node:path'
import { rounded } from '../../cli/terminal/statistics.ts'
import { getJson } from '../../node/platform/http/exchange.ts'
import { snapshotNode } from '../../node/validator/snapshots/operations.ts'
import { zeroDigest } from '../../proto/crypto/hash.ts'
import { assert, MupibError } from '../../proto/errors.ts'
import { decodeRecord, signRecord } from '../../proto/records.ts'
import { genesisSigner } from '../load/genesis-client.ts'
import { restartActor, stopActor } from '../network/control.ts'
import type { Actor, NetworkFiles } from '../network/folders.ts'
import { onScratchNetwork, type Progress } from '../network/network.ts'
import { peakMemoryBytes } from '../network/process-table.ts'
import { programFile, runToEnd } from '../shared/run-program.ts'
import { pause } from '../shared/waiting.ts'
import { termsExpiringAt } from './load/bench-network.ts'
import { tokensPerBlock } from './load/block-load.ts'
import { extendOffline, type OfflineLedger } from './load/offline-ledger.ts'
import { prepareUser } from './load/prepared-user.ts'
import type { BenchRow } from './row.ts'

/** As many token blocks as a ledger block has under full load. */
const blocksPerUser = 32
const tokensPerUser = blocksPerUser * tokensPerBlock
/** The share of tokens that the default retention of 45 days keeps, of a history of two and a half years. */
const liveShare = 1 / 20
const dayMs = 86_400_000
const MiB = 2 ** 20

interface Measured {
  readonly seconds: number
  readonly peakBytes: number
}

const storeOf = ({ folder }: Actor): string => path.join(folder, 'store')

/** Publishes and spends the tokens of one user after the other. All but the last users' tokens expire at once. */
async function buildHistory(
  ledger: OfflineLedger,
  files: NetworkFiles,
  users: number,
  onUser: (user: number) => void,
): Promise<void> {
  const bank = genesisSigner(files, files.bank.name, files.bank.keyFile)
  const auditor = genesisSigner(files, files.auditor.name, files.auditor.keyFile)
  const sizes = { blocks: blocksPerUser, tokensPerBlock, isUnsigned: true }
  const seeds = { bankSeed: bank.seed, auditorSeed: auditor.seed }
  for (let number = 1, previous = zeroDigest; number <= users; number++) {
    const isLive = number > users * (1 - liveShare)
    const terms = termsExpiringAt(ledger.time + (isLive ? dayMs : 1), bank.genesis)
    const group = { bank: bank.heading.signer, publication: number, ...terms }
    const { hashes, blocks } = prepareUser({ heading: auditor.heading, group, ...seeds, ...sizes })
    const publication = signRecord(
      { kind: 'publication', ...bank.heading, number, previous, ...terms, hashes },
      bank.key,
    )
    previous = publication.digest
    const { verdicts } = await ledger.decide([publication, ...blocks.map(decodeRecord)])
    assert(verdicts['11'] === tokensPerUser, "a benchmark's tokens are valid")
    onUser(number)
  }
}

/** A preload that prints /proc/self/status at exit, where that exists. It includes the process's peak memory. */
const tellPeak = `data:text/javascript,import fs from 'node:fs'
process.on('exit', () => fs.existsSync('/proc/self') && console.error(fs.readFileSync('/proc/self/status', 'utf8')))`

async function restore(actor: Actor, snapshot: string, signal: AbortSignal): Promise<Measured> {
  const start = performance.now()
  const command = [programFile, 'node', 'restore', snapshot, '--config', actor.configFile]
  const { exitCode, errors } = await runToEnd(process.execPath, ['--import', tellPeak.replace('\n', ';'), ...command], {
    signal,
  })
  const seconds = (performance.now() - start) / 1_000
  if (exitCode !== 0) throw new MupibError('refused', `the restore failed: ${errors.split('Name:')[0]}`)
  return { seconds, peakBytes: 1024 * Number(/^VmHWM:\s*(\d+)/m.exec(errors)?.[1]) }
}

/** Starts a validator, and waits until it has the block at this height. */
async function catchUp(actor: Actor, height: number, signal: AbortSignal): Promise<Measured> {
  const start = performance.now()
  const { run } = await restartActor(actor, undefined, signal)
  while ((await getJson<{ height: number }>('/status', run.http)).height < height) await pause(50, signal)
  return { seconds: (performance.now() - start) / 1_000, peakBytes: peakMemoryBytes(run.pid) }
}

/** Rows: the seconds and peak memory of both ways, each from the start of its process. */
export function benchRestore(
  tokensWanted: number,
  validators: number,
  progress: Progress,
  signal: AbortSignal,
): Promise<BenchRow[]> {
  return onScratchNetwork({ validators, clients: false }, progress, signal, async ({ files }) => {
    const [first, ...others] = files.validators as [Actor, ...Actor[]]
    const newcomer = others.pop()!
    await Promise.all(files.validators.map(actor => stopActor(actor)))
    for (const actor of files.validators) rmSync(storeOf(actor), { recursive: true })
    const users = Math.ceil(tokensWanted / tokensPerUser)
    const tokens = users * tokensPerUser
    await extendOffline(files, ledger =>
      buildHistory(ledger, files, users, user => {
        signal.throwIfAborted()
        if (user % Math.ceil(users / 4) === 0)
          progress(`built a history of ${user * tokensPerUser} of ${tokens} tokens`)
      }),
    )
    const snapshot = path.join(files.dir, 'snapshot')
    const { height, bytes } = await snapshotNode(first.configFile, snapshot, { keepMs: 1 })
    progress(`${newcomer.name} restores a snapshot of ${rounded(bytes / MiB)} MiB`)
    const restored = await restore(newcomer, snapshot, signal)

    rmSync(storeOf(newcomer), { recursive: true })
    for (const actor of others) cpSync(storeOf(first), storeOf(actor), { recursive: true })
    await Promise.all([first, ...others].map(actor => restartActor(actor, undefined, signal)))
    progress(`${newcomer.name} fetches ${height} blocks`)
    const synced = await catchUp(newcomer, height, signal)

    const detail = `${tokens} tokens in blocks of ${tokensPerBlock}, ${100 * (1 - liveShare)} % of them expired`
    const rowsOf = (operation: string, { seconds, peakBytes }: Measured): BenchRow[] => [
      { operation, value: rounded(seconds, 2), unit: 's', detail },
      { operation: `${operation}, peak memory`, value: rounded(peakBytes / MiB), unit: 'MiB' },
    ]
    return [
      ...rowsOf('restore', restored),
      ...rowsOf('block sync', synced),
      {
        operation: 'speed of a restore, of block sync',
        value: rounded(synced.seconds / restored.seconds),
        unit: 'ratio',
      },
    ]
  })
}
