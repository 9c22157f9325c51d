// How every command takes a validator's address: as ADDRESS, or as ADDRESS=FILE with the file that holds its secret.
import { ValidatorAddress } from '../../node/platform/http/validator-address.ts'
import { readText } from '../../node/platform/runtime/files.ts'
import { MupibError } from '../../proto/errors.ts'

const secretBytesMax = 1_024

/** Parses all the addresses of one command. Throws `usage`, and like `readText`. */
export function parseAddresses(texts: readonly string[]): ValidatorAddress[] {
  // The variable does not say whose secret it holds, so it serves only a command that has one address.
  const fallback = texts.length === 1 ? process.env.MUPIB_METRICS_TOKEN : undefined
  return texts.map(text => {
    const [, address = text, file] = /^([^=?]*)=(.*)$/s.exec(text) ?? []
    return new ValidatorAddress(address, file === undefined ? fallback : readText(file, 'bad_config', secretBytesMax))
  })
}

/** Parses the option of a command that asks one validator. */
export function oneAddress(text: string, before: ValidatorAddress | undefined): ValidatorAddress {
  if (before) throw new MupibError('usage', 'this command asks one validator, so give --http only once')
  return parseAddresses([text])[0]!
}

export const validatorOption = [
  '--http <address[=file]>',
  'where a validator answers, and the file with its secret (default: those of --dir)',
  oneAddress,
] as const

/** The option that names several validators. Its value is for `parseAddresses`. */
export const validatorsOption = (flag: string) =>
  [
    `${flag} <address[=file]>`,
    'where a validator answers, and the file with its secret; may be repeated (default: those of --dir)',
    (text: string, before: string[] = []): string[] => [...before, text],
  ] as const
