// A validator as a process, with an adversary, a variant of the rules or both around the core of a real node.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { startNode } from '../../../cli/node/start.ts'
import type { OwnFile, OwnSettings } from '../../../cli/own-code/load.ts'
import { adversaries, isAdversaryName } from '../../../consensus/adversaries/index.ts'
import type { Wrap } from '../../../consensus/adversaries/wrap.ts'
import { Random } from '../../../consensus/random.ts'
import { readGenesis } from '../../../node/platform/runtime/network-files.ts'
import { readValidatorConfig } from '../../../node/validator/config.ts'
import type { ClientReply } from '../../../node/validator/replica/fault-injection.ts'
import { MupibError } from '../../../proto/errors.ts'
import { colluding } from '../../network/byzantine/colluding.ts'
import { beginningLater, customAdversary, customVariant } from '../../network/byzantine/custom.ts'
import { injectedOf } from '../../network/byzantine/injected.ts'
import { laggingReplies, lyingReplies } from '../../network/byzantine/replies.ts'
import { beginFileIn, openNetwork } from '../../network/folders.ts'
import { FloodRecords, floodClient } from '../flood-records.ts'

export interface ByzantineOptions {
  /** The name of a built-in adversary, or the path of a custom adversary's bundle. */
  readonly adversary?: string
  readonly variant?: OwnFile
  /** A custom adversary's options, or `lags` for the lying peer. */
  readonly options: OwnSettings
  /** If true, the validator is honest until the file at `beginFileIn` exists. */
  readonly later?: boolean
  /** All adversaries of a network share this seed, so that they divide the honest validators into the same sides. */
  readonly seed: number
  /** Names of the other validators that misbehave. */
  readonly accomplices: readonly string[]
}

/** Runs the validator until SIGINT or SIGTERM. Throws `usage` for an accomplice that is no validator, and what starting one throws. */
export async function runByzantine(
  configFile: string,
  { adversary, variant: own, options, later, seed, accomplices }: ByzantineOptions,
  progress: (line: string) => void,
): Promise<void> {
  const variant = own && customVariant(fs.readFileSync(own.file, 'utf8'), own)
  if (adversary === undefined) return startNode(configFile, progress, injectedOf(undefined, seed, new Set(), variant))
  const { validators, members } = readGenesis(readValidatorConfig(configFile).genesis)
  const indices = accomplices.map(name => {
    const index = validators.findIndex(validator => validator.name === name)
    if (index < 0) throw new MupibError('usage', `no validator is called ${name}`)
    return index
  })
  let wrap: Wrap = isAdversaryName(adversary)
    ? adversaries[adversary]
    : customAdversary(fs.readFileSync(adversary, 'utf8'), options)
  if (adversary === 'invalid-proposer' && members.some(({ name }) => name === floodClient)) {
    const records = new FloodRecords(openNetwork(path.resolve(configFile, '../../..')))
    wrap = colluding(wrap, () => records.orphan())
  }
  const beginFile = beginFileIn(path.dirname(configFile))
  let hasBegun = !later
  const begins = (): boolean => {
    hasBegun ||= fs.existsSync(beginFile)
    return hasBegun
  }
  const injected = injectedOf(later ? beginningLater(wrap, begins) : wrap, seed, new Set(indices), variant)
  const lies = options.lags ? laggingReplies : lyingReplies(new Random(seed))
  const lie = adversary === 'lying-peer' ? lies : undefined
  const reply: ClientReply | undefined = lie && (honest => (begins() ? lie(honest) : honest))
  await startNode(configFile, progress, (...core) => ({ ...injected(...core), reply }))
}
