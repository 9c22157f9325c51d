// Gets the passphrase of a key from a file, or from the person at the terminal.
import { MupibError } from '../../proto/errors.ts'
import { readPassphrase } from '../wallet/passphrase.ts'
import { isEncryptedKey } from './encrypted-key.ts'

export interface PassphraseOptions {
  readonly passphraseFile?: string
}

/** Reads one line, and shows nothing of what is typed. Throws `bad_passphrase` and `refused`. */
async function askHidden(question: string): Promise<string> {
  if (process.stdin.isTTY !== true)
    throw new MupibError('bad_passphrase', 'this needs a passphrase, and there is no terminal to ask for it', {
      hint: 'name a file that holds it with --passphrase-file',
    })
  const { default: password } = await import('@inquirer/password')
  return password({ message: `${question}:`, toggleMask: false }, { output: process.stderr }).catch(cause => {
    throw new MupibError('refused', 'no passphrase was given, and nothing was changed', { cause })
  })
}

/** Returns the passphrase for a key file; undefined if the file needs none. */
export async function passphraseOf(
  keyFile: string,
  { passphraseFile }: PassphraseOptions,
): Promise<string | undefined> {
  if (!isEncryptedKey(keyFile)) return undefined
  return passphraseFile === undefined ? askHidden(`passphrase of ${keyFile}`) : readPassphrase(passphraseFile)
}

/** Returns the passphrase for a key that is about to be encrypted. A person has to type it twice. */
export async function newPassphrase({ passphraseFile }: PassphraseOptions): Promise<string> {
  if (passphraseFile !== undefined) return readPassphrase(passphraseFile)
  const [first, second] = [await askHidden('new passphrase'), await askHidden('the same again')]
  if (!first) throw new MupibError('bad_passphrase', 'the passphrase is empty')
  if (first !== second) throw new MupibError('bad_passphrase', 'the two passphrases differ')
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
