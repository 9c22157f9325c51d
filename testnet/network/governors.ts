// Governors whose keys are made on this machine, each in a folder of its own.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { writeKey } from '../../node/platform/runtime/encrypted-key.ts'
import type { Governance, NamedKey } from '../../proto/charter/charter.ts'
import { randomSeed, signingKeyFromSeed } from '../../proto/crypto/keys.ts'
import { MupibError } from '../../proto/errors.ts'
import { governorNames } from './folders.ts'

export interface LocalGovernor extends NamedKey {
  readonly seed: Uint8Array
}

export const newGovernors = (): LocalGovernor[] =>
  governorNames.map(name => {
    const seed = randomSeed()
    return { name, seed, publicKey: signingKeyFromSeed(seed).publicKey }
  })

/** Without a threshold, more than half of the governors must sign. Throws `usage` for one that they cannot reach. */
export function governanceOf(
  governors: readonly NamedKey[],
  rules: number,
  threshold = Math.floor(governors.length / 2) + 1,
): Governance {
  if (threshold > governors.length)
    throw new MupibError('usage', `a threshold of ${threshold} for ${governors.length} governors`)
  return { rules, governors: governors.map(({ name, publicKey }) => ({ name, publicKey })), threshold }
}

export const governorKeyFile = (folder: string, name: string): string => path.join(folder, name, 'key.json')

export function writeGovernors(folder: string, governors: readonly LocalGovernor[], passphrase?: string): void {
  for (const { name, seed } of governors) {
    fs.mkdirSync(path.join(folder, name), { recursive: true, mode: 0o700 })
    writeKey(governorKeyFile(folder, name), seed, passphrase)
  }
}
