// Recognizes the files that no output may replace: keys, and what a network or a party lives on.
import { closeSync, openSync, readSync } from 'node:fs'
import { basename, dirname, join, relative, resolve } from 'node:path'
import { statOf } from '../../node/platform/runtime/files.ts'

/** Enough for the keys of a genesis file to show, and for the whole of a config. */
const headBytes = 64 * 1024

/** Returns the start of a regular file, or '' if there is none. Without its zero bytes, UTF-16 reads like ASCII. */
function headOf(file: string): string {
  if (!statOf(file)?.isFile()) return ''
  const buffer = Buffer.alloc(headBytes)
  const handle = openSync(file, 'r')
  try {
    return buffer.toString('latin1', 0, readSync(handle, buffer, 0, headBytes, 0)).replaceAll('\0', '')
  } finally {
    closeSync(handle)
  }
}

export const genesisKind = 'a genesis file'

const jsonObject = /^[^\w"]*\{/

/** What is vital wherever it lies, by patterns that all match. They also match a file that is damaged or cut off. */
const contents: readonly (readonly [kind: string, ...patterns: RegExp[]])[] = [
  // PEM in quotes is part of another file, such as a genesis file
  ['a key', /^[^\w"\r\n]*-----BEGIN [A-Z ]*PRIVATE KEY-----/m],
  ['a certificate', /^[^\w"\r\n]*-----BEGIN CERTIFICATE-----/m],
  ["a wallet's backup", jsonObject, /"format"\s*:\s*"mupib-wallet\//],
  ['a key', jsonObject, /"seed"\s*:\s*"[0-9a-f]{64}"/i],
  [genesisKind, jsonObject, /"authority"\s*:\s*\{/, /"roots"\s*:\s*\[/],
  ["a party's config", jsonObject, /"genesis"\s*:\s*"/, /"key"\s*:\s*"/],
]

/** A folder with one of these files belongs to a network, a party or the authority. */
const homeMarks = ['network.json', 'peers.json', 'services.json', 'key.json']

/** The files of such a folder, by their path in it. */
const homeFiles = [
  /^(network|genesis|peers|services|config|key|member|run|clock|pending-\w+)\.json$/,
  /^(certificate\.pem|log\.jsonl)$/,
  /^(relay|records)\/.*\.jsonl?$/,
  /^keys\/[0-9a-f]{64}/,
]

function isOfHome(file: string): boolean {
  for (let folder = dirname(file); ; folder = dirname(folder)) {
    const isNamedSo = homeFiles.some(pattern => pattern.test(relative(folder, file)))
    if (isNamedSo && homeMarks.some(mark => statOf(join(folder, mark)))) return true
    if (folder === dirname(folder)) return false
  }
}

/** A config may give its files any name. */
function isNamedByConfig(file: string): boolean {
  const folder = dirname(file)
  const config = headOf(join(folder, 'config.json'))
  const paths = config.matchAll(/"(?:genesis|key|certificate|peers|services|runFile|file)"\s*:\s*"([^"]+)"/g)
  return [...paths].some(([, path]) => resolve(folder, Buffer.from(path!, 'latin1').toString()) === file)
}

/** LevelDB would also take a new file for one of its own if the name fits, so its whole folder is vital. */
const isOfStore = (file: string): boolean => headOf(join(dirname(file), 'CURRENT')).startsWith('MANIFEST-')

/** Says what a file is if it is vital because of where it lies. It need not exist yet. */
export function vitalPlace(given: string): string | undefined {
  const file = resolve(given)
  if (isOfStore(file)) return 'part of a store'
  if (isOfHome(file) || isNamedByConfig(file)) return `the ${basename(file)} of a network or a party`
  return undefined
}

/** Says what a file is if it is vital because of what it holds. */
export function vitalContent(file: string): string | undefined {
  const head = headOf(file)
  return contents.find(([, ...patterns]) => patterns.every(pattern => pattern.test(head)))?.[0]
}
