// A trial is one run of an experiment: its file, seed and engine, and the command that repeats it.
import * as path from 'node:path'
import { quoted } from '../../cli/terminal/advice.ts'
import { MupibError } from '../../proto/errors.ts'
import { pathText } from './file/schema.ts'
import { isConsensusAlone } from './file/scope.ts'
import { type Setting, withSettings } from './file/settings.ts'
import { addedIn } from './file/validators.ts'
import type { Experiment } from './library.ts'
import { canRun, type EngineName } from './support.ts'

export interface Trial {
  /** The text of the experiment file, with all settings applied. */
  readonly text: string
  readonly file: string
  /** Paths in the experiment file are relative to this folder. */
  readonly folder: string
  /** Files of further checks, relative to the working directory. */
  readonly checks?: readonly string[]
  readonly engine: EngineName
  readonly seed: number
  /** In a sweep: this trial's value. */
  readonly value?: string
  /** In a sweep over two keys: the value of the second. */
  readonly secondValue?: string
  /** The command that repeats this trial. */
  readonly command: string
}

/** The whole system's cost grows with the square of its validators. With 100, the shortest run takes gigabytes of memory. */
const simulatedValidatorsMax = 64

/** The trial of an experiment with some values set. Throws as withSettings does, and `usage` for too large a network. */
export function trialOf(experiment: Experiment, settings: readonly Setting[], engine: EngineName, seed: number): Trial {
  const { text, file, manifest } = withSettings(experiment, settings)
  const validators = manifest.network.validators + addedIn(manifest).length
  const isAlone = isConsensusAlone(manifest)
  if (engine === 'real' && isAlone)
    throw new MupibError('usage', `${manifest.name} runs consensus alone, which only a simulation can`, {
      hint: 'leave out --real, or add --set scope=system',
    })
  if (!canRun(engine, manifest))
    throw new MupibError('usage', `${manifest.name} has a trust function of its own, which no real auditor loads`, {
      hint: 'leave out --real, or add --set trustModel=neutral',
    })
  if (engine === 'simulated' && !isAlone && validators > simulatedValidatorsMax)
    throw new MupibError(
      'usage',
      `${validators} validators are too many to simulate: the limit is ${simulatedValidatorsMax}`,
      {
        hint: 'use fewer, --set scope=consensus for the validators alone, or --real on a machine that has room for so many processes',
      },
    )
  const sets = settings.map(({ path, value }) => `--set ${quoted(`${pathText(path)}=${value}`)}`)
  const { checks = [] } = experiment
  const options = [...sets, ...checks.map(check => `--check ${quoted(check)}`), `--${engine} --seed ${seed}`]
  const command = ['mupib experiment run', quoted(experiment.reference), ...options].join(' ')
  return { text, file, folder: path.dirname(experiment.file), checks, engine, seed, command }
}

/** Seeds are what a 32 bit generator can be started with. */
export const seedMax = 0xffff_ffff

/** Returns `count` consecutive seeds. Throws `usage` if they would exceed `seedMax`. */
export function seedsFrom(first: number, count: number): number[] {
  if (first + count - 1 > seedMax)
    throw new MupibError('usage', `there are no ${count} seeds from ${first} on`, {
      hint: `the last one is ${seedMax}`,
    })
  return Array.from({ length: count }, (_, at) => first + at)
}
