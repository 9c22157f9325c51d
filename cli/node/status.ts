// Validators' status over HTTP: of one by its config or address, or of all in a directory.
import { readdirSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { firstAnswer } from '../../node/party/ledger-client/first-answer.ts'
import { type CallLimits, readPage, replyBytes, silentMs } from '../../node/platform/http/client.ts'
import { ValidatorAddress } from '../../node/platform/http/validator-address.ts'
import { toMupibError } from '../../node/platform/runtime/errors.ts'
import { readConfig, statOf } from '../../node/platform/runtime/files.ts'
import { readRunFile } from '../../node/platform/runtime/run-file.ts'
import { readValidatorConfig } from '../../node/validator/config.ts'
import { faultsTolerated } from '../../proto/chain.ts'
import { MupibError, transientCodes } from '../../proto/errors.ts'
import type { WatchedValidator } from '../console/watch.ts'
import { quoted } from '../terminal/advice.ts'

interface ValidatorFolder {
  readonly name: string
  readonly runFile: string
}

/**
 * Returns the validators of a network's directory, or the one whose folder it is. Throws `bad_config` if there are
 * none.
 */
function validatorFolders(dir: string): ValidatorFolder[] {
  const root = join(dir, 'validators')
  if (statOf(root) !== undefined)
    return readdirSync(root, { withFileTypes: true })
      .filter(entry => entry.isDirectory())
      .map(({ name }) => ({ name, runFile: join(root, name, 'run.json') }))
      .sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }))
  const own = join(dir, 'config.json')
  // Of all configs, only a validator's says where it listens for other nodes.
  if (statOf(own) !== undefined && readConfig(own).has('listen'))
    return [{ name: basename(resolve(dir)), runFile: readValidatorConfig(own).runFile }]
  throw new MupibError('bad_config', `no validators in ${dir}`, {
    hint: "name a validator's folder or a network's with --dir, or a validator's address with --http",
  })
}

/** Returns undefined unless the validator runs. The address in its run file needs no secret. */
function addressIn(runFile: string): ValidatorAddress | undefined {
  const run = readRunFile(runFile)
  return run && new ValidatorAddress(run.http)
}

/** Returns the validators that have a folder in a directory. Throws `bad_config`. */
export const validatorsIn = (dir: string): WatchedValidator[] =>
  validatorFolders(dir).map(({ name, runFile }) => ({ name, http: () => addressIn(runFile) }))

/** Where to ask: an address, a validator's config, or a directory. */
export interface Asked {
  readonly dir: string
  readonly http?: ValidatorAddress
  readonly config?: string
  /** Addresses that stand in for the validators of the directory. Unlike with `http`, none is believed alone. */
  readonly nodes?: readonly ValidatorAddress[]
}

/** Returns the addresses of running validators. Throws `unreachable` if there are none. */
export function addressesOf({ dir, http, config, nodes }: Asked): readonly ValidatorAddress[] {
  if (nodes) return nodes
  if (http !== undefined) return [http]
  const files =
    config === undefined ? validatorFolders(dir).map(({ runFile }) => runFile) : [readValidatorConfig(config).runFile]
  const running = files.flatMap(file => addressIn(file) ?? [])
  if (running.length > 0) return running
  if (config === undefined && statOf(join(dir, 'validators')))
    throw new MupibError('unreachable', `no validator of ${dir} runs`, { hint: 'mupib testnet up starts a network' })
  throw new MupibError('unreachable', 'this validator does not run', {
    hint: `mupib node start --config ${quoted(config ?? join(dir, 'config.json'))}`,
  })
}

export type ValidatorStatus = Record<string, unknown>

/** Returns what a process says of itself. Throws like `readPage`. */
export const readStatus = (http: ValidatorAddress | string, limits: CallLimits): Promise<ValidatorStatus> =>
  readPage(http, '/status', { ...limits, replyBytesMax: replyBytes.short })

/** Returns the status of all validators in a directory, including dead ones. */
export function networkStatus(dir: string): Promise<ValidatorStatus[]> {
  return Promise.all(
    validatorFolders(dir).map(async ({ name, runFile }) => {
      const running = readRunFile(runFile)
      if (!running) return { name, state: 'dead' }
      try {
        return { ...(await readStatus(running.http, { limitMs: silentMs })), name }
      } catch {
        return { name, state: 'silent', pid: running.pid }
      }
    }),
  )
}

/** How long a validator may be silent before the next one is asked as well, in milliseconds. */
export const patienceMs = 1_000

export const archiveHint = 'ask an archive, which is a node that never prunes: name it with --http'

/**
 * Asks one validator after another, until `ask` has read and checked an answer. Of n validators, f may lie and others may
 * lag. So it throws the last refusal only once f + 1 have refused, and n − f have replied or the rest stay silent. If none is
 * left, it throws the last refusal, or else `unreachable`. `pruned` counts as no refusal, since any of the others may be an
 * archive, and is thrown once none is left.
 */
export async function askValidator<T>(
  asked: Asked,
  ask: (http: ValidatorAddress, limits: CallLimits) => Promise<T>,
): Promise<T> {
  const addresses = addressesOf(asked)
  const faults = faultsTolerated(addresses.length)
  const refusals = new Map<ValidatorAddress, unknown>()
  const replied = new Set<ValidatorAddress>()
  const ending = new AbortController()
  let pruned: unknown
  const asks = addresses.map(http => async (signal: AbortSignal) => {
    try {
      return { answer: await ask(http, { signal }) }
    } catch (error) {
      const { code, message } = toMupibError(error)
      if (code === 'pruned') pruned = new MupibError(code, message, { hint: archiveHint, cause: error })
      else if (!transientCodes.includes(code)) refusals.set(http, error)
      if (code === 'pruned' || refusals.has(http)) replied.add(http)
      if (refusals.size > faults) setTimeout(() => ending.abort(), silentMs).unref()
      // an answer as well, so that nobody waits for one that is silent
      if (refusals.size > faults && replied.size >= addresses.length - faults) return { refusal: error }
      throw error
    }
  })
  const first = await firstAnswer(asks, patienceMs, ending.signal).catch((failed: AggregateError) => {
    throw pruned ?? [...refusals.values()].at(-1) ?? failed.errors.at(-1)
  })
  if ('refusal' in first) throw first.refusal
  return first.answer
}
