// Arguments of the bank's commands: parties, numbers, and files with returns and answers.

import { dirname, join } from 'node:path'
import { partyConfigFile, readCertificateFile } from '../../node/party/party-home.ts'
import {
  besideFile,
  genesisFileOf,
  parseJsonText,
  parsePublicKey,
  readConfig,
  readJson,
  statOf,
} from '../../node/platform/runtime/files.ts'
import { readGenesis } from '../../node/platform/runtime/network-files.ts'
import { readAtMost, readToEnd } from '../../node/platform/runtime/read-file.ts'
import { usualServicesFile } from '../../node/platform/runtime/settings/shared.ts'
import { isHex, toHex } from '../../proto/bytes.ts'
import { type Certificate, parseCertificate } from '../../proto/certificates.ts'
import { MupibError } from '../../proto/errors.ts'
import { beginningOf } from '../../proto/formatting.ts'
import { isName } from '../../proto/records.ts'
import { parseSerial } from '../../proto/serial.ts'
import { decodeText } from '../../proto/text.ts'
import type { BooksOperations } from './operations.ts'

/** Folders with parties that have an account; auditors are at the top of the network's folder. */
const partyFolders = ['users', 'vendors'] as const

/** Returns the folder of the network to which the bank in a directory belongs. */
function networkDir(dir: string): string {
  const file = partyConfigFile(dir, 'bank')
  return dirname(besideFile(file, readConfig(file).text('services', usualServicesFile)))
}

/**
 * Finds a party's certificate: a file, the name of a user, vendor or auditor with a folder in the network, or the name of
 * an auditor in genesis. Throws `bad_input`.
 */
export function certificateOf(dir: string, party: string): Certificate {
  const file = certificateFileOf(dir, party)
  if (file !== undefined) return readCertificateFile(file)
  const { members } = readGenesis(genesisFileOf(dirname(partyConfigFile(dir, 'bank'))))
  const founder = members.find(({ name, role }) => name === party && role === 'auditor')
  if (!founder) throw unknownParty(party)
  return parseCertificate(founder.certificateDer)
}

const unknownParty = (party: string): MupibError =>
  new MupibError('bad_input', `"${party}" is neither a party of this network nor a certificate file`, {
    hint: "give the party's certificate.pem; a name will do for a founding auditor, and for a folder in users/ or vendors/",
  })

const unknownAccount = (party: string): MupibError =>
  new MupibError('bad_input', `no account has the name "${party}"`, {
    hint: 'find it with "mupib bank accounts TEXT", or give its key or its certificate.pem',
  })

function certificateFileOf(dir: string, party: string): string | undefined {
  const network = networkDir(dir)
  const folders = isName(party)
    ? [join(network, party), ...partyFolders.map(folder => join(network, folder, party))]
    : partyFolders.filter(folder => party.startsWith(`${folder}/`)).map(() => join(network, party))
  const found = folders.map(folder => join(folder, 'certificate.pem')).filter(file => statOf(file)?.isFile() === true)
  if (found.length > 1)
    throw new MupibError('bad_input', `"${party}" is the name of ${found.length} parties`, {
      hint: `say which: ${partyFolders.map(folder => `${folder}/${party}`).join(' or ')}`,
    })
  return found[0] ?? (statOf(party)?.isFile() === true ? party : undefined)
}

const isKey = (party: string): boolean => /^[0-9a-fA-F]{64}$/.test(party)

/** Returns a party's key in hex, given directly or as for `certificateOf`. */
function keyOf(dir: string, party: string): string {
  return toHex(isKey(party) ? parsePublicKey(party, 'the account') : certificateOf(dir, party).facts.publicKey)
}

/**
 * Returns the account that a party uses now, unless a key is given. Only the bank knows it: the party's folder may be
 * elsewhere or hold a former key, and an auditor keeps the account of its first one. Throws `bad_input`.
 */
export async function accountOf(bank: BooksOperations, dir: string, party: string): Promise<string> {
  if (isKey(party)) return keyOf(dir, party)
  const file = certificateFileOf(dir, party)
  // A name may look like a shortened key, and comes first.
  const isShort = file === undefined && beginningOf(party) !== undefined
  if (file === undefined && !isName(party) && !isShort) throw unknownAccount(party)
  const certificate = file === undefined ? undefined : readCertificateFile(file)
  const { name = party, role } = certificate ?? {}
  const own = certificate && toHex(certificate.facts.publicKey)
  // a file stands for its key: another person may have the same name
  if (own && file === party && role !== 'auditor') return own
  const found = (await bank.accounts({ name })).accounts.filter(account => account.role === (role ?? account.role))
  if (isShort && found.length === 0)
    found.push(...(await bank.accounts({ find: party })).accounts.filter(({ foundBy }) => foundBy?.includes('key')))
  if (found.length > 1)
    throw new MupibError('bad_input', `"${party}" is the name of ${found.length} parties`, {
      hint: `give the key: ${found.map(({ role, key }) => `${key} (${role})`).join(' or ')}`,
    })
  const key = found[0]?.key ?? own
  if (!key) throw unknownAccount(party)
  return key
}

/** Returns the key of a party's certificate, or of the account whose key a table has shortened. */
export const holderOf = async (bank: BooksOperations, dir: string, party: string): Promise<string> =>
  !isKey(party) && beginningOf(party) && !certificateFileOf(dir, party)
    ? accountOf(bank, dir, party)
    : keyOf(dir, party)

/** A number given as text. Throws `usage`. */
export function numberOf(text: string, what: string): number {
  const number = /^\d{1,15}$/.test(text) ? Number(text) : 0
  if (number < 1) throw new MupibError('usage', `"${text}" is no number of a ${what}`)
  return number
}

/** Reads a publication's number, given directly or by a token's serial. */
export const publicationOf = (text: string): number =>
  /^\d+$/.test(text) ? numberOf(text, 'publication') : parseSerial(text).publication

/** Reads a return file. */
export const readReturn = (file: string): object => Object(readJson(file, 'bad_input'))

/**
 * Reads certified answers in hex, from a JSON file {"answers": […]} or […], or one per line; "-" is stdin. Throws
 * `bad_input`.
 */
export function readAnswers(file: string): string[] {
  const text = readText(file)
  const given =
    text.trimStart().startsWith('{') || text.trimStart().startsWith('[') ? jsonAnswers(text, file) : lines(text)
  if (given.length > 0 && given.every(answer => answer !== '' && isHex(answer))) return given
  throw new MupibError('bad_input', `${file} holds no answers of the ledger in hex`, {
    hint: 'mupib auditor proof gives files for people; the bank takes {"answers": ["hex", …]}',
  })
}

/** Largest file of answers that is read. */
const answersBytesMax = 128 * 1024 * 1024

function readText(file: string): string {
  const name = file === '-' ? 'stdin' : file
  try {
    const bytes =
      file === '-' ? readToEnd(0, name, answersBytesMax, 'bad_input') : readAtMost(file, answersBytesMax, 'bad_input')
    return decodeText(bytes, name, 'bad_input')
  } catch (cause) {
    throw cause instanceof MupibError ? cause : new MupibError('bad_input', `cannot read ${name}`, { cause })
  }
}

const lines = (text: string): string[] =>
  text
    .split(/[\r\n]/)
    .map(line => line.trim())
    .filter(line => line !== '')

function jsonAnswers(text: string, file: string): string[] {
  const value = parseJsonText(Buffer.from(text), file, 'bad_input') as { answers?: unknown } | unknown[]
  const list = Array.isArray(value) ? value : value.answers
  return Array.isArray(list) ? list.map(String) : []
}
