// Values of an experiment set from the command line: by their path in the file, or by a short name if only one place has it.
import { Document, isScalar, parseDocument } from 'yaml'
import { scalarOf } from '../../../cli/own-code/load.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { Experiment } from '../library.ts'
import { keysAsWritten } from './aliases.ts'
import { nearest } from './nearest.ts'
import { parseManifest } from './parse.ts'
import { isCollectionAt, isScalarAt, keysAt, type Path, pathText } from './schema.ts'

/** A place in an experiment file and the value that it is to have, as text. */
export interface Setting {
  readonly path: Path
  readonly value: string
}

/** The sections in which a short name is looked up, in order. */
const homes: readonly Path[] = [
  ...['network', 'load', 'load.cheats', 'phases'],
  ...['network.auditorConfig', 'network.genesis.timing', 'network.genesis.limits'],
].map(home => home.split('.'))

const shortNames = (): string[] =>
  homes.flatMap(home => keysAt(home).filter(key => isScalarAt([...home, key]))).map(String)

/** Returns whether a path names a key beside `file`. The schema does not list the settings of the user's own files. */
const isOwnSetting = (path: Path): boolean => keysAt(path.slice(0, -1)).includes('file')

/** The path that a name stands for: `validators`, `network.delay`, `faults[0].delay.by`. Throws `usage`. */
export function parameterPath(name: string): Path {
  const written = name.split(/\.|\[|\]\.?/).filter(part => part !== '')
  const path = written.map((part, at) => (/^\d+$/.test(part) && written[at - 1] !== 'verdicts' ? Number(part) : part))
  const full = homes.map(home => [...home, ...path])
  const found =
    [path, ...full].find(one => isScalarAt(one) || isOwnSetting(one)) ?? [path, ...full].find(isCollectionAt)
  if (found) return found
  const inner = full.flatMap(keysAt).map(key => `${name}.${key}`)
  const close = inner.join(' or ') || nearest(name, shortNames())
  throw new MupibError('usage', `"${name}" is no value of an experiment`, {
    hint:
      close === undefined
        ? `one of ${shortNames().join(', ')}, or a path such as network.delay or faults[0].delay.by`
        : `did you mean ${close}?`,
  })
}

/** Reads KEY=VALUE. Throws `usage`. */
export function readSetting(text: string): Setting {
  const at = text.indexOf('=')
  if (at < 1 || at === text.length - 1)
    throw new MupibError('usage', `"${text}" sets nothing`, { hint: 'such as validators=7' })
  return { path: parameterPath(text.slice(0, at)), value: text.slice(at + 1) }
}

/**
 * Parses a file for editing. Aliases are expanded first, because a nested value cannot be set through one, and setting
 * it beside a merge key would override the whole merged mapping.
 */
function editable(text: string): Document {
  const document = parseDocument(text, { stringKeys: true, merge: true })
  return /<<\s*:|[\s[,]\*\S/.test(text) ? new Document(document.toJS(), { aliasDuplicateObjects: false }) : document
}

/** Reads a value for the schema: a list or a map in brackets, as in a file, or else a single value. Throws `usage`. */
function readValue(text: string): unknown {
  if (!/^[[{]/.test(text)) return scalarOf(text)
  const { contents, errors } = parseDocument(text, { stringKeys: true })
  if (errors.length === 0) return contents
  throw new MupibError('usage', `"${text}" is no list or map`, { hint: 'write it as in a file, such as [v1,v2]' })
}

/**
 * Applies settings to an experiment's text, and validates the result. The value `none` leaves its key out.
 * Throws `usage`, or `bad_input` as parsing does.
 */
export function withSettings(experiment: Experiment, settings: readonly Setting[]): Experiment {
  if (settings.length === 0) return experiment
  const document = editable(experiment.text)
  for (const setting of settings) {
    const [path, value] = [keysAsWritten(setting.path, document.toJS()), setting.value]
    const fault = path.slice(0, ['at', 'for', 'every'].includes(String(path[2])) ? 2 : 3)
    if (path[0] === 'faults' && !document.hasIn(fault))
      throw new MupibError('usage', `${experiment.reference} has no ${pathText(fault)}`, {
        hint: `it has ${experiment.manifest.faults.map(({ action }, at) => `faults[${at}].${action}`).join(', ') || 'no faults'}`,
      })
    const isOwn = isOwnSetting(path) && !isScalarAt(path)
    if (isOwn && !document.hasIn(path))
      throw new MupibError('usage', `${experiment.reference} has no ${pathText(path)}`, {
        hint: 'a setting of your own code can be changed only if the experiment has it',
      })
    if (value === 'none' && !isOwn) {
      // The settings beside a `file` mean nothing without it.
      const entry = path.at(-1) === 'file' ? path.slice(0, -1) : path
      if (document.hasIn(entry)) document.deleteIn(entry)
      continue
    }
    const depth = path.findIndex((_, at) => isScalar(document.getIn(path.slice(0, at), true)))
    if (depth >= 0)
      throw new MupibError('usage', `${pathText(path.slice(0, depth))} is a single value in ${experiment.reference}`, {
        hint: 'set that instead, or edit a copy of the file',
      })
    document.setIn(path, isOwn ? scalarOf(value) : readValue(value))
  }
  const changes = settings.map(({ path, value }) => `${pathText(path)}=${value}`).join(', ')
  const text = document.toString({ lineWidth: 0 })
  return { ...experiment, text, manifest: parseManifest(text, `${experiment.file} with ${changes}`) }
}
