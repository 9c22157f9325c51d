// Damage to the files of a stopped LevelDB store, drawn from a seed: a bit flipped, the end of the newest log cut off.
import * as fs from 'node:fs'
import * as path from 'node:path'
import type { SeededRandom } from '../../shared/random.ts'

export type FileType = 'log' | 'table' | 'manifest' | 'current'

/** The damaged file, and a description for the report. */
export interface Damage {
  readonly file: string
  readonly text: string
}

const forms: Readonly<Record<FileType, RegExp>> = {
  log: /^\d+\.log$/,
  // the value log holds what would otherwise be in tables
  table: /^(\d+\.(ldb|sst)|VALUES)$/,
  manifest: /^MANIFEST-\d+$/,
  current: /^CURRENT$/,
}

/** Files of one type that hold something, in the order of their names. */
function filesOf(store: string, type: FileType): string[] {
  return fs
    .readdirSync(store)
    .filter(name => forms[type].test(name) && fs.statSync(path.join(store, name)).size > 0)
    .sort()
}

/** The types of which the store holds a file. */
export const typesIn = (store: string): FileType[] =>
  (Object.keys(forms) as FileType[]).filter(type => filesOf(store, type).length > 0)

/** Flips one bit of one file of the type, or of any; undefined if there is no such file. */
export function flipBit(store: string, wanted: FileType | 'any', random: SeededRandom): Damage | undefined {
  const types = typesIn(store)
  const type = wanted === 'any' ? random.pick(types) : wanted
  if (!types.includes(type)) return undefined
  const file = random.pick(filesOf(store, type))
  const place = path.join(store, file)
  const bytes = fs.readFileSync(place)
  const at = random.between(0, bytes.length - 1)
  const bit = random.between(0, 7)
  bytes[at]! ^= 1 << bit
  fs.writeFileSync(place, bytes)
  return { file, text: `bit ${bit} of byte ${at} of ${bytes.length} in ${file}` }
}

/** Cuts bytes off the end of the newest log; undefined if no log holds any. */
export function tearTail(store: string, random: SeededRandom): Damage | undefined {
  const file = filesOf(store, 'log').at(-1)
  if (file === undefined) return undefined
  const place = path.join(store, file)
  const { size } = fs.statSync(place)
  const cut = random.between(1, Math.min(size, 4_096))
  fs.truncateSync(place, size - cut)
  return { file, text: `${cut} of ${size} bytes cut off the end of ${file}` }
}
