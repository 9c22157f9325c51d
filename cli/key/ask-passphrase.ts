// Gets the passphrase of a key from a file, or from the person at the terminal.
import { createInterface } from 'node:readline'
import { Writable } from 'node:stream'
import { isEncryptedKey } from '../../node/platform/runtime/encrypted-key.ts'
import { MupibError } from '../../proto/errors.ts'
import { readPassphrase } from '../wallet/passphrase.ts'

export interface PassphraseOptions {
  readonly passphraseFile?: string
}

/**
 * Reads one line for each question, and shows nothing of what is typed. All questions share one reader, because a
 * reader that closes drops the rest of what was pasted. Throws `bad_passphrase` and `refused`.
 */
async function askHidden(questions: readonly string[]): Promise<string[]> {
  if (process.stdin.isTTY !== true)
    throw new MupibError('bad_passphrase', 'this needs a passphrase, and there is no terminal to ask for it', {
      hint: 'name a file that holds it with --passphrase-file',
    })
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() })
  const terminal = createInterface({ input: process.stdin, output: nowhere, terminal: true, historySize: 0 })
  const lines = terminal[Symbol.asyncIterator]()
  const answers: string[] = []
  try {
    for (const question of questions) {
      process.stderr.write(`${question}: `)
      const line = await lines.next()
      process.stderr.write('\n')
      // Ctrl-C and Ctrl-D end the lines.
      if (line.done) throw new MupibError('refused', 'no passphrase was given, and nothing was changed')
      answers.push(line.value)
    }
    return answers
  } finally {
    terminal.close()
  }
}

/** Returns the passphrase for a key file; undefined if the file needs none. */
export async function passphraseOf(
  keyFile: string,
  { passphraseFile }: PassphraseOptions,
): Promise<string | undefined> {
  if (!isEncryptedKey(keyFile)) return undefined
  return passphraseFile === undefined
    ? (await askHidden([`passphrase of ${keyFile}`]))[0]
    : readPassphrase(passphraseFile)
}

/** Returns the passphrase for a key that is about to be encrypted. A person has to type it twice. */
export async function newPassphrase({ passphraseFile }: PassphraseOptions): Promise<string> {
  if (passphraseFile !== undefined) return readPassphrase(passphraseFile)
  const [first, second] = await askHidden(['new passphrase', 'the same again'])
  if (!first) throw new MupibError('bad_passphrase', 'the passphrase is empty')
  if (first !== second) throw new MupibError('bad_passphrase', 'the two passphrases differ')
  // Bytes that are not UTF-8 all arrive as this character, so no other terminal could open the key.
  if (first.includes('\ufffd'))
    throw new MupibError('bad_passphrase', 'the terminal does not send UTF-8', {
      hint: 'set it to UTF-8, or name a file that holds the passphrase with --passphrase-file',
    })
  return first
}

export interface NewKeyOptions extends PassphraseOptions {
  /** False with `--no-encrypt`. */
  readonly encrypt?: boolean
}

/** Returns the passphrase for a new key of the authority or of a governor; undefined only with `--no-encrypt`. Throws `usage`. */
export async function passphraseForNewKey(options: NewKeyOptions): Promise<string | undefined> {
  const hasFile = options.passphraseFile !== undefined
  if (options.encrypt === false) {
    if (hasFile) throw new MupibError('usage', 'either --no-encrypt or --passphrase-file')
    return undefined
  }
  if (!hasFile && process.stdin.isTTY !== true)
    throw new MupibError('usage', 'the new key needs a passphrase, and there is no terminal to ask for it', {
      hint: 'name a file that holds it with --passphrase-file, or leave the key unprotected with --no-encrypt',
    })
  return newPassphrase(options)
}
