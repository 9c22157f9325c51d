// Finds an experiment, shipped or the user's own, by its name or path, and reads it.
import { readdirSync } from 'node:fs'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import { readText, statOf } from '../../node/platform/runtime/files.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Manifest } from './file/manifest.ts'
import { nearest } from './file/nearest.ts'
import { parseManifest } from './file/parse.ts'

/** An experiment with the text that it was read from. */
export interface Experiment {
  readonly manifest: Manifest
  readonly text: string
  /** The file name that error messages show. */
  readonly file: string
  /** What commands call it: the name of one that ships, or the path of a file. */
  readonly reference: string
  /** Files of checks that the command line adds to those of the experiment. */
  readonly checks?: readonly string[]
}

const libraryFolder = fileURLToPath(new URL('./library/', import.meta.url))
const ending = '.yaml'

/** A larger file is refused. */
const fileBytesMax = 1024 * 1024

/** Names of the experiments that ship, in order. */
export const shippedNames = (): string[] =>
  readdirSync(libraryFolder)
    .filter(file => file.endsWith(ending))
    .map(file => file.slice(0, -ending.length))
    .toSorted()

function read(file: string, reference: string): Experiment {
  const text = readText(file, 'bad_input', fileBytesMax)
    // YAML allows lines that end with CR alone, but the library does not read them.
    .replace(/\r(?!\n)/g, '\n')
    // Text from a web page has no-break spaces and spaces without width, which YAML would take for letters.
    .replace(/\p{Zs}/gu, ' ')
    .replace(/[\u200b\u2060\ufeff]/g, '')
  return { manifest: parseManifest(text, file), text, file, reference }
}

/** All experiments that ship. */
export const shippedExperiments = (): Experiment[] =>
  shippedNames().map(name => read(path.join(libraryFolder, `${name}${ending}`), name))

/** An experiment by the name of one that ships, or by the path of its file. Throws `bad_input`. */
export function findExperiment(reference: string): Experiment {
  const names = shippedNames()
  if (names.includes(reference)) return read(path.join(libraryFolder, `${reference}${ending}`), reference)
  if (/[/\\]|\.ya?ml$/.test(reference) || statOf(reference)?.isFile()) return read(reference, reference)
  const close = nearest(reference, names)
  const hint = close === undefined ? 'mupib experiment list shows what there is' : `did you mean ${close}?`
  throw new MupibError('bad_input', `no experiment "${reference}" ships with mupib`, { hint })
}

/** Returns an experiment's text for a copy in any folder: the adversaries of one that ships are named by their place in this project. */
export const portableText = ({ text, file, reference }: Experiment): string =>
  file === reference ? text : text.replaceAll('file: ./', 'file: mupib/testnet/experiments/library/')
