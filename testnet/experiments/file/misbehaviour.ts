// Normalizes an adversary's entry in an experiment file, which is either a name or a mapping.

import type { OwnSettings } from '../../../cli/own-code/load.ts'
import { type AdversaryName, isAdversaryName } from '../../../consensus/adversaries/index.ts'
import type { Manifest } from './manifest.ts'
import { timeText } from './schema.ts'

interface Misbehaviour {
  /** One of consensus/adversaries; undefined if it is in a file. */
  readonly name: AdversaryName | undefined
  readonly file: string | undefined
  /** Milliseconds after the beginning of the fault phase; undefined if it misbehaves from the start. */
  readonly from: number | undefined
  /** The entry's other keys, which are passed to the adversary. */
  readonly options: OwnSettings
}

export function misbehaviourOf(entry: Manifest['network']['byzantine'][string]): Misbehaviour {
  const { name, file, from, ...options } = typeof entry === 'string' ? { name: entry } : entry
  return { name: name !== undefined && isAdversaryName(name) ? name : undefined, file, from, options }
}

/** In a few words: "equivocating-voter from 15s", "late-voter.ts, delay 300". */
export function misbehaviourText(entry: Manifest['network']['byzantine'][string]): string {
  const { name, file, from, options } = misbehaviourOf(entry)
  const settings = Object.entries(options).map(([key, value]) => `, ${key} ${value}`)
  return `${name ?? file?.replace(/^.*\//, '')}${from === undefined ? '' : ` from ${timeText(from)}`}${settings.join('')}`
}
